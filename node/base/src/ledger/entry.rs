//! An entry of the ledger, and its bytes. Later releases must read them.
//!
//! ```text
//!   topic id 16 | partition 4 | fact 4 | epoch 4 | from 8 | to 8 | unacknowledged 8 | CRC-32C 4      big-endian
//! ```

use bytes::{Buf, BufMut};
use kraft_model::{Offset, TopicId, TopicPartition};

use super::Span;

pub(super) const SIZE: usize = 56;
const CHECKED: usize = SIZE - 4;

/// It takes the place of damaged entries when a file is written again.
pub(super) const DAMAGED: [u8; SIZE] = [b'?'; SIZE];

/// What a broker has done with some records.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fact {
    /// As the leader it has acknowledged them with `acks=all`.
    Acknowledged = 1,
    /// As the leader it has moved the log's start past them, by retention or DeleteRecords.
    Deleted = 2,
    /// They were damaged, and it has written a gap that looks like one of compaction (D9).
    GivenUp = 3,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Entry {
    pub id: TopicPartition,
    pub fact: Fact,
    pub span: Span,
}

impl Entry {
    fn encode(&self, to: &mut Vec<u8>) {
        let begin = to.len();
        to.put_u128(self.id.topic.0);
        to.put_i32(self.id.partition);
        to.put_u32(self.fact as u32);
        to.put_i32(self.span.epoch);
        to.put_i64(self.span.from.0);
        to.put_i64(self.span.to.0);
        to.put_i64(self.span.unacknowledged);
        to.put_u32(crc32c::crc32c(&to[begin..]));
    }

    /// `None` if it is damaged.
    pub(super) fn decode(bytes: &[u8; SIZE]) -> Option<Entry> {
        let (mut fields, mut checksum) = bytes.split_at(CHECKED);
        if crc32c::crc32c(fields) != checksum.get_u32() {
            return None;
        }
        let id = TopicPartition { topic: TopicId(fields.get_u128()), partition: fields.get_i32() };
        let number = fields.get_u32();
        let facts = [Fact::Acknowledged, Fact::Deleted, Fact::GivenUp];
        let fact = facts.into_iter().find(|fact| *fact as u32 == number)?;
        let span = Span {
            epoch: fields.get_i32(),
            from: Offset(fields.get_i64()),
            to: Offset(fields.get_i64()),
            unacknowledged: fields.get_i64(),
        };
        let is_possible = Offset::ZERO <= span.from
            && span.from < span.to
            && (0..=span.offsets()).contains(&span.unacknowledged);
        is_possible.then_some(Entry { id, fact, span })
    }
}

pub(super) fn encode_all(entries: &[Entry]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(entries.len() * SIZE);
    entries.iter().for_each(|entry| entry.encode(&mut bytes));
    bytes
}
