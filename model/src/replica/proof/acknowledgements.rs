//! The proof's step "a leader acknowledges".
//!
//! In the proof a request is its records. In the machine it waits in a queue, with the offset behind them. So the queues must be
//! right, too.

use crate::Offset;
use crate::proof::{assume, require};
use crate::replica::{Acks, Appended, Effect, RequestId};

use super::{Input, Step};

impl Step<'_> {
    pub(super) fn acknowledge(&self) {
        for effect in self.effects {
            if let Effect::ProduceResponse { request, result: Ok(appended) } = *effect
                && self.has_acks_all(request)
            {
                require(
                    "acks=all is acknowledged only below the high watermark",
                    self.after.leads() && self.is_committed(request, appended),
                );
            }
        }
        self.queue_requests();
    }

    fn queue_requests(&self) {
        for waiting in &self.after.awaiting_flush {
            assume("a request with acks=all waits for a commit", !self.has_acks_all(waiting.id));
        }
        if let Input::Append { request, .. } = self.input
            && let Some(end) = self.end_of_records(request)
            && let Some(waiting) =
                self.after.awaiting_commit.iter().rfind(|open| open.id == request)
        {
            assume("a request waits for all its records", waiting.end >= end);
        }
    }

    fn has_acks_all(&self, id: RequestId) -> bool {
        match self.input {
            Input::Append { request, acks, .. } if request == id => acks == Acks::All,
            _ => !self.before.awaiting_flush.iter().any(|waiting| waiting.id == id),
        }
    }

    fn is_committed(&self, id: RequestId, appended: Appended) -> bool {
        let high_watermark = self.after.high_watermark;
        // M2: the responses of a mirror topic name the end of the log, and no record.
        let names_no_record =
            self.before.is_mirror || matches!(self.input, Input::Append { is_mirrored: true, .. });
        let has_first_record = names_no_record || appended.base < high_watermark;
        let has_last_record = self.end_of_records(id).is_none_or(|end| end <= high_watermark);
        has_first_record && has_last_record
    }

    /// `None` for a duplicate that has just arrived: the step does not show where its original ends.
    fn end_of_records(&self, id: RequestId) -> Option<Offset> {
        let Step { before, after, .. } = self;
        match self.input {
            Input::Append { request, .. } if request == id => {
                if after.end > before.end {
                    Some(after.end)
                } else {
                    None
                }
            }
            _ => {
                let waiting = before.awaiting_commit.iter().find(|waiting| waiting.id == id)?;
                Some(waiting.end)
            }
        }
    }
}
