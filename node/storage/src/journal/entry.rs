//! What the journal says about a log, and the bytes for that.
//!
//! An entry is its kind (1 byte), the topic's id (16) and the partition (4), and then the fields of the kind. Numbers are
//! big-endian, and texts and batches follow their length (4).

use bytes::{Buf, BufMut, Bytes};
use kraft_model::{Offset, TopicId, TopicPartition};

const CREATED: u8 = 1;
const APPENDED: u8 = 2;
const TRUNCATED: u8 = 3;
const REMOVED: u8 = 4;

/// In place of the epoch before the first record of a log.
const NO_EPOCH: i32 = i32::MIN;

/// A change of one log. `B` is the form of its bytes: borrowed pieces while it is written, and shared ones when it is read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Entry<B> {
    /// The log is new, and its `partition.metadata` is not synced.
    Created { topic_name: B },
    /// Whole batches with their offsets and epochs, after a record of `previous_epoch`.
    Appended { previous_epoch: Option<i32>, batches: B },
    /// Earlier entries are void from this offset on.
    Truncated { to: Offset },
    /// All earlier entries are void.
    Removed,
}

impl Entry<&[&[u8]]> {
    /// The bytes of its text or its batches.
    pub(super) fn content_bytes(&self) -> usize {
        match *self {
            Entry::Created { topic_name: pieces } | Entry::Appended { batches: pieces, .. } => {
                pieces.iter().map(|piece| piece.len()).sum()
            }
            Entry::Truncated { .. } | Entry::Removed => 0,
        }
    }

    pub(super) fn put(&self, id: TopicPartition, into: &mut Vec<u8>) {
        into.put_u8(match self {
            Entry::Created { .. } => CREATED,
            Entry::Appended { .. } => APPENDED,
            Entry::Truncated { .. } => TRUNCATED,
            Entry::Removed => REMOVED,
        });
        into.put_u128(id.topic.0);
        into.put_i32(id.partition);
        match *self {
            Entry::Created { topic_name } => put_pieces(topic_name, into),
            Entry::Appended { previous_epoch, batches } => {
                into.put_i32(previous_epoch.unwrap_or(NO_EPOCH));
                put_pieces(batches, into);
            }
            Entry::Truncated { to } => into.put_i64(to.0),
            Entry::Removed => {}
        }
    }
}

impl Entry<Bytes> {
    /// Takes the next entry from the content of a frame. `None` if there is no valid one.
    pub(super) fn take(from: &mut Bytes) -> Option<(TopicPartition, Entry<Bytes>)> {
        let kind = from.try_get_u8().ok()?;
        let topic = TopicId(from.try_get_u128().ok()?);
        let id = TopicPartition { topic, partition: from.try_get_i32().ok()? };
        let entry = match kind {
            CREATED => Entry::Created { topic_name: take_bytes(from)? },
            APPENDED => {
                let previous_epoch = match from.try_get_i32().ok()? {
                    NO_EPOCH => None,
                    epoch => Some(epoch),
                };
                Entry::Appended { previous_epoch, batches: take_bytes(from)? }
            }
            TRUNCATED => Entry::Truncated { to: Offset(from.try_get_i64().ok()?) },
            REMOVED => Entry::Removed,
            _ => return None,
        };
        Some((id, entry))
    }
}

fn put_pieces(pieces: &[&[u8]], into: &mut Vec<u8>) {
    into.put_u32(pieces.iter().map(|piece| piece.len() as u32).sum());
    for piece in pieces {
        into.put_slice(piece);
    }
}

fn take_bytes(from: &mut Bytes) -> Option<Bytes> {
    let length = from.try_get_u32().ok()? as usize;
    if length > from.len() {
        return None;
    }
    Some(from.split_to(length))
}
