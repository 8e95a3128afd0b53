//! Partitions on their way from one member to the next.

use super::*;

#[test]
fn a_consumer_gets_its_partitions_with_its_first_heartbeat() {
    let mut broker = Broker::with_orders();
    let mut alice = Client::new("alice");
    let beat = alice.beat(&mut broker);
    assert_eq!((beat.epoch, beat.assignment), (1, Some(orders(&[0, 1, 2]))));
    assert_eq!((beat.member.as_str(), beat.interval), ("alice", 1_000));
    assert_eq!(alice.beat(&mut broker).assignment, None, "it knows them");
    let listed = broker.listed();
    assert_eq!((listed.kind, listed.phase), (GroupKind::Consumer, GroupPhase::Stable));
}

#[test]
fn a_partition_is_given_up_before_another_member_gets_it() {
    let mut broker = Broker::with_orders();
    let (mut alice, mut bob) = (Client::new("alice"), Client::new("bob"));
    alice.beat(&mut broker);
    let beat = bob.beat(&mut broker);
    assert_eq!((beat.epoch, beat.assignment, beat.interval), (2, Some(orders(&[])), 200));
    assert_eq!(broker.listed().phase, GroupPhase::Reconciling);
    let beat = alice.beat(&mut broker);
    assert_eq!((beat.epoch, beat.assignment), (1, Some(orders(&[0, 1]))));
    assert_eq!(bob.beat(&mut broker).assignment, None, "alice may still read it");
    assert_eq!(alice.beat(&mut broker).epoch, 2, "now she has given it up");
    assert_eq!(bob.beat(&mut broker).assignment, Some(orders(&[2])));
    assert_eq!(broker.listed().phase, GroupPhase::Stable);
}

#[test]
fn a_member_that_says_nothing_of_its_partitions_still_has_them() {
    let mut broker = Broker::with_orders();
    let (mut alice, mut bob) = (Client::new("alice"), Client::new("bob"));
    alice.beat(&mut broker);
    alice.beat(&mut broker);
    bob.beat(&mut broker);
    let silent = ConsumerHeartbeat { owned: None, ..alice.heartbeat() };
    for _ in 0..3 {
        broker.beat(silent.clone()).expect("a member");
        bob.beat(&mut broker);
        assert_eq!(bob.owned, orders(&[]));
    }
}

/// It finishes its callback before it follows a newer assignment. Full heartbeats repeat what it had
/// before, and others contain no partitions.
#[test]
fn a_member_in_its_callback_keeps_what_it_was_assigned() {
    let mut broker = Broker::with_orders();
    let (alice, mut bob) = (Client::new("alice"), Client::new("bob"));
    let assigned = broker.beat(alice.full()).expect("a new member");
    bob.beat(&mut broker);
    let in_callback = Client { epoch: assigned.epoch, ..alice };
    let beat = broker.beat(in_callback.full()).expect("a member");
    assert_eq!((beat.epoch, beat.assignment), (1, Some(orders(&[0, 1, 2]))), "it may be lost");
    let silent = ConsumerHeartbeat { owned: None, ..in_callback.heartbeat() };
    for _ in 0..3 {
        assert_eq!(broker.beat(silent.clone()).expect("a member").assignment, None);
        bob.beat(&mut broker);
        assert_eq!(bob.owned, orders(&[]), "alice is about to read all of them");
    }
    let mut alice = Client { owned: orders(&[0, 1, 2]), ..in_callback };
    assert_eq!(alice.beat(&mut broker).assignment, Some(orders(&[0, 1])));
    alice.beat(&mut broker);
    bob.beat(&mut broker);
    assert_eq!(bob.owned, orders(&[2]));
}

#[test]
fn a_member_whose_callback_does_not_end_loses_its_place() {
    let mut broker = Broker::with_orders();
    let (alice, mut bob) = (Client::new("alice"), Client::new("bob"));
    let assigned = broker.beat(alice.full()).expect("a new member");
    bob.beat(&mut broker);
    let stuck = Client { epoch: assigned.epoch, ..alice };
    let silent = ConsumerHeartbeat { owned: None, ..stuck.heartbeat() };
    (0..2).for_each(|_| drop(broker.beat(silent.clone()).expect("it has time")));
    broker.time_out(stuck.revocation());
    assert_eq!(broker.beat(silent), Err(ErrorCode::UnknownMemberId));
    assert_eq!(bob.beat(&mut broker).assignment, Some(orders(&[0, 1, 2])));
}

/// Some clients do so when they unsubscribe from a topic.
#[test]
fn a_member_can_leave_out_a_partition_that_it_had_reported() {
    let mut broker = Broker::with_orders();
    broker.know("payments", 8, 1);
    let mut alice = Client::new("alice");
    let both = Some(vec!["orders".to_owned(), "payments".to_owned()]);
    alice.receive(&broker.beat(ConsumerHeartbeat { topics: both, ..alice.full() }).expect("new"));
    alice.beat(&mut broker);
    assert_eq!(alice.owned.len(), 4);
    alice.owned = orders(&[0, 1, 2]);
    let beat = broker.beat(alice.full()).expect("a member");
    assert_eq!((beat.epoch, beat.assignment), (2, Some(orders(&[0, 1, 2]))));
}

#[test]
fn a_coordinator_that_takes_over_asks_once_for_the_partitions_of_a_member() {
    let mut broker = Broker::with_orders();
    let [alice] = broker.reconciled(["alice"]);
    broker.fail_over();
    let silent = ConsumerHeartbeat { owned: None, ..alice.heartbeat() };
    assert_eq!(broker.beat(silent.clone()), Err(ErrorCode::NotCoordinator));
    assert_eq!(broker.beat(silent).expect("a member").assignment, Some(orders(&[0, 1, 2])));
}

/// Its client does not find the topic any more, so it never reports the partitions.
#[test]
fn partitions_of_a_deleted_topic_need_no_report() {
    let mut broker = Broker::with_orders();
    let alice = Client::new("alice");
    let assigned = broker.beat(alice.full()).expect("a new member");
    let deleted = Notice::TopicsDeleted([("orders".to_owned(), TopicId(7))].into());
    broker.step(Event::Notice(deleted));
    let unaware = Client { epoch: assigned.epoch, ..alice };
    let silent = ConsumerHeartbeat { owned: None, ..unaware.heartbeat() };
    assert_eq!(broker.beat(silent).expect("a member").assignment, Some(orders(&[])));
}

#[test]
fn what_a_member_has_given_up_twice_raises_its_epoch() {
    let mut broker = Broker::with_orders();
    let mut alice = Client::new("alice");
    alice.beat(&mut broker);
    let (mut bob, mut carol) = (Client::new("bob"), Client::new("carol"));
    bob.beat(&mut broker);
    assert_eq!(alice.beat(&mut broker).epoch, 1);
    carol.beat(&mut broker);
    let beat = alice.beat(&mut broker);
    assert_eq!((beat.epoch, beat.assignment), (2, Some(orders(&[0]))), "the target's is 3");
    assert_eq!(alice.beat(&mut broker).epoch, 3);
}

#[test]
fn a_member_that_does_not_give_its_partitions_up_in_time_loses_its_place() {
    let mut broker = Broker::with_orders();
    let (mut alice, mut bob) = (Client::new("alice"), Client::new("bob"));
    alice.beat(&mut broker);
    bob.beat(&mut broker);
    let stubborn = alice.clone();
    alice.beat(&mut broker);
    assert_eq!(broker.timers[&stubborn.revocation()], 300_000);
    broker.beat(stubborn.heartbeat()).expect("it still has time");
    broker.time_out(stubborn.revocation());
    assert_eq!(broker.beat(stubborn.heartbeat()), Err(ErrorCode::UnknownMemberId));
    assert_eq!(bob.beat(&mut broker).assignment, Some(orders(&[0, 1, 2])));
}

#[test]
fn a_member_that_gives_its_partitions_up_has_no_timer_any_more() {
    let mut broker = Broker::with_orders();
    let [alice, bob] = broker.reconciled(["alice", "bob"]);
    assert_eq!((alice.owned.len(), bob.owned.len()), (2, 1));
    let running = [TimerKey::Expiry, alice.session(), bob.session()];
    assert!(running.iter().all(|key| broker.timers.contains_key(key)));
    assert_eq!(broker.timers.len(), running.len(), "{:?}", broker.timers);
}

#[test]
fn a_coordinator_that_takes_over_gives_away_what_members_do_not_report() {
    let mut broker = Broker::with_orders();
    let (mut alice, mut bob) = (Client::new("alice"), Client::new("bob"));
    alice.beat(&mut broker);
    bob.beat(&mut broker);
    alice.beat(&mut broker);
    broker.fail_over();
    assert!(broker.timers.contains_key(&alice.revocation()));
    (alice.accepted, bob.accepted) = (9, 8);
    let beat = alice.beat(&mut broker);
    assert_eq!(beat.assignment, Some(orders(&[0, 1])), "it may not have received it");
    assert_eq!((alice.epoch, bob.owned.len()), (2, 0));
    bob.beat(&mut broker);
    assert_eq!(bob.owned, orders(&[2]));
}
