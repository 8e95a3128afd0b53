//! The leader's steps of the proof.

use crate::metadata::{Finding, IsrProposal};
use crate::proof::{Departure, assume, depart, require};
use crate::replica::{Acks, Effect, FetchOutcome, FetchPosition, RequestId};
use crate::{EpochEnd, LeaderEpoch, NodeId};

use super::{Input, Position, State, Step};

impl Step<'_> {
    pub(super) fn append(&self) {
        let Step { before, after, .. } = self;
        require(
            "only a leader appends new records",
            self.leads_on() && after.last_epoch == after.epoch(),
        );
        require("a leader keeps its records", after.end > before.end);
    }

    /// The leader learns a follower's position.
    pub(super) fn take_fetch(&self) {
        let Step { before, after, .. } = self;
        for position in after.positions.iter().filter(|it| !before.positions.contains(it)) {
            let taken = match self.input {
                Input::Fetch { fetch, shared } => {
                    let (follower, broker_epoch) = (fetch.follower, fetch.broker_epoch);
                    let told = Position { follower, broker_epoch, end: fetch.position.offset };
                    (told == *position).then_some((fetch.position, shared))
                }
                _ => None,
            };
            require(
                "a leader takes only fetches of its epoch",
                taken.is_some_and(|(fetch, _)| fetch.leader_epoch == after.epoch()),
            );
            require(
                "a leader takes only fetches that agree with its log",
                taken.is_some_and(|(fetch, shared)| is_prefix(&fetch, shared, after)),
            );
            let known = before.position_of(position.follower);
            require(
                "a leader takes no fetch of an older process than it knows",
                known.is_none_or(|it| it.broker_epoch <= position.broker_epoch),
            );
        }
    }

    pub(super) fn forget_followers(&self) {
        let Step { before, after, .. } = self;
        let proposed = after.proposal.map(|it| it.isr).unwrap_or_default();
        let counts = |it: &NodeId| after.view.partition.isr.contains(it) || proposed.contains(it);
        let mut members = before.positions.iter().map(|it| it.follower).filter(counts);
        require(
            "a leader forgets no member of the isr or of its proposal",
            !self.leads_on() || members.all(|member| after.position_of(member).is_some()),
        );
    }

    /// The proof lets a follower compare its log with its leader's. In the code it has only this response.
    pub(super) fn answer_fetch(&self) {
        let (after, &Input::Fetch { fetch, shared }) = (&self.after, &self.input) else { return };
        for effect in self.effects {
            let Effect::FetchResponse { position, outcome, .. } = effect else { continue };
            let is_true = match *outcome {
                FetchOutcome::Refused(_) => continue,
                FetchOutcome::Records { records, high_watermark, log_start } => {
                    is_prefix(position, shared, after)
                        && (records, log_start) == (position.offset, after.start)
                        && high_watermark <= after.high_watermark
                }
                FetchOutcome::Diverging(end) => end == shared,
                FetchOutcome::OutOfRange { log_start, end }
                | FetchOutcome::OutOfRangeWithProducers { log_start, end, .. } => {
                    (log_start, end) == (after.start, after.end)
                }
                FetchOutcome::Shorter(own) => {
                    let has_no_own_record = position.last_epoch < after.epoch();
                    has_no_own_record
                        && (after.is_stand_in || Some(own.kept.end) == after.epoch_start)
                }
            };
            let is_current = after.leads() && position.leader_epoch == after.epoch();
            assume(
                "a response tells the truth about the log of the epoch's leader",
                is_current && *position == fetch.position && is_true,
            );
        }
    }

    pub(super) fn propose_members(&self) {
        let Step { before, after, .. } = self;
        for effect in self.effects {
            let Effect::AlterPartition(proposal) = effect else { continue };
            let partition = &after.view.partition;
            require("only a leader proposes", after.leads());
            require(
                "a proposal names the leader's partition epoch",
                (proposal.leader_epoch, proposal.partition_epoch)
                    == (after.epoch(), partition.partition_epoch),
            );
            assume("a leader remembers what it has proposed", after.proposal == Some(*proposal));
            if before.proposal != Some(*proposal) {
                propose_new_members(proposal, after);
            }
        }
    }

    pub(super) fn withdraw_proposal(&self) {
        let Step { before, after, .. } = self;
        let Some(proposal) = before.proposal.filter(|_| self.leads_on()) else { return };
        if after.proposal == Some(proposal) {
            return;
        }
        if let Input::View(_) = self.input {
            let is_outdated = after.view.partition.partition_epoch > proposal.partition_epoch;
            return require(
                "metadata ends a proposal only with a new partition epoch",
                is_outdated,
            );
        }
        let is_refused = matches!(self.input, Input::Refusal(leader_epoch, partition_epoch)
            if (leader_epoch, partition_epoch) == (proposal.leader_epoch, proposal.partition_epoch));
        require("within a partition epoch only a refusal ends a proposal", is_refused);
    }

    /// The high watermark rises. Deleted records are below it anyway.
    pub(super) fn commit(&self) {
        let Step { before, after, .. } = self;
        let end = after.high_watermark;
        if self.leads_on() {
            require("a leader's high watermark never falls", end >= before.high_watermark);
        }
        if !after.leads() || end <= before.high_watermark.max(after.start) {
            return;
        }
        let partition = &after.view.partition;
        let min_isr = (after.view.min_isr.max(1) as usize).min(partition.replicas.len());
        require(
            "a leader commits only with min.insync.replicas in the isr",
            partition.isr.len() >= min_isr,
        );
        require("a leader commits only what is durable in its own log", after.durable() >= end);
        require(
            "a leader commits only what the isr has fetched",
            partition.isr.iter().all(|&member| after.has_reached(member, end)),
        );
        let mut proposed = after.proposal.iter().flat_map(|proposal| proposal.isr.iter());
        require(
            "a leader commits only what its proposed members have fetched",
            proposed.all(|&member| after.has_reached(member, end)),
        );
    }

    pub(super) fn acknowledge(&self) {
        let Step { before, after, .. } = self;
        let is_weak = |id: RequestId| match self.input {
            Input::Append { request, acks, .. } if request == id => acks != Acks::All,
            _ => before.weak_requests.iter().any(|it| it.0 == id),
        };
        // The end of a duplicate's original is not known here, but its first record is.
        let end_of = |id: RequestId| match self.input {
            Input::Append { request, .. } if request == id => {
                Some(after.end).filter(|&end| end > before.end)
            }
            _ => before.strong_requests.iter().find(|it| it.0 == id).map(|it| it.1),
        };
        // M2: the responses of a mirror topic name the end of the log, and no record.
        let names_end =
            before.is_mirror || matches!(self.input, Input::Append { is_mirrored: true, .. });
        let is_committed = |effect: &Effect| match *effect {
            Effect::ProduceResponse { request, result: Ok(appended) } if !is_weak(request) => {
                let has_first = names_end || appended.base < after.high_watermark;
                let has_last = end_of(request).is_none_or(|end| end <= after.high_watermark);
                after.leads() && has_first && has_last
            }
            _ => true,
        };
        let waits_for_all = match self.input {
            Input::Append { request, .. } => {
                let waiting = after.strong_requests.iter().rfind(|it| it.0 == request);
                waiting.is_none_or(|it| end_of(request).is_none_or(|end| it.1 >= end))
            }
            _ => true,
        };
        require(
            "acks=all is acknowledged only below the high watermark",
            self.effects.iter().all(is_committed)
                && waits_for_all
                && after.weak_requests.iter().all(|it| is_weak(it.0)),
        );
    }

    pub(super) fn resign(&self) {
        let Step { before, after, .. } = self;
        for effect in self.effects {
            if let Effect::Report(report) = effect
                && let Finding::Lacks { holder, epoch } = report.finding
            {
                let has_resigned = !after.leads() && after.successor == Some((holder, epoch));
                assume(
                    "a replica reports a resignation only when it has ended its epoch",
                    has_resigned && report.leader_epoch == after.epoch(),
                );
            }
        }
        let Some(successor) = after.successor.filter(|_| before.successor != after.successor)
        else {
            return;
        };
        let objection = match self.input {
            Input::Objection { follower, broker_epoch, objection } => Some(objection)
                .filter(|it| it.leader_epoch == before.epoch())
                .filter(|_| (follower, broker_epoch) == successor),
            _ => None,
        };
        require("only a leader resigns", before.leads() && !after.leads());
        require("a leader resigns only for an objection of its epoch", objection.is_some());
        let (Some(objection), Some(epoch_start)) = (objection, before.epoch_start) else { return };
        if objection.log_start.is_none() {
            return depart(Departure::LeaderLacksCommitted);
        }
        if before.is_stand_in {
            return depart(Departure::StandInGivesWay);
        }
        require(
            "a successor has reached the start of the epoch and the high watermark",
            objection.at >= epoch_start.max(before.high_watermark),
        );
        require(
            "a resigning leader truncates only uncommitted records of its epoch",
            after.end >= epoch_start.max(before.high_watermark),
        );
    }
}

fn propose_new_members(proposal: &IsrProposal, leader: &State) {
    for (&member, &broker_epoch) in proposal.isr.iter().zip(&proposal.isr_epochs) {
        if leader.view.partition.isr.contains(&member) || member == leader.me {
            continue;
        }
        require("a new member has fetched in this epoch", leader.position_of(member).is_some());
        require(
            "a new member has reached the high watermark",
            leader.has_reached(member, leader.high_watermark),
        );
        require(
            "a new member has reached the start of the epoch",
            leader.epoch_start.is_some_and(|start| leader.has_reached(member, start)),
        );
        require(
            "a proposal names the broker epoch of a new member's fetch",
            leader.position_of(member).is_some_and(|it| it.broker_epoch == broker_epoch),
        );
    }
}

/// Log matching: two logs are equal up to a record that they have at the same offset with the same epoch.
fn is_prefix(position: &FetchPosition, shared: EpochEnd, leader: &State) -> bool {
    let is_in_log = (leader.start..=leader.end).contains(&position.offset);
    let has_no_record = position.last_epoch == LeaderEpoch::UNKNOWN;
    let matches = shared.epoch == position.last_epoch.0 && shared.end >= position.offset;
    is_in_log && (has_no_record || matches)
}
