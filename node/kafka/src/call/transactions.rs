//! Requests to the coordinators of transactional ids, and batches that belong to transactions.

use futures_util::future::join_all;
use kraft_base::partitions::ProduceItem;
use kraft_model::group::{self, CommitInTransaction, CommitOffsets, OFFSETS_TOPIC, partition_of};
use kraft_model::replica::{Marker, ProducerEntry};
use kraft_model::transaction::{
    Add, End, Init, Joining, Partitions, Producer, Request, Response, Transaction,
    TransactionState, TransactionVersion, check_coordinator, coordinator_epoch, outside, question,
};
use kraft_model::{ErrorCode, Shipped, TopicPartition};
use kraft_records::RecordBatch;

use super::Call;
use crate::access::Granted;

/// How often a commit of offsets asks the transaction's coordinator.
const JOIN_ATTEMPTS: usize = 3;

impl Call {
    /// T7: a process becomes the owner of a transactional id. Returns its producer id and epoch.
    pub(crate) async fn init_transactional_id(
        &self,
        init: Granted<Init>,
    ) -> Result<Producer, ErrorCode> {
        let init = init.into_inner();
        let id = init.id.clone();
        if init.expected.is_some() {
            self.observe_ending(&id);
        }
        let request = |fresh| Request::Init(Init { fresh, ..init.clone() });
        match self.ask_with_producer_id(&id, request).await? {
            Response::Init(producer) => producer.inspect(|it| self.observe_init(&init, *it)),
            _ => Err(ErrorCode::UnknownServerError),
        }
    }

    /// T9: partitions become part of a transaction.
    pub(crate) async fn add_to_transaction(&self, add: Granted<Add>) -> Result<(), ErrorCode> {
        let add = add.into_inner();
        let id = add.id.clone();
        self.observe_producer(&id, add.producer);
        match self.context.backend.transaction(&self.requester(), &id, Request::Add(add)).await? {
            Response::Add(added) => added,
            Response::NotCoordinator => Err(ErrorCode::NotCoordinator),
            _ => Err(ErrorCode::UnknownServerError),
        }
    }

    /// T10, T11: commits or aborts a transaction. Returns the producer of the next one.
    pub(crate) async fn end_transaction(&self, end: Granted<End>) -> Result<Producer, ErrorCode> {
        let end = end.into_inner();
        let id = end.id.clone();
        let request = |fresh| Request::End(End { fresh, ..end.clone() });
        self.observed_end(&end, async {
            match self.ask_with_producer_id(&id, request).await? {
                Response::End(producer) => producer,
                _ => Err(ErrorCode::UnknownServerError),
            }
        })
        .await
    }

    /// The state of a transactional id.
    pub(crate) async fn describe_transaction(
        &self,
        id: Granted<&str>,
    ) -> Result<Transaction, ErrorCode> {
        let request = Request::Describe { id: (*id).to_owned() };
        match self.context.backend.transaction(&self.requester(), &id, request).await? {
            Response::Describe(described) => described,
            Response::NotCoordinator => Err(ErrorCode::NotCoordinator),
            _ => Err(ErrorCode::UnknownServerError),
        }
    }

    /// The states of the transactional ids that this broker coordinates. The caller leaves out those that the
    /// client may not see.
    pub async fn transactions(&self) -> Result<Vec<TransactionState>, ErrorCode> {
        self.context.backend.transactions().await
    }

    /// All producers that a partition's leader knows.
    pub async fn producers(
        &self,
        partition: Granted<TopicPartition>,
    ) -> Result<Vec<ProducerEntry>, ErrorCode> {
        let producers = self.context.backend.producers(*partition).await;
        producers.map_err(|error| self.elsewhere(*partition, error))
    }

    /// T19: ends a producer's transaction in a partition that this broker leads.
    pub async fn write_marker(
        &self,
        partition: Granted<(&str, i32)>,
        producer: Producer,
        marker: Marker,
    ) -> Result<(), ErrorCode> {
        let (topic, index) = partition.into_inner();
        let image = self.context.backend.image();
        let known = image.topic_named(topic).filter(|it| it.partitions.contains_key(&index));
        let topic = known.ok_or(ErrorCode::UnknownTopicOrPartition)?.id;
        let partition = TopicPartition { topic, partition: index };
        self.context.backend.write_marker(partition, producer, marker).await
    }

    /// T6: repeats the request with a new producer id if the coordinator needs one.
    async fn ask_with_producer_id(
        &self,
        id: &str,
        request: impl Fn(Option<kraft_model::ProducerId>) -> Request,
    ) -> Result<Response, ErrorCode> {
        let backend = &self.context.backend;
        let response = match backend.transaction(&self.requester(), id, request(None)).await? {
            Response::NeedsProducerId => {
                let fresh = kraft_model::ProducerId(backend.producer_id().await?);
                backend.transaction(&self.requester(), id, request(Some(fresh))).await?
            }
            response => response,
        };
        match response {
            Response::NotCoordinator => Err(ErrorCode::NotCoordinator),
            response => Ok(response),
        }
    }

    /// T20: makes sure that the coordinator knows to which partitions a transaction writes, before its
    /// first batch is appended there. Returns the error for each batch that must not be appended.
    pub(crate) async fn join_transaction(
        &self,
        id: Granted<&str>,
        items: &mut [Granted<ProduceItem>],
        version: TransactionVersion,
    ) -> Vec<Option<ErrorCode>> {
        let backend = &self.context.backend;
        let (mut joining, mut refused) = (Joining::new(version), vec![None; items.len()]);
        let standings = items.iter().map(|item| async {
            let batch = RecordBatch::read(&item.batch).ok();
            let batch = batch.filter(RecordBatch::is_transactional)?;
            let producer = Producer { id: batch.producer_id, epoch: batch.producer_epoch };
            let announced = joining.announced(batch.base_sequence);
            Some((producer, backend.producer(item.partition, producer, announced).await))
        });
        let standings = join_all(standings).await;
        for (index, standing) in standings.into_iter().enumerate() {
            let Some((producer, standing)) = standing else { continue };
            self.observe_producer(&id, producer);
            let name = self.name(items[index].partition);
            let added = standing.and_then(|it| joining.add(index, producer, name, it));
            refused[index] = added.err();
        }
        let Some(request) = joining.request(&id) else { return refused };
        let asked = coordinator_epoch(&backend.image(), &id);
        let response = match joining.check_coordinator(Shipped, asked) {
            Ok(()) => backend.transaction_anywhere(&self.requester(), &id, request).await,
            Err(error) => Err(error),
        };
        for (index, origin) in joining.origins(response) {
            match origin {
                Ok(origin) => {
                    let item = &mut items[index];
                    *item = item.clone().with(ProduceItem { origin, ..(**item).clone() });
                }
                Err(error) => refused[index] = Some(self.as_produce_error(error)),
            }
        }
        refused
    }

    /// O5: commits offsets that count when the transaction is committed.
    pub(crate) async fn commit_in_transaction(
        &self,
        id: Granted<&str>,
        producer: Producer,
        commit: Granted<CommitOffsets>,
        version: TransactionVersion,
    ) -> Result<Vec<Result<(), ErrorCode>>, ErrorCode> {
        let commit = commit.into_inner();
        let at = self.offsets_partition(&commit.caller.group).ok_or(ErrorCode::NotCoordinator)?;
        self.observe_producer(&id, producer);
        let mut joined = None;
        for _ in 0..JOIN_ATTEMPTS {
            let commit = CommitInTransaction { producer, joined, commit: commit.clone() };
            let request = group::Request::CommitInTransaction(commit);
            match self.observed_group(at, request).await? {
                group::Response::CommitOffsets(results) => return results,
                group::Response::JoinTransaction { since, coordinator_epoch: marked } => {
                    let partitions = Partitions::from([(OFFSETS_TOPIC.to_owned(), at.partition)]);
                    let add = Add { id: (*id).to_owned(), producer, partitions };
                    let backend = &self.context.backend;
                    check_coordinator(
                        Shipped,
                        version,
                        coordinator_epoch(&backend.image(), &id),
                        marked,
                    )?;
                    let response = backend
                        .transaction_anywhere(&self.requester(), &id, question(add, version))
                        .await;
                    if !outside(response)?.is_empty() {
                        return Err(ErrorCode::TransactionAbortable);
                    }
                    joined = Some((since, version));
                }
                group::Response::NotCoordinator => return Err(ErrorCode::NotCoordinator),
                _ => return Err(ErrorCode::UnknownServerError),
            }
        }
        // Each time a marker has come in between.
        Err(ErrorCode::ConcurrentTransactions)
    }

    /// The partition of a group in `__consumer_offsets`.
    pub(crate) fn offsets_partition(&self, group: &str) -> Option<TopicPartition> {
        let image = self.context.backend.image();
        let topic = image.topics.get(image.topic_ids.get(OFFSETS_TOPIC)?)?;
        let partition = partition_of(group, topic.partitions.len());
        Some(TopicPartition { topic: topic.id, partition })
    }

    fn name(&self, id: TopicPartition) -> Option<(String, i32)> {
        let image = self.context.backend.image();
        Some((image.topics.get(&id.topic)?.name.to_string(), id.partition))
    }

    /// T20: the error of a coordinator in the response to a Produce request.
    fn as_produce_error(&self, error: ErrorCode) -> ErrorCode {
        use ErrorCode::*;
        match error {
            ProducerFenced => InvalidProducerEpoch,
            NotCoordinator | CoordinatorNotAvailable | CoordinatorLoadInProgress => {
                NotEnoughReplicas
            }
            ConcurrentTransactions if self.version < 12 => NotEnoughReplicas,
            TransactionAbortable if self.version < 11 => InvalidTxnState,
            error => error,
        }
    }
}
