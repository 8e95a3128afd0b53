//! D7: `.kraft_checkpoint` has the offsets of Kafka's three checkpoints once more, with a checksum. It decides while
//! it is valid. So the loss of any one of the four files, or a change in it, has no effect.
//!
//! A line for each log: `topic partition topicId logStart highWatermark recoveryPoint epoch`. The epoch is that of the
//! last committed record, because no checksum covers it in its batch.

use std::collections::BTreeMap;
use std::fmt::Write;

use kraft_model::{Offset, TopicId};

use crate::state_files::checksummed;

pub(super) const NAME: &str = ".kraft_checkpoint";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Entry {
    pub topic: TopicId,
    pub log_start: Offset,
    pub high_watermark: Offset,
    pub recovery_point: Offset,
    /// -1 if the log has no committed record.
    pub epoch: i32,
}

impl Entry {
    /// Whether all that `before` says of the log is still true. A log without an entry begins at 0.
    pub(super) fn continues(&self, before: Option<Entry>) -> bool {
        let Some(before) = before else { return self.log_start == Offset::ZERO };
        (self.topic, self.log_start) == (before.topic, before.log_start)
            && self.high_watermark >= before.high_watermark
            && self.recovery_point >= before.recovery_point
            && self.epoch >= before.epoch
    }
}

pub(super) type Entries = BTreeMap<(String, i32), Entry>;

pub(super) fn text(entries: &Entries) -> String {
    let mut text = String::new();
    for ((name, partition), entry) in entries {
        let Entry { topic, log_start, high_watermark, recovery_point, epoch } = entry;
        // Writing to a String cannot fail.
        let _ = writeln!(
            text,
            "{name} {partition} {topic} {log_start} {high_watermark} {recovery_point} {epoch}"
        );
    }
    checksummed::seal(text)
}

pub(super) fn parse(content: &[u8]) -> Option<Entries> {
    checksummed::open(content)?.lines().map(line).collect()
}

fn line(line: &str) -> Option<((String, i32), Entry)> {
    let words: Vec<_> = line.split(' ').collect();
    let [name, partition, topic, start, committed, flushed, epoch] = words[..] else { return None };
    let offset = |word: &str| word.parse().ok().map(Offset);
    let entry = Entry {
        topic: topic.parse().ok()?,
        log_start: offset(start)?,
        high_watermark: offset(committed)?,
        recovery_point: offset(flushed)?,
        epoch: epoch.parse().ok()?,
    };
    Some(((name.to_owned(), partition.parse().ok()?), entry))
}
