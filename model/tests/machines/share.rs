//! Share partitions and share sessions.

use kraft_model::share::*;
use kraft_model::{ErrorCode, LeaderEpoch, Machine, Offset, Shipped, TopicId, TopicPartition};

use crate::round_trip::assert_replays;

const MEMBER: Member = Member(1);
const EPOCH: LeaderEpoch = LeaderEpoch(3);

/// The member is served, and then these happen.
fn after(events: impl IntoIterator<Item = Event>) -> SharePartition {
    let (settings, progress) = (Settings::DEFAULT, Progress::at(Offset::ZERO, None));
    let start = Start {
        group: "g".to_owned(),
        topic: "t".to_owned(),
        partition: 0,
        epoch: EPOCH,
        settings,
    };
    let loaded =
        Event::Loaded { store: Store { grant: Offset(9), number: 0, progress }, epoch_end: None };
    let events = [Event::Joined { member: MEMBER, visit: 1 }, loaded].into_iter().chain(events);
    assert_replays(start, SharePartition::new(Shipped, EPOCH, settings), events)
}

/// Of three batches with four records each.
fn read(records: i64, is_exact: bool) -> Event {
    let batches = [0, 4, 8]
        .map(|at| Batch { offsets: Offset(at)..Offset(at + 4), content: Content::Records });
    let want = Want { member: MEMBER, records, is_exact, has_others: false };
    Event::Read { want, read: Read { batches: batches.into(), aborted: Vec::new() }, now: 0 }
}

fn acknowledge(offset: i64, verdict: Verdict) -> Event {
    let parts = vec![Acknowledgement { offsets: Offset(offset)..Offset(offset + 1), verdict }];
    Event::Acknowledge { request: 7, member: MEMBER, parts, now: 1 }
}

#[test]
fn only_the_mode_record_limit_stops_inside_a_batch() {
    let held = |is_exact| after([read(5, is_exact)]).standing().map(|it| it.in_flight);
    assert_eq!((held(true), held(false)), (Some(5), Some(8)));
}

#[test]
fn a_standing_counts_the_records_above_the_start() {
    let verdicts = [
        acknowledge(0, Verdict::Release),
        acknowledge(1, Verdict::Release),
        acknowledge(2, Verdict::Reject),
    ];
    let machine = after([read(4, true)].into_iter().chain(verdicts).chain([read(1, true)]));
    let expected = Standing { finished: 1, in_flight: 2, returned: 2, highest_count: 2 };
    assert_eq!(machine.standing(), Some(expected));
    assert_eq!(Standing::decode(&expected.encode()), Ok(expected));
}

#[test]
fn suspects_of_a_batch_go_out_together_although_finished_records_lie_between_them() {
    let held = |count| {
        let fates = (0..).zip([Fate::Returned(count), Fate::Finished].repeat(4));
        let spans =
            fates.map(|(at, fate)| Span { first: Offset(at), end: Offset(at + 1), fate }).collect();
        let store = Store {
            grant: Offset(9),
            number: 0,
            progress: Progress { epoch: None, start: Offset::ZERO, spans },
        };
        after([Event::Loaded { store, epoch_end: None }, read(100, false)])
            .standing()
            .map(|it| it.in_flight)
    };
    assert_eq!([2, 3, 4].map(held), [8, 2, 1].map(Some));
}

#[test]
fn only_so_many_acknowledgements_wait_for_a_store() {
    let (mut machine, mut effects) =
        (after([read(1, true), acknowledge(0, Verdict::Accept)]), Vec::new());
    for _ in 0..kraft_model::limits::MAX_PARKED_REQUESTS {
        machine.step(&mut (), acknowledge(0, Verdict::Accept), &mut effects);
    }
    assert_eq!(
        effects,
        [Effect::Acknowledged { request: 7, result: Err(ErrorCode::RequestTimedOut) }]
    );
}

fn request<'a>(member: &'a str, epoch: i32) -> SessionRequest<'a> {
    SessionRequest {
        group: "g",
        member,
        epoch,
        connection: 1,
        user: None,
        added: &[],
        forgotten: &[],
    }
}

#[test]
fn a_share_session_takes_each_epoch_once_and_rotates_its_partitions() {
    let all = [0, 1, 2].map(|partition| TopicPartition { topic: TopicId(1), partition });
    let mut sessions = Sessions::with_rules(Shipped);
    let mut order = |request| {
        sessions
            .advance(request, 1)
            .map(|seat| Vec::from_iter(seat.partitions.iter().map(|it| it.0.partition)))
    };
    assert_eq!(order(SessionRequest { added: &all, ..request("a", OPEN) }), Ok(vec![0, 1, 2]));
    assert_eq!(order(request("a", 1)), Ok(vec![1, 2, 0]));
    assert_eq!(order(request("a", 1)), Err(ErrorCode::InvalidShareSessionEpoch));
    assert_eq!(order(SessionRequest { forgotten: &all[..1], ..request("a", 2) }), Ok(vec![1, 2]));
    assert_eq!(order(request("a", CLOSE)), Ok(vec![]));
    assert_eq!(order(request("a", 3)), Err(ErrorCode::ShareSessionNotFound));
}

#[test]
fn one_user_cannot_take_all_share_sessions() {
    let mut sessions = Sessions::with_rules(Shipped);
    let mut opens = |user, member| {
        sessions.advance(SessionRequest { user: Some(user), ..request(member, OPEN) }, 4).is_ok()
    };
    assert_eq!(
        ["a", "b", "c", "d", "a"].map(|it| opens("ann", it)),
        [true, true, true, false, true]
    );
    assert_eq!(["e", "f"].map(|it| opens("bob", it)), [true, false]);
}
