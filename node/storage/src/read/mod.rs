//! Reads the batches in a segment's file, and decides which of them can be believed.
//!
//! A disk may return other bytes than were written. So a bare header only shows where to read (D10), and a batch is
//! checked before a client gets it (D8) or the log learns anything from it. This module knows files, but no logs.
//!
//! | for | file | job |
//! |---|---|---|
//! | fetches | `plan` | a read that a log has planned, and that any thread can run |
//! | | `expected` | checks the batches of such a read |
//! | | `verified_ranges` | remembers what was checked a short time ago, which needs no second check |
//! | | `file_range` | checked records that go from their file to a socket without a copy |
//! | the log itself | `valid_batch` | the only source of `ValidBatch`, from which the log's state is built |
//! | | `scan` | finds the valid part of a segment after a crash |
//! | | `chunk_reader` | reads a file in large pieces for these two |
//! | both | `headers` | finds the position of an offset by headers alone |

pub(crate) mod chunk_reader;
pub(crate) mod expected;
pub(crate) mod file_range;
pub(crate) mod headers;
pub(crate) mod plan;
pub(crate) mod scan;
pub(crate) mod valid_batch;
pub(crate) mod verified_ranges;

use kraft_model::Offset;

/// The place in a segment at which the batch with this base offset begins, or will begin.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct BatchBoundary {
    pub offset: Offset,
    pub position: u64,
}
