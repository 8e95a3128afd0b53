//! Produce requests that wait for their acknowledgement.

use std::collections::VecDeque;

use crate::{ErrorCode, Offset};

use super::{Appended, Effect, Effects, RequestId};

/// A batch that is in the log, whether new or a duplicate.
pub(super) struct Written {
    pub appended: Appended,
    pub end: Offset,
}

/// A request, and the offset for which it waits.
pub(super) struct OpenRequest {
    pub id: RequestId,
    pub end: Offset,
}

/// Requests in the order of the offsets for which they wait. The shell limits how many there are,
/// because each is an open request of a client.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Waiting(VecDeque<Waiter>);

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Waiter {
    /// The request is answered when everything below this offset is committed or flushed.
    end: Offset,
    request: RequestId,
    appended: Appended,
}

impl Waiting {
    pub(super) fn push(&mut self, request: RequestId, end: Offset, appended: Appended) {
        // At the end, except for a duplicate: its original has an earlier offset.
        let place = self.0.partition_point(|other| other.end <= end);
        self.0.insert(place, Waiter { end, request, appended });
    }

    /// Answers all requests that wait for an offset up to `done`, with `error` if there is one.
    pub(super) fn release(&mut self, done: Offset, error: Option<ErrorCode>, fx: &mut Effects) {
        while let Some(&waiter) = self.0.front().filter(|waiter| waiter.end <= done) {
            self.0.pop_front();
            let result = error.map_or(Ok(waiter.appended), Err);
            fx.push(Effect::ProduceResponse { request: waiter.request, result });
        }
    }

    /// Removes a request. True if it was waiting.
    pub(super) fn remove(&mut self, request: RequestId) -> bool {
        let place = self.0.iter().position(|waiter| waiter.request == request);
        place.is_some_and(|place| self.0.remove(place).is_some())
    }

    pub(super) fn fail(&mut self, error: ErrorCode, fx: &mut Effects) {
        for waiter in self.0.drain(..) {
            fx.push(Effect::ProduceResponse { request: waiter.request, result: Err(error) });
        }
    }

    /// The offsets for which requests wait.
    #[cfg(feature = "check")]
    pub(super) fn ends(&self) -> impl Iterator<Item = Offset> + '_ {
        self.0.iter().map(|waiter| waiter.end)
    }

    pub(super) fn requests(&self) -> Vec<OpenRequest> {
        self.0.iter().map(|waiter| OpenRequest { id: waiter.request, end: waiter.end }).collect()
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }
}
