//! Moves of replicas, with their cost. A plan exists only if it can complete.

use std::collections::{BTreeMap, BTreeSet};

use kraft_client::PartitionName;
use kraft_model::collect::CollectByInsert;
use serde::Serialize;

use super::names::{named, some};
use super::survey::{Partition, Survey, Usage};
use kraft_output::{Failure, list, size};

/// Its JSON is also a file for `kafka-reassign-partitions`.
#[derive(Debug, Serialize)]
pub struct Plan {
    version: u32,
    pub partitions: Vec<Step>,
    pub brokers: Vec<Change>,
    pub copied_bytes: u64,
    /// By topic: its `min.insync.replicas` during the moves.
    #[serde(skip)]
    pub lowered: BTreeMap<String, usize>,
    /// These brokers count as running, but have not responded. The plan can only take replicas from them.
    #[serde(skip)]
    pub(super) unresponsive: BTreeSet<i32>,
}

#[derive(Debug, Serialize)]
pub struct Step {
    pub topic: String,
    pub partition: i32,
    pub replicas: Vec<i32>,
    pub from: Vec<i32>,
    /// Of one replica.
    pub size_bytes: u64,
    pub reason: &'static str,
}

#[derive(Debug, Serialize)]
pub struct Change {
    pub id: i32,
    pub rack: Option<String>,
    pub before: Usage,
    pub after: Usage,
    pub received_bytes: u64,
    pub sent_bytes: u64,
}

impl Step {
    pub fn new(
        (topic, partition): PartitionName,
        now: &Partition,
        replicas: Vec<i32>,
        reason: &'static str,
    ) -> Step {
        Step {
            topic,
            partition,
            replicas,
            from: now.replicas.clone(),
            size_bytes: now.size_bytes.unwrap_or(0),
            reason,
        }
    }

    pub fn name(&self) -> PartitionName {
        (self.topic.clone(), self.partition)
    }

    pub fn added(&self) -> impl Iterator<Item = i32> + '_ {
        self.replicas.iter().copied().filter(|it| !self.from.contains(it))
    }

    pub fn copied_bytes(&self) -> u64 {
        self.size_bytes * self.added().count() as u64
    }

    /// Whether more changes than the order of the replicas, or the leader.
    pub(crate) fn moves_replicas(&self) -> bool {
        self.replicas.len() != self.from.len() || self.added().next().is_some()
    }
}

impl Plan {
    /// `what` says what has failed, if the plan is refused.
    pub fn checked(survey: &Survey, mut steps: Vec<Step>, what: &str) -> Result<Plan, Failure> {
        steps.sort_by_cached_key(Step::name);
        check_form(survey, &steps, what)?;
        check_rest(survey, what)?;
        let lowered = lowered(survey, &steps);
        check_replicas(survey, &steps, &lowered, what)?;
        let (mut received, mut sent) = (BTreeMap::<_, u64>::new(), BTreeMap::<_, u64>::new());
        for step in &steps {
            step.added().for_each(|id| *received.entry(id).or_default() += step.size_bytes);
            *sent.entry(survey.partitions[&step.name()].leader).or_default() += step.copied_bytes();
        }
        received.iter().try_for_each(|(&id, &bytes)| check_space(survey, id, bytes, what))?;
        let before = survey.usage(&BTreeMap::new());
        let after =
            survey.usage(&steps.iter().map(|it| (it.name(), &it.replicas[..])).collect_by_insert());
        let brokers = survey.brokers.iter().map(|(&id, broker)| Change {
            id,
            rack: broker.rack.clone(),
            before: before[&id],
            after: after[&id],
            received_bytes: received.get(&id).copied().unwrap_or(0),
            sent_bytes: sent.get(&Some(id)).copied().unwrap_or(0),
        });
        Ok(Plan {
            version: 1,
            lowered,
            unresponsive: survey.disks.unresponsive.clone(),
            brokers: brokers.collect(),
            copied_bytes: received.values().sum(),
            partitions: steps,
        })
    }
}

fn check_form(survey: &Survey, steps: &[Step], what: &str) -> Result<(), Failure> {
    let mut seen = BTreeSet::new();
    for step in steps {
        step.replicas.iter().try_for_each(|&id| survey.check_broker(id))?;
        let fault = if !seen.insert(step.name()) {
            "is named twice"
        } else if step.replicas.is_empty() {
            "would have no replica"
        } else if BTreeSet::from_iter(&step.replicas).len() < step.replicas.len() {
            "would have two replicas on one broker"
        } else {
            continue;
        };
        return Err(Failure::new(what)
            .because(format!("{} {fault}", named(&step.name())))
            .next("name each partition once, with a list of different brokers"));
    }
    Ok(())
}

/// Two plans would share the brokers' throttles, and each would count the other's replicas twice.
pub(super) fn check_rest(survey: &Survey, what: &str) -> Result<(), Failure> {
    let moving = survey.those(Partition::is_moving);
    if moving.is_empty() {
        return Ok(());
    }
    Err(Failure::new(what)
        .because(format!("other reassignments are running: {}", some(moving)))
        .next("watch them with 'kraft partitions list --moving', or end them with 'kraft partitions cancel'"))
}

/// `acks=all` needs no more replicas than a partition has. One that is being added counts, and is not in sync yet. So a
/// topic with fewer replicas than `min.insync.replicas` gets their number, unless that weakens one of its partitions.
fn lowered(survey: &Survey, steps: &[Step]) -> BTreeMap<String, usize> {
    let mut lowered = BTreeMap::new();
    for step in steps.iter().filter(|it| it.added().next().is_some()) {
        let now = &survey.partitions[&step.name()];
        if now.is_stopped_by_a_copy(&survey.system) {
            let needed = lowered.entry(step.topic.clone()).or_insert(usize::MAX);
            *needed = now.needed().min(*needed);
        }
    }
    for ((topic, _), partition) in &survey.partitions {
        if lowered.get(topic).is_some_and(|it| *it < partition.needed()) {
            lowered.remove(topic);
        }
    }
    lowered
}

fn check_replicas(
    survey: &Survey,
    steps: &[Step],
    lowered: &BTreeMap<String, usize>,
    what: &str,
) -> Result<(), Failure> {
    let moving = || steps.iter().filter(|it| it.moves_replicas());
    let refuse = |holds: &dyn Fn(&Step, &Partition) -> bool, why: &str, next: &str| {
        let found = moving().filter(|it| holds(it, &survey.partitions[&it.name()]));
        match found.map(Step::name).collect::<Vec<_>>() {
            none if none.is_empty() => Ok(()),
            names => Err(Failure::new(what).because(format!("{why}: {}", some(&names))).next(next)),
        }
    };
    refuse(
        &|_, now| now.leader.is_none(),
        "no leader has the records of these partitions",
        "start one of their brokers. If these are gone, 'kraft partitions elect --unclean TOPIC' takes a replica that lags; \
         without any, run 'kraft topics delete TOPIC'",
    )?;
    refuse(
        &|_, now| now.hides_min_isr,
        "min.insync.replicas of these partitions is unknown, so a move could stop their writes",
        "ask for the permission DescribeConfigs on their topics",
    )?;
    let down: BTreeSet<&_> = moving()
        .flat_map(|it| &it.replicas)
        .filter(|&&id| !survey.is_alive(id))
        .collect_by_insert();
    refuse(
        &|step, _| step.replicas.iter().any(|id| down.contains(id)),
        &format!(
            "these partitions would wait for brokers that are down ({})",
            list(down.iter().copied())
        ),
        "start these brokers, or name all that are gone in one 'kraft brokers drain'",
    )?;
    survey.disks.check_responsive(moving().flat_map(|step| &step.replicas), what)?;
    refuse(
        &|step, now| {
            now.is_stopped_by_a_copy(&survey.system)
                && step.added().next().is_some()
                && !lowered.contains_key(&step.topic)
        },
        "these partitions have fewer replicas than min.insync.replicas, so acks=all would fail during the copy",
        "other partitions of the topic have more. Set it to the lower number first: kraft topics alter TOPIC --set min.insync.replicas=N",
    )?;
    refuse(
        &|step, now| step.replicas.len() < now.needed(),
        "these partitions would have fewer replicas than min.insync.replicas",
        "lower it first: kraft topics alter TOPIC --set min.insync.replicas=N. With 'kraft apply', set it in the topic's config",
    )
}

fn check_space(survey: &Survey, broker: i32, bytes: u64, what: &str) -> Result<(), Failure> {
    match survey
        .disks
        .free(broker)
        .map(|it| it.saturating_sub(survey.brokers[&broker].reserve.unwrap_or(0)))
    {
        Some(free) if free < bytes => Err(Failure::new(what)
            .because(format!(
                "broker {broker} would get {}, and has {} free",
                size(bytes),
                size(free)
            ))
            .next("add a broker or a disk, or delete records with 'kraft topics trim'")),
        _ => Ok(()),
    }
}
