//! One of the two files of a journal: a header, frames, and room that is written in advance.
//!
//! ```text
//!  header   "kraftwal" 1 │ tag │ synced length │ checksum          in a sector of its own
//!  frame    tag │ number │ length │ checksum │ entries             one for each sync
//!  frame    ...
//!           zeros, or the frames of an earlier use
//! ```
//!
//! Each use of a file has a random tag, so old frames do not count, and no record can pose as a frame. A frame is written
//! only when the one before it is synced. So an invalid frame is a torn write only if nothing shows that the file was longer.

use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};

use bytes::{Buf, BufMut, Bytes};

use crate::error::{Context, StorageError};
use crate::fs::{self, File, Mode};
use crate::state_files::durable;

/// The name and the version of the format.
const MAGIC: &[u8; 9] = b"kraftwal\x01";
/// The header has a sector, which a disk writes whole or not at all.
const HEADER: u64 = 512;
const FRAME_HEADER: usize = 24;

/// The room of a new file that is written in advance.
const FIRST_ROOM: u64 = 64 * 1024;

#[derive(Clone, Copy, Debug)]
struct Header {
    tag: u64,
    /// So many bytes were synced at the last checkpoint.
    synced_length: u64,
}

impl Header {
    fn of_new_use() -> Header {
        let (high, low) = uuid::Uuid::new_v4().as_u64_pair();
        Header { tag: high ^ low, synced_length: HEADER }
    }

    fn bytes(self) -> Vec<u8> {
        let mut bytes = MAGIC.to_vec();
        bytes.put_u64(self.tag);
        bytes.put_u64(self.synced_length);
        bytes.put_u32(crc32c::crc32c(&bytes));
        bytes.resize(HEADER as usize, 0);
        bytes
    }

    fn parse(content: &[u8]) -> Option<Header> {
        let mut fields = content.strip_prefix(MAGIC)?;
        let tag = fields.try_get_u64().ok()?;
        let synced_length = fields.try_get_u64().ok()?;
        let header = Header { tag, synced_length };
        // This compares the checksum.
        if !content.starts_with(&header.bytes()) {
            return None;
        }
        Some(header)
    }
}

/// The entries of one sync.
#[derive(Debug)]
pub(super) struct Frame {
    /// Frames are numbered across both files.
    pub number: u64,
    pub entries: Bytes,
}

impl Frame {
    fn header(tag: u64, number: u64, entries: &[u8]) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(FRAME_HEADER);
        bytes.put_u64(tag);
        bytes.put_u64(number);
        bytes.put_u32(entries.len() as u32);
        bytes.put_u32(crc32c::crc32c_append(crc32c::crc32c(&bytes), entries));
        bytes
    }

    fn at(content: &Bytes, position: usize, tag: u64) -> Option<Frame> {
        let header = content.get(position..position + FRAME_HEADER)?;
        let mut fields = header.strip_prefix(&tag.to_be_bytes())?;
        let number = fields.get_u64();
        let length = fields.get_u32() as usize;
        let entries = content.get(position + FRAME_HEADER..)?.get(..length)?;
        // This compares the checksum.
        if Frame::header(tag, number, entries) != header {
            return None;
        }
        Some(Frame { number, entries: content.slice_ref(entries) })
    }
}

/// What a start finds in a file.
#[derive(Debug, Default)]
pub(super) struct Found {
    /// The valid ones.
    pub frames: Vec<Frame>,
    /// It is not there, or a crash has interrupted its creation.
    pub is_missing: bool,
    /// Why synced frames may be missing.
    pub damage: Option<String>,
}

/// The number of the first frame, as far as a look at its header shows.
pub(super) fn first_number(path: &Path) -> Option<u64> {
    let content = fs::open(path).ok()?.read_at(0, HEADER as usize + FRAME_HEADER).ok()?;
    let tag = Header::parse(&content)?.tag.to_be_bytes();
    Some(content[HEADER as usize..].strip_prefix(&tag)?.get_u64())
}

pub(super) fn read(path: &Path) -> Result<Found, StorageError> {
    let content = durable::read_if_there(path).context("read", path)?.unwrap_or_default();
    let content = Bytes::from(content);
    if (content.len() as u64) < HEADER || content.iter().all(|byte| *byte == 0) {
        return Ok(Found { is_missing: true, ..Found::default() });
    }
    let Some(Header { tag, synced_length }) = Header::parse(&content) else {
        return Ok(Found { damage: Some("its header is wrong".to_owned()), ..Found::default() });
    };
    let [first_byte, ..] = tag.to_be_bytes();
    let mut frames = Vec::new();
    let mut first_gap = None;
    let mut end = HEADER as usize;
    let mut position = end;
    while position < content.len() {
        let may_begin_frame = content[position] == first_byte;
        if may_begin_frame && let Some(frame) = Frame::at(&content, position, tag) {
            if position > end {
                first_gap.get_or_insert(end);
            }
            end = position + FRAME_HEADER + frame.entries.len();
            position = end;
            frames.push(frame);
        } else {
            position += 1;
        }
    }
    if synced_length > end as u64 {
        first_gap.get_or_insert(end);
    }
    let damage = first_gap.map(|at| format!("what was synced at byte {at} is not there"));
    Ok(Found { frames, is_missing: false, damage })
}

/// A file that this process writes.
#[derive(Debug)]
pub(super) struct JournalFile {
    path: PathBuf,
    file: File,
    header: Header,
    /// The end of the last frame.
    end: u64,
    /// The end of the room that is written in advance.
    size: u64,
    /// Its frames are no longer needed, and the next one begins a new use.
    is_spent: bool,
}

impl JournalFile {
    /// Opens or creates the file, and leaves it [empty](JournalFile::clear). The caller syncs the name of a new one.
    pub(super) fn open_empty(path: PathBuf) -> Result<JournalFile, StorageError> {
        let file = fs::open_with(Mode::Create, &path).context("open", &path)?;
        let size = file.size().context("look at", &path)?;
        let content = file.read_at(0, size.min(HEADER) as usize).context("read", &path)?;
        let unused =
            Header::parse(&content).filter(|found| size == HEADER && found.synced_length == size);
        let header = unused.unwrap_or_else(Header::of_new_use);
        let mut opened = JournalFile { path, file, header, end: HEADER, size, is_spent: false };
        if unused.is_none() {
            opened.begin_use()?;
            opened.shrink()?;
        }
        Ok(opened)
    }

    /// The bytes of its frames.
    pub(super) fn used(&self) -> u64 {
        if self.is_spent { 0 } else { self.end - HEADER }
    }

    /// The next frame replaces all others.
    pub(super) fn reuse(&mut self) {
        self.is_spent = self.end > HEADER;
    }

    /// Leaves only a header.
    pub(super) fn clear(&mut self) -> Result<(), StorageError> {
        if self.end > HEADER {
            self.begin_use()?;
        }
        self.shrink()
    }

    fn shrink(&mut self) -> Result<(), StorageError> {
        if self.size > HEADER {
            self.file.set_len(HEADER).context("shorten", &self.path)?;
        }
        self.size = HEADER;
        Ok(())
    }

    /// The new header is synced by itself. Beside the old one, a new frame would look like damage.
    fn begin_use(&mut self) -> Result<(), StorageError> {
        let header = Header::of_new_use();
        self.file.write_all_at(&header.bytes(), 0).context("write", &self.path)?;
        self.file.sync_data().map_err(|source| self.unflushed(source))?;
        self.header = header;
        self.end = HEADER;
        self.is_spent = false;
        Ok(())
    }

    /// Writes and syncs a frame. The file grows by as much as it has, and by at most `step` more than the frame needs: a sync
    /// that changes no size needs no work of the file system.
    pub(super) fn append(
        &mut self,
        number: u64,
        entries: &[u8],
        step: u64,
    ) -> Result<(), StorageError> {
        if self.is_spent {
            self.begin_use()?;
        }
        let header = Frame::header(self.header.tag, number, entries);
        let end = self.end + (header.len() + entries.len()) as u64;
        let room = if end > self.size { self.size.max(FIRST_ROOM).min(step) } else { 0 };
        let zeros = vec![0; room as usize];
        let mut pieces = [&header[..], entries, &zeros].map(IoSlice::new);
        self.file.write_all_vectored_at(&mut pieces, self.end).context("write", &self.path)?;
        self.file.sync_data().map_err(|source| self.unflushed(source))?;
        self.end = end;
        self.size = self.size.max(end + room);
        Ok(())
    }

    /// Notes in the header how much is synced, so that damage to the last frames does not pass for a torn write.
    pub(super) fn note_length(&mut self) -> Result<(), StorageError> {
        if self.is_spent || self.header.synced_length == self.end {
            return Ok(());
        }
        self.header.synced_length = self.end;
        self.file.write_all_at(&self.header.bytes(), 0).context("write", &self.path)?;
        self.file.sync_all().map_err(|source| self.unflushed(source))
    }

    fn unflushed(&self, source: io::Error) -> StorageError {
        StorageError::Flush { path: self.path.clone(), source }
    }
}
