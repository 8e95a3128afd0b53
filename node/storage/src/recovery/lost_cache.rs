//! Compares a log with the journal, before anything is changed.
//!
//! A batch is written to its segment before it goes to the journal, and a kill leaves the page cache. So a segment that lacks
//! such a batch shows that the cache is lost, also if the machine has stayed up: the disk was unplugged, or attached again.

use std::io;
use std::ops::Range;
use std::path::Path;

use kraft_model::Offset;

use super::{resume, segment_base};
use crate::cleaner::Swap;
use crate::disk::log_path::LogPath;
use crate::disk::open_files::{FileKind, OpenFiles};
use crate::error::is_damage;
use crate::fs;
use crate::journal::Appended;
use crate::read::scan::{ScanStart, Verdict, scan_below};
use crate::segment::{LogFiles, Segment};
use crate::state_files::truncation_notes::TruncationNote;

/// A segment and its offset index.
const OPEN_FILES: usize = 2;

/// The segments of a log whose process has ended.
struct Segments {
    files: LogFiles,
    /// In order.
    bases: Vec<Offset>,
    /// The process may have been killed after a truncation, and before the journal had that change.
    was_truncated: bool,
    /// The process was killed while a compacted segment replaced others.
    is_swapping: bool,
}

/// Whether the log in `dir` lacks any of the `journaled` batches in a way that no kill explains.
pub(crate) fn has_lost_cache(dir: &Path, journaled: &[Appended]) -> io::Result<bool> {
    let segments = Segments::list(dir)?;
    if segments.bases.is_empty() {
        return Ok(!journaled.is_empty() && !segments.was_truncated && !segments.is_swapping);
    }
    for run in runs(journaled) {
        if segments.lack(run)? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The offsets of the batches, joined where one follows the other.
fn runs(journaled: &[Appended]) -> Vec<Range<Offset>> {
    let mut runs: Vec<Range<Offset>> = Vec::new();
    for Appended { records, .. } in journaled {
        match runs.last_mut() {
            Some(last) if last.end == records.base => last.end = records.end,
            _ => runs.push(records.base..records.end),
        }
    }
    runs
}

impl Segments {
    fn list(dir: &Path) -> io::Result<Segments> {
        let mut bases = Vec::new();
        let mut was_truncated = false;
        let mut is_swapping = false;
        for path in fs::list(dir)? {
            let Some(name) = path.file_name().and_then(|name| name.to_str()) else { continue };
            bases.extend(segment_base(name));
            was_truncated |= TruncationNote::parse(name).is_some();
            is_swapping |= Swap::parse(name).is_some();
        }
        bases.sort_unstable();
        let files = LogFiles::new(LogPath::new(dir), OpenFiles::new(OPEN_FILES));
        Ok(Segments { files, bases, was_truncated, is_swapping })
    }

    /// The records below the first segment are deleted, and so are not lacking.
    fn lack(&self, wanted: Range<Offset>) -> io::Result<bool> {
        let first = self.bases.partition_point(|base| *base <= wanted.start).saturating_sub(1);
        for (index, &base) in self.bases.iter().enumerate().skip(first) {
            if base >= wanted.end {
                break;
            }
            let next = self.bases.get(index + 1).copied();
            let end = next.map_or(wanted.end, |next| next.min(wanted.end));
            let is_there = match self.read(base, wanted.start.max(base)..end) {
                Ok(()) => true,
                Err(error) if is_damage(&error) => false,
                Err(error) => return Err(error),
            };
            if !is_there && !self.is_short_on_purpose(base, next)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Reads and checks the batches of a segment that have these offsets. Compaction may have joined them with later ones.
    fn read(&self, base: Offset, offsets: Range<Offset>) -> io::Result<()> {
        let file = self.files.open(FileKind::Log, base)?;
        let segment = Segment::found(base..Offset(i64::MAX), file.size()?);
        let mut batches = segment.batches(&self.files, &file, offsets.start)?;
        while let Some((_, batch)) = batches.next()? {
            if batch.end() >= offsets.end {
                break;
            }
        }
        Ok(())
    }

    /// Whether a kill explains that the segment ends too early. It must have only valid batches, but for an interrupted write.
    fn is_short_on_purpose(&self, base: Offset, next: Option<Offset>) -> io::Result<bool> {
        // A truncation removes the later segments first.
        let may_be_short = self.is_swapping || self.was_truncated && next.is_none();
        if !may_be_short {
            return Ok(false);
        }
        let file = self.files.open(FileKind::Log, base)?;
        let scan = scan_below(&file, ScanStart::of_segment(base), next, |_, _| {})?;
        Ok(scan.verdict == Verdict::Whole || resume::is_last_write(&file, &scan)?)
    }
}
