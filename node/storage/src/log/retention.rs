//! Deleting the oldest records: by age, by size, or because the leader's log starts later.

use std::io;

use kraft_model::Offset;

use crate::disk::open_files::FileKind;
use crate::error::{StorageError, is_damage};
use crate::limits::{RETENTION_READ, SEGMENTS_AT_ONCE};
use crate::log::SegmentedLog;
use crate::log::producers::snapshots;
use crate::segment::{MaxTimestamp, Segment};

/// W1: the modification time of a segment that a replay has given records without timestamps. The clock may be wrong after
/// a boot, so retention dates it when it has a confirmed time. This is the last second that every file system can store.
pub(crate) const UNDATED_MS: i64 = i32::MAX as i64 * 1000;

impl SegmentedLog {
    /// The log start that `retention.ms` and `retention.bytes` demand: whole segments below
    /// `high_watermark` are deleted, at most [`SEGMENTS_AT_ONCE`]. The caller passes the result to
    /// [`SegmentedLog::advance_start`] and to the machine. If the whole active segment must go,
    /// it is sealed first, so that an unused partition becomes empty too.
    ///
    /// # Errors
    ///
    /// I/O errors that are no sign of damage.
    pub fn retention_start(&mut self, now_ms: i64, high_watermark: Offset) -> io::Result<Offset> {
        self.is_measuring = false;
        let by_time = self.first_young_segment(now_ms)?;
        let keeps_nothing = self.config.retention_bytes == 0 && self.active.size > 0;
        if by_time > self.sealed.len() || keeps_nothing {
            self.roll();
        }
        let first_kept = by_time.max(self.first_within_size()).min(SEGMENTS_AT_ONCE);
        let kept_base = self.sealed.get(first_kept).map_or(self.active.base, |kept| kept.base);
        let mut bases = self.sealed.iter().map(|segment| segment.base).chain([self.active.base]);
        let allowed = bases.rfind(|base| *base <= kept_base && *base <= high_watermark);
        Ok(allowed.unwrap_or(self.start).max(self.start))
    }

    /// The number of segments that are too old, beginning with the oldest. The active segment
    /// counts as the last one. The search ends at [`SEGMENTS_AT_ONCE`].
    fn first_young_segment(&mut self, now_ms: i64) -> io::Result<usize> {
        if self.config.retention_ms < 0 {
            return Ok(0);
        }
        let oldest = now_ms.saturating_sub(self.config.retention_ms);
        let mut read = 0;
        for index in 0..self.sealed.len().min(SEGMENTS_AT_ONCE) {
            if read > RETENTION_READ {
                self.is_measuring = true;
                return Ok(index);
            }
            let segment = self.sealed[index];
            let (written, largest) = self.age_of(segment, now_ms)?;
            if let (None, Some(found)) = (segment.largest, largest) {
                read += segment.size - segment.floor(&self.home, found.offset).position;
                self.sealed[index].largest = largest;
            }
            if written >= oldest {
                return Ok(index);
            }
        }
        if self.sealed.len() >= SEGMENTS_AT_ONCE {
            return Ok(SEGMENTS_AT_ONCE);
        }
        let active = self.active.as_segment();
        // One young record is enough, so the unread ones matter only if there is none.
        if active.size == 0 || self.written_ms(active, self.active.largest, now_ms)? >= oldest {
            return Ok(self.sealed.len());
        }
        let (written, largest) = self.age_of(active, now_ms)?;
        if largest.is_some() {
            self.active.was_read(largest);
        }
        Ok(self.sealed.len() + usize::from(written < oldest))
    }

    /// D10: [`SegmentedLog::written_ms`] and the largest timestamp, from valid batches. Damaged records may be younger than
    /// all others of their segment, and its file may be an older copy. They are as old as the file of the next segment.
    fn age_of(&self, segment: Segment, now_ms: i64) -> io::Result<(i64, Option<MaxTimestamp>)> {
        let is_lost =
            |error: &io::Error| is_damage(error) || error.kind() == io::ErrorKind::NotFound;
        if !self.has_hole_in(segment.base, segment.end) {
            let largest = segment.largest(&self.home);
            match largest
                .and_then(|largest| Ok((self.written_ms(segment, largest, now_ms)?, largest)))
            {
                Err(error) if is_lost(&error) => self.home.first_corrupt.note(segment.base),
                known => return known,
            }
        }
        let mut later = self.segments().filter(|other| other.base >= segment.end && other.size > 0);
        let written = later.find_map(|next| self.written_ms(next, None, now_ms).ok());
        Ok((written.unwrap_or(now_ms), None))
    }

    /// The time from which a segment's age is counted: its largest timestamp. If no record has a
    /// timestamp, or the largest is further in the future than new records may be, the file's
    /// modification time counts instead. Otherwise one such record, accepted by an earlier version,
    /// would keep its segment and all later ones for ever.
    fn written_ms(
        &self,
        Segment { base, end, .. }: Segment,
        largest: Option<MaxTimestamp>,
        now_ms: i64,
    ) -> io::Result<i64> {
        let latest = now_ms.saturating_add(self.config.timestamp_after_max_ms);
        let written = match largest {
            Some(largest) if (0..=latest).contains(&largest.timestamp) => largest.timestamp,
            _ => self.dated_ms(base, now_ms)?,
        };
        Ok(written.saturating_sub(self.aging.extra_ms(end, || self.dated_ms(base, now_ms))?))
    }

    /// A segment's modification time. One that is [`UNDATED_MS`] becomes `now_ms`, unless that is unknown.
    fn dated_ms(&self, base: Offset, now_ms: i64) -> io::Result<i64> {
        match self.home.modified_ms(base)? {
            UNDATED_MS if now_ms > 0 => self.home.set_modified_ms(base, now_ms).map(|()| now_ms),
            modified => Ok(modified),
        }
    }

    /// The number of segments without which the log still has `retention.bytes`. D10: only the bytes of batches count, so
    /// the segments that stay are measured first.
    fn first_within_size(&mut self) -> usize {
        let limit = u64::try_from(self.config.retention_bytes).ok();
        let Some(limit) = limit.filter(|limit| self.size() >= *limit) else { return 0 };
        let (mut later, mut steps) = (self.active.size, 0..SEGMENTS_AT_ONCE);
        for (index, segment) in self.sealed.iter_mut().enumerate().rev() {
            if later >= limit {
                return index + 1;
            }
            if segment.measured.is_none() {
                if steps.next().is_none() {
                    self.is_measuring = true;
                    break;
                }
                let measured = segment.measure(&self.home).ok().flatten();
                if measured != Some(segment.size) {
                    self.home.first_corrupt.note(segment.base);
                }
                segment.measured = Some(measured.unwrap_or(0));
            }
            later += segment.measured.unwrap_or(0);
        }
        0
    }

    /// Removes the records below `start`. Whole segments are deleted; part of a segment is only
    /// hidden. So are segments beyond [`SEGMENTS_AT_ONCE`], until `SegmentedLog::drop_hidden`.
    pub fn advance_start(&mut self, start: Offset) {
        let start = start.min(self.end());
        if start <= self.start || self.failure().is_some() {
            return;
        }
        if self.may_repair {
            self.note_start(Some(start));
        }
        if self.failure().is_some() || !self.drop_below(start) {
            return;
        }
        self.start = start;
        // A recovery ends at the first incomplete segment, even if that is hidden.
        if !(self.journaled.is_some()
            && self.config.flushes_before_ack
            && self.has_hidden_segments())
        {
            self.flushed = self.flushed.max(start);
        }
        self.epochs_changed |= self.epochs.advance_start(start);
        self.fit_holes();
    }

    /// Whether whole segments are below the log's start.
    pub(crate) fn has_hidden_segments(&self) -> bool {
        self.passed_by(self.start) > 0
    }

    /// Deletes the next segments below the log's start.
    pub(crate) fn drop_hidden(&mut self) {
        if self.failure().is_none() {
            self.drop_below(self.start);
            self.fit_compaction_markers();
        }
    }

    /// The number of segments that end at or below `start`, as far as one step deletes them.
    fn passed_by(&self, start: Offset) -> usize {
        let ends = self.sealed.iter().skip(1).map(|s| s.base).chain([self.active.base]);
        ends.take(self.sealed.len().min(SEGMENTS_AT_ONCE)).take_while(|end| *end <= start).count()
    }

    /// Returns false if the log has failed.
    fn drop_below(&mut self, start: Offset) -> bool {
        let passed = self.passed_by(start);
        if passed > 0
            && let Err(source) = self.drop_front(passed)
        {
            let path = self.dir();
            self.fail(StorageError::Io { operation: "drop the front of the log in", path, source });
        }
        self.failure().is_none()
    }

    /// Renames the `count` oldest sealed segments for deletion.
    fn drop_front(&mut self, count: usize) -> io::Result<()> {
        if count == self.sealed.len() && self.active.size == 0 {
            // The name of this file records where the log continues, so it must exist before the
            // others are deleted.
            self.home.create(FileKind::Log, self.active.base)?;
        }
        let passed: Vec<Offset> = self.sealed[..count].iter().map(|segment| segment.base).collect();
        passed.iter().try_for_each(|base| self.set_aside(*base))?;
        self.sealed.drain(..count);
        if count == SEGMENTS_AT_ONCE && self.sealed.len() >= SEGMENTS_AT_ONCE {
            // Listing a large directory in each step would take longer than the steps.
            snapshots::remove_snapshots_at(&self.home.place, &passed);
        } else {
            snapshots::remove_snapshots_below(&self.home.place, self.first_base());
        }
        Ok(())
    }
}
