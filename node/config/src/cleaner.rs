//! The settings of log compaction that do not belong to a topic.

use std::time::Duration;

use kraft_base::limits::CLEANER_MEMORY;

use super::reader::Reader;

/// How a broker compacts logs.
#[derive(Clone, Copy, Debug)]
pub struct CleanerConfig {
    /// `log.cleaner.threads`, or 0 without `log.cleaner.enable`.
    pub threads: usize,
    /// The part of `log.cleaner.dedupe.buffer.size` for one log.
    pub memory: usize,
    /// `log.cleaner.io.max.bytes.per.second`
    pub bytes_per_second: f64,
    /// `log.cleaner.backoff.ms`
    pub interval: Duration,
}

impl CleanerConfig {
    /// The same with the present values of those keys that can change while the broker runs.
    pub fn with(self, text: impl Fn(&'static str) -> String) -> CleanerConfig {
        let memory = text("log.cleaner.dedupe.buffer.size").parse().unwrap_or(0_usize);
        let interval = text("log.cleaner.backoff.ms").parse().map(Duration::from_millis);
        let rate = text("log.cleaner.io.max.bytes.per.second").parse();
        CleanerConfig {
            threads: self.threads,
            memory: (memory / self.threads.max(1)).max(CLEANER_MEMORY),
            bytes_per_second: rate.unwrap_or(self.bytes_per_second),
            interval: interval.unwrap_or(self.interval),
        }
    }
}

pub(super) fn read(reader: &Reader) -> CleanerConfig {
    let is_enabled = reader.flag("log.cleaner.enable");
    let (threads, memory) =
        (reader.count("log.cleaner.threads"), reader.count("log.cleaner.dedupe.buffer.size"));
    let rate = reader.text("log.cleaner.io.max.bytes.per.second");
    CleanerConfig {
        threads: if is_enabled { threads } else { 0 },
        memory: (memory / threads.max(1)).max(CLEANER_MEMORY),
        bytes_per_second: rate.and_then(|rate| rate.parse().ok()).unwrap_or(f64::MAX),
        interval: reader.millis("log.cleaner.backoff.ms"),
    }
}
