//! `_schemas` gets the registry's settings, whoever causes its creation.

use kraft_tests::local::Local;
use kraft_tests::{eventually, wire};
use proto_kafka::messages::MetadataRequest;
use proto_kafka::messages::metadata_request::MetadataRequestTopic;

/// Other topics of this cluster get four partitions with one replica.
fn cluster() -> Local {
    let defaults = ["num.partitions=4", "default.replication.factor=1"];
    Local::up(&["--combined", "3", "--set", defaults[0], "--set", defaults[1]])
}

fn assert_has_the_registrys_settings(local: &Local) {
    let partitions = eventually("the topic exists", || {
        wire::describe(local.first_broker(), "_schemas").ok().filter(|found| !found.is_empty())
    });
    assert_eq!((partitions.len(), partitions[0].replicas.len()), (1, 3));
    let configs = local.json(&["topics", "describe", "_schemas"]).to_string();
    assert!(configs.contains("compact") && configs.contains("16777216"), "{configs}");
}

#[test]
fn a_metadata_request_creates_it_compacted() {
    let local = cluster();
    let wanted = MetadataRequestTopic::default().with_name(Some(wire::topic_name("_schemas")));
    let request = MetadataRequest::default().with_topics(Some(vec![wanted]));
    let mut connection = wire::Connection::open(local.first_broker()).expect("a broker");
    connection.call(4, &request.with_allow_auto_topic_creation(true)).expect("a response");
    assert_has_the_registrys_settings(&local);
}

#[test]
fn a_request_to_create_it_gets_the_settings_that_it_leaves_open() {
    let local = cluster();
    local.run(&["topics", "create", "_schemas"]);
    assert_has_the_registrys_settings(&local);
}
