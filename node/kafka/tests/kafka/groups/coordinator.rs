//! FindCoordinator, and the creation of its topic.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::*;

async fn find(backend: &FakeBackend, version: i16) -> FindCoordinatorResponse {
    Client::connect(backend).call(&FindCoordinatorRequest::sample(version), version).await
}

#[test]
fn the_first_search_for_a_coordinator_creates_the_topic_as_kafka_would() {
    run(async {
        let backend = FakeBackend::with_settings(&[
            ("offsets.topic.num.partitions", "7"),
            ("message.max.bytes", "1000"),
        ]);
        for version in [0, 1, 3] {
            let found = find(&backend, version).await;
            assert_eq!((found.error_code, found.node_id, found.port), (0, BrokerId(NODE.0), 9001));
        }
        for version in [4, 6] {
            let found = find(&backend, version).await.coordinators.remove(0);
            assert_eq!((found.error_code, found.node_id), (0, BrokerId(NODE.0)));
            assert_eq!((&*found.key, &*found.host), (GROUP, "broker.example"));
        }
        assert_eq!(backend.reached(), ["controller"], "it is created once");
        let image = backend.image();
        let topic = &image.topics[&image.topic_ids[OFFSETS_TOPIC]];
        assert_eq!(topic.partitions.len(), 7);
        for (key, value) in [
            ("cleanup.policy", "compact"),
            ("segment.bytes", "104857600"),
            ("max.message.bytes", "1800000"),
        ] {
            let found = configured(&backend, ResourceKind::Topic, OFFSETS_TOPIC, key);
            assert_eq!(found.as_deref(), Some(value), "{key}");
        }
    });
}

/// The milliseconds until the first Metadata response, if FindCoordinator follows it and the controller needs `creation_ms`.
async fn wait_for_brokers(software: &str, creation_ms: u64) -> u128 {
    let (backend, decision) = (FakeBackend::new(), Rc::new(tokio::sync::Notify::new()));
    *backend.room.borrow_mut() = Some(decision.clone());
    let mut client = Client::connect(&backend);
    client
        .call(&ApiVersionsRequest::sample(3).with_client_software_name(string(software)), 3)
        .await;
    let began = Instant::now();
    let brokers = client.send(&MetadataRequest::default().with_topics(Some(Vec::new())), 12).await;
    let coordinator = client.send(&FindCoordinatorRequest::sample(2), 2).await;
    tokio::task::spawn_local(async move {
        sleep(Duration::from_millis(creation_ms)).await;
        decision.notify_one();
    });
    client.receive::<MetadataRequest>(brokers, 12).await;
    let waited = began.elapsed();
    assert_eq!(client.receive::<FindCoordinatorRequest>(coordinator, 2).await.error_code, 0);
    waited.as_millis()
}

#[test]
fn librdkafka_gets_its_first_coordinator_before_it_closes_the_bootstrap_connection() {
    run(async {
        tokio::time::pause();
        assert!((10..15).contains(&wait_for_brokers("confluent-kafka-python", 10).await));
        assert!((50..55).contains(&wait_for_brokers("librdkafka", 1_000).await));
        assert_eq!(wait_for_brokers("apache-kafka-java", 10).await, 0);
    });
}

#[test]
fn a_join_that_arrives_before_the_topic_of_its_coordinator_waits_for_it() {
    run(async {
        tokio::time::pause();
        let backend = FakeBackend::new();
        let mut member = Client::connect(&backend);
        let join = member.send(&JoinGroupRequest::sample(9), 9).await;
        sleep(Duration::from_millis(20)).await;
        find(&backend, 6).await;
        member.receive::<JoinGroupRequest>(join, 9).await;
        assert_eq!(backend.reached(), ["controller", "group"]);
    });
}

#[test]
fn with_too_few_brokers_the_topic_is_not_created_and_the_answer_names_the_setting() {
    run(async {
        let backend = FakeBackend::with_settings(&[("offsets.topic.replication.factor", "5")]);
        let found = find(&backend, 3).await;
        assert_eq!(found.error_code, ErrorCode::CoordinatorNotAvailable.code());
        let message = found.error_message.expect("a reason");
        for part in ["offsets.topic.replication.factor is 5", "3 broker(s)", "start 2 more"] {
            assert!(message.contains(part), "{message}");
        }
        assert!(!backend.image().topic_ids.contains_key(OFFSETS_TOPIC));
        find(&backend, 6).await;
        assert_eq!(backend.reached(), ["controller"], "the next client does not ask again at once");
    });
}

#[test]
fn coordinators_of_share_groups_are_refused_for_good() {
    run(async {
        let backend = FakeBackend::new();
        let request = FindCoordinatorRequest::sample(6).with_key_type(2);
        let answer = Client::connect(&backend).call(&request, 6).await;
        assert_eq!(answer.coordinators[0].error_code, ErrorCode::InvalidRequest.code());
        assert!(answer.coordinators[0].error_message.is_some());
        assert!(backend.reached().is_empty(), "no topic is created for them");
    });
}

#[test]
fn a_group_whose_partition_has_no_leader_has_no_coordinator() {
    run(async {
        let (backend, _) = coordinated(|_| Response::NotCoordinator);
        let topic = backend.image().topic_ids[OFFSETS_TOPIC];
        let partition = partition_of(GROUP, PARTITIONS as usize);
        let at = TopicPartition { topic, partition };
        backend.edit_partition(at, |partition| partition.leader = None);
        let answer = find(&backend, 2).await;
        let nobody = (ErrorCode::CoordinatorNotAvailable.code(), BrokerId(-1));
        assert_eq!((answer.error_code, answer.node_id), nobody);
    });
}

#[test]
fn without_their_topic_groups_have_no_coordinator_and_clients_look_for_it() {
    run(async {
        let backend = FakeBackend::new();
        let answer = Client::connect(&backend).call(&JoinGroupRequest::sample(5), 5).await;
        assert_eq!(answer.error_code, ErrorCode::NotCoordinator.code());
    });
}
