//! The actions of the model.

use kraft_model::Offset;
use kraft_model::log::Log;
use kraft_model::metadata::Finding;
use kraft_model::metadata::partition::Restart;
use kraft_model::replica::small_log::{SmallBatch, SmallLog};
use kraft_model::replica::{Acks, DataLog, Effect, Event, Fetch, Fetched, Origin, Timer};

use super::DamageModel;
use super::controller::{BROKERS, node};
use super::state::{Broker, State};
use crate::observed::{alter_response, fetch_outcome};

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Action {
    Append(usize),
    Replay(usize),
    /// A fetch of this follower, its response, and the objection that may follow.
    Fetch(usize),
    /// The proposal of this leader, and its response.
    Alter(usize),
    Report(usize),
    /// Retention or DeleteRecords asks this replica to delete all committed records.
    Delete(usize),
    /// The broker stops, and is fenced.
    Stop(usize),
    Harm(usize, Harm),
    /// A stopped broker loses power, and with it its high watermark and its eligibility. Only in preludes.
    Reboot(usize),
    /// The broker starts, registers, and is unfenced.
    Start(usize),
    /// The idempotent producer sends its last record again.
    Resend(usize),
    /// A running broker finds that its first record, which is committed, is damaged.
    Spoil(usize),
    /// Another replica sends that record.
    Repair(usize),
}

/// The ways in which a stopped broker loses its log.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Harm {
    /// Its checkpoints show the loss.
    Lost,
    /// No checkpoint names the log yet.
    Vanished,
    /// The whole disk is a copy from before the first record.
    RolledBack,
    /// The copy has the first record.
    OneRecordLeft,
    /// A power failure takes all records, and leaves the broker its place as the last known leader.
    LostTail,
}

const INTACT: Restart =
    Restart { is_intact: true, has_log: true, has_any_loss: false, is_rolled_back: false };
const REBOOTED: Restart = Restart { is_intact: false, ..INTACT };

impl State {
    pub fn list_actions(&self, model: &DamageModel, actions: &mut Vec<Action>) {
        let left = self.left;
        let may_resend = left.resends > 0 && left.appends < model.left.appends;
        let can_repair =
            |it: &Broker| it.stopped.is_none() && !it.has_hole && it.replica.high_watermark().0 > 0;
        for (index, Broker { stopped, replica, log, has_hole }) in self.brokers.iter().enumerate() {
            if stopped.is_some() {
                actions.push(Action::Start(index));
                let harms = model.harms.iter().filter(|_| left.harms > 0 && log.end().0 > 0);
                actions.extend(harms.map(|harm| Action::Harm(index, *harm)));
                continue;
            }
            let may_delete = replica.decides_retention() && replica.high_watermark() > log.start();
            let possible = [
                (Action::Append(index), replica.is_leader() && left.appends > 0),
                (Action::Replay(index), replica.reacts_to(&self.controller.view())),
                (Action::Fetch(index), replica.is_follower()),
                (
                    Action::Alter(index),
                    replica.open_proposal().is_some() || replica.is_rolled_back(),
                ),
                (Action::Report(index), replica.log_report(log).is_some()),
                (Action::Delete(index), may_delete && left.deletions > 0),
                (Action::Stop(index), left.stops > 0),
                (Action::Resend(index), replica.is_leader() && may_resend),
                (Action::Spoil(index), left.holes > 0 && replica.high_watermark().0 > 0),
                (Action::Repair(index), *has_hole && self.brokers.iter().any(can_repair)),
            ];
            actions.extend(possible.into_iter().filter(|it| it.1).map(|it| it.0));
        }
    }

    pub fn apply(&mut self, action: Action) {
        match action {
            Action::Append(leader) => {
                self.left.appends -= 1;
                self.history.sequence = self.history.sequence.map(|it| it + 1);
                self.produce(leader);
            }
            Action::Resend(leader) => {
                self.left.resends -= 1;
                self.produce(leader);
            }
            Action::Spoil(index) => {
                self.left.holes -= 1;
                self.brokers[index].has_hole = true;
                self.step(index, Event::Damaged(true));
            }
            Action::Repair(index) => {
                self.brokers[index].has_hole = false;
                self.step(index, Event::Repaired);
                self.step(index, Event::Damaged(false));
            }
            Action::Replay(index) => self.replay(index),
            Action::Fetch(follower) => self.fetch(follower),
            Action::Alter(leader) => {
                self.step(leader, Event::Timeout(Timer::AlterRetry));
                let Some(proposal) = self.brokers[leader].replica.open_proposal() else { return };
                let answer = self.controller.alter(leader, &proposal);
                self.step(leader, alter_response(proposal, answer));
            }
            Action::Report(index) => self.report(index),
            Action::Delete(index) => self.delete(index),
            Action::Stop(index) => {
                self.left.stops -= 1;
                let Broker { ref replica, log, has_hole, .. } = self.brokers[index];
                let broker = Broker::new(index, self.rules, log, replica.high_watermark());
                self.brokers[index] = Broker { stopped: Some(INTACT), has_hole, ..broker };
                self.controller.fence(index);
            }
            Action::Harm(index, harm) => self.harm(index, harm),
            Action::Reboot(index) => {
                let (stopped, log) = (Some(REBOOTED), self.brokers[index].log);
                self.brokers[index] =
                    Broker { stopped, ..Broker::new(index, self.rules, log, log.start()) };
            }
            Action::Start(index) => {
                let Some(restart) = self.brokers[index].stopped.take() else { return };
                self.controller.register(index, restart);
                self.controller.unfence(index);
                self.step(index, Event::Damaged(self.brokers[index].has_hole));
                self.replay(index);
            }
        }
    }

    /// Sends the last record. Only the idempotent producer waits for a response.
    fn produce(&mut self, leader: usize) {
        let (value, produced) =
            (self.left.appends, self.history.sequence.map(|next| (1, next - 1)));
        let acks = if produced.is_some() { Acks::All } else { Acks::None };
        let (request, batch) = (value.into(), SmallBatch::new(value, produced));
        self.step(leader, Event::Append { request, batch, acks, origin: Origin::Client });
    }

    fn fetch(&mut self, follower: usize) {
        self.step(follower, Event::Timeout(Timer::FetchRetry));
        let Some((leader_id, position)) = self.brokers[follower].replica.fetching() else { return };
        let (leader, broker_epoch) = (leader_id.0 as usize, self.controller.broker_epoch(follower));
        if self.brokers[leader].stopped.is_some() {
            return;
        }
        let fetch = Fetch { follower: node(follower), broker_epoch, position };
        let effects = self.step(leader, Event::Fetch(fetch));
        let Some(outcome) = fetch_outcome(&effects) else { return };
        if self.brokers[leader].has_hole && position.offset == Offset::ZERO {
            return;
        }
        let outcome = outcome.map(&mut |from| self.brokers[leader].log.read(*from));
        let before = self.brokers[follower].clone();
        let answer = Fetched { position, outcome };
        for effect in self.step(follower, Event::Fetched { leader: leader_id, answer }) {
            let Effect::Object { objection, .. } = effect else { continue };
            let event = Event::Objection { follower: node(follower), broker_epoch, objection };
            if self.step(leader, event).iter().any(|it| matches!(it, Effect::Overrule { .. })) {
                self.step(follower, Event::Overruled { leader: leader_id, objection });
            }
        }
        // A refused fetch is repeated at once, so waiting makes no other state.
        self.step(follower, Event::Timeout(Timer::FetchRetry));
        self.judge_truncation(&before, follower, leader);
    }

    /// A follower may lose a committed record if the leader has committed another one at its offset. It may also if it
    /// does not know that the record is committed, unless the leader is the broker with the older disk or comes from an unclean election,
    /// and no new record of theirs has reached a second replica.
    fn judge_truncation(&mut self, before: &Broker, follower: usize, leader: usize) {
        let (log, epoch) =
            (self.brokers[follower].log, self.brokers[leader].replica.leader_epoch());
        let history = &mut self.history;
        let is_suspect = history.rolled_back == Some(leader) || history.stand_in == Some(epoch);
        history.has_spread |=
            is_suspect && log.end() > before.log.end() && log.last_epoch() == epoch.0;
        let after = self.held(&log);
        let is_lost = |at: &Offset| *at >= log.start() && !after.contains(at);
        let Some(lost) = self.held(&before.log).into_iter().find(is_lost) else { return };
        let is_replaced = lost < self.brokers[leader].replica.high_watermark();
        let is_known = lost < before.replica.high_watermark();
        let is_shown = is_known || (is_suspect && !self.history.has_spread);
        self.history.has_truncated |= is_shown && !is_replaced;
    }

    fn report(&mut self, index: usize) {
        let Broker { replica, log, .. } = &self.brokers[index];
        let Some(report) = replica.log_report(log) else { return };
        let before = self.controller.partition.leader;
        self.controller.report(index, report);
        let is_elected = self.controller.partition.leader != before;
        match report.finding {
            Finding::Lacks { .. } => self.history.has_handed_over |= is_elected,
            Finding::Damaged => self.history.has_given_way |= is_elected,
            _ if is_elected => {
                self.history.has_compared_logs = true;
                self.history.has_compared_diverged_logs |= self.logs_have_diverged();
            }
            _ => {}
        }
        if is_elected && self.controller.partition.recovering {
            self.history.stand_in = Some(self.controller.partition.leader_epoch);
        }
    }

    fn logs_have_diverged(&self) -> bool {
        let differ = |one: &SmallLog, other: &SmallLog| {
            let mut offsets = (0..one.end().0).map(Offset);
            offsets.any(|at| one.at(at).zip(other.at(at)).is_some_and(|(own, its)| own != its))
        };
        self.brokers.iter().any(|one| self.brokers.iter().any(|other| differ(&one.log, &other.log)))
    }

    fn delete(&mut self, index: usize) {
        self.left.deletions -= 1;
        let Broker { replica, log, .. } = &mut self.brokers[index];
        let start = replica.high_watermark();
        if replica.is_leader() {
            self.history.chosen_start = self.history.chosen_start.max(start);
        }
        log.advance_start(start);
        self.step(index, Event::StartMoved(start));
    }

    fn harm(&mut self, index: usize, harm: Harm) {
        self.left.harms -= 1;
        let restart = match harm {
            Harm::Lost => Restart { has_log: false, has_any_loss: true, ..INTACT },
            Harm::Vanished => Restart { has_log: false, ..INTACT },
            Harm::RolledBack | Harm::OneRecordLeft => INTACT,
            Harm::LostTail => REBOOTED,
        };
        self.history.rolled_back = restart.has_log.then_some(index);
        let mut log = SmallLog::default();
        if harm == Harm::OneRecordLeft {
            log = self.brokers[index].log;
            log.truncate(Offset(1));
        }
        let broker = Broker::new(index, self.rules, log, log.end());
        self.brokers[index] = Broker { stopped: Some(restart), ..broker };
        let held = (0..BROKERS).map(|other| self.held(&self.brokers[other].log).len());
        let kept = held.max().unwrap_or(0);
        self.history.committed = self.history.committed.iter().take(kept).copied().collect();
    }
}
