//! A topic that validates follows the registry on every broker, and names the invalid records.

use kraft_tests::local::Local;
use kraft_tests::producer::{Producer, batch};
use kraft_tests::wire::{self, Connection};
use kraft_tests::{eventually, http};
use serde_json::{Value, json};

const INVALID_RECORD: i16 = 87;
const VALIDATES: &str = "--config=confluent.value.schema.validation=true";
/// Avro's string "a", and the double 0, each behind the id 1.
const STRING: &[u8] = &[0, 0, 0, 0, 1, 2, b'a'];
const DOUBLE: &[u8] = &[0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0];

struct Scene {
    local: Local,
    registry: String,
    /// The connection with an index goes to the leader of that partition of `t`.
    leaders: Vec<Connection>,
}

impl Scene {
    /// Each broker leads one partition, and has validated a string with the id 1.
    fn new(brokers: usize) -> Scene {
        let shape = ["--no-ui", "--controllers=1", &format!("--brokers={brokers}")];
        let local = Local::plaintext(&shape, "the test speaks plain HTTP");
        let url = local.json(&["status"])["schema_registry"].clone();
        let registry = url.as_str().expect("a URL").replace("http://", "");
        let partitions = format!("--partitions={brokers}");
        local.run(&["topics", "create", "t", &partitions, "--replication-factor=1", VALIDATES]);
        let (status, topic) = (local.json(&["status"]), local.json(&["topics", "describe", "t"]));
        let connect = |partition: usize| {
            let leader = topic[0]["partitions"][partition]["leader"].as_u64().expect("a leader");
            let address = status["bootstrap"][leader as usize - 2].as_str().expect("a broker");
            Connection::open(address.parse().expect("an address")).expect("it listens")
        };
        let mut scene = Scene { leaders: (0..brokers).map(connect).collect(), local, registry };
        scene.call("POST /subjects/t-value/versions", &json!({"schema": "\"string\""}));
        eventually("all accept it", || (scene.codes(STRING) == vec![0; brokers]).then_some(()));
        scene
    }

    #[track_caller]
    fn call(&self, request: &str, body: &Value) {
        let response =
            http::exchange(&self.registry, request, &body.to_string()).expect("it answers");
        assert_eq!(response.status, 200, "{request}: {}", response.body);
    }

    /// Sends the value to each partition.
    fn codes(&mut self, value: &[u8]) -> Vec<i16> {
        let produce = |(partition, leader): (i32, &mut Connection)| {
            let records = batch(&[value], Producer::NONE);
            wire::produce(leader, "t", partition, 1, records).expect("a response").0
        };
        (0..).zip(&mut self.leaders).map(produce).collect()
    }

    /// The indexes in the RecordErrors of a batch that must be refused.
    fn refused_records(&mut self, values: &[&[u8]]) -> Vec<i32> {
        let request = wire::produce_request("t", 0, 1, batch(values, Producer::NONE));
        let response = self.leaders[0].call(8, &request).expect("a response");
        let partition = &response.responses[0].partition_responses[0];
        assert_eq!(partition.error_code, INVALID_RECORD);
        partition.record_errors.iter().map(|error| error.batch_index).collect()
    }
}

#[test]
fn every_broker_forgets_a_deleted_schema_before_the_deletion_returns() {
    let mut scene = Scene::new(2);
    scene.call("DELETE /subjects/t-value", &Value::Null);
    assert_eq!(scene.codes(STRING), [0, 0], "a softly deleted schema keeps its id");
    scene.call("DELETE /subjects/t-value?permanent=true", &Value::Null);
    assert_eq!(scene.codes(STRING), [INVALID_RECORD; 2]);
}

#[test]
fn an_id_that_an_import_gives_to_another_schema_validates_with_that_one() {
    let mut scene = Scene::new(2);
    scene.local.run(&["schemas", "delete", "t-value", "--permanent"]);
    scene.call("PUT /mode/t-value", &json!({"mode": "IMPORT"}));
    let double = json!({"schema": "\"double\"", "id": 1, "version": 1});
    scene.call("POST /subjects/t-value/versions", &double);
    assert_eq!([scene.codes(DOUBLE), scene.codes(STRING)], [[0; 2], [INVALID_RECORD; 2]]);
}

#[test]
fn cached_schemas_go_on_validating_while_the_registry_does_not_answer() {
    let mut scene = Scene::new(2);
    let leader_of = |topic| {
        scene.local.json(&["topics", "describe", topic])[0]["partitions"][0]["leader"].as_u64()
    };
    // Broker 2 or 3 leads partition 0, and the other one gets the only replica of the registry.
    let other = (5 - leader_of("t").expect("a leader")).to_string();
    scene.local.run(&["partitions", "move", "_schemas", "--to", &other]);
    scene.local.run(&["pause", &other]);
    scene.leaders.truncate(1);
    assert_eq!([scene.codes(STRING), scene.codes(DOUBLE)], [[0], [INVALID_RECORD]]);
}

/// KIP-467.
#[test]
fn the_response_names_the_invalid_records_and_no_others() {
    let mut scene = Scene::new(1);
    assert_eq!(scene.refused_records(&[STRING, b"plain text", STRING]), [1]);
    assert_eq!(scene.refused_records(&[DOUBLE, STRING, &[0, 0, 0, 0, 9], STRING]), [0, 2]);
    // After nine unknown ids the registry is asked for no further one.
    let unknown = Vec::from_iter((10..19).map(|id| [0, 0, 0, 0, id]));
    let values = Vec::from_iter(unknown.iter().map(|value| &value[..]).chain([STRING]));
    assert_eq!(scene.refused_records(&values), Vec::from_iter(0..9));
}
