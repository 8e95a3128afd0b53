//! Packs the registry's records into batches of `_schemas`, and unpacks them. [`codec`] has the JSON of
//! each record.

use std::io;

use bytes::Bytes;
use kraft_model::Offset;
use kraft_model::schemas::{Record, SCHEMAS_TOPIC};
use kraft_model::shell::coordinator::Chunk;
use kraft_records::{BatchBuilder, BatchIter, Codec, Identity, RecordError};

use crate::codec;

pub(crate) fn encode(records: &[Record], now_ms: i64) -> io::Result<Bytes> {
    let mut builder = BatchBuilder::new(0);
    for (key, value) in records.iter().map(codec::encode) {
        builder.append(now_ms, Some(&key), value.as_deref());
    }
    Ok(builder.seal(Codec::None, Identity::NONE)?.bytes)
}

/// Returns the records from the offset `from` on. A record that cannot be read is skipped with a
/// warning, because it must not take all other schemas with it.
pub(crate) fn decode(from: Offset, batches: Vec<Bytes>) -> Result<Chunk<Record>, RecordError> {
    let mut chunk = Chunk { batches: Vec::new(), end: from };
    let mut scratch = Vec::new();
    let mut unreadable = Vec::new();
    for batch in batches.into_iter().flat_map(BatchIter::new) {
        let batch = batch?;
        batch.for_each_record(&mut scratch, |record| {
            if record.offset < from || batch.header.is_control() {
                return;
            }
            match codec::decode(record.offset, record.key.unwrap_or_default(), record.value) {
                Ok(decoded) => chunk.add(record.offset, decoded),
                Err(why) => unreadable.push((record.offset, why)),
            }
        })?;
        chunk.end = chunk.end.max(Offset(batch.end_offset()));
    }
    if let Some((offset, why)) = unreadable.first() {
        let count = unreadable.len();
        tracing::warn!(count, %offset, why, "the schema registry skips records of {SCHEMAS_TOPIC} that it cannot read");
    }
    Ok(chunk)
}
