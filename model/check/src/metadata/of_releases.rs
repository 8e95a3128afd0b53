//! A cluster of an older release is upgraded (K7, K8), and one with other defaults is used.

use kraft_model::NodeId;
use kraft_model::access::{Operation, Permission, ResourceType};
use kraft_model::coordinator::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use kraft_model::metadata::config::{CONSUMER_SESSION_TIMEOUT, UNCLEAN_LEADER_ELECTION};
use kraft_model::metadata::{
    AlterPartition, BrokerRegistration, ConfigOp, ControllerDefaults, ElectLeaders, ElectionType,
    FORMAT_FEATURE, Feature, FeatureUpdate, FormatLevel, Inventory, Notice, ReportLogs, Request,
    ResourceKind, TRANSACTION_FEATURE,
};

use super::ghost::{ME, level_of};
use super::of_brokers::{alive, defaults, epoch, process, with_brokers};
use super::of_operators::{
    acl, acls_about, alter, alter_users, asked, change, create, delete, grow, of_client, on,
    password, quota_of, set_for_topic,
};
use super::{Action, State};

/// A right request of each kind.
pub(super) fn each_kind(state: &State) -> Vec<Request> {
    let (broker, epoch) = (NodeId(1), epoch(state, 1));
    let set =
        |kind, resource, key| alter(change(kind, resource, key, ConfigOp::Set("50000".into())));
    let mut requests = vec![
        Request::RegisterBroker(process(1, 2)),
        Request::RegisterWithLogs(process(1, 2), Inventory::default()),
        Request::UnregisterBroker { broker },
        Request::AlterPartition(AlterPartition { broker, epoch, partitions: Vec::new() }),
        Request::ReportLogs(ReportLogs { broker, epoch, reports: Vec::new() }),
        Request::AllocateProducerIds { broker, epoch },
        Request::CreatePartitions { topics: vec![grow("a.b", 2, &[])], validate_only: true },
        Request::ElectLeaders(ElectLeaders { kind: ElectionType::Preferred, partitions: None }),
        Request::ReassignPartitions { partitions: Vec::new() },
        Request::DeleteAcls { filters: vec![acls_about(None)] },
        create(vec![on("a.b", &[])], true),
        delete(&["a.b"]),
        set(ResourceKind::Topic, "a.b", "retention.ms"),
        set(ResourceKind::Group, "g", CONSUMER_SESSION_TIMEOUT),
        update(&[(TRANSACTION_FEATURE, 1, true)]),
    ];
    if let Action::Ask(heartbeat) = alive(state, 1) {
        requests.push(heartbeat);
    }
    requests.extend(of_second_level());
    requests
}

/// After each of them, a release of the first level cannot run the cluster any more.
fn of_second_level() -> [Request; 5] {
    let readable = acl(ResourceType::Topic, "t", Operation::Read, Permission::Allow);
    [
        create(vec![on(OFFSETS_TOPIC, &[])], false),
        create(vec![on("t", &[]), on(TRANSACTIONS_TOPIC, &[])], false),
        Request::CreateAcls { acls: vec![readable] },
        Request::AlterQuotas { changes: vec![quota_of("ann")], validate_only: false },
        alter_users(["bob", "ann", "bob"].map(|it| password(it, Some(4_096), 0)).into()),
    ]
}

pub(super) fn update(updates: &[(&str, i16, bool)]) -> Request {
    let one = |&(name, level, is_downgrade): &(&str, _, _)| FeatureUpdate {
        name: name.into(),
        level,
        is_downgrade,
    };
    Request::UpdateFeatures { updates: updates.iter().map(one).collect(), validate_only: false }
}

fn linked(node: NodeId, newest: FormatLevel) -> Action {
    Action::Notify(Notice::Linked { node, newest })
}

/// A release without levels has begun the cluster, and all nodes now run the newest one.
pub(super) fn upgraded() -> State {
    let state = with_brokers(State::fresh(defaults(), FormatLevel::UNRECORDED), &[1, 2]);
    state.after([ME, NodeId(1), NodeId(2), NodeId(3)].map(|it| linked(it, FormatLevel::NEWEST)))
}

/// The level is raised and used, while broker 3 stops or is rolled back, and a node of the first level appears.
pub(super) fn upgrades(_: &State) -> Vec<Action> {
    let mut requests = Vec::from(of_second_level());
    let levels = [FormatLevel::FEATURES, FormatLevel::REPAIRS];
    requests.extend(levels.map(|it| update(&[(FORMAT_FEATURE, it.0, false)])));
    let newest = FormatLevel::NEWEST.0;
    requests.push(update(&[(TRANSACTION_FEATURE, 1, true), (FORMAT_FEATURE, newest, false)]));
    let features = Feature::registered(FormatLevel::FEATURES);
    requests.push(Request::RegisterBroker(BrokerRegistration { features, ..process(3, 2) }));
    let stopped = Action::Notify(Notice::Unlinked { node: NodeId(3), is_member: true });
    asked(requests).into_iter().chain([stopped, linked(NodeId(7), FormatLevel::TOPICS)]).collect()
}

/// Each request that the first level lacks.
pub(super) fn newer_requests(state: &State) -> Vec<Action> {
    let mut requests = each_kind(state);
    requests.retain(|it| level_of(it) > FormatLevel::TOPICS);
    let mut actions = asked(requests.clone());
    if state.steps == 0 {
        requests.extend(each_kind(state).into_iter().map(|it| of_client(it, true)));
        actions.extend(requests.into_iter().map(Action::AskOlder));
    }
    actions
}

/// No default is Kafka's.
pub(super) fn with_other_defaults() -> State {
    let defaults = ControllerDefaults {
        num_partitions: 2,
        default_replication_factor: 2,
        min_insync_replicas: 3,
        unclean_leader_election: true,
        auto_leader_rebalance: false,
        delete_topics: false,
        legacy_clients: true,
    };
    // At this level an unclean election does not wait for reports.
    with_brokers(State::fresh(defaults, FormatLevel::FEATURES), &[1, 2])
}

/// Requests that leave their choices to the defaults.
pub(super) fn by_default(state: &State) -> Vec<Action> {
    let more =
        Request::CreatePartitions { topics: vec![grow("a.b", 2, &[])], validate_only: false };
    let mut actions = asked(vec![create(vec![on("t", &[])], false), delete(&["a.b"]), more]);
    actions.extend([set_for_topic(UNCLEAN_LEADER_ELECTION, "false"), alive(state, 2)]);
    actions.push(Action::Ask(Request::RegisterBroker(process(2, 2))));
    actions
}
