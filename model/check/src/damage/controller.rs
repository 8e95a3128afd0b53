//! The controller of the two partitions. Its decisions are committed at once.

use kraft_model::metadata::partition::{
    Brokers, Cause, Election, LogEnd, Policy, Restart, alter, change, refusal, reported,
};
use kraft_model::metadata::{Finding, IsrProposal, LogReport, Partition};
use kraft_model::replica::View;
use kraft_model::{BrokerEpoch, EpochEnd, ErrorCode, NodeId, TopicPartition};

use crate::Mutated;

pub const BROKERS: usize = 3;

pub fn node(index: usize) -> NodeId {
    NodeId(index as i32)
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Controller {
    rules: Mutated,
    min_isr: i32,
    pub partition: Partition,
    /// Its replicas never rejoin the ISR, so it soon depends on a single broker.
    pub other: Partition,
    epochs: [u8; BROKERS],
    is_active: [bool; BROKERS],
    /// The reports of the present leader epoch.
    ends: [Option<EpochEnd>; BROKERS],
}

impl Brokers for Controller {
    fn is_active(&self, broker: NodeId) -> bool {
        self.is_active[broker.0 as usize]
    }

    fn epoch(&self, broker: NodeId) -> Option<BrokerEpoch> {
        Some(BrokerEpoch(self.epochs[broker.0 as usize].into()))
    }

    fn log_end(&self, id: TopicPartition, broker: NodeId) -> LogEnd {
        let end = self.ends[broker.0 as usize].filter(|_| id != OTHER);
        end.map_or(LogEnd::Awaited, LogEnd::Known)
    }
}

const OTHER: TopicPartition = TopicPartition { topic: kraft_model::TopicId(0), partition: 1 };

impl Controller {
    /// All replicas are in the ISRs, and the first one leads.
    pub fn new(rules: Mutated, min_isr: i32) -> Controller {
        let (replicas, leader) = ((0..BROKERS).map(node).collect(), Some(node(0)));
        let partition = Partition { replicas, isr: replicas, leader, ..Partition::default() };
        let (epochs, is_active, ends) = ([0; BROKERS], [true; BROKERS], [None; BROKERS]);
        Controller { rules, min_isr, partition, other: partition, epochs, is_active, ends }
    }

    fn changed(&self, id: TopicPartition, mut partition: Partition, cause: Cause) -> Partition {
        let policy = Policy { min_isr: self.min_isr, unclean: false };
        if let Some(record) = change(id, &partition, cause, policy, self, self.rules) {
            partition.apply(&record);
        }
        partition
    }

    fn apply(&mut self, cause: Cause) {
        let before = self.partition.leader_epoch;
        self.partition = self.changed(TopicPartition::default(), self.partition, cause);
        if self.partition.leader_epoch != before {
            self.ends = [None; BROKERS];
        }
    }

    /// Nothing reads the epochs of this partition.
    fn apply_to_other(&mut self, cause: Cause) {
        let Partition { leader_epoch, partition_epoch, .. } = self.other;
        self.other =
            Partition { leader_epoch, partition_epoch, ..self.changed(OTHER, self.other, cause) };
    }

    pub fn fence(&mut self, broker: usize) {
        self.apply(Cause::Left(node(broker)));
        self.apply_to_other(Cause::Left(node(broker)));
        self.is_active[broker] = false;
    }

    /// A new process registers, and is unfenced.
    pub fn register(&mut self, broker: usize, restart: Restart) {
        let (me, complete) = (node(broker), Restart { has_log: true, ..restart });
        self.apply(restart.cause(me, &self.partition, self.rules));
        self.apply_to_other(complete.cause(me, &self.other, self.rules));
        self.epochs[broker] += 1;
        (self.is_active[broker], self.ends[broker]) = (true, None);
        self.apply(Cause::Elect(Election::Online));
        self.apply_to_other(Cause::Elect(Election::Online));
    }

    pub fn alter(&mut self, sender: usize, proposal: &IsrProposal) -> Result<(), ErrorCode> {
        let granted = alter(&self.partition, node(sender), proposal, self, self.rules);
        match granted {
            Ok(cause) => self.apply(cause),
            Err(ErrorCode::IneligibleReplica) => _ = self.partition.apply(&refusal(proposal.id)),
            Err(_) => {}
        }
        granted.map(drop)
    }

    pub fn report(&mut self, sender: usize, report: LogReport) {
        if report.leader_epoch != self.partition.leader_epoch {
            return;
        }
        if let Finding::Ends(end) = report.finding {
            self.ends[sender] = Some(end);
        }
        if let Some(cause) = reported(&self.partition, node(sender), report.finding, self) {
            self.apply(cause);
        }
    }

    pub fn broker_epoch(&self, broker: usize) -> BrokerEpoch {
        BrokerEpoch(self.epochs[broker].into())
    }

    pub fn view(&self) -> View {
        let broker = |index| (node(index), self.broker_epoch(index), self.is_active[index]);
        let (partition, min_isr) = (self.partition, self.min_isr);
        View {
            partition,
            min_isr,
            brokers: (0..BROKERS).map(broker).collect(),
            flush_before_ack: false,
        }
    }
}
