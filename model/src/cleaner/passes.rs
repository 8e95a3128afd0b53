//! The two passes of a cleaning over the batches of a log.

use std::collections::BTreeSet;

use super::{Aborts, BatchOutline, CleanPoints, Cleaning, CleaningPolicy};
use crate::{Bug, Offset, ProducerId, Rules, Shipped};

/// The first pass, from the clean point on: which batches replace older records, and where the dirty part ends.
#[derive(Debug)]
pub struct Survey<R = Shipped> {
    rules: R,
    aborts: Aborts,
    end: Offset,
}

/// What the first pass does with a batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reading {
    /// Add its keys to the map.
    Keys,
    Skip,
    /// The dirty part ends before it.
    Stop,
}

/// The second pass, from the log's start on: what is left of each batch.
#[derive(Debug)]
pub struct Sweep<R = Shipped> {
    rules: R,
    cleaning: Cleaning,
    aborts: Aborts,
    /// C7: the first offsets of the batches from which a producer's state is restored.
    last_batches: BTreeSet<Offset>,
    /// C6: the producers of which the cleaned log has data after their last marker.
    unended: BTreeSet<ProducerId>,
}

/// What is left of a batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fate<B> {
    Whole,
    /// This batch, which has some of the records.
    Rest(B),
    /// Its header, without records.
    Header,
    /// Nothing: a gap takes its place.
    Gap,
}

impl<R: Rules> Survey<R> {
    pub fn new(rules: R, points: &CleanPoints, aborts: Aborts) -> Self {
        Survey { rules, aborts, end: points.end() }
    }

    /// C3: the next batch of the dirty part.
    pub fn read(&mut self, batch: &BatchOutline, is_map_full: bool) -> Reading {
        if is_map_full {
            return Reading::Stop;
        }
        self.end = batch.header.end;
        // C6: aborted records replace nothing.
        let is_aborted = self.aborts.contains(batch) && !self.rules.injects(Bug::AbortedReplaces);
        if batch.is_control || is_aborted { Reading::Skip } else { Reading::Keys }
    }

    /// Ends the dirty part after the last batch that was read. All other replicas have cleaned their logs up to
    /// `everywhere`. `last_batches` is the result of [`last_batches`](super::last_batches).
    pub fn finish(
        self,
        policy: &CleaningPolicy,
        points: &CleanPoints,
        everywhere: Offset,
        now_ms: i64,
        last_batches: BTreeSet<Offset>,
    ) -> Sweep<R> {
        let Survey { rules, aborts, end } = self;
        let everywhere = if rules.injects(Bug::TombstoneByTime) { end } else { everywhere };
        let removable_tombstones = if rules.injects(Bug::TombstoneAtOnce) {
            end
        } else {
            policy.removable_tombstones(points, everywhere, now_ms)
        };
        let cleaning = Cleaning { end, removable_tombstones };
        Sweep { rules, cleaning, aborts, last_batches, unended: BTreeSet::new() }
    }
}

impl<R: Rules> Sweep<R> {
    /// The end of the dirty part.
    pub fn end(&self) -> Offset {
        self.cleaning.end
    }

    /// The next batch of the log. If its records decide, `retain` gets the rule for them, and returns what is left.
    pub fn fate<B>(
        &mut self,
        batch: &BatchOutline,
        retain: impl FnOnce(&Cleaning) -> Fate<B>,
    ) -> Fate<B> {
        let base = batch.header.base;
        let has_data = batch.ends().is_some_and(|producer| self.unended.remove(&producer));
        let is_last =
            self.last_batches.contains(&base) && !self.rules.injects(Bug::DropLastBatches);
        let fate = if base >= self.cleaning.end {
            Fate::Whole
        } else if batch.is_control {
            // C6: a marker is needed as long as another replica may have a batch that waits for it. One that
            // an earlier release has cleaned has such batches as long as this log has data of the
            // transaction. The marker also shows the producer's epoch.
            let is_needed = has_data && !self.rules.injects(Bug::MarkerBeforeData)
                || batch.ends().is_none()
                || base >= self.cleaning.removable_tombstones
                || is_last;
            if is_needed { Fate::Whole } else { Fate::Gap }
        } else if !batch.has_records || self.aborts.contains(batch) {
            Fate::Gap
        } else {
            retain(&self.cleaning)
        };
        let fate = match fate {
            Fate::Gap if is_last => Fate::Header,
            Fate::Gap => return Fate::Gap,
            kept => kept,
        };
        self.unended.extend(batch.header.producer.filter(|_| !batch.is_control).map(|it| it.id));
        fate
    }

    /// C13: whether what is left of the batch loses its transactional flag. Its transaction has
    /// ended, and aborted records are gone, so it then needs no marker.
    pub fn settles(&self, batch: &BatchOutline) -> bool {
        let is_cleaned = batch.transaction().is_some() && batch.header.base < self.cleaning.end;
        is_cleaned && !self.rules.injects(Bug::BatchNeedsMarker)
    }
}
