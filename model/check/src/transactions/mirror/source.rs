//! The source's log, and the batches that the sender makes of it.

use std::ops::Range;

use kraft_model::mirror::{IdRange, LogCopy, reads_committed};
use kraft_model::replica::{BatchHeader, BatchKind, ProducerBatch};
use kraft_model::transaction::Producer;
use kraft_model::{LeaderEpoch, Offset, ProducerId};

use super::config::MirrorModel;
use super::log::{Batch, marker, records};

/// The first number in the tag of a batch. The second one is the offset for which a mirrored batch is meant.
pub(super) const MIRRORED: usize = 0;
pub(super) const OF_CLIENT: usize = 1;

/// The offsets of the two transactions' records.
pub(super) const COMMITTED: Offset = Offset(0);
pub(super) const OPEN: Offset = Offset(2);
pub(super) const HIGH_WATERMARK: Offset = Offset(5);
pub(super) const GROUP: Offset = Offset(9);

fn batch(offsets: Range<Offset>, producer: Option<ProducerBatch>) -> Batch {
    let header =
        BatchHeader { base: offsets.start, end: offsets.end, epoch: LeaderEpoch(7), producer };
    Batch { header, tag: Some((MIRRORED, offsets.start.0 as usize)) }
}

impl MirrorModel {
    pub(super) fn own_ids(&self) -> IdRange {
        if self.counts_from_zero { IdRange::of(ProducerId(0)) } else { IdRange::drawn(0) }
    }

    /// All batches of the copy.
    pub(super) fn copy(&self) -> Vec<Batch> {
        let (rules, used) = (self.rules, [IdRange::of(ProducerId(0))].into());
        let producer = |id| Producer::first(self.own_ids().renumber(rules, ProducerId(id), &used));
        let source = [
            (COMMITTED, records(producer(0), 0, 1, BatchKind::Transactional)),
            (OPEN, records(producer(1), 0, 1, BatchKind::Transactional)),
            (Offset(3), marker(producer(0), true, 0)),
            (Offset(4), records(producer(2), 5, 1, BatchKind::Plain)),
        ];
        let end = if reads_committed(rules) { OPEN } else { HIGH_WATERMARK };
        let (mut copy, mut batches) = (LogCopy::default(), Vec::new());
        for (offset, produced) in source.into_iter().filter(|(offset, _)| *offset < end) {
            batches.extend(copy.gap_before(rules, offset).map(|gap| batch(gap, None)));
            let next = batch(offset..offset.plus(1), Some(produced));
            copy.add(&next.header);
            batches.push(next);
        }
        while let Some((offset, open)) = copy.next_abort(rules) {
            batches.push(batch(offset..offset.plus(1), Some(marker(open, false, 0))));
        }
        batches
    }
}
