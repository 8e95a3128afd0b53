//! Zigzag varints, which Avro has for its integers, and the wire format for the indexes of Protobuf's messages.

pub(crate) fn put(out: &mut Vec<u8>, number: i64) {
    let mut rest = (number << 1 ^ number >> 63).cast_unsigned();
    while rest > 0x7f {
        out.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    out.push(rest as u8);
}

pub(crate) fn take(from: &mut &[u8]) -> Option<i64> {
    let length = from.iter().take(10).position(|byte| *byte < 0x80)? + 1;
    let bits = from
        .split_off(..length)?
        .iter()
        .rev()
        .fold(0, |bits: u64, byte| bits << 7 | u64::from(byte & 0x7f));
    Some((bits >> 1).cast_signed() ^ -(bits & 1).cast_signed())
}
