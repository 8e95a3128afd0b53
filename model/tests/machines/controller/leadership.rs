//! K1 to K3, K9: responses wait for the commit, and uncommitted records are lost with the leadership.

use kraft_model::metadata::confirmation::{LeaderEpochs, is_confirmed, question};
use kraft_model::metadata::{
    Event, METADATA_VERSION, METADATA_VERSION_FEATURE, Request, Response, Timer,
};
use kraft_model::{ErrorCode, LeaderEpoch, NodeId, TopicPartition};

use super::cluster::{Cluster, TOPIC, new_topic};

fn create(name: &str) -> Request {
    Request::CreateTopics { topics: vec![new_topic(name)], validate_only: false }
}

#[test]
fn a_fresh_cluster_begins_with_its_version_and_its_min_isr() {
    let cluster = Cluster::new();
    let image = cluster.controller.committed();
    assert_eq!(image.features.get(METADATA_VERSION_FEATURE), Some(&METADATA_VERSION));
    assert_eq!(image.topic_config("any", "min.insync.replicas", "1"), "2");
}

#[test]
fn a_controller_that_becomes_active_again_writes_nothing() {
    let mut cluster = Cluster::with_topic(2);
    cluster.lose_leadership();
    let end = cluster.end();
    cluster.lead();
    assert_eq!(cluster.end(), end.plus(1), "the quorum's own record and no other");
    for timer in [Timer::Session(NodeId(1)), Timer::Session(NodeId(2)), Timer::Balance] {
        assert!(cluster.timers.contains(&timer), "{timer:?}");
    }
}

#[test]
fn a_response_waits_until_its_records_are_committed() {
    let mut cluster = Cluster::with_topic(1);
    let id = cluster.send(create("a"));
    assert_eq!(cluster.reply(id), None);
    cluster.commit_some(1);
    assert_eq!(cluster.reply(id), None, "the topic's record alone is not all of it");
    cluster.commit();
    assert!(cluster.reply(id).is_some());
}

#[test]
fn a_response_without_records_waits_for_the_records_that_it_has_read() {
    let mut cluster = Cluster::with_topic(1);
    let first = cluster.send(create("a"));
    let second = cluster.send(create("a"));
    assert_eq!(cluster.reply(second), None, "that 'a' exists is not certain yet");
    cluster.commit();
    assert!(cluster.reply(first).is_some() && cluster.reply(second).is_some());
    let third = cluster.send(create("a"));
    assert!(cluster.reply(third).is_some(), "now it is");
}

#[test]
fn losing_leadership_fails_waiting_requests_and_drops_uncommitted_records() {
    let mut cluster = Cluster::with_topic(2);
    let committed = cluster.controller.committed().clone();
    let id = cluster.send(create("a"));
    cluster.timers.remove(&Timer::Session(NodeId(1)));
    cluster.step(Event::Timeout(Timer::Session(NodeId(1))));
    assert_ne!(cluster.image(), &committed);
    cluster.lose_leadership();
    assert_eq!(cluster.reply(id), Some(&Response::NotController { leader: None }));
    assert_eq!(cluster.image(), &committed);
    assert!(!cluster.controller.is_active() && cluster.timers.is_empty());

    let refused = cluster.send(create("a"));
    assert_eq!(cluster.reply(refused), Some(&Response::NotController { leader: None }));

    cluster.lead();
    cluster.assert_partition(Some(1), &[1, 2], &[], &[]);
    assert!(matches!(cluster.ask(create("a")), Response::CreateTopics(_)));
    assert!(cluster.image().topic_named("a").is_some());
}

#[test]
fn a_controlled_shutdown_continues_under_another_controller() {
    let mut cluster = Cluster::with_topic(2);
    cluster.heartbeat(1, false, true);
    cluster.lose_leadership();
    cluster.lead();
    assert!(!cluster.heartbeat(1, false, true).should_shut_down, "2 has not sent a heartbeat yet");
    cluster.heartbeat(2, false, false);
    assert!(cluster.heartbeat(1, false, true).should_shut_down);
}

/// A new controller expects the other brokers to have replayed the begin of its own epoch. It does
/// not matter when the shutdown began.
#[test]
fn a_controlled_shutdown_ends_when_the_others_have_replayed_the_new_epoch() {
    let mut cluster = Cluster::with_topic(2);
    cluster.heartbeat(1, false, true);
    cluster.lose_leadership();
    cluster.lead();
    cluster.heartbeat(2, false, false);
    cluster.ask(create("a"));
    assert!(cluster.heartbeat(1, false, true).should_shut_down);
}

#[test]
fn a_session_continues_under_another_controller() {
    let mut cluster = Cluster::with_topic(2);
    cluster.lose_leadership();
    cluster.lead();
    let mut other = cluster.registration(1, 2);
    other.directories = vec![kraft_model::DirectoryId(77)];
    let refused = cluster.register(other).err().map(|refusal| refusal.code);
    assert_eq!(refused, Some(ErrorCode::DuplicateBrokerRegistration));
    cluster.expire(1);
    cluster.assert_partition(Some(2), &[2], &[1], &[]);
    assert_eq!(cluster.image().topic(TOPIC).map(|topic| topic.partitions.len()), Some(1));
}

#[test]
fn a_committed_record_of_the_quorum_moves_the_next_offset() {
    let mut cluster = Cluster::with_topic(1);
    cluster.log.push(None);
    cluster.commit();
    assert!(matches!(cluster.ask(create("a")), Response::CreateTopics(_)));
}

#[test]
fn becoming_active_twice_also_fails_waiting_requests() {
    let mut cluster = Cluster::with_topic(1);
    let id = cluster.send(create("a"));
    let next = cluster.controller.committed().end;
    cluster.step(Event::Lead { epoch: kraft_model::Epoch(9), next });
    assert_eq!(cluster.reply(id), Some(&Response::NotController { leader: None }));
    assert!(cluster.controller.is_active() && cluster.image().topic_named("a").is_none());
}

#[test]
fn an_appended_record_of_the_quorum_moves_the_next_offset() {
    let mut cluster = Cluster::with_topic(1);
    // The voters change (Q12), and before that is committed a topic is created.
    cluster.quorum_appends();
    let end = cluster.end();
    let created = cluster.ask(create("a"));
    assert!(matches!(created, Response::CreateTopics(_)), "{created:?}");
    assert!(cluster.end() > end, "it comes after the quorum's record");
    assert_eq!(cluster.controller.committed().end, cluster.end());
}

#[test]
fn only_the_latest_leader_epoch_is_confirmed() {
    let mut cluster = Cluster::with_topic(3);
    cluster.expire(1);
    let before = cluster.partition();
    assert_eq!(before.leader, Some(NodeId(2)));
    for broker in [2, 3] {
        let confirmed = [-1, 0, 1].map(|ahead| {
            let epoch = LeaderEpoch(before.leader_epoch.0 + ahead);
            let known = [(TopicPartition { topic: TOPIC, partition: 0 }, epoch)].into();
            is_confirmed(&cluster.ask(question(NodeId(broker), cluster.epoch_of(broker), &known)))
        });
        assert_eq!(confirmed, [false, true, false], "for broker {broker}");
    }
    assert_eq!(cluster.partition(), before);
}

#[test]
fn a_controller_that_cannot_commit_confirms_nothing() {
    let mut cluster = Cluster::with_topic(1);
    let partition = TopicPartition { topic: TOPIC, partition: 0 };
    for known in [LeaderEpochs::new(), [(partition, cluster.partition().leader_epoch)].into()] {
        let id = cluster.send(question(NodeId(1), cluster.epoch_of(1), &known));
        assert_eq!(cluster.reply(id), None);
        cluster.commit();
        assert!(cluster.reply(id).is_some_and(is_confirmed));
    }
}
