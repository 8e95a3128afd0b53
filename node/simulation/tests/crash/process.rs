//! The part of a broker's process that uses its log directory: it starts, registers, changes its
//! logs and stops, in the order of `node/src/supervisor`.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::Path;

use kraft_config::NodeConfig;
use kraft_model::log::Log;
use kraft_model::{
    BrokerEpoch, ClusterId, DirectoryId, NodeId, Offset, ReplicaKey, TopicPartition,
};
use kraft_node::supervisor::Identity;
use kraft_storage::{
    DirectoryState, FoundLog, LogConfig, LogDirectory, LogManager, Mark, MetaProperties, VoterNode,
    format_voter,
};

use crate::Failure;
use crate::answers::read_all;
use crate::promise::Content;

pub const HOME: &str = "/data";

/// Small segments, so that a few batches fill several of them.
pub const CONFIG: LogConfig = LogConfig {
    segment_bytes: 1500,
    segment_ms: i64::MAX,
    index_interval_bytes: 200,
    retention_ms: -1,
    retention_bytes: -1,
    timestamp_after_max_ms: i64::MAX,
    flushes_before_ack: false,
    notes_syncs: false,
};

/// The files of the journal take turns after 1 KiB.
const JOURNAL_BYTES: u64 = 64 * 1024;
/// It takes no batch with a value of this size.
pub const LARGE: usize = 4200;

/// Files are opened again and again.
const OPEN_FILES: usize = 1;

thread_local! {
    static LATER: RefCell<Vec<Box<dyn FnOnce() + Send>>> = const { RefCell::new(Vec::new()) };
}

fn later(work: Box<dyn FnOnce() + Send>) {
    LATER.with_borrow_mut(|later| later.push(work));
}

/// Runs what the process has left to other threads.
pub fn run_background() {
    while let Some(work) = LATER.with_borrow_mut(|later| later.pop()) {
        work();
    }
}

pub struct Process {
    identity: Identity,
    pub manager: LogManager,
    pub logs: BTreeMap<TopicPartition, FoundLog>,
    /// Whether the registration reports damage.
    pub is_damaged: bool,
    pub has_damage: bool,
}

/// Formats the directory of a voter.
pub fn first_start() -> Result<(), Failure> {
    let (node, directory) = (NodeId(1), DirectoryId(8));
    let properties = MetaProperties { cluster: ClusterId(7), node, directory };
    let key = ReplicaKey { id: node, directory };
    let voters = [VoterNode { key, endpoints: Vec::new() }];
    Ok(format_voter(Path::new(HOME), properties, &voters).map(drop)?)
}

impl Process {
    /// Opens all logs.
    pub fn start() -> Result<Process, Failure> {
        Process::start_with(CONFIG)
    }

    pub fn start_with(config: LogConfig) -> Result<Process, Failure> {
        LATER.take();
        // A story says what it flushes.
        let node =
            NodeConfig::on_loopback(NodeId(1), Path::new(HOME), &[("log.flush", "page-cache")])?;
        let mut identity = Identity::open(&node)?;
        identity.data().iter().try_for_each(LogDirectory::begin)?;
        identity.notice_lost_caches()?;
        let directories = identity.data().iter().map(DirectoryState::from).collect();
        let manager =
            LogManager::new(directories, OPEN_FILES, later)?.with_journal_bytes(JOURNAL_BYTES);
        let opened = manager.open_all(config, 1)?;
        let logs = opened.logs.into_iter().collect();
        let (is_damaged, has_damage) = (opened.is_damaged, opened.has_damage);
        Ok(Process { identity, manager, logs, is_damaged, has_damage })
    }

    /// The controller has the registration.
    pub fn register(&self, epoch: BrokerEpoch) -> Result<(), Failure> {
        self.manager.losses_are_known()?;
        Ok(self.identity.registered(epoch)?)
    }

    /// The epoch of the last process, if this one reports that nothing is lost.
    pub fn intact(&self) -> Option<BrokerEpoch> {
        Some(self.identity.previous_epoch()).filter(|epoch| *epoch != BrokerEpoch::NONE)
    }

    pub fn create(&mut self, id: TopicPartition, config: LogConfig) -> Result<(), Failure> {
        let log = self.manager.create(&"t".into(), id, Offset::ZERO, config)?;
        let found = log.ok_or("a later topic has this name")?;
        self.logs.insert(id, found);
        Ok(())
    }

    /// Flushes a log, and writes the checkpoints.
    pub fn save(&mut self, id: TopicPartition) -> Result<(), Failure> {
        let found = self.logs.get_mut(&id).ok_or("there is no such log")?;
        let flushed = found.log.flush_job().run()?;
        found.log.flushed_up_to(flushed);
        self.checkpoint()
    }

    /// Writes the checkpoints, and deletes what the logs no longer need.
    pub fn checkpoint(&mut self) -> Result<(), Failure> {
        let marks = self.logs.iter_mut().map(|(id, found)| mark(*id, found)).collect();
        Ok(self.manager.checkpoint(marks)?)
    }

    /// An orderly stop.
    pub fn stop(mut self, epoch: BrokerEpoch) -> Result<(), Failure> {
        for found in self.logs.values_mut() {
            found.log.end_cleaning();
            let flushed = found.log.close_job().run()?;
            found.log.flushed_up_to(flushed);
        }
        self.checkpoint()?;
        self.manager.close_journals()?;
        Ok(self.identity.close(epoch)?)
    }
}

fn mark(id: TopicPartition, found: &mut FoundLog) -> Mark {
    let FoundLog { topic, directory, log, high_watermark, .. } = found;
    Mark::of(id, topic, directory, log, *high_watermark)
}

/// All that a reader gets.
pub fn content(log: &FoundLog) -> Result<Content, Failure> {
    let start = log.log.start().0;
    let mut found = Content { start, end: start, ..Content::default() };
    read_all(&log.log)?.iter().for_each(|records| found.append(records));
    Ok(found)
}
