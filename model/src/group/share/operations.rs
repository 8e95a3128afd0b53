//! Calls the operation for each request about a share group.

use super::group::Granted;
use super::progress::{self, existing};
use super::request::{ShareOffset, ShareRequest, ShareResponse};
use crate::collect::CollectByInsert;
use crate::group::active::Active;
use crate::group::service::{GroupService, Step};
use crate::{ErrorCode, Rules, variants};

impl GroupService {
    pub(in crate::group) fn share<R: Rules>(
        &self,
        active: &mut Active,
        name: &str,
        request: ShareRequest,
        step: &mut Step<'_, R>,
    ) -> Result<ShareResponse, ErrorCode> {
        variants::note(&request);
        let done = |()| ShareResponse::Done;
        match request {
            ShareRequest::Heartbeat(heartbeat) => {
                self.share_heartbeat(active, name, heartbeat, step).map(ShareResponse::Beat)
            }
            ShareRequest::Describe => Ok(ShareResponse::Described(
                self.describe_share_group(existing(step.latest(), name)?),
            )),
            ShareRequest::Offsets => {
                let partitions = existing(step.latest(), name)?.partitions();
                Ok(ShareResponse::Offsets(
                    partitions.map(|(at, it)| (at, it.offset())).collect_by_insert(),
                ))
            }
            ShareRequest::Reset(starts) => progress::reset(active, name, starts, step).map(done),
            ShareRequest::Forget(topics) => {
                progress::forget(name, &topics, step).map(ShareResponse::Forgotten)
            }
            ShareRequest::Load { partition, epoch, start } => {
                progress::load(name, &self.topics, partition, epoch, start, step)
                    .map(ShareResponse::Loaded)
            }
            ShareRequest::Store { partition, store } => {
                progress::store(name, partition, store, step).map(done)
            }
        }
    }
}

impl Granted {
    pub fn offset(&self) -> ShareOffset {
        let progress = &self.store.progress;
        ShareOffset {
            start: progress.start,
            leader_epoch: self.leader_epoch,
            standing: progress.standing(),
        }
    }
}
