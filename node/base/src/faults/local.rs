//! What only the nodes of a local cluster have besides faults: taps, the ledger, skipped time, and maintenance on request.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use kraft_model::time::{Skips, Time};
use kraft_model::{Offset, TopicPartition};

use super::{Done, End, Faults, MaintenanceRequest, Presence};
use crate::ledger::ledger_dir;
use crate::tap::{TapKind, Taps};

/// The ledger is beside the directory of the faults, which ends with each run. Simulated nodes have none.
/// A node never begins one, because it would lack the records from before the node's start.
pub(super) fn find_ledger_dir(faults: &Path) -> Option<PathBuf> {
    let cluster = faults.parent().filter(|_| !kraft_platform::is_replaced())?;
    Some(ledger_dir(cluster)).filter(|dir| dir.is_dir())
}

impl Faults {
    pub fn is_local(&self) -> bool {
        self.shared.is_some()
    }

    /// `None` unless somebody reads events of this kind.
    pub fn tap(&self, kind: TapKind) -> Option<&Taps> {
        self.shared.as_ref().map(|shared| &shared.taps).filter(|taps| taps.has(kind))
    }

    /// Where the shards note what they acknowledge.
    pub fn ledger_dir(&self) -> Option<&Path> {
        self.shared.as_ref()?.ledger_dir.as_deref()
    }

    /// W3: all skipped time, in milliseconds.
    pub fn skipped_ms(&self) -> i64 {
        self.shared.as_ref().map_or(0, |shared| shared.skipped_ms.load(Relaxed))
    }

    /// W3: the time by which coordinators, idle producers and tombstones count.
    pub fn advanced(&self, real: Time) -> Time {
        Time { ms: real.ms.saturating_add(self.skipped_ms()), ..real }
    }

    /// `None` if no time was skipped.
    pub fn skips(&self) -> Option<Arc<Skips>> {
        self.shared
            .as_ref()
            .filter(|_| self.skipped_ms() > 0)
            .map(|shared| Arc::clone(&shared.state().skips))
    }

    /// W3: the partition's end at each skip, and the real time of that.
    pub fn ends_at_skips(&self, id: TopicPartition) -> Vec<(Offset, i64)> {
        let Some(shared) = self.shared.as_ref().filter(|_| self.skipped_ms() > 0) else {
            return Vec::new();
        };
        let all = &shared.state().orders.ends_at_skips;
        let own = all[all.partition_point(|it| it.0 < id)..].iter().take_while(|it| it.0 == id);
        own.map(|&(_, end, real_ms)| (end, real_ms)).collect()
    }

    /// A member has sent a request on this connection. `None`: it was sent to another coordinator.
    pub fn note_member(&self, group: &str, member: &str, on: Option<&Presence>) {
        let Some(shared) = &self.shared else { return };
        match on {
            Some(connection) => shared.state().members.note(group, member, connection),
            None => shared.state().members.forget(group, member),
        }
    }

    /// Each member counts as not connected until its next request.
    pub fn count_members_as_gone(&self) {
        self.shared.iter().for_each(|shared| shared.state().members.count_as_gone());
    }

    /// Whether a member can send its next heartbeat. `None` if it has not come to this node.
    pub fn is_connected(&self, group: &str, member: &str) -> Option<bool> {
        let shared = self.shared.as_ref().filter(|it| !it.closes(Some(End::Client), None))?;
        shared.state().members.is_connected(group, member)
    }

    /// Serves each request that is ordered, until the process ends. The next one ends an unfinished one.
    pub async fn do_maintenance(&self, work: impl AsyncFn(&MaintenanceRequest) -> Done) {
        let Some(shared) = &self.shared else { return };
        let mut ordered = shared.maintenance.subscribe();
        // The skipped time that the logs have had.
        let mut applied_ms = 0;
        loop {
            let next = ordered.borrow_and_update().clone();
            let doing = async {
                let skipped_ms = self.skipped_ms();
                // The node was down, paused or cut off during a skip.
                let missed = (applied_ms < skipped_ms).then_some((0, MaintenanceRequest::Logs));
                if let Some((number, request)) = next.or(missed) {
                    if let Err(error) = work(&request).await.save(&shared.dir, shared.me, number) {
                        tracing::warn!(%error, "the end of the ordered maintenance cannot be reported");
                    }
                    applied_ms =
                        if request == MaintenanceRequest::Logs { skipped_ms } else { applied_ms };
                }
                std::future::pending().await
            };
            tokio::select! {
                () = doing => {}
                _ = ordered.changed() => {}
            }
        }
    }
}
