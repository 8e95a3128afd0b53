//! What a log stores about idempotent producers and transactions.
//!
//! All of it follows from the headers of the batches. The files spare a start, or a consumer, from reading the
//! whole log. Only the first snapshot has something that the log no longer has.
//!
//! | file | job |
//! |---|---|
//! | `snapshots` | producer snapshots: the state of all producers at an offset |
//! | `first_snapshot` | such a snapshot for the records that are deleted |
//! | `resume_point` | such a snapshot inside the active segment, from which the start after a kill scans |
//! | `source` | gives the checked headers from which that state is built |
//! | `header_digests` | lets `source` trust the headers of this process's appends without reading their batches |
//! | `aborted` | the indexes of aborted transactions, `<base>.txnindex` |
//! | `aborted_checksums` | the checksums of these indexes |
//! | `aborted_rebuild` | rebuilds an index that is wrong or missing |

pub(crate) mod aborted;
pub(crate) mod aborted_checksums;
mod aborted_rebuild;
mod first_snapshot;
pub(crate) mod header_digests;
pub(crate) mod resume_point;
pub(crate) mod snapshots;
pub(crate) mod source;
