//! The follower: fetching, appending, truncating.

use super::*;
use crate::EpochEnd;

fn records(position: FetchPosition, log: &SmallLog, high_watermark: i64) -> Fetched<SmallBatch> {
    let outcome = FetchOutcome::Records {
        records: log.read(position.offset),
        high_watermark: Offset(high_watermark),
        log_start: log.start(),
    };
    Fetched { position, outcome }
}

fn answered(position: FetchPosition, outcome: FetchOutcome<SmallBatch>) -> Event<SmallBatch> {
    Event::Fetched { leader: NodeId(0), answer: Fetched { position, outcome } }
}

#[test]
fn a_follower_appends_records_and_fetches_the_next_ones() {
    let leader = Bench::new(0).holding(&[1, 1]);
    let mut follower = Bench::new(1);
    let first = fetch_position(&follower.sees(view(0, 1, 1, &[0, 1, 2]))).expect("it fetches");
    let answer = records(first, &leader.log, 1);
    let next = follower.step(Event::Fetched { leader: NodeId(0), answer });
    assert_eq!(fetch_position(&next).map(|position| position.offset), Some(Offset(2)));
    assert_eq!(follower.high_watermark(), 1);
}

#[test]
fn the_high_watermark_never_passes_the_followers_own_end() {
    let leader = Bench::new(0).holding(&[1]);
    let mut follower = Bench::new(1);
    let first = fetch_position(&follower.sees(view(0, 1, 1, &[0, 1]))).expect("it fetches");
    let answer = records(first, &leader.log, 5);
    follower.step(Event::Fetched { leader: NodeId(0), answer });
    assert_eq!(follower.high_watermark(), 1);
}

/// The leader can only compare epochs of records that exist.
#[test]
fn a_fetch_names_the_epoch_of_the_last_record_if_there_is_one() {
    let result = |deleted: i64| {
        let mut follower = Bench::new(1).holding(&[1, 2]);
        follower.log.advance_start(Offset(deleted));
        let asked = fetch_position(&follower.sees(view(0, 3, 3, &[0]))).expect("it fetches");
        (asked.offset.0, asked.last_epoch)
    };
    assert_eq!(result(0), (2, LeaderEpoch(2)));
    assert_eq!(result(1), (2, LeaderEpoch(2)));
    assert_eq!(result(2), (2, LeaderEpoch::UNKNOWN), "all that it had is deleted");
}

#[test]
fn a_late_fetch_response_is_ignored() {
    let leader = Bench::new(0).holding(&[1, 1]);
    let mut follower = Bench::new(1);
    let first = fetch_position(&follower.sees(view(0, 1, 1, &[0, 1, 2]))).expect("it fetches");
    let late = records(first, &leader.log, 2);
    follower.sees(view(2, 2, 2, &[1, 2]));
    assert_eq!(follower.step(Event::Fetched { leader: NodeId(0), answer: late.clone() }), []);
    follower.sees(view(0, 3, 3, &[0, 1]));
    assert_eq!(follower.step(Event::Fetched { leader: NodeId(0), answer: late }), []);
    assert_eq!(follower.log.end(), Offset(0));
}

#[test]
fn logs_that_diverge_in_several_epochs_become_equal() {
    // KIP-279: the follower does not have the epoch that the leader names, so it takes more than
    // one step.
    let mut leader = Bench::new(0).holding(&[0, 2, 2, 4]);
    let mut follower = Bench::new(1).holding(&[0, 1, 3, 3, 3]);
    leader.sees(view(0, 5, 5, &[0]));
    let first = fetch_position(&follower.sees(view(0, 5, 5, &[0]))).expect("it fetches");
    catch_up(&mut leader, &mut follower, first);
    assert_eq!(follower.epochs(), [0, 2, 2, 4]);
    assert_eq!(follower.log, leader.log);
}

#[test]
fn a_follower_does_not_truncate_to_its_high_watermark() {
    // KIP-101: the follower's records are committed, but it has not received the high watermark yet
    // when 0 becomes leader again.
    let mut follower = Bench::new(1).holding(&[1, 1]);
    let asked = follower.sees(view(0, 2, 2, &[0, 1]));
    assert_eq!(follower.high_watermark(), 0);
    assert_eq!(fetch_position(&asked).map(|position| position.offset), Some(Offset(2)));
    assert_eq!(follower.epochs(), [1, 1]);
}

#[test]
fn truncating_the_log_truncates_the_producer_state() {
    let mut follower = Bench::follower();
    for sequence in 0..3 {
        let batch = SmallBatch::new(sequence, Some((7, sequence)));
        follower.log.append_as_leader(LeaderEpoch(0), batch);
    }
    let state = follower.log.producers_at(Offset(3));
    follower.replica =
        Replica::new(Shipped, TopicPartition::default(), NodeId(1), Offset(0), state);
    let asked = fetch_position(&follower.sees(view(0, 1, 1, &[0]))).expect("it fetches");
    let divergence = EpochEnd { epoch: 0, end: Offset(2) };
    let fx = follower.step(answered(asked, FetchOutcome::Diverging(divergence)));
    assert!(fx.contains(&Effect::Truncated(Offset(2))));
    assert_eq!(*follower.replica.producers(), follower.log.producers_at(Offset(2)));
    assert_eq!(
        follower.replica.producers().entries().map(|one| one.batches.len()).sum::<usize>(),
        2
    );
}

/// Otherwise it could later lead, and acknowledge the repetition of a batch that was never committed.
#[test]
fn a_restarted_log_loses_its_own_producer_state() {
    let mut follower = Bench::new(1);
    follower.log.append_as_leader(LeaderEpoch(0), SmallBatch::new(0, Some((7, 0))));
    let state = follower.log.producers_at(Offset(1));
    follower.replica =
        Replica::new(Shipped, TopicPartition::default(), NodeId(1), Offset(0), state);
    let asked = fetch_position(&follower.sees(view(0, 1, 1, &[0]))).expect("it fetches");
    follower
        .step(answered(asked, FetchOutcome::OutOfRange { log_start: Offset(1), end: Offset(2) }));
    assert_eq!(follower.replica.producers().entries().count(), 0);
}

/// The leader's start lies at the end of the first batch, or inside the second, with which the log then begins once more.
#[test]
fn a_restarted_log_recognises_a_batch_that_its_leader_has_deleted() {
    let first_batch = || Event::Append {
        request: 0,
        batch: SmallBatch::new(0, Some((7, 0))),
        acks: Acks::Leader,
        origin: Origin::Client,
    };
    for start in [Offset(1), Offset(2)] {
        let mut leader = Bench::new(0);
        leader.sees(view(0, 1, 1, &[0, 2]));
        leader.step(first_batch());
        leader.append(1, Acks::Leader);
        leader.append(2, Acks::Leader);
        let records = leader.log.read(Offset(1));
        leader.log.advance_start(start);
        leader.step(Event::StartMoved(start));

        let mut follower = Bench::new(1);
        let asked = fetch_position(&follower.sees(view(0, 1, 1, &[0, 2]))).expect("it fetches");
        let refusal = outcome(&leader.fetched_by(1, 0)).map(&mut |_| records);
        let asked = fetch_position(&follower.step(answered(asked, refusal))).expect("it fetches");
        let rest = FetchOutcome::Records { records, high_watermark: Offset(3), log_start: start };
        follower.step(answered(asked, rest));
        follower.sees(view(1, 2, 2, &[1, 2]));
        assert_eq!(replies(&follower.step(first_batch())), [(0, Ok(0))]);
        assert_eq!(follower.log.end(), Offset(3));
    }
}

#[test]
fn truncating_records_without_a_producer_keeps_the_producer_state() {
    // The producer's record is deleted already, so the log no longer contains the state.
    let mut follower = Bench::new(1);
    for produced in [Some((7, 0)), None] {
        follower.log.append_as_leader(LeaderEpoch(0), SmallBatch::new(0, produced));
    }
    let state = follower.log.producers_at(Offset(2));
    follower.log.advance_start(Offset(1));
    let partition = TopicPartition::default();
    follower.replica = Replica::new(Shipped, partition, NodeId(1), Offset(1), state.clone());
    let asked = fetch_position(&follower.sees(view(0, 1, 1, &[0]))).expect("it fetches");
    let divergence = EpochEnd { epoch: 0, end: Offset(1) };
    let fx = follower.step(answered(asked, FetchOutcome::Diverging(divergence)));
    assert!(fx.contains(&Effect::Truncated(Offset(1))));
    assert_eq!((follower.replica.producers(), state.len()), (&state, 1));
}

/// The follower gets this response. If it objects, its leader overrules it, and responds again.
fn insist(
    follower: &mut Bench,
    asked: FetchPosition,
    outcome: FetchOutcome<SmallBatch>,
) -> Effects {
    let fx = follower.step(answered(asked, outcome.clone()));
    let Some(&Effect::Object { leader, objection }) = fx.first() else { return fx };
    follower.step(Event::Overruled { leader, objection });
    follower.step(Event::Timeout(Timer::FetchRetry));
    follower.step(answered(asked, outcome))
}

#[test]
fn truncating_lowers_the_high_watermark_to_the_logs_end() {
    let mut follower = Bench::new(1).holding(&[1, 1]);
    follower.replica.high_watermark = Offset(2);
    let asked = fetch_position(&follower.sees(view(0, 2, 2, &[0]))).expect("it fetches");
    let divergence = EpochEnd { epoch: 1, end: Offset(1) };
    insist(&mut follower, asked, FetchOutcome::Diverging(divergence));
    assert_eq!((follower.log.end(), follower.high_watermark()), (Offset(1), 1));
}

#[test]
fn a_replica_keeps_committed_records_that_its_leader_lacks() {
    let mut follower = Bench::new(1).holding(&[1, 1]);
    follower.replica.high_watermark = Offset(2);
    let asked = fetch_position(&follower.sees(view(0, 2, 2, &[0]))).expect("it fetches");
    let divergence = EpochEnd { epoch: 1, end: Offset(1) };
    let shorter = FetchOutcome::OutOfRange { log_start: Offset(0), end: Offset(0) };
    for outcome in [FetchOutcome::Diverging(divergence), shorter] {
        let fx = follower.step(answered(asked, outcome));
        assert!(fx.iter().any(|effect| matches!(effect, Effect::Object { .. })), "{fx:?}");
        assert_eq!((follower.log.end(), follower.high_watermark()), (Offset(2), 2));
        follower.step(Event::Timeout(Timer::FetchRetry));
    }
}

#[test]
fn an_in_sync_replica_may_truncate_uncommitted_records() {
    let mut follower = Bench::new(1).holding(&[1, 1]);
    follower.replica.high_watermark = Offset(1);
    let asked = fetch_position(&follower.sees(view(0, 2, 2, &[0, 1]))).expect("it fetches");
    let divergence = EpochEnd { epoch: 1, end: Offset(1) };
    let fx = follower.step(answered(asked, FetchOutcome::Diverging(divergence)));
    assert!(!fx.iter().any(|effect| matches!(effect, Effect::Violation(_))));
    assert_eq!((follower.log.end(), follower.high_watermark()), (Offset(1), 1));
}

#[test]
fn a_follower_whose_log_ends_before_the_leaders_starts_restarts_there() {
    let mut follower = Bench::new(1).holding(&[1]);
    let asked = fetch_position(&follower.sees(view(0, 2, 2, &[0]))).expect("it fetches");
    let outcome = FetchOutcome::OutOfRange { log_start: Offset(4), end: Offset(6) };
    let fx = follower.step(answered(asked, outcome));
    assert_eq!((follower.log.start(), follower.log.end()), (Offset(4), Offset(4)));
    assert_eq!(follower.high_watermark(), 4);
    assert_eq!(fetch_position(&fx).map(|position| position.offset), Some(Offset(4)));
}

/// F1: the second record of the follower was never committed, and the leader has deleted the one that replaced it.
#[test]
fn a_follower_discards_records_that_its_leader_cannot_compare() {
    let response = |own: &[u8], leaders: &[u8], isr: &[i32]| {
        let (mut leader, mut follower) =
            (Bench::new(0).holding(leaders), Bench::new(1).holding(own));
        leader.log.advance_start(Offset(2));
        leader.replica.high_watermark = Offset(2);
        leader.sees(view(0, 2, 2, isr));
        let position = fetch_position(&follower.sees(view(0, 2, 2, isr))).expect("it fetches");
        let fetch = Fetch { follower: NodeId(1), broker_epoch: broker_epoch(1), position };
        outcome(&leader.step(Event::Fetch(fetch)))
    };
    let restart = FetchOutcome::OutOfRange { log_start: Offset(2), end: Offset(3) };
    assert_eq!(response(&[1, 1], &[1, 2, 2], &[0, 2]), restart);
    let is_accepted = |outcome| matches!(outcome, FetchOutcome::Records { .. });
    assert!(is_accepted(response(&[1, 2], &[1, 2, 2], &[0, 2])), "the leader has its epoch");
    assert!(is_accepted(response(&[1, 1], &[1, 1, 2], &[0, 1])), "it is in the ISR");
}

#[test]
fn a_follower_takes_over_the_leaders_log_start() {
    let mut leader = Bench::new(0).holding(&[1, 1, 1]);
    let mut follower = Bench::new(1);
    let first = fetch_position(&follower.sees(view(0, 1, 1, &[0, 1]))).expect("it fetches");
    let answer = records(first, &leader.log, 3);
    let asked = follower.step(Event::Fetched { leader: NodeId(0), answer });
    leader.log.advance_start(Offset(2));
    let answer = records(fetch_position(&asked).expect("it asks on"), &leader.log, 3);
    let fx = follower.step(Event::Fetched { leader: NodeId(0), answer });
    assert_eq!(follower.log.start(), Offset(2));
    assert!(fx.contains(&Effect::WakeFetches));
}

#[test]
fn a_refused_follower_waits_and_fetches_again() {
    let mut follower = Bench::new(1);
    let asked = fetch_position(&follower.sees(view(0, 1, 1, &[0, 1]))).expect("it fetches");
    let refusal = FetchOutcome::Refused(ErrorCode::UnknownLeaderEpoch);
    let fx = follower.step(answered(asked, refusal));
    assert_eq!(fx, [Effect::StopFetching, Effect::SetTimer(Timer::FetchRetry)]);
    let again = follower.step(Event::Timeout(Timer::FetchRetry));
    assert_eq!(fetch_position(&again), Some(asked));
}

#[test]
fn a_failed_fetch_is_repeated_unless_there_is_a_newer_one() {
    let mut follower = Bench::new(1);
    let asked = fetch_position(&follower.sees(view(0, 1, 1, &[0, 1]))).expect("it fetches");
    let failed = Event::FetchFailed { leader: NodeId(0), position: asked };
    assert_eq!(fetch_position(&follower.step(failed.clone())), Some(asked));
    follower.sees(view(0, 2, 2, &[0, 1]));
    assert_eq!(follower.step(failed), []);
}

#[test]
fn records_that_do_not_continue_the_log_are_not_appended() {
    let mut follower = Bench::new(1);
    let asked = fetch_position(&follower.sees(view(0, 1, 1, &[0, 1]))).expect("it fetches");
    let records = SmallBatch { base: 3, ..SmallBatch::new(1, None) };
    let outcome =
        FetchOutcome::Records { records, high_watermark: Offset(0), log_start: Offset(0) };
    let fx = follower.step(answered(asked, outcome));
    assert!(fx.contains(&Effect::SetTimer(Timer::FetchRetry)));
    assert_eq!(follower.log.end(), Offset(0));
}

#[test]
fn with_flush_before_ack_a_follower_flushes_before_it_fetches() {
    let leader = Bench::new(0).holding(&[1]);
    let mut follower = Bench::new(1);
    let flushing = View { flush_before_ack: true, ..view(0, 1, 1, &[0, 1]) };
    let first = fetch_position(&follower.sees(flushing)).expect("an empty log is flushed");
    let answer = records(first, &leader.log, 0);
    let fx = follower.step(Event::Fetched { leader: NodeId(0), answer });
    assert!(fx.contains(&Effect::Flush));
    assert_eq!(fetch_position(&fx), None);
    follower.log.flush();
    let flushed = follower.step(Event::Flushed(Offset(1)));
    assert_eq!(fetch_position(&flushed).map(|position| position.offset), Some(Offset(1)));
}

#[test]
fn without_a_leader_a_follower_stops_fetching() {
    let mut follower = Bench::follower();
    let mut leaderless = view(0, 2, 2, &[]);
    leaderless.partition.leader = None;
    assert!(follower.sees(leaderless).contains(&Effect::StopFetching));
    assert!(!follower.replica.is_follower());
}

/// F1. `leader` is the range of the leader's log.
#[test]
fn an_out_of_range_follower_truncates_restarts_or_retries() {
    let result = |own_start: i64, leader: (i64, i64)| {
        let mut follower = Bench::new(1).holding(&[1, 1, 1]);
        follower.log.advance_start(Offset(own_start));
        let asked = fetch_position(&follower.sees(view(0, 2, 2, &[0]))).expect("it fetches");
        let (log_start, end) = (Offset(leader.0), Offset(leader.1));
        let fx = insist(&mut follower, asked, FetchOutcome::OutOfRange { log_start, end });
        let fetching = fetch_position(&fx).map(|position| position.offset.0);
        (follower.log.start().0, follower.log.end().0, fetching)
    };
    assert_eq!(result(0, (0, 2)), (0, 2, Some(2)), "the leader's log is shorter");
    assert_eq!(result(2, (0, 2)), (2, 2, Some(2)), "all records are truncated");
    assert_eq!(result(2, (0, 1)), (0, 0, Some(0)), "the log starts above the leader's end");
    assert_eq!(result(0, (4, 6)), (4, 4, Some(4)), "the leader's log starts later");
    assert_eq!(result(3, (0, 2)), (0, 0, Some(0)), "nothing to truncate");
    assert_eq!(result(0, (3, 5)), (3, 3, Some(3)), "the leader has deleted all these records");
    assert_eq!(result(3, (3, 5)), (3, 3, None), "the log is empty already");
    for within in [(0, 3), (2, 5), (1, 4)] {
        assert_eq!(result(0, within), (0, 3, None), "the position is in range");
    }
}

#[test]
fn a_divergence_that_truncates_nothing_is_ignored() {
    let mut follower = Bench::new(1).holding(&[1, 1]);
    let asked = fetch_position(&follower.sees(view(0, 2, 2, &[0]))).expect("it fetches");
    let nothing = EpochEnd { epoch: 1, end: Offset(2) };
    let fx = follower.step(answered(asked, FetchOutcome::Diverging(nothing)));
    assert!(
        fx.contains(&Effect::SetTimer(Timer::FetchRetry)),
        "fetching again at once would repeat for ever"
    );
    assert_eq!(follower.log.end(), Offset(2));
}

#[test]
fn a_new_leader_cancels_its_fetch_retry() {
    let mut follower = Bench::new(1).holding(&[1]);
    let asked = fetch_position(&follower.sees(view(0, 2, 2, &[0]))).expect("it fetches");
    let refused = FetchOutcome::Refused(ErrorCode::NotLeaderOrFollower);
    let fx = follower.step(answered(asked, refused));
    assert!(fx.contains(&Effect::SetTimer(Timer::FetchRetry)));
    // The bench checks that the timer is cancelled.
    follower.sees(view(1, 3, 3, &[1]));
    assert!(follower.replica.is_leader());
}

/// Records were deleted up to offset 1 of the leader's log, which lies inside a batch.
#[test]
fn a_log_that_restarts_inside_a_batch_gets_the_whole_batch() {
    let mut leader = Bench::new(0).holding(&[1, 1, 1]);
    let whole = leader.log.read(Offset(0));
    leader.log.advance_start(Offset(1));
    let mut follower = Bench::new(1);
    let asked = fetch_position(&follower.sees(view(0, 2, 2, &[0]))).expect("it fetches");
    let outcome = FetchOutcome::OutOfRange { log_start: Offset(1), end: Offset(3) };
    let asked = fetch_position(&follower.step(answered(asked, outcome))).expect("it fetches on");
    assert_eq!(asked.offset, Offset(1));
    let outcome =
        FetchOutcome::Records { records: whole, high_watermark: Offset(3), log_start: Offset(1) };
    let fx = follower.step(answered(asked, outcome.clone()));
    assert_eq!((follower.log.start(), follower.log.end()), (Offset(1), Offset(3)));
    assert_eq!(fetch_position(&fx).map(|position| position.offset), Some(Offset(3)));

    // Another leader may still have those records. Here they remain deleted.
    let mut follower = Bench::new(1);
    let asked = fetch_position(&follower.sees(view(0, 2, 2, &[0]))).expect("it fetches");
    let outcome_of_another = FetchOutcome::OutOfRange { log_start: Offset(2), end: Offset(3) };
    let asked =
        fetch_position(&follower.step(answered(asked, outcome_of_another))).expect("it fetches on");
    follower.step(answered(asked, outcome.clone()));
    assert_eq!((follower.log.start(), follower.log.end()), (Offset(2), Offset(3)));

    // The log may end where the leader's starts, with records that the leader has deleted or never had.
    let mut follower = Bench::new(1).holding(&[1, 1]);
    let asked = fetch_position(&follower.sees(view(0, 2, 2, &[0]))).expect("it fetches");
    let FetchOutcome::Records { records, .. } = outcome else { unreachable!() };
    let log_start = Offset(2);
    let deleted = FetchOutcome::Records { records, high_watermark: Offset(3), log_start };
    follower.step(answered(asked, deleted));
    assert_eq!((follower.log.start(), follower.log.end()), (Offset(2), Offset(3)));

    // Another log with records is not restarted because of such a response.
    let mut follower = Bench::new(1).holding(&[1, 1]);
    let asked = fetch_position(&follower.sees(view(0, 2, 2, &[0]))).expect("it fetches");
    let fx = follower.step(answered(asked, outcome));
    assert!(fx.contains(&Effect::SetTimer(Timer::FetchRetry)));
    assert_eq!((follower.log.start(), follower.log.end()), (Offset(0), Offset(2)));
}

#[test]
fn a_batch_that_ends_at_the_new_start_is_refused() {
    let mut follower = Bench::new(1);
    let asked = fetch_position(&follower.sees(view(0, 2, 2, &[0]))).expect("it fetches");
    let outcome = FetchOutcome::OutOfRange { log_start: Offset(2), end: Offset(3) };
    let asked = fetch_position(&follower.step(answered(asked, outcome))).expect("it fetches on");
    let before = Bench::new(0).holding(&[1, 1]).log.read(Offset(0));
    let outcome =
        FetchOutcome::Records { records: before, high_watermark: Offset(3), log_start: Offset(2) };
    let fx = follower.step(answered(asked, outcome));
    assert!(
        fx.contains(&Effect::SetTimer(Timer::FetchRetry)),
        "fetching again at once would repeat for ever"
    );
    assert_eq!((follower.log.start(), follower.log.end()), (Offset(2), Offset(2)));
}
