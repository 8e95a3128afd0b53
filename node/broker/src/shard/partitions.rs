//! The interface of all shards together.

use std::collections::HashMap;
use std::future::Future;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use kraft_base::cluster_clock::ClusterClock;
use kraft_base::limits::{FILE_RANGES, SEARCHES, UNPROVED_FRAME};
use kraft_base::partitions::{
    ListOffset, ListedOffset, LogDirInfo, ProduceItem, ProduceOrder, Produced, Question,
};
use kraft_base::trace::{Recorder, TraceError};
use kraft_config::NodeConfig;
use kraft_model::metadata::{FormatLevel, Image, Inventory};
use kraft_model::replica::Acks;
use kraft_model::{
    BrokerEpoch, EpochEnd, ErrorCode, LeaderEpoch, NodeId, Offset, Shipped, TopicPartition,
};
use kraft_peer::cbor;
use kraft_storage::{DirectoryState, FoundLog, LogManager, OpenError};
use tokio::sync::{Semaphore, oneshot};

use super::builder::ShardBuilder;
use super::command::{AppendPart, Asked, Command, OffsetQuery};
use super::consume::by_shard;
use super::dependencies::{Dependencies, DiskFailure};
use super::durability::Durability;
use super::handle::{ShardHandle, shard_of};
use super::hosted::Settings;
use super::metrics::Metrics;
use super::offline::Survivor;
use super::publish::{Publisher, ShardDelta};
use super::router::ReplicationRouter;
use super::threads::ShardThreads;

/// All partitions of a broker. Clones share the shards.
#[derive(Clone)]
pub struct Partitions(pub(super) Arc<Inner>);

pub(super) struct Inner {
    pub(super) shards: Vec<ShardHandle>,
    pub(super) router: Arc<ReplicationRouter>,
    publisher: Mutex<Publisher>,
    registration: Arc<AtomicI64>,
    pub(super) next_fetch: AtomicU64,
    /// One permit for each search by timestamp that may run at the same time.
    searches: Arc<Semaphore>,
    pub(super) file_ranges: Arc<Semaphore>,
    metrics: Arc<Metrics>,
    pub(super) outside: Dependencies,
    pub(super) me: NodeId,
    disks: Arc<LogManager>,
    has_skipped: AtomicBool,
    is_damaged: bool,
    has_damage: bool,
    lacks_checkpoints: bool,
    /// The logs without a loss, until the registration has them.
    complete: Mutex<Option<Vec<TopicPartition>>>,
}

/// Why the partitions cannot be started.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error("cannot open the logs")]
    Open(#[from] OpenError),
    #[error("opening the logs was interrupted")]
    Interrupted,
    #[error("the partitions cannot be recorded")]
    Trace(#[from] TraceError),
}

/// Runs the work of the log directories that waits for the disk.
pub(super) fn background(work: Box<dyn FnOnce() + Send>) {
    drop(kraft_platform::spawn_blocking(work));
}

impl Partitions {
    pub fn clock(&self) -> &ClusterClock {
        &self.0.outside.clock
    }

    /// Opens all logs in `directories`, which may take long after an unclean stop, and starts a
    /// shard on each of `threads`. The replicas have no role before the first metadata arrives.
    pub async fn start(
        config: Arc<NodeConfig>,
        directories: Vec<DirectoryState>,
        outside: Dependencies,
        threads: ShardThreads,
    ) -> Result<Partitions, StartError> {
        Partitions::start_at(FormatLevel::TOPICS, config, directories, outside, threads).await
    }

    /// As [`Partitions::start`], for directories of this format level.
    pub async fn start_at(
        level: FormatLevel,
        config: Arc<NodeConfig>,
        directories: Vec<DirectoryState>,
        outside: Dependencies,
        threads: ShardThreads,
    ) -> Result<Partitions, StartError> {
        let ShardThreads { threads, shards, crew, router } = threads;
        let count = shards.len();
        let disks = Arc::new(LogManager::new(directories, config.open_files, background)?);
        if level >= FormatLevel::REPAIRS {
            disks.allow_repairs();
        }
        let (broker, metadata) = (outside.broker, config.metadata_log_dir.clone());
        let survivor =
            Survivor { broker, disks: Arc::clone(&disks), shards: shards.clone(), metadata };
        let outside = Dependencies { broker: Arc::new(survivor), ..outside };
        let opening = Arc::clone(&disks);
        let settings = Settings::of("", &Image::default(), &config);
        let open = move || {
            let mut opened = opening.open_all(settings.log, count)?;
            let found = by_shard_of(std::mem::take(&mut opened.logs), count);
            Ok::<_, OpenError>((opened, found))
        };
        let (opened, found) =
            kraft_platform::spawn_blocking(open).await.map_err(|_| StartError::Interrupted)??;
        let common = ShardBuilder::new(config, outside, Arc::clone(&disks), Arc::clone(&router));
        for (index, (found, (thread, queue))) in found.into_iter().zip(threads).enumerate() {
            let (trace, name) = (common.config.trace.as_ref(), format!("shard-{index}"));
            let recorder = Recorder::open(trace, common.outside.origin, &name)?;
            let shard = common.shard(index, found, recorder, shards[index].clone());
            shard.start(queue, &thread, crew.clone());
        }
        let me = common.config.node_id;
        Ok(Partitions(Arc::new(Inner {
            shards,
            router,
            publisher: Mutex::new(Publisher::new(me)),
            registration: common.registration,
            next_fetch: AtomicU64::new(0),
            searches: Arc::new(Semaphore::new(SEARCHES)),
            file_ranges: Arc::new(Semaphore::new(FILE_RANGES.min(common.config.open_files / 4))),
            metrics: common.metrics,
            outside: common.outside,
            me,
            disks,
            has_skipped: AtomicBool::new(false),
            is_damaged: opened.is_damaged,
            has_damage: opened.has_damage,
            lacks_checkpoints: opened.lacks_checkpoints,
            complete: Mutex::new(Some(opened.complete)),
        })))
    }

    /// Whether flushed or committed records are missing. The broker then registers as damaged.
    pub fn is_damaged(&self) -> bool {
        self.0.is_damaged
    }

    /// Whether there is any damage, even if it is unknown whether the damaged records were flushed
    /// or committed.
    pub fn has_damage(&self) -> bool {
        self.0.has_damage
    }

    /// Whether a loss in any log may have gone unnoticed.
    pub fn lacks_checkpoints(&self) -> bool {
        self.0.lacks_checkpoints
    }

    /// D1: `None` if it is too large for a registration. A loss then counts for all logs.
    pub fn take_inventory(&self, metadata_end: Offset) -> Option<Inventory> {
        let complete = self.0.complete.lock().unwrap_or_else(PoisonError::into_inner).take()?;
        let inventory = Inventory::new(complete, metadata_end);
        cbor::encode(&inventory)
            .is_ok_and(|it| it.len() < UNPROVED_FRAME * 3 / 4)
            .then_some(inventory)
    }

    pub fn metrics(&self) -> &Arc<Metrics> {
        &self.0.metrics
    }

    /// For each shard, a future that is ready when it has ended.
    pub fn ends(&self) -> Vec<impl Future<Output = ()> + use<>> {
        self.0.shards.iter().cloned().map(ShardHandle::ended).collect()
    }

    /// The controller has the registration with the losses. Call this before anything else depends
    /// on the registration. Waits for the disk. Returns false if a write has failed, and the
    /// process is about to end.
    pub fn losses_are_known(&self) -> bool {
        let noted = self.0.disks.losses_are_known();
        if let Err(error) = &noted {
            self.0.outside.broker.storage_failed(error.directory(), &DiskFailure::from(error));
        }
        noted.is_ok()
    }

    /// The broker is registered under `epoch` from now on.
    pub fn registered(&self, epoch: BrokerEpoch) {
        self.0.registration.store(epoch.0, Ordering::Release);
    }

    /// Passes a new image to the shards. An image without the present registration of this broker
    /// is ignored, because it may contain the broker as the leader of an epoch from before it lost
    /// records. The next image then includes the changes. Returns whether the image was used.
    pub fn publish(&self, image: Arc<Image>) -> bool {
        let registration = BrokerEpoch(self.0.registration.load(Ordering::Acquire));
        if !image.is_current_for(Shipped, self.0.me, registration) {
            return false;
        }
        let mut publisher = self.0.publisher.lock().unwrap_or_else(PoisonError::into_inner);
        let count = self.0.shards.len();
        let has_skipped = self.0.has_skipped.swap(false, Ordering::AcqRel);
        for (shard, part) in publisher.publish(image, count, |id| shard_of(id, count)) {
            let part = ShardDelta { has_skipped, ..part };
            self.0.shards[shard].deliver(Command::Publish(part));
        }
        true
    }

    /// The metadata is complete. Logs without a partition are deleted if a user has ordered it,
    /// otherwise they are renamed.
    pub fn look_at_strays(&self) {
        self.0.shards.iter().for_each(|shard| shard.deliver(Command::LookAtStrays));
    }

    /// The next image is from a fetched snapshot, so it does not show why partitions are missing.
    pub fn skipped(&self) {
        self.0.has_skipped.store(true, Ordering::Release);
    }

    /// Appends batches. The results are in the order of `items`. With [`Acks::None`] they come as
    /// soon as the batches are in the log. `turn` ends when all batches are queued, so that later
    /// batches of this caller cannot overtake them.
    pub async fn append(
        &self,
        items: Vec<ProduceItem>,
        acks: Acks,
        timeout: Duration,
        turn: ProduceOrder,
    ) -> Vec<Result<Produced, ErrorCode>> {
        let deadline = Instant::now() + timeout;
        let mut results = vec![Err(ErrorCode::RequestTimedOut); items.len()];
        let mut answers = Vec::new();
        for (shard, items) in by_shard(items, |item| self.shard_of(item.partition)) {
            let bytes = items.iter().map(|(_, item)| item.batch.len()).sum();
            let (answer, answered) = oneshot::channel();
            let part = AppendPart { items, acks, deadline: Some(deadline), answer };
            let send = self.0.shards[shard].send(Command::Append(part), bytes);
            if matches!(tokio::time::timeout_at(deadline.into(), send).await, Ok(Ok(()))) {
                answers.push(answered);
            }
        }
        drop(turn);
        for answered in answers {
            for (place, result) in answered.await.unwrap_or_default() {
                results[place] = result;
            }
        }
        results
    }

    pub async fn list_offset(
        &self,
        id: TopicPartition,
        leader_epoch: Option<LeaderEpoch>,
        query: ListOffset,
    ) -> Result<ListedOffset, ErrorCode> {
        let turn = match query.is_search() {
            // The client waits here, so its search is forgotten when it disconnects. The semaphore is never closed.
            true => Arc::clone(&self.0.searches).acquire_owned().await.ok(),
            false => None,
        };
        self.ask(id, OffsetQuery { epoch: leader_epoch, query, turn }, Command::ListOffset).await
    }

    /// The end of `epoch` in the leader's log. `current` is the leader epoch that the client knows.
    pub async fn end_of_epoch(
        &self,
        id: TopicPartition,
        current: Option<LeaderEpoch>,
        epoch: LeaderEpoch,
    ) -> Result<EpochEnd, ErrorCode> {
        let (question, answer) = Question::new(move |it| it.end_of_epoch(current, epoch));
        self.put(id, question).await;
        answer.await
    }

    /// Puts a question to a partition. A shard that has stopped drops it.
    pub async fn put(&self, id: TopicPartition, question: Question) {
        let _ = self.0.shards[self.shard_of(id)].send(Command::Ask(id, question), 0).await;
    }

    /// Moves the log's start to `before`. -1 means the high watermark. Returns the new start.
    pub async fn delete_records(
        &self,
        id: TopicPartition,
        before: i64,
    ) -> Result<Offset, ErrorCode> {
        self.ask(id, before, Command::DeleteRecords).await
    }

    /// The log directories with their replicas; sizes of the file systems are -1.
    pub async fn log_dirs(&self) -> Vec<LogDirInfo> {
        let mut all: Vec<LogDirInfo> = Vec::new();
        for shard in &self.0.shards {
            let (answer, answered) = oneshot::channel();
            if shard.send(Command::LogDirs(answer), 0).await.is_err() {
                continue;
            }
            for info in answered.await.unwrap_or_default() {
                match all.iter_mut().find(|known| known.path == info.path) {
                    Some(known) => {
                        known.replicas.extend(info.replicas);
                        known.error = known.error.or(info.error);
                    }
                    None => all.push(info),
                }
            }
        }
        all
    }

    /// The orderly stop: flushes all logs. The stop is clean if they are on disk afterwards.
    pub async fn shutdown(&self) -> Durability {
        let mut stopped = Vec::new();
        for shard in &self.0.shards {
            let (done, is_done) = oneshot::channel();
            shard.deliver(Command::Shutdown(done));
            stopped.push(is_done);
        }
        let mut durability = Durability::OnDisk;
        for is_done in stopped {
            durability.lower_to(is_done.await.unwrap_or(Durability::Unknown));
        }
        durability
    }

    pub(super) fn ask<Q, A>(
        &self,
        id: TopicPartition,
        asked: Q,
        command: impl FnOnce(Asked<Q, A>) -> Command,
    ) -> impl Future<Output = Result<A, ErrorCode>> {
        let (answer, answered) = oneshot::channel();
        let command = command(Asked { id, asked, answer });
        let shard = self.0.shards[self.shard_of(id)].clone();
        async move {
            shard.send(command, 0).await.map_err(|_| ErrorCode::NotLeaderOrFollower)?;
            answered.await.unwrap_or(Err(ErrorCode::NotLeaderOrFollower))
        }
    }

    /// The shard of the partition, which is also the number of its thread.
    pub fn shard_of(&self, id: TopicPartition) -> usize {
        shard_of(id, self.0.shards.len())
    }
}

/// The logs of each of `count` shards. For 100,000 this takes too long for the main thread.
fn by_shard_of(
    logs: Vec<(TopicPartition, FoundLog)>,
    count: usize,
) -> Vec<HashMap<TopicPartition, FoundLog>> {
    let mut found: Vec<_> = (0..count).map(|_| HashMap::new()).collect();
    for (id, log) in logs {
        found[shard_of(id, count)].insert(id, log);
    }
    found
}

#[cfg(test)]
mod tests {

    use actix::Arbiter;
    use futures_util::FutureExt;

    use super::super::testing::{ID, start};
    use super::*;

    #[test]
    fn a_search_by_time_waits_with_its_client_and_ends_with_it() {
        actix::System::new().block_on(async {
            let home = tempfile::tempdir().expect("a directory for the test");
            let partitions = start(home.path(), Arbiter::current()).await;
            let searches = Arc::clone(&partitions.0.searches);
            let others = searches.acquire_many(SEARCHES as u32).await.expect("it is open");
            let mut late = Box::pin(partitions.list_offset(ID, None, ListOffset::Timestamp(5)));
            assert!((&mut late).now_or_never().is_none());
            let latest = partitions.list_offset(ID, None, ListOffset::Latest).await;
            assert_eq!(latest, Err(ErrorCode::UnknownTopicOrPartition), "the shard answers");
            assert!((&mut late).now_or_never().is_none(), "it has not reached the shard");
            drop((late, others));
            assert_eq!(searches.available_permits(), SEARCHES);
            let found = partitions.list_offset(ID, None, ListOffset::Timestamp(5)).await;
            assert_eq!(found, Err(ErrorCode::UnknownTopicOrPartition));
        });
    }
}
