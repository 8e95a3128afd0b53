//! The log's part of a cleaning: it starts the job, and puts new segments in place.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Instant;

use kraft_model::Offset;
use kraft_model::cleaner::{Dirt, PurgePoint, is_cleanable};

use super::batches::Pace;
use super::job::{CleanJob, Cleaned, CleaningOrder, Group};
use super::points;
use super::staging::Swap;
use crate::disk::log_path::LogPath;
use crate::disk::open_files::FileKind;
use crate::error::StorageError;
use crate::fs;
use crate::log::SegmentedLog;
use crate::log::lease::Lease;
use crate::log::producers::source::ProducerHeaders;
use crate::read::headers::first_timestamps;
use crate::segment::Segment;
use crate::segment::compaction_marker::CompactionMarker;

/// The suffix of segments whose offsets another one has now. They do not show that the log's start has moved.
pub(crate) const REPLACED: &str = ".replaced.deleted";

impl SegmentedLog {
    /// C2: the segments that may be cleaned. Their records are on disk, and their transactions have ended.
    fn cleanable(&self, last_stable: Offset) -> impl Iterator<Item = Segment> + '_ {
        let sealed = self.sealed.iter().copied();
        sealed.take_while(move |segment| is_cleanable(segment.end, last_stable, self.flushed))
    }

    pub(crate) fn dirt(&self, last_stable: Offset) -> Dirt {
        let clean = self.clean_points.end();
        self.cleanable(last_stable).fold(Dirt::default(), |mut dirt, input| {
            let bytes =
                if input.end <= clean { &mut dirt.clean_bytes } else { &mut dirt.dirty_bytes };
            *bytes += input.size;
            dirt
        })
    }

    /// The approximate time of the first dirty record.
    pub(crate) fn oldest_dirty_ms(&self, last_stable: Offset) -> Option<i64> {
        let clean = self.clean_points.end();
        let first = self.cleanable(last_stable).find(|input| input.end > clean)?;
        let file = self.home.open(FileKind::Log, first.base).ok()?;
        Some(first_timestamps(&file, first.size).ok()?.start).filter(|time| *time >= 0)
    }

    /// `None` if there is nothing to clean, or a cleaning is still in progress.
    pub(crate) fn start_cleaning(
        &mut self,
        mut order: CleaningOrder,
        last_stable: Offset,
    ) -> Option<CleanJob> {
        let inputs: std::collections::VecDeque<_> = self.cleanable(last_stable).collect();
        let end = inputs.back().map(|last| last.end)?;
        let is_busy = self.cleaning.is_some() || self.has_hidden_segments();
        if is_busy || self.has_holes() || self.failure().is_some() {
            return None;
        }
        // C14: nothing is purged before the point is noted.
        let CleaningOrder { policy, everywhere, now_ms, .. } = order;
        let removable = policy.removable_tombstones(&self.clean_points, everywhere, now_ms);
        self.set_purge_point(self.purge_point.max(PurgePoint(removable)));
        order.everywhere = everywhere.min(self.purge_point.0);
        let lease = Lease::default();
        self.cleaning = Some(lease.grant(end));
        let pace = Pace {
            lease: lease.clone(),
            place: self.home.place.clone(),
            bytes_per_second: order.bytes_per_second,
            worked_since: Instant::now(),
        };
        Some(CleanJob {
            log: self.home.clone(),
            lease,
            order,
            points: self.clean_points.clone(),
            inputs,
            producers: ProducerHeaders::below(self, end),
            with_aborted: self
                .with_aborted
                .iter()
                .map(|(base, index)| (*base, index.checksum))
                .collect(),
            segment_bytes: self.config.segment_bytes.min(i32::MAX as u64),
            interval_bytes: self.config.index_interval_bytes,
            pace,
            started: Instant::now(),
            plan: None,
            compaction_marker: self.next_compaction_marker(),
        })
    }

    /// As [`SegmentedLog::stop_cleaning`]. If that fails, the log does.
    pub(crate) fn end_cleaning(&mut self) {
        if let Err(source) = self.stop_cleaning() {
            let path = self.dir();
            self.fail(StorageError::Io { operation: "end the compaction of", path, source });
        }
    }

    /// Puts a new segment in place, and returns the job for the next one.
    pub(crate) fn cleaned(&mut self, cleaned: Cleaned) -> Option<Box<CleanJob>> {
        let is_current =
            |lease: &Lease| self.cleaning.as_ref().is_some_and(|grant| grant.is_of(lease));
        match cleaned {
            Cleaned::Group(group, next) if is_current(&next.lease) => {
                if let Err(source) = self.put_in_place(group) {
                    let path = self.dir();
                    self.fail(StorageError::Io { operation: "replace segments in", path, source });
                    return None;
                }
                Some(next)
            }
            Cleaned::All(lease) if is_current(&lease) => {
                self.end_cleaning();
                self.remove_inner_snapshots();
                None
            }
            Cleaned::Group(..) | Cleaned::All(_) | Cleaned::Stopped => None,
        }
    }

    pub(crate) fn put_in_place(&mut self, group: Group) -> io::Result<()> {
        let Group { swap, segment, aborted } = group;
        let is_old = |base: Offset| (swap.base..swap.end).contains(&base);
        let first = self.sealed.partition_point(|old| old.base < swap.base);
        let old: Vec<Offset> = self.sealed[first..]
            .iter()
            .map(|old| old.base)
            .take_while(|base| is_old(*base))
            .collect();
        old.iter().try_for_each(|base| self.rename_away(*base, REPLACED))?;
        let marker = move_in(&self.home.place, &swap)?;
        let is_replaced = |marker: &CompactionMarker| marker.overlaps(&(swap.base..swap.end));
        // That of outdated segments goes with the last one of them.
        if marker.is_some() || self.outdated.is_empty() {
            self.drop_compaction_markers(is_replaced);
        }
        self.compaction_markers.extend(marker);
        self.with_aborted.extend(aborted.map(|checksum| (swap.base, checksum.into())));
        self.version += 1;
        self.sealed.splice(first..first + old.len(), [segment]);
        self.names_changed = true;
        if let Some(cleaning) = &self.cleaning {
            cleaning.take_ready();
        }
        Ok(())
    }

    /// Ends a cleaning: it is complete, has failed, or the log changes its segments itself.
    /// Prepared segments must not replace the old ones at the next start.
    pub(crate) fn stop_cleaning(&mut self) -> io::Result<()> {
        let Some(cleaning) = &self.cleaning else { return Ok(()) };
        if let Some(points) = cleaning.end() {
            self.clean_points = points;
        }
        let ready = cleaning.take_ready();
        self.cleaning = None;
        let Some(ready) = ready else { return Ok(()) };
        self.garbage_count += 1;
        let number = self.garbage_count;
        let away = self.home.place.within(|dir| {
            let away = dir.join(format!("{ready}.{number}.deleted"));
            fs::rename(dir.join(&ready), &away).map(|()| away)
        })?;
        self.garbage.push(away);
        self.names_changed = true;
        Ok(())
    }

    /// The log loses its records from `to` on. The records that replace them count as dirty.
    pub(crate) fn lower_clean_point(&mut self, to: Offset) -> io::Result<()> {
        if self.cleaning.as_ref().is_some_and(|cleaning| to < cleaning.end) {
            self.stop_cleaning()?;
        }
        if to >= self.clean_points.end() {
            return Ok(());
        }
        self.forget_clean_points()
    }

    /// The whole log counts as dirty.
    pub(crate) fn forget_clean_points(&mut self) -> io::Result<()> {
        self.clean_points = Default::default();
        self.names_changed = true;
        points::remove(&self.home.place)
    }

    /// Reads the clean points when a log is opened. They are invalid if the log is shorter.
    pub(crate) fn load_clean_points(&mut self) -> io::Result<()> {
        self.clean_points = points::read(&self.home.place);
        self.lower_clean_point(self.end())
    }

    /// C10: a new segment is complete, but a kill has left some of the old ones in place. `bases`
    /// are those of all segments.
    pub(crate) fn finish_swap(&mut self, swap: &Swap, bases: &mut Vec<Offset>) -> io::Result<()> {
        let new = |dir: &Path| FileKind::Log.path(&dir.join(&swap.name), swap.base.0);
        let is_waiting = self.home.place.within(|dir| fs::exists(new(dir)))?;
        let is_old = |base: Offset| {
            (swap.base..swap.end).contains(&base) && (is_waiting || base > swap.base)
        };
        for base in bases.extract_if(.., |base| is_old(*base)).collect::<Vec<_>>() {
            self.rename_away(base, REPLACED)?;
        }
        if is_waiting {
            // Only an index of the first one may be left.
            self.rename_away(swap.base, REPLACED)?;
            bases.push(swap.base);
            bases.sort_unstable();
        }
        self.compaction_markers.extend(move_in(&self.home.place, swap)?);
        Ok(())
    }
}

/// Moves the files of a new segment to their place, the indexes last. Returns its compaction marker.
fn move_in(place: &LogPath, swap: &Swap) -> io::Result<Option<CompactionMarker>> {
    let files = place.within(|dir| fs::list(dir.join(&swap.name)))?;
    let marker = files.iter().find_map(|path| CompactionMarker::parse(path.file_name()?.to_str()?));
    if let Some(name) = marker.map(CompactionMarker::name) {
        place.within(|dir| fs::rename(dir.join(&swap.name).join(&name), dir.join(&name)))?;
    }
    for kind in FileKind::ALL {
        let from = |dir: &Path| -> PathBuf { kind.path(&dir.join(&swap.name), swap.base.0) };
        match place.within(|dir| fs::rename(from(dir), kind.path(dir, swap.base.0))) {
            // A small segment has no index. The other files may already have been moved before a
            // kill.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            moved => moved?,
        }
    }
    place.within(|dir| fs::remove_dir_all(dir.join(&swap.name))).map(|()| marker)
}
