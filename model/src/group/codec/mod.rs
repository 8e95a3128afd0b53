//! Encodes the records of `__consumer_offsets` in Kafka's format. So Kafka's tools can read kraft's
//! records, and kraft can read Kafka's.
//!
//! A key consists of the record's type and fields, a value of its version and fields. A record
//! without a value is a tombstone.

mod consumer;
mod share;
mod streams;
#[cfg(test)]
mod tests;
mod value;

pub use crate::codec::{Encoded, Malformed};
use crate::codec::{Reader, Writer};

use super::record::Record;

/// The types of keys. The first one has the same fields as the second. It is read, but never
/// written.
const OLD_OFFSET: i16 = 0;
const OFFSET: i16 = 1;
const GROUP: i16 = 2;

/// Encodes a record. `None` for a record of another kind of group, which kraft does not write.
pub fn encode(record: &Record) -> Option<Encoded> {
    let mut key = Writer::default();
    let value = match record {
        Record::Group { group, metadata } => {
            key.i16(GROUP);
            key.text(group);
            metadata.as_ref().map(value::write_group)
        }
        Record::Offset { group, topic, partition, stored } => {
            key.i16(OFFSET);
            key.text(group);
            key.text(topic);
            key.i32(*partition);
            stored.as_ref().map(value::write_offset)
        }
        Record::Consumer { group, record } => consumer::write(group, record, &mut key),
        Record::Share { group, record } => share::write(group, record, &mut key),
        // The batch shows the producer.
        Record::PendingOffset { group, topic, partition, stored, .. } => {
            key.i16(OFFSET);
            key.text(group);
            key.text(topic);
            key.i32(*partition);
            Some(value::write_offset(stored))
        }
        Record::Ended { .. } => return None,
        Record::Other => return None,
    };
    Some(Encoded { key: key.bytes, value })
}

/// Decodes a record.
///
/// # Errors
///
/// If the bytes are not a record, or have an unknown version. The log cannot be loaded then.
pub fn decode(key: &[u8], value: Option<&[u8]>) -> Result<Record, Malformed> {
    let mut key = Reader(key);
    let kind = key.i16()?;
    match kind {
        OLD_OFFSET | OFFSET => Ok(Record::Offset {
            group: key.text()?,
            topic: key.text()?,
            partition: key.i32()?,
            stored: value.map(value::read_offset).transpose()?,
        }),
        GROUP => Ok(Record::Group {
            group: key.text()?,
            metadata: value.map(value::read_group).transpose()?,
        }),
        _ if share::TYPES.contains(&kind) => share::read(kind, &mut key, value),
        _ => {
            let record = consumer::read(kind, &mut key, value)?;
            let record = record.map(|(group, record)| Record::Consumer { group, record });
            Ok(record.unwrap_or(Record::Other))
        }
    }
}
