//! What the registry needs of its broker.

use std::sync::Arc;

use bytes::Bytes;
use kraft_base::registry::{RegistryAnswer, RegistryQuestion};
use kraft_base::trace::{Recorder, TraceError};
use kraft_model::metadata::{Image, Refusal};
use kraft_model::schemas::Standing;
use kraft_model::{ErrorCode, LeaderEpoch, NodeId, Offset, TopicPartition};
use tokio::sync::watch;

#[expect(async_fn_in_trait, reason = "the registry stays on one thread")]
pub trait Broker: 'static {
    fn id(&self) -> NodeId;

    fn cluster_name(&self) -> &str;

    fn images(&self) -> &watch::Receiver<Arc<Image>>;

    fn now_ms(&self) -> i64;

    /// # Errors
    /// The trace's file cannot be created.
    fn open_recorder(&self) -> Result<Recorder, TraceError>;

    /// Of a partition that this broker leads.
    async fn standing(&self, partition: TopicPartition) -> Result<Standing, ErrorCode>;

    /// Of a partition of which this broker has a replica.
    async fn leader_epoch(&self, partition: TopicPartition) -> Result<LeaderEpoch, ErrorCode>;

    /// The log's start, and committed batches from `from` on. There may be none after a short wait.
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

    /// `None` if there is no link, or if it closes first.
    async fn ask(&self, broker: NodeId, question: RegistryQuestion) -> Option<RegistryAnswer>;

    /// Asks the controller for `_schemas`. With `only_ask` it creates nothing.
    async fn create_topic(&self, only_ask: bool) -> Result<(), Refusal>;
}
