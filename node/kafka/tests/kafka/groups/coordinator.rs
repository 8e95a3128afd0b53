//! FindCoordinator, and the creation of its topic.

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
