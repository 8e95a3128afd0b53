//! The schemas of requests, and a walk over a request's bytes that allocates no memory.
//!
//! The codec allocates memory for as many elements as an array declares, and checks only that as
//! many bytes are left: a hundred bytes of struct for each byte. So every body is walked first. The
//! walk visits each element that the codec will visit. It rejects a frame that declares more
//! elements than it contains before memory is allocated for them, and counts the elements against
//! [`kraft_base::limits::REQUEST_ITEMS`].

use kraft_base::limits::REQUEST_ITEMS;

/// The bytes of a string. The flexible encoding could carry more, but responses of older versions and the records of
/// coordinators cannot repeat such a string. Kafka has the same limit.
pub(crate) const LONGEST_STRING: usize = i16::MAX as usize;

/// The body of a request: its fields in order, and the first version with the flexible encoding
/// (compact lengths, tagged fields).
#[derive(Clone, Copy, Debug)]
pub struct Schema {
    /// Kafka's name of the API.
    pub name: &'static str,
    pub flexible_from: i16,
    pub fields: &'static [Field],
}

/// A field that exists from version `from` to version `to`.
#[derive(Clone, Copy, Debug)]
pub struct Field {
    pub kind: FieldKind,
    from: i16,
    to: i16,
}

#[derive(Clone, Copy, Debug)]
pub enum FieldKind {
    /// A fixed number of bytes.
    Fixed(usize),
    /// A string, nullable or not.
    Text,
    /// A byte string, nullable or not.
    Bytes,
    /// An array, nullable or not, of values other than structs.
    Values(&'static Field),
    /// An array, nullable or not, of structs.
    Structs(&'static [Field]),
    /// A nullable struct, which begins with a negative byte if it is null.
    Optional(&'static [Field]),
}

pub(crate) const fn request(
    name: &'static str,
    flexible_from: i16,
    fields: &'static [Field],
) -> Schema {
    Schema { name, flexible_from, fields }
}

pub(crate) const fn never_flexible(name: &'static str, fields: &'static [Field]) -> Schema {
    request(name, i16::MAX, fields)
}

const fn field(kind: FieldKind) -> Field {
    Field { kind, from: 0, to: i16::MAX }
}

pub(crate) const BOOL: Field = field(FieldKind::Fixed(1));
pub(crate) const INT8: Field = field(FieldKind::Fixed(1));
pub(crate) const INT16: Field = field(FieldKind::Fixed(2));
pub(crate) const INT32: Field = field(FieldKind::Fixed(4));
pub(crate) const INT64: Field = field(FieldKind::Fixed(8));
pub(crate) const UUID: Field = field(FieldKind::Fixed(16));
pub(crate) const TEXT: Field = field(FieldKind::Text);
pub(crate) const BYTES: Field = field(FieldKind::Bytes);

pub(crate) const fn values(of: &'static Field) -> Field {
    field(FieldKind::Values(of))
}

pub(crate) const fn structs(fields: &'static [Field]) -> Field {
    field(FieldKind::Structs(fields))
}

pub(crate) const fn optional(fields: &'static [Field]) -> Field {
    field(FieldKind::Optional(fields))
}

impl Field {
    pub(crate) fn is_in(&self, version: i16) -> bool {
        (self.from..=self.to).contains(&version)
    }

    /// From this version on.
    pub const fn since(self, version: i16) -> Field {
        Field { from: version, ..self }
    }

    /// Up to and including this version.
    pub(crate) const fn until(self, version: i16) -> Field {
        Field { to: version, ..self }
    }
}

/// Why a body does not match the schema of its API and version.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum SchemaError {
    #[error("the request is {missing} bytes too short")]
    Short { missing: usize },
    #[error("the length {0} is invalid")]
    Length(i64),
    #[error("an array declares {declared} elements, but only {left} bytes follow")]
    Array { declared: usize, left: usize },
    #[error("the request has more than {REQUEST_ITEMS} elements")]
    Items,
    #[error("a variable-length number is too long")]
    Varint,
}

/// A position in a request's bytes, and the number of elements before it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Walk<'a> {
    left: &'a [u8],
    items: usize,
    flexible: bool,
    version: i16,
}

impl<'a> Walk<'a> {
    pub(crate) fn new(bytes: &'a [u8], version: i16, flexible: bool) -> Walk<'a> {
        Walk { left: bytes, items: 0, flexible, version }
    }

    /// Array elements and tagged fields so far.
    pub(crate) fn items(&self) -> usize {
        self.items
    }

    /// The bytes after the position.
    pub(crate) fn left(&self) -> &'a [u8] {
        self.left
    }

    /// Walks over one struct: its fields, then its tagged fields.
    pub(crate) fn fields(&mut self, fields: &[Field]) -> Result<(), SchemaError> {
        for field in fields {
            if field.is_in(self.version) {
                self.field(field.kind)?;
            }
        }
        if self.flexible { self.tagged() } else { Ok(()) }
    }

    fn field(&mut self, kind: FieldKind) -> Result<(), SchemaError> {
        match kind {
            FieldKind::Fixed(size) => self.skip(size),
            FieldKind::Text => {
                let length = if self.flexible { self.compact()? } else { self.i16()? };
                match length.unwrap_or(0) {
                    length @ ..=LONGEST_STRING => self.skip(length),
                    length => Err(SchemaError::Length(length as i64)),
                }
            }
            FieldKind::Bytes => {
                let length = self.length()?;
                self.skip(length.unwrap_or(0))
            }
            FieldKind::Values(of) => self.elements(|walk| walk.field(of.kind)),
            FieldKind::Structs(fields) => self.elements(|walk| walk.fields(fields)),
            FieldKind::Optional(fields) => match self.byte()? as i8 {
                0.. => self.fields(fields),
                _ => Ok(()),
            },
        }
    }

    fn elements(
        &mut self,
        mut each: impl FnMut(&mut Self) -> Result<(), SchemaError>,
    ) -> Result<(), SchemaError> {
        let declared = self.length()?.unwrap_or(0);
        if declared > self.left.len() {
            return Err(SchemaError::Array { declared, left: self.left.len() });
        }
        self.count(declared)?;
        (0..declared).try_for_each(|_| each(self))
    }

    fn tagged(&mut self) -> Result<(), SchemaError> {
        let declared = self.varint()? as usize;
        if declared > self.left.len() {
            return Err(SchemaError::Array { declared, left: self.left.len() });
        }
        self.count(declared)?;
        for _ in 0..declared {
            self.varint()?;
            let size = self.varint()?;
            self.skip(size as usize)?;
        }
        Ok(())
    }

    fn count(&mut self, more: usize) -> Result<(), SchemaError> {
        self.items += more;
        if self.items > REQUEST_ITEMS { Err(SchemaError::Items) } else { Ok(()) }
    }

    fn skip(&mut self, size: usize) -> Result<(), SchemaError> {
        match self.left.split_at_checked(size) {
            Some((_, left)) => {
                self.left = left;
                Ok(())
            }
            None => Err(SchemaError::Short { missing: size - self.left.len() }),
        }
    }

    fn byte(&mut self) -> Result<u8, SchemaError> {
        let (&byte, left) = self.left.split_first().ok_or(SchemaError::Short { missing: 1 })?;
        self.left = left;
        Ok(byte)
    }

    fn i16(&mut self) -> Result<Option<usize>, SchemaError> {
        let value = i16::from_be_bytes([self.byte()?, self.byte()?]);
        length(i64::from(value))
    }

    /// The length of a byte string or an array.
    fn length(&mut self) -> Result<Option<usize>, SchemaError> {
        if self.flexible {
            return self.compact();
        }
        let value = i32::from_be_bytes([self.byte()?, self.byte()?, self.byte()?, self.byte()?]);
        length(i64::from(value))
    }

    /// A compact length: one more than the length, 0 for null.
    fn compact(&mut self) -> Result<Option<usize>, SchemaError> {
        let raw = self.varint()?;
        if raw > i32::MAX as u32 {
            return Err(SchemaError::Length(i64::from(raw)));
        }
        length(i64::from(raw) - 1)
    }

    fn varint(&mut self) -> Result<u32, SchemaError> {
        match kraft_varint::read_unsigned(|| self.byte().ok()) {
            Ok(value) => u32::try_from(value).map_err(|_| SchemaError::Varint),
            Err(kraft_varint::Malformed::TooLong) => Err(SchemaError::Varint),
            Err(kraft_varint::Malformed::Truncated) => Err(SchemaError::Short { missing: 1 }),
        }
    }
}

fn length(value: i64) -> Result<Option<usize>, SchemaError> {
    match value {
        -1 => Ok(None),
        0.. => Ok(Some(value as usize)),
        _ => Err(SchemaError::Length(value)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NAMES: &[Field] = &[structs(&[TEXT, values(&INT32)]), BOOL.since(2)];

    fn walk(bytes: &[u8], version: i16, flexible: bool) -> Result<usize, SchemaError> {
        let mut walk = Walk::new(bytes, version, flexible);
        walk.fields(NAMES)?;
        Ok(walk.items())
    }

    #[test]
    fn a_whole_body_is_walked_to_its_end_and_its_elements_are_counted() {
        assert_eq!(walk(&[0, 0, 0, 1, 0, 1, b'x', 0, 0, 0, 1, 0, 0, 0, 9], 1, false), Ok(2));
        assert_eq!(walk(&[2, 2, b'x', 2, 0, 0, 0, 9, 0, 1, 0], 2, true), Ok(2));
    }

    #[test]
    fn an_array_that_declares_more_elements_than_bytes_is_refused() {
        let declared = i32::MAX as usize;
        let lying = [0x7f, 0xff, 0xff, 0xff];
        assert_eq!(walk(&lying, 1, false), Err(SchemaError::Array { declared, left: 0 }));
        let mut many = vec![0, 0, 4, 0];
        many.resize(4 + 1024, 0);
        assert!(matches!(walk(&many, 1, false), Err(SchemaError::Short { .. })));
    }

    #[test]
    fn more_elements_than_the_limit_are_refused() {
        let mut many = Vec::from((REQUEST_ITEMS as u32 + 1).to_be_bytes());
        many.resize(4 + 6 * (REQUEST_ITEMS + 1), 0);
        assert_eq!(walk(&many, 1, false), Err(SchemaError::Items));
    }

    #[test]
    fn a_string_that_older_versions_cannot_repeat_is_refused() {
        let body = |varint: &[u8], length| [&[2], varint, &vec![b'x'; length], &[1, 0, 0]].concat();
        assert_eq!(walk(&body(&[0x80, 0x80, 2], 32_767), 1, true), Ok(1));
        let longer = body(&[0x81, 0x80, 2], 32_768);
        assert_eq!(walk(&longer, 1, true), Err(SchemaError::Length(32_768)));
    }

    #[test]
    fn a_number_that_never_ends_and_a_negative_length_are_refused() {
        assert_eq!(walk(&[0xff; 9], 1, true), Err(SchemaError::Varint));
        assert_eq!(walk(&[0xff, 0xff, 0xff, 0xfe], 1, false), Err(SchemaError::Length(-2)));
    }
}
