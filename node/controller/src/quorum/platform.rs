//! The links, timers and disk of this process, in the form that the quorum's shell needs.
//!
//! Writes run on the blocking pool. A failed write ends the process, so that no message leaves that
//! depends on it.

use std::time::Duration;

use actix::{ActorFutureExt, AsyncContext, Context};
use kraft_base::disk_jobs::DiskJobs;
use kraft_base::milestone::Milestone;
use kraft_model::NodeId;
use kraft_model::Shipped;
use kraft_model::log::Log;
use kraft_model::raft::{Event, Message, StoredState};
use kraft_model::shell::Platform;
use kraft_model::shell::quorum::{ParkedFetch, QuorumShell, WriteJob};
use kraft_platform::spawn_blocking;
use tokio::task::JoinError;

use super::answer_links::AnswerLinks;
use super::timers::TimerKey;
use super::{QuorumActor, Work};
use kraft_base::timers::Timers;
use kraft_peer::{LinkId, Links, witness};
use kraft_records::Records;
use kraft_storage::{
    Flushed, ForgetDamage, MetadataLog, StorageError, explain, write_quorum_state,
};

/// The parts of the actor that its shell uses.
pub(super) struct NodePlatform<'a> {
    me: NodeId,
    log: &'a mut MetadataLog,
    links: &'a Links,
    disk_jobs: &'a DiskJobs,
    answer_links: &'a AnswerLinks,
    timers: &'a mut Timers<TimerKey>,
    /// The longest wait of a parked fetch.
    max_wait: Duration,
    context: &'a mut Context<QuorumActor>,
}

impl Platform for NodePlatform<'_> {
    type Peer = NodeId;
    type Message = Message<Records>;
    type Timer = ParkedFetch;
    type Job = WriteJob;

    fn send(&mut self, to: NodeId, message: Message<Records>) {
        witness::with(|witness| witness.sends(self.me, to, &message));
        self.answer_links.send(self.links, to, message);
    }

    fn set_timer(&mut self, ParkedFetch(from): ParkedFetch) {
        let key = TimerKey::ParkedFetch(from);
        self.timers.set(self.context, key, self.max_wait, move |actor, context| {
            actor.timers.fired(key);
            if let Some(event) = actor.shell.fetch_expired(from) {
                actor.run(Work::Quorum(event, None), context);
            }
        });
    }

    fn cancel_timer(&mut self, ParkedFetch(from): ParkedFetch) {
        self.timers.cancel(self.context, TimerKey::ParkedFetch(from));
    }

    fn start(&mut self, job: WriteJob) {
        match job {
            WriteJob::Store(state) => self.store(state),
            WriteJob::Flush => self.flush(),
        }
    }
}

impl NodePlatform<'_> {
    fn store(&mut self, state: StoredState) {
        let dir = self.log.dir();
        let write = spawn_blocking(move || write_quorum_state(&dir, &state));
        let write = actix::fut::wrap_future::<_, QuorumActor>(write);
        self.context.spawn(write.map(|done, actor, context| actor.stored(done, context)));
    }

    fn flush(&mut self) {
        let (job, awaited) = (self.log.flush_job(), self.disk_jobs.begin());
        let write = spawn_blocking(move || {
            let _awaited = awaited;
            job.run()
        });
        let write = actix::fut::wrap_future::<_, QuorumActor>(write);
        self.context.spawn(write.map(|done, actor, context| actor.flushed(done, context)));
    }
}

impl QuorumActor {
    /// The shell and its platform.
    pub(super) fn shell<'a>(
        &'a mut self,
        context: &'a mut Context<Self>,
    ) -> (&'a mut QuorumShell<Shipped, Records, LinkId>, NodePlatform<'a>) {
        let platform = NodePlatform {
            me: self.me.id,
            log: &mut self.log,
            links: &self.links,
            disk_jobs: &self.disk_jobs,
            answer_links: &self.answer_links,
            timers: &mut self.timers,
            max_wait: self.config.quorum_fetch_max_wait,
            context,
        };
        (&mut self.shell, platform)
    }

    /// Starts the requested writes that are not in progress.
    pub(super) fn start_writes(&mut self, context: &mut Context<Self>) {
        let is_flushed = self.log.flushed() >= self.log.end();
        let (shell, mut platform) = self.shell(context);
        shell.writes.start(is_flushed, &mut platform);
        if let Some(garbage) = self.log.take_garbage() {
            spawn_blocking(move || {
                if let Err(error) = garbage.run() {
                    tracing::warn!(%error, "old files of the metadata log cannot be deleted");
                }
            });
        }
    }

    fn stored(
        &mut self,
        done: Result<Result<(), StorageError>, JoinError>,
        context: &mut Context<Self>,
    ) {
        match done {
            Ok(Ok(())) => {
                let (shell, mut platform) = self.shell(context);
                shell.writes.stored(&mut platform);
                self.start_writes(context);
            }
            Ok(Err(error)) => {
                self.fatal(format!("epoch and vote cannot be stored: {}", explain(&error)));
            }
            Err(error) => {
                self.fatal(format!("the write of epoch and vote was interrupted: {error}"))
            }
        }
    }

    fn flushed(
        &mut self,
        done: Result<Result<Flushed, StorageError>, JoinError>,
        context: &mut Context<Self>,
    ) {
        match done {
            Ok(Ok(flushed)) => {
                self.shell.writes.flushed();
                let damaged = self.log.damaged();
                if let Some(repaired) = self.log.flushed_up_to(flushed)
                    && let Some(former_end) = damaged
                {
                    self.quorum.check_repair(&self.log, former_end, None);
                    spawn_blocking(move || forget_damage(repaired));
                }
                self.publish_flushed();
                let end = self.log.flushed();
                self.run(Work::Quorum(Event::Flushed(end), None), context);
            }
            // After a failed fsync the contents of the disk are unknown, so it is never repeated.
            Ok(Err(error)) => {
                self.fatal(format!("the metadata log cannot be flushed: {}", explain(&error)));
            }
            Err(error) => {
                self.fatal(format!("the flush of the metadata log was interrupted: {error}"))
            }
        }
    }
}

/// The damaged log is complete again.
pub(super) fn forget_damage(repaired: ForgetDamage) {
    match repaired.run() {
        Ok(()) => {
            tracing::info!(milestone = %Milestone::MetadataRepaired, "the damaged metadata log is complete again")
        }
        Err(error) => {
            tracing::warn!(%error, "the repair of the metadata log cannot be recorded; the log is checked again at the next start")
        }
    }
}
