//! When a journal gives up its space, and with it the records that were deleted from the logs.
//!
//! Under load the files take turns, and new frames replace old ones. With few writes that could take months. So the broker
//! looks at its journals at a fixed interval, and has them emptied in two steps: the files change places, which lets the logs
//! sync their segments, and the earlier file is then cut back to its header.

use std::time::Duration;

/// The time between two looks.
pub const JOURNAL_LOOK_INTERVAL: Duration = Duration::from_secs(5);

/// A minute without a change. Syncing the segments then delays nobody.
const QUIET_LOOKS: u32 = 12;

/// Ten minutes: the longest time for which a journal keeps what retention or compaction has removed.
const MOST_LOOKS: u32 = 120;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum Phase {
    #[default]
    NotDue,
    /// The files change places as soon as the earlier one is free.
    Turn,
    /// They have done so, and the earlier one is emptied as soon as it is free.
    Clear,
}

/// The entries that were added since the last release began.
#[derive(Debug, Default)]
struct Entries {
    looks_since_first: u32,
    looks_since_last: u32,
    has_removed_log: bool,
}

#[derive(Debug, Default)]
pub(super) struct Release {
    pub phase: Phase,
    entries: Option<Entries>,
}

impl Release {
    pub(super) fn entry_added(&mut self, removes_log: bool) {
        let entries = self.entries.get_or_insert_default();
        entries.looks_since_last = 0;
        entries.has_removed_log |= removes_log;
    }

    pub(super) fn look(&mut self, is_disk_full: bool) {
        let Some(entries) = &mut self.entries else { return };
        entries.looks_since_first = entries.looks_since_first.saturating_add(1);
        entries.looks_since_last = entries.looks_since_last.saturating_add(1);
        let is_due = is_disk_full
            || entries.has_removed_log
            || entries.looks_since_last > QUIET_LOOKS
            || entries.looks_since_first > MOST_LOOKS;
        if is_due && self.phase == Phase::NotDue {
            self.phase = Phase::Turn;
            self.entries = None;
        }
    }
}
