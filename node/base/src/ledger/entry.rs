//! An entry of the ledger, and its bytes. Later releases must read them.
//!
//! ```text
//!   topic id 16 | partition 4 | kind 4 | epoch 4 | from 8 | to 8 | unacknowledged 8 | CRC-32C 4      big-endian
//! ```
//!
//! The kind is the number of a [`Fact`], or [`SETTLED`], which has zeros after its epoch.

use bytes::{Buf, BufMut};
use kraft_model::{Offset, TopicId, TopicPartition};

use super::Span;

pub(super) const SIZE: usize = 56;
const CHECKED: usize = SIZE - 4;

/// The kind of an [`Entry::Settled`].
const SETTLED: u32 = 6;

/// It says nothing. A new file begins with it, so that an empty file shows a loss.
pub(super) const BLANK: [u8; SIZE] = [0; SIZE];

/// It takes the place of damaged entries when a file is written again.
pub(super) const DAMAGED: [u8; SIZE] = [b'?'; SIZE];

/// What a broker has done with some records, or seen of them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fact {
    /// As the leader it has acknowledged them with `acks=all`, or has committed them after they were [`Fact::Found`].
    Acknowledged = 1,
    /// As the leader it has moved the log's start past them, by retention or DeleteRecords.
    Deleted = 2,
    /// They were damaged, and it has written a gap that looks like one of compaction (D9).
    GivenUp = 3,
    /// Its log had them at a start before which the ledger may have missed acknowledgements.
    Found = 4,
    /// At such a start its log began after them, and the ledger lacked their deletion. The log no longer shows their
    /// epochs, so this counts for the span's epoch and all earlier ones.
    Trimmed = 5,
}

impl Fact {
    pub(super) const ALL: [Fact; 5] =
        [Fact::Acknowledged, Fact::Deleted, Fact::GivenUp, Fact::Found, Fact::Trimmed];
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Entry {
    Records {
        id: TopicPartition,
        fact: Fact,
        span: Span,
    },
    /// The leader of this epoch had all acknowledged records, and has noted those that it had found. So no other
    /// [`Fact::Found`] record of an earlier epoch was acknowledged.
    Settled {
        id: TopicPartition,
        epoch: i32,
    },
}

impl Entry {
    fn encode(&self, bytes: &mut Vec<u8>) {
        let begin = bytes.len();
        let (Entry::Records { id, .. } | Entry::Settled { id, .. }) = self;
        bytes.put_u128(id.topic.0);
        bytes.put_i32(id.partition);
        match *self {
            Entry::Records { fact, span, .. } => {
                bytes.put_u32(fact as u32);
                bytes.put_i32(span.epoch);
                bytes.put_i64(span.from.0);
                bytes.put_i64(span.to.0);
                bytes.put_i64(span.unacknowledged);
            }
            Entry::Settled { epoch, .. } => {
                bytes.put_u32(SETTLED);
                bytes.put_i32(epoch);
                bytes.resize(begin + CHECKED, 0);
            }
        }
        bytes.put_u32(crc32c::crc32c(&bytes[begin..]));
    }

    /// `None` if it is damaged.
    pub(super) fn decode(bytes: &[u8; SIZE]) -> Option<Entry> {
        let (mut fields, mut checksum) = bytes.split_at(CHECKED);
        if crc32c::crc32c(fields) != checksum.get_u32() {
            return None;
        }
        let id = TopicPartition { topic: TopicId(fields.get_u128()), partition: fields.get_i32() };
        let kind = fields.get_u32();
        let epoch = fields.get_i32();
        if kind == SETTLED {
            return Some(Entry::Settled { id, epoch });
        }
        let fact = Fact::ALL.into_iter().find(|fact| *fact as u32 == kind)?;
        let span = Span {
            epoch,
            from: Offset(fields.get_i64()),
            to: Offset(fields.get_i64()),
            unacknowledged: fields.get_i64(),
        };
        let is_possible = Offset::ZERO <= span.from
            && span.from < span.to
            && (0..=span.offsets()).contains(&span.unacknowledged);
        is_possible.then_some(Entry::Records { id, fact, span })
    }
}

pub(super) fn encode_all(entries: &[Entry]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(entries.len() * SIZE);
    for entry in entries {
        entry.encode(&mut bytes);
    }
    bytes
}
