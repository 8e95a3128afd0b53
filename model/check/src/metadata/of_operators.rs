//! The requests of operators, right and wrong.

use kraft_model::access::{
    Acl, AclFilter, CLUSTER, Client, Entry, Operation, Pattern, PatternFilter, PatternType,
    Permission, Principal, ResourceType,
};
use kraft_model::limits::MAX_SALT;
use kraft_model::metadata::config::{CONSUMER_SESSION_TIMEOUT, MIN_INSYNC_REPLICAS};
use kraft_model::metadata::{
    AlterUsers, ConfigChange, ConfigOp, CreatePartitions, FORMAT_FEATURE, FeatureUpdate, NewTopic,
    Notice, OfClient, Request, ResourceKind, ScramCredential, ScramMechanism, TRANSACTION_FEATURE,
    TopicRef, UserChange,
};
use kraft_model::quota::{Entity, Name, QuotaChange, QuotaKind, Rate};
use kraft_model::{NodeId, Secret, TopicId};

use super::{Action, State};

pub(super) fn nodes(ids: &[i32]) -> Vec<NodeId> {
    ids.iter().copied().map(NodeId).collect()
}

pub(super) fn on(name: &str, assignments: &[&[i32]]) -> NewTopic {
    let (name, assignments) = (name.to_owned(), assignments.iter().map(|it| nodes(it)).collect());
    NewTopic { name, partitions: None, replication_factor: None, assignments, configs: Vec::new() }
}

pub(super) fn create(topics: Vec<NewTopic>, validate_only: bool) -> Request {
    Request::CreateTopics { topics, validate_only }
}

pub(super) fn grow(topic: &str, total: i32, assignments: &[&[i32]]) -> CreatePartitions {
    CreatePartitions { topic: topic.into(), total, assignments: on("", assignments).assignments }
}

pub(super) fn delete(names: &[&str]) -> Request {
    Request::DeleteTopics { topics: names.iter().map(|&it| TopicRef::Name(it.into())).collect() }
}

pub(super) fn asked(requests: Vec<Request>) -> Vec<Action> {
    requests.into_iter().map(Action::Ask).collect()
}

pub(super) fn topics(_: &State) -> Vec<Action> {
    let sized = |(partitions, factor)| NewTopic {
        partitions: Some(partitions),
        replication_factor: Some(factor),
        ..on("t", &[])
    };
    let with = |value: &str| NewTopic {
        configs: vec![("retention.ms".into(), value.into())],
        ..on("t", &[])
    };
    let long = "x".repeat(250);
    let names = ["", ".", "..", "__cluster_metadata", "a b", &long, "a_b", "a.b"];
    let mut new = Vec::from(names.map(|name| on(name, &[])));
    new.extend(
        [(3, 2), (1, 3), (0, 1), (1, 0), (1, 4), (1, 11), (10_000, 1), (10_001, 1)].map(sized),
    );
    let lists: [&[&[i32]]; 6] =
        [&[&[3]], &[&[]], &[&[9]], &[&[1, 1]], &[&[1], &[1, 2]], &[&[1; 11]]];
    new.extend(lists.map(|it| on("t", it)));
    new.extend([with("1"), with("x"), NewTopic { partitions: Some(1), ..on("t", &[&[1]]) }]);
    let lags = [("min.compaction.lag.ms", "9"), ("max.compaction.lag.ms", "5")];
    new.push(NewTopic {
        configs: lags.map(|it| (it.0.into(), it.1.into())).into(),
        ..on("t", &[])
    });
    let mut requests: Vec<_> = new.into_iter().map(|it| create(vec![it], false)).collect();
    requests.push(create(["c.d", "c_d", "t", "t"].map(|it| on(it, &[])).into(), true));
    requests.extend([delete(&["a.b", "a.b"]), delete(&["t"])]);
    requests.push(Request::DeleteTopics { topics: vec![TopicRef::Id(TopicId(1))] });
    let more = |topics, validate_only| Request::CreatePartitions { topics, validate_only };
    requests.extend([0, 1, 2, 10_003, 100_001].map(|it| more(vec![grow("a.b", it, &[])], false)));
    requests.extend([2, 3].map(|total| more(vec![grow("a.b", total, &[&[3, 1]])], true)));
    requests.push(more(vec![grow("a.b", 2, &[]); 2], false));
    asked(requests)
}

pub(super) fn change(kind: ResourceKind, resource: &str, key: &str, op: ConfigOp) -> ConfigChange {
    ConfigChange { kind, resource: resource.into(), ops: vec![(key.into(), op)], replace: false }
}

pub(super) fn alter(change: ConfigChange) -> Request {
    Request::AlterConfigs { changes: vec![change], validate_only: false }
}

pub(super) fn set_for_topic(key: &str, value: &str) -> Action {
    Action::Ask(alter(change(ResourceKind::Topic, "a.b", key, ConfigOp::Set(value.into()))))
}

pub(super) fn configs(_: &State) -> Vec<Action> {
    use ResourceKind::{Broker, Group, Topic};
    let set = |value: &str| ConfigOp::Set(value.into());
    let retention = || change(Topic, "a.b", "retention.ms", set("1"));
    let mut changes = vec![
        retention(),
        ConfigChange { replace: true, ..retention() },
        ConfigChange { ops: [retention().ops, retention().ops].concat(), ..retention() },
        ConfigChange { replace: true, ..change(Broker, "", "log.retention.ms", set("2")) },
        change(Topic, "a.b", "retention.ms", ConfigOp::Append("1".into())),
        change(Topic, "a.b", "retention.ms", ConfigOp::Subtract("1".into())),
        change(Topic, "a.b", "retention.ms", set("x")),
        change(Topic, "a.b", "cleanup.policy", ConfigOp::Append("compact,delete".into())),
        change(Topic, "a.b", "cleanup.policy", ConfigOp::Subtract("compact".into())),
        change(Topic, "a.b", "min.compaction.lag.ms", set("9")),
        change(Broker, "", "log.cleaner.max.compaction.lag.ms", set("5")),
        change(Broker, "1", "log.retention.ms", set("3")),
    ];
    changes.extend(["g", ""].map(|it| change(Group, it, CONSUMER_SESSION_TIMEOUT, set("50000"))));
    for (kind, of) in
        [(Topic, "a.b"), (Topic, "x"), (Broker, ""), (Broker, "1"), (Broker, "9"), (Broker, "x")]
    {
        changes.extend(
            [set("1"), ConfigOp::Delete].map(|op| change(kind, of, MIN_INSYNC_REPLICAS, op)),
        );
    }
    let mut requests: Vec<_> = changes.into_iter().map(alter).collect();
    requests.push(Request::AlterConfigs { changes: vec![retention()], validate_only: true });
    requests.push(Request::AlterConfigs { changes: vec![retention(); 2], validate_only: false });
    requests.push(delete(&["a.b"]));
    asked(requests)
}

/// An ACL for the client of [`of_client`].
pub(super) fn acl(
    resource: ResourceType,
    name: &str,
    operation: Operation,
    permission: Permission,
) -> Acl {
    Acl {
        on: Pattern { resource, pattern: PatternType::Literal, name: name.into() },
        entry: Entry { principal: Principal::user("ann"), host: "*".into(), operation, permission },
    }
}

pub(super) fn acls_about(resource: Option<ResourceType>) -> AclFilter {
    let (name, principal, host, operation, permission) = (None, None, None, None, None);
    AclFilter {
        resource,
        pattern: PatternFilter::Any,
        name,
        principal,
        host,
        operation,
        permission,
    }
}

pub(super) fn of_client(request: Request, allow_without_acl: bool) -> Request {
    let client = Client { principal: Principal::user("ann"), host: "*".into() };
    Request::OfClient(Box::new(OfClient { client, allow_without_acl, request }))
}

pub(super) fn access(_: &State) -> Vec<Action> {
    let mut acls = vec![acl(ResourceType::Topic, "a.b", Operation::All, Permission::Deny)];
    acls.push(acl(ResourceType::Group, "g", Operation::AlterConfigs, Permission::Allow));
    for name in [CLUSTER, "a.b", ""] {
        for operation in
            [Operation::Create, Operation::Delete, Operation::Alter, Operation::AlterConfigs]
        {
            acls.extend(
                [ResourceType::Cluster, ResourceType::Topic]
                    .map(|it| acl(it, name, operation, Permission::Allow)),
            );
        }
    }
    let mut requests: Vec<_> =
        acls.into_iter().map(|it| Request::CreateAcls { acls: vec![it; 2] }).collect();
    requests.push(Request::DeleteAcls { filters: vec![acls_about(Some(ResourceType::Topic)); 2] });
    asked([requests, users(), quotas()].concat())
}

pub(super) fn password(user: &str, iterations: Option<i32>, salt_bytes: usize) -> UserChange {
    let credential = iterations.map(|iterations| ScramCredential {
        salt: vec![0; salt_bytes],
        iterations,
        stored_key: Secret::new([1]),
        server_key: Secret::new([1]),
    });
    UserChange { user: user.into(), mechanism: ScramMechanism::Sha256, credential }
}

pub(super) fn alter_users(changes: Vec<UserChange>) -> Request {
    Request::AlterUsers(AlterUsers { changes, salt_secret: Secret::new([1]) })
}

pub(super) fn quota_of(user: &str) -> QuotaChange {
    let entity = Entity { user: Some(Name::new(Some(user))), ..Entity::default() };
    QuotaChange { entity, rates: vec![(QuotaKind::Fetch, Some(Rate::new(1.0)))] }
}

fn users() -> Vec<Request> {
    let change = |user: &str, iterations| password(user, iterations, MAX_SALT);
    let counts = [None, Some(4_095), Some(4_096), Some(16_384), Some(16_385)];
    let mut lists = Vec::from(counts.map(|it| vec![change("ann", it)]));
    lists.push(["", "bob", "bob", &"x".repeat(255)].map(|it| change(it, Some(4_096))).into());
    lists.push(vec![password("ann", Some(4_096), MAX_SALT + 1)]);
    lists.into_iter().map(alter_users).collect()
}

fn quotas() -> Vec<Request> {
    let user = Entity { user: Some(Name::Default), ..Entity::default() };
    let ip = Entity { ip: Some(Name::Default), ..Entity::default() };
    let (one, zero) = (Some(Rate::new(1.0)), Some(Rate::new(0.0)));
    let mut requests =
        vec![Request::AlterQuotas { changes: vec![quota_of("")], validate_only: false }];
    for entity in [user, ip] {
        let (fetch, connect) = (QuotaKind::Fetch, QuotaKind::Connection);
        for rate in [(fetch, one), (fetch, zero), (fetch, None), (connect, one)] {
            for (rates, entries, validate_only) in
                [(1, 1, false), (1, 1, true), (2, 1, false), (1, 2, false)]
            {
                let changes =
                    vec![QuotaChange { entity: entity.clone(), rates: vec![rate; rates] }; entries];
                requests.push(Request::AlterQuotas { changes, validate_only });
            }
        }
    }
    requests
}

pub(super) fn features(_: &State) -> Vec<Action> {
    let mut requests = vec![alter(change(ResourceKind::Group, "g", "x", ConfigOp::Delete))];
    for name in [FORMAT_FEATURE, TRANSACTION_FEATURE, "kraft.version", "unknown"] {
        for (level, is_downgrade) in [(0, true), (1, false), (2, false), (2, true), (6, false)] {
            let updates = vec![FeatureUpdate { name: name.into(), level, is_downgrade }];
            let ask =
                |validate_only| Request::UpdateFeatures { updates: updates.clone(), validate_only };
            requests.extend([ask(false), ask(true)]);
        }
    }
    let voters = Notice::Voters { voters: [NodeId(7)].into_iter().collect(), is_dynamic: true };
    asked(requests).into_iter().chain([Action::Notify(voters)]).collect()
}
