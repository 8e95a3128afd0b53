//! The leader's steps of the proof that begin with a follower's fetch.

use crate::proof::{assume, require};
use crate::replica::{Effect, Fetch, FetchOutcome, FetchPosition};
use crate::{EpochEnd, LeaderEpoch, Offset};

use super::epochs::Epochs;
use super::state::Position;
use super::{Input, State, Step};

impl Step<'_> {
    /// The leader learns a follower's position.
    pub(super) fn take_fetch(&self) {
        for position in self.after.positions.iter() {
            let known = self.before.position_of(position.follower.broker);
            if known.is_some_and(|old| old.follower == position.follower && old.end == position.end)
            {
                continue;
            }
            match &self.input {
                Input::Fetch { fetch, epochs } if tells(fetch, position) => {
                    require(
                        "a leader takes only fetches of its epoch",
                        fetch.position.leader_epoch == self.after.epoch(),
                    );
                    require(
                        "a leader takes only fetches that agree with its log",
                        may_continue(&self.after, epochs, &fetch.position),
                    );
                }
                _ => assume("the fetch was sent", false),
            }
            require(
                "a leader takes no fetch of an older process than it knows",
                known.is_none_or(|old| old.follower.broker_epoch <= position.follower.broker_epoch),
            );
        }
    }

    /// The proof says what a response holds. This is where that comes true.
    pub(super) fn answer_fetch(&self) {
        let Input::Fetch { fetch, epochs } = &self.input else { return };
        let leader = &self.after;
        for effect in self.effects {
            let Effect::FetchResponse { position, outcome, .. } = effect else { continue };
            if matches!(outcome, FetchOutcome::Refused(_)) {
                continue;
            }
            assume("the fetch was sent", *position == fetch.position);
            require(
                "only the leader of its epoch answers a fetch",
                leader.leads() && position.leader_epoch == leader.epoch(),
            );
            assume(
                "a response tells the truth about the leader's log",
                is_true(leader, epochs, position, outcome),
            );
            // What a leader from an unclean election keeps may be less than the logs have in common.
            let is_outside_proof =
                leader.is_stand_in && matches!(outcome, FetchOutcome::Shorter(_));
            if let Some(divergence) = divergence_in(outcome, position)
                && !is_outside_proof
            {
                report_divergence(leader, epochs, position, divergence);
            }
        }
    }
}

fn tells(fetch: &Fetch, position: &Position) -> bool {
    fetch.follower == position.follower.broker
        && fetch.broker_epoch == position.follower.broker_epoch
        && fetch.position.offset == position.end
}

/// Whether the leader may send its records to a log that ends at `position`.
fn may_continue(leader: &State, epochs: &Epochs, position: &FetchPosition) -> bool {
    let is_in_log = (leader.start..=leader.end).contains(&position.offset);
    let has_epoch = epochs.reach(position.last_epoch.0, position.offset);
    let has_no_record = position.offset == position.log_start;
    // Such a log is not compared, so `State::has_reached` does not count it.
    let ends_at_start = position.offset == leader.start;
    is_in_log && (has_epoch || has_no_record || ends_at_start)
}

fn is_true(
    leader: &State,
    epochs: &Epochs,
    position: &FetchPosition,
    outcome: &FetchOutcome<Offset>,
) -> bool {
    match *outcome {
        FetchOutcome::Records { records, high_watermark, log_start } => {
            may_continue(leader, epochs, position)
                && records == position.offset
                && high_watermark <= leader.high_watermark
                && log_start == leader.start
        }
        FetchOutcome::OutOfRange { log_start, end }
        | FetchOutcome::OutOfRangeWithProducers { log_start, end, .. } => {
            log_start == leader.start && end == leader.end
        }
        FetchOutcome::Shorter(own) => {
            let keeps_earlier_epochs = Some(own.kept.end) == leader.epoch_start;
            own.start == leader.start
                && position.last_epoch < leader.epoch()
                && (keeps_earlier_epochs || leader.is_stand_in)
        }
        FetchOutcome::Diverging(_) | FetchOutcome::Refused(_) => true,
    }
}

/// The epoch and the offset up to which the logs agree at most, if the response says that they do not agree.
pub(super) fn divergence_in<B>(
    outcome: &FetchOutcome<B>,
    position: &FetchPosition,
) -> Option<EpochEnd> {
    let asked_epoch = position.last_epoch.0;
    match *outcome {
        FetchOutcome::Diverging(divergence) => Some(divergence),
        FetchOutcome::Shorter(leader) if LeaderEpoch(leader.kept.epoch) == LeaderEpoch::UNKNOWN => {
            Some(EpochEnd { epoch: asked_epoch, end: leader.kept.end })
        }
        FetchOutcome::Shorter(leader) => Some(leader.kept),
        FetchOutcome::OutOfRange { end, .. }
        | FetchOutcome::OutOfRangeWithProducers { end, .. }
            if end < position.offset =>
        {
            Some(EpochEnd { epoch: asked_epoch, end })
        }
        FetchOutcome::OutOfRange { .. }
        | FetchOutcome::OutOfRangeWithProducers { .. }
        | FetchOutcome::Records { .. }
        | FetchOutcome::Refused(_) => None,
    }
}

fn report_divergence(
    leader: &State,
    epochs: &Epochs,
    position: &FetchPosition,
    divergence: EpochEnd,
) {
    require(
        "a leader reports a divergence only for a log that does not agree",
        !epochs.reach(position.last_epoch.0, position.offset),
    );
    let covers_deleted = leader.start <= divergence.end;
    let covers_kept = epochs
        .up_to(position.last_epoch.0)
        .all(|own| own.end <= divergence.end && own.epoch <= divergence.epoch);
    require(
        "a divergence is not before the end of the fetcher's last epoch",
        covers_deleted && covers_kept,
    );
}
