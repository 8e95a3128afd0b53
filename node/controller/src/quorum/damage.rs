//! Finds damage in the files of a running node, and writes them again from its memory (Q14).
//!
//! ```text
//!   a read, a check ──▶ found_damage ──▶ new segment, resign ──▶ all before it is replayed ──▶ snapshot ──▶ repaired
//! ```

use actix::{ActorFutureExt, AsyncContext, Context};
use kraft_model::log::Log;
use kraft_model::raft::{Event, FetchOutcome, FetchResponse, Message, StoredState};
use kraft_model::{NodeId, Offset};
use kraft_platform::spawn_blocking;
use kraft_records::Records;
use kraft_storage::{
    LogVersion, MetaProperties, explain, fs, read_meta, read_quorum_state, restore_meta,
};
use tracing::{error, info};

use super::platform::forget_damage;
use super::timers::TimerKey;
use super::{QuorumActor, Work};

/// What the files must contain, and the state of their repair.
pub(super) struct Files {
    properties: MetaProperties,
    /// The last one that the machine has asked to store.
    pub stored: StoredState,
    repair: Repair,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Repair {
    None,
    /// A snapshot must reach this offset.
    Waits(Offset),
    Writes,
}

/// What a check has read.
struct Found {
    damage: Option<String>,
    stored: Option<StoredState>,
    properties: Option<MetaProperties>,
}

impl Files {
    pub(super) fn new(properties: MetaProperties, stored: StoredState) -> Files {
        Files { properties, stored, repair: Repair::None }
    }
}

impl QuorumActor {
    pub(super) fn check_files_later(&mut self, context: &mut Context<Self>) {
        let after = self.config.metadata_check_interval;
        self.timers.set(context, TimerKey::Check, after, |actor, context| {
            actor.timers.fired(TimerKey::Check);
            actor.check_files(context);
        });
    }

    fn check_files(&mut self, context: &mut Context<Self>) {
        let (job, dir) = (self.log.check_job(), self.log.dir());
        let home = self.config.metadata_log_dir.clone();
        let before = (self.log.version(), self.shell.writes.complete_stores());
        let check = spawn_blocking(move || Found {
            damage: job.run(),
            stored: read_quorum_state(&dir).ok(),
            properties: read_meta(&home).ok(),
        });
        context.spawn(actix::fut::wrap_future::<_, Self>(check).map(
            move |found, actor, context| {
                if let Ok(found) = found
                    && !actor.stopped
                {
                    actor.files_checked(found, before, context);
                }
                actor.check_files_later(context);
            },
        ));
    }

    /// Files that this node has changed during the check are judged by the next one.
    fn files_checked(
        &mut self,
        found: Found,
        (version, stores): (LogVersion, Option<u64>),
        context: &mut Context<Self>,
    ) {
        // The disk may no longer be mounted, and nothing must make the place look like it.
        if !fs::is_dir(self.log.dir()) {
            return self.fatal(format!("the directory {} is gone", self.log.dir().display()));
        }
        let is_same = stores.is_some() && stores == self.shell.writes.complete_stores();
        if is_same && found.stored != Some(self.files.stored) {
            self.report_damage("quorum-state");
            self.shell.writes.request_store(self.files.stored);
            self.start_writes(context);
        }
        if found.properties != Some(self.files.properties) {
            self.report_damage("meta.properties");
            let home = &self.config.metadata_log_dir;
            if let Err(error) = restore_meta(home, self.files.properties, self.level) {
                return self.fatal(format!("a damaged file stays damaged: {}", explain(&error)));
            }
        }
        for (file, mended) in [
            ("recovery-point", self.log.mend_recovery_point()),
            ("commit-point", self.log.mend_commit_point()),
        ] {
            match mended {
                Ok(false) => {}
                Ok(true) => self.report_damage(file),
                Err(error) => {
                    return self
                        .fatal(format!("a damaged file stays damaged: {}", explain(&error)));
                }
            }
        }
        let is_same = version == self.log.version() && !self.snapshot_in_progress;
        if let Some(damage) = found.damage.filter(|_| is_same) {
            self.found_damage(&damage, context);
        }
    }

    fn report_damage(&mut self, what: &str) {
        error!(
            what,
            "a file of the metadata is damaged, and is written again: its disk may be failing"
        );
        self.listener.damaged();
    }

    /// A segment or the latest snapshot is damaged. The image has all that they had.
    pub(super) fn found_damage(&mut self, what: &str, context: &mut Context<Self>) {
        if self.files.repair != Repair::None {
            return;
        }
        self.report_damage(what);
        self.log.begin_segment();
        self.files.repair = Repair::Waits(self.log.end());
        if self.quorum.is_leader() && self.quorum.voters().len() > 1 {
            self.run(Work::Quorum(Event::Resign, None), context);
        }
        self.snapshot_if_due(context);
    }

    /// Whether a snapshot of the present image completes a repair. Then the caller writes it.
    pub(super) fn begin_repair(&mut self) -> bool {
        let Repair::Waits(end) = self.files.repair else { return false };
        // A truncation begins a new segment, too.
        let is_due = self.replayed >= end.min(self.log.end()) && self.replayed > Offset::ZERO;
        if is_due {
            self.files.repair = Repair::Writes;
        }
        is_due
    }

    /// The write of a snapshot has ended. If it has failed, the next check finds the damage again.
    pub(super) fn end_repair(&mut self, is_written: bool, context: &mut Context<Self>) {
        match self.files.repair {
            Repair::None => {}
            Repair::Waits(_) => self.snapshot_if_due(context),
            Repair::Writes => {
                self.files.repair = Repair::None;
                if is_written {
                    self.log.drop_hidden_segments();
                    self.start_writes(context);
                    info!("a new snapshot has replaced the damaged files of the metadata log");
                }
            }
        }
    }

    /// A log that was damaged at the start is whole when the leader has no more records for it.
    pub(super) fn note_caught_up(&mut self, from: NodeId, response: &FetchResponse<Records>) {
        if let Some(former_end) = self.log.damaged()
            && self.quorum.has_caught_up(&self.log, from, response)
            && let Some(repaired) = self.log.has_caught_up()
        {
            self.quorum.check_repair(&self.log, former_end, Some(response));
            drop(spawn_blocking(move || forget_damage(repaired)));
        }
    }
}

/// Whether a message has the empty result of a failed read. Its receiver asks again, and gets a snapshot or another leader.
pub(super) fn has_failed_read(message: &Message<Records>) -> bool {
    let Message::FetchResponse(response) = message else { return false };
    matches!(&response.outcome, FetchOutcome::Records { batch: Some(batch), .. } if batch.is_empty())
}
