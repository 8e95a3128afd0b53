//! Producers of transaction version 1 that the partition has forgotten (T25).

use super::*;
use crate::limits::MAX_PRODUCERS;
use crate::producer::TransactionVersion;
use crate::replica::small_log::{SmallKind, SmallRecord};
use crate::{ProducerEpoch, ProducerId};

const ID: ProducerId = ProducerId(7);
const AGAIN: Result<(), ErrorCode> = Err(ErrorCode::NotEnoughReplicas);

impl Bench {
    fn announce(&mut self, producer: ProducerId, epoch: i16, sequence: u8) {
        let (epoch, sequence) = (ProducerEpoch(epoch), sequence.into());
        self.step(Event::Announced { producer, epoch, sequence });
    }

    fn put(&mut self, kind: SmallKind, sequence: u8, origin: Origin) -> Result<(), ErrorCode> {
        let record = SmallRecord { produced: Some((7, sequence)), kind, ..SmallRecord::default() };
        let batch = SmallBatch { base: 0, records: [record].into_iter().collect() };
        let effects = self.step(Event::Append { request: 0, batch, acks: Acks::Leader, origin });
        replies(&effects)[0].1.map(drop)
    }

    /// A batch arrives, and the coordinator confirms its transaction.
    fn arrive(&mut self, sequence: u8) -> Result<(), ErrorCode> {
        self.announce(ID, 0, sequence);
        let since = self.replica.producers().end_of(ID);
        let origin = Origin::Joined { since, version: TransactionVersion::One };
        self.put(SmallKind::Transactional, sequence, origin)
    }

    fn abort(&mut self) {
        assert_eq!(self.put(SmallKind::Abort, 0, Origin::Marker(TransactionVersion::One)), Ok(()));
    }
}

#[test]
fn a_forgotten_producer_continues_when_it_repeats_its_batch() {
    let mut leader = Bench::leader();
    assert_eq!(leader.arrive(0), Ok(()));
    for sequence in [1, 2] {
        leader.abort();
        leader.step(Event::ProducersChecked { now: 0, expiration: 0 });
        assert_eq!([leader.arrive(sequence), leader.arrive(sequence)], [AGAIN, Ok(())]);
    }
    assert_eq!(leader.arrive(4), Err(ErrorCode::OutOfOrderSequenceNumber));
}

#[test]
fn a_producer_of_which_only_a_marker_is_known_continues_too() {
    let mut leader = Bench::leader();
    assert_eq!(leader.arrive(4), AGAIN);
    leader.abort();
    assert_eq!([leader.arrive(5), leader.arrive(5)], [AGAIN, Ok(())], "it has given 4 up");
}

/// A client sends three batches at once, and then repeats those without an acknowledgement. The first ones may
/// go to another broker at first, and the coordinator may fail for any batch of two rounds.
#[test]
fn no_batch_overtakes_one_that_was_refused() {
    for (first, elsewhere) in [0, 5].into_iter().flat_map(|it| [(it, 0), (it, 1), (it, 2)]) {
        for failures in 0..1 << 6 {
            let (mut leader, mut next) = (Bench::leader(), first);
            for round in 0..4 {
                let from = if round == 0 { first + elsewhere } else { next };
                for sequence in from..first + 3 {
                    if failures >> (round * 3 + sequence - first) & 1 == 1 {
                        leader.announce(ID, 0, sequence);
                    } else if leader.arrive(sequence).is_ok() {
                        assert_eq!(sequence, next, "{elsewhere} elsewhere, {failures:b}");
                        next += 1;
                    }
                }
            }
            assert_eq!(next, first + 3, "{elsewhere} elsewhere, {failures:b}");
        }
    }
}

#[test]
fn only_batches_of_the_latest_epoch_count() {
    let mut leader = Bench::leader();
    assert_eq!(leader.arrive(5), AGAIN);
    leader.announce(ID, 1, 5);
    assert_eq!([leader.arrive(5), leader.arrive(5)], [AGAIN, AGAIN]);
}

#[test]
fn the_number_of_announced_producers_is_limited() {
    let mut leader = Bench::leader();
    assert_eq!(leader.arrive(5), AGAIN);
    (0..MAX_PRODUCERS as i64).for_each(|other| leader.announce(ProducerId(8 + other), 0, 1));
    assert_eq!([leader.arrive(5), leader.arrive(5)], [AGAIN, Ok(())]);
}

#[test]
fn a_batch_after_the_wrap_of_the_numbers_does_not_overtake_one_before_it() {
    let mut leader = Bench::leader();
    leader.step(Event::Announced { producer: ID, epoch: ProducerEpoch(0), sequence: i32::MAX });
    assert_eq!([leader.arrive(3), leader.arrive(3)], [AGAIN, AGAIN]);
}

#[test]
fn an_earlier_batch_must_arrive_twice_itself() {
    let mut leader = Bench::leader();
    assert_eq!([6, 5, 5].map(|sequence| leader.arrive(sequence)), [AGAIN, AGAIN, Ok(())]);
}

#[test]
fn another_producer_takes_no_place_while_there_is_room() {
    let mut leader = Bench::leader();
    assert_eq!(leader.arrive(5), AGAIN);
    leader.announce(ProducerId(8), 0, 1);
    assert_eq!(leader.arrive(5), Ok(()));
}
