//! The interface of all shards together.

mod coordinated;
mod fetch;
mod ledger;
mod local;
mod monitoring;
mod publisher;
mod requests;
mod shares;
mod survivor;
mod transactions;

use std::collections::HashMap;
use std::future::Future;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use kraft_base::cluster_clock::ClusterClock;
use kraft_base::limits::{FILE_RANGES, SEARCHES, UNPROVED_FRAME};
use kraft_base::trace::{Recorder, TraceError};
use kraft_config::{FlushPolicy, NodeConfig};
use kraft_model::metadata::{Image, Inventory};
use kraft_model::time::Time;
use kraft_model::{BrokerEpoch, NodeId, Offset, Shipped, TopicPartition};
use kraft_peer::cbor;
use kraft_storage::{DirectoryState, FoundLog, LogManager, OpenError, Opened};
use tokio::sync::{Semaphore, oneshot};

use super::actor::{Shard, SharedLimits};
use super::command::{Command, MetadataCommand, ShardDelta};
use super::common::Common;
use super::core::{Core, Settings};
use super::dependencies::{Dependencies, DiskFailure};
use super::durability::Durability;
use super::handle::{ShardHandle, shard_of};
use super::metrics::Metrics;
use super::router::ReplicationRouter;
use super::threads::ShardThreads;
use crate::aging::Aging;
use ledger::{LedgerStart, Unsettled};
use publisher::Publisher;
use survivor::Survivor;

/// All partitions of a broker. Clones share the shards.
#[derive(Clone)]
pub struct Partitions(Arc<Inner>);

struct Inner {
    shards: Vec<ShardHandle>,
    router: Arc<ReplicationRouter>,
    publisher: Mutex<Publisher>,
    registration: Arc<AtomicI64>,
    next_fetch: AtomicU64,
    /// One permit for each search by timestamp that may run at the same time.
    searches: Arc<Semaphore>,
    file_ranges: Arc<Semaphore>,
    metrics: Arc<Metrics>,
    outside: Dependencies,
    me: NodeId,
    disks: Arc<LogManager>,
    has_skipped: AtomicBool,
    aging: Aging,
    at_start: AtStart,
}

/// What was found when the logs were opened.
struct AtStart {
    is_damaged: bool,
    has_damage: bool,
    lacks_checkpoints: bool,
    /// The logs without a loss, until the registration has them.
    complete: Mutex<Option<Vec<TopicPartition>>>,
}

/// The result of the part of a start that waits for the disk.
struct OpenedLogs {
    opened: Opened,
    /// For each shard.
    found: Vec<HashMap<TopicPartition, FoundLog>>,
    unsettled: Unsettled,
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

    /// The time by which the state of coordinators ages. It can be ahead of [`Partitions::clock`].
    pub fn aging_time(&self) -> Time {
        self.0.aging.now()
    }

    /// Opens all logs in `directories`, which may take long after an unclean stop, and starts a
    /// shard on each of `threads`. The replicas have no role before the first metadata arrives.
    pub async fn start(
        config: Arc<NodeConfig>,
        directories: Vec<DirectoryState>,
        outside: Dependencies,
        threads: ShardThreads,
    ) -> Result<Partitions, StartError> {
        let ShardThreads { threads, shards, pool, router } = threads;
        let count = shards.len();
        let me = config.node_id;
        let ledger_start = outside.faults.ledger_dir().map(|dir| LedgerStart {
            dir: dir.to_owned(),
            me,
            directories: directories.clone(),
            flushes_before_ack: config.flush == FlushPolicy::BeforeAck,
        });
        let disks = LogManager::new(directories, config.open_files, background)?;
        let disks = Arc::new(disks.with_journal_bytes(config.journal_bytes));
        let (broker, metadata) = (outside.broker, config.metadata_log_dir.clone());
        let survivor =
            Survivor { broker, disks: Arc::clone(&disks), shards: shards.clone(), metadata };
        let outside = Dependencies { broker: Arc::new(survivor), ..outside };
        let opening = Arc::clone(&disks);
        let settings = Settings::of("", &Image::default(), &config);
        let open = move || {
            let mut opened = opening.open_all(settings.log, count)?;
            let unsettled = ledger_start.map(|start| start.run(&mut opened)).unwrap_or_default();
            let found = by_shard_of(std::mem::take(&mut opened.logs), count);
            Ok::<_, OpenError>(OpenedLogs { opened, found, unsettled })
        };
        let OpenedLogs { opened, found, mut unsettled } =
            kraft_platform::spawn_blocking(open).await.map_err(|_| StartError::Interrupted)??;
        let common = Common::new(config, outside, Arc::clone(&disks), Arc::clone(&router));
        let limits = SharedLimits::new(&common.config);
        for (index, (found, (thread, queue))) in found.into_iter().zip(threads).enumerate() {
            let (trace, name) = (common.config.trace.as_ref(), format!("shard-{index}"));
            let recorder = Recorder::open(trace, common.outside.origin, &name)?;
            let mut core = Core::new(index, &common, recorder, shards[index].clone());
            for (id, records) in found.keys().filter_map(|id| unsettled.remove_entry(id)) {
                core.settle_when_leading(id, records);
            }
            Shard::new(core, found, &common, &limits).start(queue, &thread, pool.clone());
        }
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
            aging: common.aging,
            at_start: AtStart {
                is_damaged: opened.is_damaged,
                has_damage: opened.has_damage,
                lacks_checkpoints: opened.lacks_checkpoints,
                complete: Mutex::new(Some(opened.complete)),
            },
        })))
    }

    /// Whether flushed or committed records are missing. The broker then registers as damaged.
    pub fn is_damaged(&self) -> bool {
        self.0.at_start.is_damaged
    }

    /// Whether there is any damage, even if it is unknown whether the damaged records were flushed
    /// or committed.
    pub fn has_damage(&self) -> bool {
        self.0.at_start.has_damage
    }

    /// Whether a loss in any log may have gone unnoticed.
    pub fn lacks_checkpoints(&self) -> bool {
        self.0.at_start.lacks_checkpoints
    }

    /// D1: `None` if it is too large for a registration. A loss then counts for all logs.
    pub fn take_inventory(&self, metadata_end: Offset) -> Option<Inventory> {
        let complete =
            self.0.at_start.complete.lock().unwrap_or_else(PoisonError::into_inner).take()?;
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
            self.0.shards[shard].deliver(Command::Metadata(MetadataCommand::Publish(part)));
        }
        true
    }

    /// The metadata is complete. Logs without a partition are deleted if a user has ordered it,
    /// otherwise they are renamed.
    pub fn look_at_strays(&self) {
        self.0
            .shards
            .iter()
            .for_each(|shard| shard.deliver(Command::Metadata(MetadataCommand::LookAtStrays)));
    }

    /// The next image is from a fetched snapshot, so it does not show why partitions are missing.
    pub fn skipped(&self) {
        self.0.has_skipped.store(true, Ordering::Release);
    }

    /// The orderly stop: flushes all logs, and empties the journals. The stop is clean if they are on disk afterwards.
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
        if durability != Durability::OnDisk {
            return durability;
        }
        let disks = Arc::clone(&self.0.disks);
        let ledger_dir = self.0.outside.faults.ledger_dir().map(Path::to_owned);
        let me = self.0.me;
        let close = move || {
            if let Some(dir) = &ledger_dir {
                ledger::sync(dir, me);
            }
            let closed = disks.close_journals();
            let closed =
                closed.inspect_err(|error| tracing::error!(%error, "cannot empty a journal"));
            Durability::of(&closed.map_err(|error| DiskFailure::from(&error)))
        };
        kraft_platform::spawn_blocking(close).await.unwrap_or(Durability::Unknown)
    }

    /// The shard of the partition, which is also the number of its thread.
    pub(crate) fn shard_of(&self, id: TopicPartition) -> usize {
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
