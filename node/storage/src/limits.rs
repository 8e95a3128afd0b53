//! Limits of storage, each with its reason.

/// With fewer file descriptors the node logs a warning at its start that it may refuse clients.
/// Kafka's documentation recommends 100,000. A small cluster needs half of this for its clients.
pub(crate) const DESCRIPTORS_WANTED: usize = 10_000;

/// Descriptors reserved for files when connections hold all others. Enough for each thread that
/// opens files to have a few.
pub(crate) const DESCRIPTORS_FOR_FILES: usize = 64;

/// The bytes that compaction reads and writes at once. The pause after them is as long as the work: with a
/// megabyte, producers and consumers wait for a few milliseconds at most.
pub(crate) const CLEANER_READ: usize = 1024 * 1024;

/// A compaction gives up when less space is free. It could take the last byte, and the next append would end the process.
pub(crate) const CLEANER_LEAVES: u64 = 4 * 1024 * 1024;

/// The segments that retention examines or renames in one step. They take a few milliseconds.
pub const SEGMENTS_AT_ONCE: usize = 32;

/// The full segments of a log that one background flush opens. With `segment.ms=1` a log gets thousands between two
/// flushes, and each has up to four files.
pub(crate) const FLUSH_SEGMENTS: usize = 8;

/// A log with so many segments begins the next one only when the last is full, whatever `segment.ms` says. Otherwise a
/// producer's timestamps could make a segment of each batch, and one truncation would block the thread for
/// minutes: renaming the files of so many takes half a second.
pub(crate) const MANY_SEGMENTS: usize = 10_000;

/// A checkpoint gives a log a new resume point if it has grown by so much, or by a quarter of a segment. Less is not worth
/// the files: a start scans it in about a millisecond.
pub(crate) const RESUME_BYTES: u64 = 1024 * 1024;

/// A directory with fewer logs writes its checkpoints completely each time. That costs little more than their fsyncs, and
/// keeps Kafka's files up to date.
pub(crate) const CHANGE_LOG_FROM_LOGS: usize = 256;

/// The longest change log of checkpoints. A start reads it, and the complete write that replaces it costs about as much as its
/// lines have.
pub(crate) const CHANGE_LOG_LINES_PER_LOG: usize = 2;

/// A start reads the batches behind the last entry of a time index if they are at most so many bytes. There are more only
/// if timestamps do not rise, and these are read when retention or a search needs them.
pub(crate) const TIMES_READ_AT_START: u64 = 4 * 1024 * 1024;

/// A full disk ends a segment, or removes its deleted beginning, for at least so many bytes. Fewer are not worth the files.
pub(crate) const WORTH_FREEING: u64 = 64 * 1024;

/// A step of retention ends after so many bytes. It reads a segment from its largest timestamp on, which may be its first.
pub(crate) const RETENTION_READ: u64 = 64 * 1024 * 1024;

/// The sizes of a journal, all in proportion to `log.journal.bytes`. The figures below are those of the default.
#[derive(Clone, Copy, Debug)]
pub(crate) struct JournalLimits {
    pub bytes: u64,
}

impl Default for JournalLimits {
    fn default() -> JournalLimits {
        JournalLimits { bytes: 256 * 1024 * 1024 }
    }
}

impl JournalLimits {
    /// More than the headers of a frame and an entry take.
    pub(crate) const OVERHEAD: u64 = 64;

    /// The frames of one file: nearly 128 MiB. The rest is for its header, and for the room that is written in advance.
    pub(crate) fn file(self) -> u64 {
        self.bytes / 2 - 2 * self.step()
    }

    /// The most room that is written in advance at once: 1 MiB, which delays a commit by about a millisecond.
    pub(crate) fn step(self) -> u64 {
        self.bytes / 256
    }

    /// The largest append that goes to the journal: 128 KiB. To write more a second time takes longer than to sync its segment.
    pub(crate) fn entry(self) -> u64 {
        (self.bytes / 16).min(128 * 1024)
    }

    /// The size from which a file with entries of so many logs gives way to the other. Each of them then syncs its segments, so
    /// it is 64 KiB for each log, from 4 MiB up to half of the file.
    pub(crate) fn turn(self, logs: u64) -> u64 {
        (logs * (self.bytes / 4096)).clamp(self.bytes / 64, self.bytes / 4)
    }
}
