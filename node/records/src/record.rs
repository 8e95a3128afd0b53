//! A single record, and how it is encoded in a batch.
//!
//! ```text
//! record: length varint | attributes i8 | timestampDelta varint | offsetDelta varint
//!         | key (length varint, -1 none) | value (likewise) | header count varint | headers
//! ```

use kraft_model::Offset;
use kraft_varint as varint;

use super::batch::RecordBatch;

/// A record, borrowed from its batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Record<'a> {
    pub offset: Offset,
    /// Since the Unix epoch; -1 if the producer has set none.
    pub timestamp_ms: i64,
    pub key: Option<&'a [u8]>,
    pub value: Option<&'a [u8]>,
    headers: Headers<'a>,
}

/// A record's headers, not parsed yet.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Headers<'a> {
    count: i64,
    bytes: &'a [u8],
}

/// A record's fields as encoded. Timestamp and offset are relative to those of the batch.
pub(super) struct Fields<'a> {
    timestamp_delta: i64,
    offset_delta: i64,
    key: Option<&'a [u8]>,
    value: Option<&'a [u8]>,
    headers: Headers<'a>,
}

impl RecordBatch {
    /// A record of this batch. `None` if its offset is outside.
    #[inline]
    pub(super) fn record<'a>(&self, fields: &Fields<'a>) -> Option<Record<'a>> {
        let Fields { timestamp_delta, offset_delta, key, value, headers } = *fields;
        if !(0..=i64::from(self.last_offset_delta)).contains(&offset_delta) {
            return None;
        }
        let timestamp_ms = if self.has_append_time() {
            self.max_timestamp
        } else {
            self.base_timestamp.wrapping_add(timestamp_delta)
        };
        Some(Record { offset: self.base.plus(offset_delta), timestamp_ms, key, value, headers })
    }
}

impl<'a> Fields<'a> {
    /// Parses the bytes of a record after its length.
    #[inline]
    pub(super) fn of(body: &'a [u8]) -> Option<Fields<'a>> {
        let (_attributes, mut rest) = body.split_first()?;
        let timestamp_delta = varint::take(&mut rest)?;
        let offset_delta = varint::take_int(&mut rest)?;
        let key = take_field(&mut rest)?;
        let value = take_field(&mut rest)?;
        let count = varint::take_int(&mut rest)?;
        let headers = Headers { count, bytes: rest };
        Some(Fields { timestamp_delta, offset_delta, key, value, headers })
    }
}

impl<'a> Record<'a> {
    /// Whether the headers are valid: as many as declared, each with a key, and nothing after them.
    #[inline]
    pub(crate) fn headers_fit(&self) -> bool {
        let Headers { count, bytes } = self.headers;
        if count == 0 {
            return bytes.is_empty();
        }
        // Each header takes at least two bytes.
        let is_possible = (0..=bytes.len() as i64 / 2).contains(&count);
        is_possible && self.headers.skip().is_some_and(<[u8]>::is_empty)
    }

    /// The record's headers in order, up to the first malformed one.
    pub fn headers(&self) -> impl Iterator<Item = (&'a [u8], Option<&'a [u8]>)> {
        let mut rest = self.headers.bytes;
        (0..self.headers.count).map_while(move |_| {
            let key = take_field(&mut rest)??;
            Some((key, take_field(&mut rest)?))
        })
    }
}

impl<'a> Headers<'a> {
    /// The bytes after the headers.
    fn skip(self) -> Option<&'a [u8]> {
        let mut rest = self.bytes;
        for _ in 0..self.count {
            take_field(&mut rest)??;
            take_field(&mut rest)?;
        }
        Some(rest)
    }
}

/// A length, and as many bytes; -1 means null. The outer `None` means malformed.
#[inline]
fn take_field<'a>(rest: &mut &'a [u8]) -> Option<Option<&'a [u8]>> {
    let length = varint::take_int(rest)?;
    if length == -1 {
        return Some(None);
    }
    let (field, after) = rest.split_at_checked(usize::try_from(length).ok()?)?;
    *rest = after;
    Some(Some(field))
}

/// Removes a record from the front of `rest`, and returns its bytes after the length.
pub(super) fn take_body<'a>(rest: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = usize::try_from(varint::take_int(rest)?).ok()?;
    let (body, after) = rest.split_at_checked(length)?;
    *rest = after;
    Some(body)
}
