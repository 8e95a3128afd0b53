//! More producers than a partition remembers, and more transactions than may be open (T30).

use super::*;
use crate::limits::{FORGOTTEN_PRODUCERS, MAX_OPEN_TRANSACTIONS, MAX_PRODUCERS};
use crate::producer::TransactionVersion;
use crate::replica::{BatchHeader, BatchKind, ProducerBatch};
use crate::{ProducerEpoch, ProducerId};

/// Later producers have lower ids, so that the order in the log is not that of the ids.
fn first_batch(number: usize, kind: BatchKind) -> ProducerBatch {
    let (id, epoch) = (ProducerId(1_000_000 - number as i64), ProducerEpoch(0));
    ProducerBatch { id, epoch, first_sequence: 0, last_sequence: 0, timestamp: 0, kind }
}

fn crowd(count: usize, kind: BatchKind) -> Producers {
    let mut producers = Producers::default();
    for number in 0..count {
        let (base, producer) = (Offset(number as i64), Some(first_batch(number, kind)));
        producers.replay(&BatchHeader { base, end: base.plus(1), epoch: LeaderEpoch(0), producer });
    }
    producers
}

#[test]
fn the_producers_that_are_furthest_back_in_the_log_are_forgotten() {
    let producers = crowd(MAX_PRODUCERS + 1, BatchKind::Plain);
    let is_forgotten =
        |number: &usize| producers.get(first_batch(*number, BatchKind::Plain).id).is_none();
    assert!((0..=MAX_PRODUCERS).filter(is_forgotten).eq(0..FORGOTTEN_PRODUCERS));
}

#[test]
fn a_transaction_too_many_is_refused() {
    let origin = Origin::Joined { since: Offset::ZERO, version: TransactionVersion::Two };
    let next_after = |count| {
        let next = first_batch(count, BatchKind::Transactional);
        crowd(count, BatchKind::Transactional).check(Shipped, origin, &next).err()
    };
    assert_eq!(next_after(MAX_OPEN_TRANSACTIONS - 1), None);
    assert_eq!(next_after(MAX_OPEN_TRANSACTIONS), Some(ErrorCode::TransactionAbortable));
}
