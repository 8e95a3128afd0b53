//! Control batches of the metadata log and its snapshots, in Kafka's format.

use bytes::{BufMut, Bytes};
use kraft_model::Offset;

use kraft_records::{RecordBatch, Records, records};

/// Kafka's key of the LeaderChange record: version 0, type 2.
const LEADER_CHANGE_KEY: [u8; 4] = [0, 0, 0, 2];

/// The control batch with which `epoch` begins (Q5): Kafka's LeaderChangeMessage, version 0. The
/// voter lists are empty, because this quorum has its own records for them.
pub(crate) fn leader_change(base: Offset, epoch: i32, leader: i32, timestamp_ms: i64) -> Records {
    let mut value = Vec::with_capacity(9);
    value.put_i16(0);
    value.put_i32(leader);
    value.put_slice(&[1, 1, 0]); // two empty compact arrays, no tagged fields
    let record = std::iter::once((Some(&LEADER_CHANGE_KEY[..]), &value[..]));
    Records::build_keyed(base, epoch, timestamp_ms, true, record)
}

/// The header and the footer of a snapshot, in Kafka's format (types 3 and 4). A file without a
/// footer is incomplete.
pub(crate) fn snapshot_mark(base: Offset, epoch: i32, footer: bool, timestamp_ms: i64) -> Records {
    let key = [0, 0, 0, if footer { 4 } else { 3 }];
    let mut value = Vec::with_capacity(11);
    value.put_i16(0);
    if !footer {
        value.put_i64(timestamp_ms);
    }
    value.put_u8(0);
    let record = std::iter::once((Some(&key[..]), &value[..]));
    Records::build_keyed(base, epoch, timestamp_ms, true, record)
}

/// Whether the batch at the start of `bytes` is a snapshot's footer.
pub(crate) fn is_snapshot_footer(bytes: &Bytes) -> bool {
    RecordBatch::read(bytes).is_ok_and(|batch| batch.is_control())
        && records(bytes)
            .next()
            .is_some_and(|first| first.is_ok_and(|record| record.key == Some(&[0, 0, 0, 4][..])))
}
