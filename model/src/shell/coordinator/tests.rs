use super::*;
use crate::coordinator::tests::group::{
    Group, GroupRecord, RebalanceTimeout, Request, Response, TopicDeleted,
};
use crate::limits::{MAX_WAITING_BYTES, MAX_WAITING_DECISIONS};
use crate::shell::Platform;
use crate::{Shipped, TopicId};

const PARTITION: TopicPartition = TopicPartition { topic: TopicId(1), partition: 0 };
const REFUSED: Result<Offset, ErrorCode> = Err(ErrorCode::NotEnoughReplicas);

/// A client that has closed its connection.
const GONE: &str = "gone";

/// Identifies the sender of a request.
type Client = &'static str;

#[derive(Default)]
struct Recorded {
    answers: Vec<(Client, Answer<Group>)>,
    jobs: Vec<Job<Group>>,
    is_timer_running: bool,
    will_lead: bool,
}

impl Platform for Recorded {
    type Peer = Client;
    type Message = Answer<Group>;
    type Timer = (TopicPartition, RebalanceTimeout);
    type Job = Job<Group>;

    fn send(&mut self, to: Client, answer: Answer<Group>) {
        self.answers.push((to, answer));
    }

    fn set_timer(&mut self, _: Self::Timer) {
        self.is_timer_running = true;
    }

    fn cancel_timer(&mut self, _: Self::Timer) {
        self.is_timer_running = false;
    }

    fn start(&mut self, job: Job<Group>) {
        self.jobs.push(job);
    }
}

impl CoordinatorPlatform<Group, Shipped, Client> for Recorded {
    fn will_lead(&self, _: TopicPartition) -> bool {
        self.will_lead
    }

    fn waits(&self, client: &Client) -> bool {
        *client != GONE
    }
}

struct Broker {
    shell: Coordinators<Group, Shipped, Client>,
    world: Recorded,
}

impl Broker {
    fn new() -> Broker {
        let group = Group { members: 2, is_topic_deleted: false };
        Broker { shell: Coordinators::new(group, Shipped), world: Recorded::default() }
    }

    /// Leads an empty log in epoch 1.
    fn active() -> Broker {
        let mut broker = Broker::new();
        broker.led(1, 0);
        assert!(broker.jobs().is_empty(), "there is nothing to read");
        broker
    }

    fn led(&mut self, epoch: i32, end: i64) {
        self.shell.led(PARTITION, LeaderEpoch(epoch), Offset(end), &mut self.world);
    }

    fn request(&mut self, client: Client, request: Request) {
        self.shell.request(PARTITION, request, 0, client, &mut self.world);
    }

    fn commit(&mut self, client: Client, position: i64) {
        self.request(client, Request::CommitOffset(position));
    }

    fn read(&mut self, epoch: i32, from: i64, records: &[GroupRecord], end: i64) {
        let chunk = Chunk { batches: vec![(Offset(from), records.to_vec())], end: Offset(end) };
        self.shell.read(PARTITION, LeaderEpoch(epoch), chunk, &mut self.world);
    }

    fn appended(&mut self, epoch: i32, result: Result<Offset, ErrorCode>) {
        self.shell.appended(PARTITION, LeaderEpoch(epoch), result, &mut self.world);
    }

    fn jobs(&mut self) -> Vec<Job<Group>> {
        std::mem::take(&mut self.world.jobs)
    }

    fn answers(&mut self) -> Vec<(Client, Answer<Group>)> {
        std::mem::take(&mut self.world.answers)
    }
}

fn append(epoch: i32, positions: &[i64]) -> Job<Group> {
    let records = positions.iter().map(|&position| GroupRecord::Position(Some(position))).collect();
    Job::Append { partition: PARTITION, epoch: LeaderEpoch(epoch), records }
}

fn read_from(epoch: i32, from: i64) -> Job<Group> {
    Job::Read { partition: PARTITION, epoch: LeaderEpoch(epoch), from: Offset(from) }
}

#[test]
fn early_requests_wait_until_the_whole_log_is_replayed_and_keep_their_order() {
    let mut broker = Broker::new();
    broker.request("elsewhere", Request::FetchOffset);
    assert_eq!(broker.answers(), [("elsewhere", Err(ErrorCode::NotCoordinator))]);
    broker.world.will_lead = true;
    broker.commit("first", 7);
    broker.led(1, 3);
    assert_eq!(broker.jobs(), [read_from(1, 0)]);
    broker.commit("second", 8);
    broker.commit(GONE, 9);
    broker.read(1, 0, &[GroupRecord::Position(Some(5))], 2);
    assert_eq!(broker.jobs(), [read_from(1, 2)]);
    broker.shell.tick(&mut broker.world);
    broker.commit("third", 10);
    assert_eq!(broker.answers(), []);
    broker.read(1, 2, &[GroupRecord::Position(Some(6))], 3);
    assert_eq!(broker.jobs(), [append(1, &[7])]);
    broker.appended(1, Ok(Offset(3)));
    assert_eq!(broker.jobs(), [append(1, &[8, 10])]);
}

#[test]
fn early_requests_are_refused_after_a_while_or_when_leadership_is_lost() {
    let mut broker = Broker::new();
    broker.led(1, 3);
    let loading = |client| (client, Err(ErrorCode::CoordinatorLoadInProgress));
    broker.request("a", Request::FetchOffset);
    broker.shell.tick(&mut broker.world);
    broker.request("b", Request::FetchOffset);
    assert_eq!(broker.answers(), []);
    broker.shell.tick(&mut broker.world);
    assert_eq!(broker.answers(), [loading("a")]);
    broker.shell.lost(PARTITION, &mut broker.world);
    assert_eq!(broker.answers(), [("b", Err(ErrorCode::NotCoordinator))]);
}

#[test]
fn decisions_share_the_append_after_the_one_in_progress() {
    let mut broker = Broker::active();
    broker.commit("a", 1);
    broker.commit("b", 2);
    broker.commit("c", 3);
    assert_eq!(broker.jobs(), [append(1, &[1])]);
    assert_eq!(broker.answers(), []);
    broker.appended(1, Ok(Offset(0)));
    assert_eq!(broker.answers(), [("a", Ok(Response::Committed))]);
    assert_eq!(broker.jobs(), [append(1, &[2, 3])]);
    broker.appended(1, Ok(Offset(1)));
    assert_eq!(broker.answers(), [("b", Ok(Response::Committed)), ("c", Ok(Response::Committed))]);
    assert_eq!(broker.jobs(), []);
}

#[test]
fn decisions_that_wait_take_a_limited_number_of_bytes() {
    const SIZE: i64 = MAX_WAITING_BYTES as i64 / 4;
    let mut broker = Broker::active();
    // The first one is being appended, and four others wait for it.
    (0..5).for_each(|_| broker.commit("early", SIZE));
    assert_eq!(broker.answers(), []);
    broker.commit("late", 1);
    assert_eq!(broker.answers(), [("late", Err(ErrorCode::CoordinatorNotAvailable))]);
    broker.appended(1, Ok(Offset(0)));
    broker.commit("again", 1);
    assert_eq!(broker.answers(), [("early", Ok(Response::Committed))]);
}

#[test]
fn the_decisions_of_one_owner_leave_room_for_those_of_others() {
    const ODD: i64 = MAX_WAITING_BYTES as i64 / 4 + 1;
    let mut broker = Broker::active();
    // The first one is being appended, and the second waits for it.
    (0..3).for_each(|_| broker.commit("greedy", ODD));
    broker.commit("modest", 2);
    assert_eq!(broker.answers(), [("greedy", Err(ErrorCode::CoordinatorNotAvailable))]);
    broker.appended(1, Ok(Offset(0)));
    broker.commit("again", ODD);
    assert_eq!(broker.answers(), [("greedy", Ok(Response::Committed))]);
}

#[test]
fn one_huge_decision_leaves_room_for_those_of_others() {
    let mut broker = Broker::active();
    broker.commit("first", 2);
    broker.commit("greedy", 2 * MAX_WAITING_BYTES as i64 + 1);
    broker.commit("modest", 2);
    assert_eq!(broker.answers(), []);
}

#[test]
fn few_requests_of_one_owner_wait_while_the_coordinator_loads() {
    let mut broker = Broker::new();
    broker.led(1, 3);
    for _ in 0..2 {
        (0..=crate::limits::MAX_PARKED_REQUESTS_OF_ONE).for_each(|_| broker.commit("greedy", 1));
        broker.commit("modest", 2);
        assert_eq!(broker.answers(), [("greedy", Err(ErrorCode::CoordinatorLoadInProgress))]);
        (0..2).for_each(|_| broker.shell.tick(&mut broker.world));
        broker.answers();
    }
}

#[test]
fn many_small_decisions_of_one_owner_leave_room_for_those_of_others() {
    let mut broker = Broker::active();
    (0..=MAX_WAITING_DECISIONS).for_each(|_| broker.commit("greedy", 1));
    broker.commit("modest", 2);
    let refused = broker.answers();
    assert!(!refused.is_empty() && refused.iter().all(|(client, _)| *client == "greedy"));
}

#[test]
fn responses_that_wait_for_a_commit_take_a_limited_number_of_bytes() {
    let mut broker = Broker::active();
    broker.commit("writer", MAX_WAITING_BYTES as i64 / 8);
    (0..3).for_each(|_| broker.request("reader", Request::FetchOffset));
    broker.commit("member", 1);
    assert_eq!(broker.answers(), [("reader", Err(ErrorCode::CoordinatorNotAvailable))]);
    broker.appended(1, Ok(Offset(0)));
    assert_eq!(broker.answers().len(), 3);
    broker.request("reader", Request::FetchOffset);
    assert_eq!(broker.answers(), [], "it waits for the member's commit");
}

#[test]
fn nothing_is_appended_or_answered_after_leadership_is_lost() {
    let mut broker = Broker::active();
    broker.commit("a", 1);
    broker.commit("b", 2);
    broker.request("joining", Request::Join);
    broker.jobs();
    broker.shell.lost(PARTITION, &mut broker.world);
    let not_coordinator = |client| (client, Ok(Response::NotCoordinator));
    assert_eq!(broker.answers(), ["a", "b", "joining"].map(not_coordinator));
    assert!(!broker.world.is_timer_running);
    broker.led(3, 1);
    broker.appended(1, Ok(Offset(0)));
    assert_eq!(broker.jobs(), [read_from(3, 0)], "the result of an append of epoch 1 is ignored");
    assert_eq!(broker.answers(), []);
}

#[test]
fn a_refused_append_drops_every_decision_after_it() {
    let mut broker = Broker::active();
    broker.commit("a", 1);
    broker.commit("b", 2);
    broker.jobs();
    broker.appended(1, REFUSED);
    let not_coordinator = |client| (client, Ok(Response::NotCoordinator));
    assert_eq!(broker.answers(), ["a", "b"].map(not_coordinator));
    assert_eq!(broker.jobs(), []);
    broker.request("c", Request::FetchOffset);
    assert_eq!(broker.answers(), [("c", Ok(Response::Position(None)))]);
    broker.commit("a", 1);
    assert_eq!(broker.jobs(), [append(1, &[1])]);
}

#[test]
fn a_record_of_another_writer_is_replayed_before_the_coordinator_continues() {
    let mut broker = Broker::active();
    broker.commit("a", 1);
    broker.jobs();
    broker.appended(1, Ok(Offset(1)));
    assert_eq!(broker.answers(), [("a", Ok(Response::NotCoordinator))]);
    assert_eq!(broker.jobs(), [read_from(1, 0)]);
    broker.read(1, 0, &[GroupRecord::Position(Some(9)), GroupRecord::Position(Some(1))], 2);
    broker.commit("b", 2);
    assert_eq!(broker.jobs(), [append(1, &[2])]);
    broker.appended(1, Ok(Offset(2)));
    assert_eq!(broker.answers(), [("b", Ok(Response::Committed))]);
}

#[test]
fn a_coordinator_that_leads_again_reads_only_what_it_lacks() {
    let mut broker = Broker::active();
    broker.commit("a", 1);
    broker.appended(1, Ok(Offset(0)));
    broker.commit("b", 2);
    broker.jobs();
    broker.answers();
    broker.led(2, 2);
    assert_eq!(broker.answers(), [("b", Ok(Response::NotCoordinator))]);
    assert_eq!(broker.jobs(), [read_from(2, 1)]);
    broker.read(2, 1, &[GroupRecord::Position(Some(2))], 2);
    broker.request("c", Request::FetchOffset);
    assert_eq!(broker.answers(), [("c", Ok(Response::Position(Some(2))))]);
}

#[test]
fn a_late_read_of_an_earlier_epoch_does_not_activate_a_coordinator() {
    let mut broker = Broker::new();
    broker.led(1, 1);
    broker.shell.lost(PARTITION, &mut broker.world);
    broker.led(3, 2);
    broker.read(1, 0, &[GroupRecord::Position(Some(1))], 2);
    broker.request("a", Request::FetchOffset);
    assert_eq!(broker.answers(), []);
}

#[test]
fn a_notice_reaches_coordinators_that_begin_later() {
    let mut broker = Broker::new();
    broker.shell.notice(&TopicDeleted, &mut broker.world);
    broker.led(1, 1);
    broker.read(1, 0, &[GroupRecord::Position(Some(5))], 1);
    let forgets = Job::Append {
        partition: PARTITION,
        epoch: LeaderEpoch(1),
        records: vec![GroupRecord::Position(None)],
    };
    assert_eq!(broker.jobs(), [read_from(1, 0), forgets]);
}

#[test]
fn a_notice_for_one_partition_does_not_reach_the_others() {
    let mut broker = Broker::active();
    broker.commit("a", 5);
    broker.appended(1, Ok(Offset(0)));
    broker.jobs();
    let other = TopicPartition { partition: 1, ..PARTITION };
    broker.shell.notice_to(other, TopicDeleted, &mut broker.world);
    assert_eq!(broker.jobs(), []);
    broker.shell.notice_to(PARTITION, TopicDeleted, &mut broker.world);
    assert_eq!(broker.jobs().len(), 1, "it deletes the offset");
}

/// Otherwise it would be refused without a pause, as long as replicas are missing.
#[test]
fn a_coordinator_whose_first_append_is_refused_pauses_before_the_next_one() {
    let mut broker = Broker::new();
    broker.shell.notice(&TopicDeleted, &mut broker.world);
    broker.led(1, 1);
    broker.read(1, 0, &[GroupRecord::Position(Some(5))], 1);
    let first = broker.jobs().pop().expect("it deletes the offset");
    broker.appended(1, REFUSED);
    broker.request("a", Request::FetchOffset);
    assert_eq!((broker.jobs(), broker.answers()), (vec![], vec![]));
    broker.shell.tick(&mut broker.world);
    assert_eq!(broker.jobs(), [first]);
    broker.appended(1, Ok(Offset(1)));
    assert_eq!(broker.answers(), [("a", Ok(Response::Position(None)))]);
    broker.commit("b", 1);
    broker.appended(1, REFUSED);
    broker.request("c", Request::FetchOffset);
    assert_eq!(broker.answers().pop(), Some(("c", Ok(Response::Position(None)))), "no pause");
}
