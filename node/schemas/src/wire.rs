//! Confluent's wire format, by which the key or the value of a record names its schema.
//!
//! ```text
//!   before the payload   0, id (4 bytes), [message indexes], payload
//!   in a header          0, id (4 bytes), [message indexes]
//!                   or   1, GUID (16 bytes), [message indexes]
//! ```
//!
//! Only Protobuf has message indexes. They say which message of the schema the payload is.

use std::fmt;

/// The header that names the schema of a record's key.
pub const KEY_HEADER: &[u8] = b"__key_schema_id";
/// The header that names the schema of a record's value.
pub const VALUE_HEADER: &[u8] = b"__value_schema_id";

/// The magic byte before an id of four bytes.
const MAGIC_NUMBER: u8 = 0;
/// The magic byte before a GUID.
const MAGIC_GUID: u8 = 1;

#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, serde::Serialize, serde::Deserialize,
)]
pub enum SchemaId {
    /// The id that a registry has given out. It is unique within a context.
    Number(i32),
    /// A hash of the schema, which is the same in all contexts.
    Guid(u128),
}

/// A key or a value with the id of its schema.
#[derive(Clone, Copy, Debug)]
pub struct Framed<'a> {
    pub id: SchemaId,
    /// The bytes that follow the id in the header, which are Protobuf's message indexes. Without a
    /// header the payload begins with them.
    pub of_header: Option<&'a [u8]>,
    pub payload: &'a [u8],
}

impl<'a> Framed<'a> {
    /// Finds the schemas of a record. `parts` and the result have the key first, and then the value.
    pub fn of_record(
        parts: [Option<&'a [u8]>; 2],
        headers: impl Iterator<Item = (&'a [u8], Option<&'a [u8]>)>,
    ) -> [Option<Framed<'a>>; 2] {
        let mut key_header = None;
        let mut value_header = None;
        for (name, content) in headers {
            match name {
                KEY_HEADER => key_header = content,
                VALUE_HEADER => value_header = content,
                _ => {}
            }
        }
        let [key, value] = parts;
        [
            key.and_then(|key| Framed::of(key, key_header)),
            value.and_then(|value| Framed::of(value, value_header)),
        ]
    }

    /// Finds the schema of a key or a value, if it names one. `header` is the content of the last
    /// header for this part of the record, and comes first if it is valid.
    pub fn of(bytes: &'a [u8], header: Option<&'a [u8]>) -> Option<Framed<'a>> {
        if let Some((id, indexes)) = header.and_then(split_id) {
            return Some(Framed { id, of_header: Some(indexes), payload: bytes });
        }
        match split_id(bytes)? {
            (id @ SchemaId::Number(_), payload) => Some(Framed { id, of_header: None, payload }),
            // Only a header can have a GUID.
            (SchemaId::Guid(_), _) => None,
        }
    }
}

/// Reads the magic byte and the id, and also returns the bytes behind them.
fn split_id(bytes: &[u8]) -> Option<(SchemaId, &[u8])> {
    let (magic, rest) = bytes.split_first()?;
    match *magic {
        MAGIC_NUMBER => {
            let (number, rest) = rest.split_first_chunk()?;
            let number = i32::from_be_bytes(*number);
            // No registry gives out 0, with which most plain numbers of eight bytes begin.
            if number > 0 { Some((SchemaId::Number(number), rest)) } else { None }
        }
        MAGIC_GUID => {
            let (guid, rest) = rest.split_first_chunk()?;
            Some((SchemaId::Guid(u128::from_be_bytes(*guid)), rest))
        }
        _ => None,
    }
}

/// Puts the id before what [`Schema::encode`](crate::Schema::encode) has returned.
pub fn framed(id: i32, encoded: &[u8]) -> Vec<u8> {
    [&[MAGIC_NUMBER][..], &id.to_be_bytes(), encoded].concat()
}

impl fmt::Display for SchemaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SchemaId::Number(id) => write!(f, "{id}"),
            SchemaId::Guid(id) => f.write_str(&uuid_text(*id)),
        }
    }
}

/// Prints a UUID as five groups of hexadecimal digits.
pub(crate) fn uuid_text(id: u128) -> String {
    let digits = format!("{id:032x}");
    [0..8, 8..12, 12..16, 16..20, 20..32].map(|group| &digits[group]).join("-")
}
