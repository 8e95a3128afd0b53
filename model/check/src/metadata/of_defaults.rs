//! A right request of each kind, and a cluster with other defaults.

use kraft_model::NodeId;
use kraft_model::access::{Operation, Permission, ResourceType};
use kraft_model::coordinator::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use kraft_model::metadata::config::{CONSUMER_SESSION_TIMEOUT, UNCLEAN_LEADER_ELECTION};
use kraft_model::metadata::{
    AlterPartition, ConfigOp, ControllerDefaults, ElectLeaders, ElectionType, FeatureUpdate,
    Inventory, ReportLogs, Request, ResourceKind, TRANSACTION_FEATURE,
};

use super::of_brokers::{alive, epoch, process, with_brokers};
use super::of_operators::{
    acl, acls_about, alter, alter_users, asked, change, create, delete, grow, on, password,
    quota_of, set_for_topic,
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
    let readable = acl(ResourceType::Topic, "t", Operation::Read, Permission::Allow);
    requests.extend([
        create(vec![on(OFFSETS_TOPIC, &[])], false),
        create(vec![on("t", &[]), on(TRANSACTIONS_TOPIC, &[])], false),
        Request::CreateAcls { acls: vec![readable] },
        Request::AlterQuotas { changes: vec![quota_of("ann")], validate_only: false },
        alter_users(["bob", "ann", "bob"].map(|it| password(it, Some(4_096), 0)).into()),
    ]);
    requests
}

pub(super) fn update(updates: &[(&str, i16, bool)]) -> Request {
    let one = |&(name, level, is_downgrade): &(&str, _, _)| FeatureUpdate {
        name: name.into(),
        level,
        is_downgrade,
    };
    Request::UpdateFeatures { updates: updates.iter().map(one).collect(), validate_only: false }
}

/// No default is Kafka's.
pub(super) fn with_other_defaults() -> State {
    let defaults = ControllerDefaults {
        num_partitions: 2,
        default_replication_factor: Some(2),
        raises_min_isr: false,
        min_insync_replicas: 3,
        unclean_leader_election: true,
        auto_leader_rebalance: false,
        delete_topics: false,
        legacy_clients: true,
    };
    with_brokers(State::fresh(defaults), &[1, 2])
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
