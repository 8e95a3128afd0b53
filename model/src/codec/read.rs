//! Reads Kafka's primitive types.

use std::collections::BTreeSet;

/// Why bytes cannot be decoded.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Malformed {
    #[error("the record ends within a field")]
    Short,
    #[error("a name is not UTF-8")]
    Text,
    #[error("the value has version {0}, which is unknown")]
    Version(i16),
    #[error("a transaction is in state {0}, which is unknown")]
    Phase(i8),
}

/// The remaining bytes of a key or a value.
pub(crate) struct Reader<'a>(pub &'a [u8]);

impl<'a> Reader<'a> {
    fn take(&mut self, count: usize) -> Result<&'a [u8], Malformed> {
        let (taken, rest) = self.0.split_at_checked(count).ok_or(Malformed::Short)?;
        self.0 = rest;
        Ok(taken)
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], Malformed> {
        let (taken, rest) = self.0.split_first_chunk().ok_or(Malformed::Short)?;
        self.0 = rest;
        Ok(*taken)
    }

    pub(crate) fn i16(&mut self) -> Result<i16, Malformed> {
        self.array().map(i16::from_be_bytes)
    }

    pub(crate) fn i32(&mut self) -> Result<i32, Malformed> {
        self.array().map(i32::from_be_bytes)
    }

    pub(crate) fn i8(&mut self) -> Result<i8, Malformed> {
        self.array().map(i8::from_be_bytes)
    }

    pub(crate) fn u128(&mut self) -> Result<u128, Malformed> {
        self.array().map(u128::from_be_bytes)
    }

    pub(crate) fn i64(&mut self) -> Result<i64, Malformed> {
        self.array().map(i64::from_be_bytes)
    }

    /// Bits above the lowest 32 are dropped, as in Java.
    fn varint(&mut self) -> Result<u32, Malformed> {
        let value = kraft_varint::take_unsigned(&mut self.0).map_err(|_| Malformed::Short)?;
        Ok(value as u32)
    }

    /// `None` if the text is null.
    pub(crate) fn nullable_text(&mut self) -> Result<Option<String>, Malformed> {
        let length = self.i16()?;
        self.text_of(usize::try_from(length).ok())
    }

    pub(crate) fn text(&mut self) -> Result<String, Malformed> {
        self.nullable_text().map(Option::unwrap_or_default)
    }

    /// A string in the flexible encoding.
    pub(crate) fn compact_text(&mut self) -> Result<Option<String>, Malformed> {
        let length = self.compact_length()?;
        self.text_of(length)
    }

    fn text_of(&mut self, length: Option<usize>) -> Result<Option<String>, Malformed> {
        let Some(length) = length else { return Ok(None) };
        let text = std::str::from_utf8(self.take(length)?).map_err(|_| Malformed::Text)?;
        Ok(Some(text.to_owned()))
    }

    pub(crate) fn bytes(&mut self) -> Result<Vec<u8>, Malformed> {
        let length = usize::try_from(self.i32()?).unwrap_or_default();
        self.take(length).map(<[u8]>::to_vec)
    }

    pub(crate) fn compact_bytes(&mut self) -> Result<Vec<u8>, Malformed> {
        let length = self.compact_length()?.unwrap_or_default();
        self.take(length).map(<[u8]>::to_vec)
    }

    pub(crate) fn compact_texts(&mut self) -> Result<BTreeSet<String>, Malformed> {
        let texts = 0..self.compact_length()?.unwrap_or_default();
        texts.map(|_| Ok(self.compact_text()?.unwrap_or_default())).collect()
    }

    pub(crate) fn compact_numbers(&mut self) -> Result<Vec<i32>, Malformed> {
        (0..self.compact_length()?.unwrap_or_default()).map(|_| self.i32()).collect()
    }

    pub(crate) fn list<T, L: FromIterator<T>>(
        &mut self,
        each: impl Fn(&mut Self) -> Result<T, Malformed>,
    ) -> Result<L, Malformed> {
        (0..self.compact_length()?.unwrap_or_default()).map(|_| each(self)).collect()
    }

    /// One more than the length; 0 means null.
    pub(crate) fn compact_length(&mut self) -> Result<Option<usize>, Malformed> {
        Ok(self.varint()?.checked_sub(1).map(|length| length as usize))
    }

    /// Reads the tagged fields at the end of a flexible struct. Returns the one with this number.
    pub(crate) fn tag(&mut self, wanted: u32) -> Result<Option<&'a [u8]>, Malformed> {
        let mut found = None;
        for _ in 0..self.varint()? {
            let (tag, length) = (self.varint()?, self.varint()?);
            let field = self.take(length as usize)?;
            if tag == wanted {
                found = Some(field);
            }
        }
        Ok(found)
    }

    /// Skips the tagged fields at the end of a flexible struct.
    pub(crate) fn skip_tags(&mut self) -> Result<(), Malformed> {
        self.tag(u32::MAX).map(drop)
    }
}
