//! A cluster that already has configurations, ACLs, users and quotas, and the requests that change some of them.

use kraft_model::access::{
    Acl, AclFilter, CLUSTER, Operation, PatternType, Permission, ResourceType,
};
use kraft_model::coordinator::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use kraft_model::metadata::config::{MIN_INSYNC_REPLICAS, MIRROR_SOURCE};
use kraft_model::metadata::{
    AlterUsers, FORMAT_FEATURE, NewTopic, Request, ResourceKind, ScramMechanism,
    TRANSACTION_FEATURE, UserChange,
};
use kraft_model::quota::{QuotaChange, QuotaKind, Rate};
use kraft_model::{NodeId, Secret};

use super::configs::{edits, first_values, set};
use super::forms::{self, lists};
use super::topics::{configured, deletions};
use crate::frame::Witness;
use crate::metadata::of_brokers::{epoch, running};
use crate::metadata::of_defaults::update;
use crate::metadata::of_operators::{
    acl, acls_about, alter, alter_users, asked, create, delete, of_client, on, password, quota_of,
};
use crate::metadata::{Action, MetadataModel, State};

pub(in crate::metadata) fn furnished() -> State {
    let both_rates = quota(Some(1.0), Some(2.0));
    running().after(asked(vec![
        Request::AlterConfigs { changes: first_values(), validate_only: false },
        Request::CreateAcls { acls: first_acls() },
        Request::AlterQuotas { changes: vec![both_rates], validate_only: false },
        alter_users(vec![password("ann", Some(4_096), 1)]),
    ]))
}

/// The client may do all with the topics whose names begin with `a`, and nothing with the group `mirror`.
fn first_acls() -> Vec<Acl> {
    let mut prefix = acl(ResourceType::Topic, "a", Operation::All, Permission::Allow);
    prefix.on.pattern = PatternType::Prefixed;
    let group = |permission| acl(ResourceType::Group, "mirror", Operation::All, permission);
    vec![prefix, group(Permission::Allow), group(Permission::Deny)]
}

fn quota(fetch: Option<f64>, produce: Option<f64>) -> QuotaChange {
    let rates = vec![
        (QuotaKind::Fetch, fetch.map(Rate::new)),
        (QuotaKind::Produce, produce.map(Rate::new)),
    ];
    QuotaChange { rates, ..quota_of("ann") }
}

fn mirror(name: &str) -> NewTopic {
    configured(on(name, &[]), &[(MIRROR_SOURCE.name, "here")])
}

fn second_password(iterations: Option<i32>) -> UserChange {
    UserChange { mechanism: ScramMechanism::Sha512, ..password("ann", iterations, 1) }
}

pub(in crate::metadata) fn events(state: &State) -> Vec<Action> {
    let administrator = acl(ResourceType::Cluster, CLUSTER, Operation::All, Permission::Allow);
    asked(vec![
        create(vec![mirror("mirror")], false),
        delete(&["a.b"]),
        alter(set(ResourceKind::Broker, "", MIN_INSYNC_REPLICAS, "1")),
        alter_users(vec![second_password(Some(4_096))]),
        alter_users(vec![password("ann", None, 0)]),
        update(&[(TRANSACTION_FEATURE, 1, true)]),
        Request::CreateAcls { acls: vec![administrator] },
        Request::AllocateProducerIds { broker: NodeId(1), epoch: epoch(state, 1) },
        Request::UnregisterBroker { broker: NodeId(1) },
    ])
}

pub(in crate::metadata) fn probes(state: &State) -> Vec<Action> {
    let deletions = deletions(state, "a.b", "mirror");
    let requests = [edits(), deletions, creations(), acls(), users(), numbers()].concat();
    let guarded = requests.iter().map(|request| Action::Ask(of_client(request.clone(), false)));
    forms::probes(state, requests.clone()).into_iter().chain(guarded).collect()
}

fn creations() -> Vec<Request> {
    let mut new = vec![
        on("a.b", &[]),
        on("a_b", &[]),
        configured(on("at", &[]), &[("min.compaction.lag.ms", "6")]),
        configured(on("at", &[]), &[("retention.ms", "x"), ("retention.ms", " 2")]),
        NewTopic { replication_factor: Some(1), ..on("at", &[&[2]]) },
    ];
    new.extend(["copy", OFFSETS_TOPIC, TRANSACTIONS_TOPIC].map(mirror));
    let mut all = lists(new, on(&"x".repeat(249), &[]), on("a b", &[]));
    all.push(vec![on("t", &[]), mirror("copy")]);
    all.into_iter().map(|topics| create(topics, false)).collect()
}

fn acls() -> Vec<Request> {
    let denial = |name| acl(ResourceType::Topic, name, Operation::All, Permission::Deny);
    let entries = [first_acls(), vec![denial("a")]].concat();
    let new = lists(entries, denial("a.b"), denial(""));
    let denials = AclFilter { permission: Some(Permission::Deny), ..acls_about(None) };
    let filters = vec![acls_about(None), acls_about(Some(ResourceType::Topic))];
    let filters = lists(filters, denials, acls_about(Some(ResourceType::Cluster)));
    let deletions = filters.into_iter().map(|filters| Request::DeleteAcls { filters });
    new.into_iter().map(|acls| Request::CreateAcls { acls }).chain(deletions).collect()
}

/// These requests offer another secret than the cluster has.
fn users() -> Vec<Request> {
    let mut changes = Vec::new();
    for iterations in [None, Some(1), Some(4_096)] {
        changes.extend([password("ann", iterations, 2), second_password(iterations)]);
    }
    let mut all = lists(changes, password("bob", Some(4_096), 1), password("amy", None, 0));
    all.push(vec![password("ann", None, 0), second_password(Some(4_096))]);
    let ask = |changes| Request::AlterUsers(AlterUsers { changes, salt_secret: Secret::new([2]) });
    all.into_iter().map(ask).collect()
}

/// Quotas and the levels of features change.
fn numbers() -> Vec<Request> {
    let rates = vec![
        quota(None, None),
        quota(None, Some(2.0)),
        quota(Some(1.0), Some(3.0)),
        quota(Some(3.0), Some(0.0)),
        quota_of("ann"),
    ];
    let quotas = lists(rates, quota_of("bob"), quota_of("")).into_iter();
    let quotas = quotas.map(|changes| Request::AlterQuotas { changes, validate_only: false });
    let levels = vec![
        (TRANSACTION_FEATURE, 0, true),
        (TRANSACTION_FEATURE, 2, false),
        (FORMAT_FEATURE, 3, true),
    ];
    let features = lists(levels, ("unknown", 0, false), ("unknown", 1, false));
    quotas.chain(features.iter().map(|updates| update(updates))).collect()
}

pub(in crate::metadata) const WITNESSES: &[Witness<MetadataModel>] = &[
    ("each kind of resource has values", |_, state| {
        let configs = &state.ghost.told.configs;
        first_values().into_iter().all(|first| configs.contains_key(&(first.kind, first.resource)))
    }),
    ("there is a mirror topic", |_, state| state.ghost.told.topic_id("mirror").is_some()),
    ("a user has two passwords", |_, state| state.ghost.told.users.len() == 2),
];
