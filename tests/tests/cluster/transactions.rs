//! Transactions that hold consumers back, as administrators find and end them.

use std::net::SocketAddr;
use std::time::UNIX_EPOCH;

use kraft_tests::eventually;
use kraft_tests::local::Local;
use kraft_tests::producer::{Producer, transactional_batch};
use kraft_tests::wire::{Connection, produce_request, produced, topic_name};
use proto_kafka::messages::{
    AddPartitionsToTxnRequest, DescribeTransactionsRequest, EndTxnRequest, FindCoordinatorRequest,
    InitProducerIdRequest, ListOffsetsRequest, ProducerId, TransactionalId, WriteTxnMarkersRequest,
};
use proto_kafka::protocol::StrBytes;

const CONCURRENT_TRANSACTIONS: i16 = 51;
const COORDINATOR_NOT_AVAILABLE: i16 = 15;
const INVALID_PRODUCER_EPOCH: i16 = 47;
const NOT_ENOUGH_REPLICAS: i16 = 19;
const UNKNOWN_PRODUCER_ID: i16 = 59;
const UNKNOWN_TOPIC_OR_PARTITION: i16 = 3;

fn id(name: &str) -> TransactionalId {
    TransactionalId(StrBytes::from_string(name.to_owned()))
}

/// One broker, so that it leads and coordinates everything.
fn with_topic() -> (Local, Connection) {
    let local = Local::up(&["--combined", "1", "--topic", "t"]);
    let address = local.first_broker();
    (local, Connection::open(address).expect("it accepts clients"))
}

fn own(connection: &mut Connection, name: &str) -> Producer {
    let find =
        FindCoordinatorRequest::default().with_key_type(1).with_coordinator_keys(vec![id(name).0]);
    let init = InitProducerIdRequest::default()
        .with_transactional_id(Some(id(name)))
        .with_transaction_timeout_ms(60_000);
    eventually("the coordinator answers", || {
        connection.call(4, &find).expect("a response");
        let owned = connection.call(4, &init).expect("a response");
        let (id, epoch) = (owned.producer_id.0, owned.producer_epoch);
        (owned.error_code == 0).then_some(Producer { id, epoch, sequence: 0 })
    })
}

/// Returns the error of a Produce request in this version.
fn write(connection: &mut Connection, name: &str, producer: Producer, version: i16) -> i16 {
    let batch = transactional_batch(&[b"x"], producer);
    let request = produce_request("t", 0, -1, batch).with_transactional_id(Some(id(name)));
    produced(&connection.call(version, &request).expect("a response")).expect("one").0
}

/// Writes a record in a transaction that the producer leaves open.
pub fn open(connection: &mut Connection, name: &str) -> Producer {
    let producer = own(connection, name);
    assert_eq!(write(connection, name, producer, 12), 0);
    producer
}

#[test]
fn a_hanging_transaction_is_found_and_aborted_by_hand() {
    let (local, mut connection) = with_topic();
    let producer = open(&mut connection, "writer");
    let listed = local.json(&["transactions", "list"]);
    assert_eq!(listed[0]["transactional_id"], "writer", "{listed}");
    let described = local.json(&["transactions", "describe", "writer"])[0]["written"][0].clone();
    assert_eq!((&described["start_offset"], &described["held_back"]), (&0.into(), &1.into()));
    let find = ["transactions", "find-hanging", "t/0", "--max-transaction-timeout", "0s"];
    assert_eq!(local.json(&find), serde_json::json!([]), "the coordinator will end it");
    let abort = ["transactions", "abort", "t/0", "--start-offset", "0"];
    let (_, refusal) = local.failure(&abort);
    assert!(refusal.contains("its coordinator knows it as 'writer'"), "{refusal}");

    // Nothing else makes a healthy coordinator forget a transaction.
    local.run(&["topics", "delete", "__transaction_state"]);
    let hanging = eventually("the transaction has no coordinator any more", || {
        local.json(&find).as_array().and_then(|found| found.first().cloned())
    });
    assert_eq!(
        (&hanging["producer_id"], &hanging["start_offset"]),
        (&producer.id.into(), &0.into())
    );
    let (_, elsewhere) = local.failure(&["transactions", "abort", "t/0", "--start-offset", "7"]);
    assert!(elsewhere.contains("begin at [0]"), "{elsewhere}");
    local.run(&abort);
    assert_eq!(local.json(&find), serde_json::json!([]));
    let read = [
        "consume",
        "t",
        "--from-beginning",
        "--exit-at-end",
        "--isolation-level",
        "read_committed",
    ];
    assert_eq!(String::from_utf8_lossy(&local.run(&read)), "", "the record is aborted");
}

#[test]
fn kafkas_tool_prints_transactions_in_kafkas_columns() {
    let (local, mut connection) = with_topic();
    let producer = open(&mut connection, "writer");
    let rows = |arguments: &str| -> Vec<Vec<String>> {
        let arguments: Vec<&str> = arguments.split(' ').collect();
        let text = String::from_utf8(local.run(&arguments)).expect("text");
        let cells = |line: &str| line.split('\t').map(|cell| cell.trim().to_owned()).collect();
        text.lines().map(cells).collect()
    };
    let number = producer.id.to_string();
    let listed = rows("kafka-transactions list");
    assert_eq!(
        listed[0][..4],
        ["TransactionalId", "Coordinator", "ProducerId", "TransactionState"]
    );
    assert_eq!(listed[1][..4], ["writer", "1", &number, "Ongoing"]);
    let described = rows("kafka-transactions describe --transactional-id writer");
    assert_eq!((&*described[0][8], &*described[1][8]), ("TopicPartitions", "t-0"));
    let producers = rows("kafka-transactions describe-producers --topic t --partition 0");
    assert_eq!(producers[1][..4], [&number, "0", "-1", "0"]);
    assert_eq!(rows("kafka-transactions find-hanging --broker-id 1").len(), 1, "only the columns");
}

/// An administrator's marker for these partitions of the topic. Returns their error codes.
fn abort_by_hand(
    connection: &mut Connection,
    producer: Producer,
    coordinator_epoch: i32,
    partitions: Vec<i32>,
) -> Vec<i16> {
    use proto_kafka::messages::write_txn_markers_request::{
        WritableTxnMarker, WritableTxnMarkerTopic,
    };
    let topic = WritableTxnMarkerTopic::default()
        .with_name(topic_name("t"))
        .with_partition_indexes(partitions);
    let marker = WritableTxnMarker::default()
        .with_producer_id(ProducerId(producer.id))
        .with_producer_epoch(producer.epoch)
        .with_coordinator_epoch(coordinator_epoch)
        .with_topics(vec![topic]);
    let request = WriteTxnMarkersRequest::default().with_markers(vec![marker]);
    let response = connection.call(1, &request).expect("a response");
    response.markers[0].topics[0].partitions.iter().map(|it| it.error_code).collect()
}

#[test]
fn markers_by_hand_need_a_hanging_transaction_and_a_fitting_epoch() {
    let (local, mut connection) = with_topic();
    let producer = open(&mut connection, "writer");
    let mut write = |epoch, partitions| {
        abort_by_hand(&mut connection, Producer { epoch, ..producer }, 0, partitions)
    };
    assert_eq!(write(producer.epoch, vec![0]), [CONCURRENT_TRANSACTIONS], "it has a coordinator");
    local.run(&["topics", "delete", "__transaction_state"]);
    assert_eq!(write(producer.epoch + 1, vec![0, 9]), [0, UNKNOWN_TOPIC_OR_PARTITION]);
    assert_eq!(write(producer.epoch, vec![0]), [INVALID_PRODUCER_EPOCH], "it is fenced");
}

#[test]
fn a_marker_by_hand_needs_the_controller() {
    let local = Local::up(&["--controllers", "1", "--brokers", "1", "--topic", "t"]);
    let mut connection = Connection::open(local.first_broker()).expect("it accepts clients");
    let producer = own(&mut connection, "writer");
    let mut abort = || abort_by_hand(&mut connection, producer, 0, vec![0]);
    eventually("all coordinators answer", || (abort() == [0]).then_some(()));
    local.run(&["pause", "1"]);
    assert_eq!(abort(), [COORDINATOR_NOT_AVAILABLE], "the coordinators may have been replaced");
}

/// A producer of transaction version 1, request by request.
struct OlderProducer {
    connection: Connection,
    producer: Producer,
}

impl OlderProducer {
    fn new(address: SocketAddr) -> OlderProducer {
        let mut connection = Connection::open(address).expect("it accepts clients");
        OlderProducer { producer: own(&mut connection, "writer"), connection }
    }

    fn begin(&mut self) {
        use proto_kafka::messages::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
        let topic =
            AddPartitionsToTxnTopic::default().with_name(topic_name("t")).with_partitions(vec![0]);
        let add = AddPartitionsToTxnRequest::default()
            .with_v3_and_below_transactional_id(id("writer"))
            .with_v3_and_below_producer_id(ProducerId(self.producer.id))
            .with_v3_and_below_producer_epoch(self.producer.epoch)
            .with_v3_and_below_topics(vec![topic]);
        eventually("the partition is added", || {
            let added = self.connection.call(3, &add).expect("a response");
            let result = &added.results_by_topic_v3_and_below[0].results_by_partition[0];
            (result.partition_error_code == 0).then_some(())
        });
    }

    /// Returns the error code and the offset.
    fn write(&mut self, sequence: i32, value: &[u8]) -> (i16, i64) {
        let batch = transactional_batch(&[value], Producer { sequence, ..self.producer });
        let request = produce_request("t", 0, -1, batch).with_transactional_id(Some(id("writer")));
        produced(&self.connection.call(9, &request).expect("a response")).expect("one")
    }

    fn end(&mut self, commits: bool) {
        let end = EndTxnRequest::default()
            .with_transactional_id(id("writer"))
            .with_producer_id(ProducerId(self.producer.id))
            .with_producer_epoch(self.producer.epoch)
            .with_committed(commits);
        assert_eq!(self.connection.call(3, &end).expect("a response").error_code, 0);
    }
}

/// The evidence of the report's finding about reused sequence numbers.
fn reused_sequence(local: &Local) -> String {
    eventually("the report has the finding", || {
        let report = local.json(&["report"]);
        let findings = report["findings"].as_array()?;
        let finding = findings.iter().find(|it| it["kind"] == "reused-sequence")?;
        Some(finding["evidence"].as_str()?.to_owned())
    })
}

#[test]
fn an_aborted_batch_stands_for_no_later_one() {
    let local = Local::up(&["--combined", "1", "--topic", "t", "--report"]);
    let mut producer = OlderProducer::new(local.first_broker());
    producer.begin();
    assert_eq!(producer.write(0, b"order 1"), (0, 0));
    producer.end(false);
    producer.begin();
    assert_eq!(producer.write(0, b"order 1").0, UNKNOWN_PRODUCER_ID);
    let retried = [producer.write(1, b"order 2"), producer.write(1, b"order 2")];
    assert_eq!(retried, [(0, 2); 2], "within a transaction a retry is a duplicate");
    let evidence = reused_sequence(&local);
    assert!(evidence.starts_with("t/0 refused them after the abort at offset 1"), "{evidence}");
}

#[test]
fn the_report_finds_an_aborted_batch_in_the_next_transaction() {
    let local = Local::up(&["--combined", "1", "--topic", "t", "--report"]);
    let mut producer = OlderProducer::new(local.first_broker());
    producer.begin();
    producer.end(false);
    producer.begin();
    assert_eq!([producer.write(0, b"aborted"), producer.write(0, b"wanted")], [(0, 1); 2]);
    let evidence = reused_sequence(&local);
    assert!(evidence.starts_with("t/0 acknowledged them with offset 1"), "{evidence}");
}

#[test]
fn no_coordinator_is_asked_that_is_older_than_the_last_marker() {
    let (local, mut connection) = with_topic();
    let mut older = OlderProducer::new(local.first_broker());
    // To this broker it is the marker of a successor whose election it has missed.
    eventually("all coordinators answer", || {
        (abort_by_hand(&mut connection, older.producer, 1, vec![0]) == [0]).then_some(())
    });
    older.begin();
    assert_eq!(older.write(0, b"x").0, NOT_ENOUGH_REPLICAS);
}

#[test]
fn an_older_producer_continues_in_a_partition_that_does_not_know_it() {
    let (local, _) = with_topic();
    let mut producer = OlderProducer::new(local.first_broker());
    producer.begin();
    let mut send = |sequence| producer.write(sequence, b"x").0;
    assert_eq!([send(41), send(40), send(41)], [NOT_ENOUGH_REPLICAS; 3]);
    assert_eq!([send(40), send(41)], [0, 0]);
}

#[test]
fn the_time_of_a_transaction_does_not_run_before_it_begins() {
    let (_local, mut connection) = with_topic();
    let producer = own(&mut connection, "writer");
    let now = || UNIX_EPOCH.elapsed().expect("it is after 1970").as_millis() as i64;
    let owned = now();
    let before = eventually("the clock moves", || Some(now()).filter(|&now| now > owned));
    assert_eq!(write(&mut connection, "writer", producer, 12), 0);
    let describe =
        DescribeTransactionsRequest::default().with_transactional_ids(vec![id("writer")]);
    let described = connection.call(0, &describe).expect("a response");
    let started = described.transaction_states[0].transaction_start_time_ms;
    assert!(started >= before, "it began {} ms early", before - started);
}

#[test]
fn consumers_of_committed_records_find_no_open_transaction_by_time() {
    use proto_kafka::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
    const LARGEST_TIMESTAMP: i64 = -3;
    let (_local, mut connection) = with_topic();
    open(&mut connection, "writer");
    let mut found = |isolation_level| {
        [0, LARGEST_TIMESTAMP].map(|timestamp| {
            let partition = ListOffsetsPartition::default().with_timestamp(timestamp);
            let topic = ListOffsetsTopic::default()
                .with_name(topic_name("t"))
                .with_partitions(vec![partition]);
            let request = ListOffsetsRequest::default()
                .with_isolation_level(isolation_level)
                .with_topics(vec![topic]);
            connection.call(7, &request).expect("a response").topics[0].partitions[0].offset
        })
    };
    assert_eq!([found(0), found(1)], [[0, 0], [-1, -1]]);
}
