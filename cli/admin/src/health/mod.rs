//! What is wrong with a cluster, and the command that mends it.

mod controllers;
mod defaults;
mod finding;
mod internal_topics;
mod minimum;
mod quorum;
mod stuck;
mod unchecked;

use std::time::Duration;

use kraft_client::{Client, ClientError};
use kraft_model::schemas::SCHEMAS_TOPIC;
use serde::Serialize;

use crate::placement::{Partition, Survey, named, plans, some, throttle};
use crate::quorum::Quorum;
use crate::requests::quorum::quorum_in;
use crate::system::System;
pub use controllers::Controllers;
pub use finding::{Finding, Offsets};
use finding::{MAKE_ROOM, finding};
pub use internal_topics::TOPIC_REFUSED;
use kraft_output::{Context, Failure, Gap, command, counted, size};
pub use stuck::{RECORDS_LOST, Troubles};

/// A broker that knows no active controller waits for one.
const QUORUM_PATIENCE: Duration = Duration::from_secs(10);
/// A broker that has just described its logs.
const BROKER_PATIENCE: Duration = Duration::from_secs(5);
/// Free space below a tenth of a disk is a hint, and a problem if it is also below this.
const FULL_BYTES: u64 = 2_000_000_000;

#[derive(Debug, Serialize)]
pub struct Health {
    /// Whether there is no problem. There may be hints.
    pub healthy: bool,
    pub system: System,
    pub brokers: usize,
    pub brokers_alive: usize,
    pub active_controller: Option<i32>,
    pub partitions: usize,
    pub size_bytes: u64,
    pub problems: Vec<Finding>,
    pub hints: Vec<Finding>,
}

pub async fn health(client: &Client, controllers: &Controllers) -> Result<Health, Failure> {
    // The first connection may take the whole timeout.
    client
        .metadata(Some(&[]))
        .await
        .doing(|| "cannot describe the cluster's partitions".to_owned())?;
    let quorum = describe_quorum(client).await;
    let mut survey = Survey::as_far_as_known(client).await?;
    let mut hints = unchecked::in_survey(&mut survey);
    let patience = BROKER_PATIENCE.min(client.options().total_timeout / 3);
    let (mut troubles, throttled) = tokio::join!(
        Troubles::of(client, survey.disks.dirs.keys().copied(), patience),
        throttle::topics_of_moves(client)
    );
    survey.disks.silent.append(&mut troubles.silent);
    hints.extend(
        throttled
            .as_ref()
            .err()
            .map(|why| unchecked::withheld("unchecked-throttles", "throttles", why)),
    );
    let mut health = Health {
        healthy: true,
        system: survey.system.clone(),
        brokers: survey.brokers.len(),
        brokers_alive: survey.alive().count(),
        active_controller: quorum.as_ref().ok().and_then(|quorum| quorum.leader),
        partitions: survey.partitions.len(),
        size_bytes: survey.alive().filter_map(|id| survey.disks.used(id)).sum(),
        problems: Vec::new(),
        hints: Vec::new(),
    };
    let responding = survey.alive().filter(|id| !survey.disks.silent.contains_key(id));
    let responding = Vec::from_iter(responding);
    match quorum {
        Ok(quorum) => {
            let broker = responding.first().copied();
            health.problems =
                quorum::problems(client, &survey.system, broker, controllers, &quorum).await;
        }
        Err(why) => hints.push(unchecked::quorum(&survey.system, &why)),
    }
    health.check_brokers(&survey);
    health.problems.extend(troubles.findings(client).await?);
    health.check_disks(&survey, &troubles);
    health.check_partitions(&survey);
    health.problems.extend(defaults::differing(&survey));
    if survey.partitions.contains_key(&(SCHEMAS_TOPIC.to_owned(), 0)) {
        let failed = || format!("cannot read the configuration of {SCHEMAS_TOPIC}");
        health.problems.extend(internal_topics::expiring_schemas(client).await.doing(failed)?);
    }
    health.healthy = health.problems.is_empty();
    if health.is_leaderless() {
        health.brokers_alive = responding.len();
        let what = "it is unknown which partitions work: without an active controller nobody notices that a broker \
                    has ended or returned, so leaders and ISRs are the last known ones. Clients still read and write \
                    where all of these run, but no leader can change, no topic can be created, and a new producer \
                    may get no id";
        let next = "fix the quorum first, then run 'kraft health' again";
        health.hints.insert(0, finding("outdated", what.to_owned(), next));
    } else {
        health.check_placement(&survey, throttled.unwrap_or_default().len());
    }
    health.hints.extend(hints);
    Ok(health)
}

/// The quorum has no leader if none responds. It is an error only if the brokers do not tell this client about it.
///
/// The later questions go to a broker that has reached the leader, because one that is cut off has old metadata.
async fn describe_quorum(client: &Client) -> Result<Quorum, ClientError> {
    let patience = QUORUM_PATIENCE.min(client.options().total_timeout / 4);
    match client.turn_to_newest(patience).await.quorum {
        Err(error) if error.is_withheld() => Err(error),
        described => Ok(described.ok().and_then(quorum_in).unwrap_or_default()),
    }
}

impl Health {
    /// Whether the brokers have let the client see what `size_bytes` adds up.
    pub fn has_sizes(&self) -> bool {
        self.hints.iter().all(|hint| hint.kind != unchecked::DISKS)
    }

    /// What the cluster has not let the client see.
    pub fn gaps(&self) -> impl Iterator<Item = Gap> {
        let unchecked = self.hints.iter().filter(|hint| hint.kind.starts_with("unchecked-"));
        unchecked.map(|hint| Gap::new(hint.kind, &hint.what))
    }

    /// Whether the cluster has a quorum, and no active controller responds. `brokers_alive` then counts the brokers that respond.
    pub fn is_leaderless(&self) -> bool {
        self.problems.iter().any(|problem| problem.kind == quorum::NO_CONTROLLER)
    }

    fn check_brokers(&mut self, survey: &Survey) {
        for (id, usage) in
            survey.usage(&Default::default()).into_iter().filter(|it| !survey.is_alive(it.0))
        {
            let replicas = counted(usage.replicas, "replica");
            if self.is_leaderless() {
                let what =
                    format!("broker {id} was down when the quorum last worked, with {replicas}");
                let next = "it cannot return without an active controller: fix the quorum first";
                self.problems.push(finding("broker-down", what, next));
                continue;
            }
            let what = format!("broker {id} is down, with {replicas}");
            let command = if usage.replicas > 0 { "drain" } else { "remove" };
            self.problems.push(finding(
                "broker-down",
                what,
                &format!("start it, or check its link to the controllers if it runs; if it is permanently gone: {}", command!("kraft brokers {} {}", command, id)),
            ));
        }
        for id in survey.alive() {
            let Some(ailment) = survey.standings.ailment_of(id) else { continue };
            let what =
                format!("broker {id} is suspected, and the others have taken over: {ailment}");
            let next =
                "check its process, its links and its disks; it returns by itself when they work";
            self.problems.push(finding("broker-suspected", what, next));
        }
        for (id, why) in &survey.disks.silent {
            let what = format!("broker {id} does not describe its logs: {why}");
            self.problems.push(finding(
                "broker-silent",
                what,
                "check its process, and that its advertised address in 'kraft brokers list' can be reached from here",
            ));
        }
    }

    fn check_disks(&mut self, survey: &Survey, troubles: &Troubles) {
        for (id, dir) in
            survey.disks.dirs.iter().flat_map(|(id, dirs)| dirs.iter().map(move |it| (id, it)))
        {
            let name = format!("{} of broker {id}", dir.path);
            if dir.error.is_some() {
                let next = format!(
                    "replace the disk and restart the broker, or run 'kraft brokers drain {id}'"
                );
                self.problems.push(finding("disk-failed", format!("{name} has failed"), &next));
            } else if let Some((free, total)) = dir.usable_bytes.zip(dir.total_bytes)
                && !troubles.is_full(*id, &dir.path)
            {
                let what = format!("{name} has {} of {} free", size(free), size(total));
                if free < survey.brokers[id].reserve.unwrap_or(0).max(FULL_BYTES.min(total / 10)) {
                    self.problems.push(finding("disk-full", what, MAKE_ROOM));
                } else if free < total / 10 {
                    self.hints.push(finding("disk-low", what, MAKE_ROOM));
                }
            }
        }
    }

    fn check_partitions(&mut self, survey: &Survey) {
        let takes_writes = |it: &Partition| it.leader.is_some() && it.isr.len() >= it.needed();
        let lags = |it: &Partition| {
            it.replicas.iter().any(|id| !it.isr.contains(id) && !it.adding.contains(id))
        };
        let unclean = "start their brokers if any are down; 'kraft partitions elect --unclean TOPIC' goes on without them, and can lose records";
        let wait = "start the brokers that are down, then run 'kraft wait'; if all run, the log of the one that lags says why";
        let has_broker = |it: &Partition| it.replicas.iter().any(|&id| survey.is_alive(id));
        let lost =
            "start their brokers; if these are gone, so are the records: kraft topics delete TOPIC";
        let found = [
            about(survey, "offline", "without a leader", unclean, |it| {
                it.leader.is_none() && has_broker(it)
            }),
            about(survey, "offline", "without a running replica", lost, |it| {
                it.leader.is_none() && !has_broker(it)
            }),
            about(
                survey,
                "under-min-isr",
                "below min.insync.replicas, so acks=all fails",
                wait,
                |it| it.leader.is_some() && !takes_writes(it),
            ),
            about(survey, "under-replicated", "with a replica that is not in sync", wait, |it| {
                takes_writes(it) && lags(it)
            }),
        ];
        self.problems.extend(found.into_iter().flatten());
        self.problems.extend(minimum::too_few_replicas(survey));
    }

    fn check_placement(&mut self, survey: &Survey, throttled_topics: usize) {
        let without_rack = survey.alive().filter(|id| survey.brokers[id].rack.is_none()).count();
        if (1..self.brokers_alive).contains(&without_rack) {
            let what =
                format!("{} without a rack count as one rack", counted(without_rack, "broker"));
            self.hints.push(finding("racks", what, "set broker.rack on all brokers or on none"));
        }
        if let Some(moving) = about(
            survey,
            "moving",
            "being reassigned",
            "kraft partitions list --moving",
            Partition::is_moving,
        ) {
            return self.hints.push(moving);
        }
        if throttled_topics > 0 {
            let what = format!(
                "a reassignment has left its throttle on {}",
                counted(throttled_topics, "topic")
            );
            self.hints.push(finding("throttled", what, "kraft partitions cancel"));
        }
        let plan = plans::balance(survey, &[])
            .ok()
            .filter(|_| self.healthy && survey.disks.withheld.is_empty());
        // Each new topic makes a cluster a little uneven.
        if let Some(plan) = plan.filter(|it| it.partitions.len() > self.partitions / 10) {
            let what = format!(
                "the brokers are uneven: a balance changes {}, and copies {}",
                counted(plan.partitions.len(), "partition"),
                size(plan.copied_bytes)
            );
            self.hints.push(finding(
                "uneven",
                what,
                "kraft balance, with --without for brokers that are drained or in maintenance",
            ));
        }
    }
}

fn about(
    survey: &Survey,
    kind: &'static str,
    state: &str,
    next: &str,
    holds: impl Fn(&Partition) -> bool,
) -> Option<Finding> {
    let found = Some(survey.those(holds)).filter(|it| !it.is_empty())?;
    let what =
        format!("{} {state}: {}", counted(found.len(), "partition"), some(found.iter().copied()));
    Some(Finding {
        partitions: found.into_iter().map(named).collect(),
        ..finding(kind, what, next)
    })
}
