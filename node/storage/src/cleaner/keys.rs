//! The newest record of each key in the dirty part of a log (C3).

use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};
use std::io;

use kraft_model::Offset;

use crate::read::headers::not_a_batch;
use kraft_records::{MAX_INFLATED, RecordBatch, RecordError, RecordReader};

/// The size of an entry in the map.
const ENTRY: usize = 25;

/// Keys are stored as hashes of 128 bits with random seeds, so that an attacker cannot construct
/// two keys with the same hash.
pub(super) struct KeyMap {
    newest: HashMap<[u64; 2], Offset>,
    seeds: [RandomState; 2],
    most: usize,
}

impl KeyMap {
    /// A map that takes at most `memory` bytes, apart from the keys of one batch.
    pub(super) fn new(memory: usize) -> KeyMap {
        // The map doubles when seven eighths are used, and while it grows the old half exists too.
        let places = (memory / ENTRY * 2 / 3).max(1024);
        let most = (1 << places.ilog2()) / 8 * 7;
        KeyMap { newest: HashMap::new(), seeds: [RandomState::new(), RandomState::new()], most }
    }

    pub(super) fn is_full(&self) -> bool {
        self.newest.len() >= self.most
    }

    fn hash(&self, key: &[u8]) -> [u64; 2] {
        self.seeds.each_ref().map(|seed| seed.hash_one(key))
    }

    /// Adds the keys of a batch that is newer than all others.
    ///
    /// # Errors
    /// If the batch is damaged.
    pub(super) fn add(
        &mut self,
        batch: &RecordBatch,
        bytes: &[u8],
        scratch: &mut Vec<u8>,
    ) -> io::Result<()> {
        batch.verify(bytes).map_err(not_a_batch)?;
        let mut read = || -> Result<Vec<([u64; 2], Offset)>, RecordError> {
            let mut reader = RecordReader::new(*batch, bytes, MAX_INFLATED, scratch)?;
            let mut found = Vec::new();
            while let Some(record) = reader.next()? {
                found.extend(record.key.map(|key| (self.hash(key), record.offset)));
            }
            Ok(found)
        };
        // Earlier versions accepted batches that consumers cannot read. They replace no record.
        let found = read().unwrap_or_default();
        self.newest.extend(found);
        Ok(())
    }

    pub(super) fn newest(&self, key: &[u8]) -> Option<Offset> {
        self.newest.get(&self.hash(key)).copied()
    }
}
