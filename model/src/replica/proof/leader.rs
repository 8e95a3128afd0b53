//! The leader's steps of the proof that change its log, its high watermark or its ISR.

use crate::metadata::{Finding, IsrProposal};
use crate::proof::{Departure, assume, depart, require};
use crate::replica::{Effect, Objection};

use super::state::Process;
use super::{Input, State, Step};

impl Step<'_> {
    pub(super) fn append(&self) {
        let Step { before, after, .. } = self;
        require("only a leader appends new records", self.leads_on());
        require("a leader keeps its records", after.end > before.end);
        require("a leader's new records have its epoch", after.last_epoch == after.epoch());
    }

    /// Checked in each step of a leader, so that it also sees a start that has moved without an event.
    pub(super) fn delete_records(&self) {
        let Step { before, after, .. } = self;
        require("only a leader decides to delete records", before.leads());
        require("a leader deletes only committed records", after.start <= before.high_watermark);
    }

    pub(super) fn forget_followers(&self) {
        if !self.leads_on() {
            return;
        }
        let Step { before, after, .. } = self;
        for position in before.positions.iter() {
            let follower = position.follower.broker;
            let is_in_isr = after.view.partition.isr.contains(&follower);
            let is_proposed =
                after.proposal.is_some_and(|proposal| proposal.isr.contains(&follower));
            let is_forgotten = after.position_of(follower).is_none();
            require(
                "a leader forgets no member of the isr or of its proposal",
                !is_forgotten || !(is_in_isr || is_proposed),
            );
        }
    }

    pub(super) fn propose_members(&self) {
        let Step { before, after, .. } = self;
        for effect in self.effects {
            let Effect::AlterPartition(proposal) = effect else { continue };
            require("only a leader proposes", after.leads());
            require(
                "a proposal names the leader's partition epoch",
                proposal.leader_epoch == after.epoch()
                    && proposal.partition_epoch == after.partition_epoch(),
            );
            assume("a leader remembers what it has proposed", after.proposal == Some(*proposal));
            if before.proposal != Some(*proposal) {
                propose_new_members(proposal, after);
            }
        }
    }

    pub(super) fn withdraw_proposal(&self) {
        let Step { before, after, .. } = self;
        let Some(proposal) = before.proposal else { return };
        if !self.leads_on() || after.proposal == Some(proposal) {
            return;
        }
        if let Input::View(_) = self.input {
            require(
                "metadata ends a proposal only with a new partition epoch",
                after.partition_epoch() > proposal.partition_epoch,
            );
        } else {
            require(
                "within a partition epoch only a refusal ends a proposal",
                self.refuses(&proposal),
            );
        }
    }

    fn refuses(&self, proposal: &IsrProposal) -> bool {
        let Input::Refusal { leader_epoch, partition_epoch } = self.input else { return false };
        leader_epoch == proposal.leader_epoch && partition_epoch == proposal.partition_epoch
    }

    /// The high watermark rises.
    pub(super) fn commit(&self) {
        let Step { before, after, .. } = self;
        let end = after.high_watermark;
        if self.leads_on() {
            require("a leader's high watermark never falls", end >= before.high_watermark);
        }
        if !after.leads() || end <= before.committed() {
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
        if let Some(proposal) = &after.proposal {
            require(
                "a leader commits only what its proposed members have fetched",
                proposal.isr.iter().all(|&member| after.has_reached(member, end)),
            );
        }
    }

    pub(super) fn report_resignation(&self) {
        let after = &self.after;
        for effect in self.effects {
            if let Effect::Report(report) = effect
                && let Finding::Lacks { holder, epoch } = report.finding
            {
                let successor = Process { broker: holder, broker_epoch: epoch };
                let has_resigned = !after.leads() && after.successor == Some(successor);
                assume(
                    "a replica reports a resignation only when it has ended its epoch",
                    has_resigned && report.leader_epoch == after.epoch(),
                );
            }
        }
    }

    pub(super) fn resign(&self) {
        let Step { before, after, .. } = self;
        let Some(successor) = after.successor else { return };
        if before.successor == Some(successor) {
            return;
        }
        let objection = self.objection_of(successor);
        require("only a leader resigns", before.leads() && !after.leads());
        require("a leader resigns only for an objection of its epoch", objection.is_some());
        let Some(objection) = objection else { return };
        let Some(epoch_start) = before.epoch_start else { return };
        if objection.log_start.is_none() {
            return depart(Departure::LeaderLacksCommitted);
        }
        if before.is_stand_in {
            return depart(Departure::StandInGivesWay);
        }
        let all_that_counts = epoch_start.max(before.high_watermark);
        require(
            "a successor has reached the start of the epoch and the high watermark",
            objection.at >= all_that_counts,
        );
        require(
            "a resigning leader truncates only uncommitted records of its epoch",
            after.end >= all_that_counts,
        );
    }

    /// The event, if it is an objection of `follower` in this epoch.
    fn objection_of(&self, follower: Process) -> Option<Objection> {
        let Input::Objection { sender, objection } = self.input else { return None };
        if sender != follower || objection.leader_epoch != self.before.epoch() {
            return None;
        }
        Some(objection)
    }
}

fn propose_new_members(proposal: &IsrProposal, leader: &State) {
    for (&member, &broker_epoch) in proposal.isr.iter().zip(&proposal.isr_epochs) {
        if leader.view.partition.isr.contains(&member) || member == leader.me {
            continue;
        }
        let position = leader.position_of(member);
        require("a new member has fetched in this epoch", position.is_some());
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
            position.is_some_and(|position| position.follower.broker_epoch == broker_epoch),
        );
    }
}
