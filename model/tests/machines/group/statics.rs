//! Static members whose processes restart.

use super::*;

fn static_join(client: &str, member: &str) -> Join {
    Join { instance: Some(client.to_owned()), ..join(client, member) }
}

/// Two static members. The first one is the leader.
fn stable(broker: &mut Broker) -> [Joined; 2] {
    let requests =
        ["alice", "bob"].map(|client| broker.send(Request::Join(static_join(client, ""))));
    broker.time_out(quiet());
    broker.assigned(&requests).try_into().expect("two members")
}

#[test]
fn a_new_process_of_a_static_member_takes_its_place_without_a_rebalance() {
    let mut broker = Broker::new();
    let [alice, bob] = stable(&mut broker);
    let request = broker.send(Request::Join(static_join("bob", "")));
    let new = broker.joined(request);
    assert_ne!(new.member, bob.member);
    assert_eq!((new.generation, &new.leader), (1, &alice.member));
    assert_eq!(broker.heartbeat(&alice), Ok(()));
    let request = broker.send(sync(&new));
    assert_eq!(broker.synced(request).assignment, bob.member.as_bytes(), "as it was");
    let old = Caller { instance: Some("bob".to_owned()), ..caller(&bob) };
    let fenced = Response::Heartbeat(Err(ErrorCode::FencedInstanceId));
    assert_eq!(broker.ask(Request::Heartbeat(old)), fenced);
    broker.fail_over();
    assert_eq!(broker.heartbeat(&new), Ok(()));
    assert_eq!(broker.heartbeat(&bob), Err(ErrorCode::UnknownMemberId));
}

#[test]
fn a_leader_that_restarts_knows_that_it_leads_and_has_nothing_to_assign() {
    let mut broker = Broker::new();
    let [alice, bob] = stable(&mut broker);
    let request = broker.send(Request::Join(static_join("alice", "")));
    let new = broker.joined(request);
    assert_eq!((&new.leader, new.members.len(), new.skip_assignment), (&new.member, 2, true));
    let old_client = Join { knows_skip_assignment: false, ..static_join("alice", "") };
    let request = broker.send(Request::Join(old_client));
    let old = broker.joined(request);
    assert_eq!((&old.leader, old.members.len(), old.skip_assignment), (&new.member, 0, false));
    assert_ne!(old.leader, old.member, "it would assign the partitions");
    let request = broker.send(sync(&old));
    assert_eq!(broker.synced(request).assignment, alice.member.as_bytes());
    assert_eq!(broker.heartbeat(&bob), Ok(()));
}

#[test]
fn a_static_member_that_is_restarting_keeps_its_place_in_the_next_generation() {
    let mut broker = Broker::new();
    let [alice, bob] = stable(&mut broker);
    let request = broker.send(Request::Join(static_join("alice", &alice.member)));
    broker.time_out(join_time());
    let alice = broker.joined(request);
    assert_eq!((alice.generation, alice.members.len()), (2, 2));
    let waits = broker.send(sync(&alice));
    broker.synced(waits);
    assert!(!broker.timers.contains_key(&sync_time()), "it only has to return within its session");
    let request = broker.send(Request::Join(static_join("bob", "")));
    let new = broker.joined(request);
    let request = broker.send(sync(&new));
    assert_eq!(broker.synced(request).assignment, bob.member.as_bytes());
}

#[test]
fn a_process_with_an_older_connection_replaces_a_static_member_with_its_second_request() {
    let mut broker = Broker::new();
    stable(&mut broker);
    let on = |accepted| Request::Join(Join { accepted, ..static_join("bob", "") });
    let request = broker.send(on(5));
    let predecessor = broker.joined(request);
    assert_eq!(broker.ask(on(3)), Response::NotCoordinator, "it may be a late request");
    assert_eq!(broker.ask(on(4)), Response::NotCoordinator, "and so may this one");
    assert_eq!(broker.heartbeat(&predecessor), Ok(()));
    let request = broker.send(on(4));
    assert_ne!(broker.joined(request).member, predecessor.member);
}

#[test]
fn the_old_process_of_a_static_member_is_fenced() {
    let mut broker = Broker::new();
    let first = broker.send(Request::Join(static_join("alice", "")));
    let second = broker.send(Request::Join(static_join("alice", "")));
    assert_eq!(refused(broker.response(first)), ErrorCode::FencedInstanceId);
    broker.time_out(quiet());
    let alice = broker.joined(second);
    assert_eq!(alice.members.len(), 1);
    let members = vec![(String::new(), Some("alice".to_owned()))];
    let remove = Request::Leave(Leave { group: GROUP.to_owned(), members });
    assert_eq!(broker.ask(remove), Response::Leave(Ok(vec![Ok(())])), "by an administrator");
    assert_eq!(broker.phase(), Some(GroupPhase::Empty));
}

#[test]
fn a_group_does_not_look_for_absent_members_without_a_pause() {
    let mut broker = Broker::new();
    let hasty = |client, member: &str| Join { rebalance_timeout: 0, ..static_join(client, member) };
    let requests = ["alice", "bob"].map(|client| broker.send(Request::Join(hasty(client, ""))));
    broker.time_out(quiet());
    let [_, bob] = requests.map(|request| broker.joined(request));
    assert_eq!(broker.ask(leave(&bob)), Response::Leave(Ok(vec![Ok(())])));
    broker.time_out(join_time());
    assert!(broker.timers[&join_time()] >= 1_000, "{:?}", broker.timers);
}
