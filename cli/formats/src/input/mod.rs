//! Files and standard input as people have them: compressed, in UTF-16, or with a byte order mark.

pub mod csv;
mod decoded;

use std::io::{self, Read};
use std::path::Path;

use kraft_text::encoding::{NotUtf8, decode};

pub use decoded::Decoded;
pub use kraft_platform::FileLimit;

/// One line, or one record of JSON or CSV. No broker accepts a larger request.
pub const RECORD_LIMIT: FileLimit = FileLimit { mebibytes: 100, of: "a record" };

/// The whole text of a file, which may be in gzip. `-` is standard input.
pub fn read_text(path: &Path, limit: FileLimit) -> io::Result<String> {
    read_text_with(path, limit, NotUtf8::Refuse)
}

/// The same with another rule for bytes that are not UTF-8.
pub fn read_text_with(path: &Path, limit: FileLimit, not_utf8: NotUtf8) -> io::Result<String> {
    let source: Box<dyn Read> = match path == Path::new("-") {
        true => Box::new(io::stdin()),
        false => Box::new(limit.open(path)?),
    };
    let text = decode(&limit.read_from(&mut Decoded::unpacked(source)?.bytes)?, not_utf8)?;
    // If lines end with CR alone, a parser would take the whole file for its first comment.
    Ok(if text.contains('\n') { text } else { text.replace('\r', "\n") })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cr_ends_a_line_only_in_a_file_without_lf() {
        let file = tempfile::NamedTempFile::new().expect("a temporary file");
        for (written, read) in [("# a\rB=1\r", "# a\nB=1\n"), ("A='\r'\r\n", "A='\r'\r\n")] {
            std::fs::write(&file, written).expect("it is writable");
            assert_eq!(read_text(file.path(), FileLimit::SETTINGS).expect("it is text"), read);
        }
    }
}
