//! Reads the whole of a file that a person has named. A wrong name, such as that of a segment or of `/dev/zero`, must
//! not take all memory.

use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::path::Path;

use kraft_text::encoding::{NotUtf8, decode};

use super::stand_in::locate;

/// The largest size of a kind of file.
#[derive(Clone, Copy, Debug)]
pub struct FileLimit {
    pub mebibytes: u64,
    /// Completes "the limit for ...".
    pub of: &'static str,
}

impl FileLimit {
    /// Properties, logins, keys and certificates. A bundle of all public authorities has 0.2 MiB.
    pub const SETTINGS: FileLimit = FileLimit { mebibytes: 16, of: "a file of settings or keys" };
    /// Assignments, offsets and reports. A million partitions fit.
    pub const LISTS: FileLimit = FileLimit { mebibytes: 256, of: "a plan, a list or a report" };

    /// # Errors
    /// [`ErrorKind::FileTooLarge`], with the limit in its text.
    pub fn check(self, bytes: u64) -> io::Result<()> {
        let FileLimit { mebibytes, of } = self;
        if bytes <= mebibytes << 20 {
            return Ok(());
        }
        let why = format!("it has more than {mebibytes} MiB, the limit for {of}");
        Err(io::Error::new(ErrorKind::FileTooLarge, why))
    }

    pub fn open(self, path: impl AsRef<Path>) -> io::Result<File> {
        let file = File::open(locate(path))?;
        self.check(file.metadata()?.len()).map(|()| file)
    }

    pub fn read(self, path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
        self.read_from(&mut self.open(path)?)
    }

    pub fn read_to_string(self, path: impl AsRef<Path>) -> io::Result<String> {
        decode(&self.read(path)?, NotUtf8::Refuse)
    }

    pub fn read_from(self, source: &mut dyn Read) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        source.take(self.mebibytes << 20).read_to_end(&mut bytes)?;
        let more = io::copy(
            &mut source.take(u64::from(bytes.len() as u64 == self.mebibytes << 20)),
            &mut io::sink(),
        )?;
        self.check(bytes.len() as u64 + more).map(|()| bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_may_reach_its_limit_and_not_pass_it() {
        let limit = FileLimit { mebibytes: 1, of: "a test" };
        let whole = limit.read_from(&mut io::repeat(0).take(1 << 20)).expect("it fits");
        assert_eq!(whole.len(), 1 << 20);
        let refusal = limit.read("/dev/zero").expect_err("it has no end");
        assert_eq!(refusal.to_string(), "it has more than 1 MiB, the limit for a test");
    }
}
