//! The sparse indexes of a segment, in Kafka's format.
//!
//! ```text
//! .index      last offset of a batch - base i32 | position of that batch i32
//! .timeindex  largest timestamp so far i64 | last offset of its batch - base i32
//! ```
//!
//! There is one entry after each `index.interval.bytes`. New entries stay in memory until there are
//! enough to write. An entry on disk is used only after a check of the batch to which it points.

use std::io;

use crate::fs::File;

/// The number of entries that are kept in memory before they are written. They stand for 256 KiB of
/// log or more. Both indexes together take 1.5 KiB for a busy partition, and nothing for an idle
/// one.
const PENDING: usize = 64;

/// A search reads its last so many bytes of entries at once.
const BLOCK: usize = 2048;

/// A fixed-size entry of an index file.
pub(crate) trait Entry: Copy {
    const SIZE: usize;
    fn put(&self, bytes: &mut Vec<u8>);
    fn take(bytes: &[u8]) -> Self;
}

/// Offsets are relative to the segment's base offset.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct OffsetEntry {
    pub last: u32,
    pub position: u32,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct TimeEntry {
    pub timestamp: i64,
    pub last: u32,
}

fn u32_at(bytes: &[u8], at: usize) -> u32 {
    u32::from_be_bytes([bytes[at], bytes[at + 1], bytes[at + 2], bytes[at + 3]])
}

impl Entry for OffsetEntry {
    const SIZE: usize = 8;

    fn put(&self, bytes: &mut Vec<u8>) {
        bytes.extend_from_slice(&self.last.to_be_bytes());
        bytes.extend_from_slice(&self.position.to_be_bytes());
    }

    fn take(bytes: &[u8]) -> OffsetEntry {
        OffsetEntry { last: u32_at(bytes, 0), position: u32_at(bytes, 4) }
    }
}

impl Entry for TimeEntry {
    const SIZE: usize = 12;

    fn put(&self, bytes: &mut Vec<u8>) {
        bytes.extend_from_slice(&self.timestamp.to_be_bytes());
        bytes.extend_from_slice(&self.last.to_be_bytes());
    }

    fn take(bytes: &[u8]) -> TimeEntry {
        let high = u64::from(u32_at(bytes, 0)) << 32;
        TimeEntry { timestamp: (high | u64::from(u32_at(bytes, 4))) as i64, last: u32_at(bytes, 8) }
    }
}

/// The entry at `index`.
pub(crate) fn entry_at<E: Entry>(file: &File, index: u32) -> io::Result<E> {
    let mut bytes = [0; 34];
    file.read_exact_at(&mut bytes[..E::SIZE], u64::from(index) * E::SIZE as u64)?;
    Ok(E::take(&bytes[..E::SIZE]))
}

/// The number of entries that fulfil `pred`, among the first `count`. They must come before all
/// others.
pub(crate) fn partition_point<E: Entry>(
    file: &File,
    count: u32,
    pred: impl Fn(E) -> bool,
) -> io::Result<u32> {
    let (mut low, mut high) = (0, count);
    while (high - low) as usize * E::SIZE > BLOCK {
        let middle = low + (high - low) / 2;
        if pred(entry_at(file, middle)?) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    let block = file.read_at(u64::from(low) * E::SIZE as u64, (high - low) as usize * E::SIZE)?;
    let entries: Vec<E> = block.chunks_exact(E::SIZE).map(E::take).collect();
    Ok(low + entries.partition_point(|entry| pred(*entry)) as u32)
}

/// The number of complete entries in a file.
pub(crate) fn entry_count<E: Entry>(file: &File) -> io::Result<u32> {
    Ok((file.size()? / E::SIZE as u64) as u32)
}

/// An index of the active segment: entries on disk, followed by entries in memory.
#[derive(Debug)]
pub(crate) struct GrowingIndex<E> {
    on_disk: u32,
    pending: Vec<E>,
}

impl<E> Default for GrowingIndex<E> {
    fn default() -> Self {
        GrowingIndex { on_disk: 0, pending: Vec::new() }
    }
}

impl<E: Entry> GrowingIndex<E> {
    /// Continues after `on_disk` entries of the file.
    pub(crate) fn after(on_disk: u32) -> Self {
        GrowingIndex { on_disk, pending: Vec::new() }
    }

    pub(crate) fn push(&mut self, entry: E) {
        self.pending.push(entry);
    }

    pub(crate) fn is_due(&self) -> bool {
        self.pending.len() >= PENDING
    }

    pub(crate) fn has_pending(&self) -> bool {
        !self.pending.is_empty()
    }

    pub(crate) fn pending_bytes(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(self.pending.len() * E::SIZE);
        self.pending.iter().for_each(|entry| entry.put(&mut bytes));
        bytes
    }

    /// Writes the pending entries after those on disk. If that fails, they stay pending and are
    /// written to the same position later.
    pub(crate) fn spill(&mut self, file: &File) -> io::Result<()> {
        let bytes = self.pending_bytes();
        let position = u64::from(self.on_disk) * E::SIZE as u64;
        file.write_all_at(&bytes, position)?;
        self.on_disk += self.pending.len() as u32;
        self.pending = Vec::new();
        Ok(())
    }

    /// The last entry that fulfils `pred`. Such entries must come before all others. `file` is
    /// opened only if the pending entries do not contain the result.
    pub(crate) fn last_where(
        &self,
        file: impl FnOnce() -> io::Result<std::sync::Arc<File>>,
        pred: impl Fn(E) -> bool,
    ) -> io::Result<Option<E>> {
        let matching = self.pending.partition_point(|entry| pred(*entry));
        if let Some(index) = matching.checked_sub(1) {
            return Ok(Some(self.pending[index]));
        }
        if self.on_disk == 0 {
            return Ok(None);
        }
        last_where(&*file()?, self.on_disk, pred)
    }
}

/// Removes the entries of a file that do not fulfil `keep`. They must come after all others.
pub(crate) fn truncate<E: Entry>(file: &File, keep: impl Fn(E) -> bool) -> io::Result<()> {
    let kept = partition_point(file, entry_count::<E>(file)?, keep)?;
    file.set_len(u64::from(kept) * E::SIZE as u64)
}

/// The last of the first `count` entries of `file` that fulfils `pred`.
pub(crate) fn last_where<E: Entry>(
    file: &File,
    count: u32,
    pred: impl Fn(E) -> bool,
) -> io::Result<Option<E>> {
    match partition_point(file, count, pred)?.checked_sub(1) {
        Some(index) => entry_at(file, index).map(Some),
        None => Ok(None),
    }
}

/// Whether an offset index is valid for a segment of `size` bytes: complete entries that rise and
/// point into the segment. Reads the whole file; for recovery.
pub(crate) fn offsets_are_sane(file: &File, size: u64) -> io::Result<bool> {
    rises(file, |last: Option<OffsetEntry>, next| {
        u64::from(next.position) < size
            && last.is_none_or(|last| last.last < next.last && last.position < next.position)
    })
}

/// Whether a time index is valid: complete entries that rise.
pub(crate) fn times_are_sane(file: &File) -> io::Result<bool> {
    rises(file, |last: Option<TimeEntry>, next| {
        last.is_none_or(|last| last.timestamp < next.timestamp && last.last < next.last)
    })
}

fn rises<E: Entry>(file: &File, fits: impl Fn(Option<E>, E) -> bool) -> io::Result<bool> {
    let length = file.size()?;
    if !length.is_multiple_of(E::SIZE as u64) {
        return Ok(false);
    }
    let (mut last, mut position) = (None, 0);
    let mut buffer = vec![0; E::SIZE * 1024];
    while position < length {
        let take = buffer.len().min((length - position) as usize);
        file.read_exact_at(&mut buffer[..take], position)?;
        for bytes in buffer[..take].chunks_exact(E::SIZE) {
            let next = E::take(bytes);
            if !fits(last, next) {
                return Ok(false);
            }
            last = Some(next);
        }
        position += take as u64;
    }
    Ok(true)
}
