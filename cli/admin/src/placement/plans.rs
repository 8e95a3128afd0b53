//! The plan for each operation, and what the operation refuses.

use std::collections::BTreeSet;

use kraft_client::PartitionName;
use kraft_model::NodeId;
use kraft_model::balance::{Host, Placed, Planner, Reason, Standing};
use kraft_model::collect::CollectByInsert;

use super::names::some;
use super::plan::{Plan, Step, check_rest};
use super::survey::{Partition, Survey};
use kraft_output::{Failure, counted, list, warn};

/// The brokers that the user has named, and those that the cluster has set aside.
fn closed_brokers(survey: &Survey, named: &[i32]) -> Result<Vec<i32>, Failure> {
    named.iter().try_for_each(|&id| survey.check_broker(id))?;
    Ok(named.iter().copied().chain(survey.standings.set_aside()).collect())
}

/// The brokers in `without` keep their replicas, and get no others.
pub fn balance(survey: &Survey, without: &[i32]) -> Result<Plan, Failure> {
    let what = "cannot balance the cluster";
    let without = &closed_brokers(survey, without)?;
    if let Some(id) =
        survey.partitions.values().flat_map(|it| &it.replicas).find(|&&id| !survey.is_alive(id))
    {
        return Err(Failure::new(what)
            .because(format!("broker {id} has replicas, and is down"))
            .next(format!("start it; if it is permanently gone, run 'kraft brokers drain {id}'")));
    }
    if let Some((id, why)) = survey.disks.silent.iter().find(|(id, _)| !without.contains(id)) {
        return Err(Failure::new(what)
            .because(format!("broker {id} does not tell the sizes of its logs: {why}"))
            .next("see 'kraft health'"));
    }
    let (steps, ()) = planned(survey, (without, Standing::Closed), |it| it.balance());
    Plan::checked(
        survey,
        with_elections(survey, steps, |it| !without.contains(&it.replicas[0])),
        what,
    )
}

pub fn leaders(survey: &Survey, without: &[i32]) -> Result<Plan, Failure> {
    let without = &closed_brokers(survey, without)?;
    let (steps, ()) = planned(survey, (without, Standing::Closed), |it| it.even_leaders());
    let steps = with_elections(survey, steps, |it| !without.contains(&it.replicas[0]));
    Plan::checked(survey, steps, "cannot balance the leaders")
}

pub fn drain(survey: &Survey, brokers: &[i32]) -> Result<Plan, Failure> {
    let what = format!("cannot drain broker {}", list(brokers));
    brokers.iter().try_for_each(|&id| survey.check_broker(id))?;
    check_rest(survey, &what)?;
    let (steps, stuck) = planned(survey, (brokers, Standing::Leaving), |it| it.evacuate());
    if !stuck.is_empty() {
        let names = Vec::from_iter(survey.partitions.keys());
        let left =
            counted(survey.alive().filter(|it| !brokers.contains(it)).count(), "running broker");
        return Err(Failure::new(what)
            .because(format!(
                "with {left} left, these partitions would lose a replica: {}{}",
                some(stuck.iter().map(|&it| names[it])),
                note_on_set_aside(survey, brokers)
            ))
            .next("add a broker, or run 'kraft topics alter TOPIC --replication-factor N' first"));
    }
    Plan::checked(survey, steps, &what)
}

/// Takes the leaderships from a broker, if it can stop without harm.
pub fn maintenance(survey: &Survey, broker: i32) -> Result<Plan, Failure> {
    let what = format!("broker {broker} cannot stop now");
    survey.check_broker(broker)?;
    survey.system.warn_of_hidden_isr();
    let is_needed = |it: &Partition| it.isr.contains(&broker) && it.isr.len() <= it.needed();
    let at_risk = survey.those(|it| is_needed(it) && !may_resume_without(survey, it, broker));
    if !at_risk.is_empty() {
        return Err(Failure::new(what)
            .because(format!("without it, these partitions have too few in-sync replicas for acks=all: {}", some(at_risk)))
            .next("wait for the other replicas ('kraft wait'), or run 'kraft topics alter TOPIC --replication-factor N'"));
    }
    let partitions = Vec::from_iter(survey.partitions.values());
    let shared = partitions.iter().filter(|partition| partition.isr.contains(&broker));
    let others = shared.flat_map(|partition| &partition.isr).filter(|&&id| id != broker);
    survey.disks.check_responsive(others, &what)?;
    let demote =
        |it: &mut Planner| it.demote(|partition, id| partitions[partition].isr.contains(&id.0));
    let (steps, ()) = planned(survey, (&[broker], Standing::Closed), demote);
    let is_set_aside = |id: i32| survey.standings.set_aside().any(|it| it == id);
    let lacks_successor =
        |it: &Partition| it.isr.iter().all(|&id| id == broker || is_set_aside(id));
    let kept =
        survey.those(|it| it.leader == Some(broker) && it.isr.len() > 1 && lacks_successor(it));
    if !kept.is_empty() {
        let note = note_on_set_aside(survey, &[broker]);
        // Still true: the other replicas take over when it stops.
        warn(format!("broker {broker} leads {} until it stops{note}", some(kept)));
    }
    Plan::checked(survey, with_elections(survey, steps, |it| it.leader == Some(broker)), &what)
}

/// The end of a message about brokers that are missing. It is empty if none is set aside, `except` these.
fn note_on_set_aside(survey: &Survey, except: &[i32]) -> String {
    let others = survey.standings.set_aside().filter(|id| !except.contains(id));
    let others: BTreeSet<i32> = others.collect_by_insert();
    if others.is_empty() {
        return String::new();
    }
    format!(
        "; broker {} is drained, in maintenance or suspected (see 'kraft brokers list')",
        list(&others)
    )
}

/// Whether the partition takes no writes now, and other replicas could take over. The broker may be what holds them up.
fn may_resume_without(survey: &Survey, partition: &Partition, broker: i32) -> bool {
    let is_other = |id: &&i32| **id != broker && survey.is_alive(**id);
    partition.isr.len() < partition.needed()
        && partition.isr.iter().chain(&partition.elr).any(|id| is_other(&id))
        && partition.replicas.iter().filter(is_other).count() >= partition.needed()
}

pub fn end_of_maintenance(survey: &Survey, broker: i32) -> Result<Plan, Failure> {
    survey.check_broker(broker)?;
    let behind = survey.those(|it| it.replicas.contains(&broker) && !it.isr.contains(&broker));
    if !behind.is_empty() {
        return Err(Failure::new(format!("broker {broker} cannot lead yet"))
            .because(format!("it is not in sync for {}", some(behind)))
            .next("start it, and run 'kraft wait' first"));
    }
    leaders(survey, &[])
}

pub fn factor(survey: &Survey, topic: &str, factor: usize) -> Result<Plan, Failure> {
    let what = format!("cannot give topic '{topic}' {}", counted(factor, "replica"));
    survey.partition(&(topic.to_owned(), 0))?;
    let (steps, fits) = planned(survey, (&[], Standing::Closed), |planner| {
        let mut own = survey.partitions.iter().enumerate().filter(|(_, (name, _))| name.0 == topic);
        own.all(|(place, (_, it))| planner.resize(place, factor, &nodes(&it.isr)))
    });
    if !fits {
        return Err(Failure::new(what)
            .because(format!(
                "the cluster has {}{}",
                counted(survey.alive().count(), "running broker"),
                note_on_set_aside(survey, &[])
            ))
            .next("add a broker, or choose a lower factor"));
    }
    Plan::checked(survey, steps, &what)
}

/// To the replicas that the user has chosen.
pub fn given(survey: &Survey, targets: Vec<(PartitionName, Vec<i32>)>) -> Result<Plan, Failure> {
    let step = |(name, replicas)| {
        survey.partition(&name).map(|now| Step::new(name, now, replicas, "asked"))
    };
    let steps = targets.into_iter().map(step).collect::<Result<_, _>>()?;
    let mut plan = Plan::checked(survey, steps, "cannot move the partitions")?;
    plan.partitions.retain(|it| {
        it.replicas != it.from || survey.partitions[&it.name()].leader != Some(it.from[0])
    });
    Ok(plan)
}

/// Refuses to remove a broker that has replicas.
pub fn check_empty(survey: &Survey, broker: i32) -> Result<(), Failure> {
    let held = survey.those(|it| it.replicas.contains(&broker));
    if held.is_empty() {
        return Ok(());
    }
    Err(Failure::new(format!("cannot remove broker {broker}"))
        .because(format!("these partitions would lose a replica: {}", some(held)))
        .next(format!("move them first: kraft brokers drain {broker}")))
}

/// What `work` changes. The `special` brokers have this standing; the others are open if they run, and are not set aside.
pub fn planned<T>(
    survey: &Survey,
    special: (&[i32], Standing),
    work: impl FnOnce(&mut Planner) -> T,
) -> (Vec<Step>, T) {
    let set_aside = Vec::from_iter(survey.standings.set_aside());
    let hosts = survey.brokers.iter().map(|(id, it)| {
        let is_open = it.is_alive && !set_aside.contains(id);
        let usual = if is_open { Standing::Open } else { Standing::Closed };
        Host {
            id: NodeId(*id),
            rack: it.rack.clone(),
            standing: if special.0.contains(id) { special.1 } else { usual },
        }
    });
    let partitions = Vec::from_iter(&survey.partitions);
    let placed = partitions
        .iter()
        .map(|(_, it)| Placed { replicas: nodes(&it.target()), bytes: it.size_bytes.unwrap_or(0) });
    let placed = Vec::from_iter(placed);
    let mut planner = Planner::new(&Vec::from_iter(hosts), &placed);
    (0..placed.len())
        .filter(|&at| partitions[at].1.is_stopped_by_a_copy(&survey.system))
        .for_each(|at| planner.pin(at));
    let result = work(&mut planner);
    let steps = planner.moves().into_iter().map(|it| {
        let (name, now) = partitions[it.partition];
        Step::new(name.clone(), now, it.replicas.iter().map(|id| id.0).collect(), it.reason.name())
    });
    (steps.collect(), result)
}

/// Adds those wanted partitions that only need the election of their preferred leader.
fn with_elections(
    survey: &Survey,
    mut steps: Vec<Step>,
    is_wanted: impl Fn(&Partition) -> bool,
) -> Vec<Step> {
    let planned: BTreeSet<_> = steps.iter().map(Step::name).collect_by_insert();
    for (name, it) in &survey.partitions {
        let is_due = it
            .replicas
            .first()
            .is_some_and(|first| it.leader != Some(*first) && it.isr.contains(first));
        if is_due && is_wanted(it) && !planned.contains(name) {
            steps.push(Step::new(name.clone(), it, it.replicas.clone(), Reason::Leaders.name()));
        }
    }
    steps
}

fn nodes(ids: &[i32]) -> Vec<NodeId> {
    ids.iter().copied().map(NodeId).collect()
}
