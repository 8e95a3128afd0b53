//! Applies new metadata in slices. One image can create, change or remove all partitions of a shard, and each takes
//! system calls.
//!
//! A partition that waits here behaves as if its metadata were late, and then goes to the newest image in one step.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use kraft_base::limits::SLICE_PAUSE;
use kraft_config::FlushPolicy;
use kraft_model::metadata::FormatLevel;
use kraft_model::{TopicId, TopicPartition};
use kraft_storage::Stray;

use super::Shard;
use super::command::Command;
use super::hosted::Settings;
use super::live::LiveSettings;
use super::publish::{ChangedPartition, ShardDelta};

/// While records arrive, creating and deleting logs takes a quarter of the time. The time of a slice includes what the
/// thread has waited for a processor, so clients also get their share of a container's CPU limit.
const PAUSE_PER_SLICE: u32 = 3;
const LONGEST_PAUSE: Duration = Duration::from_millis(300);

/// For so long after its last records a broker counts as busy.
const BUSY: Duration = Duration::from_secs(2);

/// The partitions that are behind the shard's image.
#[derive(Default)]
pub(super) struct Backlog {
    /// With [`ShardDelta::has_skipped`]. If a partition is also present, it has come back since.
    gone: BTreeMap<TopicPartition, bool>,
    present: BTreeSet<TopicPartition>,
    /// Those of the last topic in this image. The partitions of a topic are consecutive.
    settings: Option<(TopicId, Arc<Settings>)>,
    /// Logs that are missing in a snapshot. They are handled together, because that writes the checkpoints.
    skipped: Vec<Stray>,
    /// The search for strays waits until all partitions have taken their logs.
    pub wants_strays: bool,
    /// The bytes that the broker has appended, and when that number was seen to grow.
    appended: (u64, Option<Instant>),
    /// When to continue. `None` if nothing is left.
    pub at: Option<Instant>,
}

impl Backlog {
    fn first(&self) -> Option<TopicPartition> {
        self.gone.keys().next().or(self.present.first()).copied()
    }

    fn contains(&self, id: TopicPartition) -> bool {
        self.present.contains(&id) || self.gone.contains_key(&id)
    }
}

impl Shard {
    pub(super) fn apply(&mut self, publication: ShardDelta) {
        let ShardDelta { image, present, gone, has_skipped } = publication;
        self.image = image;
        self.live = LiveSettings::of(&self.image, &self.config);
        if self.image.format_level() >= FormatLevel::REPAIRS {
            self.disks.allow_repairs();
        }
        let backlog = &mut self.backlog;
        backlog.settings = None;
        for id in gone {
            if self.image.topic(id.topic).is_none() {
                self.metrics.topics.forget(id.topic);
            }
            backlog.present.remove(&id);
            // The first removal is that of the log.
            backlog.gone.entry(id).or_insert(has_skipped);
        }
        if backlog.present.is_empty() {
            // Much faster for many.
            backlog.present = present.into_iter().collect();
        } else {
            backlog.present.extend(present);
        }
        backlog.at.get_or_insert(self.now);
        self.work_off_backlog();
    }

    pub(super) fn work_off_backlog(&mut self) {
        if self.backlog.at.is_none_or(|at| self.now < at) {
            return;
        }
        let (mut slice, began) = (self.short_slice(), Instant::now());
        let logs = self.slots.len() + self.found.len();
        while let Some(id) = self.backlog.first().filter(|_| slice.allows_more()) {
            self.catch_up(id);
        }
        self.ensure_links();
        // Changes of leaders do not give way.
        let gives_way = self.is_busy() && logs != self.slots.len() + self.found.len();
        let pause = if gives_way { began.elapsed() * PAUSE_PER_SLICE } else { Duration::ZERO };
        let pause = pause.clamp(SLICE_PAUSE, LONGEST_PAUSE);
        self.backlog.at = self.backlog.first().map(|_| Instant::now() + pause);
        if self.backlog.at.is_none() {
            let skipped = std::mem::take(&mut self.backlog.skipped);
            self.sort_out_skipped(skipped);
            if std::mem::take(&mut self.backlog.wants_strays) {
                self.look_at_strays();
            }
        }
    }

    /// Whether any shard has appended records lately.
    fn is_busy(&mut self) -> bool {
        let metrics = &self.metrics;
        let bytes = metrics.bytes_in.load(Relaxed) + metrics.replication_bytes_in.load(Relaxed);
        if bytes != self.backlog.appended.0 {
            self.backlog.appended = (bytes, Some(self.now));
        }
        self.backlog.appended.1.is_some_and(|at| self.now < at + BUSY)
    }

    /// The partitions that a client asks for come first, so it can use a topic as soon as the broker lists it. If they
    /// are very many, the others get an error, and the client asks again.
    pub(super) fn prepare_for(&mut self, command: &Command) {
        if self.backlog.at.is_none() {
            return;
        }
        let wanted: Vec<TopicPartition> = match command {
            Command::Append(part) => part.items.iter().map(|(_, item)| item.partition).collect(),
            Command::Fetch(part) => part.items.iter().map(|(_, item)| item.partition).collect(),
            Command::ListOffset(question) => vec![question.id],
            Command::Ask(id, _) => vec![*id],
            Command::DeleteRecords(question) => vec![question.id],
            Command::Producer(question) => vec![question.id],
            _ => return,
        };
        let mut slice = self.time_slice();
        for id in wanted {
            if self.backlog.contains(id) && slice.allows_more() {
                self.catch_up(id);
            }
        }
    }

    fn catch_up(&mut self, id: TopicPartition) {
        if let Some(has_skipped) = self.backlog.gone.remove(&id)
            && let Some(gone) = self.remove(id)
        {
            match has_skipped {
                true => self.backlog.skipped.push(gone),
                false => self.disks.delete(gone.log, &gone.topic, id),
            }
        }
        if self.backlog.present.remove(&id)
            && let Some(present) = self.changed_partition(id)
        {
            self.apply_partition(present);
        }
    }

    fn changed_partition(&mut self, id: TopicPartition) -> Option<ChangedPartition> {
        let min_isr = self.config.topic_defaults.get("min.insync.replicas");
        let min_isr = min_isr.and_then(|value| value.trim().parse().ok()).unwrap_or(1);
        let flush_before_ack = self.config.flush == FlushPolicy::BeforeAck;
        let view = Box::new(self.image.replica_view(id, min_isr, flush_before_ack)?);
        let topic = Arc::clone(&self.image.topic(id.topic)?.name);
        self.backlog.settings.take_if(|(of, _)| *of != id.topic);
        let (_, settings) = self.backlog.settings.get_or_insert_with(|| {
            (id.topic, Arc::new(Settings::of(&topic, &self.image, &self.config)))
        });
        Some(ChangedPartition { id, topic, settings: Arc::clone(settings), view })
    }
}
