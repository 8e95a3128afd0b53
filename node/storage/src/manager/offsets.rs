//! The checkpoints of a log directory, in memory and on disk.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use kraft_model::collect::CollectByInsert;
use kraft_model::{EpochEnd, Offset, TopicId, TopicPartition};

use super::changes::{self, ChangeLog};
use super::checked_offsets::{self, Entries, Entry};
use super::found::{OpenError, io_error};
use super::mark::{Mark, next_number};
use crate::error::Context;
use crate::fs;
use crate::state_files::durable;
use crate::{Checkpoint, LogPath, OpenState, PartitionOffsets, StorageError};

/// The log with a name.
struct Owner {
    /// The log's number.
    log: u64,
    place: Arc<LogPath>,
    /// The end of the metadata for which it was created.
    metadata: Offset,
    /// The number of the latest mark.
    noted: u64,
}

/// A topic's name and a partition's number, which identify a partition in Kafka's checkpoints.
pub(super) type Key = (String, i32);

pub(super) fn key(topic: &str, id: TopicPartition) -> Key {
    (topic.to_owned(), id.partition)
}

#[derive(Default)]
pub(super) struct Offsets {
    checkpoints: Checkpoints,
    /// The log that has each name now. An earlier log with the name may have belonged to another
    /// topic, or to the same partition before it was removed and added again.
    owners: BTreeMap<Key, Owner>,
    /// Names that were removed since the checkpoints were last written, and names that are missing
    /// in the checkpoints that are being written.
    forgotten: BTreeSet<Key>,
    being_forgotten: BTreeSet<Key>,
    /// The last entries of the logs that were missing at the start.
    vanished: Entries,
    /// A checkpoint could not be read, or is missing.
    pub is_lost: bool,
    /// The directory had `.kraft_checkpoint` when it was opened.
    pub has_own_file: bool,
    /// One of the files is damaged, and the others have its content.
    is_damaged: bool,
    /// The entries that have changed since the last write.
    changes: Entries,
    /// A change has made an entry in the files wrong, and not only old.
    is_void: bool,
}

/// The content of the files.
#[derive(Clone, Default)]
pub(super) struct Checkpoints {
    high_watermarks: PartitionOffsets,
    recovery_points: PartitionOffsets,
    log_starts: PartitionOffsets,
    /// All of them once more, with the topic's id and an epoch.
    checked: Entries,
}

impl Checkpoints {
    /// Log starts are written first, because deleted records need not be on disk. Returns the change log that may follow.
    pub(super) fn write(&self, directory: &Path) -> Result<ChangeLog, StorageError> {
        let (path, text) =
            (directory.join(checked_offsets::NAME), checked_offsets::text(&self.checked));
        durable::replace_file(&path, text.as_bytes()).context("write", &path)?;
        Checkpoint::LogStart.write(directory, &self.log_starts)?;
        Checkpoint::HighWatermark.write(directory, &self.high_watermarks)?;
        // The last write syncs the directory.
        changes::remove(directory)?;
        Checkpoint::RecoveryPoint.write(directory, &self.recovery_points)?;
        Ok(ChangeLog::after(text.as_bytes()))
    }

    /// Returns the previous entry.
    fn insert(&mut self, key: &Key, entry: Entry) -> Option<Entry> {
        self.high_watermarks.insert(key.clone(), entry.high_watermark);
        self.recovery_points.insert(key.clone(), entry.recovery_point);
        self.log_starts.insert(key.clone(), entry.log_start);
        self.checked.insert(key.clone(), entry)
    }

    /// Adds the change log to Kafka's files, and to `checked` unless an interrupted write has already replaced that.
    fn add(&mut self, changes: changes::Changes, checked: Option<&mut Entries>) {
        for (key, entry) in &changes.entries {
            self.insert(key, *entry);
        }
        if let Some(checked) = checked.filter(|_| changes.is_current) {
            checked.extend(changes.entries);
        }
    }
}

impl Offsets {
    /// Formatting creates all checkpoints, so a missing one was lost.
    pub(super) fn read(directory: &Path) -> Result<Offsets, OpenError> {
        let path = directory.join(checked_offsets::NAME);
        let content = durable::read_if_there(&path);
        let content = content.map_err(|source| io_error("read", directory, &path, source))?;
        let mut checked = content.as_ref().and_then(|content| checked_offsets::parse(content));
        let has_own_file = content.is_some();
        let is_damaged = has_own_file && checked.is_none();
        if is_damaged {
            tracing::warn!(path = %path.display(), "a checkpoint is damaged; Kafka's checkpoints are used");
        }
        let mut is_lost = false;
        let mut read = |checkpoint: Checkpoint| {
            let path = directory.join(checkpoint.file_name());
            let found = match checkpoint.read(directory) {
                Ok(found) if !found.is_empty() || fs::exists(&path).unwrap_or(false) => {
                    return Ok(found);
                }
                Ok(_) => "it is missing".to_owned(),
                Err(StorageError::Checkpoint { reason, .. }) => reason,
                Err(source) => {
                    let (directory, source) = (directory.to_owned(), source.into());
                    return Err(OpenError::Log { directory, path, source });
                }
            };
            match checked {
                Some(_) => {
                    tracing::warn!(path = %path.display(), reason = found, "a checkpoint is lost; its copy is used")
                }
                None => {
                    tracing::error!(path = %path.display(), reason = found, "a checkpoint is lost")
                }
            }
            is_lost = true;
            Ok(PartitionOffsets::default())
        };
        let mut checkpoints = Checkpoints {
            high_watermarks: read(Checkpoint::HighWatermark)?,
            recovery_points: read(Checkpoint::RecoveryPoint)?,
            log_starts: read(Checkpoint::LogStart)?,
            checked: Entries::new(),
        };
        let changes = changes::read(directory, &content.unwrap_or_default());
        let failed = |source| OpenError::Log { directory: directory.to_owned(), path, source };
        checkpoints.add(changes.map_err(Box::new).map_err(failed)?, checked.as_mut());
        let Some(checked) = checked else {
            return Ok(Offsets {
                checkpoints,
                is_lost,
                has_own_file,
                is_damaged,
                ..Offsets::default()
            });
        };
        let all = |offset: fn(&Entry) -> Offset| -> PartitionOffsets {
            checked.iter().map(|(key, entry)| (key.clone(), offset(entry))).collect_by_insert()
        };
        let (log_starts, recovery_points) =
            (all(|entry| entry.log_start), all(|entry| entry.recovery_point));
        let mut high_watermarks = all(|entry| entry.high_watermark);
        let is_damaged = is_lost
            || (&log_starts, &recovery_points, &high_watermarks)
                != (
                    &checkpoints.log_starts,
                    &checkpoints.recovery_points,
                    &checkpoints.high_watermarks,
                );
        // The file may be an older copy, from before a truncation.
        for (key, offset) in &mut high_watermarks {
            *offset =
                checkpoints.high_watermarks.get(key).map_or(*offset, |stored| *stored.min(offset));
        }
        let checkpoints = Checkpoints { high_watermarks, recovery_points, log_starts, checked };
        Ok(Offsets { checkpoints, has_own_file, is_damaged, ..Offsets::default() })
    }

    /// The topic of each log, as far as it is known.
    pub(super) fn topics(&self) -> Vec<(Key, TopicId)> {
        self.checkpoints.checked.iter().map(|(key, entry)| (key.clone(), entry.topic)).collect()
    }

    pub(super) fn checked(&self, key: &Key) -> Option<Entry> {
        self.checkpoints.checked.get(key).copied()
    }

    /// The checkpointed state of a log, if there is one.
    pub(super) fn of(&self, key: &Key) -> Option<OpenState> {
        let Checkpoints { high_watermarks, recovery_points, log_starts, .. } = &self.checkpoints;
        let [high_watermark, recovery_point, log_start] =
            [high_watermarks, recovery_points, log_starts].map(|all| all.get(key).copied());
        high_watermark.or(recovery_point).or(log_start)?;
        Some(OpenState {
            recovery_point: recovery_point.unwrap_or_default(),
            log_start: log_start.unwrap_or_default(),
            is_start_known: log_start.is_some(),
            high_watermark: high_watermark.unwrap_or_default(),
            ..OpenState::default()
        })
    }

    /// Removes the checkpoints of logs that are not among `homes`, and returns them.
    pub(super) fn forget_others(&mut self, homes: &BTreeSet<Key>) -> BTreeMap<Key, OpenState> {
        let Checkpoints { high_watermarks, recovery_points, log_starts, .. } = &self.checkpoints;
        let named =
            [high_watermarks, recovery_points, log_starts].into_iter().flat_map(|all| all.keys());
        let others: BTreeSet<Key> =
            named.filter(|key| !homes.contains(*key)).cloned().collect_by_insert();
        let missing = others.into_iter().filter_map(|key| self.of(&key).map(|state| (key, state)));
        let missing: BTreeMap<Key, OpenState> = missing.collect_by_insert();
        for key in missing.keys() {
            self.vanished.extend(self.checked(key).map(|entry| (key.clone(), entry)));
            self.forget(key);
        }
        missing
    }

    /// What a log of this topic had committed, if it was missing at the start.
    pub(super) fn take_vanished(&mut self, key: &Key, topic: TopicId) -> Option<EpochEnd> {
        let entry = self.vanished.remove(key)?;
        (entry.topic == topic && entry.epoch >= 0)
            .then_some(EpochEnd { epoch: entry.epoch, end: entry.high_watermark })
    }

    /// Whether the files may still contain a removed log, or disagree.
    pub(super) fn is_behind(&self) -> bool {
        !self.forgotten.is_empty() || self.is_damaged
    }

    /// Assigns a name to a log. `metadata` is the end of the metadata for which it was created.
    pub(super) fn assign_name(
        &mut self,
        key: Key,
        log: u64,
        place: Arc<LogPath>,
        metadata: Offset,
    ) {
        self.owners.insert(key, Owner { log, place, metadata, noted: next_number() });
    }

    /// Whether a log has this name, or may have it again after a power failure.
    pub(super) fn may_have(&self, key: &Key) -> bool {
        self.owners.contains_key(key) || self.may_name(key)
    }

    fn may_name(&self, key: &Key) -> bool {
        self.forgotten.contains(key) || self.being_forgotten.contains(key)
    }

    /// Before a log with this name is created: returns the log that has the name, and whether the
    /// files may still contain an earlier one. `None` if the log with the name is that of a later topic.
    pub(super) fn take_name(
        &mut self,
        key: &Key,
        metadata: Offset,
    ) -> Option<(Option<Arc<LogPath>>, bool)> {
        if self.owners.get(key).is_some_and(|owner| owner.metadata > metadata) {
            return None;
        }
        let owner = self.owners.remove(key).map(|owner| owner.place);
        self.forget(key);
        Some((owner, self.may_name(key)))
    }

    /// The log will be set aside. The files must not name it any more, but it has its name until its directory is
    /// renamed: a new log would be in the way otherwise.
    pub(super) fn retire(&mut self, key: &Key, log: u64) {
        if let Some(owner) = self.owners.get_mut(key).filter(|owner| owner.log == log) {
            owner.noted = u64::MAX;
            self.forget(key);
        }
    }

    /// The log's directory was renamed, which the next write makes durable. Another log may already have its name.
    pub(super) fn release_name(&mut self, key: &Key, log: u64) {
        if self.owners.get(key).is_some_and(|owner| owner.log == log) {
            self.owners.remove(key);
            self.forget(key);
            self.forgotten.insert(key.clone());
        }
    }

    /// Adds a mark, unless the name has another log now or a later mark was already added. A
    /// truncation may have lowered the offsets since.
    pub(super) fn note(&mut self, mark: &Mark) {
        self.is_void |= mark.cuts.is_some();
        let key = key(&mark.topic, mark.id);
        if let Some(owner) = self.owners.get_mut(&key)
            && owner.log == mark.log
            && owner.noted < mark.taken
        {
            owner.noted = mark.taken;
            let Mark { high_watermark, recovery_point, log_start, epoch, .. } = *mark;
            let topic = mark.id.topic;
            let entry = Entry { topic, log_start, high_watermark, recovery_point, epoch };
            let before = self.checkpoints.insert(&key, entry);
            self.is_void |= !entry.continues(before);
            if before != Some(entry) {
                self.changes.insert(key, entry);
            }
        }
    }

    /// Removes the checkpoints of a log.
    fn forget(&mut self, key: &Key) {
        let Checkpoints { high_watermarks, recovery_points, log_starts, checked } =
            &mut self.checkpoints;
        checked.remove(key);
        let all = [high_watermarks, recovery_points, log_starts];
        if all.into_iter().filter_map(|offsets| offsets.remove(key)).count() > 0 {
            self.forgotten.insert(key.clone());
        }
    }

    /// The changes since the last write, if it is enough to add them to this change log.
    pub(super) fn take_changes(&mut self, change_log: &ChangeLog) -> Option<Entries> {
        let fits = change_log.takes(self.changes.len(), self.checkpoints.checked.len());
        (fits && !self.is_void && self.forgotten.is_empty())
            .then(|| std::mem::take(&mut self.changes))
    }

    /// The contents to write now. [`Offsets::written`] must follow before the next write.
    pub(super) fn begin_write(&mut self) -> Checkpoints {
        self.being_forgotten.append(&mut self.forgotten);
        (self.changes, self.is_void) = (Entries::new(), false);
        self.checkpoints.clone()
    }

    pub(super) fn written(&mut self) {
        self.being_forgotten.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_that_will_be_set_aside_gives_its_name_to_the_next_one() {
        let (id, mut offsets) = (key("t", TopicPartition::default()), Offsets::default());
        let assign = |offsets: &mut Offsets, log, metadata| {
            offsets.assign_name(id.clone(), log, LogPath::new(Path::new("t-0")), Offset(metadata));
        };
        assign(&mut offsets, 7, 1);
        offsets.retire(&id, 7);
        let (owner, _) = offsets.take_name(&id, Offset(3)).expect("the new topic is later");
        assert!(owner.is_some(), "its directory has to be renamed first");
        assign(&mut offsets, 8, 3);
        offsets.release_name(&id, 7);
        assert!(offsets.take_name(&id, Offset(2)).is_none(), "a later topic has the name");
        let (owner, _) = offsets.take_name(&id, Offset(3)).expect("no topic is later");
        assert!(owner.is_some(), "the name belongs to the next log");
    }

    #[test]
    fn an_earlier_mark_does_not_replace_a_later_one() {
        let (id, mut offsets) = (TopicPartition::default(), Offsets::default());
        let mark = |recovery_point| Mark {
            directory: Path::new("").into(),
            topic: "t".into(),
            id,
            high_watermark: Offset::ZERO,
            recovery_point,
            log_start: Offset::ZERO,
            epoch: -1,
            log: 7,
            taken: next_number(),
            cuts: None,
            garbage: None,
        };
        let of_a_replica_that_went = mark(Offset(9));
        offsets.assign_name(key("t", id), 7, LogPath::new(Path::new("t-0")), Offset::ZERO);
        let (high, lowered) = (mark(Offset(6)), mark(Offset(2)));
        for late in [lowered, high, of_a_replica_that_went] {
            offsets.note(&late);
            let found = offsets.of(&key("t", id)).expect("a mark was noted");
            assert_eq!(found.recovery_point, Offset(2));
        }
    }
}
