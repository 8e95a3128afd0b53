//! Looks for damage (D9): at once where a read has failed, and slowly in all logs, one segment after the other.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::{Duration, Instant};

use kraft_config::NodeConfig;
use kraft_model::replica::Event;
use kraft_model::{Offset, TopicPartition};
use kraft_storage::{CheckJob, Findings, Flaw, explain};
use tracing::{error, warn};

use super::Repairs;
use crate::shard::command::{CheckedLog, Command, RepairCommand};
use crate::shard::core::{Core, Notice};
use crate::shard::metrics::add;

/// For the rate limit, a segment counts as at least this large: its files must be opened too.
const SMALLEST_SEGMENT: f64 = 128.0 * 1024.0;

/// The pause after a failed read for which a check has found no reason.
const FALSE_ALARM: Duration = Duration::from_millis(200);

pub(super) struct Scrub {
    /// The offsets to check at once.
    suspects: BTreeMap<TopicPartition, Range<Offset>>,
    /// `None` while such a check runs.
    urgent_at: Option<Instant>,
    /// The logs that the present round has not finished, each with its next offset.
    round: Vec<(TopicPartition, Offset)>,
    next_round_at: Instant,
    /// `None` while the round checks a segment, and if there are no rounds.
    next_at: Option<Instant>,
}

impl Scrub {
    pub(super) fn new(now: Instant, config: &NodeConfig) -> Scrub {
        let next_round_at = now + config.scrub_interval;
        Scrub {
            suspects: BTreeMap::new(),
            urgent_at: Some(now),
            round: Vec::new(),
            next_round_at,
            next_at: (config.scrub_bytes_per_second > 0).then_some(next_round_at),
        }
    }

    pub(super) fn next_due(&self) -> Option<Instant> {
        self.urgent_at.filter(|_| !self.suspects.is_empty()).into_iter().chain(self.next_at).min()
    }

    pub(super) fn suspect(&mut self, id: TopicPartition, offsets: Range<Offset>) {
        let known = self.suspects.entry(id).or_insert(offsets.clone());
        *known = known.start.min(offsets.start)..known.end.max(offsets.end);
    }
}

impl Repairs {
    pub(super) fn scrub(&mut self, core: &Core) {
        if self.scrub.urgent_at.is_some_and(|at| at <= core.now) {
            self.check_suspect(core);
        }
        if self.scrub.next_at.is_some_and(|at| at <= core.now) {
            self.continue_round(core);
        }
    }

    fn check_suspect(&mut self, core: &Core) {
        let Some((id, offsets)) = self.scrub.suspects.pop_first() else { return };
        let Some(slot) = core.slots.get(&id).filter(|slot| !slot.is_offline) else { return };
        let job = slot.log.check_job(offsets.start);
        if job.end() < offsets.end.min(slot.end()) {
            self.scrub.suspect(id, job.end()..offsets.end);
        }
        self.scrub.urgent_at = None;
        self.run_check(core, id, offsets.start, job);
    }

    fn continue_round(&mut self, core: &Core) {
        if self.scrub.round.is_empty() {
            if core.now < self.scrub.next_round_at {
                self.scrub.next_at = Some(self.scrub.next_round_at);
                return;
            }
            self.scrub.next_round_at = core.now + core.config.scrub_interval;
            self.scrub.round = core.slots.keys().map(|id| (*id, Offset::ZERO)).collect();
        }
        let Some((id, from)) = self.scrub.round.pop() else { return };
        let Some(slot) = core.slots.get(&id).filter(|slot| !slot.is_offline) else { return };
        let from = from.max(slot.start());
        let mut job = slot.log.check_job(from);
        job.bytes_per_second = Some(scrub_rate(core));
        if job.end() < slot.end() {
            self.scrub.round.push((id, job.end()));
        } else {
            // The leader has no record that this replica lacks.
            job.deletes_remains =
                slot.replica.is_follower() && slot.partition.isr.contains(&core.me());
        }
        self.scrub.next_at = None;
        self.run_check(core, id, from, job);
    }

    fn run_check(&mut self, core: &Core, id: TopicPartition, from: Offset, job: CheckJob) {
        let log = core.slots.get(&id).map_or(0, |slot| slot.log.number());
        let (handle, is_urgent) = (core.handle.clone(), job.bytes_per_second.is_none());
        let (bytes, version, began) = (job.size(), job.version(), core.now);
        let run = move || {
            let result = job.run();
            let checked = CheckedLog { id, log, version, from, is_urgent, bytes, began, result };
            handle.deliver(Command::Repair(RepairCommand::Checked(checked)));
        };
        // A long check with pauses would keep a thread of the pool from other work.
        if is_urgent || bytes < SMALLEST_SEGMENT as u64 {
            drop(kraft_platform::spawn_blocking(run));
        } else if let Err(error) = kraft_platform::spawn_thread("scrub", run) {
            warn!(%error, "no thread to check a log");
            self.scrub.next_at = Some(core.now + core.config.scrub_interval);
        }
    }

    pub(super) fn checked(&mut self, core: &mut Core, checked: CheckedLog) {
        let CheckedLog { id, log, version, from, is_urgent, bytes, began, result } = checked;
        add(&core.metrics.bytes_scrubbed, bytes as usize);
        let slot = core.slots.get_mut(&id).filter(|it| it.log.number() == log && !it.is_offline);
        let had_holes = slot.as_ref().is_some_and(|slot| slot.log.has_holes());
        let findings = slot.and_then(|slot| match result {
            Ok(checked) => {
                let mut findings = slot.log.checked(checked)?;
                // A read of committed records also needs the indexes of later segments.
                findings.has_rebuilt_aborted |= is_urgent && slot.log.restore_aborted(from);
                Some(findings)
            }
            Err(_) if version != slot.log.version() => None,
            Err(error) => {
                warn!(error = explain(&error), "a log cannot be checked for damage");
                None
            }
        });
        let is_fruitless = findings.as_ref().is_none_or(|it| *it == Findings::default());
        if is_urgent {
            let pauses = is_fruitless && !self.scrub.suspects.contains_key(&id);
            self.scrub.urgent_at = Some(core.now + FALSE_ALARM * u32::from(pauses));
        } else {
            let seconds = (bytes as f64).max(SMALLEST_SEGMENT) / scrub_rate(core);
            self.scrub.next_at = Some(began + Duration::from_secs_f64(seconds));
        }
        if let Some(findings) = findings {
            note_findings(core, id, findings);
        }
        // The segment was put back, and the next marker needs its producers.
        if had_holes && core.slots.get(&id).is_some_and(|slot| !slot.log.has_holes()) {
            core.step(id, Event::Repaired);
        }
    }
}

/// This shard's part of `log.scrub.bytes.per.second`.
fn scrub_rate(core: &Core) -> f64 {
    (core.config.scrub_bytes_per_second as f64 / core.outside.router.shards.len() as f64).max(1.0)
}

fn note_findings(core: &mut Core, id: TopicPartition, findings: Findings) {
    let Some(slot) = core.slots.get(&id) else { return };
    let Findings { holes, flawed, has_rebuilt_aborted } = findings;
    let dir = slot.log.dir();
    let log = dir.display();
    if let Some(failure) = slot.log.failure() {
        return core.fail(id, &failure.into());
    }
    if has_rebuilt_aborted {
        warn!(%log, "an index of aborted transactions was damaged, and is rebuilt from the log");
    }
    if let Some((base, flaw)) = flawed {
        let what = match flaw {
            Flaw::Detached => "the file of a segment was removed or replaced",
            Flaw::LostTimes => "the time index of a segment has lost entries",
            Flaw::Junk => "a segment has invalid bytes beside its records",
        };
        warn!(%log, %base, "{what}; it is written again");
    }
    for hole in &holes {
        let next = match slot.log.is_outdated(hole.from) {
            true => {
                "their segment is not the one that compaction has written, so it is fetched again"
            }
            false => "they are fetched again if another replica has them",
        };
        error!(%log, from = %hole.from, to = %hole.to, "records are damaged; {next}");
    }
    let found = holes.len() + usize::from(has_rebuilt_aborted) + usize::from(flawed.is_some());
    add(&core.metrics.damage_found, found);
    if !holes.is_empty() || flawed.is_some() {
        // The log may have a new segment, which wants a flush.
        core.notify(Notice::WantsCheckpoint(id));
        core.want_repair(id, flawed.map(|(base, _)| base));
    }
}
