//! Requests in words. Steps are replayed from their `Debug` form, which has every field.

use std::fmt::Display;

use kraft_model::metadata::{
    BrokerRegistration, ConfigChange, ConfigOp, ElectionType, Finding, NewTopic, Request,
    ResourceKind, TopicRef,
};
use kraft_model::{NodeId, TopicId, TopicPartition};

use super::ghost::Told;

pub(super) fn request(told: &Told, asked: &Request) -> String {
    match (asked, asked.speaks_for()) {
        (Request::OfClient(inner), _) => {
            format!("under the ACLs of a client, {}", request(told, &inner.request))
        }
        (_, Some(broker)) => format!("broker {broker} {}", of_broker(told, asked)),
        (
            Request::CreateTopics { validate_only: true, .. }
            | Request::CreatePartitions { validate_only: true, .. }
            | Request::AlterConfigs { validate_only: true, .. }
            | Request::AlterQuotas { validate_only: true, .. }
            | Request::UpdateFeatures { validate_only: true, .. },
            _,
        ) => format!("an operator only asks whether it could {}", of_operator(told, asked)),
        _ => format!("an operator asks to {}", of_operator(told, asked)),
    }
}

fn of_broker(told: &Told, request: &Request) -> String {
    let (epoch, deed) = match request {
        Request::RegisterBroker(asked) => return registration(told, asked),
        Request::RegisterWithLogs(asked, logs) => {
            let count: usize = logs.complete.values().map(Vec::len).sum();
            let (begin, end) = (registration(told, asked), logs.metadata_end);
            return format!("{begin}, with {count} complete logs and metadata up to offset {end}");
        }
        Request::Heartbeat(beat) => {
            let fence = if beat.want_fence { ", and wants to be fenced" } else { "" };
            let stop = if beat.want_shutdown { ", and wants to stop" } else { "" };
            (
                beat.epoch,
                format!("sends a heartbeat at offset {}{fence}{stop}", beat.metadata_offset),
            )
        }
        Request::AlterPartition(asked) => {
            let proposals = each(&asked.partitions, |one| {
                let (isr, name) = (nodes(&one.isr), partition(told, one.id));
                format!(
                    "ISR {isr} for {name} in epoch {}/{}",
                    one.leader_epoch, one.partition_epoch
                )
            });
            (asked.epoch, format!("proposes {proposals}"))
        }
        Request::ReportLogs(asked) => {
            let reports = each(&asked.reports, |one| {
                format!("that {} {}", partition(told, one.id), finding(one.finding))
            });
            (asked.epoch, format!("reports {reports}"))
        }
        Request::ReportSpace(asked) => (asked.epoch, "reports its disk space".to_owned()),
        Request::AllocateProducerIds { epoch, .. } => (*epoch, "asks for producer ids".to_owned()),
        _ => return "sends a request".to_owned(),
    };
    let is_current = request.speaks_for().and_then(|broker| told.epoch(broker)) == Some(epoch);
    if is_current { deed } else { format!("has a wrong broker epoch, and {deed}") }
}

fn registration(told: &Told, asked: &BrokerRegistration) -> String {
    let is_clean = told.epoch(asked.broker) == Some(asked.previous_epoch);
    let stop = if is_clean { " after a clean stop" } else { "" };
    let damage = if asked.damaged { ", and reports damage" } else { "" };
    let disks = each(&asked.directories, |directory| directory.0);
    format!("registers its process {} on disks [{disks}]{stop}{damage}", asked.incarnation.0)
}

fn finding(finding: Finding) -> String {
    match finding {
        Finding::Ends(log) => format!("ends at offset {} in epoch {}", log.end, log.epoch),
        Finding::Lacks { holder, .. } => format!("lacks records of broker {holder}"),
        Finding::Damaged => "is damaged".to_owned(),
        Finding::Offline => "is offline".to_owned(),
        Finding::Full => "has a full disk".to_owned(),
    }
}

fn of_operator(told: &Told, request: &Request) -> String {
    let wishes = match request {
        Request::UnregisterBroker { broker } => format!("unregister broker {broker}"),
        Request::CreateTopics { topics, .. } => each(topics, creation),
        Request::DeleteTopics { topics } => each(topics, |one| match one {
            TopicRef::Name(name) => format!("delete topic '{name}'"),
            TopicRef::Id(id) => format!("delete topic '{}' by its id", topic(told, *id)),
        }),
        Request::CreatePartitions { topics, .. } => each(topics, |one| {
            format!("grow '{}' to {} partitions{}", one.topic, one.total, placed(&one.assignments))
        }),
        Request::AlterConfigs { changes, .. } => each(changes, configuration),
        Request::ElectLeaders(asked) => {
            let kind = if asked.kind == ElectionType::Unclean { "unclean" } else { "preferred" };
            let named = asked.partitions.as_ref().map(|ids| each(ids, |&id| partition(told, id)));
            format!("hold {kind} elections for {}", named.as_deref().unwrap_or("all partitions"))
        }
        Request::ReassignPartitions { partitions } => each(partitions, |one| match one.replicas {
            Some(target) => format!("move {} to {}", partition(told, one.id), nodes(&target)),
            None => format!("cancel the move of {}", partition(told, one.id)),
        }),
        Request::AlterUsers(asked) => each(&asked.changes, |one| {
            let verb = if one.credential.is_some() { "set" } else { "delete" };
            format!("{verb} a password of '{}'", one.user)
        }),
        Request::CreateAcls { acls } => {
            each(acls, |acl| format!("add an ACL for '{}'", acl.on.name))
        }
        Request::DeleteAcls { filters } => format!("delete the ACLs of {} filters", filters.len()),
        Request::AlterQuotas { changes, .. } => each(changes, |one| {
            each(&one.rates, |(kind, rate)| {
                format!("{} a {}", if rate.is_some() { "set" } else { "delete" }, kind.name())
            })
        }),
        Request::UpdateFeatures { updates, .. } => each(updates, |one| {
            let verb = if one.is_downgrade { "lower" } else { "raise" };
            format!("{verb} {} to {}", one.name, one.level)
        }),
        _ => NOTHING.to_owned(),
    };
    if wishes == NOTHING { format!("change {NOTHING}") } else { wishes }
}

fn creation(topic: &NewTopic) -> String {
    let mut words = format!("create topic '{}'{}", topic.name, placed(&topic.assignments));
    words.extend(topic.partitions.map(|count| format!(" of {count} partitions")));
    words.extend(topic.replication_factor.map(|factor| format!(" with {factor} replicas")));
    words.extend(topic.configs.iter().map(|(key, value)| format!(" with {key}={value}")));
    words
}

fn configuration(change: &ConfigChange) -> String {
    let name = &change.resource;
    let resource = match change.kind {
        ResourceKind::Broker if name.is_empty() => "the cluster".to_owned(),
        ResourceKind::Broker => format!("broker {name}"),
        ResourceKind::Topic => format!("topic '{name}'"),
        ResourceKind::Group => format!("group '{name}'"),
        ResourceKind::ClientMetrics => format!("subscription '{name}'"),
    };
    let edits = each(&change.ops, |(key, op)| match op {
        ConfigOp::Set(value) => format!("{key}={value}"),
        ConfigOp::Delete => format!("delete {key}"),
        ConfigOp::Append(items) => format!("append {items} to {key}"),
        ConfigOp::Subtract(items) => format!("subtract {items} from {key}"),
    });
    let verb = if change.replace { "replace" } else { "change" };
    format!("{verb} the configuration of {resource} ({edits})")
}

const NOTHING: &str = "nothing";

fn each<T, W: Display>(items: &[T], words: impl Fn(&T) -> W) -> String {
    let all: Vec<String> = items.iter().map(|item| words(item).to_string()).collect();
    if all.is_empty() { NOTHING.to_owned() } else { all.join(", ") }
}

pub(super) fn nodes(ids: &[NodeId]) -> String {
    format!("[{}]", each(ids, |id| id.0))
}

fn placed(assignments: &[Vec<NodeId>]) -> String {
    match assignments {
        [] => String::new(),
        _ => format!(" on brokers {}", each(assignments, |replicas| nodes(replicas))),
    }
}

fn topic(told: &Told, id: TopicId) -> &str {
    told.topics.get(&id).map_or("unknown", |topic| &topic.name)
}

fn partition(told: &Told, id: TopicPartition) -> String {
    format!("{}-{}", topic(told, id.topic), id.partition)
}
