//! The memory of responses that wait for a commit. It stays when their clients disconnect, so no budget of a
//! connection limits it.

use std::collections::BTreeMap;
use std::mem::discriminant;

use crate::coordinator::{RequestId, Service};
use crate::limits::MAX_WAITING_BYTES_OF_ONE;
use crate::trace::Digest;

/// One kind of request for one owner. A flood of descriptions of a group does not affect its members.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Share(u64);

impl Share {
    pub fn of<S: Service>(request: &S::Request) -> Option<Share> {
        S::owner(request).map(|owner| Share(Digest::of(&(discriminant(request), owner))))
    }
}

#[derive(Debug, Default)]
pub(super) struct HeldResponses {
    responses: BTreeMap<RequestId, (Share, usize)>,
    bytes: BTreeMap<Share, usize>,
}

impl HeldResponses {
    pub fn is_full(&self, share: Share) -> bool {
        self.bytes.get(&share).is_some_and(|&bytes| bytes >= MAX_WAITING_BYTES_OF_ONE)
    }

    pub fn add(&mut self, request: RequestId, share: Share, bytes: usize) {
        if bytes > 0 {
            self.responses.insert(request, (share, bytes));
            *self.bytes.entry(share).or_default() += bytes;
        }
    }

    pub fn remove(&mut self, request: RequestId) {
        let Some((share, bytes)) = self.responses.remove(&request) else { return };
        match self.bytes.get_mut(&share) {
            Some(all) if *all > bytes => *all -= bytes,
            _ => drop(self.bytes.remove(&share)),
        }
    }
}
