//! Partitions that join a transaction before they get its first batch.

use super::*;
use kraft_model::metadata::Image;
use kraft_model::replica::{Origin, ProducerStanding};
use kraft_model::transaction::{Joining, destination};

const NEW: ProducerStanding =
    ProducerStanding { opens: true, end: Offset(4), coordinator_epoch: -1 };

fn name(number: i32) -> Option<(String, i32)> {
    Some(("orders".to_owned(), number))
}

#[test]
fn only_batches_that_open_a_transaction_wait_for_the_coordinator() {
    let owner = producer(7, 1);
    let open = ProducerStanding { opens: false, end: Offset(9), ..NEW };
    let mut joining = Joining::new(TransactionVersion::Two);
    assert_eq!(joining.add(0, owner, name(0), open), Ok(()));
    assert_eq!(joining.request(ID), None);
    assert_eq!(joining.add(1, owner, name(1), NEW), Ok(()));
    let other = joining.add(2, producer(8, 1), name(2), NEW);
    assert_eq!(other, Err(ErrorCode::InvalidProducerIdMapping));
    assert_eq!(joining.request(ID), Some(add(owner, 1)));
    let origins: Vec<_> = joining.origins(Ok(Response::Add(Ok(())))).collect();
    let joined = Origin::Joined { since: Offset(4), version: TransactionVersion::Two };
    assert_eq!(origins, [(1, Ok(joined))]);
}

#[test]
fn older_clients_have_added_the_partitions_themselves() {
    let owner = producer(7, 1);
    let mut joining = Joining::new(TransactionVersion::One);
    for number in [0, 1] {
        assert_eq!(joining.add(number, owner, name(number as i32), NEW), Ok(()));
    }
    assert!(matches!(joining.request(ID), Some(Request::Verify(_))));
    let outside = Response::Verify(Ok(partitions(&[1])));
    let origins: Vec<_> = joining.clone().origins(Ok(outside)).collect();
    let joined = Origin::Joined { since: Offset(4), version: TransactionVersion::One };
    assert_eq!(origins, [(0, Ok(joined)), (1, Err(ErrorCode::TransactionAbortable))]);
    let refused: Vec<_> = joining.origins(Ok(Response::NotCoordinator)).collect();
    assert!(refused.iter().all(|(_, origin)| *origin == Err(ErrorCode::NotCoordinator)));
}

#[test]
fn a_deleted_topic_needs_no_marker() {
    assert_eq!(destination(&Image::default(), &("orders".to_owned(), 0)), None);
}

#[test]
fn only_the_batches_of_older_clients_are_announced_to_the_leader() {
    let versions = [TransactionVersion::One, TransactionVersion::Two];
    assert_eq!(versions.map(|version| Joining::new(version).announced(5)), [Some(5), None]);
}
