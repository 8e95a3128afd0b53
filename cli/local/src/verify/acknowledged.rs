//! Looks in a partition's logs for the records that the ledger says it must have.

use kraft_base::ledger::{Span, Spans};
use kraft_model::NodeId;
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
    unread: Option<Unread>,
}

/// The damaged records that a log may have after all, because it could not be read that far.
struct Unread {
    records: Spans,
    why: String,
}

/// The logs that were read.
#[derive(Default)]
struct Holdings(Vec<Holding>);

impl Holdings {
    fn are_whole(&self) -> bool {
        self.0.iter().all(|holding| holding.lacks.is_empty())
    }

    /// The records that one of the logs lacks, and that no repair brings back.
    fn absent_from_any(&self) -> Spans {
        let mut absent = Spans::default();
        for holding in &self.0 {
            absent.add_all(&holding.lacks.without(&holding.damaged));
        }
        absent
    }

    fn seen_in_none(&self, owed: &Spans) -> Spans {
        self.0.iter().fold(owed.clone(), |unseen, holding| unseen.within(&holding.lacks))
    }

    fn unread(&self) -> impl Iterator<Item = &Unread> {
        self.0.iter().filter_map(|holding| holding.unread.as_ref())
    }

    /// Tells the records that no log has from those that a log may hide.
    fn whereabouts(&self, owed: &Spans) -> Whereabouts {
        let unseen = self.seen_in_none(owed);
        let unread: Spans =
            self.unread().flat_map(|unread| unread.records.iter().copied()).collect();
        Whereabouts {
            records: self.0.iter().map(|holding| holding.records).max().unwrap_or_default(),
            lost: unseen.without(&unread),
            withheld: Spans::default(),
            doubtful: unseen.within(&unread),
            unread: self.unread().last().map(|unread| unread.why.clone()),
        }
    }
}

/// The batches of one log, by kind.
#[derive(Default)]
struct Batches {
    with_records: Spans,
    /// Left by compaction, or by a repair that has given up.
    gaps: Spans,
    /// Damage that waits for its repair.
    holes: Spans,
    /// The number of the records at owed offsets.
    owed_records: i64,
}

impl Search<'_> {
    /// Reads the logs from which consumers get records, and the others only if those lack something.
    pub(super) fn run(&self, open: Open<'_>) -> Whereabouts {
        if self.owed.is_empty() {
            return Whereabouts::default();
        }
        let serving = if self.leader.is_some() { self.leader.as_slice() } else { self.electable };
        let mut holdings = Holdings(serving.iter().map(|&node| self.holding(node, open)).collect());
        let unserved =
            if serving.is_empty() { self.owed.clone() } else { holdings.absent_from_any() };
        if serving.is_empty() || !holdings.are_whole() {
            for &node in self.replicas.iter().filter(|node| !serving.contains(node)) {
                holdings.0.push(self.holding(node, open));
            }
        }
        let mut found = holdings.whereabouts(self.owed);
        let perhaps_elsewhere = unserved.without(&found.lost);
        if self.leader.is_some() {
            found.doubtful = found.doubtful.without(&perhaps_elsewhere);
            found.withheld = perhaps_elsewhere;
        } else {
            found.doubtful.add_all(&perhaps_elsewhere);
        }
        found
    }

    fn holding(&self, node: NodeId, open: Open<'_>) -> Holding {
        match open(node) {
            Ok(Some(log)) => match self.read(node, log) {
                Ok(holding) => holding,
                Err(error) => self.unreadable(format!("node {node}: {error}")),
            },
            Ok(None) => Holding { lacks: self.owed.clone(), ..Holding::default() },
            Err(why) => self.unreadable(why),
        }
    }

    fn unreadable(&self, why: String) -> Holding {
        Holding {
            records: 0,
            lacks: self.owed.clone(),
            damaged: self.owed.clone(),
            unread: Some(Unread { records: self.owed.clone(), why }),
        }
    }

    fn read(&self, node: NodeId, mut log: DataView) -> Result<Holding, StorageError> {
        let batches = self.batches(&mut log)?;
        let compacted = batches.gaps.without(self.given_up);
        let lacks = self.owed.without(&batches.with_records).without(&compacted);
        let unacknowledged: i64 = self.owed.iter().map(|span| span.unacknowledged).sum();
        let mut holding = Holding {
            records: u64::try_from(batches.owed_records - unacknowledged).unwrap_or_default(),
            damaged: lacks.within(&batches.holes),
            lacks,
            unread: None,
        };
        if let Some(stop) = log.stop().filter(|stop| stop.is_damage) {
            holding.damaged.add_all(&holding.lacks.not_below(stop.at));
            // The first record of the damaged batch is known to be unreadable.
            let records = holding.lacks.not_below(stop.at.plus(1));
            holding.unread = Some(Unread { records, why: format!("node {node}: {stop}") });
        }
        Ok(holding)
    }

    fn batches(&self, log: &mut DataView) -> Result<Batches, StorageError> {
        let mut batches = Batches::default();
        log.visit_below(self.owed.end().unwrap_or_default(), |batch| {
            let span = Span::new(batch.leader_epoch.0, batch.base..batch.end());
            if batch.is_hole() {
                batches.holes.add(span);
            } else if batch.is_gap() {
                batches.gaps.add(span);
            } else {
                batches.with_records.add(span);
            }
            if !batch.is_control() {
                let owed: i64 = self.owed.inside(span).map(|part| part.offsets()).sum();
                batches.owed_records += owed.min(batch.record_count.into());
            }
        })?;
        Ok(batches)
    }
}

impl Whereabouts {
    pub(super) fn has_all(&self) -> bool {
        self.lost.is_empty() && self.withheld.is_empty() && self.doubtful.is_empty()
    }

    /// Whether waiting would not change the verdict.
    pub(super) fn is_decided(&self) -> bool {
        self.has_all() || self.lost.is_certain()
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
        if !self.has_all() && self.losses().next().is_none() {
            return Some("it lacks old records, of which only some were written with acks=all");
        }
        None
    }
}

#[cfg(test)]
mod tests;
