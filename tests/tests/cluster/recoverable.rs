//! A client can go on after each answer of a broker, also if it keeps its connection and only repeats its request.

use std::io;

use kraft_model::ErrorCode;
use kraft_tests::eventually;
use kraft_tests::local::Local;
use kraft_tests::wire::{self, Connection, topic_name};
use proto_kafka::messages::fetch_request::{FetchPartition, FetchTopic};
use proto_kafka::messages::join_group_request::JoinGroupRequestProtocol;
use proto_kafka::messages::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use proto_kafka::messages::{
    ConsumerGroupHeartbeatRequest, FetchRequest, FindCoordinatorRequest, GroupId, JoinGroupRequest,
    MetadataRequest, OffsetCommitRequest,
};

fn one_broker() -> Local {
    let shape = ["--combined", "1", "--topic", "t", "--set", "offsets.topic.num.partitions=1"];
    Local::plaintext(&shape, "the test needs the broker's own connections")
}

/// A connection that the broker has accepted before all later ones.
fn connect(kafka: &Local) -> Connection {
    let mut connection = Connection::open(kafka.first_broker()).expect("it accepts clients");
    let find = FindCoordinatorRequest::default().with_key("g".into());
    eventually("there is a coordinator", || {
        (connection.call(3, &find).expect("a response").error_code == 0).then_some(())
    });
    connection
}

/// Returns the error code and the member's epoch.
fn heartbeat(connection: &mut Connection, epoch: i32) -> io::Result<(i16, i32)> {
    let request = ConsumerGroupHeartbeatRequest::default()
        .with_group_id(GroupId("g".into()))
        .with_member_id("member".into())
        .with_member_epoch(epoch)
        .with_rebalance_timeout_ms(60_000)
        .with_subscribed_topic_names(Some(vec![topic_name("t")]))
        .with_topic_partitions(Some(Vec::new()));
    connection.call(1, &request).map(|response| (response.error_code, response.member_epoch))
}

/// Returns the member's epoch.
fn join(connection: &mut Connection) -> i32 {
    eventually("the member joins", || {
        let (code, epoch) = heartbeat(connection, 0).expect("a response");
        (code == 0).then_some(epoch)
    })
}

#[test]
fn the_successor_of_a_static_member_joins_on_an_older_connection() {
    let kafka = one_broker();
    let (mut successor, mut predecessor) = (connect(&kafka), connect(&kafka));
    let request = JoinGroupRequest::default()
        .with_group_id(GroupId("g".into()))
        .with_session_timeout_ms(45_000)
        .with_rebalance_timeout_ms(45_000)
        .with_group_instance_id(Some("instance".into()))
        .with_protocol_type("test".into())
        .with_protocols(vec![JoinGroupRequestProtocol::default().with_name("range".into())]);
    let join =
        |connection: &mut Connection| connection.call(5, &request).expect("a response").error_code;
    eventually("the predecessor joins", || (join(&mut predecessor) == 0).then_some(()));
    drop(predecessor);
    assert_eq!([join(&mut successor), join(&mut successor)], [ErrorCode::NotCoordinator.code(), 0]);
}

#[test]
fn heartbeats_that_go_on_on_an_older_connection_end_it() {
    let kafka = one_broker();
    let (mut older, mut later) = (connect(&kafka), connect(&kafka));
    let epoch = join(&mut later);
    assert_eq!(
        heartbeat(&mut older, epoch).expect("a response").0,
        ErrorCode::NotCoordinator.code()
    );
    let closed = heartbeat(&mut older, epoch).expect_err("it would be refused for ever");
    assert_eq!(closed.kind(), io::ErrorKind::UnexpectedEof);
    assert_eq!(heartbeat(&mut connect(&kafka), epoch).expect("a response"), (0, epoch));
}

#[test]
fn commits_of_a_lower_offset_that_go_on_on_an_older_connection_end_it() {
    let kafka = one_broker();
    let (mut older, mut later) = (connect(&kafka), connect(&kafka));
    let epoch = join(&mut later);
    let commit = |connection: &mut Connection, offset| {
        let partition = OffsetCommitRequestPartition::default().with_committed_offset(offset);
        let topic = OffsetCommitRequestTopic::default().with_name(topic_name("t"));
        let request = OffsetCommitRequest::default()
            .with_group_id(GroupId("g".into()))
            .with_member_id("member".into())
            .with_generation_id_or_member_epoch(epoch)
            .with_topics(vec![topic.with_partitions(vec![partition])]);
        connection.call(9, &request).map(|response| response.topics[0].partitions[0].error_code)
    };
    assert_eq!(commit(&mut later, 7).ok(), Some(0));
    assert_eq!(commit(&mut older, 3).ok(), Some(ErrorCode::RebalanceInProgress.code()));
    let closed = commit(&mut older, 3).expect_err("it would be refused for ever");
    assert_eq!(closed.kind(), io::ErrorKind::UnexpectedEof);
    assert_eq!(commit(&mut connect(&kafka), 3).ok(), Some(0));
}

#[test]
fn the_last_broker_lists_itself_until_it_has_stopped() {
    let kafka = one_broker();
    let request = MetadataRequest::default().with_topics(Some(Vec::new()));
    let mut connection = Connection::open(kafka.first_broker()).expect("it accepts clients");
    connection.call(1, &request).expect("a response");
    let fewest = std::thread::scope(|scope| {
        let responses = std::iter::from_fn(|| connection.call(1, &request).ok());
        scope.spawn(|| kafka.run(&["restart", "1"]));
        responses.map(|response| response.brokers.len()).min()
    });
    assert_eq!(fewest, Some(1));
}

#[test]
fn a_fetch_gets_its_minimum_after_a_smaller_one_at_the_same_offset() {
    const RECORD: usize = 300_000;
    let kafka = one_broker();
    let line = format!("{}\n", "x".repeat(RECORD));
    kafka.feed(&["produce", "t"], line.repeat(12).as_bytes());
    let mut connection = Connection::open(kafka.first_broker()).expect("it accepts clients");
    let (_, _, first) =
        wire::fetch_at_most(&mut connection, "t", 0, 0, 310_000).expect("a response");
    assert!(first.len() < 10 * RECORD, "{}", first.len());
    let partition = FetchPartition::default().with_partition_max_bytes(10_000_000);
    let topic = FetchTopic::default().with_topic(topic_name("t")).with_partitions(vec![partition]);
    let request = FetchRequest::default()
        .with_max_wait_ms(2_000)
        .with_min_bytes(3_000_000)
        .with_max_bytes(10_000_000)
        .with_topics(vec![topic]);
    let response = connection.call(11, &request).expect("a response");
    let records = response.responses[0].partitions[0].records.clone().unwrap_or_default();
    assert_eq!(records.len() / RECORD, 12);
}
