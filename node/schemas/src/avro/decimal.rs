//! Converts Avro's decimals between their digits and their bytes.
//!
//! The bytes are the *unscaled* integer in two's complement, with the highest byte first: at a scale
//! of 2, `1.28` is 128. It can be longer than any integer of Rust, so it is converted digit by digit.

/// A decimal of more bytes is shown as bytes, because the conversion takes quadratic time.
pub(super) const MAX_BYTES: usize = 512;
/// So many digits always fit into [`MAX_BYTES`].
pub(super) const MAX_PRECISION: usize = 2 * MAX_BYTES;

pub(super) fn to_text(bytes: &[u8], scale: usize) -> String {
    let mut magnitude = bytes.to_vec();
    if is_negative(bytes) {
        negate(&mut magnitude);
    }
    let mut digits = change_base(&magnitude, 256, 10);
    // At least one digit comes before the point.
    digits.resize(digits.len().max(scale + 1), 0);
    let mut text = String::from_iter(digits.iter().rev().map(|digit| char::from(b'0' + digit)));
    if scale > 0 {
        text.insert(text.len() - scale, '.');
    }
    if is_negative(bytes) { format!("-{text}") } else { text }
}

/// Returns the fewest bytes for a number such as `-1.5` or `15e-1`. A number that would have to be
/// rounded, or has too many digits, is refused.
pub(super) fn to_bytes(text: &str, precision: usize, scale: usize) -> Option<Vec<u8>> {
    let digits = unscaled_digits(text.strip_prefix('-').unwrap_or(text), scale)?;
    if digits.len() > precision {
        return None;
    }
    let mut bytes = change_base(&digits, 10, 256);
    // This byte makes room for the sign. It goes again if the next one has the same sign.
    bytes.push(0);
    bytes.reverse();
    if text.starts_with('-') {
        negate(&mut bytes);
    }
    if matches!(bytes[..], [0, 0..0x80, ..] | [0xff, 0x80..=0xff, ..]) {
        bytes.remove(0);
    }
    Some(bytes)
}

/// Extends the sign of a decimal to the size of its `fixed`, unless it is longer than that.
pub(super) fn padded(bytes: &[u8], size: usize) -> Option<Vec<u8>> {
    let sign = if is_negative(bytes) { 0xff } else { 0 };
    let mut padded = vec![sign; size.checked_sub(bytes.len())?];
    padded.extend(bytes);
    Some(padded)
}

/// The digits of `unsigned` × 10^`scale` from the highest on, if that is an integer. Zero has none.
fn unscaled_digits(unsigned: &str, scale: usize) -> Option<Vec<u8>> {
    let (mantissa, exponent) = unsigned.split_once(['e', 'E']).unwrap_or((unsigned, "0"));
    let exponent: i16 = exponent.parse().ok()?;
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let written = format!("{whole}{fraction}");
    if written.is_empty() || !written.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let before_zeros = written.trim_end_matches('0');
    let significant = before_zeros.trim_start_matches('0');
    if significant.is_empty() {
        return Some(Vec::new());
    }
    let point_position = whole.len() as i64 + i64::from(exponent) + scale as i64;
    let trailing_zeros = usize::try_from(point_position - before_zeros.len() as i64).ok()?;
    let mut digits = Vec::from_iter(significant.bytes().map(|digit| digit - b'0'));
    digits.resize(digits.len() + trailing_zeros, 0);
    Some(digits)
}

fn is_negative(bytes: &[u8]) -> bool {
    bytes.first().is_some_and(|highest| *highest >= 0x80)
}

/// Inverts all bits, and adds one.
fn negate(bytes: &mut [u8]) {
    let mut carries = true;
    for byte in bytes.iter_mut().rev() {
        (*byte, carries) = (!*byte).overflowing_add(carries.into());
    }
}

/// Converts a number to another base. `digits` has the highest digit first, and the result the lowest.
fn change_base(digits: &[u8], old_base: u32, new_base: u32) -> Vec<u8> {
    let mut result = Vec::new();
    for digit in digits {
        let mut carry = u32::from(*digit);
        for place in &mut result {
            carry += u32::from(*place) * old_base;
            *place = (carry % new_base) as u8;
            carry /= new_base;
        }
        while carry > 0 {
            result.push((carry % new_base) as u8);
            carry /= new_base;
        }
    }
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_decimal_has_the_fewest_bytes_and_is_never_rounded() {
        for (text, bytes) in [
            ("0.00", &[0][..]),
            ("1.27", &[127]),
            ("1.28", &[0, 128]),
            ("-1.28", &[128]),
            ("-1.29", &[255, 127]),
            ("-0.01", &[255]),
        ] {
            assert_eq!(to_bytes(text, 4, 2).as_deref(), Some(bytes));
            assert_eq!(to_text(bytes, 2), text);
        }
        assert_eq!(to_bytes("1.2e1", 4, 2), to_bytes("12.000", 4, 2));
        for refused in ["0.001", "100", "1e999", "", "-", "1.2.3", "x"] {
            assert_eq!(to_bytes(refused, 4, 2), None, "{refused}");
        }
    }
}
