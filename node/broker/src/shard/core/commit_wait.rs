//! How long a leader's records have waited for their commit, for `kraft health`.

use std::time::{Duration, Instant};

use kraft_model::Offset;

/// Replication takes milliseconds. This is far below the 30 s after which producers give a request up, and after which a
/// silent follower leaves the ISR.
const LONG: Duration = Duration::from_secs(5);

/// Follows one end of the log at a time until it is committed. So it also notices a high watermark that moves, but slowly.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct CommitWait(Option<Awaited>);

#[derive(Clone, Copy, Debug)]
struct Awaited {
    end: Offset,
    since: Instant,
}

impl CommitWait {
    /// Notes the state of a leader after a step.
    pub(super) fn note(&mut self, high_watermark: Offset, end: Offset, now: Instant) {
        if self.0.is_none_or(|awaited| awaited.end <= high_watermark) {
            self.0 = (high_watermark < end).then_some(Awaited { end, since: now });
        }
    }

    /// The end of the records that have waited for long, if there are any.
    pub(crate) fn overdue(&self, now: Instant) -> Option<Offset> {
        let awaited = self.0.filter(|awaited| now.saturating_duration_since(awaited.since) >= LONG);
        awaited.map(|awaited| awaited.end)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_records_that_have_waited_themselves_are_overdue() {
        let (mut wait, start) = (CommitWait::default(), Instant::now());
        wait.note(Offset(0), Offset(10), start);
        wait.note(Offset(9), Offset(20), start + LONG / 2);
        assert_eq!(wait.overdue(start + LONG / 2), None);
        assert_eq!(wait.overdue(start + LONG), Some(Offset(10)), "the commits are too slow");
        wait.note(Offset(10), Offset(30), start + LONG);
        assert_eq!(wait.overdue(start + LONG), None, "a busy log always has uncommitted records");
        wait.note(Offset(30), Offset(30), start + LONG);
        assert_eq!(wait.overdue(start + 9 * LONG), None);
    }
}
