//! Reads whole batches one after the other, at a limited rate that leaves disk and processor time
//! to producers and consumers.

use std::io;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use kraft_model::Offset;

use crate::disk::log_path::LogPath;
use crate::disk::open_files::FileKind;
use crate::limits::CLEANER_READ;
use crate::log::lease::Lease;
use crate::read::expected::{HOLE, not_a_batch};
use crate::read::valid_batch::ValidBatch;
use crate::segment::{LogFiles, Segment};

/// The maximum delay until a job notices that it should stop.
const NOTICE: Duration = Duration::from_millis(100);

/// Pauses after each read for as long as the work has taken, or longer to keep the rate.
pub(super) struct Pace {
    pub lease: Lease,
    pub place: Arc<LogPath>,
    pub bytes_per_second: f64,
    pub worked_since: Instant,
}

impl Pace {
    fn pause(&mut self, bytes: usize) -> io::Result<()> {
        let worked = self.worked_since.elapsed();
        let seconds = bytes as f64 / self.bytes_per_second.max(1.0);
        let wanted = Duration::try_from_secs_f64(seconds).unwrap_or(Duration::MAX);
        let mut left = wanted.saturating_sub(worked).max(worked);
        loop {
            if self.lease.is_revoked() || self.place.is_deleted() {
                return Err(io::Error::other("the cleaning was stopped"));
            }
            if left.is_zero() {
                break;
            }
            let part = left.min(NOTICE);
            thread::sleep(part);
            left -= part;
        }
        self.worked_since = Instant::now();
        Ok(())
    }
}

/// Calls `visit` with each batch from the offset `from` on, until it breaks. Returns whether it reached
/// the end. D8: damaged batches must not decide which records stay, or get a new checksum.
pub(super) fn visit(
    log: &LogFiles,
    segment: &Segment,
    from: Offset,
    pace: &mut Pace,
    mut visit: impl FnMut(&ValidBatch, &[u8]) -> io::Result<ControlFlow<()>>,
) -> io::Result<bool> {
    let file = log.open(FileKind::Log, segment.base)?;
    let (mut batches, mut unpaid) = (segment.batches(log, &file, from)?, 0);
    while let Some((_, batch)) = batches.next()? {
        if batch.is_hole() {
            return Err(not_a_batch(HOLE));
        }
        if visit(&batch, batches.bytes(&batch)?)?.is_break() {
            return Ok(false);
        }
        unpaid += batch.size;
        if unpaid >= CLEANER_READ {
            pace.pause(std::mem::take(&mut unpaid))?;
        }
    }
    pace.pause(unpaid).map(|()| true)
}
