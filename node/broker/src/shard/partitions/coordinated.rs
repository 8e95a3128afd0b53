//! The interface between coordinators and the partitions with their records.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::{Stream, stream};
use kraft_base::limits::COORDINATOR_READ;
use kraft_base::limits::budget::Budget;
use kraft_base::partitions::{FetchItem, FetchRead, FetchSpec, ProduceItem, Waits};
use kraft_model::replica::{Acks, Origin};
use kraft_model::{ErrorCode, LeaderEpoch, Offset, TopicPartition};
use tokio::sync::{mpsc, oneshot};

use super::Partitions;
use crate::shard::command::{AppendPart, Command, Leadership, ReplicasCommand};

/// How long a read waits for new committed records before it is repeated.
const READ_WAIT: Duration = Duration::from_secs(1);

impl Partitions {
    /// The partitions of `topic` that this broker leads, followed by all later changes. The topic
    /// need not exist yet.
    pub fn leaderships(
        &self,
        topic: &'static str,
    ) -> impl Stream<Item = Leadership> + Send + Unpin + use<> {
        let (changes, mut received) = mpsc::unbounded_channel();
        for shard in &self.0.shards {
            shard.deliver(Command::Replicas(ReplicasCommand::WatchLeaderships(
                topic,
                changes.clone(),
            )));
        }
        stream::poll_fn(move |context| received.poll_recv(context))
    }

    /// Committed batches from `offset` on, if this broker leads the partition in `epoch`. It waits a moment for some.
    ///
    /// # Errors
    ///
    /// Those of a consumer's fetch.
    pub async fn read_as(
        &self,
        partition: TopicPartition,
        epoch: LeaderEpoch,
        offset: Offset,
        memory: &Arc<Budget>,
    ) -> Result<FetchRead, ErrorCode> {
        let item = FetchItem {
            partition,
            offset,
            leader_epoch: Some(epoch),
            last_epoch: None,
            max_bytes: COORDINATOR_READ,
            from_leader_only: true,
            only_check: false,
            committed_only: false,
        };
        let spec = FetchSpec {
            items: vec![item],
            max_wait: READ_WAIT,
            min_bytes: 1,
            max_bytes: COORDINATOR_READ,
            memory: Arc::clone(memory),
        };
        let fetched = self.fetch(spec, &Waits::default()).await;
        let item = fetched.items.into_iter().next().ok_or(ErrorCode::UnknownServerError)?;
        item.result
    }

    /// Appends a coordinator's batch if this broker still leads the partition in `epoch`. Returns
    /// the batch's first offset when the batch is committed, however long that takes. The batches
    /// of one caller are appended in the order in which their futures are first polled.
    ///
    /// # Errors
    ///
    /// If the batch was not appended, or if the leadership was lost before its commit. The next
    /// leader may have the batch.
    pub async fn append_as(
        &self,
        id: TopicPartition,
        epoch: LeaderEpoch,
        batch: Bytes,
    ) -> Result<Offset, ErrorCode> {
        self.append_from(id, Origin::Coordinator(epoch), batch).await
    }

    /// R1: as [`Partitions::append_as`], and only if the log ends at `end`.
    ///
    /// # Errors
    ///
    /// Also OFFSET_OUT_OF_RANGE, for a log with another end.
    pub async fn append_at(
        &self,
        id: TopicPartition,
        epoch: LeaderEpoch,
        end: Offset,
        batch: Bytes,
    ) -> Result<Offset, ErrorCode> {
        self.append_from(id, Origin::Registry { epoch, end }, batch).await
    }

    /// Appends a batch of a coordinator. Returns as [`Partitions::append_as`].
    pub(super) async fn append_from(
        &self,
        id: TopicPartition,
        origin: Origin,
        batch: Bytes,
    ) -> Result<Offset, ErrorCode> {
        let (answer, answered) = oneshot::channel();
        let bytes = batch.len();
        let part = AppendPart {
            items: vec![(0, ProduceItem { partition: id, batch, origin })],
            acks: Acks::All,
            deadline: None,
            answer,
        };
        let shard = &self.0.shards[self.shard_of(id)];
        shard
            .send(Command::Append(part), bytes)
            .await
            .map_err(|_| ErrorCode::NotLeaderOrFollower)?;
        let results = answered.await.unwrap_or_default();
        let result = results.into_iter().next().map(|(_, result)| result);
        result.unwrap_or(Err(ErrorCode::NotLeaderOrFollower)).map(|produced| produced.base)
    }
}
