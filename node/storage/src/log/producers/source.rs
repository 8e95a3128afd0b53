//! D10: the only way from the batches of a log to the state of producers and transactions.

use std::io;

use kraft_model::replica::BatchHeader;
use kraft_model::{Bug, Offset, Rules, Shipped};

use crate::disk::open_files::FileKind;
use crate::log::SegmentedLog;
use crate::log::producers::header_digests::HeaderDigests;
use crate::segment::{LogFiles, Segment};

/// The part of a log below an offset, for any thread.
#[derive(Debug)]
pub(crate) struct ProducerHeaders {
    pub home: LogFiles,
    segments: Vec<Segment>,
    header_digests: HeaderDigests,
    end: Offset,
}

impl ProducerHeaders {
    pub(crate) fn below(log: &SegmentedLog, end: Offset) -> ProducerHeaders {
        let segments = log.segments().filter(|segment| segment.base < end).collect();
        ProducerHeaders {
            home: log.home.clone(),
            segments,
            header_digests: log.header_digests.clone(),
            end,
        }
    }

    pub(crate) fn has_base(&self, offset: Offset) -> bool {
        self.segments.binary_search_by_key(&offset, |segment| segment.base).is_ok()
    }

    /// [`Segment::boundary`] in the last segment.
    pub(crate) fn boundary(&self, offset: Offset) -> io::Result<Option<u64>> {
        self.segments.last().map_or(Ok(None), |last| last.boundary(&self.home, offset))
    }

    /// Calls `visit` with the checked headers of the producers' batches that end above `from`.
    pub(crate) fn visit(&self, from: Offset, mut visit: impl FnMut(BatchHeader)) -> io::Result<()> {
        let first = self.segments.partition_point(|segment| segment.end <= from);
        for segment in &self.segments[first..] {
            let mut next = from.max(segment.base);
            while next < segment.end.min(self.end) {
                next = self.visit_part(segment, next, &mut visit)?;
            }
        }
        Ok(())
    }

    /// Goes up to the next boundary of a span, and returns that.
    fn visit_part(
        &self,
        segment: &Segment,
        mut next: Offset,
        visit: &mut impl FnMut(BatchHeader),
    ) -> io::Result<Offset> {
        let home = &self.home;
        let file = home.open(FileKind::Log, segment.base);
        let file = file.inspect_err(|_| home.first_corrupt.note(next))?;
        let span = self.header_digests.next(segment.base, next);
        let end = match span.filter(|_| !Shipped.injects(Bug::UncheckedProducer)) {
            Some(span) if span.offsets.start > next => span.offsets.start,
            Some(span) => match span.headers(&file) {
                Some(headers) => {
                    let is_wanted = |header: &BatchHeader| {
                        header.end > next && header.base < segment.end.min(self.end)
                    };
                    headers.into_iter().filter(is_wanted).for_each(visit);
                    return Ok(span.offsets.end);
                }
                None => span.offsets.end,
            },
            None => segment.end,
        };
        // A start reads the last batch here, too.
        let batches = segment.batches(home, &file, next)?.unless(Bug::UncheckedEnd);
        let mut batches = batches.unless(Bug::UncheckedProducer);
        while next < end.min(self.end)
            && let Some((_, batch)) = batches.next()?
        {
            next = batch.end();
            let header = batch.header();
            if header.producer.is_some() {
                visit(header);
            }
        }
        Ok(next)
    }
}
