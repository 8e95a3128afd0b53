//! How partitions join a transaction before they get its first batch (T9, T20).

use crate::collect::CollectByInsert;
use crate::coordinator::{TRANSACTIONS_TOPIC, partition_of};
use crate::metadata::Image;
use crate::producer::{Producer, ProducerStanding, TransactionVersion};
use crate::replica::Origin;
use crate::{Bug, ErrorCode, LeaderEpoch, NodeId, Rules, TopicPartition};

use super::record::Partitions;
use super::request::{Add, Request, Response};

/// A partition and its leader in this image. `None` if there is no such partition: its topic was
/// deleted, and needs no marker.
pub fn destination(
    image: &Image,
    (topic, partition): &(String, i32),
) -> Option<(TopicPartition, Option<NodeId>)> {
    let topic = image.topic_named(topic)?;
    let leader = topic.partitions.get(partition)?.leader;
    Some((TopicPartition { topic: topic.id, partition: *partition }, leader))
}

/// T9: whether a coordinator may decide on this request. `coordinator` is its partition of
/// `__transaction_state`, and `image` the metadata of its broker, `me`.
///
/// # Errors
///
/// COORDINATOR_NOT_AVAILABLE if a partition that shall join is unknown. It would get no marker, as if its
/// topic was deleted.
///
/// NOT_COORDINATOR if another broker is elected. The next coordinators know all partitions in the images in
/// which this broker leads, because their elections come later.
pub fn check_partitions<R: Rules>(
    rules: R,
    image: &Image,
    me: NodeId,
    coordinator: TopicPartition,
    request: &Request,
) -> Result<(), ErrorCode> {
    let Request::Add(add) = request else { return Ok(()) };
    if image.partition(coordinator).and_then(|it| it.leader) != Some(me) {
        return Err(ErrorCode::NotCoordinator);
    }
    let is_known = |name| destination(image, name).is_some();
    if add.partitions.iter().all(is_known) || rules.injects(Bug::UnknownPartitionJoins) {
        return Ok(());
    }
    Err(ErrorCode::CoordinatorNotAvailable)
}

/// T20, T21: the request to the coordinator before the first batch of a transaction is appended in these
/// partitions. For clients of version two the partitions join now. The others have added them before.
pub fn question(add: Add, version: TransactionVersion) -> Request {
    match version {
        TransactionVersion::One => Request::Verify(add),
        TransactionVersion::Two => Request::Add(add),
    }
}

/// The epoch of the coordinator that a broker with this image asks about a transactional id.
pub fn coordinator_epoch(image: &Image, id: &str) -> LeaderEpoch {
    let topic = image.topic_named(TRANSACTIONS_TOPIC);
    let partition = topic.and_then(|it| it.partitions.get(&partition_of(id, it.partitions.len())));
    partition.map_or(LeaderEpoch::UNKNOWN, |it| it.leader_epoch)
}

/// T21: whether the [`question`] may go to the coordinator of the epoch `asked`. The producer's last marker in the
/// partition is from the coordinator of the epoch `marked`. In version two that marker fences the batches of its transaction.
///
/// # Errors
///
/// COORDINATOR_NOT_AVAILABLE if the coordinator has been replaced. It may take the ended transaction for open.
pub fn check_coordinator(
    rules: impl Rules,
    version: TransactionVersion,
    asked: LeaderEpoch,
    marked: i32,
) -> Result<(), ErrorCode> {
    if version == TransactionVersion::One
        && asked.0 < marked
        && !rules.injects(Bug::DeposedVerifies)
    {
        return Err(ErrorCode::CoordinatorNotAvailable);
    }
    Ok(())
}

/// Returns the partitions that are not part of the transaction, according to the response to [`question`].
///
/// # Errors
///
/// None of the partitions may get a batch.
pub fn outside(response: Result<Response, ErrorCode>) -> Result<Partitions, ErrorCode> {
    match response? {
        Response::Add(added) => added.map(|()| Partitions::new()),
        Response::Verify(outside) => outside,
        Response::NotCoordinator => Err(ErrorCode::NotCoordinator),
        _ => Err(ErrorCode::UnknownServerError),
    }
}

/// The batches of a Produce request that need the answer of the transaction's coordinator.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Joining {
    version: TransactionVersion,
    /// That of the first batch.
    producer: Option<Producer>,
    waiting: Vec<Waiting>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Waiting {
    /// The batch's place in the request.
    index: usize,
    partition: (String, i32),
    standing: ProducerStanding,
}

impl Joining {
    pub fn new(version: TransactionVersion) -> Joining {
        Joining { version, producer: None, waiting: Vec::new() }
    }

    /// T25: the sequence number that the partition's leader must learn when a batch with this first one arrives
    /// ([`Replica::announcement`](crate::replica::Replica::announcement)). In version two each transaction begins with 0.
    pub fn announced(&self, first_sequence: i32) -> Option<i32> {
        (self.version == TransactionVersion::One).then_some(first_sequence)
    }

    /// Adds a batch of a transaction. `standing` is what the partition's leader knows of its producer, which
    /// has to be read before the coordinator is asked (T26). `partition` is `None` if this broker does not know
    /// its name.
    ///
    /// # Errors
    ///
    /// The batch must not be appended.
    pub fn add(
        &mut self,
        index: usize,
        producer: Producer,
        partition: Option<(String, i32)>,
        standing: ProducerStanding,
    ) -> Result<(), ErrorCode> {
        // The coordinator is asked about one producer.
        if *self.producer.get_or_insert(producer) != producer {
            return Err(ErrorCode::InvalidProducerIdMapping);
        }
        if !standing.opens {
            return Ok(());
        }
        let partition = partition.ok_or(ErrorCode::UnknownTopicOrPartition)?;
        self.waiting.push(Waiting { index, partition, standing });
        Ok(())
    }

    /// The request to the coordinator of this transactional id. `None` if there is nothing to ask.
    pub fn request(&self, id: &str) -> Option<Request> {
        let producer = self.producer.filter(|_| !self.waiting.is_empty())?;
        let partitions = self.waiting.iter().map(|it| it.partition.clone()).collect_by_insert();
        Some(question(Add { id: id.to_owned(), producer, partitions }, self.version))
    }

    /// [`check_coordinator`] for all batches that wait.
    ///
    /// # Errors
    ///
    /// The request must not be sent. The error takes the place of its response.
    pub fn check_coordinator(
        &self,
        rules: impl Rules,
        asked: LeaderEpoch,
    ) -> Result<(), ErrorCode> {
        self.waiting.iter().try_for_each(|waiting| {
            check_coordinator(rules, self.version, asked, waiting.standing.coordinator_epoch)
        })
    }

    /// For each batch that has waited for the response: with which origin it is appended, or why not.
    pub fn origins(
        self,
        response: Result<Response, ErrorCode>,
    ) -> impl Iterator<Item = (usize, Result<Origin, ErrorCode>)> {
        let Joining { version, waiting, .. } = self;
        let outside = outside(response);
        waiting.into_iter().map(move |Waiting { index, partition, standing }| {
            let origin = match &outside {
                Ok(outside) if outside.contains(&partition) => Err(ErrorCode::TransactionAbortable),
                Ok(_) => Ok(Origin::Joined { since: standing.end, version }),
                Err(error) => Err(*error),
            };
            (index, origin)
        })
    }
}
