//! Compares the records of a partition's electable replicas.

use kraft_model::Offset;
use kraft_model::invariant::replica::{
    ReplicaLog, agree_below_high_watermark, has_acknowledged_records,
};
use kraft_storage::{BatchView, DataView, StorageError};

use super::report::{Report, Row, by_content};

pub(super) const HELD: &str = "an electable replica has every record below the high watermark";
pub(super) const AGREE: &str = "logs agree below the high watermark";
pub(super) const ACTIVE: &str = "no fenced or stopping broker is in an ISR";

pub(super) fn rows() -> Vec<Row> {
    vec![(HELD, "records"), (AGREE, "pairs of logs"), (ACTIVE, "partitions")]
}

/// Offsets that are compared at once. This bounds the memory for a partition.
const WINDOW: i64 = 1_000_000;

/// A partition and its replicas.
#[derive(Debug)]
pub(super) struct Subject {
    /// For instance `orders-0`.
    pub name: String,
    pub high_watermark: Offset,
    /// The electable replicas, the leader first.
    pub replicas: Vec<Replica>,
    /// Why other electable replicas are not checked.
    pub unchecked: Vec<String>,
}

#[derive(Debug)]
pub(super) struct Replica {
    pub node: i32,
    /// `None` if the node has no log of the partition.
    pub log: Option<DataView>,
    /// The batches of the present window.
    batches: Vec<Batch>,
    /// A missing record of this replica was reported.
    is_reported: bool,
}

#[derive(Clone, Copy, Debug)]
struct Batch {
    head: BatchView,
    is_transactional: bool,
}

/// The result for a partition.
#[derive(Debug, Default)]
pub(super) struct Checked {
    pub records: u64,
    pub pairs: u64,
    pub batches: u64,
    pub lacking: Vec<String>,
    pub different: Vec<String>,
    pub damage: Vec<String>,
    /// The partition's name, and why some of its replicas were not checked.
    pub unchecked: Vec<(String, String)>,
}

/// The record at an offset, by the batch that holds it. `Lost`: no replica has the record; it equals nothing.
#[derive(Clone, Copy, Debug)]
enum Record {
    In {
        base: Offset,
        epoch: i32,
        crc: u32,
        is_transactional: bool,
    },
    /// In a batch from which compaction has removed records. Each replica does that at its own time.
    Compacted {
        epoch: i32,
    },
    Lost,
}

impl PartialEq for Record {
    fn eq(&self, other: &Record) -> bool {
        match (self, other) {
            (
                Record::In { base, epoch, crc, is_transactional },
                Record::In { base: other, epoch: its_epoch, crc: its_crc, is_transactional: its },
            ) => {
                // C13: compaction also changes the checksum of a batch that it takes out of its transaction.
                (base, epoch) == (other, its_epoch) && (crc == its_crc || is_transactional != its)
            }
            (Record::Lost, _) | (_, Record::Lost) => false,
            (Record::Compacted { epoch }, Record::In { epoch: other, .. })
            | (Record::In { epoch, .. }, Record::Compacted { epoch: other })
            | (Record::Compacted { epoch }, Record::Compacted { epoch: other }) => epoch == other,
        }
    }
}

/// A replica as the invariants need it.
#[derive(Clone, Copy, Debug)]
struct View<'a> {
    start: Offset,
    high_watermark: Offset,
    batches: &'a [Batch],
}

impl View<'_> {
    fn batch(&self, offset: Offset) -> Option<&Batch> {
        let at = self.batches.partition_point(|batch| batch.head.end <= offset);
        self.batches.get(at).filter(|batch| batch.head.base <= offset)
    }
}

impl ReplicaLog for View<'_> {
    type Record = Record;

    fn start(&self) -> Offset {
        self.start
    }

    fn high_watermark(&self) -> Offset {
        self.high_watermark
    }

    fn record(&self, offset: Offset) -> Option<Record> {
        let &Batch { head, is_transactional } = self.batch(offset)?;
        let BatchView { base, epoch, crc, is_whole, .. } = head;
        let whole = Record::In { base, epoch, crc, is_transactional };
        Some(if is_whole { whole } else { Record::Compacted { epoch } })
    }
}

/// A view that has one place for each batch boundary of any log. Between two boundaries no log changes, so one
/// comparison covers all offsets there.
#[derive(Clone, Copy, Debug)]
struct Scaled<'a> {
    view: View<'a>,
    scale: &'a [Offset],
}

impl Scaled<'_> {
    fn places_below(&self, offset: Offset) -> Offset {
        Offset(self.scale.partition_point(|place| *place < offset) as i64)
    }
}

impl ReplicaLog for Scaled<'_> {
    type Record = Record;

    fn start(&self) -> Offset {
        self.places_below(self.view.start)
    }

    fn high_watermark(&self) -> Offset {
        self.places_below(self.view.high_watermark)
    }

    fn record(&self, place: Offset) -> Option<Record> {
        self.view.record(*self.scale.get(usize::try_from(place.0).ok()?)?)
    }
}

impl Replica {
    pub(super) fn new(node: i32, log: Option<DataView>) -> Replica {
        Replica { node, log, batches: Vec::new(), is_reported: false }
    }

    fn start(&self) -> Offset {
        self.log.as_ref().map_or(Offset::ZERO, DataView::start)
    }

    /// Reads the batches below `to`; returns how many.
    fn read_below(&mut self, to: Offset) -> Result<u64, StorageError> {
        let Some(log) = &mut self.log else { return Ok(0) };
        let before = self.batches.len();
        log.visit_below(to, |batch| {
            self.batches
                .push(Batch { head: batch.into(), is_transactional: batch.is_transactional() });
        })?;
        Ok((self.batches.len() - before) as u64)
    }

    /// The high watermark of a replica is never beyond the end of its log.
    fn view(&self, high_watermark: Offset) -> View<'_> {
        let end = self.log.as_ref().map_or(Offset::ZERO, DataView::end);
        let high_watermark = high_watermark.min(end);
        View { start: self.start(), high_watermark, batches: &self.batches }
    }

    fn content(&self, at: Offset) -> String {
        let view = self.view(Offset(i64::MAX));
        match (view.batch(at).map(|batch| batch.head), &self.log) {
            (Some(BatchView { base, end, epoch, crc, .. }), _) => {
                format!(
                    "the batch from {base} to {} of epoch {epoch}, checksum {crc:#010x}",
                    end.0 - 1
                )
            }
            (None, None) => "no log of this partition".to_owned(),
            (None, Some(log)) if at < log.start() => format!("the log begins at {}", log.start()),
            (None, Some(log)) => match log.stop() {
                Some(stop) => stop.to_string(),
                None => "nothing".to_owned(),
            },
        }
    }
}

impl Subject {
    /// Compares everything below the high watermark, window by window.
    ///
    /// # Errors
    /// A log cannot be read: whose, and why.
    pub(super) fn check(mut self) -> Result<Checked, (i32, StorageError)> {
        let mut checked = Checked::default();
        let starts = self.replicas.iter().map(Replica::start);
        let mut from = starts.min().unwrap_or(self.high_watermark);
        while from < self.high_watermark {
            let to = from.plus(WINDOW).min(self.high_watermark);
            for replica in &mut self.replicas {
                let read = replica.read_below(to);
                checked.batches += read.map_err(|error| (replica.node, error))?;
            }
            let scale = self.scale(from, to);
            self.check_electable(from, to, &scale, &mut checked);
            self.check_pairs(to, &scale, &mut checked);
            for replica in &mut self.replicas {
                replica.batches.retain(|batch| batch.head.end > to);
            }
            from = to;
        }
        let is_there = |it: &&Replica| it.log.is_some() && it.start() < self.high_watermark;
        let logs = self.replicas.iter().filter(is_there).count() as u64;
        checked.pairs = logs * logs.saturating_sub(1) / 2;
        checked.damage = self.damage();
        let unchecked = self.unchecked.into_iter();
        checked.unchecked = unchecked.map(|why| (self.name.clone(), why)).collect();
        Ok(checked)
    }

    fn check_electable(
        &mut self,
        from: Offset,
        to: Offset,
        scale: &[Offset],
        checked: &mut Checked,
    ) {
        let expected = self.expected(scale);
        for at in 0..self.replicas.len() {
            let replica = &self.replicas[at];
            let view = replica.view(to);
            checked.records += to.since(from.max(view.start)).max(0) as u64;
            if replica.is_reported || has_acknowledged_records(&view, expected.iter().copied()) {
                continue;
            }
            let lacks = |(offset, record): &&(Offset, Record)| {
                *offset >= view.start && view.record(*offset) != Some(*record)
            };
            let lost = expected.iter().find(lacks).map_or(from, |(offset, _)| *offset);
            let node = replica.node;
            checked.lacking.push(format!("node {node} lacks {}", self.violation(lost)));
            self.replicas[at].is_reported = true;
        }
    }

    fn check_pairs(&mut self, to: Offset, scale: &[Offset], checked: &mut Checked) {
        let mut violations = Vec::new();
        let there = || self.replicas.iter().filter(|replica| replica.log.is_some());
        for (at, one) in there().enumerate() {
            for other in there().take(at) {
                let one = Scaled { view: one.view(to), scale };
                let other = Scaled { view: other.view(to), scale };
                if agree_below_high_watermark(&one, &other) {
                    continue;
                }
                let differs = |place: &Offset| one.record(*place) != other.record(*place);
                let places = (one.start().max(other.start()).0..scale.len() as i64).map(Offset);
                let place = places.into_iter().find(differs).unwrap_or_default();
                violations
                    .extend(scale.get(place.0 as usize).map(|offset| self.violation(*offset)));
            }
        }
        // Report only the first difference: later ones follow from it.
        if checked.different.is_empty() {
            violations.dedup();
            checked.different = violations;
        }
    }

    fn damage(&self) -> Vec<String> {
        let stop = |replica: &Replica| {
            let stop = replica.log.as_ref()?.stop().filter(|stop| stop.is_damage)?;
            Some(format!("node {}, {}: {stop}", replica.node, self.name))
        };
        self.replicas.iter().filter_map(stop).collect()
    }

    /// Every offset in the window at which a batch of any log begins or ends.
    fn scale(&self, from: Offset, to: Offset) -> Vec<Offset> {
        let batches = self.replicas.iter().flat_map(|replica| &replica.batches);
        let borders = batches.flat_map(|batch| [batch.head.base, batch.head.end]);
        let starts = self.replicas.iter().map(Replica::start);
        let places = borders.chain(starts).chain([from]);
        let mut scale: Vec<_> = places.filter(|place| (from..to).contains(place)).collect();
        scale.sort_unstable();
        scale.dedup();
        scale
    }

    /// The expected record at each place: the one that most replicas have, and in a tie the leader's. If none has
    /// one, it is lost.
    fn expected(&self, scale: &[Offset]) -> Vec<(Offset, Record)> {
        let at = |&place: &Offset| {
            let due = self.replicas.iter().filter(|replica| replica.start() <= place);
            let found: Vec<_> = due
                .clone()
                .filter_map(|replica| replica.view(Offset(i64::MAX)).record(place))
                .collect();
            let votes = |record: &Record| found.iter().filter(|other| *other == record).count();
            // The last one of the greatest is taken; the leader is first.
            let most = found.iter().rev().max_by_key(|record| votes(record)).copied();
            (place, most.unwrap_or(Record::Lost))
        };
        scale.iter().map(at).collect()
    }

    fn violation(&self, offset: Offset) -> String {
        let contents = self.replicas.iter().map(|replica| (replica.node, replica.content(offset)));
        let contents = by_content(contents);
        let Subject { name, high_watermark, .. } = self;
        format!("{name} at offset {offset}, below the high watermark {high_watermark}: {contents}")
    }
}

impl Checked {
    pub(super) fn has_violation(&self) -> bool {
        !(self.lacking.is_empty() && self.different.is_empty() && self.damage.is_empty())
    }

    pub(super) fn add_to(self, report: &mut Report) {
        report.check(HELD, self.records, self.lacking);
        report.check(AGREE, self.pairs, self.different);
        report.check(super::WHOLE, self.batches, self.damage);
        for (what, why) in self.unchecked {
            report.cannot_check(what, why);
        }
    }
}

#[cfg(test)]
mod tests;
