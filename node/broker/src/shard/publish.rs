//! Splits a new image into the changes for each shard, and applies that of one partition.

use std::collections::BTreeMap;
use std::sync::Arc;

use kraft_model::metadata::{Changes, FormatLevel, Image, effective_min_isr};
use kraft_model::replica::{Event, Replica, Start, View};
use kraft_model::{ErrorCode, NodeId, Offset, Shipped, TopicPartition};
use kraft_storage::{FoundLog, LogManager, OpenError, Stray};

use super::Shard;
use super::dependencies::DiskFailure;
use super::hosted::{HostedReplica, Settings};
use super::metrics::{add, shift};

/// The changes of a new image for one shard.
pub(crate) struct ShardDelta {
    pub image: Arc<Image>,
    pub present: Vec<TopicPartition>,
    /// Partitions of which this broker no longer has a replica.
    pub gone: Vec<TopicPartition>,
    /// Images were skipped before this one, so a missing partition may not have been deleted by a
    /// user.
    pub has_skipped: bool,
}

/// A partition with a replica on this broker, in its new state.
pub(crate) struct ChangedPartition {
    pub id: TopicPartition,
    pub topic: Arc<str>,
    pub settings: Arc<Settings>,
    pub view: Box<View>,
}

/// Compares each image with the previous one.
pub(super) struct Publisher {
    me: NodeId,
    last: Arc<Image>,
}

impl Publisher {
    pub fn new(me: NodeId) -> Publisher {
        Publisher { me, last: Arc::default() }
    }

    /// The changes for each of `shards` shards. Shards without changes are omitted.
    pub fn publish(
        &mut self,
        image: Arc<Image>,
        shards: usize,
        shard_of: impl Fn(TopicPartition) -> usize,
    ) -> Vec<(usize, ShardDelta)> {
        let last = std::mem::replace(&mut self.last, Arc::clone(&image));
        let Changes { brokers, mut present, gone } = image.changes_since(&last, self.me);
        if image.format_level() != last.format_level() {
            present = image.changes_since(&Image::default(), self.me).present;
        }
        let mut parts: BTreeMap<usize, ShardDelta> = BTreeMap::new();
        let new_part = || ShardDelta {
            image: Arc::clone(&image),
            present: Vec::new(),
            gone: Vec::new(),
            has_skipped: false,
        };
        if !brokers.is_empty() {
            // Endpoints may have changed, so every shard needs the image.
            (0..shards).for_each(|shard| drop(parts.insert(shard, new_part())));
        }
        for id in gone {
            parts.entry(shard_of(id)).or_insert_with(new_part).gone.push(id);
        }
        for id in present {
            parts.entry(shard_of(id)).or_insert_with(new_part).present.push(id);
        }
        parts.into_iter().collect()
    }
}

impl Shard {
    /// Steps a replica with its new view. Creates the replica if it does not exist yet.
    pub(super) fn apply_partition(&mut self, present: ChangedPartition) {
        let ChangedPartition { id, topic, settings, view } = present;
        while !self.slots.contains_key(&id)
            && let Err(error) = self.create(id, Arc::clone(&topic), &settings)
        {
            let was_offline = self.disks.is_offline(error.directory());
            self.outside.broker.storage_failed(error.directory(), &DiskFailure::from(&error));
            if was_offline || !self.disks.is_offline(error.directory()) {
                return;
            }
        }
        let Some(slot) = self.slots.get_mut(&id) else { return };
        if slot.settings != settings {
            slot.log.set_config(settings.log);
            slot.settings = settings;
        }
        let mirrors = Some(slot.settings.is_mirror).filter(|it| *it != slot.replica.is_mirror());
        let before = Gauges::of(slot);
        slot.partition = view.partition;
        if slot.settings.cleaning.is_some() {
            self.cleaner.expect_dirt(id, self.now);
        }
        if self.image.format_level() >= FormatLevel::PEER_LOGINS {
            slot.log.allow_purge_points();
        }
        if let Some(upgrade) = slot.replica.upgrade_to(self.image.format_level()) {
            slot.log.allow_repairs();
            let holes = slot.log.holes();
            add(&self.metrics.damage_found, holes.len());
            self.step(id, upgrade);
            if !holes.is_empty() {
                // An operator may have put the segment back.
                holes.iter().for_each(|hole| self.scrub.suspect(id, hole.from..hole.to));
                self.want_repair(id, None);
            }
        }
        if let Some(is_mirror) = mirrors {
            self.step(id, Event::Mirrors(is_mirror));
        }
        self.step(id, Event::View(view));
        self.count(id, before);
        // Followers may have sent fetches before this broker knew the partition.
        self.sessions.changed(id);
    }

    /// D3: the follower's log is kept under another name, and an empty one takes its place.
    pub(super) fn begin_again(&mut self, id: TopicPartition, log: u64) {
        let slot = self.slots.get(&id).filter(|slot| slot.log.number() == log && !slot.is_offline);
        if slot.is_some_and(|slot| !slot.partition.depends_on(self.me)) {
            let why = "it has committed records that its leader's log has replaced";
            self.replace_log(id, |disks, stray| disks.replace(stray, why));
        }
    }

    /// The replica begins again with an empty log. `dispose` takes the old one away.
    pub(super) fn replace_log(
        &mut self,
        id: TopicPartition,
        dispose: impl FnOnce(&LogManager, Stray),
    ) {
        let Some(slot) = self.slots.get(&id) else { return };
        let (settings, view) = (Arc::clone(&slot.settings), Box::new(*slot.replica.view()));
        let Some(stray) = self.remove(id) else { return };
        let topic = Arc::clone(&stray.topic);
        dispose(&self.disks, stray);
        self.apply_partition(ChangedPartition { id, topic, settings, view });
    }

    pub(super) fn create(
        &mut self,
        id: TopicPartition,
        topic: Arc<str>,
        settings: &Arc<Settings>,
    ) -> Result<(), OpenError> {
        let found = match self.found.remove(&id) {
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
                self.flushes.created(&found.log.dir());
                found
            }
        };
        let FoundLog { mut log, high_watermark, producers, ending, directory, .. } = found;
        log.set_ends_at_skips(self.outside.faults.ends_at_skips(id));
        if self.image.format_level() >= FormatLevel::REPAIRS
            && let Some(partition) = self.image.partition(id)
            && let Some(at) = log.doubt_epoch_above(partition.leader_epoch, high_watermark)
        {
            self.scrub.suspect(id, at..at.plus(1));
        }
        let me = self.me;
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
            self.watermarks_moved.insert(id);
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
            gave_way: None,
        };
        self.slots.insert(id, slot);
        shift(&self.metrics.replicas, false, true);
        Ok(())
    }

    /// Removes a partition of which this broker no longer has a replica. Returns its log, if there
    /// is one.
    pub(super) fn remove(&mut self, id: TopicPartition) -> Option<Stray> {
        if let Some(found) = self.found.remove(&id) {
            return Some(Stray { id, topic: found.topic, log: found.log });
        }
        let slot = self.slots.get_mut(&id)?;
        let before = Gauges::of(slot);
        self.step(id, Event::ReplicaRemoved);
        self.count(id, before);
        self.shares.changed(id);
        self.refuse_produces(id, ErrorCode::NotLeaderOrFollower);
        self.fetchers.stop(id);
        self.alterations.forget(id);
        self.timers.forget(id);
        self.flushes.forget(id);
        self.watermarks_moved.remove(&id);
        let slot = self.slots.remove(&id)?;
        shift(&self.metrics.replicas, true, false);
        shift(&self.metrics.offline, slot.is_offline, false);
        Some(Stray { id, topic: slot.topic, log: slot.log })
    }

    /// Updates the gauges after a change of a partition.
    pub(super) fn count(&self, id: TopicPartition, before: Gauges) {
        let after = self.slots.get(&id).map_or(Gauges::default(), Gauges::of);
        shift(&self.metrics.leaders, before.leads, after.leads);
        shift(&self.metrics.under_replicated, before.under_replicated, after.under_replicated);
        shift(&self.metrics.under_min_isr, before.under_min_isr, after.under_min_isr);
        shift(&self.metrics.offline, before.is_offline, after.is_offline);
    }

    /// A leader has resigned although its metadata is the same.
    pub(super) fn count_resigned(&self, id: TopicPartition) {
        let Some(view) = self.slots.get(&id).map(|slot| slot.replica.view()) else { return };
        let members = view.partition.isr.len();
        shift(&self.metrics.leaders, true, false);
        shift(&self.metrics.under_replicated, members < view.partition.replicas.len(), false);
        shift(
            &self.metrics.under_min_isr,
            members < effective_min_isr(view.min_isr, &view.partition),
            false,
        );
    }
}

/// The contribution of a partition to the gauges.
#[derive(Clone, Copy, Default)]
pub(super) struct Gauges {
    leads: bool,
    under_replicated: bool,
    under_min_isr: bool,
    is_offline: bool,
}

impl Gauges {
    pub fn of(slot: &HostedReplica) -> Gauges {
        if slot.is_offline {
            return Gauges { is_offline: true, ..Gauges::default() };
        }
        Gauges {
            is_offline: false,
            leads: slot.replica.is_leader(),
            under_replicated: slot.replica.is_under_replicated(),
            under_min_isr: slot.replica.is_under_min_isr(),
        }
    }
}
