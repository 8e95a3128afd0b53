//! Looks in a partition's logs for the records that the ledger says it must have.

use kraft_base::ledger::{Span, Spans};
use kraft_model::{NodeId, Offset};
use kraft_storage::{DataView, StorageError};

/// Opens the log of a replica. `None`: it has no log. An error says why it cannot be read.
pub(super) type Open<'a> = &'a dyn Fn(NodeId) -> Result<Option<DataView>, String>;

/// The search in one partition.
pub(super) struct Search<'a> {
    /// Acknowledged with `acks=all`, and not deleted.
    pub owed: &'a Spans,
    /// A gap at these offsets is not the work of compaction.
    pub given_up: &'a Spans,
    /// If it responds.
    pub leader: Option<NodeId>,
    pub electable: &'a [NodeId],
    pub replicas: &'a [NodeId],
}

/// Where the owed records of a partition are.
#[derive(Debug, Default)]
pub(super) struct Whereabouts {
    /// Those that were found, without markers of transactions and what compaction has removed.
    pub records: u64,
    /// No replica has these.
    pub lost: Spans,
    /// The leader lacks these, and another replica may have them. That one soon takes over (D3), or truncates them.
    pub withheld: Spans,
    /// Nobody can tell yet what becomes of these.
    pub doubtful: Spans,
    /// Why a log could not be read to its end.
    pub unread: Option<String>,
}

/// What one log has of the owed records.
#[derive(Default)]
struct Holding {
    records: u64,
    lacks: Spans,
    /// The part of `lacks` that a repair fetches from other replicas (D9).
    damaged: Spans,
    /// The part of `damaged` behind the first damaged batch, with the reason.
    unread: Option<(Spans, String)>,
}

impl Search<'_> {
    /// Reads the logs from which consumers get records, and the others only if those lack something.
    pub(super) fn run(&self, open: Open<'_>) -> Whereabouts {
        let mut found = Whereabouts::default();
        if self.owed.is_empty() {
            return found;
        }
        let serving = if self.leader.is_some() { self.leader.as_slice() } else { self.electable };
        let mut holdings = Vec::from_iter(serving.iter().map(|&node| self.holding(node, open)));
        let (mut absent, mut damaged) = (Spans::default(), Spans::default());
        for holding in &holdings {
            absent.extend(holding.lacks.without(&holding.damaged).iter().copied());
            damaged.extend(holding.damaged.iter().copied());
        }
        if serving.is_empty() {
            absent = self.owed.clone();
        }
        if !absent.is_empty() || !damaged.is_empty() {
            let others = self.replicas.iter().filter(|node| !serving.contains(node));
            holdings.extend(others.map(|&node| self.holding(node, open)));
        }
        let (mut nowhere, mut unread) = (self.owed.clone(), Spans::default());
        for holding in holdings {
            found.records = found.records.max(holding.records);
            nowhere = nowhere.within(&holding.lacks);
            if let Some((spans, why)) = holding.unread {
                unread.extend(spans.iter().copied());
                found.unread = Some(why);
            }
        }
        found.lost = nowhere.without(&unread);
        found.doubtful = nowhere.within(&unread);
        let elsewhere = absent.without(&found.lost);
        if self.leader.is_some() {
            found.doubtful = found.doubtful.without(&elsewhere);
            found.withheld = elsewhere;
        } else {
            found.doubtful.extend(elsewhere.iter().copied());
        }
        found
    }

    fn holding(&self, node: NodeId, open: Open<'_>) -> Holding {
        let read = open(node).and_then(|log| match log {
            Some(log) => self.read(node, log).map_err(|error| format!("node {node}: {error}")),
            None => Ok(Holding { lacks: self.owed.clone(), ..Holding::default() }),
        });
        read.unwrap_or_else(|why| {
            let all = || self.owed.clone();
            Holding { records: 0, lacks: all(), damaged: all(), unread: Some((all(), why)) }
        })
    }

    fn read(&self, node: NodeId, mut log: DataView) -> Result<Holding, StorageError> {
        let [mut present, mut gaps, mut holes] = [(); 3].map(|()| Spans::default());
        let end = self.owed.iter().map(|span| span.to).max().unwrap_or_default();
        let mut records = 0;
        log.visit_below(end, |batch| {
            let span = Span::new(batch.leader_epoch.0, batch.base..batch.end());
            if batch.is_hole() {
                holes.add(span);
            } else if batch.is_gap() {
                gaps.add(span);
            } else {
                present.add(span);
            }
            if !batch.is_control() {
                let owed: i64 = self.owed.inside(span).map(|part| part.offsets()).sum();
                records += owed.min(batch.record_count.into());
            }
        })?;
        let lacks = self.owed.without(&present).without(&gaps.without(self.given_up));
        let unacknowledged: i64 = self.owed.iter().map(|span| span.unacknowledged).sum();
        let records = u64::try_from(records - unacknowledged).unwrap_or_default();
        let mut holding = Holding { records, damaged: lacks.within(&holes), lacks, unread: None };
        if let Some(stop) = log.stop().filter(|stop| stop.is_damage) {
            holding.damaged.extend(from_on(&holding.lacks, stop.at).iter().copied());
            let behind = from_on(&holding.lacks, stop.at.plus(1));
            holding.unread = Some((behind, format!("node {node}: {stop}")));
        }
        Ok(holding)
    }
}

fn from_on(spans: &Spans, offset: Offset) -> Spans {
    spans.without(&spans.iter().map(|span| Span::new(span.epoch, Offset::ZERO..offset)).collect())
}

impl Whereabouts {
    pub(super) fn has_all(&self) -> bool {
        self.lost.is_empty() && self.withheld.is_empty() && self.doubtful.is_empty()
    }

    /// Whether waiting would not change the verdict.
    pub(super) fn is_decided(&self) -> bool {
        self.has_all() || self.lost.iter().any(Span::is_certain)
    }

    /// Leaves out the records that were deleted while the logs were read.
    pub(super) fn keep_only(&mut self, owed: &Spans) {
        for spans in [&mut self.lost, &mut self.withheld, &mut self.doubtful] {
            *spans = spans.within(owed);
        }
    }

    /// The records that count as lost when the wait is over.
    pub(super) fn losses(&self) -> impl Iterator<Item = &Span> {
        self.lost.iter().chain(self.withheld.iter()).filter(|span| span.is_certain())
    }

    /// Why some records are neither found nor known to be lost.
    pub(super) fn doubt(&self) -> Option<&str> {
        if !self.doubtful.is_empty() {
            let why = "it has no leader, and not each replica that can be elected has its acknowledged records";
            return Some(self.unread.as_deref().unwrap_or(why));
        }
        let is_uncertain = !self.has_all() && self.losses().next().is_none();
        is_uncertain
            .then_some("it lacks old records, of which only some were written with acks=all")
    }
}

#[cfg(test)]
mod tests;
