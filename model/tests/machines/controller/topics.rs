//! P1 and the configuration of topics and brokers.

use std::collections::BTreeSet;

use kraft_model::metadata::{
    ConfigChange, ConfigOp, ControllerDefaults, CreatePartitions, NewTopic, Request, ResourceKind,
    Response, TopicRef,
};
use kraft_model::{ErrorCode, NodeId};

use super::cluster::{Cluster, TOPIC, new_topic, nodes};

pub fn brokers(count: i32) -> Cluster {
    let mut cluster = Cluster::new();
    (1..=count).for_each(|id| cluster.start(id));
    cluster
}

pub fn topic(partitions: i32, factor: i16) -> NewTopic {
    let (partitions, replication_factor) = (Some(partitions), Some(factor));
    NewTopic { partitions, replication_factor, ..new_topic("orders") }
}

pub fn refusal(cluster: &mut Cluster, topic: NewTopic) -> Option<ErrorCode> {
    let end = cluster.end();
    let code = cluster.create_topic(topic).err().map(|refusal| refusal.code);
    assert!(code.is_none() || cluster.end() == end, "a refusal writes nothing");
    code
}

pub fn configure(
    cluster: &mut Cluster,
    kind: ResourceKind,
    resource: &str,
    name: &str,
    op: ConfigOp,
) -> Result<(), (ErrorCode, String)> {
    let ops = vec![(name.to_owned(), op)];
    let change = ConfigChange { kind, resource: resource.to_owned(), ops, replace: false };
    let request = Request::AlterConfigs { changes: vec![change], validate_only: false };
    match cluster.ask(request) {
        Response::AlterConfigs(results) => {
            results[0].2.clone().map_err(|refusal| (refusal.code, refusal.message))
        }
        other => panic!("{other:?}"),
    }
}

pub fn set(value: &str) -> ConfigOp {
    ConfigOp::Set(value.to_owned())
}

#[test]
fn a_topic_without_numbers_gets_the_controllers_defaults() {
    let mut cluster = brokers(3);
    assert_eq!(cluster.create_topic(new_topic("orders")), Ok((1, 1)));
    assert_eq!(cluster.image().topic_named("orders").map(|topic| topic.id), Some(TOPIC));
}

#[test]
fn an_invalid_topic_is_refused_with_kafkas_error() {
    let mut cluster = brokers(2);
    let named = |name: &str| NewTopic { name: name.to_owned(), ..topic(1, 1) };
    let invalid = Some(ErrorCode::InvalidTopic);
    for name in ["", ".", "..", "a b", "caf\u{e9}", "__cluster_metadata", &"x".repeat(250)] {
        assert_eq!(refusal(&mut cluster, named(name)), invalid, "{name}");
    }
    assert_eq!(refusal(&mut cluster, topic(0, 1)), Some(ErrorCode::InvalidPartitions));
    assert_eq!(refusal(&mut cluster, topic(10_000, 1)), Some(ErrorCode::PolicyViolation));
    let factor = Some(ErrorCode::InvalidReplicationFactor);
    for wrong in [0, -2, 3, 11] {
        assert_eq!(refusal(&mut cluster, topic(1, wrong)), factor);
    }
    let assigned = |lists: &[&[i32]]| NewTopic {
        assignments: lists.iter().map(|list| nodes(list).to_vec()).collect(),
        ..new_topic("orders")
    };
    let assignment = Some(ErrorCode::InvalidReplicaAssignment);
    for wrong in [&[&[1, 1][..]][..], &[&[5]], &[&[]], &[&[1, 2], &[1]]] {
        assert_eq!(refusal(&mut cluster, assigned(wrong)), assignment);
    }
    let both = NewTopic { partitions: Some(1), ..assigned(&[&[1]]) };
    assert_eq!(refusal(&mut cluster, both), Some(ErrorCode::InvalidRequest));
    let configs = vec![("retention.ms".to_owned(), "soon".to_owned())];
    let config = NewTopic { configs, ..topic(1, 1) };
    assert_eq!(refusal(&mut cluster, config), Some(ErrorCode::InvalidConfig));
}

#[test]
fn names_that_differ_only_in_dots_and_underscores_collide() {
    let mut cluster = brokers(1);
    let named = |name: &str| NewTopic { name: name.to_owned(), ..topic(1, 1) };
    assert_eq!(refusal(&mut cluster, named("a.b")), None);
    let exists = Some(ErrorCode::TopicAlreadyExists);
    assert_eq!(refusal(&mut cluster, named("a.b")), exists);
    let collides = Some(ErrorCode::InvalidTopic);
    assert_eq!(refusal(&mut cluster, named("a_b")), collides);
}

#[test]
fn a_topic_that_is_created_again_has_another_id() {
    let mut cluster = brokers(1);
    let id_of = |cluster: &Cluster| cluster.image().topic_named("orders").map(|topic| topic.id);
    cluster.create_topic(topic(1, 1)).expect("it is created");
    let first = id_of(&cluster);
    let topics = vec![TopicRef::Name("orders".to_owned())];
    cluster.ask(Request::DeleteTopics { topics });
    cluster.create_topic(topic(1, 1)).expect("it is created once more");
    assert_eq!(first, Some(TOPIC));
    assert_ne!(id_of(&cluster), first);
}

#[test]
fn validating_only_writes_nothing() {
    let mut cluster = brokers(1);
    let end = cluster.end();
    let request = Request::CreateTopics { topics: vec![topic(2, 1)], validate_only: true };
    let Response::CreateTopics(results) = cluster.ask(request) else { panic!("another answer") };
    assert!(results[0].1.is_ok());
    assert_eq!(cluster.end(), end);
}

#[test]
fn one_request_cannot_exceed_an_atomic_batch() {
    let mut cluster = brokers(1);
    let named = |name: &str, count| NewTopic { name: name.to_owned(), ..topic(count, 1) };
    // A topic has a record of its own, and one for each partition.
    let topics = vec![named("a", 5_000), named("b", 4_998), named("c", 1)];
    let request = Request::CreateTopics { topics, validate_only: false };
    let Response::CreateTopics(results) = cluster.ask(request) else { panic!("another answer") };
    let codes: Vec<_> = results.iter().map(|(_, it)| it.as_ref().map_err(|it| it.code)).collect();
    assert!(codes[0].is_ok() && codes[1].is_ok(), "they fill a batch to the last record");
    assert_eq!(codes[2].err(), Some(ErrorCode::PolicyViolation));
    assert_eq!(cluster.batches.last(), Some(&10_000));
}

#[test]
fn replicas_are_spread_over_racks_and_brokers_and_fenced_brokers_come_last() {
    let mut cluster = Cluster::new();
    for id in 1..=6 {
        let mut asked = cluster.registration(id, 1);
        asked.rack = Some(["a", "b", "c"][(id % 3) as usize].to_owned());
        cluster.register(asked).expect("it is registered");
        cluster.heartbeat(id, false, false);
    }
    cluster.entropy = 4;
    assert_eq!(cluster.create_topic(topic(12, 3)), Ok((12, 3)));
    let mut leads = [0; 7];
    let mut followers_of_first = BTreeSet::new();
    for number in 0..12 {
        let topic = cluster.image().topic_named("orders").expect("it exists");
        let partition = topic.partitions[&number];
        let racks: BTreeSet<i32> = partition.replicas.iter().map(|id| id.0 % 3).collect();
        assert_eq!(racks.len(), 3, "{:?}", partition.replicas);
        assert_eq!(partition.leader, partition.replicas.first().copied());
        leads[partition.replicas[0].0 as usize] += 1;
        if partition.replicas[0] == NodeId(1) {
            followers_of_first.extend(partition.replicas[1..].iter().copied());
        }
    }
    assert_eq!(leads[1..], [2; 6]);
    assert!(followers_of_first.len() > 2, "not always the same followers");

    cluster.expire(1);
    let other = NewTopic { name: "other".to_owned(), ..topic(5, 5) };
    cluster.create_topic(other).expect("five are active");
    let other = cluster.image().topic_named("other").expect("it exists");
    assert!(other.partitions.values().all(|partition| !partition.replicas.contains(&NodeId(1))));
    let all = NewTopic { name: "all".to_owned(), ..topic(1, 6) };
    cluster.create_topic(all).expect("six are registered");
    let all = cluster.image().topic_named("all").expect("it exists").partitions[&0];
    assert_eq!((all.replicas.last(), all.isr.len()), (Some(&NodeId(1)), 5));
}

#[test]
fn the_configuration_of_a_deleted_topic_is_deleted_too() {
    let mut cluster = brokers(1);
    let configs = vec![("retention.ms".to_owned(), "1000".to_owned())];
    cluster.create_topic(NewTopic { configs, ..topic(1, 1) }).expect("it is created");
    assert_eq!(cluster.image().topic_config("orders", "retention.ms", "9"), "1000");
    let delete = |topic| Request::DeleteTopics { topics: vec![topic] };
    let name = TopicRef::Name("orders".to_owned());
    let deleted = Ok((TOPIC, "orders".to_owned()));
    let answer = Response::DeleteTopics(vec![(name.clone(), deleted)]);
    assert_eq!(cluster.ask(delete(name.clone())), answer);
    assert_eq!(cluster.image().topic_config("orders", "retention.ms", "9"), "9");
    for (topic, code) in [
        (name, ErrorCode::UnknownTopicOrPartition),
        (TopicRef::Id(TOPIC), ErrorCode::UnknownTopicId),
    ] {
        let Response::DeleteTopics(results) = cluster.ask(delete(topic)) else {
            panic!("another answer")
        };
        assert_eq!(results[0].1.as_ref().map_err(|it| it.code).err(), Some(code));
    }
}

#[test]
fn no_topic_is_deleted_where_deletion_is_disabled() {
    let defaults = ControllerDefaults { delete_topics: false, ..Default::default() };
    let mut cluster = Cluster::with_defaults(defaults);
    cluster.start(1);
    cluster.create_topic(topic(1, 1)).expect("it is created");
    for topic in [TopicRef::Name("orders".to_owned()), TopicRef::Id(TOPIC)] {
        let Response::DeleteTopics(results) =
            cluster.ask(Request::DeleteTopics { topics: vec![topic] })
        else {
            panic!("another answer")
        };
        let refused = results[0].1.as_ref().map_err(|refusal| refusal.code);
        assert_eq!(refused, Err(ErrorCode::TopicDeletionDisabled));
    }
    assert!(cluster.image().topic_named("orders").is_some());
}

#[test]
fn partitions_are_added_and_never_removed() {
    let mut cluster = brokers(2);
    cluster.create_topic(topic(2, 2)).expect("it is created");
    let mut grow = |total, lists: &[&[i32]]| {
        let assignments = lists.iter().map(|list| nodes(list).to_vec()).collect();
        let asked = CreatePartitions { topic: "orders".to_owned(), total, assignments };
        let request = Request::CreatePartitions { topics: vec![asked], validate_only: false };
        match cluster.ask(request) {
            Response::CreatePartitions(results) => {
                results[0].1.clone().map_err(|refusal| refusal.code)
            }
            other => panic!("{other:?}"),
        }
    };
    assert_eq!(grow(2, &[]), Err(ErrorCode::InvalidPartitions));
    assert_eq!(grow(1, &[]), Err(ErrorCode::InvalidPartitions));
    assert_eq!(grow(4, &[&[1, 2]]), Err(ErrorCode::InvalidReplicaAssignment));
    assert_eq!(grow(3, &[&[1]]), Err(ErrorCode::InvalidReplicaAssignment));
    assert_eq!(grow(3, &[&[2, 1]]), Ok(()));
    assert_eq!(grow(5, &[]), Ok(()));
    assert_eq!(cluster.partition_at(2).replicas, nodes(&[2, 1]));
    assert_eq!(cluster.partition_at(4).replicas.len(), 2);
}

#[test]
fn the_values_of_kafka_3_need_their_key_but_can_always_be_deleted() {
    for legacy_clients in [false, true] {
        let defaults = ControllerDefaults { legacy_clients, ..Default::default() };
        let mut cluster = Cluster::with_defaults(defaults);
        cluster.start(1);
        cluster.create_topic(topic(1, 1)).expect("it is created");
        let mut alter = |name, op| configure(&mut cluster, ResourceKind::Topic, "orders", name, op);
        for name in ["message.timestamp.difference.max.ms", "segment.bytes"] {
            match alter(name, set("100")) {
                Ok(()) => assert!(legacy_clients, "{name}"),
                Err((_, why)) => {
                    assert!(!legacy_clients && why.contains("legacy.clients.enable=true"), "{why}")
                }
            }
            let (_, why) = alter(name, set("-1")).expect_err("no Kafka has that value");
            assert!(!why.contains("legacy"), "{why}");
            assert_eq!(alter(name, ConfigOp::Delete), Ok(()));
        }
    }
}

#[test]
fn an_invalid_configuration_value_gives_an_error_with_key_and_value() {
    let mut cluster = Cluster::with_topic(1);
    let topic = ResourceKind::Topic;
    let (code, message) =
        configure(&mut cluster, topic, "orders", "retention.ms", set("soon")).expect_err("no");
    assert_eq!(code, ErrorCode::InvalidConfig);
    assert!(message.contains("retention.ms") && message.contains("soon"), "{message}");
    let mut code = |kind, resource: &str, name: &str, op| {
        configure(&mut cluster, kind, resource, name, op).err().map(|(code, _)| code)
    };
    let invalid = Some(ErrorCode::InvalidConfig);
    assert_eq!(code(topic, "orders", "retention.parsecs", set("1")), invalid);
    assert_eq!(code(topic, "orders", "segment.bytes", set("10")), invalid);
    assert_eq!(code(topic, "orders", "preallocate", set("maybe")), invalid);
    assert_eq!(code(topic, "orders", "cleanup.policy", set("shred")), invalid);
    assert_eq!(code(topic, "orders", "retention.ms", ConfigOp::Append("1".into())), invalid);
    let unknown = Some(ErrorCode::UnknownTopicOrPartition);
    assert_eq!(code(topic, "nothing", "retention.ms", set("1")), unknown);
    let broker = ResourceKind::Broker;
    assert_eq!(
        code(broker, "5", "max.connections", set("1")),
        Some(ErrorCode::BrokerIdNotRegistered)
    );
    assert_eq!(code(broker, "1", "max.connections", set("1")), None);
    assert_eq!(code(broker, "", "log.retention.ms", set("77")), None);
    assert_eq!(cluster.image().topic_config("orders", "retention.ms", "9"), "77");
}

#[test]
fn a_broker_accepts_the_keys_that_kafka_can_change_and_explains_the_others() {
    let mut cluster = Cluster::with_topic(1);
    let mut set = |name: &str, value: &str| {
        configure(&mut cluster, ResourceKind::Broker, "1", name, set(value))
    };
    for (name, value) in [
        ("background.threads", "20"),
        ("log.cleaner.threads", "2"),
        ("log.retention.ms", "60000"),
        ("max.connections", "100"),
        ("num.io.threads", "16"),
        ("num.replica.fetchers", "4"),
        ("my.plugin.key", "4"),
    ] {
        assert_eq!(set(name, value), Ok(()), "{name}");
    }
    for (name, value, why) in [
        ("background.threads", "0", "Value must be at least 1"),
        ("log.retention.ms", "0", "at least 1, or -1"),
        ("node.id", "4", "needs a restart"),
        ("log.retention.hours", "4", "needs a restart"),
        ("ssl.keystore.password", "secret", "needs a restart"),
    ] {
        let (code, message) = set(name, value).expect_err(name);
        assert_eq!(code, ErrorCode::InvalidRequest, "{name}");
        assert!(message.contains(why), "{message}");
    }
}

#[test]
fn lists_are_appended_to_and_subtracted_from() {
    let mut cluster = Cluster::with_topic(1);
    let mut change = |op| {
        configure(&mut cluster, ResourceKind::Topic, "orders", "cleanup.policy", op).expect("fine");
        cluster.image().topic_config("orders", "cleanup.policy", "none").to_owned()
    };
    assert_eq!(change(set("delete")), "delete");
    assert_eq!(change(ConfigOp::Append("compact".to_owned())), "delete,compact");
    assert_eq!(change(ConfigOp::Append("delete".to_owned())), "delete,compact", "it has it");
    assert_eq!(change(ConfigOp::Subtract("delete".to_owned())), "compact");
    assert_eq!(change(ConfigOp::Delete), "none");
    // A value that is not set begins as Kafka's default, "delete".
    assert_eq!(change(ConfigOp::Append("compact".to_owned())), "delete,compact");
    assert_eq!(change(ConfigOp::Delete), "none");
    assert_eq!(change(ConfigOp::Subtract("delete".to_owned())), "");
}

#[test]
fn a_lower_min_isr_clears_the_elr_of_a_partition_with_a_leader() {
    let key = "min.insync.replicas";
    let mut cluster = Cluster::with_topic(2);
    cluster.expire(2);
    cluster.assert_partition(Some(1), &[1], &[2], &[]);
    configure(&mut cluster, ResourceKind::Topic, "orders", key, set("1")).expect("fine");
    cluster.assert_partition(Some(1), &[1], &[], &[]);

    let mut leaderless = Cluster::with_topic(2);
    leaderless.expire(2);
    leaderless.expire(1);
    configure(&mut leaderless, ResourceKind::Broker, "", key, set("1")).expect("fine");
    leaderless.assert_partition(None, &[], &[2, 1], &[1]);
    leaderless.heartbeat(2, false, false);
    leaderless.assert_partition(Some(2), &[2], &[], &[]);
}

/// A record can be acknowledged by brokers 1 and 3, and then broker 1 can lose it. So broker 3 has
/// to stay in the ELR.
#[test]
fn the_elr_stays_if_min_isr_does_not_fall_to_the_size_of_the_isr() {
    let key = "min.insync.replicas";
    let mut cluster = Cluster::with_topic(3);
    cluster.expire(2);
    cluster.expire(3);
    cluster.assert_partition(Some(1), &[1], &[3], &[]);
    for value in ["2", "3", "2"] {
        configure(&mut cluster, ResourceKind::Topic, "orders", key, set(value)).expect("fine");
        cluster.assert_partition(Some(1), &[1], &[3], &[]);
    }
    configure(&mut cluster, ResourceKind::Broker, "", key, set("1")).expect("fine");
    cluster.assert_partition(Some(1), &[1], &[3], &[]);
    configure(&mut cluster, ResourceKind::Topic, "orders", key, ConfigOp::Delete).expect("fine");
    cluster.assert_partition(Some(1), &[1], &[], &[]);
}

/// A replica that has lost nothing can still return. Unclean elections are left to the periodic
/// sweep and to operators.
#[test]
fn a_lower_min_isr_causes_no_unclean_election() {
    let mut cluster = Cluster::with_topic(3);
    [1, 2, 3].iter().for_each(|&id| cluster.expire(id));
    cluster.heartbeat(1, false, false);
    for (key, value) in [("unclean.leader.election.enable", "true"), ("min.insync.replicas", "1")] {
        configure(&mut cluster, ResourceKind::Topic, "orders", key, set(value)).expect("fine");
        cluster.assert_partition(None, &[], &[2, 3], &[3]);
    }
    cluster.heartbeat(2, false, false);
    cluster.assert_partition(Some(2), &[2], &[], &[]);
}

#[test]
fn min_isr_can_be_set_for_the_cluster_or_a_topic_but_not_for_a_broker() {
    let key = "min.insync.replicas";
    let mut cluster = Cluster::with_topic(1);
    let mut code = |resource: &str, op| {
        let result = configure(&mut cluster, ResourceKind::Broker, resource, key, op);
        result.err().map(|(code, _)| code)
    };
    assert_eq!(code("1", set("1")), Some(ErrorCode::InvalidConfig));
    assert_eq!(code("", ConfigOp::Delete), Some(ErrorCode::InvalidConfig));
    assert_eq!(code("", set("3")), None);
    let partition = kraft_model::TopicPartition { topic: TOPIC, partition: 0 };
    let view =
        cluster.image().replica_view(kraft_model::Shipped, partition, 7, true).expect("it exists");
    assert_eq!((view.min_isr, view.brokers.len(), view.flush_before_ack), (3, 1, true));
}

#[test]
fn replacing_a_configuration_keeps_only_the_clusters_min_insync_replicas() {
    let mut cluster = brokers(1);
    let names = ["min.insync.replicas", "log.retention.ms"];
    for name in names {
        assert_eq!(configure(&mut cluster, ResourceKind::Broker, "", name, set("2")), Ok(()));
    }
    let ops = vec![("num.io.threads".to_owned(), set("3"))];
    let change =
        ConfigChange { kind: ResourceKind::Broker, resource: String::new(), ops, replace: true };
    cluster.ask(Request::AlterConfigs { changes: vec![change], validate_only: false });
    let left = &cluster.image().configs[&(ResourceKind::Broker, String::new())];
    let left: Vec<_> = left.iter().map(|(name, value)| (&name[..], &value[..])).collect();
    assert_eq!(left, [("min.insync.replicas", "2"), ("num.io.threads", "3")]);
}

#[test]
fn without_settings_a_topic_gets_up_to_three_replicas_and_a_matching_minimum() {
    let defaults = ControllerDefaults {
        default_replication_factor: None,
        raises_min_isr: true,
        ..Default::default()
    };
    let min_isr = |cluster: &Cluster, name| {
        cluster.image().config(ResourceKind::Topic, name, "min.insync.replicas").map(str::to_owned)
    };
    for (count, replicas, minimum) in
        [(1, 1, None), (2, 2, None), (3, 3, Some("2")), (4, 3, Some("2"))]
    {
        let mut cluster = Cluster::with_defaults(defaults);
        (1..=count).for_each(|id| cluster.start(id));
        assert_eq!(
            cluster.create_topic(new_topic("orders")).expect("it is created"),
            (1, replicas)
        );
        assert_eq!(min_isr(&cluster, "orders").as_deref(), minimum);
    }
    let mut chosen =
        Cluster::with_defaults(ControllerDefaults { min_insync_replicas: 3, ..defaults });
    (1..=3).for_each(|id| chosen.start(id));
    chosen.create_topic(new_topic("orders")).expect("it is created");
    assert_eq!(min_isr(&chosen, "orders"), None, "that of the cluster counts");
}
