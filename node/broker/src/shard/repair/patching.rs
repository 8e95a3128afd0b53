//! Fills the holes of logs with the records of other replicas (D9), one segment at a time. This is the shell of [`Search`],
//! which decides whom to ask and what to write.
//!
//! ```text
//!  want ─▶ begin ─▶ ask a replica ─▶ found ─▶ ask again, or the next one ... ─▶ job ─▶ repaired
//! ```

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use kraft_model::cleaner::PurgePoint;
use kraft_model::collect::IndirectSort;
use kraft_model::metadata::Brokers;
use kraft_model::repair::{
    self, Answer, Damage, Progress, Question, Remedy, Search, Segment, Situation,
};
use kraft_model::replica::Event;
use kraft_model::{NodeId, Offset, Shipped, TopicPartition};
use kraft_peer::{Repair, Supply, verify};
use kraft_records::Records;
use kraft_storage::{Hole, explain};
use tracing::{error, info, warn};

use super::Repairs;
use crate::shard::command::{Command, RepairCommand, RepairedLog};
use crate::shard::core::{Core, Notice};
use crate::shard::dependencies::DiskFailure;
use crate::shard::metrics::add;

/// The time for a replica's response. Then the next one is asked.
const PATIENCE: Duration = Duration::from_secs(3);

/// The shortest and the longest pause before holes are tried again.
const PAUSES: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(3));

#[derive(Default)]
pub(super) struct Patching {
    logs: BTreeMap<TopicPartition, Wanted>,
    attempt: Option<Attempt>,
    /// The number of damaged logs in the metrics.
    reported: usize,
}

/// A log that waits for its repair.
struct Wanted {
    at: Instant,
    pause: Duration,
    /// The present pass has tried the holes below.
    from: Offset,
    /// In this pass a replica may have had the records, and has not sent them yet.
    peer_may_have_records: bool,
    /// A segment to write again although it has no hole.
    flawed: Option<Offset>,
    /// The operator was told that no replica has some records.
    is_reported: bool,
    /// In every pass so far, some replica may have had the records.
    repair_expected: bool,
}

/// The collection of records for one segment.
struct Attempt {
    id: TopicPartition,
    log: u64,
    offset: Offset,
    search: Search,
    /// The records that the search has accepted.
    patch: Vec<Records>,
    accepts_loss: bool,
    /// `None` while the job runs.
    deadline: Option<Instant>,
}

impl Attempt {
    fn tell(&mut self, core: &Core, event: repair::Event) -> Progress {
        self.search.step(&situation(core, self.id), event)
    }
}

impl Patching {
    /// The log has new holes, or a flawed segment.
    pub(super) fn want(&mut self, core: &Core, id: TopicPartition, flawed: Option<Offset>) {
        let (at, pause, from) = (core.now, PAUSES.0, Offset::ZERO);
        let flawed = flawed.or(self.logs.get(&id).and_then(|it| it.flawed));
        let repair_expected = !situation(core, id).sources.is_empty();
        let wanted = Wanted {
            at,
            pause,
            from,
            peer_may_have_records: false,
            flawed,
            is_reported: false,
            repair_expected,
        };
        self.logs.insert(id, wanted);
    }

    pub(super) fn repair_expected(&self, id: TopicPartition) -> bool {
        self.logs.get(&id).is_some_and(|wanted| wanted.repair_expected && wanted.pause < PAUSES.1)
    }

    /// A replica says this before it sends records.
    pub(super) fn note_cleaned(
        &mut self,
        core: &Core,
        peer: NodeId,
        id: TopicPartition,
        point: PurgePoint,
    ) {
        if let Some(attempt) = self.attempt_at(id) {
            attempt.tell(core, repair::Event::Cleaned { peer, point });
        }
    }

    fn attempt_at(&mut self, id: TopicPartition) -> Option<&mut Attempt> {
        self.attempt.as_mut().filter(|attempt| attempt.id == id)
    }

    pub(super) fn next_due(&self) -> Option<Instant> {
        match &self.attempt {
            Some(attempt) => attempt.deadline,
            None => self.logs.values().map(|wanted| wanted.at).min(),
        }
    }
}

impl Repairs {
    pub(super) fn repair(&mut self, core: &mut Core) {
        if self.patching.next_due().is_some_and(|at| at <= core.now) {
            match &mut self.patching.attempt {
                Some(attempt) => {
                    attempt.tell(core, repair::Event::Unanswered);
                    self.ask_for_records(core);
                }
                None => self.begin_repair(core),
            }
        }
        let now = self.patching.logs.len();
        let before = std::mem::replace(&mut self.patching.reported, now);
        if now != before {
            core.metrics.damaged.fetch_add(now as i64 - before as i64, Ordering::Relaxed);
        }
    }

    fn begin_repair(&mut self, core: &mut Core) {
        let first = self.patching.logs.iter_mut().min_by_key(|(_, wanted)| wanted.at);
        let Some((&id, wanted)) = first else { return };
        let Some(slot) = core.slots.get(&id).filter(|slot| !slot.is_offline) else {
            self.patching.logs.remove(&id);
            return;
        };
        let mut holes = slot.log.holes();
        holes.retain(|hole| hole.to > wanted.from);
        let first = holes.first().map(|hole| hole.from.max(wanted.from));
        let Some(offset) = wanted.flawed.take().or(first) else { return self.end_pass(core, id) };
        let end = slot.log.segment_end(offset);
        if first.is_some_and(|first| first == offset) {
            wanted.from = end;
        }
        let damage = Damage {
            holes: holes.iter().map(|hole| hole.from..hole.to).collect(),
            offsets: offset..end,
            high_watermark: slot.replica.high_watermark(),
            is_alone: slot.replica.is_leader() && slot.partition.isr.len() == 1,
        };
        self.patching.attempt = Some(Attempt {
            id,
            log: slot.log.number(),
            offset,
            search: Search::new(Shipped, &damage, &situation(core, id)),
            patch: Vec::new(),
            accepts_loss: false,
            deadline: None,
        });
        self.ask_for_records(core);
    }

    fn ask_for_records(&mut self, core: &mut Core) {
        let Some(mut attempt) = self.patching.attempt.take() else { return };
        while let Some(Question { peer, offsets }) = attempt.search.question() {
            let wanted = Repair::Wanted { from: offsets.start, to: offsets.end };
            if core.image.is_active(peer) && core.send_repair(peer, attempt.id, wanted) {
                attempt.deadline = Some(core.now + PATIENCE);
                self.patching.attempt = Some(attempt);
                return;
            }
            attempt.tell(core, repair::Event::Unanswered);
        }
        self.write_patch(core, attempt);
    }

    pub(super) fn found_records(
        &mut self,
        core: &mut Core,
        peer: NodeId,
        id: TopicPartition,
        from: Offset,
        supply: Supply<Records>,
    ) {
        let Some(attempt) = self.patching.attempt_at(id) else { return };
        let answer = match &supply {
            Supply::Records(records) => Answer::Records {
                offsets: records.base..records.end,
                bytes: records.bytes.len(),
                is_intact: verify(records).is_ok(),
            },
            Supply::Later => Answer::Later,
            Supply::Never => Answer::Never,
        };
        match (attempt.tell(core, repair::Event::Answered { peer, from, answer }), supply) {
            (Progress::Unchanged, _) => return,
            (Progress::Accepted, Supply::Records(records)) => attempt.patch.push(records),
            _ => {}
        }
        self.ask_for_records(core);
    }

    fn write_patch(&mut self, core: &mut Core, mut attempt: Attempt) {
        let Attempt { id, log, offset, .. } = attempt;
        let situation = situation(core, id);
        let slot = core.slots.get_mut(&id).filter(|it| it.log.number() == log && !it.is_offline);
        let Some((slot, wanted)) = slot.zip(self.patching.logs.get_mut(&id)) else { return };
        let end = slot.log.segment_end(offset);
        let segment = Segment {
            has_holes: slot.log.holes().iter().any(|hole| hole.within(offset, end).is_some()),
            has_wrong_epochs: slot.log.has_wrong_epochs(offset),
            is_outdated: slot.log.is_outdated(offset),
        };
        wanted.peer_may_have_records |= !attempt.search.is_final();
        let remedy = attempt.search.remedy(&situation, segment);
        if remedy == Remedy::Wait {
            return;
        }
        let accepts_loss = remedy == Remedy::GiveUp;
        let Some(mut job) = slot.log.repair_job(offset) else { return };
        if accepts_loss {
            let log = slot.log.dir();
            error!(log = %log.display(), %offset, "damaged records are given up: no replica has them, and unclean.leader.election.enable is true");
            let holes = slot.log.holes().into_iter().filter_map(|hole| hole.within(offset, end));
            let holes = Vec::from_iter(holes.map(|hole| hole.from..hole.to));
            core.note_given_up(id, &holes, &attempt.patch);
        }
        attempt.patch.indirect_sort_by_key(|records| records.base);
        (job.patch, job.accepts_loss) = (std::mem::take(&mut attempt.patch), accepts_loss);
        job.corrects_epochs = remedy == Remedy::CorrectEpochs;
        self.patching.attempt = Some(Attempt { deadline: None, accepts_loss, ..attempt });
        let handle = core.handle.clone();
        drop(kraft_platform::spawn_blocking(move || {
            let bytes = job.patch.iter().map(|records| records.bytes.len()).sum();
            handle.deliver(Command::Repair(RepairCommand::Repaired(RepairedLog {
                id,
                log,
                bytes,
                result: job.run(),
            })));
        }));
    }

    pub(super) fn repaired(&mut self, core: &mut Core, repaired: RepairedLog) {
        let RepairedLog { id, log, bytes, result } = repaired;
        let Some(Attempt { offset, accepts_loss, .. }) = self.patching.attempt.take() else {
            return;
        };
        let slot = core.slots.get_mut(&id).filter(|it| it.log.number() == log && !it.is_offline);
        let Some((slot, wanted)) = slot.zip(self.patching.logs.get_mut(&id)) else { return };
        let (before, end) = (slot.log.holes(), slot.log.segment_end(offset));
        match result.map(|repaired| slot.log.repaired(repaired)) {
            Ok(true) if slot.log.holes() != before => {
                add(&core.metrics.bytes_repaired, bytes);
                if accepts_loss {
                    let closed = offsets_in(&before).saturating_sub(offsets_in(&slot.log.holes()));
                    add(&core.metrics.records_given_up, closed);
                }
                // The segment may have more holes than one job could fill.
                wanted.from = wanted.from.min(offset);
            }
            // The disk had room only to divide the segment.
            Ok(true) if slot.log.segment_end(offset) < end => {
                wanted.from = wanted.from.min(offset);
                wanted.flawed = wanted.flawed.or(before.is_empty().then_some(offset));
            }
            Ok(_) => wanted.peer_may_have_records = true,
            Err(error) => {
                wanted.peer_may_have_records = true;
                slot.log.end_cleaning();
                warn!(error = explain(&error), "a repair has failed, and will be retried");
            }
        }
        let failure = slot.log.failure().map(DiskFailure::from);
        let is_whole = !before.is_empty() && !slot.log.has_holes() && wanted.flawed.is_none();
        // The next checkpoint deletes the damaged segment.
        core.notify(Notice::WantsCheckpoint(id));
        if let Some(failure) = failure {
            core.fail(id, &failure);
        } else if is_whole {
            // At once, because the next marker needs the producers of the repaired records.
            self.end_pass(core, id);
        }
    }

    /// Each hole was tried once.
    fn end_pass(&mut self, core: &mut Core, id: TopicPartition) {
        let Some((slot, wanted)) = core.slots.get(&id).zip(self.patching.logs.get_mut(&id)) else {
            return;
        };
        let (dir, holes) = (slot.log.dir(), slot.log.holes());
        let Some(hole) = holes.first() else {
            self.patching.logs.remove(&id);
            if slot.log.producers().is_err() {
                return self.scrub.suspect(id, slot.start()..slot.end());
            }
            info!(log = %dir.display(), "the log is repaired");
            add(&core.metrics.repairs, 1);
            core.step(id, Event::Repaired);
            return core.step(id, Event::Damaged(false));
        };
        let peer_may_have_records = std::mem::take(&mut wanted.peer_may_have_records);
        wanted.repair_expected &= peer_may_have_records;
        if !peer_may_have_records && !std::mem::replace(&mut wanted.is_reported, true) {
            error!(
                log = %dir.display(), from = %hole.from, to = %hole.to,
                "no replica has these damaged records, so consumers stop before them. Restore the segment from a \
                 backup, or give them up with unclean.leader.election.enable=true for the topic"
            );
        }
        (wanted.at, wanted.from) = (core.now + wanted.pause, Offset::ZERO);
        wanted.pause = (2 * wanted.pause).min(PAUSES.1);
        // D4: another leader could not serve these records either.
        let is_urgent = holes.iter().any(|hole| hole.to > slot.replica.high_watermark());
        core.step(id, Event::Damaged(is_urgent));
    }
}

fn situation(core: &Core, id: TopicPartition) -> Situation {
    let Some(slot) = core.slots.get(&id) else { return Situation::default() };
    Situation {
        sources: repair::sources(&slot.partition, core.me()),
        purge_point: Some(slot.log.purge_point()),
        allows_loss: slot.settings.unclean,
    }
}

fn offsets_in(holes: &[Hole]) -> usize {
    holes.iter().map(|hole| hole.to.since(hole.from) as usize).sum()
}
