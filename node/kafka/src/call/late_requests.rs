//! N4, O3: ends a connection whose requests a coordinator keeps taking for late ones.
//!
//! A coordinator refuses some requests of a member that has used a later connection. A client that has left the earlier
//! connection loses nothing by that. But one that goes on there, or another process with the member's id, would be refused
//! for ever. So the second refusal in a row closes the connection, and the client's next one is the latest.

use std::cell::Cell;

use kraft_model::ErrorCode;
use kraft_model::group::Response;

/// Whether the last request of each kind on a connection was refused.
#[derive(Default)]
pub(super) struct LateRequests {
    heartbeat: Cell<bool>,
    commit: Cell<bool>,
}

impl LateRequests {
    /// Notes the response of an active coordinator. Returns whether it is the second refusal in a row.
    pub(super) fn is_refused_again(&self, response: &Response) -> bool {
        // N13 has this error too, but only once for a member.
        let is_late = |error: Option<&ErrorCode>| error == Some(&ErrorCode::NotCoordinator);
        let (was_refused, is_refused) = match response {
            Response::ConsumerHeartbeat(beat) => (&self.heartbeat, is_late(beat.as_ref().err())),
            Response::StreamsHeartbeat(beat) => {
                (&self.heartbeat, is_late(beat.as_ref().err().map(|refusal| &refusal.code)))
            }
            // Only O3 has this error for single partitions.
            Response::CommitOffsets(Ok(results)) => {
                (&self.commit, results.contains(&Err(ErrorCode::RebalanceInProgress)))
            }
            _ => return false,
        };
        was_refused.replace(is_refused) && is_refused
    }
}
