//! What members say about the records that they hold.

use super::event::{Acknowledgement, Effect, Verdict};
use super::machine::SharePartition;
use super::records::{Member, State};
use crate::limits::MAX_PARKED_REQUESTS;
use crate::{Bug, ErrorCode, Rules};

impl<R: Rules> SharePartition<R> {
    /// S16: all parts apply, or none.
    pub(super) fn acknowledge(
        &mut self,
        request: u64,
        member: Member,
        parts: &[Acknowledgement],
        now: i64,
        fx: &mut Vec<Effect>,
    ) {
        let result = self.check(member, parts);
        if result.is_err() {
            return fx.push(Effect::Acknowledged { request, result });
        }
        for Acknowledgement { offsets, verdict } in parts {
            for (run, state) in self.runs(offsets.clone()) {
                match (verdict, state) {
                    (Verdict::Renew, State::Acquired { count, .. }) => {
                        self.lock(run, count, member, now, fx);
                    }
                    (Verdict::Release, State::Acquired { count, .. }) => {
                        self.give_back(run, count, fx);
                    }
                    _ => self.change(run, State::Finished),
                }
            }
        }
        if parts.iter().all(|part| part.verdict == Verdict::Renew) {
            return fx.push(Effect::Acknowledged { request, result });
        }
        // Also without a change: the start may have passed these offsets in memory only.
        self.inner.waiting.push_back((self.needed_store(), request));
    }

    fn check(&self, sender: Member, parts: &[Acknowledgement]) -> Result<(), ErrorCode> {
        if !parts.is_sorted_by(|one, next| one.offsets.end <= next.offsets.start) {
            return Err(ErrorCode::InvalidRequest);
        }
        if self.inner.waiting.len() >= MAX_PARKED_REQUESTS {
            return Err(ErrorCode::RequestTimedOut);
        }
        let (records, settings) = (&self.inner.records, self.inner.settings);
        let is_own = |state| match state {
            State::Acquired { member, .. } => {
                member == sender || self.rules.injects(Bug::AnybodyAcknowledges)
            }
            _ => false,
        };
        for Acknowledgement { offsets, verdict } in parts {
            if offsets.end > records.end() && !records.known().is_empty() {
                return Err(ErrorCode::InvalidRequest);
            }
            let is_allowed = *verdict != Verdict::Renew || settings.may_renew;
            if !is_allowed || !records.within(offsets.clone()).all(|(_, state)| is_own(state)) {
                return Err(ErrorCode::InvalidRecordState);
            }
        }
        Ok(())
    }
}
