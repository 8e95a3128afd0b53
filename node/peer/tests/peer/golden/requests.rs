//! Golden files of the requests to the active controller, its responses, and the handshake. Enums
//! and fields are encoded by position, so reordering them would change the format for other
//! releases.

use kraft_model::access::{
    Acl, AclFilter, Client, Entry, Operation, Pattern, PatternFilter, PatternType, Permission,
    Principal, ResourceType,
};
use kraft_model::inline::Nodes;
use kraft_model::metadata::{
    AlterPartition, AlterUsers, BrokerHeartbeat, BrokerRegistration, ConfigChange, ConfigOp,
    CreatePartitions, ElectLeaders, ElectionType, Endpoint, FeatureUpdate, Finding, HeartbeatReply,
    Inventory, IsrProposal, LogReport, LogSize, NewTopic, OfClient, ReassignPartition, Refusal,
    ReportLogs, ReportSpace, Request, ResourceKind, Response, ScramCredential, ScramMechanism,
    SecurityProtocol, TopicCreated, TopicRef, UserChange,
};
use kraft_model::quota::{Entity, Name, QuotaChange, QuotaKind};
use kraft_model::raft::CommitPoint;
use kraft_model::{
    BrokerEpoch, ClusterId, DirectoryId, EpochEnd, ErrorCode, Incarnation, LeaderEpoch, NodeId,
    Offset, PartitionEpoch, Secret, TopicId, TopicPartition,
};
use kraft_peer::{Hello, LoginMessage, Message, cbor, decode_frame, encode_message};

use super::file::golden;

const ID: TopicPartition = TopicPartition { topic: TopicId(0xa1b2), partition: 3 };
const BROKER: NodeId = NodeId(1001);
const EPOCH: BrokerEpoch = BrokerEpoch(40);
pub const COMMIT_POINT: CommitPoint =
    CommitPoint { base: Offset(512), epoch: kraft_model::Epoch(3), checksum: 0xc0ff_ee00 };

fn nodes(ids: &[i32]) -> Nodes {
    ids.iter().map(|&id| NodeId(id)).collect()
}

fn name() -> String {
    "orders".to_owned()
}

fn requests() -> Vec<(&'static str, Request)> {
    let registration = BrokerRegistration {
        cluster: ClusterId(77),
        broker: BROKER,
        incarnation: Incarnation(5),
        endpoints: vec![Endpoint {
            listener: "PLAINTEXT".to_owned(),
            host: "localhost".to_owned(),
            port: 9092,
            protocol: SecurityProtocol::Plaintext,
        }],
        features: vec![("metadata.version".to_owned(), 1, 25)],
        rack: None,
        directories: vec![DirectoryId(6)],
        previous_epoch: BrokerEpoch::NONE,
        damaged: false,
    };
    let topic = NewTopic {
        name: name(),
        partitions: Some(3),
        replication_factor: None,
        assignments: vec![vec![NodeId(1), BROKER]],
        configs: vec![("retention.ms".to_owned(), "5".to_owned())],
    };
    let ops = vec![
        ("a".to_owned(), ConfigOp::Set("1".to_owned())),
        ("b".to_owned(), ConfigOp::Delete),
        ("c".to_owned(), ConfigOp::Append("x".to_owned())),
        ("d".to_owned(), ConfigOp::Subtract("y".to_owned())),
    ];
    let change = ConfigChange { kind: ResourceKind::Broker, resource: name(), ops, replace: false };
    let altered = IsrProposal {
        id: ID,
        leader_epoch: LeaderEpoch(2),
        partition_epoch: PartitionEpoch(7),
        isr: nodes(&[1, 1001]),
        isr_epochs: [BrokerEpoch(30), EPOCH].into_iter().collect(),
        recovering: false,
    };
    let heartbeat = BrokerHeartbeat {
        broker: BROKER,
        epoch: EPOCH,
        metadata_offset: Offset(41),
        want_fence: false,
        want_shutdown: true,
    };
    let more = CreatePartitions { topic: name(), total: 5, assignments: Vec::new() };
    let elect = ElectLeaders { kind: ElectionType::Unclean, partitions: Some(vec![ID]) };
    let move_to = ReassignPartition { id: ID, replicas: Some(nodes(&[1, 2])) };
    let cancel = ReassignPartition { id: ID, replicas: None };
    let alter = AlterPartition { broker: BROKER, epoch: EPOCH, partitions: vec![altered] };
    let named = TopicRef::Name(name());
    let credential = ScramCredential {
        salt: b"salt".to_vec(),
        iterations: 4096,
        stored_key: Secret::new("stored"),
        server_key: Secret::new("server"),
    };
    let changes = [(ScramMechanism::Sha256, None), (ScramMechanism::Sha512, Some(credential))];
    let changes = changes.map(|(mechanism, credential)| {
        let user = "alice".to_owned();
        UserChange { user, mechanism, credential }
    });
    let (changes, salt_secret) = (changes.to_vec(), Secret::new("random"));
    let filter = AclFilter {
        resource: Some(ResourceType::Topic),
        pattern: PatternFilter::Match,
        name: Some(name()),
        principal: None,
        host: None,
        operation: Some(Operation::Read),
        permission: None,
    };
    let client = Client { principal: Principal::user("ann"), host: "10.0.0.1".to_owned() };
    let request = Request::UnregisterBroker { broker: BROKER };
    let of_client = OfClient { client, allow_without_acl: true, request };
    vec![
        ("register-broker", Request::RegisterBroker(registration.clone())),
        ("heartbeat", Request::Heartbeat(heartbeat)),
        ("unregister-broker", Request::UnregisterBroker { broker: BROKER }),
        ("create-topics", Request::CreateTopics { topics: vec![topic], validate_only: true }),
        ("delete-topics", Request::DeleteTopics { topics: vec![named, TopicRef::Id(ID.topic)] }),
        (
            "create-partitions",
            Request::CreatePartitions { topics: vec![more], validate_only: false },
        ),
        ("alter-configs", Request::AlterConfigs { changes: vec![change], validate_only: false }),
        ("alter-partition", Request::AlterPartition(alter)),
        ("elect-leaders", Request::ElectLeaders(elect)),
        ("reassign", Request::ReassignPartitions { partitions: vec![move_to, cancel] }),
        ("allocate-producer-ids", Request::AllocateProducerIds { broker: BROKER, epoch: EPOCH }),
        ("alter-users", Request::AlterUsers(AlterUsers { changes, salt_secret })),
        ("create-acls", Request::CreateAcls { acls: vec![acl()] }),
        ("delete-acls", Request::DeleteAcls { filters: vec![filter] }),
        ("alter-quotas", Request::AlterQuotas { changes: vec![quota()], validate_only: true }),
        (
            "update-features",
            Request::UpdateFeatures { updates: vec![lower()], validate_only: true },
        ),
        (
            "register-with-logs",
            Request::RegisterWithLogs(registration.clone(), Inventory::new([ID], Offset(9))),
        ),
        (
            "report-logs",
            Request::ReportLogs(ReportLogs { broker: BROKER, epoch: EPOCH, reports: reports() }),
        ),
        (
            "alter-group-configs",
            Request::AlterConfigs { changes: of_group(), validate_only: false },
        ),
        ("report-space", Request::ReportSpace(space())),
        ("of-client", Request::OfClient(Box::new(of_client))),
    ]
}

fn of_group() -> Vec<ConfigChange> {
    let change = |kind| ConfigChange { kind, resource: name(), ops: Vec::new(), replace: true };
    [ResourceKind::Group, ResourceKind::ClientMetrics].map(change).into()
}

fn space() -> ReportSpace {
    let logs = vec![LogSize { id: ID, bytes: 5_000, is_in_fullest_dir: true }];
    ReportSpace { broker: BROKER, epoch: EPOCH, metadata_offset: Offset(9), room: -70, logs }
}

fn reports() -> Vec<LogReport> {
    let findings = [
        Finding::Ends(EpochEnd { epoch: 2, end: Offset(70) }),
        Finding::Lacks { holder: BROKER, epoch: EPOCH },
        Finding::Damaged,
        Finding::Offline,
        Finding::Full,
    ];
    findings.map(|finding| LogReport { id: ID, leader_epoch: LeaderEpoch(4), finding }).into()
}

fn lower() -> FeatureUpdate {
    FeatureUpdate { name: "transaction.version".to_owned(), level: 1, is_downgrade: true }
}

fn quota() -> QuotaChange {
    let entity = Entity { ip: Some(Name::Default), ..Entity::default() };
    QuotaChange { entity, rates: QuotaKind::ALL.map(|kind| (kind, None)).to_vec() }
}

fn acl() -> Acl {
    Acl {
        on: Pattern { resource: ResourceType::Topic, pattern: PatternType::Literal, name: name() },
        entry: Entry {
            principal: Principal::user("ann"),
            host: "*".to_owned(),
            operation: Operation::All,
            permission: Permission::Deny,
        },
    }
}

fn responses() -> Vec<(&'static str, Response)> {
    let refusal = || Refusal::new(ErrorCode::InvalidRequest, "because");
    let reply = HeartbeatReply { is_caught_up: true, fenced: false, should_shut_down: true };
    let created = TopicCreated {
        id: ID.topic,
        partitions: 3,
        replication_factor: 2,
        configs: vec![("retention.ms".to_owned(), "5".to_owned())],
    };
    let altered = Err(ErrorCode::IneligibleReplica);
    let deleted = vec![
        (TopicRef::Name(name()), Ok((ID.topic, name()))),
        (TopicRef::Id(ID.topic), Err(refusal())),
    ];
    let configs = vec![
        (ResourceKind::Topic, name(), Ok(())),
        (ResourceKind::Broker, "1".to_owned(), Err(refusal())),
    ];
    let elected = vec![(ID, Ok(())), (ID, Err(ErrorCode::ElectionNotNeeded))];
    vec![
        ("register-broker", Response::RegisterBroker(Ok(EPOCH))),
        ("heartbeat", Response::Heartbeat(Ok(reply))),
        ("heartbeat-refused", Response::Heartbeat(Err(refusal()))),
        ("unregister-broker", Response::UnregisterBroker(Ok(()))),
        ("create-topics", Response::CreateTopics(vec![(name(), Ok(created))])),
        ("delete-topics", Response::DeleteTopics(deleted)),
        ("create-partitions", Response::CreatePartitions(vec![(name(), Ok(()))])),
        ("alter-configs", Response::AlterConfigs(configs)),
        ("alter-partition", Response::AlterPartition(Ok(vec![(ID, altered)]))),
        ("elect-leaders", Response::ElectLeaders(elected)),
        ("reassign", Response::ReassignPartitions(vec![(ID, Err(refusal()))])),
        ("allocate-producer-ids", Response::AllocateProducerIds(Ok(5000))),
        ("create-acls", Response::CreateAcls(vec![Ok(()), Err(refusal())])),
        ("delete-acls", Response::DeleteAcls(Ok(vec![vec![acl()], Vec::new()]))),
        ("alter-quotas", Response::AlterQuotas(vec![Ok(()), Err(refusal())])),
        ("denied", Response::Denied(ErrorCode::TopicAuthorizationFailed)),
        ("not-controller", Response::NotController { leader: Some(NodeId(3)) }),
        ("update-features", Response::UpdateFeatures(Err(refusal()))),
        ("report-space", Response::ReportSpace(Ok(()))),
        ("report-logs", Response::ReportLogs(Err(ErrorCode::StaleBrokerEpoch))),
        (
            "alter-group-configs",
            Response::AlterConfigs(vec![(ResourceKind::Group, name(), Ok(()))]),
        ),
        ("too-large", Response::TooLarge),
        (
            "alter-users",
            Response::AlterUsers(vec![
                ("alice".to_owned(), Ok(())),
                (String::new(), Err(refusal())),
            ]),
        ),
    ]
}

fn check(folder: &str, name: &str, message: Message) {
    let bytes = encode_message(message.clone()).expect("a message of ours");
    golden(folder, name, &bytes);
    assert_eq!(decode_frame(&bytes).expect(name), message, "{name}");
}

#[test]
fn the_encoding_of_controller_requests_has_not_changed() {
    for (name, request) in requests() {
        check("requests", name, Message::Controller { id: 6, request });
    }
}

#[test]
fn the_encoding_of_controller_responses_has_not_changed() {
    for (name, response) in responses() {
        check("responses", name, Message::ControllerReply { id: 6, response });
    }
}

#[test]
fn every_error_code_is_read_back() {
    for code in -1..200 {
        let Some(error) = ErrorCode::from_code(code) else { continue };
        let response = Response::AllocateProducerIds(Err(error));
        let message = Message::ControllerReply { id: 1, response };
        let bytes = encode_message(message.clone()).expect("a message of ours");
        assert_eq!(decode_frame(&bytes).expect("what was written"), message);
    }
}

#[test]
fn the_encoding_of_a_login_has_not_changed() {
    let login =
        LoginMessage { mechanism: "PLAIN".to_owned(), message: Secret::new("\0ann\0tulip") };
    let bytes = cbor::encode(&login).expect("plain types");
    golden("handshake", "login", &bytes);
    assert_eq!(cbor::decode::<LoginMessage>(&bytes).expect("what was written"), login);
}

#[test]
fn the_encoding_of_a_hello_has_not_changed() {
    let hello = Hello {
        cluster: ClusterId(77),
        node: BROKER,
        directory: DirectoryId(6),
        controller: false,
        broker: true,
        incarnation: Incarnation(5),
        versions: (1, 1),
        endpoint: ("localhost".to_owned(), 9092),
        probe: true,
        ticket: 7,
        received: 0,
        commit_point: None,
        settings: None,
    };
    let bytes = cbor::encode(&hello).expect("plain types");
    golden("handshake", "hello", &bytes);
    assert_eq!(cbor::decode::<Hello>(&bytes).expect("what was written"), hello);
    let hello = Hello { commit_point: Some(COMMIT_POINT), ..hello };
    let bytes = cbor::encode(&hello).expect("plain types");
    golden("handshake", "hello-with-commit-point", &bytes);
    assert_eq!(cbor::decode::<Hello>(&bytes).expect("what was written"), hello);
}
