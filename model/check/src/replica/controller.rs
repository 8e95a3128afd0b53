//! The controller of the partition: the functions with which the real one changes it.

use kraft_model::broker::LastProcess;
use kraft_model::metadata::partition::{
    Brokers, Cause, Election, LogEnd, Policy, Restart, alter, change, check_registration, refusal,
    reported,
};
use kraft_model::metadata::{IsrProposal, LogReport, Partition, ReportedEnd};
use kraft_model::replica::{EpochMut, View};
use kraft_model::{BrokerEpoch, Bug, ErrorCode, NodeId, Rules, TopicPartition};

use crate::Mutated;
use crate::renumber::Visit;

pub(super) const BROKERS: usize = 3;

/// `min.insync.replicas` of the topic.
pub(super) const MIN_ISR: i32 = 2;

/// How a broker went down.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Stop {
    /// An orderly stop, or a kill while the machine stays up. All written records survive, and the
    /// next registration reports this.
    Clean,
    /// A power failure. Unflushed records can be lost.
    Lossy,
}

pub(super) fn node(index: usize) -> NodeId {
    NodeId(index as i32)
}

/// Its decisions are committed at once: the quorum has its own model.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Controller {
    pub partition: Partition,
    pub registrations: [Registration; BROKERS],
    /// D2: the logs that the replicas have reported in this leader epoch.
    ends: [Option<ReportedEnd>; BROKERS],
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Registration {
    pub epoch: u8,
    pub fenced: bool,
}

impl Brokers for Controller {
    fn is_active(&self, broker: NodeId) -> bool {
        self.registration(broker).is_some_and(|it| !it.fenced)
    }

    fn epoch(&self, broker: NodeId) -> Option<BrokerEpoch> {
        self.registration(broker).map(|it| BrokerEpoch(i64::from(it.epoch)))
    }
}

/// The brokers with their reports. As in the real controller, only the handling of a report reads them.
struct Reported<'a>(&'a Controller);

impl Brokers for Reported<'_> {
    fn is_active(&self, broker: NodeId) -> bool {
        self.0.is_active(broker)
    }

    fn epoch(&self, broker: NodeId) -> Option<BrokerEpoch> {
        self.0.epoch(broker)
    }

    fn log_end(&self, _: TopicPartition, broker: NodeId) -> LogEnd {
        self.0.reported_end(broker.0 as usize).unwrap_or(LogEnd::Awaited)
    }
}

const WITH_LOG: Restart =
    Restart { is_intact: false, has_log: true, has_any_loss: false, is_rolled_back: false };

const POLICY: Policy = Policy { min_isr: MIN_ISR, unclean: false };

impl Controller {
    /// All three replicas are in the ISR, and the first one leads.
    pub fn new() -> Controller {
        let all = (0..BROKERS).map(node);
        let partition = Partition {
            replicas: all.clone().collect(),
            isr: all.collect(),
            leader: Some(node(0)),
            ..Partition::default()
        };
        let registration = Registration { epoch: 0, fenced: false };
        Controller { partition, registrations: [registration; BROKERS], ends: [None; BROKERS] }
    }

    fn registration(&self, broker: NodeId) -> Option<&Registration> {
        self.registrations.get(usize::try_from(broker.0).ok()?)
    }

    pub fn broker_epoch(&self, broker: usize) -> BrokerEpoch {
        BrokerEpoch(i64::from(self.registrations[broker].epoch))
    }

    /// Changes the partition with the functions of the real controller (P4 to P6).
    pub fn apply(&mut self, cause: Cause, rules: Mutated) {
        let id = TopicPartition::default();
        if let Some(record) = change(id, &self.partition, cause, POLICY, self, rules) {
            self.partition.apply(&record);
        }
        self.forget_outdated_reports();
    }

    pub(crate) fn reported_end(&self, broker: usize) -> Option<LogEnd> {
        self.ends[broker]?.current(&self.partition, self.broker_epoch(broker))
    }

    /// Epochs only rise, so these make no other state.
    fn forget_outdated_reports(&mut self) {
        self.ends = std::array::from_fn(|at| self.reported_end(at).and(self.ends[at]));
    }

    /// D2, D3: handles a replica's report about its log.
    pub fn report(&mut self, sender: usize, report: LogReport, rules: Mutated) {
        if !report.counts(&self.partition, node(sender)) {
            return;
        }
        let end = ReportedEnd::of(report.finding, &self.partition, self.broker_epoch(sender));
        self.ends[sender] = end.or(self.ends[sender]);
        let (partition, brokers) = (&self.partition, &Reported(self));
        let record = reported(partition, node(sender), report.finding, brokers)
            .and_then(|cause| change(report.id, partition, cause, POLICY, brokers, rules));
        if let Some(record) = record {
            self.partition.apply(&record);
        }
        self.forget_outdated_reports();
    }

    /// B4: the partition changes before the registration.
    pub fn fence(&mut self, broker: usize, rules: Mutated) {
        self.apply(Cause::Left(node(broker)), rules);
        self.registrations[broker].fenced = true;
    }

    /// B4: the registration changes first. Then a leader is elected if there is none.
    pub(crate) fn unfence(&mut self, broker: usize, rules: Mutated) {
        self.registrations[broker].fenced = false;
        if self.partition.leader.is_none() {
            self.apply(Cause::Elect(Election::Online), rules);
        }
    }

    /// B1, L6: a new process registers, and is fenced at first. `flush` is `log.flush=before-ack`.
    pub fn register(&mut self, broker: usize, stop: Stop, flush: bool, rules: Mutated) {
        let last = LastProcess { is_intact: stop == Stop::Clean, has_flushed_before_ack: flush };
        let restart = Restart { is_intact: last.has_lost_nothing(rules), ..WITH_LOG };
        self.replace_process(broker, restart, stop == Stop::Lossy && !flush, rules);
    }

    /// D1: the same after a lost disk.
    pub(crate) fn register_without_log(&mut self, broker: usize, rules: Mutated) {
        let restart = Restart { has_log: false, has_any_loss: true, ..WITH_LOG };
        self.replace_process(broker, restart, true, rules);
    }

    /// `restart` is what the broker says, and `has_lost_data` what is true.
    fn replace_process(
        &mut self,
        broker: usize,
        restart: Restart,
        has_lost_data: bool,
        rules: Mutated,
    ) {
        let before = self.partition;
        self.apply(restart.cause(node(broker), &before, rules), rules);
        check_registration(node(broker), has_lost_data, POLICY, &before, &self.partition);
        let epoch = self.registrations[broker].epoch + 1;
        self.registrations[broker] = Registration { epoch, fenced: true };
        self.forget_outdated_reports();
    }

    /// Handles an AlterPartition (P3), and changes the partition if it is granted (P4).
    pub fn alter(
        &mut self,
        sender: usize,
        sender_epoch: BrokerEpoch,
        proposal: &IsrProposal,
        rules: Mutated,
    ) -> Result<(), ErrorCode> {
        let granted = if sender_epoch == self.broker_epoch(sender) {
            alter(&self.partition, node(sender), proposal, self, rules)
        } else {
            Err(ErrorCode::StaleBrokerEpoch)
        };
        match granted {
            Ok(cause) => self.apply(cause, rules),
            Err(ErrorCode::IneligibleReplica) if !rules.injects(Bug::RefuseWithoutTrace) => {
                self.partition.apply(&refusal(TopicPartition::default()));
            }
            Err(_) => {}
        }
        granted.map(|_| ())
    }

    /// For a model without reports of log ends.
    pub(super) fn visit_epochs(&mut self, visit: Visit<'_>) {
        visit(EpochMut::Leader(&mut self.partition.leader_epoch.0));
        visit(EpochMut::Partition(&mut self.partition.partition_epoch));
        for index in 0..BROKERS {
            let mut epoch = self.broker_epoch(index);
            visit(EpochMut::Broker(node(index), &mut epoch));
            self.registrations[index].epoch = epoch.0 as u8;
        }
    }

    /// Gives each broker a new index, and sorts all lists of brokers. For a model without reports of log ends.
    pub(super) fn rename(&mut self, new_index: impl Fn(usize) -> usize) {
        self.partition.rename(&|broker| node(new_index(broker.0 as usize)));
        for (index, registration) in self.registrations.into_iter().enumerate() {
            self.registrations[new_index(index)] = registration;
        }
    }

    /// The present metadata, as a replica sees it.
    pub fn view(&self, flush_before_ack: bool) -> View {
        View {
            partition: self.partition,
            min_isr: MIN_ISR,
            brokers: self.brokers().collect(),
            flush_before_ack,
        }
    }

    /// Whether [`Controller::view`] equals `view`.
    pub(crate) fn is_known_as(&self, view: &View) -> bool {
        view.partition == self.partition && view.brokers.iter().copied().eq(self.brokers())
    }

    fn brokers(&self) -> impl Iterator<Item = (NodeId, BrokerEpoch, bool)> + '_ {
        let broker = |index: usize| {
            (node(index), self.broker_epoch(index), !self.registrations[index].fenced)
        };
        (0..BROKERS).map(broker)
    }
}
