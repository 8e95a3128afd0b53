//! JoinGroup and rebalances.

use super::*;

#[test]
fn the_first_members_of_a_group_wait_a_moment_for_each_other() {
    let mut broker = Broker::new();
    let alice = broker.begin_join("alice");
    let delays = (broker.timers[&quiet()], broker.timers[&join_time()]);
    assert_eq!(delays, (100, 3_000));
    let bob = broker.begin_join("bob");
    assert_eq!(broker.response(alice), None);
    broker.time_out(quiet());
    let (alice, bob) = (broker.joined(alice), broker.joined(bob));
    assert_eq!((alice.generation, bob.generation), (1, 1));
    assert_eq!((alice.members.len(), bob.members.len()), (2, 0), "only the leader assigns");
    assert_eq!(bob.leader, alice.member);
    assert!(!broker.timers.contains_key(&join_time()));
}

#[test]
fn a_group_that_is_never_quiet_begins_after_the_initial_delay() {
    let mut broker = Broker::new();
    let alice = broker.begin_join("alice");
    broker.time_out(join_time());
    assert_eq!(broker.joined(alice).generation, 1);
    assert!(!broker.timers.contains_key(&quiet()));
}

#[test]
fn a_later_rebalance_ends_as_soon_as_every_member_has_joined() {
    let mut broker = Broker::new();
    let members = broker.stable(&["alice", "bob"]);
    let carol = broker.begin_join("carol");
    let alice = broker.rejoin(&members[0]);
    assert_eq!((broker.response(carol), broker.response(alice)), (None, None));
    let bob = broker.rejoin(&members[1]);
    let members = broker.assigned(&[alice, bob, carol]);
    assert!(members.iter().all(|member| member.generation == 2));
}

#[test]
fn a_rebalance_ends_when_the_missing_member_is_removed() {
    for leaves in [false, true] {
        let mut broker = Broker::new();
        let members = broker.stable(&["alice", "bob"]);
        let alice = broker.rejoin(&members[0]);
        assert_eq!(broker.response(alice), None);
        match leaves {
            true => drop(broker.ask(leave(&members[1]))),
            false => broker.time_out(session(&members[1])),
        }
        assert_eq!(broker.joined(alice).members.len(), 1);
    }
}

#[test]
fn an_unused_member_id_delays_a_rebalance_for_one_session_at_most() {
    let mut broker = Broker::new();
    let members = broker.stable(&["alice"]);
    let Response::Join(Err(error)) = broker.ask(Request::Join(join("bob", ""))) else { panic!() };
    let alice = broker.rejoin(&members[0]);
    assert_eq!(broker.response(alice), None);
    broker.time_out(TimerKey::Session { group: GROUP.to_owned(), member: error.member.clone() });
    assert_eq!(broker.joined(alice).generation, 2);
    let late = broker.send(Request::Join(join("bob", &error.member)));
    assert_eq!(refused(broker.response(late)), ErrorCode::UnknownMemberId);
}

#[test]
fn members_that_do_not_join_in_time_are_removed() {
    let mut broker = Broker::new();
    let members = broker.stable(&["alice", "bob"]);
    let carol = broker.begin_join("carol");
    let bob = broker.rejoin(&members[1]);
    assert_eq!(broker.response(bob), None);
    assert_eq!(broker.timers[&join_time()], 300_000);
    broker.time_out(join_time());
    let (bob, carol) = (broker.joined(bob), broker.joined(carol));
    assert_eq!((&bob.leader, bob.members.len()), (&bob.member, 2), "alice led before");
    assert_eq!(carol.leader, bob.member);
    assert_eq!(broker.heartbeat(&members[0]), Err(ErrorCode::UnknownMemberId));
    assert!(!broker.timers.contains_key(&session(&members[0])));
}

#[test]
fn an_unchanged_member_that_joins_again_causes_no_rebalance() {
    let mut broker = Broker::new();
    let members = broker.stable(&["alice", "bob"]);
    let request = broker.rejoin(&members[1]);
    let bob = broker.joined(request);
    assert_eq!(bob, members[1]);
    let request = broker.send(sync(&bob));
    assert_eq!(broker.synced(request).assignment, bob.member.as_bytes());
    let mut other = join("bob", &bob.member);
    other.protocols[0].metadata = subscription(&["orders", "payments"]);
    let bob = broker.send(Request::Join(other));
    let alice = broker.rejoin(&members[0]);
    let members = broker.assigned(&[alice, bob]);
    assert_eq!(members[0].members[1].metadata, subscription(&["orders", "payments"]));
    let leader = broker.rejoin(&members[0]);
    assert_eq!(broker.response(leader), None, "a leader that joins again has a reason");
}

#[test]
fn an_invalid_join_gets_the_error_of_the_first_failed_check() {
    let config = GroupConfig { max_size: 2, ..GroupConfig::default() };
    let mut broker = Broker::with(config);
    broker.stable(&["alice", "bob"]);
    let mut refuse = |change: &dyn Fn(&mut Join), expected: ErrorCode| {
        let mut asked = join("carol", "");
        change(&mut asked);
        let request = broker.send(Request::Join(asked));
        assert_eq!(refused(broker.response(request)), expected);
    };
    refuse(&|it| it.group.clear(), ErrorCode::InvalidGroupId);
    refuse(&|it| it.session_timeout = 5_999, ErrorCode::InvalidSessionTimeout);
    refuse(&|it| it.session_timeout = 1_800_001, ErrorCode::InvalidSessionTimeout);
    let elsewhere = |it: &mut Join| (it.group, it.member) = ("others".into(), "carol-1".into());
    refuse(&elsewhere, ErrorCode::UnknownMemberId);
    refuse(&|_| {}, ErrorCode::GroupMaxSizeReached);
    refuse(&|it| it.protocol_type = "connect".into(), ErrorCode::GroupMaxSizeReached);
    let mut broker = Broker::new();
    broker.stable(&["alice"]);
    let mut refuse = |change: &dyn Fn(&mut Join), expected: ErrorCode| {
        let mut asked = join("carol", "");
        change(&mut asked);
        let request = broker.send(Request::Join(asked));
        assert_eq!(refused(broker.response(request)), expected);
    };
    refuse(&|it| it.protocol_type = "connect".into(), ErrorCode::InconsistentGroupProtocol);
    refuse(&|it| it.protocols[0].name = "sticky".into(), ErrorCode::InconsistentGroupProtocol);
    let many = |it: &mut Join| {
        it.protocols = vec![it.protocols[0].clone(); kraft_model::limits::MAX_GROUP_PROTOCOLS + 1]
    };
    refuse(&many, ErrorCode::InconsistentGroupProtocol);
    refuse(&|it| it.member = "carol-1".into(), ErrorCode::UnknownMemberId);
    let unknown = |it: &mut Join| (it.instance, it.member) = (Some("c".into()), "carol-1".into());
    refuse(&unknown, ErrorCode::UnknownMemberId);
    refuse(&|_| {}, ErrorCode::MemberIdRequired);
}

#[test]
fn an_old_client_joins_without_a_second_request() {
    let mut broker = Broker::new();
    let asked = Join { knows_member_id_required: false, ..join("alice", "") };
    let request = broker.send(Request::Join(asked));
    broker.time_out(quiet());
    assert!(broker.joined(request).member.starts_with("alice-"));
}

#[test]
fn the_members_elect_a_protocol_that_all_of_them_support() {
    let mut broker = Broker::new();
    let mut ask = |client: &str, names: &[&str]| {
        let protocol = |name: &&str| Protocol { name: (*name).to_owned(), metadata: Vec::new() };
        let protocols = names.iter().map(protocol).collect();
        let asked = Join { protocols, knows_member_id_required: false, ..join(client, "") };
        broker.send(Request::Join(asked))
    };
    let alice = ask("alice", &["new", "range", "sticky"]);
    ask("bob", &["sticky", "range"]);
    ask("carol", &["sticky", "range"]);
    broker.time_out(quiet());
    assert_eq!(broker.joined(alice).protocol, "sticky");
}

#[test]
fn a_client_with_large_metadata_does_not_displace_members() {
    let mut broker = Broker::new();
    let members = broker.stable(&["alice"]);
    let mut large = join("bob", "");
    large.protocols[0].metadata = vec![0; 950_000];
    let request = broker.send(Request::Join(large));
    assert_eq!(refused(broker.response(request)), ErrorCode::GroupMaxSizeReached);
    assert_eq!(broker.heartbeat(&members[0]), Ok(()));
}

/// Its record would not fit into the log, and the group would never become stable.
#[test]
fn a_group_is_full_when_its_record_has_no_room_for_assignments() {
    let mut broker = Broker::new();
    let large = |client: &str| {
        let mut asked = Join { knows_member_id_required: false, ..join(client, "") };
        asked.protocols[0].metadata = vec![0; 400_000];
        Request::Join(asked)
    };
    let members = ["alice", "bob"].map(|client| broker.send(large(client)));
    let carol = broker.send(large("carol"));
    assert_eq!(refused(broker.response(carol)), ErrorCode::GroupMaxSizeReached);
    broker.time_out(quiet());
    let [alice, _] = members.map(|request| broker.joined(request));
    let Request::Sync(mut asked) = sync(&alice) else { panic!("a sync") };
    asked.assignments[0].assignment = vec![0; 1_000_000];
    let request = broker.send(Request::Sync(asked));
    assert_eq!(refused(broker.response(request)), ErrorCode::UnknownServerError);
    assert_eq!(broker.phase(), Some(GroupPhase::PreparingRebalance));
}

#[test]
fn a_group_that_is_larger_than_allowed_loses_its_last_members() {
    let mut broker = Broker::new();
    let members = broker.stable(&["alice", "bob"]);
    broker.fail_over_to(GroupConfig { max_size: 1, ..GroupConfig::default() });
    assert_eq!(broker.heartbeat(&members[0]), Err(ErrorCode::RebalanceInProgress));
    let [bob, alice] = [1, 0].map(|index| broker.rejoin(&members[index]));
    assert_eq!(refused(broker.response(alice)), ErrorCode::GroupMaxSizeReached);
    assert_eq!(broker.joined(bob).members.len(), 1);
}
