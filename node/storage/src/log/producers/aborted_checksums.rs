//! D7: the checksums of the indexes of aborted transactions. A wrong or missing index would show aborted records to
//! consumers, and let compaction keep them in place of committed ones.
//!
//! `txnindex-checksums` has a line with the offset below which it knows the segments, and a line `base size crc32c` for
//! each index. It need not be up to date: where it disagrees with an index, that is rebuilt from the log.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::io;
use std::sync::{Mutex, PoisonError};

use kraft_model::Offset;

use crate::fs::{File, Status};
use crate::state_files::checksummed;

pub(crate) const NAME: &str = "txnindex-checksums";

/// The default is that of an index that is empty or missing.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Checksum {
    pub size: u64,
    crc: u32,
}

impl Checksum {
    /// No file has it.
    pub(crate) const UNKNOWN: Checksum = Checksum { size: 0, crc: 1 };

    pub(crate) fn of(bytes: &[u8]) -> Checksum {
        Checksum::default().and(bytes)
    }

    pub(crate) fn and(self, bytes: &[u8]) -> Checksum {
        Checksum {
            size: self.size + bytes.len() as u64,
            crc: crc32c::crc32c_append(self.crc, bytes),
        }
    }

    /// The content of an index.
    ///
    /// # Errors
    /// `InvalidData` if it has another checksum.
    pub(crate) fn read(self, file: &File) -> io::Result<Vec<u8>> {
        self.check(file.read_all()?)
    }

    /// As [`Checksum::read`], without the entries that were appended since.
    pub(crate) fn read_beginning(self, file: &File) -> io::Result<Vec<u8>> {
        let mut bytes = file.read_all()?;
        bytes.truncate(self.size as usize);
        self.check(bytes)
    }

    fn check(self, bytes: Vec<u8>) -> io::Result<Vec<u8>> {
        let why = "an index of aborted transactions does not have its checksum";
        if Checksum::of(&bytes) == self {
            Ok(bytes)
        } else {
            Err(io::Error::new(io::ErrorKind::InvalidData, why))
        }
    }
}

/// An index of a log that is in use.
#[derive(Debug, Default)]
pub(crate) struct AbortedIndex {
    pub checksum: Checksum,
    /// The file when it last had the checksum.
    verified: Mutex<Option<Status>>,
}

impl From<Checksum> for AbortedIndex {
    fn from(checksum: Checksum) -> AbortedIndex {
        AbortedIndex { checksum, verified: Mutex::default() }
    }
}

impl AbortedIndex {
    /// Reads the file only if something else has written it.
    pub(crate) fn verify(&self, file: &File) -> io::Result<()> {
        let mut verified = self.verified.lock().unwrap_or_else(PoisonError::into_inner);
        let status = Some(file.status()?);
        if *verified != status {
            self.checksum.read(file)?;
            *verified = status;
        }
        Ok(())
    }

    pub(crate) fn append(&mut self, file: &File, entry: &[u8]) -> io::Result<()> {
        let verified = self.verified.get_mut().unwrap_or_else(PoisonError::into_inner);
        let was_right = verified.take() == Some(file.status()?);
        file.write_all_at(entry, self.checksum.size)?;
        self.checksum = self.checksum.and(entry);
        *verified = if was_right { Some(file.status()?) } else { None };
        Ok(())
    }
}

/// The content of the file, for the segments that begin below `end`.
pub(crate) fn text(indexes: &BTreeMap<Offset, AbortedIndex>, end: Offset) -> String {
    let mut text = format!("{end}\n");
    for (base, AbortedIndex { checksum: Checksum { size, crc }, .. }) in indexes.range(..end) {
        // Writing to a String cannot fail.
        let _ = writeln!(text, "{base} {size} {crc}");
    }
    checksummed::seal(text)
}

pub(crate) fn parse(content: &[u8]) -> Option<(Offset, BTreeMap<Offset, Checksum>)> {
    let mut lines = checksummed::open(content)?.lines();
    let end = Offset(lines.next()?.parse().ok()?);
    let entry = |line: &str| {
        let [base, size, crc] = line.split(' ').collect::<Vec<_>>()[..] else { return None };
        let checksum = Checksum { size: size.parse().ok()?, crc: crc.parse().ok()? };
        Some((Offset(base.parse().ok()?), checksum))
    };
    Some((end, lines.map(entry).collect::<Option<_>>()?))
}
