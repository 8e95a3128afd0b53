//! An offset as the content of a file. From format level 10 on, a checksum follows it.

use std::path::Path;

use kraft_model::Offset;
use kraft_model::metadata::FormatLevel;

use crate::state_files::checksummed;
use crate::state_files::level;

/// The two forms of such a file. One changed bit cannot turn the second into the first.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum OffsetText {
    Plain,
    Checksummed,
}

impl OffsetText {
    /// The form for the metadata log in `dir`, by the level of the directory around it.
    pub(super) fn for_log_in(dir: &Path) -> OffsetText {
        level::of_log_in(dir).map_or(OffsetText::Plain, OffsetText::at_level)
    }

    pub(super) fn at_level(level: FormatLevel) -> OffsetText {
        match level >= FormatLevel::COMMIT_POINTS {
            true => OffsetText::Checksummed,
            false => OffsetText::Plain,
        }
    }

    /// Every offset has the same length.
    pub(super) fn write(self, offset: Offset) -> String {
        let line = format!("{:020}\n", offset.0);
        match self {
            OffsetText::Plain => line,
            OffsetText::Checksummed => checksummed::seal(line),
        }
    }

    /// The offset in a file of either form. `None` if the file is damaged.
    pub(super) fn read(content: &[u8]) -> Option<Offset> {
        let line = checksummed::open(content).or(std::str::from_utf8(content).ok())?;
        // A power failure during the change of the form can leave the old text with the new length.
        line.trim_end_matches('\0').trim().parse().ok().map(Offset)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_changed_bit_gives_another_offset() {
        let text = OffsetText::Checksummed.write(Offset(1_234)).into_bytes();
        assert_eq!(OffsetText::read(&text), Some(Offset(1_234)));
        for bit in 0..8 * text.len() {
            let mut changed = text.clone();
            changed[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(OffsetText::read(&changed), None, "bit {bit}");
        }
    }

    #[test]
    fn the_files_of_earlier_levels_are_read() {
        assert_eq!(OffsetText::read(b"00000000000000000017\n"), Some(Offset(17)));
        assert_eq!(OffsetText::read(b"00000000000000000017\n\0\0\0"), Some(Offset(17)));
        assert_eq!(OffsetText::read(b"17\n"), Some(Offset(17)));
    }
}
