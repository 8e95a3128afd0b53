//! Records that stay in their file until they are sent.

use std::sync::Arc;

use kraft_model::Offset;

use crate::fs::File;

/// Whole, checked batches in the page cache. Their file stays open as long as this exists, even if its segment is deleted.
/// A truncation can remove them, but never puts others in their place.
#[derive(Clone, Debug)]
pub struct FileRange {
    pub file: Arc<File>,
    pub position: u64,
    pub size: usize,
    /// The offset behind the last batch.
    pub end: Offset,
}
