//! The verdict about the acknowledged records, in the user's terms.

use std::ops::Range;

use kraft_base::ledger::Span;
use kraft_config::CoordinatorKind;
use kraft_model::schemas::SCHEMAS_TOPIC;
use kraft_output::grouped;
use serde::Serialize;

/// The ranges of offsets that are printed for one partition.
const RANGES: usize = 4;

/// The records that were acknowledged with `acks=all`, and not deleted since.
#[derive(Debug, Default, Serialize)]
pub struct Acknowledged {
    /// Those that were found in the topics of clients. `null` if the cluster has no ledger.
    pub records: Option<u64>,
    pub lost: Vec<Loss>,
    /// Whether a loss is no failure.
    pub loss_allowed: bool,
}

/// What one partition has lost.
#[derive(Debug, Serialize)]
pub struct Loss {
    pub topic: String,
    pub partition: i32,
    pub offsets: Vec<LostOffsets>,
    #[serde(skip)]
    extent: Extent,
}

/// What a partition has lost besides the offsets that are named.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Extent {
    NothingElse,
    /// Other records are neither found nor known to be lost, such as those behind a damaged batch.
    PerhapsMore,
    /// The metadata does not have the partition.
    WholePartition,
}

#[derive(Debug, Serialize)]
pub struct LostOffsets {
    pub first: i64,
    pub last: i64,
}

/// Whether brokers write the topic's records themselves: offsets of groups, states of transactions, schemas.
pub(super) fn is_internal(topic: &str) -> bool {
    CoordinatorKind::is_internal(topic) || topic == SCHEMAS_TOPIC
}

impl Acknowledged {
    /// The line for a check that has found all of them.
    pub(super) fn pass(&self) -> String {
        match self.records {
            None | Some(0) => "no acknowledged record is lost: the ledger has none that was written to a topic with acks=all".to_owned(),
            Some(1) => "1 acknowledged record is there".to_owned(),
            Some(records) => format!("{} acknowledged records are all there", grouped(records)),
        }
    }
}

impl Loss {
    /// `None` without spans. Those of different leader epochs are joined.
    pub(super) fn of<'a>(
        topic: &str,
        partition: i32,
        spans: impl Iterator<Item = &'a Span>,
        extent: Extent,
    ) -> Option<Loss> {
        let mut ranges: Vec<Range<i64>> = spans.map(|span| span.from.0..span.to.0).collect();
        ranges.sort_unstable_by_key(|range| range.start);
        let mut offsets: Vec<LostOffsets> = Vec::new();
        for Range { start, end } in ranges {
            match offsets.last_mut() {
                Some(before) if start <= before.last + 1 => before.last = before.last.max(end - 1),
                _ => offsets.push(LostOffsets { first: start, last: end - 1 }),
            }
        }
        if offsets.is_empty() {
            return None;
        }
        Some(Loss { topic: topic.to_owned(), partition, offsets, extent })
    }

    /// `orders/0 has lost offsets 10 to 19`
    pub fn text(&self) -> String {
        let shown: Vec<String> = self.offsets.iter().take(RANGES).map(LostOffsets::text).collect();
        let mut ranges = shown.join(", ");
        if self.offsets.len() > RANGES {
            ranges += " and more";
        } else if self.extent == Extent::PerhapsMore {
            ranges += ", and perhaps more that cannot be checked";
        }
        if self.extent == Extent::WholePartition {
            ranges += ": the metadata lacks this partition, and nobody has deleted its topic";
        }
        let is_one = matches!(&self.offsets[..], [only] if only.first == only.last);
        let noun = if is_one { "offset" } else { "offsets" };
        format!("{}/{} has lost {noun} {ranges}", self.topic, self.partition)
    }
}

impl LostOffsets {
    fn text(&self) -> String {
        let LostOffsets { first, last } = self;
        if first == last { first.to_string() } else { format!("{first} to {last}") }
    }
}
