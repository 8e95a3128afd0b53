//! All that is known of one partition: its log, the clients that write and read it, and the way of
//! each group through it. The settings of those clients show here, and are judged here.

use std::collections::BTreeMap;
use std::ops::Range;

use kraft_base::tap::{Entry, NamedPartition, Offer};
use kraft_model::replica::Acks;

use crate::cursor::Cursor;
use crate::findings::{Culprit, Evidence, Findings};
use crate::group::Group;
use crate::groups::Groups;
use crate::kinds::Kind;
use crate::log::{Leader, Log};
use crate::ranges::Ranges;
use crate::retries::Retries;
use crate::room::Room;
use crate::sequences::Sequences;
use crate::shares::ShareCursor;

#[derive(Default)]
pub(crate) struct Partition {
    pub log: Log,
    pub retries: Retries,
    pub sequences: Sequences,
    /// The writers and the readers are kept by client id.
    pub writers: BTreeMap<String, Writer>,
    pub readers: BTreeMap<String, Reader>,
    /// The cursors of consumer groups and of share groups are kept by group id.
    pub cursors: BTreeMap<String, Cursor>,
    pub shares: BTreeMap<String, ShareCursor>,
    /// The highest offset up to which any client has got records, or at which it has asked for them.
    pub delivered_end: Option<i64>,
    /// Below this offset, compaction may have removed the aborted records before a fetch came.
    compacted_below: i64,
}

/// The numbers of records that one client has written.
#[derive(Default)]
pub(crate) struct Writer {
    pub records: i64,
    /// So many of them had acks=0 or acks=1.
    with_weak_acks: i64,
    /// So many of the others had no producer id.
    without_idempotence: i64,
}

/// The offsets that one client has got.
#[derive(Default)]
pub(crate) struct Reader {
    pub delivered: Ranges,
    /// It has fetched these with `read_uncommitted`.
    read_uncommitted: Ranges,
}

/// The `isolation.level` of a fetch.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Isolation {
    ReadUncommitted,
    ReadCommitted,
}

impl Partition {
    pub(crate) fn led(&mut self, leader: Leader) {
        if self.log.led(leader) {
            self.retries.leader_changed();
        }
    }

    pub(crate) fn compacting(&mut self, below: i64) {
        self.compacted_below = self.compacted_below.max(below);
    }

    /// Notes a batch that was acknowledged. Returns false if there is no room for its writer.
    pub(crate) fn written(
        &mut self,
        entry: &Entry,
        acks: Acks,
        offer: &Offer,
        base_offset: i64,
        room: &mut Room,
    ) -> bool {
        let Some(writer) = room.entry(&mut self.writers, &entry.client) else { return false };
        writer.records += offer.records;
        if acks != Acks::All {
            writer.with_weak_acks += offer.records;
            let offsets = base_offset..base_offset + offer.records;
            self.log.acknowledged_early(entry.node, &entry.client, offsets, room);
        } else if offer.producer < 0 {
            writer.without_idempotence += offer.records;
        }
        true
    }

    /// Notes that ListOffsets has given this offset to a client.
    pub(crate) fn listed(&mut self, client: &str, offset: i64) {
        self.log.end = self.log.end.max(offset);
        for cursor in self.cursors_of(client) {
            cursor.listed(offset);
        }
    }

    pub(crate) fn fetched(
        &mut self,
        client: &str,
        offsets: &Range<i64>,
        log_start: i64,
        isolation: Isolation,
        room: &mut Room,
    ) {
        let Some(reader) = room.entry(&mut self.readers, client) else { return };
        reader.delivered.cover(offsets.clone());
        if isolation == Isolation::ReadUncommitted {
            reader.read_uncommitted.add(offsets.start.max(self.compacted_below)..offsets.end);
        }
        self.delivered_end = self.delivered_end.max(Some(offsets.end));
        self.log.end = self.log.end.max(offsets.end);
        // A fetch names no group. If several have this client id, nobody knows which one has read.
        let is_unambiguous = self.cursors_of(client).count() == 1;
        for cursor in self.cursors_of(client) {
            cursor.fetches_from(offsets.start, log_start);
            if is_unambiguous {
                cursor.delivered(offsets.clone());
            }
        }
    }

    fn cursors_of<'a>(&'a mut self, client: &'a str) -> impl Iterator<Item = &'a mut Cursor> {
        self.cursors.values_mut().filter(move |cursor| cursor.is_read_by(client))
    }

    pub(crate) fn judge(&self, place: &NamedPartition, groups: &Groups, findings: &mut Findings) {
        self.log.judge(place, findings);
        self.retries.judge(place, &self.log, findings);
        self.sequences.judge(findings);
        for (group_id, cursor) in &self.shares {
            cursor.judge(place, group_id, findings);
        }
        self.judge_writers(place, findings);
        if self.log.has_transactions() {
            self.judge_isolation(place, findings);
        }
        for (group_id, cursor) in &self.cursors {
            if let Some(group) = groups.get(group_id) {
                let delivered = self.delivered_to(group);
                cursor.judge_reads(place, &self.log, group_id, group, &delivered, findings);
                cursor.judge_commits(place, group_id, findings);
            }
        }
    }

    fn judge_writers(&self, place: &NamedPartition, findings: &mut Findings) {
        let evidence = || Evidence::of_topic(&place.topic, format!("topic {}", place.topic));
        for (client, writer) in &self.writers {
            let culprit = Culprit::client(client);
            findings.add(Kind::WeakAcks, culprit, writer.with_weak_acks, evidence());
            findings.add(Kind::NoIdempotence, culprit, writer.without_idempotence, evidence());
        }
    }

    fn judge_isolation(&self, place: &NamedPartition, findings: &mut Findings) {
        for (client, reader) in &self.readers {
            let culprit = Culprit::client(client);
            let aborted = reader.read_uncommitted.intersection(&self.log.aborted);
            findings.add_records(Kind::AbortedRead, culprit, place, &aborted);
            if reader.read_uncommitted.count() > 0 {
                let evidence = Evidence::of_partition(place, place.to_string());
                findings.add(Kind::UncommittedRead, culprit, 1, evidence);
            }
        }
    }

    /// Returns all offsets that a group may have got. Frameworks fetch and commit under different
    /// client ids, and have no members. So if no member has read the partition, every reader counts.
    fn delivered_to(&self, group: &Group) -> Ranges {
        let member_has_read = self.readers.keys().any(|client| group.has_had_member(client));
        let mut delivered = Ranges::default();
        for (client, reader) in &self.readers {
            if !member_has_read || group.is_used_by(client) {
                delivered.cover_all(&reader.delivered);
            }
        }
        delivered
    }
}
