//! A group from its first member to its last.

use super::*;

#[test]
fn a_member_joins_asks_for_its_assignment_commits_an_offset_and_leaves() {
    let mut broker = Broker::new();
    let request = broker.begin_join("alice");
    assert_eq!(broker.phase(), Some(GroupPhase::PreparingRebalance));
    broker.time_out(quiet());
    let alice = broker.joined(request);
    assert!(alice.member.starts_with("alice-"));
    assert_eq!((alice.generation, &*alice.protocol), (1, "range"));
    assert_eq!((&alice.leader, alice.members.len()), (&alice.member, 1));
    assert_eq!(broker.phase(), Some(GroupPhase::CompletingRebalance));
    let request = broker.send(sync(&alice));
    assert_eq!(broker.synced(request).assignment, alice.member.as_bytes());
    assert_eq!(broker.phase(), Some(GroupPhase::Stable));
    assert_eq!(broker.heartbeat(&alice), Ok(()));
    assert_eq!(broker.fetch_offset(), None);
    assert_eq!(broker.commit_offset(&alice, 42), Ok(()));
    assert_eq!(broker.fetch_offset(), Some(42));
    assert_eq!(broker.ask(leave(&alice)), Response::Leave(Ok(vec![Ok(())])));
    assert_eq!(broker.phase(), Some(GroupPhase::Empty));
    assert_eq!(broker.fetch_offset(), Some(42));
    assert_eq!(broker.heartbeat(&alice), Err(ErrorCode::UnknownMemberId));
    assert!(broker.timers.keys().eq([&TimerKey::Expiry]), "{:?}", broker.timers);
}

#[test]
fn a_silent_member_is_removed_and_the_others_share_its_partitions() {
    let mut broker = Broker::new();
    let members = broker.stable(&["alice", "bob"]);
    broker.time_out(session(&members[0]));
    assert_eq!(broker.heartbeat(&members[1]), Err(ErrorCode::RebalanceInProgress));
    let request = broker.rejoin(&members[1]);
    let bob = broker.joined(request);
    assert_eq!((bob.generation, &bob.leader, bob.members.len()), (2, &bob.member, 1));
    assert_eq!(broker.heartbeat(&members[0]), Err(ErrorCode::UnknownMemberId));
}

#[test]
fn administrators_see_groups_with_their_members_and_delete_empty_ones() {
    let mut broker = Broker::new();
    let members = broker.stable(&["alice", "bob"]);
    let describe = Request::DescribeGroup { group: GROUP.to_owned() };
    let Response::DescribeGroup(Ok(description)) = broker.ask(describe) else { panic!() };
    assert_eq!((&*description.protocol_type, &*description.protocol), ("consumer", "range"));
    let alice = &description.members[0];
    assert_eq!((&alice.member, &*alice.client_id), (&members[0].member, "alice"));
    assert_eq!(alice.assignment, members[0].member.as_bytes());
    assert_eq!(alice.metadata, subscription(&["orders"]));
    let listed = |broker: &mut Broker| match broker.ask(Request::ListGroups) {
        Response::ListGroups(groups) => groups,
        other => panic!("{other:?}"),
    };
    assert_eq!(listed(&mut broker)[0].phase, GroupPhase::Stable);
    let delete = Request::DeleteGroup { group: GROUP.to_owned() };
    let non_empty = Response::DeleteGroup(Err(ErrorCode::NonEmptyGroup));
    assert_eq!(broker.ask(delete.clone()), non_empty);
    broker.commit_offset(&members[0], 1).expect("a member commits");
    members.iter().for_each(|member| drop(broker.ask(leave(member))));
    assert_eq!(listed(&mut broker)[0].phase, GroupPhase::Empty);
    assert_eq!(broker.ask(delete.clone()), Response::DeleteGroup(Ok(())));
    assert_eq!((listed(&mut broker).len(), broker.phase(), broker.fetch_offset()), (0, None, None));
    let missing = Response::DeleteGroup(Err(ErrorCode::GroupIdNotFound));
    assert_eq!(broker.ask(delete), missing);
}

#[test]
fn a_description_shows_for_which_members_a_group_waits() {
    let mut broker = Broker::new();
    let members = broker.stable(&["alice", "bob"]);
    broker.rejoin(&members[0]);
    let describe = Request::DescribeGroup { group: GROUP.to_owned() };
    let Response::DescribeGroup(Ok(description)) = broker.ask(describe) else { panic!() };
    assert_eq!(description.phase, GroupPhase::PreparingRebalance);
    let awaited = description.members.iter().filter(|member| member.metadata.is_empty());
    assert!(awaited.map(|member| &member.member).eq([&members[1].member]));
}
