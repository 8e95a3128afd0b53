//! A JSON object as a record: kraft's own form, or by way of `dumps` that of another tool.

use super::dumps::{self, Tool};
use super::fields::{Fields, bytes, headers, optional};
use super::record::{self, FileRecord, Header, Purpose, from_hex};
use super::remarks::Remarks;

/// These say where a record was read.
const PLACE: [&str; 3] = ["topic", "partition", "offset"];

/// The error says why the object is no record.
pub(super) fn record(
    line: usize,
    text: &[u8],
    purpose: Purpose,
    remarks: &Remarks,
) -> Result<FileRecord, String> {
    let text = match record::utf8(text) {
        Ok(text) => text,
        Err(why) => {
            return dumps::with_raw_bytes(text, purpose, remarks)
                .map(|it| FileRecord { line, ..it })
                .ok_or(why);
        }
    };
    let mut fields = Fields::of_record(text, line)?;
    let mut record = match Tool::of(&fields) {
        Some(tool) => tool.record(&mut fields, purpose, remarks)?,
        None => own(&mut fields, purpose)?,
    };
    if purpose == Purpose::CrashTest {
        record.is_aborted = optional(fields.take("aborted"), record::is_aborted)?.unwrap_or(false);
    }
    fields.names().filter(|it| !PLACE.contains(it)).for_each(|name| remarks.ignore("field", name));
    Ok(FileRecord { line, ..record })
}

/// As `kraft consume --output json` prints it. A field that ends in `_hex` takes the place of the one for text.
fn own(fields: &mut Fields<'_>, purpose: Purpose) -> Result<FileRecord, String> {
    let mut data = |name, hex_name| -> Result<_, String> {
        let (text, hex) =
            (fields.take(name), optional(fields.take(hex_name), |it| from_hex(it.as_bytes()))?);
        hex.map(|it| Ok(Some(it))).or(text.map(bytes)).transpose()
    };
    let key = data("key", "key_hex")?.flatten();
    let Some(value) = data("value", "value_hex")? else {
        let names = Vec::from_iter(fields.names().take(5)).join(", ");
        let others = if names.is_empty() { names } else { format!(", but {names}") };
        return Err(format!("it has no \"value\" (null deletes the key){others}"));
    };
    let (text, hex) =
        (fields.take("headers"), fields.take("headers_hex").filter(|it| it.get() != "null"));
    let unhex =
        |(name, value): Header| Ok((from_hex(&name)?, value.as_deref().map(from_hex).transpose()?));
    Ok(FileRecord {
        key,
        value,
        headers: match hex {
            Some(_) => {
                headers(hex, &bytes)?.into_iter().map(unhex).collect::<Result<_, String>>()?
            }
            None => headers(text, &bytes)?,
        },
        timestamp_ms: optional(fields.take("timestamp_ms"), record::milliseconds)?,
        partition: optional(
            fields.take("partition").filter(|_| purpose != Purpose::Produce),
            record::partition,
        )?,
        ..FileRecord::default()
    })
}
