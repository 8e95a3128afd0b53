//! Partitions at run time: each lives on one shard, an actor that hosts many.
//!
//! ```text
//!   clients ─┐                         ┌─▶ Replica::step ─▶ effects ─┐
//!   peers   ─┼─▶ Partitions ─▶ Shard ──┤                             ├─▶ answers, fetches, flushes
//!   metadata ┘   (splits by hash)      └── PartitionLog ◀────────────┘
//! ```
//!
//! A shard handles the commands that have arrived as one *turn*. It steps the machines command by
//! command. At the end of the turn it sends the results: one fetch to each leader, one response to
//! each follower's session, one AlterPartition request, and one group of flushes. Under load a turn
//! has many commands, so there are few messages. Without load nothing runs.
//!
//! Read on: [`Partitions`] (the handle), `actor` (the turn), `step` (events and effects).

mod actor;
mod alter;
mod backlog;
mod builder;
mod clean;
mod command;
mod consume;
mod coordinated;
mod deletions;
mod dependencies;
mod durability;
mod fetch;
mod flush;
mod handle;
mod haste;
mod hosted;
mod invariants;
mod leaders;
mod leadership;
mod live;
mod maintain;
mod metrics;
mod observed;
mod offline;
mod partitions;
mod peer_repairs;
mod produce;
mod publish;
mod purged;
mod query;
mod reads;
mod recent;
mod repair;
mod replicate;
mod reports;
mod requests;
mod router;
mod scrub;
mod shares;
mod space;
mod step;
mod strays;
#[cfg(test)]
pub(crate) mod testing;
mod threads;
mod throttle;
mod timers;
mod traffic;
mod transactions;
mod trim;
mod troubles;
mod turn;
mod watches;
mod watermarks;

use std::collections::{BTreeSet, HashMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::AtomicI64;
use std::time::Instant;

use actix::ArbiterHandle;
use kraft_base::trace::Recorder;
use kraft_config::NodeConfig;
use kraft_model::metadata::Image;
use kraft_model::replica::Effects;
use kraft_model::{NodeId, TopicId, TopicPartition};
use kraft_storage::{FoundLog, LogManager};
use rustc_hash::FxHashMap;

use crate::replication::{Fetchers, Sessions, SignsOfLife};
use alter::Alterations;
use backlog::Backlog;
use clean::Cleaner;
use consume::HeldFetches;
use flush::Flushes;
use handle::ShardHandle;
use hosted::HostedReplica;
use leadership::LeadershipWatcher;
use live::LiveSettings;
use maintain::Maintenance;
use produce::Produces;
use timers::Timers;

pub use command::Unstable;
pub use dependencies::{
    BrokerEvents, ControllerClient, Dependencies, DiskFailure, LinkFull, Peers,
};
pub use durability::Durability;
pub use leadership::Leadership;
pub use metrics::Metrics;
pub use partitions::{Partitions, StartError};
pub use requests::Answering;
pub use router::ReplicationRouter;
pub(crate) use shares::{Answer, Courier, Errand, Task};
pub use threads::ShardThreads;

/// Many partitions, on one thread at a time.
struct Shard {
    me: NodeId,
    /// It also identifies this shard's fetchers.
    index: u32,
    /// The first shard also does the work that concerns whole directories.
    is_first: bool,
    config: Arc<NodeConfig>,
    live: LiveSettings,
    outside: Dependencies,
    handle: ShardHandle,
    disks: Arc<LogManager>,
    metrics: Arc<Metrics>,
    router: Arc<ReplicationRouter>,
    /// The broker epoch for fetches and AlterPartition requests. -1 before the first registration.
    registration: Arc<AtomicI64>,

    image: Arc<Image>,
    slots: FxHashMap<TopicPartition, HostedReplica>,
    recorder: Recorder,
    /// Logs that were found at the start and that no metadata has mentioned yet.
    found: HashMap<TopicPartition, FoundLog>,
    /// Topics whose deletion no image shows to this shard.
    deleted: BTreeSet<TopicId>,
    backlog: Backlog,

    produces: Produces,
    held: HeldFetches,
    watches: watches::Watches,
    shares: shares::Shares,
    sessions: Sessions,
    fetchers: Fetchers,
    signs_of_life: SignsOfLife,
    alterations: Alterations,
    flushes: Flushes,
    timers: Timers,
    leadership_watchers: Vec<LeadershipWatcher>,
    meters: Arc<throttle::Meters>,
    waiting: throttle::Waiting,
    maintenance: Maintenance,
    cleaner: Cleaner,
    haste: Option<haste::Haste>,
    deletions: Vec<deletions::Deletion>,
    reports: reports::Reports,
    scrub: scrub::Scrub,
    repairs: repair::Repairs,
    adopted: purged::Adopted,
    /// Whether a job divides a segment to free its deleted records.
    is_trimming: bool,
    watermarks_moved: BTreeSet<TopicPartition>,
    tails: replicate::Tails,
    /// The logs that keep their last batches in memory, and until when.
    recent: VecDeque<(Instant, TopicPartition)>,
    watermarks_at: Option<Instant>,
    /// When to measure the free space.
    space_at: Instant,
    silence_at: Instant,
    silence_reported: HashMap<NodeId, Instant>,

    /// The time at the beginning of the turn.
    now: Instant,
    /// Kept between steps to reuse its memory.
    effects: Effects,
    /// Its thread, from its start on.
    home: Option<ArbiterHandle>,
}
