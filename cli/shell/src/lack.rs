//! The error for all that kraft lacks in a container, and how it is found again in a log.

use std::io::{self, ErrorKind};

/// A shell's exit code for a command that it cannot find.
pub const NOT_FOUND: i32 = 127;

const BEGINNING: &str = "kraft stands in for this container, and does not support ";
const WAY_ROUND: &str = "With --docker-api, '--real-image NAME' leaves an image to Docker";
/// A command may contain a whole program, of which its beginning says enough.
const SHOWN_LETTERS: usize = 160;

/// The error for something that kraft lacks, with the way round. Its text is one line.
pub fn unsupported(what: &str) -> io::Error {
    let mut what = Vec::from_iter(what.split_whitespace()).join(" ");
    if let Some((end, _)) = what.char_indices().nth(SHOWN_LETTERS) {
        what.replace_range(end.., " ...");
    }
    io::Error::new(ErrorKind::Unsupported, format!("{BEGINNING}{what}. {WAY_ROUND}"))
}

/// The first such message in a command's output.
pub fn lack_in(output: &str) -> Option<&str> {
    output.lines().find_map(|line| Some(&line[line.find(BEGINNING)?..]))
}
