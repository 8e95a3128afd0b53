//! Resume points: committed offsets inside a segment, from which the start after a kill scans the log.
//!
//! A resume point is a producer snapshot. Before it come the other files that a scan would rebuild, as at an orderly stop:
//! the indexes, the epochs, and the checksums of the aborted transactions. Nothing is synced, because only a process in the
//! same boot relies on them.

use std::io;

use kraft_model::Offset;

use crate::disk::log_path::LogPath;
use crate::limits::RESUME_BYTES;
use crate::log::SegmentedLog;
use crate::log::flush_limit::FlushLimit;
use crate::log::producers::snapshots::{self, Expired};
use crate::log::producers::source::ProducerHeaders;
use crate::state_files::checkpoint;

/// Decides when a log gets its next resume point. A truncation makes it void.
#[derive(Debug, Default)]
pub(crate) struct ResumePoints {
    /// The base of the segment that has the last one.
    last_segment: Offset,
    /// Roughly its position in that segment.
    last_position: u64,
    wanted: Option<Offset>,
}

impl ResumePoints {
    /// The checkpoints get this high watermark.
    pub(crate) fn checkpointed(&mut self, log: &SegmentedLog, high_watermark: Offset) {
        let active = &log.active;
        let last = if self.last_segment == active.base { self.last_position } else { 0 };
        let due = last + RESUME_BYTES.min(log.config.segment_bytes / 4);
        let is_inside = active.base < high_watermark && high_watermark <= active.end;
        if !log.may_repair || !is_inside || active.size < due {
            return;
        }
        let position = match high_watermark == active.end {
            true => active.size,
            false => active.floor(&log.home, high_watermark).position,
        };
        if position >= due {
            self.last_segment = active.base;
            self.last_position = position;
            self.wanted = Some(high_watermark);
        }
    }

    pub(crate) fn is_wanted(&self) -> bool {
        self.wanted.is_some()
    }

    /// The work for the wanted one. It follows the flush of the sealed segments, which writes the same files.
    pub(crate) fn take_job(&mut self, log: &mut SegmentedLog) -> Option<ResumeJob> {
        let at = self.wanted.take_if(|_| !log.has_unflushed_segments())?;
        if at <= log.active.base || log.has_holes() || log.failure().is_some() {
            return None;
        }
        log.active.spill(&log.home).ok()?;
        let epochs = || (checkpoint::EPOCHS, checkpoint::epochs_text(log.epochs.entries()));
        let epochs = log.epochs_changed.then(epochs);
        let texts = epochs.into_iter().chain(log.aborted_checksums(log.end())).collect();
        Some(ResumeJob { at, texts, source: ProducerHeaders::below(log, at) })
    }
}

/// Writes a resume point. It is part of a flush job, because those of a log run one after the other.
#[derive(Debug)]
pub(crate) struct ResumeJob {
    at: Offset,
    /// The names and contents of small files to replace.
    texts: Vec<(&'static str, String)>,
    source: ProducerHeaders,
}

impl ResumeJob {
    /// After an error the next start only scans more.
    pub(crate) fn run(
        self,
        place: &LogPath,
        limit: &FlushLimit,
        expired: Option<Expired>,
    ) -> io::Result<()> {
        for (name, text) in &self.texts {
            place.replace_file(name, text.as_bytes())?;
        }
        // A follower's high watermark can lie inside a batch.
        if self.source.boundary(self.at)?.is_none() {
            return Ok(());
        }
        snapshots::write_snapshot(self.at, &self.source, limit, expired)
            .map_err(io::Error::other)?;
        let mut earlier = snapshots::snapshots(place);
        earlier.retain(|at| *at < self.at && !self.source.has_base(*at));
        earlier.sort_unstable();
        // The previous one serves until the checkpoints have the new high watermark.
        earlier.pop();
        snapshots::remove_snapshots_at(place, &earlier);
        Ok(())
    }
}
