//! The actions of the model.

use kraft_model::inline::Nodes;
use kraft_model::metadata::{
    AlterPartition, BalancerSettings, Brokers, Event, IsrProposal, LogSize, Notice, Partition,
    ReassignPartition, ReportSpace, Request, Timer,
};
use kraft_model::{NodeId, TopicPartition};

use super::config::{BalancerModel, Incident};
use super::judge::judge_check;
use super::state::{PATIENCE, State};

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Action {
    Check,
    /// All brokers that run report their space.
    Report,
    DeliverLate,
    CatchUp(TopicPartition, NodeId),
    /// By its place in the model's list.
    Happen(usize),
}

impl State {
    pub fn initial(model: &BalancerModel) -> State {
        let mut state = State::first(model);
        state.apply(model, Action::Check);
        state
    }

    pub fn list_actions(&self, model: &BalancerModel, actions: &mut Vec<Action>) {
        actions.extend([Action::Check, Action::Report, Action::DeliverLate]);
        actions.extend(self.copies());
        if self.happened.count_ones() < model.most_incidents {
            actions.extend(
                (0..model.incidents.len())
                    .filter(|at| self.happened >> at & 1 == 0)
                    .map(Action::Happen),
            );
        }
    }

    pub fn copies(&self) -> Vec<Action> {
        let (image, mut copies) = (self.image(), Vec::new());
        for (id, it) in image.partitions() {
            let behind = it
                .replicas
                .iter()
                .filter(|broker| !it.isr.contains(broker) && image.is_active(**broker));
            copies.extend(behind.map(|&broker| Action::CatchUp(id, broker)));
        }
        copies
    }

    pub fn apply(&mut self, model: &BalancerModel, action: Action) {
        match action {
            Action::Check => self.check(model),
            Action::Report => self.deliver(self.reports()),
            Action::DeliverLate => {
                let late = std::mem::take(&mut self.late);
                self.deliver(late);
            }
            Action::CatchUp(id, broker) => self.catch_up(id, broker),
            Action::Happen(at) => {
                let before = self.clone();
                self.suffer(model, model.incidents[at]);
                self.happened |= u32::from(*self != before) << at;
            }
        }
        let image = self.controller.latest();
        self.ordered.retain(|id, _| image.partition(*id).is_some_and(Partition::is_reassigning));
    }

    fn check(&mut self, model: &BalancerModel) {
        let before = self.image().clone();
        self.step(Event::Notice(Notice::CheckBalance(BalancerSettings {
            is_on: self.is_on,
            patience: PATIENCE,
        })));
        self.broken = self.broken.or(judge_check(model, &before, self));
        self.pause = self.pause.saturating_sub(1);
        self.dead.values_mut().for_each(|checks| *checks = PATIENCE.min(*checks + 1));
    }

    fn reports(&self) -> Vec<ReportSpace> {
        let image = self.image();
        let reports = image.active_brokers().map(|broker| {
            let has_log = |it: &Partition| {
                it.replicas.without(&it.adding.without(&it.isr)).contains(&broker.id)
            };
            let logs = image.partitions().filter(|(_, it)| has_log(it));
            let logs = Vec::from_iter(logs.map(|(id, _)| LogSize {
                id,
                bytes: 1,
                is_in_fullest_dir: true,
            }));
            let room = self.capacities[&broker.id] - logs.len() as i64;
            ReportSpace {
                broker: broker.id,
                epoch: broker.epoch,
                metadata_offset: image.end,
                room,
                logs,
            }
        });
        reports.collect()
    }

    fn deliver(&mut self, reports: Vec<ReportSpace>) {
        reports.into_iter().for_each(|report| self.ask(Request::ReportSpace(report)));
    }

    fn catch_up(&mut self, id: TopicPartition, follower: NodeId) {
        let Some(&Partition {
            leader: Some(broker), leader_epoch, partition_epoch, mut isr, ..
        }) = self.image().partition(id)
        else {
            return;
        };
        isr.insert(follower);
        isr.sort_unstable();
        let isr_epochs = isr.iter().map(|&it| self.epoch(it)).collect();
        let partitions = vec![IsrProposal {
            id,
            leader_epoch,
            partition_epoch,
            isr,
            isr_epochs,
            recovering: false,
        }];
        self.ask(Request::AlterPartition(AlterPartition {
            broker,
            epoch: self.epoch(broker),
            partitions,
        }));
    }

    fn suffer(&mut self, model: &BalancerModel, incident: Incident) {
        match incident {
            Incident::Die(id) => {
                self.dead.entry(NodeId(id)).or_default();
                self.step(Event::Timeout(Timer::Session(NodeId(id))));
            }
            Incident::Unregister(id) => {
                self.dead.entry(NodeId(id)).or_default();
                self.ask(Request::UnregisterBroker { broker: NodeId(id) });
            }
            Incident::Return(id) => {
                if self.dead.remove(&NodeId(id)).is_some() {
                    self.heartbeat(NodeId(id));
                }
            }
            Incident::Fill(id) => *self.capacities.entry(NodeId(id)).or_default() -= 1,
            Incident::Reassign(at, target) => {
                self.reassign(self.id(at), Some(target.iter().copied().map(NodeId).collect()))
            }
            Incident::Cancel(at) => self.reassign(self.id(at), None),
            Incident::Late => self.late = self.reports(),
            Incident::Failover => self.fail_over(model),
            Incident::SwitchOff => self.is_on = false,
        }
    }

    fn reassign(&mut self, id: TopicPartition, replicas: Option<Nodes>) {
        let before = self.image().partition(id).copied();
        self.ask(Request::ReassignPartitions {
            partitions: vec![ReassignPartition { id, replicas }],
        });
        if let Some((before, after)) = before
            .zip(self.image().partition(id).copied())
            .filter(|(before, after)| before != after)
        {
            self.drained.extend(before.target().without(&after.target()).iter());
            self.ordered.insert(id, after.target());
            self.pause = PATIENCE;
        }
    }
}
