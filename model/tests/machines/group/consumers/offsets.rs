//! Offsets of groups of the consumer protocol.

use super::*;

const DAY: i64 = 86_400_000;

impl Client {
    fn commit(&self, broker: &mut Broker, partition: i32, offset: i64) -> Result<(), ErrorCode> {
        let (member, generation) = (self.name.to_owned(), self.epoch);
        let mut asked = commit(Caller { member, generation, ..nobody() }, offset);
        asked.offsets[0].partition = partition;
        match broker.ask(Request::CommitOffsets(asked)) {
            Response::CommitOffsets(result) => result.and_then(|partitions| partitions[0]),
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn members_commit_what_they_have_had_since_the_epoch_of_their_request() {
    let mut broker = Broker::with_orders();
    let mut alice = Client::new("alice");
    alice.beat(&mut broker);
    let first = alice.clone();
    let mut bob = Client::new("bob");
    bob.beat(&mut broker);
    alice.beat(&mut broker);
    assert_eq!(first.commit(&mut broker, 2, 1), Ok(()), "before it gives the partition up");
    alice.beat(&mut broker);
    bob.beat(&mut broker);
    assert_eq!(first.commit(&mut broker, 2, 2), Err(ErrorCode::StaleMemberEpoch));
    assert_eq!(first.commit(&mut broker, 0, 2), Ok(()), "it still has this one");
    bob.leave(&mut broker);
    alice.beat(&mut broker);
    assert_eq!(alice.owned, orders(&[0, 1, 2]));
    assert_eq!(first.commit(&mut broker, 2, 3), Err(ErrorCode::StaleMemberEpoch), "not since then");
    assert_eq!(alice.commit(&mut broker, 2, 3), Ok(()));
    assert_eq!(bob.commit(&mut broker, 2, 4), Err(ErrorCode::UnknownMemberId));
    let ahead = Client { epoch: 9, ..alice };
    assert_eq!(ahead.commit(&mut broker, 0, 4), Err(ErrorCode::StaleMemberEpoch));
}

#[test]
fn members_fetch_offsets_in_their_present_epoch() {
    let mut broker = Broker::with_orders();
    let [alice, _] = broker.reconciled(["alice", "bob"]);
    alice.commit(&mut broker, 0, 5).expect("a member commits");
    let mut fetch = |member: &str, generation| {
        let caller = Caller { member: member.to_owned(), generation, ..nobody() };
        let fetch = FetchOffsets { caller, topics: None, require_stable: false };
        match broker.ask(Request::FetchOffsets(fetch)) {
            Response::FetchOffsets(result) => result.map(|offsets| offsets.len()),
            other => panic!("{other:?}"),
        }
    };
    assert_eq!((fetch("alice", 2), fetch("", -1)), (Ok(1), Ok(1)));
    assert_eq!(fetch("alice", 1), Err(ErrorCode::StaleMemberEpoch));
    assert_eq!(fetch("carol", 2), Err(ErrorCode::UnknownMemberId));
}

#[test]
fn offsets_of_consumers_expire_a_week_after_the_last_one_has_left() {
    let mut broker = Broker::with_orders();
    let [alice] = broker.reconciled(["alice"]);
    alice.commit(&mut broker, 0, 5).expect("a member commits");
    let left_after = |broker: &mut Broker, days| {
        broker.step(Event::Notice(Notice::Clock(BEGINNING + days * DAY)));
        broker.time_out(TimerKey::Expiry);
        broker.fetch_offset()
    };
    assert_eq!(left_after(&mut broker, 30), Some(5), "alice reads the topic");
    alice.leave(&mut broker);
    assert_eq!(left_after(&mut broker, 36), Some(5));
    assert_eq!(left_after(&mut broker, 37), None);
}

#[test]
fn a_group_with_members_keeps_its_offsets_and_one_without_is_deleted() {
    let mut broker = Broker::with_orders();
    let [alice] = broker.reconciled(["alice"]);
    alice.commit(&mut broker, 0, 5).expect("a member commits");
    let partitions = vec![("orders".to_owned(), 0)];
    let delete = Request::DeleteOffsets { group: GROUP.to_owned(), partitions };
    let subscribed = Err(ErrorCode::GroupSubscribedToTopic);
    assert_eq!(broker.ask(delete), Response::DeleteOffsets(Ok(vec![subscribed])));
    let delete = Request::DeleteGroup { group: GROUP.to_owned() };
    let non_empty = Response::DeleteGroup(Err(ErrorCode::NonEmptyGroup));
    assert_eq!(broker.ask(delete.clone()), non_empty);
    alice.leave(&mut broker);
    assert_eq!(broker.ask(delete), Response::DeleteGroup(Ok(())));
    assert_eq!(broker.ask(Request::ListGroups), Response::ListGroups(Vec::new()));
}

#[test]
fn a_join_request_that_is_refused_does_not_shorten_the_life_of_offsets() {
    let mut broker = Broker::with_orders();
    let [alice] = broker.reconciled(["alice"]);
    assert_eq!(alice.commit(&mut broker, 0, 42), Ok(()));
    broker.step(Event::Notice(Notice::Clock(BEGINNING + 6 * DAY)));
    alice.leave(&mut broker);
    let without_protocols = Join { protocols: Vec::new(), ..join("bob", "") };
    let request = broker.send(Request::Join(without_protocols));
    assert_eq!(refused(broker.response(request)), ErrorCode::InconsistentGroupProtocol);
    let request = broker.send(Request::Join(join("bob", "")));
    assert_eq!(refused(broker.response(request)), ErrorCode::MemberIdRequired);
    broker.step(Event::Notice(Notice::Clock(BEGINNING + 8 * DAY)));
    broker.time_out(TimerKey::Expiry);
    assert_eq!(broker.fetch_offset(), Some(42));
}

#[test]
fn an_empty_group_that_becomes_classic_keeps_the_age_of_its_offsets_through_a_failover() {
    let mut broker = Broker::with_orders();
    let [alice] = broker.reconciled(["alice"]);
    alice.commit(&mut broker, 0, 5).expect("a member commits");
    broker.step(Event::Notice(Notice::Clock(BEGINNING + 30 * DAY)));
    alice.leave(&mut broker);
    broker.begin_join("bob");
    broker.fail_over();
    for (days, left) in [(36, Some(5)), (37, None)] {
        broker.step(Event::Notice(Notice::Clock(BEGINNING + days * DAY)));
        broker.time_out(TimerKey::Expiry);
        assert_eq!(broker.fetch_offset(), left);
    }
}
