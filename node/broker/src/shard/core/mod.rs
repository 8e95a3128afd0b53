//! What all parts of a shard share: the replicas with their logs, the metadata, and the time.
//!
//! The core steps the machines, and knows no part. What a part has to learn waits as a [`Notice`] until the running part
//! has returned.

mod commit_wait;
mod damage;
mod disks;
mod gauges;
mod hosted;
mod hosting;
mod invariants;
mod leadership;
mod live;
mod local;
mod notice;
mod outside;
mod reads;
mod settings;
mod step;
mod timers;
mod watches;

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Instant;

use kraft_base::limits::time_slice::TimeSlice;
use kraft_base::partitions::PartitionView;
use kraft_base::trace::Recorder;
use kraft_config::NodeConfig;
use kraft_model::metadata::Image;
use kraft_model::replica::{Effects, Event};
use kraft_model::{ErrorCode, LeaderEpoch, NodeId, TopicPartition};
use kraft_records::Records;
use kraft_storage::LogManager;
use rustc_hash::FxHashMap;

use super::command::ReplicasCommand;
use super::common::Common;
use super::handle::ShardHandle;
use super::metrics::Metrics;
use leadership::LeadershipWatcher;
use local::ShardLedger;
use outside::Outside;
use timers::Timers;
use watches::Watches;

pub(crate) use hosted::HostedReplica;
pub(crate) use hosting::ChangedPartition;
pub(crate) use live::LiveSettings;
pub(crate) use local::{AwaitedBatch, by_epoch};
pub(crate) use notice::Notice;
pub(crate) use reads::{Planned, Room};
pub(crate) use settings::Settings;

/// The replicas of a shard.
pub(crate) struct Core {
    /// It also identifies this shard's fetchers.
    pub index: u32,
    pub config: Arc<NodeConfig>,
    pub live: LiveSettings,
    pub image: Arc<Image>,
    /// The time at the beginning of the turn.
    pub now: Instant,
    pub slots: FxHashMap<TopicPartition, HostedReplica>,
    pub disks: Arc<LogManager>,
    pub metrics: Arc<Metrics>,
    pub recorder: Recorder,
    /// For commands to this shard.
    pub handle: ShardHandle,
    pub outside: Outside,
    /// Only a local cluster has one.
    ledger: Option<ShardLedger>,
    timers: Timers,
    watchers: Watchers,
    notices: VecDeque<Notice>,
    /// Kept between steps to reuse its memory.
    effects: Effects,
}

#[derive(Default)]
struct Watchers {
    changes: Watches,
    leaderships: Vec<LeadershipWatcher>,
}

impl Core {
    /// A core without metadata.
    pub(crate) fn new(
        index: usize,
        common: &Common,
        recorder: Recorder,
        handle: ShardHandle,
    ) -> Core {
        Core {
            index: index as u32,
            config: Arc::clone(&common.config),
            live: LiveSettings::of(&Image::default(), &common.config),
            image: Arc::default(),
            now: Instant::now(),
            slots: FxHashMap::default(),
            disks: Arc::clone(&common.disks),
            metrics: Arc::clone(&common.metrics),
            recorder,
            handle,
            outside: Outside::new(common),
            ledger: ShardLedger::of(common, index),
            timers: Timers::default(),
            watchers: Watchers::default(),
            notices: VecDeque::new(),
            effects: Vec::new(),
        }
    }

    pub(crate) fn handle(&mut self, command: ReplicasCommand) {
        match command {
            ReplicasCommand::Watch(watch, partitions) => {
                self.watchers.changes.add(&watch, partitions)
            }
            ReplicasCommand::WatchLeaderships(topic, changes) => {
                self.watch_leaderships(LeadershipWatcher::new(topic, changes))
            }
            ReplicasCommand::SetAside { id, log } => self.begin_again(id, log),
            ReplicasCommand::DirectoryFailed(directory, failure) => {
                self.directory_failed(&directory, &failure)
            }
        }
    }

    /// Steps the replicas whose timers have expired.
    pub(crate) fn on_time(&mut self) {
        for (id, timer) in self.timers.due(self.now) {
            self.step(id, Event::Timeout(timer));
        }
    }

    pub(crate) fn next_due(&self) -> Option<Instant> {
        self.timers.next_due().into_iter().chain(self.ledger_due()).min()
    }

    pub(crate) fn notify(&mut self, notice: Notice) {
        self.notices.push_back(notice);
    }

    /// Steps a leader with a batch. If it is appended, that notice comes before those of the step, one of which may send
    /// the response.
    pub(crate) fn append(&mut self, id: TopicPartition, event: Event<Records>, appended: Notice) {
        let end = |core: &Core| core.slots.get(&id).map(HostedReplica::end);
        let (before, earlier_notices) = (end(self), self.notices.len());
        self.step(id, event);
        if end(self) > before {
            self.notices.insert(earlier_notices, appended);
        }
    }

    /// The oldest notice that the parts have not got yet.
    pub(crate) fn next_notice(&mut self) -> Option<Notice> {
        self.notices.pop_front()
    }

    pub(crate) fn me(&self) -> NodeId {
        self.config.node_id
    }

    /// The first shard also does the work that concerns whole directories.
    pub(crate) fn is_first(&self) -> bool {
        self.index == 0
    }

    pub(crate) fn time_slice(&self) -> TimeSlice {
        TimeSlice::of(self.config.time_slice)
    }

    /// For work that no client waits for.
    pub(crate) fn short_slice(&self) -> TimeSlice {
        TimeSlice::of(self.config.short_slice())
    }

    /// The partition as a question sees it.
    pub(crate) fn view(&self, id: TopicPartition) -> Result<PartitionView<'_>, ErrorCode> {
        let slot = self.slots.get(&id).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        slot.usable().map(|()| PartitionView { replica: &slot.replica, log: &slot.log })
    }

    /// The partition, if this broker leads it in the epoch that the client knows.
    pub(crate) fn led(
        &self,
        id: TopicPartition,
        epoch: Option<LeaderEpoch>,
    ) -> Result<&HostedReplica, ErrorCode> {
        self.view(id)?.check_leader(epoch)?;
        self.slots.get(&id).ok_or(ErrorCode::UnknownTopicOrPartition)
    }
}
