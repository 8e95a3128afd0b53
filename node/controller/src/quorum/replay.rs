//! Replays committed records, and writes, stores and loads snapshots (K4, Q11).

use std::sync::Arc;

use actix::{ActorFutureExt, AsyncContext, Context};
use kraft_config::FlushPolicy;
use kraft_model::broker::NextBatch;
use kraft_model::log::{Extent, Log};
use kraft_model::metadata::{Event, Image, Record};
use kraft_model::raft::{self, RaftLog, SnapshotId};
use kraft_model::{Epoch, Offset, Shipped};
use tracing::{debug, info, warn};

use super::{QuorumActor, Work};
use kraft_base::limits::SLICE_PAUSE;
use kraft_base::limits::time_slice::TimeSlice;
use kraft_peer::record;
use kraft_records::{RecordBatch, Records};
use kraft_storage::{Snapshots, StorageError, VoterNode, explain};

impl QuorumActor {
    /// All records below `end` are committed. Replays the new ones, in slices.
    pub(super) fn replay_committed(&mut self, end: Offset, context: &mut Context<Self>) {
        let mut slice = TimeSlice::begun(self.config.short_slice());
        while self.replayed < end {
            let batches = self.log.read(self.replayed);
            // The image lacks these records, so only the next start can repair the log.
            if batches.is_empty()
                && let Some(damage) = self.log.take_failed_read()
            {
                return self.fatal(format!("the metadata log is damaged: {damage}"));
            }
            if batches.end() <= self.replayed {
                return self.fatal(format!("the metadata log ends before offset {end}"));
            }
            for batch in split(&batches) {
                match NextBatch::of(Shipped, batch.base()..batch.end(), self.replayed, end) {
                    NextBatch::Skip => continue,
                    NextBatch::Wait => break,
                    NextBatch::Gap { from, to } => {
                        let why = format!("the metadata log lacks the offsets from {from} to {to}");
                        return self.fatal(why);
                    }
                    NextBatch::Replay => {}
                }
                if let Err(problem) = self.replay_batch(&batch, context) {
                    return self.fatal(problem);
                }
                if self.stopped {
                    return;
                }
                if self.replayed < end && !slice.allows_more() {
                    let pause = tokio::time::sleep(SLICE_PAUSE);
                    return self.pause(context, pause, move |actor, (), context| {
                        actor.run_quorum_effect(raft::Effect::Committed(end), context);
                    });
                }
            }
        }
        self.snapshot_if_due(context);
    }

    fn replay_batch(&mut self, batch: &Records, context: &mut Context<Self>) -> Result<(), String> {
        let records = record::decode_batch(batch).map_err(|error| error.to_string())?;
        let (base, end) = (batch.base(), batch.end());
        let changes_brokers = records.iter().any(|record| {
            matches!(record, Record::RegisterBroker(_) | Record::UnregisterBroker { .. })
        });
        for record in &records {
            if let Record::RemoveTopic { id } = record {
                self.listener.topics_deleted(&[*id], false);
            }
        }
        self.step_controller(Event::Committed { base, records, end }, context);
        self.follow_level();
        // An image that violates an invariant is not published.
        if self.stopped {
            return Ok(());
        }
        debug!(%end, "metadata replayed");
        self.replayed = end;
        self.replayed_epoch = Epoch(batch.last_epoch());
        self.unsnapshotted += batch.bytes.len() as u64;
        self.advance_commit_point(batch);
        if changes_brokers {
            self.know_brokers();
        }
        self.publish();
        Ok(())
    }

    fn publish(&mut self) {
        self.links.follow(self.committed(), self.replayed >= self.log.end());
        let image = Arc::new(self.committed().clone());
        self.listener.committed(Arc::clone(&image));
        if self.config.roles.broker || self.needs_images_for_skips() {
            self.unpublished.push_back(image);
            self.publish_flushed();
        }
    }

    /// D1: a broker's heartbeats report its image, and a disk with less metadata counts as an older copy. So a broker that
    /// loses nothing in a power failure gets only images that are on its disk.
    pub(super) fn publish_flushed(&mut self) {
        let waits = self.config.flush == FlushPolicy::BeforeAck;
        let flushed = self.log.flushed();
        while self.unpublished.front().is_some_and(|image| !waits || image.end <= flushed) {
            self.unpublished.pop_front().into_iter().for_each(|it| self.listener.published(it));
        }
    }

    /// Another thread reads a snapshot that was fetched.
    fn load_fetched_snapshot(&mut self, context: &mut Context<Self>) {
        let Some(id) = self.log.snapshot() else { return };
        let (snapshots, own) = (self.log.snapshots(), self.own_copy());
        let read = kraft_platform::spawn_blocking(move || {
            let image = read_snapshot(&snapshots, id)?;
            Ok((own.map(|own| own.deleted_in(&image)).unwrap_or_default(), image))
        });
        self.pause(context, read, move |actor, read, context| {
            match read.unwrap_or_else(|interrupted| Err(interrupted.to_string())) {
                Ok((deleted, image)) => {
                    actor.listener.topics_deleted(&deleted, true);
                    actor.load_snapshot(id, image, context);
                }
                Err(error) => actor.fatal(format!("a fetched snapshot cannot be loaded: {error}")),
            }
        });
    }

    /// Continues with the image of a snapshot, at the start and after a fetched snapshot.
    pub(super) fn load_snapshot(
        &mut self,
        id: SnapshotId,
        image: Image,
        context: &mut Context<Self>,
    ) {
        self.replayed = id.end;
        self.replayed_epoch = id.epoch;
        info!(end = %id.end, topics = image.topics.len(), "snapshot loaded");
        self.step_controller(Event::Loaded(Box::new(image)), context);
        self.follow_level();
        if !self.stopped {
            self.unpublished.clear();
            self.listener.skipped();
            self.know_brokers();
            self.publish();
        }
    }

    pub(super) fn store_snapshot_chunk(
        &mut self,
        snapshot: SnapshotId,
        position: u64,
        bytes: &Records,
        last: bool,
        context: &mut Context<Self>,
    ) {
        let stored = self.log.snapshots().store_chunk(snapshot, position, &bytes.bytes, last);
        match stored {
            Ok(()) if last => {
                self.log.snapshot_stored(snapshot);
                self.shell.add_work(Work::Quorum(raft::Event::SnapshotInstalled(snapshot), None));
                self.load_fetched_snapshot(context);
            }
            Ok(()) => {}
            // The leader checks it before it sends it again.
            Err(error @ StorageError::Snapshot { .. }) => {
                warn!(%error, "the leader's snapshot has arrived damaged, and will be fetched again");
            }
            Err(error) => self.fatal(format!("a snapshot cannot be stored: {}", explain(&error))),
        }
    }

    /// A node begins to fetch this snapshot. Another thread reads it, one at a time, however often nodes
    /// ask. If it is damaged, another one takes its place, and the node will fetch that.
    pub(super) fn check_snapshot(&mut self, id: SnapshotId, context: &mut Context<Self>) {
        if self.log.snapshot() != Some(id) || self.snapshot_in_progress {
            return;
        }
        self.snapshot_in_progress = true;
        let snapshots = self.log.snapshots();
        let check = kraft_platform::spawn_blocking(move || snapshots.damage(id));
        context.spawn(actix::fut::wrap_future::<_, Self>(check).map(
            move |done, actor, context| {
                actor.snapshot_in_progress = false;
                match done {
                    Ok(None) => {}
                    Ok(Some(damage)) => actor.found_damage(&damage, context),
                    Err(error) => warn!(%error, "the check of a metadata snapshot was interrupted"),
                }
                // One may have become due in the meantime.
                actor.snapshot_if_due(context);
            },
        ));
    }

    /// Writes a snapshot on another thread if enough records were replayed since the last one.
    pub(super) fn snapshot_if_due(&mut self, context: &mut Context<Self>) {
        let is_due = self.unsnapshotted >= self.config.metadata_snapshot_bytes;
        if self.snapshot_in_progress || !(self.begin_repair() || is_due) {
            return;
        }
        self.snapshot_in_progress = true;
        self.unsnapshotted = 0;
        let id = SnapshotId { end: self.replayed, epoch: self.replayed_epoch };
        let image = self.committed().clone();
        let snapshots = self.log.snapshots();
        let voters = self.log.voters_at(id.end).to_vec();
        let write =
            kraft_platform::spawn_blocking(move || write_snapshot(&snapshots, id, &voters, &image));
        context.spawn(actix::fut::wrap_future::<_, Self>(write).map(
            move |done, actor, context| {
                actor.snapshot_in_progress = false;
                let is_written = matches!(done, Ok(Ok(())));
                match done {
                    Ok(Ok(())) => {
                        info!(end = %id.end, "metadata snapshot written");
                        actor.log.snapshot_stored(id);
                        actor.run(Work::Quorum(raft::Event::SnapshotWritten(id), None), context);
                    }
                    Ok(Err(error)) => warn!(error, "the metadata snapshot cannot be written"),
                    Err(error) => {
                        warn!(%error, "the write of the metadata snapshot was interrupted")
                    }
                }
                actor.end_repair(is_written, context);
            },
        ));
    }
}

pub(super) fn read_snapshot(snapshots: &Snapshots, id: SnapshotId) -> Result<Image, String> {
    let mut reader = snapshots.open(id).map_err(|e| e.to_string())?;
    let mut records = Vec::new();
    while let Some(batch) = reader.next_batch().map_err(|e| e.to_string())? {
        records.extend(record::decode_batch(&batch).map_err(|error| error.to_string())?);
    }
    Image::load(id.end, &records).map_err(|error| error.to_string())
}

/// The number of records in a batch of a snapshot.
const SNAPSHOT_BATCH: usize = 1_000;

pub(crate) fn write_snapshot(
    snapshots: &Snapshots,
    id: SnapshotId,
    voters: &[VoterNode],
    image: &Image,
) -> Result<(), String> {
    let text = |error: &dyn std::fmt::Display| error.to_string();
    let mut writer = snapshots
        .create(id, kraft_storage::clock::now_ms(), voters)
        .map_err(|error| text(&error))?;
    for records in image.records().chunks(SNAPSHOT_BATCH) {
        let values: Result<Vec<_>, _> = records.iter().map(record::encode).collect();
        let values = values.map_err(|error| text(&error))?;
        writer.append(values.iter().map(|value| &value[..])).map_err(|error| text(&error))?;
    }
    writer.finish().map_err(|error| text(&error))?;
    snapshots.delete_before(id).map_err(|error| text(&error))
}

/// The batches one by one.
pub(super) fn split(records: &Records) -> Vec<Records> {
    let one = |(at, batch): (usize, RecordBatch)| Records {
        bytes: records.bytes.slice(at..at + batch.size),
        base: batch.base,
        end: batch.end(),
        last_epoch: batch.leader_epoch.0,
    };
    records.batches().map(one).collect()
}
