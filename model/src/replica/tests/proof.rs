//! The check of steps notices a wrong truncation, deletion or restart.
//!
//! Each test lets the machine take a step that meets all conditions, and then spoils the result.

use super::*;
use crate::EpochEnd;
use crate::proof::checked;
use crate::replica::proof::restart::{self, Stored};
use crate::replica::proof::{Input, State, Step};

type Broken = Option<&'static str>;

/// A replica after its step, and the effects.
struct Outcome {
    replica: Replica<Shipped>,
    log: SmallLog,
    effects: Effects,
}

impl Outcome {
    fn respond(&mut self, wrong: FetchOutcome<Offset>) {
        for effect in &mut self.effects {
            if let Effect::FetchResponse { outcome, .. } = effect {
                *outcome = wrong.clone();
            }
        }
    }
}

fn broken_by(run: impl FnOnce()) -> Broken {
    let ((), findings) = checked(run);
    findings.broken
}

fn outcome_of(before: &Bench, event: &Event<SmallBatch>) -> Outcome {
    let mut after =
        Outcome { replica: before.replica.clone(), log: before.log, effects: Vec::new() };
    after.replica.step(&mut after.log, event.clone(), &mut after.effects);
    after
}

fn judge(before: &Bench, event: &Event<SmallBatch>, after: &Outcome) -> Broken {
    let step = Step {
        before: State::of(&before.replica, &before.log),
        input: Input::of(event, &before.log),
        after: State::of(&after.replica, &after.log),
        effects: &after.effects,
    };
    broken_by(|| step.check())
}

#[track_caller]
fn assert_breaks(
    condition: &str,
    before: &Bench,
    event: &Event<SmallBatch>,
    spoil: impl FnOnce(&mut Outcome),
) {
    let mut after = outcome_of(before, event);
    assert_eq!(judge(before, event, &after), None, "the machine's own step");
    spoil(&mut after);
    assert_eq!(judge(before, event, &after), Some(condition));
}

/// Replica 0, which leads epoch 5 with replica 1 in its ISR.
fn leader_with(epochs: &[u8]) -> Bench {
    let mut leader = Bench::new(0).holding(epochs);
    leader.sees(view(0, 5, 5, &[0, 1]));
    leader
}

/// Replica 1, which follows in that epoch.
fn follower_with(epochs: &[u8]) -> Bench {
    let mut follower = Bench::new(1).holding(epochs);
    follower.sees(view(0, 5, 5, &[0, 1]));
    follower
}

fn open_fetch(follower: &Bench) -> FetchPosition {
    let (_, position) = follower.replica.fetching().expect("it fetches");
    position
}

fn response(position: FetchPosition, outcome: FetchOutcome<SmallBatch>) -> Event<SmallBatch> {
    Event::Fetched { leader: NodeId(0), answer: Fetched { position, outcome } }
}

fn diverging<B>(epoch: i32, end: i64) -> FetchOutcome<B> {
    FetchOutcome::Diverging(EpochEnd { epoch, end: Offset(end) })
}

/// The records from `first_offset` on of a leader with four records of epoch 1.
fn records(first_offset: i64, high_watermark: i64, log_start: i64) -> FetchOutcome<SmallBatch> {
    FetchOutcome::Records {
        records: leader_with(&[1, 1, 1, 1]).log.read(Offset(first_offset)),
        high_watermark: Offset(high_watermark),
        log_start: Offset(log_start),
    }
}

fn out_of_range(log_start: i64) -> FetchOutcome<SmallBatch> {
    FetchOutcome::OutOfRange { log_start: Offset(log_start), end: Offset(4) }
}

#[test]
fn a_new_record_of_an_earlier_epoch_is_noticed() {
    let batch = SmallBatch::new(0, None);
    let append = Event::Append { request: 0, batch, acks: Acks::None, origin: Origin::Client };
    assert_breaks("a leader's new records have its epoch", &leader_with(&[]), &append, |after| {
        after.log.records_mut()[0].epoch = 4;
    });
}

#[test]
fn a_wrong_divergence_is_noticed() {
    let leader = leader_with(&[1, 2, 2, 4]);
    let too_early = "a divergence is not before the end of the fetcher's last epoch";
    let diverged = Event::Fetch(fetch(1, 5, 4, 3));
    assert_breaks(too_early, &leader, &diverged, |after| after.respond(diverging(2, 2)));
    assert_breaks(too_early, &leader, &diverged, |after| after.respond(diverging(1, 3)));

    let groundless = "a leader reports a divergence only for a log that does not agree";
    let agreeing = Event::Fetch(fetch(1, 5, 2, 2));
    assert_breaks(groundless, &leader, &agreeing, |after| after.respond(diverging(2, 3)));

    let deposed = "only the leader of its epoch answers a fetch";
    let of_next_epoch = Event::Fetch(fetch(1, 6, 4, 3));
    assert_breaks(deposed, &leader, &of_next_epoch, |after| after.respond(diverging(2, 3)));
}

#[test]
fn a_truncation_that_goes_too_far_is_noticed() {
    let follower = follower_with(&[1, 2, 2, 3]);
    let too_far = "a follower truncates only behind the divergence";
    let by_epoch = response(open_fetch(&follower), diverging(2, 4));
    assert_breaks(too_far, &follower, &by_epoch, |after| after.log.truncate(Offset(2)));
    let by_offset = response(open_fetch(&follower), diverging(2, 2));
    assert_breaks(too_far, &follower, &by_offset, |after| after.log.truncate(Offset(1)));
}

#[test]
fn a_truncation_below_the_start_is_noticed() {
    let mut follower = follower_with(&[1, 2, 2]);
    follower.log.advance_start(Offset(2));
    let event = response(open_fetch(&follower), diverging(1, 1));
    assert_breaks("a truncation stops at the log's start", &follower, &event, |after| {
        after.log.restart_at(Offset(1));
    });
}

#[test]
fn a_truncation_for_a_late_response_is_noticed() {
    let follower = follower_with(&[1, 3]);
    let truncate = |after: &mut Outcome| after.log.truncate(Offset(1));

    let in_earlier_epoch = FetchPosition { leader_epoch: LeaderEpoch(4), ..open_fetch(&follower) };
    let event = response(in_earlier_epoch, diverging(1, 1));
    assert_breaks("a follower uses only responses of its epoch", &follower, &event, truncate);

    let of_other_log = FetchPosition { last_epoch: LeaderEpoch(2), ..open_fetch(&follower) };
    let event = response(of_other_log, diverging(1, 1));
    let condition = "a follower truncates only for a fetch from the end of its log";
    assert_breaks(condition, &follower, &event, truncate);
}

#[test]
fn a_deletion_is_noticed_on_a_follower_and_above_the_high_watermark() {
    let delete_first_record = |mut bench: Bench| {
        bench.log.advance_start(Offset(1));
        let event = Event::StartMoved(Offset(1));
        judge(&bench, &event, &outcome_of(&bench, &event))
    };
    let mut committed = leader_with(&[1]);
    committed.step(Event::Fetch(fetch(1, 5, 1, 1)));
    assert_eq!(delete_first_record(committed), None);
    assert_eq!(
        delete_first_record(leader_with(&[1])),
        Some("a leader deletes only committed records")
    );
    assert_eq!(
        delete_first_record(follower_with(&[1])),
        Some("only a leader decides to delete records")
    );
}

#[test]
fn a_follower_that_deletes_too_much_is_noticed() {
    let follower = follower_with(&[1]);
    let event = response(open_fetch(&follower), records(1, 3, 2));
    let beyond_leader = "a follower deletes only records below its leader's start";
    assert_breaks(beyond_leader, &follower, &event, |after| after.log.advance_start(Offset(3)));
    assert_breaks("a follower deletes only committed records", &follower, &event, |after| {
        after.replica.high_watermark = Offset(1);
    });
}

#[test]
fn a_log_that_begins_again_at_the_wrong_offset_is_noticed() {
    let follower = follower_with(&[1]);
    let event = response(open_fetch(&follower), out_of_range(2));
    assert_breaks("a log begins again only at its leader's start", &follower, &event, |after| {
        after.log.restart_at(Offset(3));
    });
}

#[test]
fn a_log_that_begins_again_although_the_leader_has_its_records_is_noticed() {
    let follower = follower_with(&[1, 1, 1]);
    let condition = "a log begins again only if it has no record behind its leader's start";

    let event = response(open_fetch(&follower), out_of_range(2));
    assert_breaks(condition, &follower, &event, |after| after.log.restart_at(Offset(2)));

    let overlapping = response(open_fetch(&follower), records(2, 2, 2));
    assert_breaks(condition, &follower, &overlapping, |after| {
        after.log = leader_with(&[1, 1, 1, 1]).log;
        after.log.advance_start(Offset(2));
    });
}

#[test]
fn a_wrong_restart_is_noticed() {
    let stored = Stored { checkpoint: Offset(3), log_start: Offset(1), is_same_log: false };
    assert_eq!(broken_by(|| restart::trust_checkpoint(&stored, Offset(1))), None);
    assert_eq!(
        broken_by(|| restart::trust_checkpoint(&stored, Offset(3))),
        Some("a new process trusts only a checkpoint of the log that it finds")
    );

    let idle = Bench::new(0).replica.role;
    assert_eq!(broken_by(|| restart::create_replica(Offset(1), Offset(1), &idle)), None);
    assert_eq!(
        broken_by(|| restart::create_replica(Offset(1), Offset(2), &idle)),
        Some("a new replica's high watermark is not above the stored one")
    );
    let leading = Bench::leader().replica.role;
    assert_eq!(
        broken_by(|| restart::create_replica(Offset(1), Offset(1), &leading)),
        Some("a new replica has no role")
    );
}
