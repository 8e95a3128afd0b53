//! Batches as bytes, read without any code of kraft.

use std::fs;
use std::path::Path;

use bytes::Bytes;

use crate::damage::files::of_log;

const HEADER: usize = 61;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Batch(pub Bytes);

impl Batch {
    fn number(&self, at: usize, length: usize) -> i64 {
        self.0[at..at + length].iter().fold(0, |sum, byte| (sum << 8) | i64::from(*byte))
    }

    pub fn base(&self) -> i64 {
        self.number(0, 8)
    }

    pub fn end(&self) -> i64 {
        self.base().saturating_add(self.number(23, 4) + 1)
    }

    pub fn epoch(&self) -> i64 {
        self.number(12, 4)
    }

    pub fn producer(&self) -> i64 {
        self.number(43, 8)
    }

    pub fn is_empty(&self) -> bool {
        self.number(57, 4) == 0
    }

    pub fn is_transactional(&self) -> bool {
        self.0[22] & 0x10 != 0
    }

    pub fn is_marker(&self) -> bool {
        self.0[22] & 0x20 != 0
    }

    pub fn has_its_checksum(&self) -> bool {
        self.0[16] == 2 && self.number(17, 4) == i64::from(crc32c::crc32c(&self.0[21..]))
    }
}

/// The whole batches, and the number of bytes behind them.
pub fn split(mut bytes: Bytes) -> (Vec<Batch>, usize) {
    let mut batches = Vec::new();
    while bytes.len() >= HEADER {
        let length = 12 + Batch(bytes.clone()).number(8, 4) as usize;
        if !(HEADER..=bytes.len()).contains(&length) {
            break;
        }
        batches.push(Batch(bytes.split_to(length)));
    }
    (batches, bytes.len())
}

/// The batches of a log that reach beyond `start`, or what is wrong with its files.
pub fn of(log: &Path, start: i64) -> Result<Vec<Batch>, String> {
    if let Some(hole) = of_log(log, ".hole").pop() {
        return Err(format!("a hole is left: {:?}", hole.file_name().unwrap_or_default()));
    }
    let mut all: Vec<Batch> = Vec::new();
    for segment in of_log(log, ".log") {
        let name = segment.file_name().unwrap_or_default();
        let (batches, rest) = split(fs::read(&segment).unwrap_or_default().into());
        if rest > 0 || !batches.iter().all(Batch::has_its_checksum) {
            return Err(format!("a segment has invalid bytes: {name:?}"));
        }
        all.extend(batches.into_iter().filter(|batch| batch.end() > start));
    }
    let follows =
        |pair: &&[Batch]| pair[0].end() == pair[1].base() && pair[0].epoch() <= pair[1].epoch();
    match all.windows(2).find(|pair| !follows(pair)) {
        Some(pair) => Err(format!("batches do not follow each other: at offset {}", pair[0].end())),
        None => Ok(all),
    }
}
