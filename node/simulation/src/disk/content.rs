//! The content of a file, as processes read it and as the disk may have it.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::SystemTime;

/// The unit that a disk writes completely or not at all. The kernel writes pages of eight blocks, so a torn
/// page is one of which only some blocks were written.
const BLOCK: usize = 512;

type Versions = Vec<Arc<[u8; BLOCK]>>;

#[derive(Clone, Debug)]
pub(crate) struct Content {
    /// The bytes that processes read.
    pub bytes: Vec<u8>,
    pub modified: SystemTime,
    /// The number of the present change.
    pub time: u64,
    /// The content after the last fsync.
    synced: Arc<Vec<u8>>,
    /// The sizes since then with their times.
    sizes: Vec<(u64, usize)>,
    /// The versions of each changed block, oldest first. The disk may have any of them, in any
    /// combination.
    blocks: BTreeMap<usize, Versions>,
}

impl Content {
    /// A file that is on disk.
    pub(crate) fn new(bytes: Vec<u8>) -> Content {
        Content {
            synced: Arc::new(bytes.clone()),
            sizes: vec![(0, bytes.len())],
            bytes,
            modified: SystemTime::now(),
            time: 0,
            blocks: BTreeMap::new(),
        }
    }

    pub(crate) fn write(&mut self, new: &[u8], position: usize) {
        let end = position + new.len();
        if end > self.bytes.len() {
            self.bytes.resize(end, 0);
            self.sizes.push((self.time, end));
        }
        self.bytes[position..end].copy_from_slice(new);
        self.changed(position, end);
    }

    pub(crate) fn set_len(&mut self, size: usize) {
        self.bytes.resize(size, 0);
        self.sizes.push((self.time, size));
    }

    fn changed(&mut self, from: usize, to: usize) {
        self.modified = SystemTime::now();
        for number in from / BLOCK..to.div_ceil(BLOCK) {
            let mut block = [0; BLOCK];
            let start = (number * BLOCK).min(self.bytes.len());
            let end = (start + BLOCK).min(self.bytes.len());
            block[..end - start].copy_from_slice(&self.bytes[start..end]);
            self.blocks.entry(number).or_default().push(Arc::new(block));
        }
    }

    pub(crate) fn sync(&mut self) {
        self.synced = Arc::new(self.bytes.clone());
        self.blocks.clear();
        self.sizes = vec![(0, self.bytes.len())];
    }

    pub(crate) fn is_synced(&self) -> bool {
        self.blocks.is_empty() && self.sizes.len() == 1
    }

    /// The disk returns something else than was written to it.
    pub(crate) fn rot(&mut self, part: Range<usize>, is_erased: bool) {
        match is_erased {
            true => self.bytes[part].fill(0),
            false => self.bytes[part.start + part.len() / 2] ^= 1,
        }
        self.synced = Arc::new(self.bytes.clone());
    }

    /// The sizes that the disk may have if the journal has reached it up to `last`. The kernel
    /// delays the growth of a file until it writes the content, but never a cut.
    fn possible_sizes(&self, last: u64) -> Vec<usize> {
        let mut possible = Vec::new();
        for (_, size) in self.sizes.iter().take_while(|(time, _)| *time <= last) {
            possible.retain(|earlier| earlier <= size);
            possible.push(*size);
        }
        possible
    }

    /// The content on the disk after a power failure. `pick` chooses one of this many versions, of which
    /// the last is the newest.
    pub(crate) fn survivor(&self, last: u64, pick: &mut dyn FnMut(usize) -> usize) -> Content {
        let (mut bytes, sizes) = (self.synced.to_vec(), self.possible_sizes(last));
        bytes.resize(sizes[pick(sizes.len())], 0);
        for (number, versions) in &self.blocks {
            let start = (number * BLOCK).min(bytes.len());
            let end = (start + BLOCK).min(bytes.len());
            if let Some(newer) = pick(versions.len() + 1).checked_sub(1) {
                bytes[start..end].copy_from_slice(&versions[newer][..end - start]);
            }
        }
        Content { modified: self.modified, ..Content::new(bytes) }
    }
}
