//! What the nodes do while time passes.

use kraft_model::metadata::{
    AlterPartition, Brokers, Event, Image, IsrProposal, Notice, Request, Timer, View,
};
use kraft_model::monitor::{DiskWaits, Outcome, Surroundings, Ticks};
use kraft_model::{NodeId, TopicPartition};

use super::config::OutagesModel;
use super::faults::{BROKERS, CONTROLLER};
use super::state::{MIN_ISR, Mistake, State};

const THREE_SECONDS: Ticks = 12;

impl State {
    /// At their end the controller tries to elect the preferred leaders.
    pub(super) fn pass_three_seconds(&mut self, model: &OutagesModel) {
        for elapsed in 1..=THREE_SECONDS {
            self.follow_metadata();
            let outcomes = Vec::from_iter(
                [CONTROLLER].into_iter().chain(BROKERS).map(|id| (id, self.tick(id))),
            );
            for (id, outcome) in outcomes {
                self.carry_out(id, outcome, elapsed);
            }
            self.follow_metadata();
            BROKERS.into_iter().for_each(|broker| self.act_as_broker(model, broker));
        }
        let before = self.image().clone();
        self.step(Event::Timeout(Timer::Balance));
        if has_returned_to_suspect(&before, self.image()) {
            self.mistake = Some(Mistake::Returned);
        }
        self.follow_metadata();
    }

    fn has_metadata(&self, node: NodeId) -> bool {
        node == CONTROLLER || (self.are_linked(node, CONTROLLER) && !self.do_syncs_hang(node))
    }

    fn follow_metadata(&mut self) {
        for id in [CONTROLLER].into_iter().chain(BROKERS) {
            if self.has_metadata(id) {
                self.nodes[id.0 as usize].image = self.image().clone();
            }
        }
    }

    /// `None` while the node is paused.
    fn tick(&mut self, id: NodeId) -> Option<Outcome> {
        let (is_paused, do_syncs_hang) = (self.is_paused(id), self.do_syncs_hang(id));
        let node = &mut self.nodes[id.0 as usize];
        let was_suspended = std::mem::replace(&mut node.was_paused, is_paused);
        if is_paused {
            return None;
        }
        node.sync_age = if do_syncs_hang { node.sync_age + 1 } else { 0 };
        let has_quick_probe = node.has_probed && !do_syncs_hang;
        let outcome = node.monitor.tick(&Surroundings {
            image: &node.image,
            served_end: node.image.end,
            controller: Some(CONTROLLER),
            disk: DiskWaits { longest: node.sync_age, has_long_turn: false, has_quick_probe },
            was_suspended,
        });
        node.has_probed = outcome.wants_probe;
        node.is_replaced = outcome.is_replaced;
        Some(outcome)
    }

    fn carry_out(&mut self, id: NodeId, outcome: Option<Outcome>, elapsed: Ticks) {
        let Outcome { pulses, notices, .. } = outcome.unwrap_or_default();
        for (to, pulse) in pulses {
            if self.arrives(id, to) {
                self.nodes[to.0 as usize].monitor.receive(id, pulse);
            }
        }
        for notice in notices {
            let before = self.image().clone();
            self.step(Event::Notice(notice));
            if has_done_harm(&before, self.image()) {
                self.mistake = Some(Mistake::Harm);
            }
            if matches!(notice, Notice::Recovered { .. }) {
                self.probations.push(elapsed);
            }
        }
    }

    fn act_as_broker(&mut self, model: &OutagesModel, broker: NodeId) {
        if !self.are_linked(broker, CONTROLLER) {
            return;
        }
        if !self.image().is_active(broker) {
            return self.heartbeat(broker);
        }
        let image = &self.node(broker).image;
        let led = image.partitions().filter(|(_, partition)| partition.leader == Some(broker));
        let views =
            led.filter_map(|(id, _)| Some((id, image.replica_view(model.rules, id, 1, true)?)));
        let partitions =
            Vec::from_iter(views.filter_map(|(id, view)| self.larger_isr(broker, id, &view)));
        if !partitions.is_empty() {
            let epoch = self.epoch(broker);
            self.ask(Request::AlterPartition(AlterPartition { broker, epoch, partitions }));
        }
    }

    /// The ISR with the followers that can fetch, and that the leader's view allows.
    fn larger_isr(&self, leader: NodeId, id: TopicPartition, view: &View) -> Option<IsrProposal> {
        let mut isr = view.partition.isr;
        for &(follower, _, is_active) in view.brokers.iter() {
            if is_active && self.are_linked(follower, leader) {
                isr.insert(follower);
            }
        }
        (isr != view.partition.isr).then(|| IsrProposal {
            id,
            leader_epoch: view.partition.leader_epoch,
            partition_epoch: view.partition.partition_epoch,
            isr,
            isr_epochs: isr.iter().map(|member| self.epoch(*member)).collect(),
            recovering: false,
        })
    }
}

fn has_done_harm(before: &Image, after: &Image) -> bool {
    before.partitions().zip(after.partitions()).any(|((_, before), (_, after))| {
        let has_lost_follower = after.leader == before.leader && after.isr.len() < before.isr.len();
        let has_lost_leader = before.leader.is_some() && after.leader.is_none();
        has_lost_leader || (has_lost_follower && after.isr.len() < MIN_ISR)
    })
}

fn has_returned_to_suspect(before: &Image, image: &Image) -> bool {
    before.partitions().zip(image.partitions()).any(|((_, before), (_, after))| {
        after.leader != before.leader
            && after.leader.is_some_and(|it| image.ailment_of(it).is_some())
    })
}
