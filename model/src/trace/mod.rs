//! Recording what a node's machines do, and replaying it later.
//!
//! ```text
//!   node:    event ──▶ StepRecorder ──▶ Machine::step ──▶ effects ──▶ ...
//!                       │ event, what the log returned, digests of effects and state
//!                       ▼
//!                   Recording ──▶ files
//!   replay:         files ──▶ Replay ──▶ the same Machine::step ──▶ compare the digests
//!                               └─▶ Merged: all nodes of a cluster in the order of time
//! ```
//!
//! A trace contains every event of every machine, and a digest of the effects. It does not contain
//! records: of a batch it has only what a machine reads, the offsets and the headers
//! ([`BatchSummary`]). The log of a replayed machine follows from these ([`LogState`]), except for
//! a few results that are recorded ([`Answer`]).
//!
//! A machine can be recorded and replayed if it implements [`Traced`] and [`Replayable`] and is in
//! the list in `machines.rs`.
//!
//! To write a trace: [`Recording`] and [`StepRecorder`]. To read one: [`Recorded`] has the files of
//! one recording. [`Replay`] replays it and returns each entry ([`Replayed`]) with the machine's
//! state after it ([`AnyMachine`]). [`Merged`] does this for several recordings.

mod codec;
mod departures;
mod entry;
mod frame;
mod machines;
mod merge;
mod record;
mod run;
#[cfg(test)]
mod tests;

pub use crate::digest::Digest;
pub use crate::traced::{
    Answer, BatchSummary, ExtentLog, LogState, Mark, OptionalLog, RecordedLog, Replayable, Traced,
};
pub use codec::{DecodeError, EncodeError};
pub use departures::ReplayedDepartures;
pub use entry::{Entry, Header, Outcome};
pub use frame::{FORMAT, ReadError, begin_file};
pub use machines::{AnyMachine, Input, Output, Start, WithLog};
pub use merge::Merged;
pub use record::{Recordable, Recording, StepRecorder, Track};
pub use run::{Divergence, DivergenceKind, Recorded, Replay, Replayed, ReplayedEntry, RunError};
