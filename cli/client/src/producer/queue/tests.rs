use super::*;

const NOW: Duration = Duration::ZERO;
const RECORD: NewRecord<'_> =
    NewRecord { timestamp_ms: 0, key: None, value: Some(b"value"), headers: &[] };

/// Three batches of one record each, at a broker that knows the producer.
fn three(max_in_flight: usize) -> PartitionQueue {
    let mut queue = PartitionQueue::new(0, Some((7, 0)), max_in_flight);
    for _ in 0..3 {
        queue.append(None, &RECORD, 1);
    }
    queue.probing = false;
    queue
}

fn take(queue: &mut PartitionQueue) -> Option<i32> {
    let batch = queue.take(Instant::now(), NOW, Codec::None);
    batch.expect("nothing is compressed").map(|batch| batch.base_sequence)
}

#[test]
fn batches_are_sent_in_order_up_to_the_limit() {
    let mut queue = three(2);
    assert_eq!([take(&mut queue), take(&mut queue)], [Some(0), Some(1)]);
    assert_eq!(take(&mut queue), None);
    assert!(queue.acknowledge(0).is_some());
    assert_eq!(take(&mut queue), Some(2));
}

#[test]
fn nothing_follows_the_first_batch_before_it_is_acknowledged() {
    let mut queue = three(5);
    queue.probing = PartitionQueue::new(0, Some((7, 0)), 5).probing;
    assert_eq!([take(&mut queue), take(&mut queue)], [Some(0), None]);
    queue.acknowledge(0);
    assert_eq!([take(&mut queue), take(&mut queue)], [Some(1), Some(2)]);
}

#[test]
fn after_a_failed_batch_nothing_is_sent_until_all_responses_are_received() {
    let mut queue = three(5);
    assert_eq!([take(&mut queue), take(&mut queue)], [Some(0), Some(1)]);
    queue.fail(0);
    assert_eq!(take(&mut queue), None, "1 has no response yet");
    queue.fail(1);
    assert_eq!(take(&mut queue), Some(0), "the oldest goes first");
    assert_eq!(take(&mut queue), None, "and alone");
    queue.acknowledge(0);
    assert_eq!([take(&mut queue), take(&mut queue)], [Some(1), Some(2)]);
}

#[test]
fn a_batch_that_fails_twice_still_goes_first() {
    let mut queue = three(5);
    assert_eq!([take(&mut queue), take(&mut queue)], [Some(0), Some(1)]);
    queue.fail(0);
    queue.fail(1);
    assert_eq!(take(&mut queue), Some(0));
    queue.fail(0);
    assert_eq!([take(&mut queue), take(&mut queue)], [Some(0), None]);
}

#[test]
fn a_batch_that_was_sent_behind_another_may_be_out_of_order() {
    let mut queue = three(5);
    take(&mut queue);
    take(&mut queue);
    assert!(queue.was_alone(0));
    queue.acknowledge(0);
    assert!(!queue.was_alone(1), "0 was in flight when 1 was sent");
    queue.fail(1);
    assert_eq!(take(&mut queue), Some(1));
    assert!(queue.was_alone(1), "nothing else is in flight");
}

#[test]
fn an_open_batch_is_sent_when_its_linger_time_is_over() {
    let mut queue = PartitionQueue::new(0, None, 1);
    queue.append(None, &RECORD, 1_000);
    let linger = Duration::from_secs(60);
    let opened = queue.oldest().expect("one record is waiting");
    assert!(!queue.is_ready(opened, linger));
    assert!(queue.is_ready(opened + linger, linger));
    assert_eq!(queue.lingers_until(linger), Some(opened + linger));
}

#[test]
fn sequences_wrap_to_zero() {
    assert_eq!(sequence_after(i32::MAX, 1), 0);
    assert_eq!(sequence_after(i32::MAX - 1, 3), 1);
    assert_eq!(sequence_after(0, 5), 5);
}

#[test]
fn a_batch_that_is_too_large_is_split_and_one_that_may_be_written_is_not() {
    let mut queue = PartitionQueue::new(0, Some((7, 0)), 5);
    queue.probing = false;
    let take = |queue: &mut PartitionQueue, records| {
        (0..records).for_each(|_| _ = queue.append(None, &RECORD, 1_000));
        let batch = queue.take(Instant::now(), NOW, Codec::Gzip).expect("memory takes every write");
        batch.map(|it| (it.base_sequence, it.sealed.count))
    };
    assert_eq!([take(&mut queue, 5), take(&mut queue, 5)], [Some((0, 5)), Some((5, 5))]);
    queue.fail(0);
    queue.shrink(5);
    assert_eq!(take(&mut queue, 0), Some((0, 5)), "its response was lost");
    queue.acknowledge(0);
    assert_eq!(
        [0, 0, 4, 0].map(|it| take(&mut queue, it)),
        [(5, 2), (7, 3), (10, 2), (12, 2)].map(Some)
    );
}
