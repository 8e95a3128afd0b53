//! Encodes the records of `__transaction_state` in Kafka's format.

#[cfg(test)]
mod tests;
mod value;

pub use crate::codec::{Encoded, Malformed};
use crate::codec::{Reader, Writer};

use super::record::Record;

/// The only version of keys.
const KEY_VERSION: i16 = 0;

pub fn encode(record: &Record) -> Encoded {
    let mut key = Writer::default();
    key.i16(KEY_VERSION);
    key.text(&record.id);
    Encoded { key: key.bytes, value: record.transaction.as_ref().map(value::write) }
}

/// Decodes a record.
///
/// # Errors
///
/// If the bytes are not a record, or have an unknown version. The log cannot be loaded then.
pub fn decode(key: &[u8], value: Option<&[u8]>) -> Result<Record, Malformed> {
    let mut key = Reader(key);
    match key.i16()? {
        KEY_VERSION => {
            Ok(Record { id: key.text()?, transaction: value.map(value::read).transpose()? })
        }
        version => Err(Malformed::Version(version)),
    }
}
