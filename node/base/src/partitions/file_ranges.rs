//! The records of a fetch that stay in their files until they are sent.
//!
//! The codec of responses takes records only as bytes, which it passes on without a look. So it gets a *stand-in* of the same
//! size for each range, and the connection sends the range when it arrives at those bytes.

use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use kraft_storage::FileRange;
use tokio::sync::OwnedSemaphorePermit;

use crate::limits::{FILE_RANGE_BYTES, FILE_RANGES};

/// All stand-ins are slices of this. Its pages are never touched, so they take no memory. The number of a range is the distance
/// between the end of its stand-in and the end of this, which stays the same while it is being sent.
static BLANK: LazyLock<Vec<u8>> = LazyLock::new(|| vec![0; FILE_RANGE_BYTES + FILE_RANGES]);

/// The ranges of one fetch, each with the permit for its open file. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct FileRanges(Arc<Mutex<Vec<(FileRange, OwnedSemaphorePermit)>>>);

impl FileRanges {
    /// Keeps the range, and returns its stand-in.
    ///
    /// # Panics
    /// Beyond [`FILE_RANGES`] or [`FILE_RANGE_BYTES`].
    pub fn add(&self, range: FileRange, permit: OwnedSemaphorePermit) -> Bytes {
        let mut ranges = self.lock();
        let end = BLANK.len() - ranges.len();
        let stand_in = Bytes::from_static(&BLANK[end - range.size..end]);
        ranges.push((range, permit));
        stand_in
    }

    pub fn is_stand_in(bytes: &[u8]) -> bool {
        !bytes.is_empty() && BLANK.as_ptr_range().contains(&bytes.as_ptr())
    }

    /// What these bytes stand for, if they are a stand-in or the rest of one.
    pub fn behind(&self, bytes: &[u8]) -> Option<FileRange> {
        if !FileRanges::is_stand_in(bytes) {
            return None;
        }
        let number = BLANK.as_ptr_range().end.addr() - bytes.as_ptr_range().end.addr();
        let mut rest = self.lock().get(number)?.0.clone();
        rest.position += (rest.size - bytes.len()) as u64;
        rest.size = bytes.len();
        Some(rest)
    }

    fn lock(&self) -> MutexGuard<'_, Vec<(FileRange, OwnedSemaphorePermit)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
