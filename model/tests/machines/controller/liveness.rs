//! Verdicts that broker processes are dead, and how the controller reacts.

use kraft_model::metadata::{Event, Notice, ShrinkReason, Timer};
use kraft_model::{Incarnation, NodeId};

use super::cluster::{Cluster, incarnation};

fn report_dead(cluster: &mut Cluster, id: i32) {
    cluster.step(Event::Notice(Notice::Disconnected { broker: NodeId(id) }));
    confirm(cluster, id);
}

fn confirm(cluster: &mut Cluster, id: i32) {
    let incarnation = incarnation(id, 1);
    cluster.step(Event::Notice(Notice::PeerGone { broker: NodeId(id), incarnation }));
    cluster.commit();
}

fn close_window(cluster: &mut Cluster) {
    assert!(cluster.timers.remove(&Timer::SuspicionWindow), "the window is open");
    cluster.step(Event::Timeout(Timer::SuspicionWindow));
}

#[test]
fn a_dead_process_is_fenced_at_once() {
    let mut cluster = Cluster::with_topic(3);
    report_dead(&mut cluster, 1);
    cluster.assert_partition(Some(2), &[2, 3], &[], &[]);
    assert_eq!(cluster.fenced, [(NodeId(1), ShrinkReason::PeerGone)]);
    assert!(!cluster.timers.contains(&Timer::Session(NodeId(1))));
}

#[test]
fn a_closed_link_alone_fences_no_broker() {
    let mut cluster = Cluster::with_topic(3);
    (1..=3).for_each(|id| cluster.step(Event::Notice(Notice::Disconnected { broker: NodeId(id) })));
    assert!((1..=3).all(|id| cluster.is_active(id)));
}

#[test]
fn a_new_link_renews_the_session_of_the_same_process_only() {
    let mut cluster = Cluster::with_topic(3);
    let session = Timer::Session(NodeId(1));
    for (incarnation, renewed) in [(Incarnation(5), false), (incarnation(1, 1), true)] {
        cluster.timers.remove(&session);
        cluster.step(Event::Notice(Notice::Disconnected { broker: NodeId(1) }));
        cluster.step(Event::Notice(Notice::Connected { broker: NodeId(1), incarnation }));
        assert_eq!(cluster.timers.contains(&session), renewed);
    }
}

#[test]
fn a_verdict_about_another_incarnation_is_ignored() {
    let mut cluster = Cluster::with_topic(3);
    cluster
        .step(Event::Notice(Notice::PeerGone { broker: NodeId(1), incarnation: Incarnation(5) }));
    assert!(cluster.is_active(1));
}

#[test]
fn if_most_links_close_and_one_process_is_not_known_dead_only_sessions_count() {
    let mut cluster = Cluster::with_topic(3);
    [1, 2]
        .iter()
        .for_each(|&id| cluster.step(Event::Notice(Notice::Disconnected { broker: NodeId(id) })));
    confirm(&mut cluster, 1);
    assert!(cluster.is_active(1), "2 of 3 links are closed, and 2 is not known dead");
    close_window(&mut cluster);
    confirm(&mut cluster, 2);
    assert!(cluster.is_active(1), "an old verdict has no effect");
    assert!(!cluster.is_active(2));
    cluster.expire(1);
    assert!(!cluster.is_active(1));
}

#[test]
fn when_all_are_known_dead_all_are_fenced() {
    let mut cluster = Cluster::with_topic(3);
    (1..=3).for_each(|id| cluster.step(Event::Notice(Notice::Disconnected { broker: NodeId(id) })));
    [1, 2, 3].iter().for_each(|&id| confirm(&mut cluster, id));
    assert!((1..=3).all(|id| !cluster.is_active(id)));
    cluster.assert_partition(None, &[], &[2, 3], &[3]);
}

#[test]
fn a_reconnect_ends_the_suspicion() {
    let mut cluster = Cluster::with_topic(3);
    [1, 2]
        .iter()
        .for_each(|&id| cluster.step(Event::Notice(Notice::Disconnected { broker: NodeId(id) })));
    confirm(&mut cluster, 1);
    cluster.step(Event::Notice(Notice::Connected {
        broker: NodeId(2),
        incarnation: incarnation(2, 1),
    }));
    assert!(!cluster.is_active(1) && cluster.is_active(2));
}

#[test]
fn after_a_wrong_verdict_only_the_session_counts_for_a_while() {
    let mut cluster = Cluster::with_topic(3);
    report_dead(&mut cluster, 1);
    cluster.heartbeat(1, false, false);
    assert!(cluster.is_active(1) && cluster.timers.contains(&Timer::Distrust(NodeId(1))));
    report_dead(&mut cluster, 1);
    assert!(cluster.is_active(1));
    cluster.step(Event::Timeout(Timer::Distrust(NodeId(1))));
    close_window(&mut cluster);
    report_dead(&mut cluster, 1);
    assert!(!cluster.is_active(1));
}

#[test]
fn a_verdict_about_the_old_incarnation_does_not_affect_the_new_one() {
    let mut cluster = Cluster::with_topic(3);
    report_dead(&mut cluster, 1);
    cluster.restart(1, 2);
    assert!(cluster.is_active(1) && !cluster.timers.contains(&Timer::Distrust(NodeId(1))));
    report_dead(&mut cluster, 2);
    assert!(cluster.is_active(1) && !cluster.is_active(2));
}

/// If more than half of the links close within a second, the controller suspects its own network.
#[test]
fn half_of_the_links_can_close_without_suspicion() {
    let mut cluster = Cluster::with_topic(4);
    [1, 2]
        .iter()
        .for_each(|&id| cluster.step(Event::Notice(Notice::Disconnected { broker: NodeId(id) })));
    confirm(&mut cluster, 1);
    assert!(!cluster.is_active(1) && cluster.is_active(2), "two of four");
    cluster.step(Event::Notice(Notice::Disconnected { broker: NodeId(3) }));
    confirm(&mut cluster, 2);
    assert!(cluster.is_active(2), "three of four, and 3 is not known dead");
}

#[test]
fn more_than_half_of_the_links_closing_is_suspicious() {
    let mut cluster = Cluster::with_topic(5);
    [1, 2, 3]
        .iter()
        .for_each(|&id| cluster.step(Event::Notice(Notice::Disconnected { broker: NodeId(id) })));
    confirm(&mut cluster, 1);
    assert!(cluster.is_active(1), "three of five, and 2 and 3 are not known dead");
    cluster.step(Event::Notice(Notice::Connected {
        broker: NodeId(2),
        incarnation: incarnation(2, 1),
    }));
    assert!(!cluster.is_active(1), "two of five");
}
