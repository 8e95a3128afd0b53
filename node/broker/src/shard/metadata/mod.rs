//! Applies new metadata in slices. One image can create, change or remove all partitions of a shard, and each takes
//! system calls.
//!
//! A partition that waits here behaves as if its metadata were late, and then goes to the newest image in one step.

mod strays;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use kraft_base::limits::SLICE_PAUSE;
use kraft_model::collect::CollectByInsert;
use kraft_model::{Shipped, TopicId, TopicPartition};
use kraft_storage::{FoundLog, Stray};

use super::command::{Command, MetadataCommand, ShardDelta};
use super::core::{ChangedPartition, Core, LiveSettings, Notice, Settings};

/// While records arrive, creating and deleting logs takes a quarter of the time. The time of a slice includes what the
/// thread has waited for a processor, so clients also get their share of a container's CPU limit.
const PAUSE_PER_SLICE: u32 = 3;
const LONGEST_PAUSE: Duration = Duration::from_millis(300);

/// For so long after its last records a broker counts as busy.
const BUSY: Duration = Duration::from_secs(2);

/// Which replicas the shard has.
pub(crate) struct Metadata {
    backlog: Backlog,
    /// Logs that were found at the start and that no metadata has mentioned yet.
    found: HashMap<TopicPartition, FoundLog>,
    /// Topics whose deletion no image shows to this shard.
    deleted: BTreeSet<TopicId>,
}

/// The partitions that are behind the shard's image.
#[derive(Default)]
struct Backlog {
    /// With [`ShardDelta::has_skipped`]. If a partition is also present, it has come back since.
    gone: BTreeMap<TopicPartition, bool>,
    present: BTreeSet<TopicPartition>,
    /// Those of the last topic in this image. The partitions of a topic are consecutive.
    settings: Option<(TopicId, Arc<Settings>)>,
    /// Logs that are missing in a snapshot. They are handled together, because that writes the checkpoints.
    skipped: Vec<Stray>,
    /// The search for strays waits until all partitions have taken their logs.
    wants_strays: bool,
    /// The bytes that the broker has appended, and when that number was seen to grow.
    appended: (u64, Option<Instant>),
    /// When to continue. `None` if nothing is left.
    at: Option<Instant>,
}

impl Backlog {
    fn first(&self) -> Option<TopicPartition> {
        self.gone.keys().next().or(self.present.first()).copied()
    }

    fn contains(&self, id: TopicPartition) -> bool {
        self.present.contains(&id) || self.gone.contains_key(&id)
    }
}

impl Metadata {
    pub(crate) fn new(found: HashMap<TopicPartition, FoundLog>) -> Metadata {
        Metadata { backlog: Backlog::default(), found, deleted: BTreeSet::new() }
    }

    pub(crate) fn handle(&mut self, core: &mut Core, command: MetadataCommand) {
        match command {
            MetadataCommand::Publish(delta) => self.apply(core, delta),
            MetadataCommand::LookAtStrays => self.look_at_strays(core),
            MetadataCommand::TopicsDeleted { topics, is_skipped } => {
                if is_skipped || !self.found.is_empty() {
                    self.deleted.extend(topics.iter());
                }
            }
        }
    }

    pub(crate) fn next_due(&self) -> Option<Instant> {
        self.backlog.at
    }

    /// The logs that no metadata has mentioned.
    pub(crate) fn into_found(self) -> HashMap<TopicPartition, FoundLog> {
        self.found
    }

    fn apply(&mut self, core: &mut Core, publication: ShardDelta) {
        let ShardDelta { image, present, gone, has_skipped } = publication;
        core.image = image;
        core.live = LiveSettings::of(&core.image, &core.config);
        let backlog = &mut self.backlog;
        backlog.settings = None;
        for id in gone {
            if core.image.topic(id.topic).is_none() {
                core.metrics.topics.forget(id.topic);
            }
            backlog.present.remove(&id);
            // The first removal is that of the log.
            backlog.gone.entry(id).or_insert(has_skipped);
        }
        if backlog.present.is_empty() {
            // Much faster for many.
            backlog.present = present.into_iter().collect_by_insert();
        } else {
            backlog.present.extend(present);
        }
        backlog.at.get_or_insert(core.now);
        self.on_time(core);
    }

    pub(crate) fn on_time(&mut self, core: &mut Core) {
        if self.backlog.at.is_none_or(|at| core.now < at) {
            return;
        }
        let (mut slice, began) = (core.short_slice(), Instant::now());
        let logs = core.slots.len() + self.found.len();
        while let Some(id) = self.backlog.first().filter(|_| slice.allows_more()) {
            self.catch_up(core, id);
        }
        core.notify(Notice::MetadataApplied);
        // Changes of leaders do not give way.
        let gives_way = self.is_busy(core) && logs != core.slots.len() + self.found.len();
        let pause = if gives_way { began.elapsed() * PAUSE_PER_SLICE } else { Duration::ZERO };
        let pause = pause.clamp(SLICE_PAUSE, LONGEST_PAUSE);
        self.backlog.at = self.backlog.first().map(|_| Instant::now() + pause);
        if self.backlog.at.is_none() {
            let skipped = std::mem::take(&mut self.backlog.skipped);
            self.sort_out_skipped(core, skipped);
            if std::mem::take(&mut self.backlog.wants_strays) {
                self.look_at_strays(core);
            }
        }
    }

    /// Whether any shard has appended records lately.
    fn is_busy(&mut self, core: &Core) -> bool {
        let metrics = &core.metrics;
        let bytes = metrics.bytes_in.load(Relaxed) + metrics.replication_bytes_in.load(Relaxed);
        if bytes != self.backlog.appended.0 {
            self.backlog.appended = (bytes, Some(core.now));
        }
        self.backlog.appended.1.is_some_and(|at| core.now < at + BUSY)
    }

    /// The partitions that a client asks for come first, so it can use a topic as soon as the broker lists it. If they
    /// are very many, the others get an error, and the client asks again.
    pub(crate) fn prepare_for(&mut self, core: &mut Core, command: &Command) {
        if self.backlog.at.is_none() {
            return;
        }
        let mut slice = core.time_slice();
        for id in command.partitions() {
            if self.backlog.contains(id) && slice.allows_more() {
                self.catch_up(core, id);
            }
        }
    }

    fn catch_up(&mut self, core: &mut Core, id: TopicPartition) {
        if let Some(has_skipped) = self.backlog.gone.remove(&id)
            && let Some(gone) =
                self.found.remove(&id).map(|found| stray(id, found)).or_else(|| core.remove(id))
        {
            match has_skipped {
                true => self.backlog.skipped.push(gone),
                false => core.disks.delete(gone.log, &gone.topic, id),
            }
        }
        if self.backlog.present.remove(&id)
            && let Some(present) = self.changed_partition(core, id)
        {
            core.apply_partition(present, self.found.remove(&id));
        }
    }

    fn changed_partition(&mut self, core: &Core, id: TopicPartition) -> Option<ChangedPartition> {
        let min_isr = core.config.topic_defaults.get("min.insync.replicas");
        let min_isr = min_isr.and_then(|value| value.trim().parse().ok()).unwrap_or(1);
        let topic = Arc::clone(&core.image.topic(id.topic)?.name);
        self.backlog.settings.take_if(|(of, _)| *of != id.topic);
        let (_, settings) = self.backlog.settings.get_or_insert_with(|| {
            (id.topic, Arc::new(Settings::of(&topic, &core.image, &core.config)))
        });
        let view = Box::new(core.image.replica_view(
            Shipped,
            id,
            min_isr,
            settings.log.flushes_before_ack,
        )?);
        Some(ChangedPartition { id, topic, settings: Arc::clone(settings), view })
    }
}

fn stray(id: TopicPartition, found: FoundLog) -> Stray {
    Stray { id, topic: found.topic, log: found.log }
}
