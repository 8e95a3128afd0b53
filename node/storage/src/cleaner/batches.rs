//! Reads whole batches one after the other, at a limited rate that leaves disk and processor time
//! to producers and consumers.

use std::io;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use crate::fs::File;
use crate::lease::Lease;
use crate::limits::CLEANER_READ;
use crate::log_path::LogPath;
use crate::read::not_a_batch;
use crate::segment::Segment;
use crate::verify::{HOLE, OUT_OF_ORDER};
use kraft_model::Offset;
use kraft_records::RecordBatch;

/// The maximum delay until a job notices that it should stop.
const NOTICE: Duration = Duration::from_millis(100);

/// A segment to clean, and the offset after its last one.
#[derive(Clone, Copy, Debug)]
pub(super) struct Input {
    pub segment: Segment,
    pub end: Offset,
}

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

/// Calls `visit` with each batch from `position` on, until it breaks. Returns whether it reached
/// the end. D8: damaged batches must not decide which records stay, or get a new checksum.
pub(super) fn visit(
    file: &File,
    input: &Input,
    mut position: u64,
    pace: &mut Pace,
    mut visit: impl FnMut(&RecordBatch, &[u8]) -> io::Result<ControlFlow<()>>,
) -> io::Result<bool> {
    let (size, mut next) = (input.segment.size, (position == 0).then_some(input.segment.base));
    while position < size {
        let left = (size - position) as usize;
        let mut bytes = file.read_at(position, CLEANER_READ.min(left))?;
        let first = RecordBatch::read_header(&bytes).map_err(not_a_batch)?;
        if first.size > bytes.len() {
            bytes = file.read_at(position, first.size)?;
        }
        let mut at = 0;
        // An incomplete batch at the end is read again as the first of the next part.
        while let Ok(batch) = RecordBatch::read(&bytes[at..]) {
            if batch.is_hole() {
                return Err(not_a_batch(HOLE));
            }
            if next.replace(batch.end()).is_some_and(|next| next != batch.base) {
                return Err(not_a_batch(OUT_OF_ORDER));
            }
            batch.verify(&bytes[at..]).map_err(not_a_batch)?;
            if visit(&batch, &bytes[at..at + batch.size])?.is_break() {
                return Ok(false);
            }
            at += batch.size;
        }
        position += at as u64;
        pace.pause(at)?;
    }
    if next == Some(input.end) { Ok(true) } else { Err(not_a_batch(OUT_OF_ORDER)) }
}
