//! Recording what the machines of this process do (`trace.dir`), for `kraft trace`.
//!
//! ```text
//!   shell ──▶ Recorder::step ──▶ Machine::step
//!                  │ off: one branch
//!                  └ on: entries ──▶ Recorder::write, before any effect is carried out ──▶ files
//! ```
//!
//! Each actor with machines has a recorder, and steps its machines only through it. The entries are
//! written to the page cache like an append to a partition: once a turn by a shard, after each step
//! by the quorum and the broker. So the disk slows the process down instead of filling its memory,
//! a killed process leaves complete entries, and everything that other nodes received from this one
//! is in its trace.

mod files;

use std::path::PathBuf;

use kraft_model::trace::{OptionalLog, Recordable, Recording, Start, StepRecorder, Track};
use kraft_model::{ClusterId, Incarnation, NodeId};
use rustix::time::{ClockId, clock_gettime};

use crate::limits::TRACE_BUFFER;
use files::Files;
pub use files::TraceError;

/// Where to record, and how much.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TraceConfig {
    /// `trace.dir`
    pub dir: PathBuf,
    /// `trace.segment.bytes`: the size at which a new file begins.
    pub segment_bytes: u64,
    /// `trace.max.bytes`: the size at which the recording ends.
    pub max_bytes: u64,
}

/// The process that makes the recording.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Origin {
    pub node: NodeId,
    pub incarnation: Incarnation,
    pub cluster: ClusterId,
}

/// One actor's recording, or none, which costs one branch.
#[derive(Debug, Default)]
pub struct Recorder(Option<Box<OpenRecording>>);

#[derive(Debug)]
struct OpenRecording {
    recording: Recording,
    files: Files,
}

/// Nanoseconds of the monotonic clock that all processes on this computer share.
fn monotonic_ns() -> u64 {
    let now = clock_gettime(ClockId::Monotonic);
    now.tv_sec as u64 * 1_000_000_000 + now.tv_nsec as u64
}

impl Recorder {
    /// Begins the recording of `thread`, if recording is configured.
    ///
    /// # Errors
    /// If the directory or the file cannot be created.
    pub fn open(
        config: Option<&TraceConfig>,
        origin: Origin,
        thread: &str,
    ) -> Result<Recorder, TraceError> {
        let Some(config) = config else { return Ok(Recorder::default()) };
        let mut recording = Recording::default();
        let files = Files::create(config.clone(), origin, thread, &mut recording)?;
        Ok(Recorder(Some(Box::new(OpenRecording { recording, files }))))
    }

    /// Records that a machine was created with this log. `start` is called only if there is a
    /// recording.
    pub fn begin<S: Into<Start>>(
        &mut self,
        log: &impl OptionalLog,
        start: impl FnOnce() -> S,
    ) -> Option<Track> {
        let open = self.0.as_mut()?;
        open.recording.begin(monotonic_ns(), log, start())
    }

    /// Steps a machine. `log` is `()` for a machine without one.
    #[inline]
    pub fn step<M: Recordable<L>, L: OptionalLog>(
        &mut self,
        track: &mut Option<Track>,
        machine: &mut M,
        log: &mut L,
        event: M::Event,
        fx: &mut Vec<M::Effect>,
    ) {
        match self.step_recorder(track) {
            Some(recording) => recording.step(machine, log, event, fx),
            None => machine.step(log, event, fx),
        }
    }

    fn step_recorder<'a>(&'a mut self, track: &'a mut Option<Track>) -> Option<StepRecorder<'a>> {
        let recording = &mut self.0.as_mut()?.recording;
        let track = track.as_mut()?;
        Some(StepRecorder { recording, track, at: monotonic_ns() })
    }

    /// Whether there are so many entries that they must be written before the turn ends.
    pub fn is_full(&self) -> bool {
        self.0.as_ref().is_some_and(|open| open.recording.bytes().len() >= TRACE_BUFFER)
    }

    /// Writes the new entries. At the size limit the recording ends with an entry for that.
    ///
    /// # Errors
    /// If the entries cannot be written. The process must then stop, because a trace has no gaps.
    pub fn write(&mut self) -> Result<(), TraceError> {
        let Some(open) = &mut self.0 else { return Ok(()) };
        if open.recording.bytes().is_empty() {
            return Ok(());
        }
        if open.files.write(&mut open.recording)? {
            self.0 = None;
        }
        Ok(())
    }

    /// Ends the recording at an orderly stop.
    ///
    /// # Errors
    /// As for [`Recorder::write`].
    pub fn end(&mut self, why: &str) -> Result<(), TraceError> {
        let Some(mut open) = self.0.take() else { return Ok(()) };
        open.recording.end(monotonic_ns(), why);
        open.files.write(&mut open.recording).map(drop)
    }
}
