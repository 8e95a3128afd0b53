//! The control record that ends a producer's transaction.
//!
//! ```text
//! key: version i16 | 0 for an abort, 1 for a commit i16       value: version i16 | coordinator epoch i32
//! ```

use kraft_model::replica::Marker;
use kraft_varint as varint;

/// The bytes of the record in a batch.
pub(super) const SIZE: usize = 17;

const VERSION: i16 = 0;
const ABORT: i16 = 0;
const COMMIT: i16 = 1;

/// The record's key and value.
pub(super) fn write(marker: Marker) -> ([u8; 4], [u8; 6]) {
    let kind = if marker.commits { COMMIT } else { ABORT };
    let (mut key, mut value) = ([0; 4], [0; 6]);
    key[..2].copy_from_slice(&VERSION.to_be_bytes());
    key[2..].copy_from_slice(&kind.to_be_bytes());
    value[..2].copy_from_slice(&VERSION.to_be_bytes());
    value[2..].copy_from_slice(&marker.coordinator_epoch.to_be_bytes());
    (key, value)
}

/// Reads the first record of a control batch. `None` for other control records.
pub(super) fn read(mut record: &[u8]) -> Option<Marker> {
    let rest = &mut record;
    varint::take_int(rest)?;
    let (_attributes, after) = rest.split_first()?;
    *rest = after;
    varint::take(rest)?;
    varint::take_int(rest)?;
    let key = take::<4>(rest)?;
    let value = take::<6>(rest)?;
    let commits = match i16::from_be_bytes([key[2], key[3]]) {
        ABORT => false,
        COMMIT => true,
        _ => return None,
    };
    let coordinator_epoch = i32::from_be_bytes([value[2], value[3], value[4], value[5]]);
    Some(Marker { commits, coordinator_epoch })
}

/// A field of exactly this length.
fn take<'a, const LENGTH: usize>(rest: &mut &'a [u8]) -> Option<&'a [u8; LENGTH]> {
    if varint::take_int(rest)? != LENGTH as i64 {
        return None;
    }
    let (field, after) = rest.split_first_chunk()?;
    *rest = after;
    Some(field)
}
