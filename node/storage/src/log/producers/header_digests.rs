//! D10: digests of the producers' headers that this process has appended or scanned.
//!
//! A producer snapshot follows from all batches since the one before it. Reading them again for their checksums would
//! double the work of an append. So the log keeps a digest for each mebibyte, and headers that still have it are valid.

use std::hash::{Hash, Hasher};
use std::ops::{ControlFlow, Range};

use kraft_model::Offset;
use kraft_model::replica::BatchHeader;
use rustc_hash::FxHasher;

use crate::fs::File;
use crate::read::headers::HeaderWalk;
use crate::read::valid_batch::ValidBatch;

const SPAN_BYTES: u64 = 1 << 20;

/// Spans end with the flush of their segments. If that lags, older batches are read whole.
const SPANS: usize = 8192;

/// Batches that follow each other in one segment.
#[derive(Clone, Debug)]
pub(crate) struct Span {
    segment: Offset,
    pub offsets: Range<Offset>,
    bytes: Range<u64>,
    /// `None` if no batch has a producer.
    digest: Option<u64>,
}

/// Each step of this hash can be undone, so a change of one field always shows.
fn add(digest: Option<u64>, header: &BatchHeader) -> Option<u64> {
    let mut hasher = FxHasher::with_seed(digest.unwrap_or(1) as usize);
    header.hash(&mut hasher);
    Some(hasher.finish())
}

impl Span {
    /// The headers with producers, if the file still has those that were appended.
    pub(crate) fn headers(&self, file: &File) -> Option<Vec<BatchHeader>> {
        let mut headers = Vec::new();
        if self.digest.is_some() {
            let walked =
                HeaderWalk::new(file, self.bytes.end).visit(self.bytes.start, |_, batch| {
                    headers.extend(Some(batch.header()).filter(|header| header.producer.is_some()));
                    ControlFlow::Continue(())
                });
            walked.ok()?;
        }
        (headers.iter().fold(None, add) == self.digest).then_some(headers)
    }
}

/// The spans of a log, in order.
#[derive(Clone, Debug, Default)]
pub(crate) struct HeaderDigests {
    spans: Vec<Span>,
}

impl HeaderDigests {
    pub(crate) fn note(&mut self, segment: Offset, position: u64, batch: &ValidBatch) {
        let goes_on = |last: &Span| {
            (last.segment, last.bytes.end) == (segment, position)
                && position - last.bytes.start < SPAN_BYTES
        };
        if !self.spans.last().is_some_and(goes_on) {
            self.truncate(batch.base);
            self.spans.drain(..self.spans.len().saturating_sub(SPANS));
            // Most logs have one.
            self.spans.reserve_exact(usize::from(self.spans.is_empty()));
            let (offsets, bytes) = (batch.base..batch.base, position..position);
            self.spans.push(Span { segment, offsets, bytes, digest: None });
        }
        let Some(span) = self.spans.last_mut() else { return };
        (span.offsets.end, span.bytes.end) = (batch.end(), position + batch.size as u64);
        if let header @ BatchHeader { producer: Some(_), .. } = batch.header() {
            span.digest = add(span.digest, &header);
        }
    }

    /// The first span of this segment that ends above `offset`.
    pub(crate) fn next(&self, segment: Offset, offset: Offset) -> Option<&Span> {
        let next = self.spans.get(self.spans.partition_point(|span| span.offsets.end <= offset));
        next.filter(|span| span.segment == segment)
    }

    pub(crate) fn truncate(&mut self, end: Offset) {
        self.spans.truncate(self.spans.partition_point(|span| span.offsets.end <= end));
    }

    pub(crate) fn forget_below(&mut self, offset: Offset) {
        self.spans.drain(..self.spans.partition_point(|span| span.offsets.end <= offset));
    }
}
