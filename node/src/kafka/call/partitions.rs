//! Requests to partitions, and to this broker's log directories.

use std::sync::Arc;
use std::time::Duration;

use kraft_model::quota::QuotaKind;
use kraft_model::replica::Acks;
use kraft_model::{EpochEnd, ErrorCode, LeaderEpoch, Offset, TopicPartition};

use super::Call;
use crate::kafka::access::{Granted, WholeCluster};
use crate::kafka::backend::{
    FetchItem, FetchSpec, Fetched, ListOffset, ListedOffset, LogDirInfo, ProduceItem, ProduceOrder,
    Produced,
};

/// How much a Fetch asks for, and how long it waits.
#[derive(Clone, Copy, Debug)]
pub struct FetchLimits {
    pub max_wait: Duration,
    pub min_bytes: usize,
    pub max_bytes: usize,
}

impl Call {
    /// Appends; the results are in the order of `items`.
    pub async fn append(
        &self,
        items: Vec<Granted<ProduceItem>>,
        acks: Acks,
        timeout: Duration,
        order: ProduceOrder,
    ) -> Vec<Result<Produced, ErrorCode>> {
        if items.is_empty() {
            return Vec::new();
        }
        let items = items.into_iter().map(Granted::into_inner).collect();
        self.context.backend.append(items, acks, timeout, order).await
    }

    /// Waits until `min_bytes` can be read or the wait has ended.
    pub async fn fetch(&self, items: Vec<Granted<FetchItem>>, limits: FetchLimits) -> Fetched {
        if items.is_empty() {
            return Fetched::default();
        }
        let burst = self.context.throttle.burst(QuotaKind::Fetch);
        let spec = FetchSpec {
            items: items.into_iter().map(Granted::into_inner).collect(),
            max_wait: limits.max_wait,
            min_bytes: limits.min_bytes,
            max_bytes: limits.max_bytes.min(self.config().fetch_max_bytes).min(burst),
            memory: Arc::clone(&self.context.memory.answers),
        };
        self.context.backend.fetch(spec, &self.context.waits).await
    }

    pub async fn list_offset(
        &self,
        partition: Granted<TopicPartition>,
        leader_epoch: Option<LeaderEpoch>,
        query: ListOffset,
    ) -> Result<ListedOffset, ErrorCode> {
        // A user with many searches delays its own, and not those of others.
        let _turn = match query.is_search() {
            true => Some(self.context.memory.turns.slow_work.lock().await),
            false => None,
        };
        self.context.backend.list_offset(*partition, leader_epoch, query).await
    }

    pub async fn end_of_epoch(
        &self,
        partition: Granted<TopicPartition>,
        current: Option<LeaderEpoch>,
        epoch: LeaderEpoch,
    ) -> Result<EpochEnd, ErrorCode> {
        self.context.backend.end_of_epoch(*partition, current, epoch).await
    }

    /// Moves the log's start. -1 means the high watermark. Returns the new start.
    pub async fn delete_records(
        &self,
        partition: Granted<TopicPartition>,
        before: i64,
    ) -> Result<Offset, ErrorCode> {
        self.context.backend.delete_records(*partition, before).await
    }

    /// This broker's log directories with all its replicas.
    pub async fn log_dirs(&self, _: Granted<WholeCluster>) -> Vec<LogDirInfo> {
        self.context.backend.log_dirs().await
    }
}
