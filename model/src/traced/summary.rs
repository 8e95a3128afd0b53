//! Record batches without their records: the fields that a machine reads, and a digest of the
//! content.

use std::hash::Hasher;

use serde::{Deserialize, Serialize};

use crate::Offset;
use crate::digest::Digest;
use crate::log::Extent;
use crate::producer::BatchHeader;

/// One or more record batches, or a chunk of a snapshot, as a trace contains them.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct BatchSummary {
    pub base: Offset,
    /// Exclusive.
    pub end: Offset,
    pub last_epoch: i32,
    /// In order. Empty for a chunk of a snapshot.
    pub batches: Vec<BatchHeader>,
    /// A digest of the batches' checksums, or of the chunk's bytes.
    pub content: u64,
}

impl BatchSummary {
    /// Summarises batches by their headers and checksums.
    pub fn of_batches(
        (base, end, last_epoch): (Offset, Offset, i32),
        batches: impl Iterator<Item = (BatchHeader, u32)>,
    ) -> BatchSummary {
        let mut content = Digest::default();
        let batches = batches.map(|(header, checksum)| {
            content.write_u32(checksum);
            header
        });
        let batches = batches.collect();
        BatchSummary { base, end, last_epoch, batches, content: content.finish() }
    }

    /// Summarises a chunk of a snapshot file. Its offsets count bytes.
    pub fn of_chunk((base, end, last_epoch): (Offset, Offset, i32), bytes: &[u8]) -> BatchSummary {
        BatchSummary { base, end, last_epoch, batches: Vec::new(), content: Digest::of(bytes) }
    }
}

impl Extent for BatchSummary {
    fn base(&self) -> Offset {
        self.base
    }

    fn end(&self) -> Offset {
        self.end
    }

    fn last_epoch(&self) -> i32 {
        self.last_epoch
    }
}
