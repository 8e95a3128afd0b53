//! An offset as the content of a file, with a checksum.

use kraft_model::Offset;

use crate::state_files::checksummed;

/// Every offset has the same length.
pub(super) fn write(offset: Offset) -> String {
    checksummed::seal(format!("{:020}\n", offset.0))
}

/// `None` if the file is damaged. Below format level 10 it has no checksum; one changed bit cannot make it look so.
pub(super) fn read(content: &[u8]) -> Option<Offset> {
    let line = checksummed::open(content).or(std::str::from_utf8(content).ok())?;
    // A power failure during the first write with a checksum can leave the old text with the new length.
    line.trim_end_matches('\0').trim().parse().ok().map(Offset)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_changed_bit_gives_another_offset() {
        let text = write(Offset(1_234)).into_bytes();
        assert_eq!(read(&text), Some(Offset(1_234)));
        for bit in 0..8 * text.len() {
            let mut changed = text.clone();
            changed[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(read(&changed), None, "bit {bit}");
        }
    }

    #[test]
    fn the_files_of_earlier_levels_are_read() {
        assert_eq!(read(b"00000000000000000017\n"), Some(Offset(17)));
        assert_eq!(read(b"00000000000000000017\n\0\0\0"), Some(Offset(17)));
        assert_eq!(read(b"17\n"), Some(Offset(17)));
    }
}
