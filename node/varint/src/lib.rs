//! Reads and writes variable-length integers: seven bits in each byte, the lowest first, and the high bit set in all
//! bytes but the last.
//!
//! The flexible versions of Kafka's protocol (KIP-482) have *unsigned* ones, for lengths and tags. The fields of records
//! and Avro's integers are *signed*, by the zigzag mapping of 0, -1, 1, -2 to 0, 1, 2, 3.

use bytes::BufMut;

/// A number of 32 bits has at most so many bytes. Java's clients read no more.
const INT_BYTES: usize = 5;
/// A number of 64 bits has at most so many bytes.
const LONG_BYTES: usize = 10;

/// Why bytes are no varint.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Malformed {
    /// The input ends within the number.
    Truncated,
    /// The number has more bytes than its type allows.
    TooLong,
}

/// Reads an unsigned varint of at most five bytes from any source. These can hold 35 bits, so the caller checks the range.
pub fn read_unsigned(next_byte: impl FnMut() -> Option<u8>) -> Result<u64, Malformed> {
    read(INT_BYTES, next_byte)
}

/// Removes an unsigned varint of at most five bytes from the front of `bytes`.
pub fn take_unsigned(bytes: &mut &[u8]) -> Result<u64, Malformed> {
    take_up_to(bytes, INT_BYTES)
}

/// Removes a signed varint of at most five bytes from the front of `bytes`.
#[inline]
pub fn take_int(bytes: &mut &[u8]) -> Option<i64> {
    take_signed(bytes, INT_BYTES)
}

/// Removes a signed varint of at most ten bytes from the front of `bytes`.
#[inline]
pub fn take(bytes: &mut &[u8]) -> Option<i64> {
    take_signed(bytes, LONG_BYTES)
}

/// Appends an unsigned varint.
#[inline]
pub fn put_unsigned(out: &mut impl BufMut, mut value: u64) {
    while value >= 0x80 {
        out.put_u8(value as u8 | 0x80);
        value >>= 7;
    }
    out.put_u8(value as u8);
}

/// Appends a signed varint.
#[inline]
pub fn put(out: &mut impl BufMut, value: i64) {
    put_unsigned(out, zigzag(value));
}

/// Returns the number of bytes that [`put`] appends.
#[inline]
pub fn size(value: i64) -> usize {
    let bits = 64 - zigzag(value).leading_zeros() as usize;
    bits.max(1).div_ceil(7)
}

#[inline]
fn take_signed(bytes: &mut &[u8], most_bytes: usize) -> Option<i64> {
    // A broker reads several for each record, and nearly all have one or two bytes.
    let raw = match **bytes {
        [low, ref rest @ ..] if low < 0x80 => {
            *bytes = rest;
            u64::from(low)
        }
        [low, high, ref rest @ ..] if high < 0x80 => {
            *bytes = rest;
            u64::from(low & 0x7f) | u64::from(high) << 7
        }
        _ => take_up_to(bytes, most_bytes).ok()?,
    };
    Some(unzigzag(raw))
}

/// After an error, `bytes` are as before.
fn take_up_to(bytes: &mut &[u8], most_bytes: usize) -> Result<u64, Malformed> {
    let mut rest = bytes.iter();
    let value = read(most_bytes, || rest.next().copied())?;
    *bytes = rest.as_slice();
    Ok(value)
}

fn read(most_bytes: usize, mut next_byte: impl FnMut() -> Option<u8>) -> Result<u64, Malformed> {
    let mut value = 0;
    for index in 0..most_bytes {
        let byte = next_byte().ok_or(Malformed::Truncated)?;
        value |= u64::from(byte & 0x7f) << (7 * index);
        if byte < 0x80 {
            return Ok(value);
        }
    }
    Err(Malformed::TooLong)
}

#[inline]
fn zigzag(value: i64) -> u64 {
    ((value << 1) ^ (value >> 63)) as u64
}

#[inline]
fn unzigzag(raw: u64) -> i64 {
    (raw >> 1) as i64 ^ -((raw & 1) as i64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_varint_is_read_back_and_has_the_predicted_size() {
        for value in [0, -1, 1, 63, 64, -64, -65, 8_191, 8_192, i64::MAX, i64::MIN] {
            let mut out = Vec::new();
            put(&mut out, value);
            assert_eq!(out.len(), size(value), "{value}");
            let mut rest = &out[..];
            assert_eq!(take(&mut rest), Some(value));
            assert!(rest.is_empty());
        }
    }

    #[test]
    fn a_varint_without_end_is_refused() {
        assert_eq!(take(&mut &[0x80u8; 11][..]), None);
        assert_eq!(take(&mut &[0x80u8][..]), None);
        assert_eq!(take(&mut &[0x80, 0x80, 0x80, 0x80, 0x80, 0][..]), Some(0));
        assert_eq!(take_int(&mut &[0x80, 0x80, 0x80, 0x80, 0x80, 0][..]), None);
    }

    #[test]
    fn an_unsigned_varint_says_why_it_is_malformed() {
        assert_eq!(take_unsigned(&mut &[0xac, 0x02][..]), Ok(300));
        assert_eq!(take_unsigned(&mut &[0xff; 4][..]), Err(Malformed::Truncated));
        assert_eq!(take_unsigned(&mut &[0xff; 6][..]), Err(Malformed::TooLong));
    }
}
