//! Judges a follower: what it fetches, and what each response does to its log.

use kraft_model::log::{Extent, Log};
use kraft_model::replica::small_log::{SmallBatch, SmallLog};
use kraft_model::replica::{
    DataLog, Effect, Event, FetchOutcome, FetchPosition, Objection, ShorterLog,
};
use kraft_model::{EpochEnd, LeaderEpoch, Offset};

use super::known::{Known, ME, part_below};
use super::state::{State, Step, have_same_records};
use crate::judged::{Verdict, ensure};

pub(super) fn position(step: &Step<'_>) -> Verdict {
    let State { replica, known, log, .. } = step.after;
    ensure(replica.fetching() == known.fetch, "the shell has another fetch than the machine")?;
    if let Event::FetchFailed { leader, position } = *step.event {
        let again =
            (known.fetch == Some((leader, position))).then_some(Effect::Fetch { leader, position });
        return ensure(step.effects == again.as_slice(), "not just the open fetch is repeated");
    }
    let Some((leader, sent)) = known.fetch else { return Ok(()) };
    ensure(known.follows() && known.leader() == Some(leader), "it fetches from another broker")?;
    let (offset, log_start) = (log.end(), log.start());
    let last_epoch = LeaderEpoch(part_below(log, offset).epoch);
    let now = FetchPosition { leader_epoch: known.epoch(), offset, last_epoch, log_start };
    // Kafka's leaders do not need a new start.
    let is_old = !known.compares_logs && step.before.known.fetch == known.fetch;
    let is_right =
        sent == now || (is_old && (sent.leader_epoch, sent.offset) == (known.epoch(), offset));
    ensure(is_right, "its fetch does not describe its log")?;
    ensure(step.after.written() >= offset, "its fetch acknowledges unflushed records")
}

pub(super) fn responses(step: &Step<'_>) -> Verdict {
    let Step { before, after, .. } = *step;
    let mut expected = Reaction {
        known: &before.known,
        log: before.log,
        committed: step.old_high_watermark(),
        pauses: false,
        objects: None,
    };
    match step.event {
        Event::Fetched { leader, answer } if before.known.awaits(*leader, answer) => {
            expected.react(&answer.outcome);
            ensure(step.has(&Effect::StopFetching) == expected.pauses, "it pauses wrongly")?;
        }
        Event::Fetched { .. } => {
            return ensure(step.changes_nothing() && step.effects.is_empty(), "a late one counts");
        }
        // These have their own judges.
        Event::Append { .. }
        | Event::StartMoved(_)
        | Event::Objection { .. }
        | Event::Overruled { .. } => return Ok(()),
        _ if after.known.leads() => expected.committed = after.high_watermark(),
        _ => {}
    }
    ensure(have_same_records(&expected.log, &after.log), "its log has other records")?;
    ensure(after.high_watermark() == expected.committed, "it has another high watermark")?;
    let protest = step.effects.iter().find_map(|effect| match *effect {
        Effect::Object { leader, objection } => Some((Some(leader), Some(objection))),
        Effect::Reject { leader, .. } => Some((leader, None)),
        _ => None,
    });
    let known = &before.known;
    let due = expected.objects.map(|it| (known.leader(), known.compares_logs.then_some(it)));
    ensure(protest == due, "it does not object exactly when records would be lost")
}

/// What a response must do to the follower.
struct Reaction<'a> {
    known: &'a Known,
    log: SmallLog,
    committed: Offset,
    pauses: bool,
    objects: Option<Objection>,
}

impl Reaction<'_> {
    fn react(&mut self, outcome: &FetchOutcome<SmallBatch>) {
        match *outcome {
            FetchOutcome::Records { records, high_watermark, log_start } => {
                self.append(records, high_watermark, log_start);
            }
            FetchOutcome::Diverging(common) => self.diverge(common),
            FetchOutcome::OutOfRange { log_start, end }
            | FetchOutcome::OutOfRangeWithProducers { log_start, end, .. } => {
                self.leave_range(log_start, end)
            }
            FetchOutcome::Refused(_) => self.pauses = true,
            FetchOutcome::Shorter(leader) => self.compare(leader),
        }
    }

    /// F1: only a log without records that the leader has takes a batch that begins before its end.
    fn append(&mut self, records: SmallBatch, committed: Offset, leader_start: Offset) {
        let (start, end) = (self.log.start().max(leader_start), self.log.end());
        if end <= start && records.base() < end && end < records.end() {
            self.log.restart_at(records.base());
        }
        if records.base() != self.log.end() && !records.records.is_empty() {
            self.pauses = true;
            return;
        }
        self.log.append(records);
        self.committed = self.committed.max(committed.min(self.log.end()));
        self.log.advance_start(start.min(self.committed).max(self.log.start()));
    }

    /// L4: a record stays if the leader may have it too.
    fn diverge(&mut self, common: EpochEnd) {
        let early = self.log.records().iter().filter(|it| i32::from(it.epoch) <= common.epoch);
        let at = self.log.start().plus(early.count() as i64).min(common.end);
        let to = at.max(self.log.start());
        if to == self.log.end() {
            self.pauses = true;
        } else if self.defends(to) {
            self.object(at, None);
        } else {
            self.truncate(to);
        }
    }

    fn leave_range(&mut self, start: Offset, end: Offset) {
        let is_ahead = self.log.end() > end;
        let is_left_behind = self.log.end() <= start && self.log.start() < start;
        if is_ahead && self.defends(end) {
            self.object(end, None);
        } else if is_ahead && self.log.start() <= end {
            self.truncate(end);
        } else if is_ahead || is_left_behind {
            self.log.restart_at(start);
            self.committed = start;
        } else {
            self.pauses = true;
        }
    }

    /// D3, D6
    fn compare(&mut self, ShorterLog { start, kept }: ShorterLog) {
        if self.committed < kept.end && self.lacks(kept) {
            let epoch = if kept.epoch < 0 { i32::MAX } else { kept.epoch };
            return self.diverge(EpochEnd { epoch, ..kept });
        }
        if self.log.flushed() < kept.end.min(self.log.end()) {
            self.pauses = true;
            return;
        }
        if (self.log.start()..=self.log.end()).contains(&start) {
            self.log.advance_start(start);
            self.committed = self.committed.max(start);
        }
        self.object(kept.end, Some(self.log.start()));
    }

    fn lacks(&self, part: EpochEnd) -> bool {
        let own = self.log.end_of_epoch(part.epoch);
        own.epoch != part.epoch || own.end < part.end
    }

    /// D3: whether it refuses to give up the records from `at` on.
    fn defends(&self, at: Offset) -> bool {
        at < self.committed && (self.known.compares_logs || self.known.is_in_isr(ME))
    }

    fn object(&mut self, at: Offset, log_start: Option<Offset>) {
        self.objects = Some(Objection { leader_epoch: self.known.epoch(), at, log_start });
        self.pauses = true;
    }

    fn truncate(&mut self, to: Offset) {
        self.log.truncate(to);
        self.committed = self.committed.min(to);
    }
}
