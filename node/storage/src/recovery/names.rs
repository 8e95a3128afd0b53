//! The files in a log's directory, and operations that the last process did not complete.

use std::mem::take;
use std::path::PathBuf;

use kraft_model::Offset;
use kraft_model::cleaner::PurgePoint;

use crate::cleaner::{REPLACED, Swap, is_unfinished};
use crate::error::{Context, StorageError};
use crate::fs;
use crate::log::SegmentedLog;
use crate::log::offset_note;
use crate::log::producers::aborted_checksums;
use crate::log::producers::snapshots;
use crate::log::truncate::{RESTARTING, restart_path};
use crate::segment::compaction_marker::CompactionMarker;
use crate::segment::hole::Hole;
use crate::state_files::truncation_notes::TruncationNote;

use super::{DAMAGED, OpenState};

/// The length of a segment's name: 20 digits and `.log`.
const SEGMENT_NAME: usize = 24;

/// The information in the file names.
#[derive(Default)]
pub(super) struct Names {
    /// The base offsets of the segments, in order.
    pub bases: Vec<Offset>,
    /// The base offsets in the names of time indexes, in order.
    pub indexed: Vec<Offset>,
    /// The offsets of incomplete restarts.
    begun: Vec<Offset>,
    /// New segments that have not replaced others yet.
    swaps: Vec<Swap>,
    /// Damaged segments that were not reported yet.
    pub damaged: Vec<PathBuf>,
    /// The offsets of the producer snapshots.
    pub snapshots: Vec<Offset>,
    /// Whether there may be indexes of aborted transactions, or their checksums.
    pub has_aborted: bool,
}

impl SegmentedLog {
    /// Returns the files and the state of the log. If a kill has interrupted a restart of the log, it
    /// is completed, and the earlier state is no longer valid.
    pub(super) fn recover_names(
        &mut self,
        state: OpenState,
    ) -> Result<(Names, OpenState), StorageError> {
        let mut names = self.list()?;
        let (mut begun, swaps) = (take(&mut names.begun), take(&mut names.swaps));
        let truncation_notes =
            self.truncation_notes.iter().filter_map(|name| TruncationNote::parse(name));
        let state = truncation_notes.fold(state, |state, note| state.limited_by(note));
        let noted = self.noted_start.filter(|_| begun.is_empty());
        let state = noted.map_or(state, |start| OpenState {
            log_start: state.log_start.max(start),
            is_start_known: true,
            ..state
        });
        let dir = self.dir();
        let Some(start) = begun.pop() else {
            for swap in swaps {
                self.finish_swap(&swap, &mut names.bases).context("replace segments in", &dir)?;
            }
            return Ok((names, state));
        };
        for swap in swaps {
            let path = dir.join(swap.name);
            fs::remove_dir_all(&path).context("delete", &path)?;
        }
        for older in begun {
            let path = restart_path(&dir, older);
            fs::remove_file(&path).context("delete", &path)?;
        }
        let path = restart_path(&dir, start);
        self.replace_segments(names.bases.drain(..), start)
            .context("complete the new log", &path)?;
        let state = OpenState {
            recovery_point: Offset::ZERO,
            high_watermark: state.high_watermark.min(start),
            log_start: start,
            clean: false,
            ..state
        };
        Ok((Names { bases: vec![start], ..names }, state))
    }

    /// Whether the log begins after its checkpointed start, although it has neither been shortened nor restarted. Until the
    /// checkpoint contains a new start, renamed segments and notes show what has happened.
    pub(super) fn lacks_first_segment(&self, bases: &[Offset], state: OpenState) -> bool {
        let Some(&first) = bases.first() else { return false };
        let mut notes = self.truncation_notes.iter().filter_map(|name| TruncationNote::parse(name));
        let has_restarted = notes.any(|note| note.log_start < Offset(i64::MAX));
        // Only a power failure can keep the renamed segments and lose their note.
        let is_noted = state.intact && self.noted_start.is_some();
        let is_earlier = |path: &PathBuf| {
            let name = path.file_name().and_then(|name| name.to_str());
            let name = name.filter(|name| !name.ends_with(REPLACED));
            let base = name.and_then(|name| segment_base(name.get(..SEGMENT_NAME)?));
            !is_noted && base.is_some_and(|base| base < first)
        };
        let is_missing = state.is_start_known && first > state.log_start;
        is_missing && !has_restarted && !self.garbage.iter().any(is_earlier)
    }

    /// Reads the directory. Renamed files are added to the garbage, and incomplete writes are
    /// deleted at once.
    fn list(&mut self) -> Result<Names, StorageError> {
        let dir = self.dir();
        let mut names = Names::default();
        let mut paths = fs::list(&dir).context("list", &dir)?;
        let (mut starts, mut purged) = (None, None);
        paths.sort_unstable();
        for path in paths {
            let Some(name) = path.file_name().and_then(|name| name.to_str()) else { continue };
            if name.ends_with(".deleted") {
                self.garbage.push(path);
            } else if name.ends_with(".tmp") {
                fs::remove_file(&path).context("delete", &path)?;
            } else if is_unfinished(name) {
                fs::remove_dir_all(&path).context("delete", &path)?;
            } else if let Some(swap) = Swap::parse(name) {
                names.swaps.push(swap);
                names.has_aborted = true;
            } else if name.ends_with(DAMAGED) {
                names.damaged.push(path);
            } else if TruncationNote::parse(name).is_some() {
                self.truncation_notes.push(name.to_owned());
            } else if let Some(hole) = Hole::parse(name) {
                self.bridged.push(hole);
            } else if let Some(start) = offset_note::START.parse(name) {
                // A power failure can leave an earlier one. Names sort as their offsets do.
                if let Some(earlier) = starts.replace((start, path)).map(|(_, path)| path) {
                    self.garbage.push(earlier);
                }
            } else if let Some(point) = offset_note::PURGED.parse(name) {
                self.purge_point = PurgePoint(point);
                self.garbage.extend(purged.replace(path));
            } else if let Some(marker) = CompactionMarker::parse(name) {
                self.compaction_markers.push(marker);
            } else if let Some(base) = segment_base(name) {
                names.bases.push(base);
            } else if let Some(base) = name.strip_suffix(".timeindex") {
                names.indexed.extend(base.parse().map(Offset));
            } else if offset_note::is_damaged(name) {
                self.garbage.push(path);
            } else if let Some(start) = name.strip_suffix(RESTARTING).and_then(segment_base) {
                names.begun.push(start);
            } else if let Some(at) = snapshots::snapshot_offset(name) {
                names.snapshots.push(at);
            } else if name.ends_with(".txnindex") || name == aborted_checksums::NAME {
                names.has_aborted = true;
            }
        }
        self.noted_start = starts.map(|(start, _)| start);
        Ok(names)
    }
}

/// The base offset in a segment's name.
pub(crate) fn segment_base(name: &str) -> Option<Offset> {
    let digits = name.strip_suffix(".log")?;
    let is_base = digits.len() == 20 && digits.bytes().all(|byte| byte.is_ascii_digit());
    is_base.then(|| digits.parse().ok().map(Offset))?
}
