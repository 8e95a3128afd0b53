//! Creates the shards of a broker from their common parts.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::AtomicI64;
use std::time::Instant;

use kraft_base::limits::MESSAGE_PARTITIONS;
use kraft_base::trace::Recorder;
use kraft_config::NodeConfig;
use kraft_model::metadata::Image;
use kraft_model::{BrokerEpoch, Shipped, TopicPartition};
use kraft_storage::{FoundLog, LogManager};
use tokio::sync::Semaphore;

use super::Shard;
use super::clean::Cleaner;
use super::dependencies::Dependencies;
use super::handle::ShardHandle;
use super::live::LiveSettings;
use super::maintain::Maintenance;
use super::metrics::Metrics;
use super::router::ReplicationRouter;
use super::scrub::Scrub;
use super::shares::Shares;
use super::throttle::Meters;
use crate::disk_space::DiskSpace;
use crate::replication::{Fetchers, SignsOfLife};

pub(super) struct ShardBuilder {
    pub config: Arc<NodeConfig>,
    pub outside: Dependencies,
    disks: Arc<LogManager>,
    router: Arc<ReplicationRouter>,
    pub registration: Arc<AtomicI64>,
    pub metrics: Arc<Metrics>,
    /// One permit for each log that may be compacted at the same time.
    cleaners: Arc<Semaphore>,
    meters: Arc<Meters>,
}

impl ShardBuilder {
    pub fn new(
        config: Arc<NodeConfig>,
        outside: Dependencies,
        disks: Arc<LogManager>,
        router: Arc<ReplicationRouter>,
    ) -> ShardBuilder {
        let cleaners = Arc::new(Semaphore::new(config.cleaner.threads.min(Semaphore::MAX_PERMITS)));
        let space = DiskSpace::new(disks.paths(), config.min_free_bytes);
        ShardBuilder {
            config,
            outside,
            disks,
            router,
            registration: Arc::new(AtomicI64::new(BrokerEpoch::NONE.0)),
            metrics: Arc::new(Metrics { space, ..Metrics::default() }),
            cleaners,
            meters: Arc::default(),
        }
    }

    /// A shard without metadata and without a queue of commands.
    pub fn shard(
        &self,
        index: usize,
        found: HashMap<TopicPartition, FoundLog>,
        recorder: Recorder,
        handle: ShardHandle,
    ) -> Shard {
        let (config, now) = (&self.config, Instant::now());
        let fetchers = Fetchers::new(Shipped, MESSAGE_PARTITIONS);
        Shard {
            me: config.node_id,
            index: index as u32,
            is_first: index == 0,
            config: Arc::clone(config),
            live: LiveSettings::of(&Image::default(), config),
            outside: self.outside.clone(),
            handle,
            disks: Arc::clone(&self.disks),
            metrics: Arc::clone(&self.metrics),
            router: Arc::clone(&self.router),
            registration: Arc::clone(&self.registration),
            image: Arc::default(),
            slots: HashMap::default(),
            recorder,
            found,
            deleted: Default::default(),
            backlog: Default::default(),
            produces: Default::default(),
            held: Default::default(),
            watches: Default::default(),
            shares: Shares::new(now),
            sessions: Default::default(),
            fetchers,
            signs_of_life: SignsOfLife::new(
                config.replica_fetch_wait_max,
                config.replica_lag_time_max,
                now,
            ),
            alterations: Default::default(),
            flushes: Default::default(),
            timers: Default::default(),
            leadership_watchers: Vec::new(),
            meters: Arc::clone(&self.meters),
            waiting: Default::default(),
            maintenance: Maintenance::new(now, config),
            cleaner: Cleaner::new(Arc::clone(&self.cleaners)),
            deletions: Vec::new(),
            reports: Default::default(),
            haste: None,
            scrub: Scrub::new(now, config),
            repairs: Default::default(),
            adopted: Default::default(),
            is_trimming: false,
            watermarks_moved: Default::default(),
            recent: Default::default(),
            tails: Default::default(),
            watermarks_at: None,
            space_at: now,
            silence_at: now,
            silence_reported: HashMap::new(),
            now,
            effects: Vec::new(),
            home: None,
        }
    }
}
