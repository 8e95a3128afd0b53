//! Registration of broker processes (B1).

use std::collections::BTreeSet;

use crate::metadata::partition::{Brokers, Policy, Restart, change, proof};
use crate::metadata::{
    Broker, BrokerRegistration, Fenced, Image, Inventory, Partition, Record, Refusal,
    RegisterBroker, Response, ShrinkReason,
};
use crate::{BrokerEpoch, Bug, DirectoryId, ErrorCode, Rules, TopicPartition};

use super::active::Active;
use super::links::Links;
use super::scope::DecisionContext;
use super::service::Step;

impl Active {
    pub fn register<R: Rules>(
        &mut self,
        scope: &DecisionContext<R>,
        asked: &BrokerRegistration,
        logs: Option<&Inventory>,
        links: &Links,
        step: &mut Step<'_, R>,
    ) -> Response {
        match self.try_register(scope, asked, logs, links, step) {
            Ok(epoch) => Response::RegisterBroker(Ok(epoch)),
            Err(refusal) => Response::RegisterBroker(Err(refusal)),
        }
    }

    fn try_register<R: Rules>(
        &mut self,
        scope: &DecisionContext<R>,
        asked: &BrokerRegistration,
        logs: Option<&Inventory>,
        links: &Links,
        step: &mut Step<'_, R>,
    ) -> Result<BrokerEpoch, Refusal> {
        check(step.latest(), scope, asked)?;
        let before = step.latest().broker(asked.broker);
        // L6: a later process can repeat a registration. The loss of a disk since then must not go unnoticed.
        let kept = before
            .filter(|old| old.incarnation == asked.incarnation && !has_lost_a_disk(old, asked));
        let keeps_epoch = !scope.rules.injects(Bug::NewEpochSameProcess);
        let old_epoch = kept.filter(|_| keeps_epoch).map(|old| old.epoch);
        let new = registration(asked, kept, old_epoch);
        let (records, reason) = match before {
            Some(old) if kept.is_none() => {
                self.check_old_process(old, asked, links)?;
                let restart = self.restart(old, asked, logs);
                let is_clean =
                    restart.is_intact && !restart.has_any_loss && !restart.is_rolled_back;
                let records = scope.restarted(step.latest(), new, restart, logs);
                (records, (!is_clean).then_some(ShrinkReason::UncleanRestart))
            }
            _ => (vec![Record::RegisterBroker(new)], None),
        };
        let changes = records.len() - 1;
        let epoch = old_epoch.unwrap_or(BrokerEpoch(step.latest().end.plus(changes as i64).0));
        let is_new = kept.is_none();
        step.append(records);
        if let Some(reason) = reason.filter(|_| changes > 0) {
            step.report(Fenced { broker: asked.broker, reason });
        }
        if is_new {
            self.sessions.remove(&asked.broker);
            self.replayed.remove(&asked.broker);
        }
        self.touch(asked.broker, step);
        Ok(epoch)
    }

    /// The possible loss of the replicas between the old process and the new one (L6), for a log that is not in `logs`.
    fn restart(
        &self,
        old: &Broker,
        asked: &BrokerRegistration,
        logs: Option<&Inventory>,
    ) -> Restart {
        let is_intact = asked.previous_epoch == old.epoch;
        let has_any_loss = asked.damaged || has_lost_a_disk(old, asked);
        let replayed = logs.zip(self.replayed.get(&old.id)).filter(|_| is_intact);
        Restart {
            is_intact,
            // Without an inventory a loss can be that of any log.
            has_log: logs.is_none() && !has_any_loss,
            has_any_loss,
            is_rolled_back: replayed.is_some_and(|(logs, &end)| logs.metadata_end < end),
        }
    }

    /// A new process can register with the id of an old one whose session has expired. It can do so
    /// at once if it has the same directories, which only one process can lock, and there is no
    /// link to the old one. Kafka always waits for the session.
    fn check_old_process(
        &self,
        old: &Broker,
        asked: &BrokerRegistration,
        links: &Links,
    ) -> Result<(), Refusal> {
        let is_same_disk = is_same_set(&old.directories, &asked.directories);
        let is_linked = links.leads_to(old.id, old.incarnation);
        if !self.sessions.contains_key(&old.id) || (is_same_disk && !is_linked) {
            return Ok(());
        }
        Err(Refusal::new(
            ErrorCode::DuplicateBrokerRegistration,
            format!(
                "Another broker is registered with that broker id. If the broker {} was \
                 recently restarted this should self-resolve once its session ends",
                old.id
            ),
        ))
    }
}

impl<R: Rules> DecisionContext<R> {
    /// [`replace_process`] for all partitions of the image.
    fn restarted(
        &self,
        image: &Image,
        new: RegisterBroker,
        restart: Restart,
        logs: Option<&Inventory>,
    ) -> Vec<Record> {
        let partitions = image.topics.values().flat_map(|topic| {
            let policy = self.policy(image, topic);
            topic.numbered().map(move |(id, partition)| (id, partition, policy))
        });
        let of_log =
            |id| Restart { has_log: logs.map_or(restart.has_log, |it| it.has(id)), ..restart };
        replace_process(new, partitions, of_log, image, self.rules)
    }
}

/// B1, D1: the records with which a new process replaces its broker's last one. First come the changes of the partitions
/// that depend on the last process, each by what `restart` says of its log. The registration is the last record, so a
/// broker that has replayed it knows these changes. `brokers` still has the last process.
pub fn replace_process<'a>(
    new: RegisterBroker,
    partitions: impl IntoIterator<Item = (TopicPartition, &'a Partition, Policy)>,
    restart: impl Fn(TopicPartition) -> Restart,
    brokers: &impl Brokers,
    rules: impl Rules,
) -> Vec<Record> {
    let broker = new.broker;
    let depends = |it: &Partition| it.depends_on(broker) && !rules.injects(Bug::RestartKeepsIsr);
    let changes = partitions.into_iter().filter_map(|(id, partition, policy)| {
        let cause = depends(partition).then(|| restart(id).cause(broker, partition, rules));
        let record = cause.and_then(|cause| change(id, partition, cause, policy, brokers, rules));
        if rules.checks_steps() && partition.depends_on(broker) {
            proof::register(broker, restart(id), policy, partition, record.as_ref());
        }
        record
    });
    changes.map(Record::PartitionChange).chain([Record::RegisterBroker(new)]).collect()
}

fn has_lost_a_disk(old: &Broker, asked: &BrokerRegistration) -> bool {
    old.directories.iter().any(|id| !asked.directories.contains(id))
}

/// If the same process registers again, only its details change (KAFKA-16952). A new process is
/// fenced at first.
fn registration(
    asked: &BrokerRegistration,
    kept: Option<&Broker>,
    epoch: Option<BrokerEpoch>,
) -> RegisterBroker {
    RegisterBroker {
        broker: asked.broker,
        epoch,
        incarnation: asked.incarnation,
        endpoints: asked.endpoints.clone(),
        features: asked.features.clone(),
        rack: asked.rack.clone(),
        directories: asked.directories.clone(),
        fenced: kept.is_none_or(|old| old.fenced),
        in_controlled_shutdown: kept.is_some_and(|old| old.in_controlled_shutdown),
    }
}

fn check<R: Rules>(
    image: &Image,
    scope: &DecisionContext<R>,
    asked: &BrokerRegistration,
) -> Result<(), Refusal> {
    if asked.cluster != scope.cluster {
        let (cluster, found) = (scope.cluster, asked.cluster);
        let message = format!("Expected cluster ID {cluster}, but got cluster ID {found}");
        return Err(Refusal::new(ErrorCode::InconsistentClusterId, message));
    }
    let invalid = |message: String| Err(Refusal::new(ErrorCode::InvalidRegistration, message));
    if asked.broker.0 < 0 {
        return invalid(format!("Broker ID {} is negative", asked.broker));
    }
    if asked.endpoints.is_empty() {
        return invalid("At least one listener is required".to_owned());
    }
    check_directories(image, asked)?;
    check_features(image, asked)
}

fn check_directories(image: &Image, asked: &BrokerRegistration) -> Result<(), Refusal> {
    let invalid = |message: String| Err(Refusal::new(ErrorCode::InvalidRegistration, message));
    if asked.directories.is_empty() {
        return invalid("No directories specified in request".to_owned());
    }
    let mut ids = BTreeSet::new();
    if let Some(id) = asked.directories.iter().find(|id| id.is_zero() || !ids.insert(**id)) {
        return invalid(format!("Directory ID {id} is reserved or appears twice"));
    }
    for broker in image.brokers.values().filter(|broker| broker.id != asked.broker) {
        if let Some(id) = broker.directories.iter().find(|id| ids.contains(*id)) {
            let broker = broker.id;
            return invalid(format!("Directory ID {id} is already registered to broker {broker}"));
        }
    }
    Ok(())
}

/// K5: a broker that does not support the level of a feature would misread the metadata.
fn check_features(image: &Image, asked: &BrokerRegistration) -> Result<(), Refusal> {
    for (name, &level) in image.features.iter().filter(|&(_, &level)| level > 0) {
        let supported = asked.features.iter().find(|(feature, ..)| feature == name);
        match supported {
            Some((_, low, high)) if (*low..=*high).contains(&level) => {}
            Some((_, low, high)) => {
                let message = format!(
                    "Broker {} supports {name} from {low} to {high}; the cluster is at {level}",
                    asked.broker
                );
                return Err(Refusal::new(ErrorCode::UnsupportedVersion, message));
            }
            None => {
                let message = format!(
                    "Broker {} does not support {name}; the cluster is at {level}",
                    asked.broker
                );
                return Err(Refusal::new(ErrorCode::UnsupportedVersion, message));
            }
        }
    }
    Ok(())
}

fn is_same_set(some: &[DirectoryId], others: &[DirectoryId]) -> bool {
    some.len() == others.len() && some.iter().all(|id| others.contains(id))
}
