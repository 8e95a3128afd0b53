//! How a key or a value names its schema: before its payload, or in a header.

use std::fmt;

pub const KEY_HEADER: &[u8] = b"__key_schema_id";
pub const VALUE_HEADER: &[u8] = b"__value_schema_id";

#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, serde::Serialize, serde::Deserialize,
)]
pub enum SchemaId {
    Number(i32),
    Guid(u128),
}

/// A key or a value with the id of its schema.
#[derive(Clone, Copy, Debug)]
pub struct Framed<'a> {
    pub id: SchemaId,
    /// What follows the id in the header. Without a header, the indexes of Protobuf's message begin the payload.
    pub of_header: Option<&'a [u8]>,
    pub payload: &'a [u8],
}

impl<'a> Framed<'a> {
    /// Those of a record's key and value.
    pub fn of_record(
        parts: [Option<&'a [u8]>; 2],
        headers: impl Iterator<Item = (&'a [u8], Option<&'a [u8]>)>,
    ) -> [Option<Framed<'a>>; 2] {
        let mut ids = [None; 2];
        for (name, value) in headers {
            if let Some(part) = [KEY_HEADER, VALUE_HEADER].iter().position(|it| *it == name) {
                ids[part] = value;
            }
        }
        [0, 1].map(|part| Framed::of(parts[part]?, ids[part]))
    }

    /// `None` if it names no schema. `header` is the last one with the name for this part of the record.
    pub fn of(bytes: &'a [u8], header: Option<&'a [u8]>) -> Option<Framed<'a>> {
        match header.and_then(split) {
            Some((id, rest)) => Some(Framed { id, of_header: Some(rest), payload: bytes }),
            None => split(bytes).filter(|_| bytes[0] == 0).map(|(id, payload)| Framed {
                id,
                of_header: None,
                payload,
            }),
        }
    }
}

fn split(bytes: &[u8]) -> Option<(SchemaId, &[u8])> {
    match bytes.split_first()? {
        // No registry gives out 0, with which most numbers of eight bytes begin.
        (0, rest) => rest
            .split_first_chunk()
            .map(|(id, rest)| (i32::from_be_bytes(*id), rest))
            .filter(|it| it.0 > 0)
            .map(|it| (SchemaId::Number(it.0), it.1)),
        (1, rest) => rest
            .split_first_chunk()
            .map(|(id, rest)| (SchemaId::Guid(u128::from_be_bytes(*id)), rest)),
        _ => None,
    }
}

/// Puts the id before what [`Schema::encode`](crate::Schema::encode) has returned.
pub fn framed(id: i32, encoded: &[u8]) -> Vec<u8> {
    [&[0][..], &id.to_be_bytes(), encoded].concat()
}

impl fmt::Display for SchemaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SchemaId::Number(id) => write!(f, "{id}"),
            SchemaId::Guid(id) => f.write_str(&uuid_text(*id)),
        }
    }
}

pub(crate) fn uuid_text(id: u128) -> String {
    let digits = format!("{id:032x}");
    [0..8, 8..12, 12..16, 16..20, 20..32].map(|it| &digits[it]).join("-")
}
