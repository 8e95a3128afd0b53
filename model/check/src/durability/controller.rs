//! The controller of the partition. It decides with the functions of the real one, and its decisions are committed at once.
//!
//! This is the only file that tells the rules of Apache Kafka from those of kraft.

use kraft_model::broker::LastProcess;
use kraft_model::inline::Nodes;
use kraft_model::metadata::partition::{
    Brokers, Cause, Election, LogEnd, Policy, Restart, alter, change, refusal, reported,
};
use kraft_model::metadata::{Finding, IsrProposal, LogReport, Partition, ReportedEnd};
use kraft_model::replica::{EpochMut, View};
use kraft_model::{BrokerEpoch, ErrorCode, NodeId, TopicPartition};

use super::fault::Trouble;
use super::settings::{RuleSet, Settings};
use crate::Mutated;

impl RuleSet {
    /// The machines have no injected bug. They are the instances of the other models, so nothing is compiled twice.
    pub(super) fn of_machines(self) -> Mutated {
        match self {
            RuleSet::Kraft => Mutated::SHIPPED,
            RuleSet::Kafka | RuleSet::KafkaWithoutElr => Mutated::KAFKA,
        }
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Controller {
    pub partition: Partition,
    rules: Mutated,
    policy: Policy,
    registrations: Vec<Registration>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Registration {
    broker: NodeId,
    epoch: BrokerEpoch,
    is_fenced: bool,
    /// D2: the log that the replica has reported in this leader epoch.
    reported: Option<ReportedEnd>,
}

/// What the controller has to decide about one broker.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Request {
    Fence,
    Unfence,
    /// A new process registers after this has ended the last one.
    Register(Trouble),
    /// An election of the preferred replica.
    Prefer,
    AlterPartition(IsrProposal),
    Report(LogReport),
}

impl Brokers for Controller {
    fn is_active(&self, broker: NodeId) -> bool {
        self.registration(broker).is_some_and(|known| !known.is_fenced)
    }

    fn epoch(&self, broker: NodeId) -> Option<BrokerEpoch> {
        self.registration(broker).map(|known| known.epoch)
    }

    fn log_end(&self, _: TopicPartition, broker: NodeId) -> LogEnd {
        let end = self.registration(broker).and_then(|known| known.log_end(&self.partition));
        end.unwrap_or(LogEnd::Awaited)
    }
}

impl Registration {
    fn log_end(&self, partition: &Partition) -> Option<LogEnd> {
        self.reported?.current(partition, self.epoch)
    }
}

impl Controller {
    /// All replicas are in the ISR, and the first one leads.
    pub(super) fn new(settings: &Settings) -> Controller {
        let replicas = settings.brokers();
        let min_isr = match settings.rules {
            RuleSet::Kraft | RuleSet::Kafka => settings.min_isr,
            // With this minimum the ELR gets only the last member of the ISR. The leaders still have the configured one.
            RuleSet::KafkaWithoutElr => 1,
        };
        let register = |&broker| Registration {
            broker,
            epoch: BrokerEpoch(0),
            is_fenced: false,
            reported: None,
        };
        let leader = replicas.first().copied();
        Controller {
            partition: Partition { replicas, isr: replicas, leader, ..Partition::default() },
            rules: settings.rules.of_machines(),
            policy: Policy { min_isr, unclean: settings.unclean },
            registrations: replicas.iter().map(register).collect(),
        }
    }

    /// What becomes of a partition with these `active` replicas when the brokers that are `gone` are fenced.
    pub(super) fn after_outage(
        settings: &Settings,
        partition: Partition,
        active: Nodes,
        gone: &[NodeId],
    ) -> Partition {
        // With these rules an unclean election does not wait for reports.
        let mut controller =
            Controller { partition, rules: Mutated::KAFKA, ..Controller::new(settings) };
        for known in &mut controller.registrations {
            known.is_fenced = !active.contains(&known.broker) || gone.contains(&known.broker);
        }
        for &broker in partition.replicas.intersect(gone).iter() {
            controller.apply(Cause::Left(broker));
        }
        controller.partition
    }

    /// Handles a request about the broker at this place in the list of replicas.
    pub(super) fn decide(
        &mut self,
        index: usize,
        request: Request,
        settings: &Settings,
    ) -> Result<(), ErrorCode> {
        let Registration { broker, epoch, .. } = self.registrations[index];
        match request {
            Request::Fence => {
                self.apply(Cause::Left(broker));
                self.registrations[index].is_fenced = true;
            }
            Request::Unfence => {
                self.registrations[index].is_fenced = false;
                if self.partition.leader.is_none() {
                    self.apply(Cause::Elect(Election::Online));
                }
            }
            Request::Prefer => self.apply(Cause::Elect(Election::Preferred)),
            Request::Register(trouble) => {
                self.apply(self.cause_of_restart(broker, trouble, settings));
                let epoch = BrokerEpoch(epoch.0 + 1);
                self.registrations[index] =
                    Registration { broker, epoch, is_fenced: true, reported: None };
            }
            Request::AlterPartition(proposal) => {
                let granted = alter(&self.partition, broker, &proposal, self, self.rules);
                if granted == Err(ErrorCode::IneligibleReplica) {
                    self.partition.apply(&refusal(proposal.id));
                }
                self.apply(granted?);
            }
            Request::Report(report) if report.counts(&self.partition, broker) => {
                self.registrations[index].reported =
                    ReportedEnd::of(report.finding, &self.partition, epoch);
                if let Some(cause) = reported(&self.partition, broker, report.finding, self) {
                    self.apply(cause);
                }
            }
            Request::Report(_) => {}
        }
        Ok(())
    }

    fn cause_of_restart(&self, broker: NodeId, trouble: Trouble, settings: &Settings) -> Cause {
        let last = LastProcess {
            is_intact: matches!(trouble, Trouble::Crashed | Trouble::Stopped),
            has_flushed_before_ack: settings.flush,
        };
        let restart = Restart {
            is_intact: last.has_lost_nothing(self.rules),
            has_log: trouble != Trouble::LostDisk,
            has_any_loss: trouble == Trouble::LostDisk,
            is_rolled_back: false,
        };
        match settings.rules {
            RuleSet::Kraft => restart.cause(broker, &self.partition, self.rules),
            RuleSet::Kafka if trouble != Trouble::Stopped => Cause::LostTail(broker),
            RuleSet::Kafka | RuleSet::KafkaWithoutElr => Cause::Left(broker),
        }
    }

    fn apply(&mut self, cause: Cause) {
        let id = TopicPartition::default();
        if let Some(record) = change(id, &self.partition, cause, self.policy, self, self.rules) {
            self.partition.apply(&record);
        }
        // An outdated report would only make equal states look different.
        for known in &mut self.registrations {
            known.reported = known.log_end(&self.partition).and(known.reported);
        }
    }

    pub(super) fn visit_epochs(&mut self, visit: &mut dyn FnMut(EpochMut<'_>)) {
        let before = self.partition;
        visit(EpochMut::Leader(&mut self.partition.leader_epoch.0));
        visit(EpochMut::Partition(&mut self.partition.partition_epoch));
        for known in &mut self.registrations {
            let reported = known.log_end(&before);
            visit(EpochMut::Broker(known.broker, &mut known.epoch));
            if let Some(LogEnd::Known(mut end)) = reported {
                visit(EpochMut::Leader(&mut end.epoch));
                known.reported = ReportedEnd::of(Finding::Ends(end), &self.partition, known.epoch);
            }
        }
    }

    /// The metadata, as a replica gets it.
    pub(super) fn view(&self, settings: &Settings) -> View {
        let broker = |known: &Registration| (known.broker, known.epoch, !known.is_fenced);
        View {
            partition: self.partition,
            min_isr: settings.min_isr,
            brokers: self.registrations.iter().map(broker).collect(),
            flush_before_ack: settings.flush,
        }
    }

    /// The partition, as the tools of such a cluster show it.
    pub(super) fn shown(&self, rules: RuleSet) -> Partition {
        let mut shown = self.partition;
        if rules == RuleSet::KafkaWithoutElr && shown.isr.is_empty() {
            shown.isr = std::mem::take(&mut shown.elr);
            shown.last_known_elr.clear();
        }
        shown
    }

    pub(super) fn fenced(&self) -> Vec<NodeId> {
        let fenced = self.registrations.iter().filter(|known| known.is_fenced);
        fenced.map(|known| known.broker).collect()
    }

    fn registration(&self, broker: NodeId) -> Option<&Registration> {
        self.registrations.iter().find(|known| known.broker == broker)
    }
}
