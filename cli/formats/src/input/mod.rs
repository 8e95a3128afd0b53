//! Files and standard input as people have them: compressed, in UTF-16, or with a byte order mark.

pub mod csv;
mod decoded;

use std::io;
use std::path::Path;

pub use decoded::{Content, Decoded};
pub use kraft_platform::FileLimit;

/// One line, or one record of JSON or CSV. No broker accepts a larger request.
pub const RECORD_LIMIT: FileLimit = FileLimit { mebibytes: 100, of: "a record" };

/// The whole text of a file. `-` is standard input.
pub fn read_text(path: &Path, limit: FileLimit) -> io::Result<String> {
    let mut decoded = match path == Path::new("-") {
        true => Decoded::new(Box::new(io::stdin()), Content::Text)?,
        false => Decoded::new(Box::new(limit.open(path)?), Content::Text)?,
    };
    String::from_utf8(limit.read_from(&mut decoded.bytes)?).map_err(|error| {
        let valid = &error.as_bytes()[..error.utf8_error().valid_up_to()];
        let line = 1 + valid.iter().filter(|byte| **byte == b'\n').count();
        io::Error::other(format!("line {line} is not UTF-8"))
    })
}
