//! D4: a broker goes on without a log directory that has failed, if it has others and its metadata is elsewhere.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use kraft_base::limits::REPORT_INTERVAL;
use kraft_model::TopicPartition;
use kraft_model::metadata::{Finding, LogReport};
use kraft_model::replica::Timer;
use kraft_storage::LogManager;
use tracing::error;

use super::Shard;
use super::command::Command;
use super::dependencies::{BrokerEvents, DiskFailure};
use super::handle::ShardHandle;

/// Passes on only the failures that the broker cannot survive.
pub(super) struct Survivor {
    pub broker: Arc<dyn BrokerEvents>,
    pub disks: Arc<LogManager>,
    pub shards: Vec<ShardHandle>,
    pub metadata: PathBuf,
}

impl BrokerEvents for Survivor {
    fn storage_failed(&self, directory: &Path, failure: &DiskFailure) {
        let may_go_on = !failure.is_full && directory != self.metadata;
        match may_go_on.then(|| self.disks.take_offline(directory)).flatten() {
            None => self.broker.storage_failed(directory, failure),
            Some(false) => {}
            Some(true) => {
                error!(
                    directory = %directory.display(),
                    "a log directory has failed, and its replicas are offline until the next start: {}",
                    failure.cause
                );
                let command = || Command::DirectoryFailed(directory.into(), failure.clone());
                self.shards.iter().for_each(|shard| shard.deliver(command()));
            }
        }
    }

    fn violation(&self, what: &'static str) {
        self.broker.violation(what);
    }
}

impl Shard {
    pub(super) fn directory_failed(&mut self, directory: &Path, failure: &DiskFailure) {
        self.flushes.failed(failure);
        let slots = self.slots.iter().filter(|(_, slot)| *slot.directory == *directory);
        for id in slots.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.fail(id, failure);
            self.report_offline(id);
        }
    }

    /// The machine of such a replica takes no more steps. An only replica stays the leader: it is the one to return.
    pub(super) fn report_offline(&mut self, id: TopicPartition) {
        let slot = self.slots.get(&id).filter(|slot| self.disks.is_offline(&slot.directory));
        let Some(partition) = slot.map(|slot| slot.partition) else { return };
        let is_awaited = partition.depends_on(self.me) || partition.leader.is_none();
        if is_awaited && partition.replicas.len() > 1 {
            let (leader_epoch, finding) = (partition.leader_epoch, Finding::Offline);
            self.reports.add(LogReport { id, leader_epoch, finding });
            self.timers.set(id, Timer::Report, self.now, REPORT_INTERVAL);
        }
    }
}
