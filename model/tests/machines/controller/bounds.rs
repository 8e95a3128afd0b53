//! K1, P6, P8: limits of what one event can write. A request is one atomic batch, and a timer does
//! a limited amount of work.

use kraft_model::limits::{MAX_CONFIG_VALUE, MAX_CONFIGURED_BYTES, MAX_ELECTIONS_PER_PASS};
use kraft_model::metadata::{
    ConfigChange, Event, NewTopic, Request, ResourceKind, Response, Timer,
};
use kraft_model::{ErrorCode, NodeId};

use super::cluster::Cluster;
use super::topics::{brokers, configure, set, topic};

const MIN_ISR: &str = "min.insync.replicas";

fn named(name: &str, partitions: i32, factor: i16) -> NewTopic {
    NewTopic { name: name.to_owned(), ..topic(partitions, factor) }
}

fn elrs(cluster: &Cluster) -> usize {
    cluster.image().partitions().filter(|(_, it)| !it.elr.is_empty()).count()
}

/// If brokers replayed a lower min.insync.replicas without the cleared ELRs, a leader could commit
/// records alone, and then an ELR member without these records could be elected.
#[test]
fn a_lower_min_isr_and_the_cleared_elrs_are_one_batch_for_any_number_of_partitions() {
    for (partitions, batch) in [(4_998, 10_000), (4_999, 3)] {
        let mut cluster = brokers(2);
        cluster.create_topic(named("orders", 5_000, 2)).expect("it is created");
        cluster.create_topic(named("more", partitions, 2)).expect("it is created");
        cluster.expire(2);
        assert_eq!(elrs(&cluster), 5_000 + partitions as usize);
        let before = cluster.batches.len();
        configure(&mut cluster, ResourceKind::Broker, "", MIN_ISR, set("1")).expect("fine");
        assert_eq!(elrs(&cluster), 0);
        assert_eq!(cluster.batches[before..], [batch]);
    }
}

#[test]
fn a_lower_default_for_10_000_partitions_keeps_the_elr_of_a_topic_with_its_own_minimum() {
    let mut cluster = brokers(2);
    for (name, partitions) in [("orders", 1), ("other", 5_000), ("more", 5_000)] {
        cluster.create_topic(named(name, partitions, 2)).expect("it is created");
    }
    configure(&mut cluster, ResourceKind::Topic, "orders", MIN_ISR, set("2")).expect("fine");
    cluster.expire(2);
    let before = cluster.batches.len();
    configure(&mut cluster, ResourceKind::Broker, "", MIN_ISR, set("1")).expect("fine");
    assert_eq!(cluster.batches.len(), before + 1);
    assert_eq!(elrs(&cluster), 1);
    cluster.assert_partition(Some(1), &[1], &[2], &[]);

    // The leader's disk is lost.
    cluster.ask(Request::UnregisterBroker { broker: NodeId(1) });
    cluster.heartbeat(2, false, false);
    cluster.assert_partition(Some(2), &[2], &[], &[]);
}

const TEN_VALUES: [&str; 10] = [
    MIN_ISR,
    "retention.ms",
    "retention.bytes",
    "flush.ms",
    "flush.messages",
    "segment.ms",
    "max.compaction.lag.ms",
    "min.compaction.lag.ms",
    "delete.retention.ms",
    "file.delete.delay.ms",
];

fn configured(nth: usize, names: &[&str]) -> ConfigChange {
    ConfigChange {
        kind: ResourceKind::Topic,
        resource: format!("topic-{nth}"),
        ops: names.iter().map(|name| (name.to_string(), set("1"))).collect(),
        replace: false,
    }
}

/// Sets ten values for each of the first thousand topics, but only nine for the last one. They leave room for one record.
fn configure_a_thousand(
    cluster: &mut Cluster,
    more: Option<ConfigChange>,
) -> Vec<Option<ErrorCode>> {
    let mut changes: Vec<_> = (0..999).map(|nth| configured(nth, &TEN_VALUES)).collect();
    changes.push(configured(999, &TEN_VALUES[..9]));
    changes.extend(more);
    let request = Request::AlterConfigs { changes, validate_only: false };
    let Response::AlterConfigs(results) = cluster.ask(request) else { panic!("another answer") };
    results.into_iter().map(|(_, _, result)| result.err().map(|refusal| refusal.code)).collect()
}

fn with_elrs(topics: usize) -> Cluster {
    let mut cluster = brokers(2);
    let topics = (0..topics).map(|nth| named(&format!("topic-{nth}"), 1, 2)).collect();
    cluster.ask(Request::CreateTopics { topics, validate_only: false });
    cluster.expire(2);
    cluster.batches.clear();
    cluster
}

#[test]
fn a_configuration_change_leaves_room_for_the_record_that_clears_the_elrs() {
    let mut cluster = with_elrs(1_000);
    let one_more = ConfigChange {
        kind: ResourceKind::Broker,
        resource: String::new(),
        ops: vec![("log.retention.ms".to_owned(), set("1"))],
        replace: false,
    };
    let errors = configure_a_thousand(&mut cluster, Some(one_more));
    assert_eq!(errors[..1_000], [None; 1_000]);
    assert_eq!(errors[1_000], Some(ErrorCode::PolicyViolation));
    assert_eq!((elrs(&cluster), &cluster.batches[..]), (0, &[10_000][..]));
}

#[test]
fn a_configuration_change_is_refused_if_its_batch_cannot_spare_an_elr_that_still_counts() {
    let mut cluster = with_elrs(1_001);
    assert_eq!(configure_a_thousand(&mut cluster, None), [Some(ErrorCode::PolicyViolation); 1_000]);
    assert_eq!((elrs(&cluster), cluster.batches.len()), (1_001, 0));
}

/// Each record repeats the name of its resource, so the batch could be much larger than the request.
#[test]
fn a_configuration_change_is_refused_beyond_the_bytes_of_a_batch() {
    let mut cluster = Cluster::new();
    let subscription = |nth: usize| ConfigChange {
        kind: ResourceKind::ClientMetrics,
        resource: format!("{nth:032000}"),
        ops: vec![("interval.ms".to_owned(), set("1000")), ("metrics".to_owned(), set("org"))],
        replace: false,
    };
    let fitting = MAX_CONFIGURED_BYTES / (2 * 32_000 + "interval.ms1000metricsorg".len());
    let changes = (0..=fitting).map(subscription).collect();
    let request = Request::AlterConfigs { changes, validate_only: false };
    let Response::AlterConfigs(results) = cluster.ask(request) else { panic!("another answer") };
    assert_eq!(results[..fitting].iter().find_map(|(_, _, result)| result.as_ref().err()), None);
    let last = results[fitting].2.as_ref().map_err(|refusal| refusal.code);
    assert_eq!(last, Err(ErrorCode::PolicyViolation));
    assert_eq!(cluster.batches.last(), Some(&(2 * fitting)));
}

#[test]
fn new_topics_are_refused_beyond_the_bytes_of_a_batch() {
    let mut cluster = brokers(1);
    let list = format!("0:{}", "0".repeat(MAX_CONFIG_VALUE - 2));
    let configs = vec![("leader.replication.throttled.replicas".to_owned(), list)];
    let new =
        |nth| NewTopic { configs: configs.clone(), ..named(&format!("topic-{nth:03}"), 1, 1) };
    let fitting =
        MAX_CONFIGURED_BYTES / ("topic-000".len() + configs[0].0.len() + MAX_CONFIG_VALUE);
    let request =
        Request::CreateTopics { topics: (0..=fitting).map(new).collect(), validate_only: false };
    let Response::CreateTopics(results) = cluster.ask(request) else { panic!("another answer") };
    let last = results[fitting].1.as_ref().err().map(|refusal| refusal.code);
    assert_eq!((last, cluster.image().topics.len()), (Some(ErrorCode::PolicyViolation), fitting));
}

#[test]
fn a_sweep_makes_a_limited_number_of_elections_and_the_next_one_makes_the_rest() {
    let mut cluster = brokers(3);
    for name in ["orders", "more", "others"] {
        cluster.create_topic(named(name, 600, 3)).expect("it is created");
    }
    (1..=3).for_each(|id| cluster.expire(id));
    cluster.heartbeat(1, false, false);
    let (key, broker) = ("unclean.leader.election.enable", ResourceKind::Broker);
    configure(&mut cluster, broker, "", key, set("true")).expect("fine");
    let leaderless = |cluster: &Cluster| {
        cluster.image().partitions().filter(|(_, it)| it.leader.is_none()).count()
    };
    for left in [1_800, 1_800 - MAX_ELECTIONS_PER_PASS, 0] {
        assert_eq!(leaderless(&cluster), left);
        cluster.step(Event::Timeout(Timer::UncleanSweep));
        cluster.commit();
    }
}
