//! This module follows a partition's log as its leaders have written it. It knows which records have
//! outlived a failover, and which belong to aborted transactions.
//!
//! A new leader may lack the last records of earlier leaders, which are then *cut*. They come back
//! if a broker that has them leads again, so each new leader decides anew about all earlier epochs.

use std::collections::BTreeMap;
use std::ops::Range;

use kraft_base::tap::NamedPartition;
use kraft_model::replica::{BatchHeader, BatchKind};

use crate::findings::{Culprit, Evidence, Findings};
use crate::kinds::Kind;
use crate::ranges::Ranges;
use crate::room::Room;

#[derive(Default)]
pub(crate) struct Log {
    /// The leader epochs in which records were appended.
    terms: BTreeMap<i32, Term>,
    leader: Option<Leader>,
    pub end: i64,
    /// The records of each producer's open transaction, by producer id.
    open_transactions: BTreeMap<i64, Ranges>,
    pub aborted: Ranges,
    /// The markers and the aborted records, which no consumer has to read.
    pub blank: Ranges,
}

/// A leader, with its log as it was at its election.
#[derive(Clone, Copy)]
pub(crate) struct Leader {
    pub node: i32,
    pub epoch: i32,
    pub end: i64,
    /// The epoch of its last batch, if it had one.
    pub last_epoch: Option<i32>,
}

/// The records of one leader epoch.
#[derive(Default)]
struct Term {
    node: i32,
    first_offset: i64,
    cut: Option<Cut>,
    /// The records that were acknowledged before their replication, by client id.
    acknowledged_early: BTreeMap<String, Ranges>,
}

/// The records of a term are gone from this offset on.
#[derive(Clone, Copy)]
struct Cut {
    offset: i64,
    /// The leader that has lacked them.
    node: i32,
}

impl Term {
    /// Decides what is left of this term, which has this `epoch`, in the log of a `leader`.
    fn cut_for(&mut self, epoch: i32, leader: Leader) {
        if epoch >= leader.epoch {
            return;
        }
        let offset = match leader.last_epoch {
            // The leader's log ends before this term.
            Some(last) if last < epoch => 0,
            // It ends within this term, maybe behind an earlier cut.
            Some(last) if last == epoch => leader.end,
            // It goes on with later terms, so an earlier cut stands.
            _ => self.cut.map_or(leader.end, |cut| cut.offset),
        };
        // The first leader that has cut at this offset keeps the blame.
        if self.cut.is_none_or(|cut| cut.offset != offset) {
            self.cut = Some(Cut { offset, node: leader.node });
        }
    }
}

impl Log {
    /// Notes an election. Returns false for a leader that is already replaced.
    pub(crate) fn led(&mut self, leader: Leader) -> bool {
        if self.leader.is_some_and(|known| known.epoch >= leader.epoch) {
            return false;
        }
        for (epoch, term) in &mut self.terms {
            term.cut_for(*epoch, leader);
        }
        for records in self.open_transactions.values_mut().chain([&mut self.aborted]) {
            *records = records.within(0..leader.end);
        }
        self.leader = Some(leader);
        self.end = leader.end;
        true
    }

    /// Notes a batch. If it is a marker that aborts records, returns the id of their producer.
    pub(crate) fn appended(
        &mut self,
        node: i32,
        header: &BatchHeader,
        room: &mut Room,
    ) -> Option<i64> {
        let epoch = header.epoch.0;
        let offsets = header.base.0..header.end.0;
        if !self.terms.contains_key(&epoch) {
            let term = room.entry(&mut self.terms, &epoch)?;
            term.node = node;
            term.first_offset = offsets.start;
            // A leader may still append when it has been replaced.
            if let Some(leader) = self.leader {
                term.cut_for(epoch, leader);
            }
        }
        if !self.has(epoch, offsets.start) {
            return None;
        }
        self.end = self.end.max(offsets.end);
        let batch = header.producer?;
        let producer_id = batch.id.0;
        match batch.kind {
            BatchKind::Plain => {}
            // The entry of a replaced leader can come after the transaction's marker.
            BatchKind::Transactional if self.leader.is_some_and(|leader| leader.epoch > epoch) => {}
            BatchKind::Transactional => {
                room.entry(&mut self.open_transactions, &producer_id)?.add(offsets);
            }
            BatchKind::Marker(marker) => {
                self.blank.cover(offsets);
                let records = room.remove(&mut self.open_transactions, &producer_id)?;
                if !marker.commits {
                    self.aborted.add_all(&records);
                    self.blank.cover_all(&records);
                    return Some(producer_id);
                }
            }
        }
        None
    }

    /// Whether the record that was appended at this offset in this epoch is still in the log.
    pub(crate) fn has(&self, epoch: i32, offset: i64) -> bool {
        self.terms.get(&epoch).is_some_and(|term| term.cut.is_none_or(|cut| offset < cut.offset))
    }

    pub(crate) fn is_in_open_transaction(&self, producer_id: i64, offset: i64) -> bool {
        self.open_transactions.get(&producer_id).is_some_and(|records| records.contains(offset))
    }

    pub(crate) fn has_transactions(&self) -> bool {
        self.blank.count() > 0 || !self.open_transactions.is_empty()
    }

    /// Notes records that a node has acknowledged with acks=0 or acks=1.
    pub(crate) fn acknowledged_early(
        &mut self,
        node: i32,
        client: &str,
        offsets: Range<i64>,
        room: &mut Room,
    ) {
        // A response names no epoch, so the records are taken for those of the node's last fitting term.
        let mut terms = self.terms.values_mut();
        if let Some(term) =
            terms.rfind(|term| term.node == node && term.first_offset <= offsets.start)
            && let Some(acknowledged) = room.entry(&mut term.acknowledged_early, client)
        {
            acknowledged.add(offsets);
        }
    }

    pub(crate) fn judge(&self, place: &NamedPartition, findings: &mut Findings) {
        for term in self.terms.values() {
            let Some(cut) = term.cut else { continue };
            for (client, offsets) in &term.acknowledged_early {
                let lost = offsets.within(cut.offset..i64::MAX);
                let text = format!(
                    "{place} {lost} on broker {}, missing when broker {} took over",
                    term.node, cut.node
                );
                let evidence = Evidence::of_partition(place, text);
                findings.add(Kind::LostRecords, Culprit::client(client), lost.count(), evidence);
            }
        }
    }
}
