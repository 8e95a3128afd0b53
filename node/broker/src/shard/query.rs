//! Requests about single partitions.

use kraft_base::partitions::{ListOffset, ListedOffset, LogDirInfo, PartitionView};
use kraft_model::replica::Event;
use kraft_model::{ErrorCode, LeaderEpoch, Offset, TopicPartition};
use kraft_storage::TimestampPlan;
use tokio::sync::oneshot;

use super::Shard;
use super::command::{Asked, Command, OffsetQuery};
use super::hosted::HostedReplica;

impl Shard {
    pub(super) fn list_offset(&mut self, question: Asked<OffsetQuery, ListedOffset>) {
        let Asked { id, asked: OffsetQuery { epoch, query, turn }, answer } = question;
        match self.list(id, epoch, query) {
            // The client may no longer wait, here and below.
            Ok(Listed::Now(listed)) => drop(answer.send(Ok(listed))),
            Err(error) => drop(answer.send(Err(error))),
            Ok(Listed::Search { plan, below }) => {
                let shard = self.handle.clone();
                drop(kraft_platform::spawn_blocking(move || {
                    let found = search(plan, below);
                    if found.is_err() {
                        shard.deliver(Command::SearchFailed(id));
                    }
                    let _ = answer.send(found);
                    drop(turn);
                }));
            }
        }
    }

    fn list(
        &self,
        id: TopicPartition,
        epoch: Option<LeaderEpoch>,
        query: ListOffset,
    ) -> Result<Listed, ErrorCode> {
        let slot = self.slots.get(&id).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        slot.usable()?;
        let readable = slot.replica.latest(&slot.log, epoch)?;
        let (below, leader_epoch) = (readable.high_watermark, readable.leader_epoch);
        let stable = readable.last_stable;
        let (plan, below) = match query {
            ListOffset::Earliest => {
                let start = readable.log_start;
                let leader_epoch = slot.log.epoch_at(start).unwrap_or(leader_epoch);
                let listed = ListedOffset { offset: start.0, timestamp: -1, leader_epoch };
                return Ok(Listed::Now(listed));
            }
            ListOffset::Latest => {
                let listed = ListedOffset { offset: below.0, timestamp: -1, leader_epoch };
                return Ok(Listed::Now(listed));
            }
            ListOffset::LatestStable => {
                let offset = stable.0;
                return Ok(Listed::Now(ListedOffset { offset, timestamp: -1, leader_epoch }));
            }
            ListOffset::MaxTimestamp => (slot.log.largest_timestamp(), below),
            ListOffset::Timestamp(time) => (slot.log.offset_for_timestamp(time), below),
            ListOffset::StableMaxTimestamp => (slot.log.largest_timestamp(), stable),
            ListOffset::StableTimestamp(time) => (slot.log.offset_for_timestamp(time), stable),
        };
        if slot.log.has_holes() {
            // The record that is searched for may be a damaged one.
            return Err(ErrorCode::KafkaStorageError);
        }
        Ok(Listed::Search { plan, below })
    }

    /// The partition as a question sees it.
    pub(super) fn view(&self, id: TopicPartition) -> Result<PartitionView<'_>, ErrorCode> {
        let slot = self.slots.get(&id).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        slot.usable().map(|()| PartitionView { replica: &slot.replica, log: &slot.log })
    }

    /// Moves a log's start up to `to` and steps the replica with it.
    pub(super) fn move_start(&mut self, id: TopicPartition, to: Offset) {
        use kraft_model::replica::DataLog;
        let Some(slot) = self.slots.get_mut(&id) else { return };
        if to > slot.start() {
            slot.log.advance_start(to);
            self.step(id, Event::StartMoved(to));
        }
    }

    /// The replicas of this shard by directory. The caller adds the sizes of the file systems.
    pub(super) fn log_dirs(&mut self, answer: oneshot::Sender<Vec<LogDirInfo>>) {
        let info = |path: &std::path::Path| {
            let error = self.disks.is_offline(path).then_some(ErrorCode::KafkaStorageError);
            let (path, replicas) = (path.display().to_string(), Vec::new());
            LogDirInfo { path, total_bytes: -1, usable_bytes: -1, error, replicas }
        };
        let mut infos: Vec<_> = self.disks.paths().map(info).collect();
        for (&id, slot) in &self.slots {
            let path = slot.directory.display().to_string();
            let Some(info) = infos.iter_mut().find(|info| info.path == path) else { continue };
            let lag = slot.replica.high_watermark().since(slot.end()).max(0);
            info.replicas.push((id, slot.log.size() as i64, lag));
            if slot.is_offline {
                info.error = Some(ErrorCode::KafkaStorageError);
            }
        }
        infos.iter_mut().for_each(|info| info.replicas.sort_unstable());
        let _ = answer.send(infos);
    }

    /// The partition, if this broker leads it in the epoch that the client knows.
    pub(super) fn led(
        &self,
        id: TopicPartition,
        epoch: Option<LeaderEpoch>,
    ) -> Result<&HostedReplica, ErrorCode> {
        self.view(id)?.check_leader(epoch)?;
        self.slots.get(&id).ok_or(ErrorCode::UnknownTopicOrPartition)
    }
}

enum Listed {
    Now(ListedOffset),
    /// A search by timestamp, for a thread that may wait for the disk. Only records that the client may
    /// read count.
    Search {
        plan: TimestampPlan,
        below: Offset,
    },
}

fn search(plan: TimestampPlan, below: Offset) -> Result<ListedOffset, ErrorCode> {
    let found = plan.run().map_err(|error| {
        tracing::warn!(%error, "cannot search a log by time");
        ErrorCode::KafkaStorageError
    })?;
    let nothing = ListedOffset { offset: -1, timestamp: -1, leader_epoch: LeaderEpoch(-1) };
    Ok(found.filter(|hit| hit.offset < below).map_or(nothing, |hit| ListedOffset {
        offset: hit.offset.0,
        timestamp: hit.timestamp,
        leader_epoch: hit.leader_epoch,
    }))
}
