//! Groups that change their protocol while they have members.

use super::*;
use kraft_model::group::MigrationPolicy;

/// The partitions of `orders` as classic members write them.
fn named(partitions: &[i32]) -> Vec<u8> {
    let mut bytes = vec![0, 0, 0, 1, 0, 6];
    bytes.extend(b"orders");
    bytes.extend((partitions.len() as i32).to_be_bytes());
    bytes.extend(partitions.iter().flat_map(|partition| partition.to_be_bytes()));
    bytes
}

fn assignment(partitions: &[i32]) -> Vec<u8> {
    let topics = if partitions.is_empty() { vec![0; 4] } else { named(partitions) };
    [vec![0, 1], topics, vec![0xff; 4]].concat()
}

/// The client joins while it reads these partitions.
fn join_with(client: &str, member: &str, owned: &[i32]) -> Request {
    let metadata = [subscription(&["orders"]), named(owned)].concat();
    let protocols = vec![Protocol { name: "range".to_owned(), metadata }];
    Request::Join(Join { protocols, ..join(client, member) })
}

fn sync_of(joined: &Joined, assignments: Vec<Assignment>) -> Request {
    let Request::Sync(sync) = sync(joined) else { unreachable!("see above") };
    Request::Sync(Sync { assignments, ..sync })
}

impl Broker {
    /// A classic group whose first member has all partitions.
    fn classic<const N: usize>(&mut self, clients: [&str; N]) -> [Joined; N] {
        let requests = clients.map(|client| self.begin_join(client));
        self.time_out(quiet());
        let members = requests.map(|request| self.joined(request));
        for (at, member) in members.iter().enumerate() {
            let all =
                Assignment { member: member.member.clone(), assignment: assignment(&[0, 1, 2]) };
            let assignments = if at == 0 { vec![all] } else { Vec::new() };
            assert!(matches!(self.ask(sync_of(member, assignments)), Response::Sync(Ok(_))));
        }
        members
    }

    /// A classic member of a consumer group joins and receives its partitions.
    fn rejoins(&mut self, client: &str, member: &str, owned: &[i32]) -> (Joined, Vec<u8>) {
        let id = self.send(join_with(client, member, owned));
        let joined = self.joined(id);
        assert_eq!((joined.leader.as_str(), joined.members.len()), ("", 0));
        let id = self.send(sync_of(&joined, Vec::new()));
        (joined, self.synced(id).assignment)
    }
}

const REBALANCE: Result<(), ErrorCode> = Err(ErrorCode::RebalanceInProgress);

#[test]
fn a_rolling_restart_changes_the_protocol_of_a_group() {
    let mut broker = Broker::with_orders();
    let [alice, old] = broker.classic(["alice", "bob"]);
    broker.commit_offset(&alice, 5).expect("a member commits");
    broker.ask(leave(&old));
    let mut bob = Client::new("bob");
    bob.beat(&mut broker);
    assert_eq!((broker.listed().kind, bob.owned.len()), (GroupKind::Consumer, 0));
    assert_eq!(broker.heartbeat(&alice), REBALANCE);
    assert_eq!(broker.commit_offset(&alice, 6), Ok(()), "before it gives up its partitions");
    let (alice, own) = broker.rejoins("alice", &alice.member, &[]);
    assert_eq!((own, broker.heartbeat(&alice)), (assignment(&[0, 1]), Ok(())));
    assert_eq!(bob.beat(&mut broker).assignment, Some(orders(&[2])));
    assert_eq!(broker.commit_offset(&alice, 7), Ok(()));
    broker.ask(leave(&alice));
    bob.beat(&mut broker);
    assert_eq!((bob.owned.len(), broker.fetch_offset()), (3, Some(7)));
}

#[test]
fn a_group_becomes_classic_when_only_classic_members_are_left() {
    for leaves in [true, false] {
        let mut broker = Broker::with_orders();
        let [mut alice] = broker.reconciled(["alice"]);
        let Response::Join(Err(error)) = broker.ask(Request::Join(join("bob", ""))) else {
            panic!("it needs a member id");
        };
        let (bob, own) = broker.rejoins("bob", &error.member, &[]);
        assert_eq!((own, broker.heartbeat(&bob)), (assignment(&[]), Ok(())));
        alice.beat(&mut broker);
        alice.beat(&mut broker);
        assert_eq!(broker.heartbeat(&bob), REBALANCE, "its partition is free");
        let (bob, own) = broker.rejoins("bob", &bob.member, &[]);
        assert_eq!(own, assignment(&[2]));
        match leaves {
            true => alice.leave(&mut broker),
            false => broker.time_out(alice.session()),
        }
        assert_eq!(broker.listed().kind, GroupKind::Classic);
        assert_eq!((broker.heartbeat(&bob), broker.commit_offset(&bob, 7)), (REBALANCE, Ok(())));
        let late = broker.beat(alice.heartbeat());
        assert_eq!(late, Err(ErrorCode::UnknownMemberId), "it may join again");
        let request = broker.rejoin(&bob);
        let bob = broker.joined(request);
        assert_eq!((&bob.leader, bob.members.len()), (&bob.member, 1));
    }
}

#[test]
fn a_coordinator_that_takes_over_continues_the_change_to_the_classic_protocol() {
    let mut broker = Broker::with_orders();
    let [alice] = broker.reconciled(["alice"]);
    let (bob, _) = broker.rejoins("bob", "bob", &[]);
    alice.leave(&mut broker);
    broker.fail_over();
    assert_eq!(broker.heartbeat(&bob), REBALANCE, "nobody reads what alice has read");
}

#[test]
fn members_that_wait_for_others_join_the_changed_group() {
    let mut broker = Broker::with_orders();
    let requests = ["alice", "bob"].map(|client| broker.begin_join(client));
    broker.time_out(quiet());
    let [_, bob] = requests.map(|request| broker.joined(request));
    let waits = broker.send(sync_of(&bob, Vec::new()));
    let mut carol = Client::new("carol");
    carol.beat(&mut broker);
    let answer = broker.response(waits);
    assert_eq!(refused(answer), ErrorCode::RebalanceInProgress, "alice has assigned nothing");
    assert_eq!(broker.heartbeat(&bob), REBALANCE);
    assert_eq!(broker.rejoins("bob", &bob.member, &[]).1, assignment(&[1]));
    let keys = [quiet(), join_time(), sync_time()];
    assert!(keys.iter().all(|key| !broker.timers.contains_key(key)), "{:?}", broker.timers);
}

#[test]
fn a_classic_member_may_read_what_it_has_reported_until_it_joins_again() {
    let mut broker = Broker::with_orders();
    let [alice] = broker.classic(["alice"]);
    let request = broker.send(join_with("alice", &alice.member, &[0, 1, 2]));
    let alice = broker.joined(request);
    let assignments =
        vec![Assignment { member: alice.member.clone(), assignment: assignment(&[0]) }];
    broker.ask(sync_of(&alice, assignments));
    let mut bob = Client::new("bob");
    bob.beat(&mut broker);
    bob.beat(&mut broker);
    assert!(bob.owned.is_empty(), "alice has not confirmed its assignment");
    broker.rejoins("alice", &alice.member, &[0]);
    bob.beat(&mut broker);
    assert_eq!(bob.owned.len(), 1);
}

#[test]
fn a_classic_member_cannot_commit_what_it_has_given_up_during_an_upgrade() {
    let mut broker = Broker::with_orders();
    let [alice] = broker.classic(["alice"]);
    let request = broker.send(join_with("alice", &alice.member, &[0, 1, 2]));
    let alice = broker.joined(request);
    let fewer = Assignment { member: alice.member.clone(), assignment: assignment(&[1, 2]) };
    broker.ask(sync_of(&alice, vec![fewer]));
    let bob = Client::new("bob");
    let join = ConsumerHeartbeat { assignor: Some("range".to_owned()), ..bob.full() };
    broker.beat(join).expect("a new member");
    let (again, own) = broker.rejoins("alice", &alice.member, &[1, 2]);
    assert_eq!((again.generation, own), (alice.generation + 1, assignment(&[1])));
    assert_eq!(broker.commit_offset(&alice, 5), Err(ErrorCode::IllegalGeneration));
}

#[test]
fn only_partitions_that_exist_are_taken_over() {
    let mut broker = Broker::new();
    broker.know("orders", 7, 2);
    broker.classic(["alice"]);
    Client::new("bob").beat(&mut broker);
    let described = broker.ask(Request::DescribeConsumerGroup { group: GROUP.to_owned() });
    let Response::DescribeConsumerGroup(Ok(group)) = described else { panic!("{described:?}") };
    assert_eq!(group.members[0].assigned, orders(&[0, 1]), "the leader has also assigned 2");
}

#[test]
fn a_client_with_too_much_metadata_cannot_join_a_group_of_the_other_protocol() {
    let mut broker = Broker::with_orders();
    broker.reconciled(["alice"]);
    let protocols = [vec![0; 500_000], subscription(&["orders"])]
        .map(|metadata| vec![Protocol { name: "range".to_owned(), metadata }]);
    let refusals = protocols.map(|protocols| {
        let response = broker.ask(Request::Join(Join { protocols, ..join("bob", "") }));
        refused(Some(response))
    });
    assert_eq!(refusals, [ErrorCode::GroupMaxSizeReached, ErrorCode::MemberIdRequired]);
}

#[test]
fn a_classic_member_gives_partitions_up_before_it_gets_its_next_epoch() {
    let mut broker = Broker::with_orders();
    let (alice, own) = {
        let mut first = Client::new("first");
        first.beat(&mut broker);
        let (alice, _) = broker.rejoins("alice", "alice", &[]);
        first.beat(&mut broker);
        first.leave(&mut broker);
        let request = broker.rejoin(&alice);
        let alice = broker.joined(request);
        let all = Assignment { member: alice.member.clone(), assignment: assignment(&[0, 1, 2]) };
        let request = broker.send(sync_of(&alice, vec![all]));
        let own = broker.synced(request).assignment;
        (alice, own)
    };
    assert_eq!(own, assignment(&[0, 1, 2]));
    let mut bob = Client::new("bob");
    bob.beat(&mut broker);
    let (again, own) = broker.rejoins("alice", &alice.member, &[0, 1, 2]);
    assert_eq!((again.generation, own), (alice.generation, assignment(&[0, 1])));
    bob.beat(&mut broker);
    assert!(bob.owned.is_empty());
    assert_eq!(broker.heartbeat(&again), REBALANCE);
    let (last, _) = broker.rejoins("alice", &again.member, &[0, 1]);
    assert!(last.generation > again.generation);
    bob.beat(&mut broker);
    assert_eq!(bob.owned, orders(&[2]));
}

#[test]
fn a_classic_member_that_does_not_join_again_in_time_is_removed() {
    let mut broker = Broker::with_orders();
    let [alice] = broker.classic(["alice"]);
    let mut bob = Client::new("bob");
    bob.beat(&mut broker);
    let awaited = TimerKey::Revocation { group: GROUP.to_owned(), member: alice.member.clone() };
    assert_eq!((broker.heartbeat(&alice), broker.timers[&awaited]), (REBALANCE, 300_000));
    broker.time_out(awaited.clone());
    assert_eq!(broker.heartbeat(&alice), Err(ErrorCode::UnknownMemberId));
    bob.beat(&mut broker);
    assert_eq!(bob.owned.len(), 3);
    let request = broker.send(join_with("alice", &alice.member, &[0]));
    let refusal = refused(broker.response(request));
    assert_eq!(refusal, ErrorCode::UnknownMemberId, "it has to give up everything first");
    let request = broker.send(join_with("alice", &alice.member, &[]));
    let joined = broker.joined(request);
    broker.time_out(awaited);
    assert_eq!(broker.heartbeat(&joined), Err(ErrorCode::UnknownMemberId), "it has sent no Sync");
}

#[test]
fn static_members_keep_their_names_when_they_change_the_protocol() {
    let mut broker = Broker::with_orders();
    let instance = Some("one".to_owned());
    let classic = Join { instance: instance.clone(), ..join("alice", "") };
    let request = broker.send(Request::Join(classic.clone()));
    broker.time_out(quiet());
    let old = broker.joined(request);
    broker.ask(sync(&old));
    let mut new = Client::new("new");
    // The assignment of this test's leader is not one that the coordinator understands.
    let full = ConsumerHeartbeat { instance: instance.clone(), ..new.full() };
    assert_eq!(broker.beat(full.clone()), Err(ErrorCode::GroupIdNotFound));
    let all = Assignment { member: old.member.clone(), assignment: assignment(&[0, 1, 2]) };
    let request =
        broker.send(Request::Join(Join { member: old.member.clone(), ..classic.clone() }));
    let old = broker.joined(request);
    broker.ask(sync_of(&old, vec![all]));
    new.receive(&broker.beat(full).expect("it takes the place of the classic member"));
    assert_eq!(new.owned.len(), 3);
    let caller = Caller { instance: instance.clone(), ..caller(&old) };
    let fenced = Response::Heartbeat(Err(ErrorCode::FencedInstanceId));
    assert_eq!(broker.ask(Request::Heartbeat(caller)), fenced);
    let request = broker.send(Request::Join(classic));
    let back = broker.joined(request);
    assert_eq!((broker.listed().kind, &back.leader), (GroupKind::Classic, &back.member));
    let replaced = ConsumerHeartbeat { instance, ..new.heartbeat() };
    assert_eq!(broker.beat(replaced), Err(ErrorCode::FencedInstanceId), "it must not join again");
}

#[test]
fn a_static_member_that_changes_the_protocol_also_gets_what_nobody_reads() {
    let mut broker = Broker::with_orders();
    let instance = Some("one".to_owned());
    let classic = Join { instance: instance.clone(), ..join("alice", "") };
    let requests = [broker.send(Request::Join(classic)), broker.begin_join("bob")];
    broker.time_out(quiet());
    let [alice, bob] = requests.map(|request| broker.joined(request));
    let assign = |member: &Joined, partitions: &[i32]| Assignment {
        member: member.member.clone(),
        assignment: assignment(partitions),
    };
    broker.ask(sync_of(&alice, vec![assign(&alice, &[0]), assign(&bob, &[1, 2])]));
    broker.ask(leave(&bob));
    let mut new = Client::new("new");
    let full = ConsumerHeartbeat { instance, ..new.full() };
    new.receive(&broker.beat(full).expect("it takes the place of alice"));
    assert_eq!(new.owned.len(), 3);
}

/// The client also supports protocols with much metadata.
fn heavy(client: &str, protocols: usize, bytes: usize) -> Request {
    let mut join = Join { knows_member_id_required: false, ..join(client, "") };
    let others =
        (0..protocols).map(|name| Protocol { name: name.to_string(), metadata: vec![0; bytes] });
    join.protocols.extend(others);
    Request::Join(join)
}

#[test]
fn a_group_keeps_its_protocol_if_its_members_do_not_fit_into_one_batch() {
    let mut broker = Broker::with_orders();
    let requests = ["a", "b", "c", "d"].map(|client| broker.send(heavy(client, 3, 100_000)));
    broker.time_out(quiet());
    let members = requests.map(|request| broker.joined(request));
    broker.ask(sync_of(&members[0], Vec::new()));
    let refused = broker.beat(Client::new("new").full());
    assert_eq!(refused, Err(ErrorCode::GroupMaxSizeReached));
    assert_eq!(broker.listed().kind, GroupKind::Classic);
}

#[test]
fn no_failover_can_interrupt_the_change_to_the_classic_protocol() {
    let mut broker = Broker::with_orders();
    let [alice] = broker.reconciled(["alice"]);
    let requests = ["a", "b", "c", "d"].map(|client| {
        let instance = Some(client.repeat(46_000));
        broker.send(Request::Join(Join { instance, ..join(client, "") }))
    });
    let [a, _, _, _] = requests.map(|request| broker.joined(request));
    alice.leave(&mut broker);
    let kind = broker.listed().kind;
    assert_eq!(kind, GroupKind::Consumer, "the names alone take up more than a batch");
    broker.ask(leave(&a));
    assert_eq!(broker.listed().kind, GroupKind::Classic);
}

#[test]
fn a_group_becomes_classic_only_if_all_its_members_can_join_again() {
    let mut broker = Broker::with_orders();
    let [alice] = broker.reconciled(["alice"]);
    let requests = ["a", "b", "c"].map(|client| broker.send(heavy(client, 1, 200_000)));
    let [a, _, _] = requests.map(|request| broker.joined(request));
    alice.leave(&mut broker);
    assert_eq!(broker.listed().kind, GroupKind::Consumer);
    broker.ask(leave(&a));
    assert_eq!(broker.listed().kind, GroupKind::Classic);
}

#[test]
fn the_migration_policy_says_in_which_direction_groups_change() {
    use MigrationPolicy::{Bidirectional, Disabled, Downgrade, Upgrade};
    for migration in [Bidirectional, Upgrade, Downgrade, Disabled] {
        let config = GroupConfig { migration, ..GroupConfig::default() };
        let new_broker = || {
            let mut broker = Broker::with(config.clone());
            broker.know("orders", 7, 3);
            broker
        };
        let mut broker = new_broker();
        broker.classic(["alice"]);
        let upgrades = broker.beat(Client::new("bob").full()).map(drop);
        let refused = Err(ErrorCode::GroupIdNotFound);
        let is_allowed = [Bidirectional, Upgrade].contains(&migration);
        assert_eq!(upgrades, if is_allowed { Ok(()) } else { refused });
        let mut broker = new_broker();
        let [alice] = broker.reconciled(["alice"]);
        let request = broker.send(join_with("bob", "bob", &[]));
        let response = broker.response(request);
        assert_eq!(matches!(response, Some(Response::Join(Ok(_)))), migration != Disabled);
        alice.leave(&mut broker);
        let is_allowed = [Bidirectional, Downgrade, Disabled].contains(&migration);
        let expected = match migration {
            // It had no other member.
            Disabled => GroupKind::Consumer,
            _ if is_allowed => GroupKind::Classic,
            _ => GroupKind::Consumer,
        };
        assert_eq!(broker.listed().kind, expected);
    }
}

#[test]
fn a_commit_that_arrives_late_does_not_lower_the_offset_of_a_consumer() {
    let mut broker = Broker::with_orders();
    let [alice] = broker.reconciled(["alice"]);
    let member = |epoch| Caller { member: "alice".to_owned(), generation: epoch, ..nobody() };
    let mut send = |accepted, offset| {
        let commit = CommitOffsets { accepted, ..commit(member(alice.epoch), offset) };
        match broker.ask(Request::CommitOffsets(commit)) {
            Response::CommitOffsets(Ok(results)) => results[0],
            other => panic!("{other:?}"),
        }
    };
    assert_eq!((send(2, 9), send(1, 5), send(2, 7)), (Ok(()), REBALANCE, Ok(())));
}

#[test]
fn the_protocols_of_a_classic_member_count_by_their_bytes() {
    let mut broker = Broker::with_orders();
    broker.reconciled(["alice"]);
    let fitting = broker.send(heavy("bob", 11, 40_000));
    broker.joined(fitting);
    assert_eq!(
        refused(Some(broker.ask(heavy("carol", 12, 40_000)))),
        ErrorCode::GroupMaxSizeReached
    );
}
