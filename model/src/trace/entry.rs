//! The contents of a trace: who wrote it, and each event of each machine.

use serde::{Deserialize, Serialize};

use super::{Answer, Input, LogState, Mark, Start};
use crate::{ClusterId, Incarnation, NodeId};

/// The header of a trace file.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Header {
    pub node: NodeId,
    /// Identifies the run of the process.
    pub incarnation: Incarnation,
    pub cluster: ClusterId,
    /// The version of kraft. The machines of another version may have other digests.
    pub version: String,
    /// `quorum`, `broker` or `shard-N`: each thread of the process has its own recording.
    pub thread: String,
    /// The number of this file in the recording, from 0.
    pub file: u32,
    /// The number of entries in the earlier files of the recording.
    pub entries_before: u64,
    /// Nanoseconds of the monotonic clock that all processes on this computer share.
    pub at: u64,
    /// Milliseconds since the Unix epoch, for readers of the trace.
    pub wall_clock_ms: i64,
}

/// The result of a step.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Outcome {
    Done {
        /// The answers that the log returned to the machine, in order.
        answers: Vec<Answer>,
        /// The digest of the effects.
        effects: u64,
        /// The digest of the machine and of its log's position.
        state: u64,
        /// Whether the digest covers the whole state. If not, large parts are left out.
        is_thorough: bool,
    },
    /// A write to the log failed. The effects of this step were not carried out, and the machine is
    /// not used any more.
    LogFailed,
}

/// An entry of a recording. Machines are numbered in the order in which they were created.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Entry {
    /// A machine was created, with its log in this state. It replaces an earlier machine of the
    /// same name.
    Begin { after: u64, start: Start, log: LogState },
    Step {
        /// Nanoseconds since the previous entry or, for the first one, since the file's header.
        after: u64,
        machine: u32,
        /// The log's new position, if the shell has changed the log since the machine's last step.
        moved: Option<Mark>,
        input: Input,
        outcome: Outcome,
    },
    /// The recording ends here, because of a limit or an orderly stop.
    End { after: u64, why: String },
}
