//! Text files whose last line is the checksum of the others (D7).

const LABEL: &str = "crc32c ";

/// `text`, which ends with a line break, and its checksum.
pub(crate) fn seal(mut text: String) -> String {
    let crc = crc32c::crc32c(text.as_bytes());
    text.push_str(&format!("{LABEL}{crc:08x}\n"));
    text
}

/// The text before the checksum, if that is there and right.
pub(crate) fn open(content: &[u8]) -> Option<&str> {
    let whole = std::str::from_utf8(content).ok()?;
    let (text, _) = whole.rsplit_once(LABEL)?;
    (seal(text.to_owned()) == whole).then_some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_changed_bit_and_every_cut_is_detected() {
        let sealed = seal("orders 0 100\n".to_owned()).into_bytes();
        assert_eq!(open(&sealed), Some("orders 0 100\n"));
        for at in 0..sealed.len() {
            assert_eq!(open(&sealed[..at]), None, "cut at {at}");
            for bit in 0..8 {
                let mut changed = sealed.clone();
                changed[at] ^= 1 << bit;
                assert_eq!(open(&changed), None, "bit {bit} of byte {at}");
            }
        }
    }
}
