//! The actions of the model.

use kraft_model::collect::CollectByInsert;
use kraft_model::inline::Nodes;
use kraft_model::metadata::{
    AlterPartition, BalancerSettings, Brokers, Event, IsrProposal, LogSize, Notice, Partition,
    ReassignPartition, ReportSpace, Request, Timer, TopicRef,
};
use kraft_model::{NodeId, TopicPartition};

use super::bounds::{BalancerModel, Incident};
use super::invariants::judge;
use super::judge::{Step, changes};
use super::state::State;
use super::view::{Placed, logs};

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Action {
    Check,
    /// All brokers that run report their space.
    Report,
    /// Both in one step. The judges then know what the balancer knows.
    ReportAndCheck,
    DeliverLate,
    CatchUp(TopicPartition, NodeId),
    /// By its place in the model's list.
    Happen(usize),
}

impl State {
    pub(crate) fn initial(model: &BalancerModel) -> State {
        let mut state = State::first(model);
        state.check(model);
        model.given.iter().for_each(|&incident| state.suffer(model, incident));
        state.forget_ended_orders();
        state.note_drained();
        state.forget_history();
        state
    }

    pub(crate) fn list_actions(&self, model: &BalancerModel, actions: &mut Vec<Action>) {
        if !self.findings.is_empty() {
            return;
        }
        actions.extend([Action::Check, Action::ReportAndCheck]);
        if model.reports_at_any_time {
            actions.push(Action::Report);
        }
        if !self.late.is_empty() {
            actions.push(Action::DeliverLate);
        }
        actions.extend(self.copies());
        if self.happened < model.most_incidents {
            actions.extend((0..model.incidents.len()).map(Action::Happen));
        }
    }

    /// A step for each replica that can catch up.
    pub(crate) fn copies(&self) -> Vec<Action> {
        self.behind().into_iter().map(|(id, broker)| Action::CatchUp(id, broker)).collect()
    }

    fn behind(&self) -> Vec<(TopicPartition, NodeId)> {
        let (image, mut copies) = (self.image(), Vec::new());
        for (id, partition) in image.partitions().filter(|(_, led)| led.leader.is_some()) {
            let behind = partition.replicas.without(&partition.isr);
            let running = behind.iter().filter(|broker| image.is_active(**broker));
            copies.extend(running.map(|&broker| (id, broker)));
        }
        copies
    }

    /// The next state, with the verdicts on the step.
    pub(crate) fn after(&self, model: &BalancerModel, action: Action) -> State {
        let is_informed = action == Action::ReportAndCheck;
        let reported = is_informed.then(|| self.after(model, Action::Report));
        let before = reported.as_ref().unwrap_or(self);
        let mut after = before.clone();
        match action {
            Action::Check | Action::ReportAndCheck => after.check(model),
            Action::Report => after.deliver(self.reports(), true),
            Action::DeliverLate => {
                let (late, is_outdated) = (std::mem::take(&mut after.late), self.is_late_outdated);
                after.is_late_outdated = false;
                after.deliver(late, !is_outdated);
            }
            Action::CatchUp(id, broker) => after.toggle_in_isr(id, broker),
            Action::Happen(at) => {
                after.suffer(model, model.incidents[at]);
                after.happened += u32::from(after != *self);
            }
        }
        after.note_ended_moves(before);
        after.note_drained();
        let is_check = is_informed || action == Action::Check;
        if !is_check && after.image().end == before.image().end && after.broken.is_none() {
            return after;
        }
        let is_order = matches!(action, Action::Happen(at)
            if matches!(model.incidents[at], Incident::Reassign(..)
                | Incident::ReassignAll(..) | Incident::CancelAll(_)));
        let was_idle = is_informed && self.behind().is_empty();
        let changes = if is_check { changes(before, &after) } else { Vec::new() };
        let step = Step {
            model,
            before,
            after: &after,
            is_order,
            is_check,
            is_informed,
            was_idle,
            had_news: before.measured != self.measured,
            changes,
        };
        after.findings = judge(&step);
        after
    }

    /// All replicas catch up, the brokers report, and the balancer checks. Nothing is judged.
    pub(super) fn run_round(&mut self, model: &BalancerModel) {
        self.behind().into_iter().for_each(|(id, broker)| self.toggle_in_isr(id, broker));
        self.deliver(self.reports(), true);
        self.check(model);
        self.forget_ended_orders();
    }

    fn forget_ended_orders(&mut self) {
        let image = self.controller.latest();
        self.ordered.retain(|id, _| image.partition(*id).is_some_and(Partition::is_reassigning));
    }

    fn note_drained(&mut self) {
        self.drained =
            self.capacities.keys().copied().filter(|&id| self.is_emptied(id)).collect_by_insert();
    }

    /// P11: a move that has changed a disk outdates all reports.
    fn note_ended_moves(&mut self, before: &State) {
        self.forget_ended_orders();
        let has_ended = |old: Placed<'_>| {
            let new = self.image().partition(old.id);
            new.is_some_and(|new| {
                let (old, new_logs) = (logs(old.partition), logs(new));
                let is_same = old.is_subset(&new_logs) && new_logs.is_subset(&old);
                !new.is_reassigning() && !is_same
            })
        };
        if before.partitions().any(has_ended) {
            self.measured.clear();
            self.is_late_outdated = !self.late.is_empty();
        }
    }

    fn check(&mut self, model: &BalancerModel) {
        let settings = BalancerSettings { is_on: self.is_on, patience: model.patience };
        self.step(Event::Notice(Notice::CheckBalance(settings)));
        self.pause = self.pause.saturating_sub(1);
        self.dead.values_mut().for_each(|checks| *checks = model.patience.min(*checks + 1));
    }

    fn reports(&self) -> Vec<ReportSpace> {
        let log = |one: Placed<'_>| LogSize {
            id: one.id,
            bytes: one.size as u64,
            is_in_fullest_dir: true,
        };
        let report = |broker| ReportSpace {
            broker,
            epoch: self.epoch(broker),
            metadata_offset: self.image().end,
            room: self.free(broker),
            logs: self.stored_on(broker).map(log).collect(),
        };
        self.active().map(report).collect()
    }

    fn deliver(&mut self, reports: Vec<ReportSpace>, are_current: bool) {
        for report in reports {
            if report.room < 0 {
                self.were_full.insert(report.broker);
            }
            if are_current && report.epoch == self.epoch(report.broker) {
                let used: u64 = report.logs.iter().map(|log| log.bytes).sum();
                self.measured.insert(report.broker, report.room + used as i64);
            }
            self.ask(Request::ReportSpace(report));
        }
    }

    /// The leader takes a follower into the ISR, or out of it.
    fn toggle_in_isr(&mut self, id: TopicPartition, follower: NodeId) {
        let Some(&Partition {
            leader: Some(broker), leader_epoch, partition_epoch, isr: old, ..
        }) = self.image().partition(id)
        else {
            return;
        };
        let mut isr = old.without(&[follower]);
        if isr == old {
            isr.push(follower);
        }
        isr.sort_unstable();
        let isr_epochs = isr.iter().map(|&member| self.epoch(member)).collect();
        let recovering = false;
        let partitions =
            vec![IsrProposal { id, leader_epoch, partition_epoch, isr, isr_epochs, recovering }];
        let epoch = self.epoch(broker);
        self.ask(Request::AlterPartition(AlterPartition { broker, epoch, partitions }));
    }

    fn suffer(&mut self, model: &BalancerModel, incident: Incident) {
        match incident {
            Incident::Die(id) => self.die(NodeId(id)),
            Incident::Unregister(id) => {
                self.die(NodeId(id));
                self.ask(Request::UnregisterBroker { broker: NodeId(id) });
            }
            Incident::Restart(id) => {
                self.die(NodeId(id));
                self.register(model, NodeId(id));
                self.send_heartbeat(NodeId(id), true);
                self.dead.insert(NodeId(id), 0);
            }
            Incident::Return(id) => {
                if self.image().broker(NodeId(id)).is_none() {
                    self.register(model, NodeId(id));
                }
                self.dead.remove(&NodeId(id));
                self.heartbeat(NodeId(id));
            }
            Incident::Fill(id) => *self.capacities.entry(NodeId(id)).or_default() -= 1,
            Incident::Lag(at, follower) => self.lag(at, NodeId(follower)),
            Incident::Reassign(at, target) => self.reassign(model, &[at], Some(target)),
            Incident::ReassignAll(all, target) => self.reassign(model, all, Some(target)),
            Incident::CancelAll(all) => self.reassign(model, all, None),
            Incident::Delete(at) => {
                self.ask(Request::DeleteTopics { topics: vec![TopicRef::Name(at.to_string())] });
                (self.late, self.is_late_outdated) = (Vec::new(), false);
                self.deliver(self.reports(), true);
            }
            Incident::Late => (self.late, self.is_late_outdated) = (self.reports(), false),
            Incident::ReportWithout(id) => {
                let mut reports = self.reports();
                reports.retain(|report| report.broker != NodeId(id));
                self.deliver(reports, true);
            }
            Incident::Failover => self.fail_over(model),
            Incident::Switch => self.is_on = !self.is_on,
        }
    }

    fn die(&mut self, broker: NodeId) {
        if self.image().is_active(broker) {
            self.dead.insert(broker, 0);
            self.step(Event::Timeout(Timer::Session(broker)));
        }
    }

    fn lag(&mut self, at: usize, follower: NodeId) {
        let is_in_sync = |id: &TopicPartition| {
            self.image().partition(*id).is_some_and(|partition| partition.isr.contains(&follower))
        };
        if let Some(id) = self.existing(at).filter(is_in_sync) {
            self.toggle_in_isr(id, follower);
        }
    }

    fn reassign(&mut self, model: &BalancerModel, all: &[usize], target: Option<&[i32]>) {
        let replicas = target.map(|ids| Nodes::from_iter(ids.iter().copied().map(NodeId)));
        let before = self.image().clone();
        let ids = Vec::from_iter(all.iter().filter_map(|&at| self.existing(at)));
        let partitions = ids.iter().map(|&id| ReassignPartition { id, replicas }).collect();
        self.ask(Request::ReassignPartitions { partitions });
        for id in ids {
            if before.partition(id) != self.image().partition(id) {
                self.ordered.insert(
                    id,
                    self.image().partition(id).map(Partition::target).unwrap_or_default(),
                );
                // A balancer that is off, and whose moves have ended, takes no notice.
                if before.known_brokers().is_some() {
                    self.pause = model.patience;
                }
            }
        }
    }
}
