//! What the journal of the last process says about each log.

use std::collections::BTreeMap;
use std::path::Path;

use bytes::Bytes;
use kraft_model::{Offset, TopicId, TopicPartition};
use kraft_records::Records;

use super::FILES;
use super::entry::Entry;
use super::file::{self, Frame};
use crate::error::StorageError;

/// Batches that a log has had.
#[derive(Clone, Debug)]
pub(crate) struct Appended {
    /// That of the record before them, if the log had one.
    previous_epoch: Option<i32>,
    pub records: Records,
}

impl Appended {
    /// The batches from `end` on, if they continue a log that ends there with `last_epoch`. Two logs with the same epoch at an
    /// offset are equal up to it, so the result is a log that this replica has had.
    pub(crate) fn continuing(&self, end: Offset, last_epoch: Option<i32>) -> Option<Records> {
        let mut previous_epoch = self.previous_epoch;
        for (position, batch) in self.records.batches() {
            if batch.base == end {
                if previous_epoch.is_some() && last_epoch.is_some() && previous_epoch != last_epoch
                {
                    return None;
                }
                let bytes = self.records.bytes.slice(position..);
                return Some(Records { bytes, base: end, ..self.records });
            }
            previous_epoch = Some(batch.leader_epoch.0);
        }
        None
    }
}

/// The entries that no later one has made void.
#[derive(Debug, Default)]
pub(crate) struct Replay {
    /// In the order of their offsets. A log without any is new.
    pub logs: BTreeMap<TopicPartition, Vec<Appended>>,
    /// The names of new logs' directories, with their topics.
    pub created: BTreeMap<String, TopicPartition>,
    /// A file is not there.
    pub is_missing: bool,
    /// Why synced entries may be missing. The others are still used.
    pub damage: Option<String>,
}

impl Replay {
    /// Reads the journal of a log directory.
    pub(crate) fn read(dir: &Path) -> Result<Replay, StorageError> {
        let mut files = Vec::new();
        for name in FILES {
            files.push((name, file::read(&dir.join(name))?));
        }
        files.sort_by_key(|(_, found)| found.frames.first().map(|frame| frame.number));
        let mut replay = Replay::default();
        let mut next_number = None;
        for (name, found) in files {
            replay.is_missing |= found.is_missing;
            if let Some(damage) = found.damage {
                replay.note_damage(name, &damage);
            }
            for Frame { number, entries } in found.frames {
                if next_number.is_some_and(|expected| expected != number) {
                    let damage = format!("a frame before number {number} is not there");
                    replay.note_damage(name, &damage);
                }
                next_number = Some(number + 1);
                if replay.add(entries).is_none() {
                    replay.note_damage(name, &format!("frame {number} has a wrong entry"));
                }
            }
        }
        Ok(replay)
    }

    fn note_damage(&mut self, file: &str, damage: &str) {
        self.damage.get_or_insert_with(|| format!("{file}: {damage}"));
    }

    /// Applies the entries of a frame. `None` if one is not valid.
    fn add(&mut self, mut entries: Bytes) -> Option<()> {
        while !entries.is_empty() {
            let (id, entry) = Entry::take(&mut entries)?;
            match entry {
                Entry::Created { topic_name } => {
                    let topic_name = str::from_utf8(&topic_name).ok()?;
                    self.created.insert(format!("{topic_name}-{}", id.partition), id);
                    self.logs.insert(id, Vec::new());
                }
                Entry::Appended { previous_epoch, batches } => {
                    let records = Records::parse_unverified(batches).ok()?;
                    self.logs.entry(id).or_default().push(Appended { previous_epoch, records });
                }
                Entry::Truncated { to } => truncate(self.logs.entry(id).or_default(), to),
                Entry::Removed => {
                    self.logs.remove(&id);
                }
            }
        }
        Some(())
    }

    /// Whether the directory with this name is among the [new logs](Replay::new_logs).
    pub(crate) fn is_new_log(&self, name: &str) -> bool {
        self.created.get(name).is_some_and(|id| self.logs.contains_key(id))
    }

    /// The directories of the new logs that were not removed again, with their topics.
    pub(crate) fn new_logs(&self) -> impl Iterator<Item = (&str, TopicId)> {
        let present = self.created.iter().filter(|(_, id)| self.logs.contains_key(id));
        present.map(|(name, id)| (name.as_str(), id.topic))
    }
}

/// Removes the batches that end above `to`.
fn truncate(log: &mut Vec<Appended>, to: Offset) {
    while let Some(last) = log.pop_if(|last| last.records.end > to) {
        let first_void = last.records.batches().find(|(_, batch)| batch.end() > to);
        let kept = last.records.bytes.slice(..first_void.map_or(0, |(position, _)| position));
        if let Ok(records) = Records::parse_unverified(kept) {
            log.push(Appended { records, ..last });
        }
    }
}
