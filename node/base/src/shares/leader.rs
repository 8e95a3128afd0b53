//! The way to the share partitions.

use std::sync::Arc;

use futures_util::future::LocalBoxFuture;
use kraft_model::share::{Acknowledgement, Settings, Standing};
use kraft_model::{ErrorCode, Offset, TopicPartition};
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;

use super::demand::{Demand, Sharer};

/// Each partition handles the calls of one thread in their order.
pub trait ShareLeader: Send + Sync {
    fn acknowledge(
        &self,
        sharer: &Sharer,
        settings: Settings,
        partition: TopicPartition,
        parts: Vec<Acknowledgement>,
    ) -> oneshot::Receiver<Result<(), ErrorCode>>;

    /// Offers the demand to the partitions in turn, each with its visit. Those without records fill it later.
    fn offer<'a>(
        &'a self,
        demand: &'a Arc<Demand>,
        partitions: Vec<(TopicPartition, u64)>,
    ) -> LocalBoxFuture<'a, ()>;

    fn leave(&self, sharer: &Sharer);

    /// Asks the leaders on all brokers. A partition whose leader does not answer is missing.
    fn standings<'a>(
        &'a self,
        group: &'a str,
        partitions: Vec<TopicPartition>,
    ) -> LocalBoxFuture<'a, Vec<AtLeader>>;
}

/// What only a partition's leader knows about a share group.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AtLeader {
    pub partition: TopicPartition,
    pub high_watermark: Offset,
    /// `None` if no member fetches there.
    pub standing: Option<Standing>,
}
