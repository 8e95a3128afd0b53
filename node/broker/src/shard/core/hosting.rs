//! Creates, changes and removes the replicas of a shard.

use std::sync::Arc;

use kraft_model::replica::{Event, Replica, Start, View};
use kraft_model::{Offset, Shipped, TopicPartition};
use kraft_storage::{FoundLog, LogManager, OpenError, Stray};

use super::Core;
use super::gauges::Gauges;
use super::hosted::HostedReplica;
use super::hosted::LostJournal;
use super::notice::Notice;
use super::settings::Settings;
use crate::shard::dependencies::DiskFailure;
use crate::shard::metrics::{add, shift};

/// A partition with a replica on this broker, in its new state.
pub(crate) struct ChangedPartition {
    pub id: TopicPartition,
    pub topic: Arc<str>,
    pub settings: Arc<Settings>,
    pub view: Box<View>,
}

impl Core {
    /// Steps a replica with its new view. Creates the replica if it does not exist yet, with the log that was
    /// `found` at the start.
    pub(crate) fn apply_partition(
        &mut self,
        present: ChangedPartition,
        mut found: Option<FoundLog>,
    ) {
        let ChangedPartition { id, topic, settings, view } = present;
        let is_new = !self.slots.contains_key(&id);
        while !self.slots.contains_key(&id)
            && let Err(error) = self.create(id, Arc::clone(&topic), &settings, found.take())
        {
            let was_offline = self.disks.is_offline(error.directory());
            self.outside.broker.storage_failed(error.directory(), &DiskFailure::from(&error));
            if was_offline || !self.disks.is_offline(error.directory()) {
                return;
            }
        }
        let me = self.me();
        let Some(slot) = self.slots.get_mut(&id) else { return };
        if slot.settings != settings {
            slot.log.set_config(settings.log);
            slot.settings = settings;
        }
        let mirrors = Some(slot.settings.is_mirror).filter(|it| *it != slot.replica.is_mirror());
        let before = Gauges::of(slot);
        slot.partition = view.partition;
        slot.lost_journal = slot.lost_journal.after(&view.partition, me);

        if is_new {
            self.repair_found_holes(id);
        }
        if let Some(is_mirror) = mirrors {
            self.step(id, Event::Mirrors(is_mirror));
        }
        self.step(id, Event::View(view));
        self.count(id, before);
        self.notify(Notice::Applied(id));
    }

    fn repair_found_holes(&mut self, id: TopicPartition) {
        let holes = self.slots.get(&id).map(|slot| slot.log.holes()).unwrap_or_default();
        add(&self.metrics.damage_found, holes.len());
        if !holes.is_empty() {
            // An operator may have put the segment back.
            holes.iter().for_each(|hole| self.notify(Notice::Suspect(id, hole.from..hole.to)));
            self.want_repair(id, None);
        }
    }

    /// D3: the follower's log is kept under another name, and an empty one takes its place.
    pub(super) fn begin_again(&mut self, id: TopicPartition, log: u64) {
        let slot = self.slots.get(&id).filter(|slot| slot.log.number() == log && !slot.is_offline);
        if slot.is_some_and(|slot| !slot.partition.depends_on(self.me())) {
            let why = "it has committed records that its leader's log has replaced";
            self.replace_log(id, |disks, stray| disks.replace(stray, why));
        }
    }

    /// The replica begins again with an empty log. `dispose` takes the old one away.
    pub(crate) fn replace_log(
        &mut self,
        id: TopicPartition,
        dispose: impl FnOnce(&LogManager, Stray),
    ) {
        let Some(slot) = self.slots.get(&id) else { return };
        let (settings, view) = (Arc::clone(&slot.settings), Box::new(*slot.replica.view()));
        let Some(stray) = self.remove(id) else { return };
        let topic = Arc::clone(&stray.topic);
        dispose(&self.disks, stray);
        self.apply_partition(ChangedPartition { id, topic, settings, view }, None);
    }

    pub(crate) fn create(
        &mut self,
        id: TopicPartition,
        topic: Arc<str>,
        settings: &Arc<Settings>,
        found: Option<FoundLog>,
    ) -> Result<(), OpenError> {
        let found = match found {
            Some(mut found) => {
                found.log.set_config(settings.log);
                found
            }
            None => {
                let metadata = self.image.end;
                let is_full = |dir: &std::path::Path| !self.metrics.space.admits_producer(dir, 0);
                let created =
                    self.disks.create_avoiding(&topic, id, metadata, settings.log, is_full)?;
                // Otherwise the next metadata for this shard no longer contains the partition, or the replica is offline.
                let Some(found) = created else { return Ok(()) };
                // D1: a replica whose log is missing after a power failure is not eligible, even if it had no records.
                if settings.log.flushes_before_ack {
                    self.notify(Notice::WantsFlush(id));
                }
                found
            }
        };
        let lost_journal =
            if found.has_lost_journal { LostJournal::Undecided } else { LostJournal::Harmless };
        let FoundLog { mut log, high_watermark, producers, ending, directory, missing, .. } = found;
        self.outside.aging.date_records(id, &mut log);
        if let Some(partition) = self.image.partition(id)
            && let Some(at) = log.doubt_epoch_above(partition.leader_epoch, high_watermark)
        {
            self.notify(Notice::Suspect(id, at..at.plus(1)));
        }
        let me = self.me();
        let track = self.recorder.begin(&log, || Start {
            id,
            topic: topic.to_string(),
            me,
            high_watermark,
            producers: producers.clone(),
            ending: ending.clone(),
        });
        let replica = Replica::new(Shipped, id, me, high_watermark, producers).with_ending(ending);
        if log.has_garbage() {
            // A killed process has not deleted it; the next checkpoint does.
            self.notify(Notice::WantsCheckpoint(id));
        }
        let slot = HostedReplica {
            replica,
            track,
            log,
            topic,
            settings: Arc::clone(settings),
            directory,
            partition: Default::default(),
            is_offline: false,
            last_sent: (Offset::ZERO, 0),
            resigned_for_full_disk: None,
            commit_wait: Default::default(),
            missing,
            lost_journal,
        };
        self.slots.insert(id, slot);
        shift(&self.metrics.replicas, false, true);
        Ok(())
    }

    /// Removes a partition of which this broker no longer has a replica. Returns its log, if there
    /// is one.
    pub(crate) fn remove(&mut self, id: TopicPartition) -> Option<Stray> {
        let slot = self.slots.get_mut(&id)?;
        let before = Gauges::of(slot);
        self.step(id, Event::ReplicaRemoved);
        self.count(id, before);
        self.timers.forget(id);
        self.notify(Notice::Removed(id));
        let slot = self.slots.remove(&id)?;
        shift(&self.metrics.replicas, true, false);
        shift(&self.metrics.offline, slot.is_offline, false);
        Some(Stray { id, topic: slot.topic, log: slot.log })
    }
}
