//! The joining and removal of a group's members.

use super::*;
use kraft_model::group::MigrationPolicy;

fn refuse(broker: &mut Broker, heartbeat: ConsumerHeartbeat, expected: ErrorCode) {
    assert_eq!(broker.beat(heartbeat), Err(expected));
}

#[test]
fn the_others_get_the_partitions_of_a_member_that_leaves_or_is_silent() {
    for leaves in [false, true] {
        let mut broker = Broker::with_orders();
        let [alice, mut bob] = broker.reconciled(["alice", "bob"]);
        match leaves {
            true => alice.leave(&mut broker),
            false => broker.time_out(alice.session()),
        }
        assert_eq!(bob.beat(&mut broker).assignment, Some(orders(&[0, 1, 2])));
        refuse(&mut broker, alice.heartbeat(), ErrorCode::UnknownMemberId);
        bob.leave(&mut broker);
        assert_eq!(broker.listed().phase, GroupPhase::Empty);
        assert!(broker.timers.keys().eq([&TimerKey::Expiry]), "{:?}", broker.timers);
    }
}

#[test]
fn a_member_that_has_missed_a_response_goes_on_with_its_last_epoch() {
    let mut broker = Broker::with_orders();
    let [mut alice, bob] = broker.reconciled(["alice", "bob"]);
    bob.leave(&mut broker);
    let before = alice.clone();
    alice.beat(&mut broker);
    assert_eq!((before.epoch, alice.epoch), (2, 3));
    let foreign = ConsumerHeartbeat { owned: Some(orders(&[9])), ..before.heartbeat() };
    refuse(&mut broker, foreign, ErrorCode::FencedMemberEpoch);
    let beat = broker.beat(before.full()).expect("a member");
    assert_eq!((beat.epoch, beat.assignment), (3, Some(orders(&[0, 1, 2]))));
    let silent = ConsumerHeartbeat { owned: None, ..before.heartbeat() };
    let beat = broker.beat(silent).expect("its partitions are known");
    assert_eq!((beat.epoch, beat.assignment), (3, Some(orders(&[0, 1, 2]))));
    for epoch in [1, 4] {
        let other = ConsumerHeartbeat { epoch, ..before.heartbeat() };
        refuse(&mut broker, other, ErrorCode::FencedMemberEpoch);
    }
}

#[test]
fn a_member_that_has_missed_a_response_may_have_what_it_is_to_give_up() {
    let mut broker = Broker::with_orders();
    let mut alice = Client::new("alice");
    alice.beat(&mut broker);
    Client::new("bob").beat(&mut broker);
    alice.beat(&mut broker);
    let before = alice.clone();
    Client::new("carol").beat(&mut broker);
    alice.beat(&mut broker);
    assert_eq!((before.epoch, before.owned.len(), alice.owned.len()), (1, 2, 1));
    assert_eq!(broker.beat(before.full()).map(|beat| beat.epoch), Ok(2));
}

#[test]
fn a_client_that_has_lost_its_place_joins_again_with_the_same_id() {
    let mut broker = Broker::with_orders();
    let [alice, _] = broker.reconciled(["alice", "bob"]);
    let mut again = Client { epoch: 0, owned: Partitions::new(), ..alice };
    assert_eq!(again.beat(&mut broker).assignment, Some(orders(&[0, 1])));
}

#[test]
fn a_heartbeat_that_arrives_after_a_later_one_is_ignored() {
    let mut broker = Broker::with_orders();
    let (mut alice, mut bob) = (Client::new("alice"), Client::new("bob"));
    let late = alice.full();
    alice.accepted = 2;
    alice.beat(&mut broker);
    bob.beat(&mut broker);
    alice.beat(&mut broker);
    refuse(&mut broker, late, ErrorCode::NotCoordinator);
    bob.beat(&mut broker);
    assert_eq!(bob.owned, orders(&[]), "alice reads all of them");
}

#[test]
fn a_heartbeat_that_cannot_be_served_is_refused() {
    let config = GroupConfig { consumer_max_size: 1, ..GroupConfig::default() };
    let mut broker = Broker::with(config);
    let (mut alice, bob) = (Client::new("alice"), Client::new("bob"));
    alice.beat(&mut broker);
    refuse(&mut broker, bob.full(), ErrorCode::GroupMaxSizeReached);
    alice.beat(&mut broker);
    let assignor = Some("sticky".to_owned());
    let heartbeat = ConsumerHeartbeat { assignor, ..alice.full() };
    refuse(&mut broker, heartbeat, ErrorCode::UnsupportedAssignor);
    let topics = Some(vec!["long".repeat(200_000)]);
    refuse(&mut broker, ConsumerHeartbeat { topics, ..alice.full() }, ErrorCode::InvalidRequest);
    let stranger = Client { epoch: 1, ..bob };
    refuse(&mut broker, stranger.heartbeat(), ErrorCode::UnknownMemberId);
}

#[test]
fn a_member_cannot_grow_beyond_what_the_log_accepts() {
    let mut broker = Broker::with_orders();
    let mut alice = Client::new("alice");
    alice.beat(&mut broker);
    let long = || "long".repeat(100_000);
    let topics = ConsumerHeartbeat { topics: Some(vec![long()]), ..alice.full() };
    broker.beat(topics).expect("one long field has room");
    let pattern = ConsumerHeartbeat { pattern: Some(long()), ..alice.heartbeat() };
    refuse(&mut broker, pattern, ErrorCode::GroupMaxSizeReached);
}

#[test]
fn a_client_without_an_id_is_given_one() {
    let mut broker = Broker::with_orders();
    let nameless = ConsumerHeartbeat { member: String::new(), ..Client::new("alice").full() };
    let beat = broker.beat(nameless).expect("a new member");
    assert!(beat.member.starts_with("alice-"), "{beat:?}");
}

fn named(client: &Client, member: &str) -> ConsumerHeartbeat {
    let (instance, member) = (Some("first".to_owned()), member.to_owned());
    ConsumerHeartbeat { instance, member, ..client.full() }
}

#[test]
fn the_next_process_of_a_static_member_takes_the_place_of_one_that_has_stopped() {
    let mut broker = Broker::with_orders();
    let alice = Client::new("alice");
    let beat = broker.beat(named(&alice, "a-1")).expect("a new member");
    let mut bob = Client::new("bob");
    (0..2).for_each(|_| drop(bob.beat(&mut broker)));
    refuse(&mut broker, named(&alice, "a-2"), ErrorCode::UnreleasedInstanceId);
    let mut first = alice.clone();
    first.receive(&beat);
    let pause = ConsumerHeartbeat { epoch: -2, ..named(&first, "a-1") };
    assert_eq!(broker.beat(pause).map(|beat| beat.epoch), Ok(-2));
    bob.beat(&mut broker);
    assert_eq!(bob.owned, orders(&[]), "alice will be back");
    let beat = broker.beat(named(&alice, "a-2")).expect("the next process");
    assert_eq!((beat.epoch, beat.assignment), (2, Some(orders(&[0, 1]))));
    refuse(&mut broker, named(&first, "a-1"), ErrorCode::FencedInstanceId);
    refuse(
        &mut broker,
        ConsumerHeartbeat { instance: None, ..named(&first, "a-1") },
        ErrorCode::UnknownMemberId,
    );
    bob.beat(&mut broker);
    assert_eq!(bob.owned, orders(&[2]));
}

#[test]
fn a_late_heartbeat_does_not_make_a_static_member_run_again() {
    let mut broker = Broker::with_orders();
    let alice = Client::new("alice");
    broker.beat(named(&alice, "a-1")).expect("a new member");
    let pause = ConsumerHeartbeat { epoch: -2, accepted: 2, ..named(&alice, "a-1") };
    broker.beat(pause).expect("it stops on another connection");
    assert_eq!(broker.beat(named(&alice, "a-1")), Err(ErrorCode::NotCoordinator));
    broker.beat(named(&alice, "a-2")).expect("the next process");
}

#[test]
#[cfg(feature = "check")]
fn a_static_member_that_has_stopped_keeps_no_memory_for_the_partitions_of_others() {
    let mut broker = Broker::with_orders();
    let mut alice = Client::new("alice");
    alice.receive(&broker.beat(named(&alice, "a-1")).expect("a new member"));
    let nothing = ConsumerHeartbeat { topics: Some(Vec::new()), ..named(&alice, "a-1") };
    broker.beat(nothing.clone()).expect("it has to give up its partitions");
    broker.beat(ConsumerHeartbeat { epoch: -2, ..nothing }).expect("it stops");
    let active = broker.coordinator.active().expect("it is active");
    let session = active.sessions.get(GROUP, "a-1").expect("it is still a member");
    assert_eq!(*session.held.reported(), orders(&[]));
}

#[test]
fn a_group_without_members_can_always_change_its_protocol() {
    let migration = MigrationPolicy::Disabled;
    let mut broker = Broker::with(GroupConfig { migration, ..GroupConfig::default() });
    broker.know("orders", 7, 3);
    let mut alice = Client::new("alice");
    alice.beat(&mut broker);
    let response = broker.ask(Request::Join(join("bob", "")));
    assert_eq!(refused(Some(response)), ErrorCode::InconsistentGroupProtocol);
    alice.leave(&mut broker);
    let bob = broker.join_alone("bob");
    assert_eq!(broker.listed().kind, GroupKind::Classic);
    refuse(&mut broker, Client::new("alice").full(), ErrorCode::GroupIdNotFound);
    broker.ask(leave(&bob));
    let mut alice = Client::new("alice");
    alice.beat(&mut broker);
    assert_eq!((broker.listed().kind, alice.owned.len()), (GroupKind::Consumer, 3));
}

#[test]
fn a_group_with_its_own_times_uses_them_until_they_are_deleted() {
    let mut broker = Broker::with_orders();
    let [mut alice] = broker.reconciled(["alice"]);
    let mut times = |session_timeout, heartbeat_interval| {
        let own = kraft_model::group::OwnTimes {
            session_timeout,
            heartbeat_interval,
            ..Default::default()
        };
        broker.step(Event::Notice(Notice::Configured([(GROUP.to_owned(), own)].into())));
        (alice.beat(&mut broker).interval, broker.timers[&alice.session()])
    };
    assert_eq!(times(Some(50_000), Some(7_000)), (7_000, 50_000));
    assert_eq!(times(None, None), (1_000, 45_000));
}
