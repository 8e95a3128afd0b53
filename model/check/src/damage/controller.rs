//! The controller of the two partitions. Its decisions are committed at once.

use kraft_model::metadata::partition::{
    Brokers, Cause, Election, LogEnd, Policy, Restart, alter, change, refusal, reported,
};
use kraft_model::metadata::{
    IsrProposal, LogReport, Partition, PartitionChange, Record, RegisterBroker, ReportedEnd,
    replace_process,
};
use kraft_model::replica::View;
use kraft_model::{BrokerEpoch, ErrorCode, Incarnation, NodeId, TopicPartition};

use crate::Mutated;

pub(super) const BROKERS: usize = 3;

pub(super) fn node(index: usize) -> NodeId {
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
    /// The reports about `partition`.
    ends: [Option<ReportedEnd>; BROKERS],
}

impl Brokers for Controller {
    fn is_active(&self, broker: NodeId) -> bool {
        self.is_active[broker.0 as usize]
    }

    fn epoch(&self, broker: NodeId) -> Option<BrokerEpoch> {
        Some(BrokerEpoch(self.epochs[broker.0 as usize].into()))
    }

    fn log_end(&self, id: TopicPartition, broker: NodeId) -> LogEnd {
        self.reported_end(broker.0 as usize).filter(|_| id == MAIN).unwrap_or(LogEnd::Awaited)
    }
}

const MAIN: TopicPartition = TopicPartition { partition: 0, ..OTHER };
const OTHER: TopicPartition = TopicPartition { topic: kraft_model::TopicId(0), partition: 1 };

impl Controller {
    /// All replicas are in the ISRs, and the first one leads.
    pub fn new(rules: Mutated, min_isr: i32) -> Controller {
        let (replicas, leader) = ((0..BROKERS).map(node).collect(), Some(node(0)));
        let partition = Partition { replicas, isr: replicas, leader, ..Partition::default() };
        let (epochs, is_active, ends) = ([0; BROKERS], [true; BROKERS], [None; BROKERS]);
        Controller { rules, min_isr, partition, other: partition, epochs, is_active, ends }
    }

    fn policy(&self) -> Policy {
        Policy { min_isr: self.min_isr, unclean: false }
    }

    fn reported_end(&self, broker: usize) -> Option<LogEnd> {
        self.ends[broker]?.current(&self.partition, self.broker_epoch(broker))
    }

    fn replay(&mut self, record: &Record) {
        match record {
            Record::PartitionChange(record @ PartitionChange { id: MAIN, .. }) => {
                self.partition.apply(record);
            }
            // Nothing reads the epochs of this partition.
            Record::PartitionChange(record) => {
                let Partition { leader_epoch, partition_epoch, .. } = self.other;
                self.other.apply(record);
                self.other = Partition { leader_epoch, partition_epoch, ..self.other };
            }
            Record::RegisterBroker(new) => self.epochs[new.broker.0 as usize] += 1,
            _ => unreachable!("no decision of this model makes {record:?}"),
        }
        // Epochs only rise, so a report that is outdated makes no other state.
        self.ends = std::array::from_fn(|at| self.reported_end(at).and(self.ends[at]));
    }

    fn apply(&mut self, id: TopicPartition, cause: Cause) {
        let partition = if id == MAIN { &self.partition } else { &self.other };
        if let Some(record) = change(id, partition, cause, self.policy(), self, self.rules) {
            self.replay(&Record::PartitionChange(record));
        }
    }

    fn apply_to_both(&mut self, cause: Cause) {
        self.apply(MAIN, cause);
        self.apply(OTHER, cause);
    }

    pub fn fence(&mut self, broker: usize) {
        self.apply_to_both(Cause::Left(node(broker)));
        self.is_active[broker] = false;
    }

    /// A new process registers. `restart` is about its log of `partition`.
    pub fn register(&mut self, broker: usize, restart: Restart) {
        let new = RegisterBroker {
            broker: node(broker),
            epoch: None,
            incarnation: Incarnation::default(),
            endpoints: Vec::new(),
            features: Vec::new(),
            rack: None,
            directories: Vec::new(),
            fenced: true,
            in_controlled_shutdown: false,
        };
        let both = [(MAIN, &self.partition, self.policy()), (OTHER, &self.other, self.policy())];
        let unharmed = Restart { is_intact: true, has_log: true, ..restart };
        let of_log = |id| if id == OTHER { unharmed } else { restart };
        for record in replace_process(new, both, of_log, self, self.rules) {
            self.replay(&record);
        }
    }

    pub(crate) fn unfence(&mut self, broker: usize) {
        self.is_active[broker] = true;
        self.apply_to_both(Cause::Elect(Election::Online));
    }

    pub fn alter(&mut self, sender: usize, proposal: &IsrProposal) -> Result<(), ErrorCode> {
        let granted = alter(&self.partition, node(sender), proposal, self, self.rules);
        match granted {
            Ok(cause) => self.apply(MAIN, cause),
            Err(ErrorCode::IneligibleReplica) => _ = self.partition.apply(&refusal(proposal.id)),
            Err(_) => {}
        }
        granted.map(drop)
    }

    pub fn report(&mut self, sender: usize, report: LogReport) {
        if !report.counts(&self.partition, node(sender)) {
            return;
        }
        let end = ReportedEnd::of(report.finding, &self.partition, self.broker_epoch(sender));
        self.ends[sender] = end.or(self.ends[sender]);
        if let Some(cause) = reported(&self.partition, node(sender), report.finding, self) {
            self.apply(MAIN, cause);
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
