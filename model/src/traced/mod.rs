//! What a machine needs so that it can be recorded and replayed: the traits [`Traced`] and
//! [`Replayable`], and logs without records. [`crate::trace`], which knows all machines, does the
//! recording.

mod extent_log;
mod log_state;
mod machine;
mod recording_log;
mod summary;

pub use extent_log::ExtentLog;
pub use log_state::{Answer, LogState, Mark};
pub(crate) use machine::digest_state;
pub use machine::{Replayable, Traced};
pub(crate) use recording_log::RecordingLog;
pub use recording_log::{OptionalLog, RecordedLog};
pub use summary::BatchSummary;
