//! Which records of a read a member gets.

use std::collections::BTreeSet;
use std::ops::Range;

use super::event::{Acquired, Content, Effect, Read, Want};
use super::machine::SharePartition;
use crate::{Bug, Offset, Rules};

impl<R: Rules> SharePartition<R> {
    /// S14: the lowest available offsets first.
    pub(super) fn acquire(&mut self, want: Want, read: Read, now: i64, fx: &mut Vec<Effect>) {
        if !self.serves(want.member) {
            return;
        }
        let (mut records, mut left, mut is_alone) = (Vec::<Acquired>::new(), want.records, false);
        let window_end = self.window_end();
        'batches: for (batch, is_deliverable) in read.classified(self.rules) {
            if batch.start >= window_end {
                break;
            } else if !is_deliverable {
                self.skip(batch);
                continue;
            } else if left <= 0 || is_alone {
                break;
            }
            let mut rest = batch.start..batch.end.min(window_end);
            while let Some((mut run, count)) = self.inner.records.available(rest.clone()) {
                rest.start = run.end;
                // The limit was higher when they came back.
                if count >= self.inner.settings.delivery_limit
                    && !self.rules.injects(Bug::ExpiryIgnoresLimit)
                {
                    self.give_back(run, count, fx);
                    continue;
                }
                let suspects = self.suspects(count, batch.end.since(batch.start));
                if let Some(most) = suspects.filter(|_| !want.has_others && records.is_empty()) {
                    (left, is_alone) = (if want.is_exact { left.min(most) } else { most }, true);
                }
                let count = count + 1;
                // Suspects go out only with their equals.
                let is_equal = records.last().is_none_or(|last| last.count == count);
                let fits = if is_alone { is_equal } else { suspects.is_none() };
                if !fits {
                    break 'batches;
                }
                if want.is_exact || is_alone {
                    run.end = run.end.min(run.start.plus(left));
                }
                left -= run.end.since(run.start);
                self.lock(run.clone(), count, want.member, now, fx);
                match records.last_mut() {
                    Some(last) if (last.offsets.end, last.count) == (run.start, count) => {
                        last.offsets.end = run.end;
                    }
                    _ => records.push(Acquired { offsets: run, count }),
                }
                if (want.is_exact || is_alone) && left == 0 {
                    break 'batches;
                }
            }
        }
        if !records.is_empty() {
            fx.push(Effect::Deliver { records, is_alone });
        }
    }

    /// S19: if records that have come back so often may be what kills consumers, how many of a batch go out together.
    fn suspects(&self, count: i16, batch: i64) -> Option<i64> {
        let limit = self.inner.settings.delivery_limit;
        let halvings = count + 1 - (limit - limit / 2).max(2);
        let is_suspect = halvings > 0 && !self.rules.injects(Bug::PoisonTakesNeighbours);
        is_suspect.then(|| if count + 1 == limit { 1 } else { (batch >> halvings.min(62)).max(1) })
    }
}

impl Read {
    /// S20: each batch, and whether it has records for members. They get no list of aborted transactions.
    fn classified(mut self, rules: impl Rules) -> impl Iterator<Item = (Range<Offset>, bool)> {
        self.aborted.sort_unstable();
        let (mut later, mut aborting) = (self.aborted.into_iter().peekable(), BTreeSet::new());
        self.batches.into_iter().map(move |batch| {
            while let Some((_, producer)) = later.next_if(|&(first, _)| first < batch.offsets.end) {
                aborting.insert(producer);
            }
            let is_deliverable = match batch.content {
                Content::Records => true,
                Content::Transactional(producer) => {
                    !aborting.contains(&producer) || rules.injects(Bug::AbortedDelivered)
                }
                Content::Marker(producer) => {
                    aborting.remove(&producer);
                    false
                }
                Content::Nothing => false,
            };
            (batch.offsets, is_deliverable)
        })
    }
}
