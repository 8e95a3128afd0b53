//! What the registry needs of its broker: the log of `_schemas`, the metadata, and links to other
//! brokers. The node implements it, so this crate knows nothing of shards or peers.

use std::sync::Arc;

use bytes::Bytes;
use kraft_base::registry::{RegistryAnswer, RegistryQuestion};
use kraft_base::trace::{Recorder, TraceError};
use kraft_model::metadata::confirmation::LeaderEpochs;
use kraft_model::metadata::{Image, Refusal};
use kraft_model::schemas::Standing;
use kraft_model::{ErrorCode, LeaderEpoch, NodeId, Offset, TopicPartition};
use tokio::sync::watch;

#[expect(async_fn_in_trait, reason = "the registry stays on one thread")]
pub trait Broker: 'static {
    fn id(&self) -> NodeId;

    fn cluster_name(&self) -> &str;

    /// The current metadata, which says who leads `_schemas`.
    fn images(&self) -> &watch::Receiver<Arc<Image>>;

    fn now_ms(&self) -> i64;

    /// Opens the recorder through which the leader takes the steps of its machine.
    ///
    /// # Errors
    /// The trace's file cannot be created.
    fn open_recorder(&self) -> Result<Recorder, TraceError>;

    /// The offsets, the epoch and the witnesses of a partition that this broker leads.
    async fn standing(&self, partition: TopicPartition) -> Result<Standing, ErrorCode>;

    /// The leader epoch that this broker's replica of the partition knows.
    async fn leader_epoch(&self, partition: TopicPartition) -> Result<LeaderEpoch, ErrorCode>;

    /// Returns the log's start offset, and the committed batches from `from` on. After a short wait
    /// there may be none.
    async fn read(
        &self,
        partition: TopicPartition,
        epoch: LeaderEpoch,
        from: Offset,
    ) -> Result<(Offset, Vec<Bytes>), ErrorCode>;

    /// Appends the batch if the log ends at `end`, and waits for its commit.
    async fn append(
        &self,
        partition: TopicPartition,
        epoch: LeaderEpoch,
        end: Offset,
        batch: Bytes,
    ) -> Result<(), ErrorCode>;

    /// Asks another broker. There is no answer if there is no link, or if it closes first.
    async fn ask(&self, broker: NodeId, question: RegistryQuestion) -> Option<RegistryAnswer>;

    /// K9: whether the active controller answers in time, and knows no later leader epochs than these.
    async fn confirm_leader_epochs(&self, known: &LeaderEpochs) -> bool;

    /// Asks the controller to create `_schemas`. With `only_ask` it only says whether it would.
    async fn create_topic(&self, only_ask: bool) -> Result<(), Refusal>;
}
