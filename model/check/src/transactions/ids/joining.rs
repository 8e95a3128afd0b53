//! A Produce request with several batches, whose broker asks the coordinator about them (T20, T21).

use kraft_model::replica::{Origin, ProducerStanding};
use kraft_model::transaction::{
    Add, Joining, Producer, Request, Response, TransactionVersion, check_partitions,
};
use kraft_model::{ErrorCode, NodeId, Offset, ProducerEpoch, Shipped};

use super::super::bounds::name;
use super::super::image::{BROKER, COORDINATOR, image};
use super::super::parts::Wrong;
use super::super::parts::coordinator::{Coordinator, IDS, Responses};
use super::super::parts::specification::{Owned, Stage};
use super::invariants::JOINS;
use super::requests::add;

/// The batches 0 and 1 would open the transaction in the partitions with these numbers. Batch 2 continues it
/// elsewhere. Batch 3 has another epoch, and the broker does not know the partition of batch 4.
pub(super) fn produce(
    coordinator: &mut Coordinator,
    id: usize,
    producer: Producer,
    version: TransactionVersion,
) -> Responses {
    let standing = |index: usize| ProducerStanding {
        opens: index != 2,
        end: Offset(index as i64),
        coordinator_epoch: -1,
    };
    let other = Producer { epoch: ProducerEpoch(producer.epoch.0 ^ 1), ..producer };
    let elsewhere = || Some(("other".to_owned(), 0));
    let mut joining = Joining::new(version);
    let added = [
        joining.add(0, producer, Some(name(0)), standing(0)),
        joining.add(1, producer, Some(name(1)), standing(1)),
        joining.add(2, producer, elsewhere(), standing(2)),
        joining.add(3, other, elsewhere(), standing(3)),
        joining.add(4, producer, None, standing(4)),
    ];
    let refused =
        [ErrorCode::InvalidProducerIdMapping, ErrorCode::UnknownTopicOrPartition].map(Err);
    let expected = [Ok(()), Ok(()), Ok(()), refused[0], refused[1]];
    Wrong::compare(&mut coordinator.wrong, JOINS, added, expected);

    let request = match version {
        TransactionVersion::One => Request::Verify(add(id, producer, 0..2)),
        TransactionVersion::Two => Request::Add(add(id, producer, 0..2)),
    };
    Wrong::compare(
        &mut coordinator.wrong,
        JOINS,
        joining.request(IDS[id]).as_ref(),
        Some(&request),
    );
    check_brokers(&mut coordinator.wrong, add(id, producer, 0..2));
    let responses = coordinator.ask(id, request);

    let origins = |response: Response| -> Vec<_> {
        joining.clone().origins(Ok(response)).map(|(index, it)| (index, it.ok())).collect()
    };
    for other in [Response::NotCoordinator, Response::NeedsProducerId] {
        Wrong::compare(&mut coordinator.wrong, JOINS, origins(other), vec![(0, None), (1, None)]);
    }
    if let Some((.., response)) = responses.first() {
        let expected = [0, 1].map(|index| {
            let origin = Origin::Joined { since: standing(index).end, version };
            (index, has_joined(coordinator.owned(id), producer, index).then_some(origin))
        });
        Wrong::compare(&mut coordinator.wrong, JOINS, origins(response.clone()), expected.into());
    }
    responses
}

/// T9: only the elected coordinator adds partitions, and only those that its broker knows.
fn check_brokers(wrong: &mut Option<Wrong>, add: Add) {
    let check = |broker, add| {
        check_partitions(Shipped, image(true), broker, COORDINATOR, &Request::Add(add))
    };
    let unknown = Add { partitions: [name(0), ("other".to_owned(), 0)].into(), ..add.clone() };
    let got = [check(BROKER, add.clone()), check(NodeId(1), add), check(BROKER, unknown)];
    let expected =
        [Ok(()), Err(ErrorCode::NotCoordinator), Err(ErrorCode::CoordinatorNotAvailable)];
    Wrong::compare(wrong, JOINS, got, expected);
}

fn has_joined(owned: Option<&Owned>, caller: Producer, partition: usize) -> bool {
    let Some(Owned { producer, stage: Stage::Open { partitions, .. }, .. }) = owned else {
        return false;
    };
    *producer == caller && partitions.contains(&name(partition))
}
