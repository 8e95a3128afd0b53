//! A shard: passes each command to its part, and the notices to those that listen.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Instant;

use actix::ArbiterHandle;
use kraft_config::NodeConfig;
use kraft_model::TopicPartition;
use kraft_platform::WorkerPool;
use kraft_storage::FoundLog;
use tokio::sync::Semaphore;
use tokio::sync::mpsc::UnboundedReceiver;

use super::command::Command;
use super::common::Common;
use super::core::{Core, Notice};
use super::fetch::Fetches;
use super::handle::Envelope;
use super::metadata::Metadata;
use super::metrics::add;
use super::observer::Observer;
use super::produce::Produces;
use super::queries;
use super::repair::Repairs;
use super::replication::{Meters, Replication};
use super::shares::Shares;
use super::turn::Turns;
use super::upkeep::Upkeep;

/// Many partitions, on one thread at a time.
pub(super) struct Shard {
    core: Core,
    parts: Parts,
}

struct Parts {
    metadata: Metadata,
    produces: Produces,
    fetches: Fetches,
    replication: Replication,
    shares: Shares,
    upkeep: Upkeep,
    repairs: Repairs,
    observer: Observer,
}

/// The limits that the parts of all shards share.
pub(super) struct SharedLimits {
    cleaners: Arc<Semaphore>,
    meters: Arc<Meters>,
}

impl SharedLimits {
    pub(super) fn new(config: &NodeConfig) -> SharedLimits {
        let cleaners = Arc::new(Semaphore::new(config.cleaner.threads.min(Semaphore::MAX_PERMITS)));
        SharedLimits { cleaners, meters: Arc::default() }
    }
}

impl Shard {
    /// `found` are the shard's logs on the disks.
    pub(super) fn new(
        core: Core,
        found: HashMap<TopicPartition, FoundLog>,
        common: &Common,
        limits: &SharedLimits,
    ) -> Shard {
        let parts = Parts {
            metadata: Metadata::new(found),
            produces: Produces::default(),
            fetches: Fetches::default(),
            replication: Replication::new(&core, Arc::clone(&limits.meters)),
            shares: Shares::default(),
            upkeep: Upkeep::new(&core, Arc::clone(&limits.cleaners)),
            repairs: Repairs::new(&core),
            observer: Observer::new(common),
        };
        Shard { core, parts }
    }

    /// Runs until the shutdown: on `home`, and for short turns on the other threads of `pool`.
    pub(super) fn start(
        mut self,
        commands: UnboundedReceiver<Envelope>,
        home: &ArbiterHandle,
        pool: WorkerPool,
    ) {
        self.core.outside.home = Some(home.clone());
        // If the thread has ended, the closed queue shows that.
        let _ = home.spawn(pool.share(self.take_turns(commands)));
    }

    async fn take_turns(mut self, commands: UnboundedReceiver<Envelope>) {
        let mut turns = Turns::new(commands, self.core.config.time_slice);
        let counter = self.core.outside.disk_jobs.add_shard();
        while let Some(mut turn) = turns.next(self.next_due()).await {
            counter.count();
            self.core.now = turn.began;
            kraft_peer::witness::with(|witness| witness.shard_turn(self.core.index));
            self.parts.upkeep.begin_turn(&self.core);
            self.parts.produces.begin_turn(&mut self.core);
            for envelope in &mut turn {
                if let Command::Shutdown(done) = envelope.command {
                    counter.count();
                    self.parts.produces.send_held(&mut self.core);
                    let Parts { upkeep, metadata, .. } = self.parts;
                    return upkeep.shut_down(&mut self.core, metadata.into_found(), done);
                }
                self.run(|parts, core| parts.metadata.prepare_for(core, &envelope.command));
                self.run(|parts, core| parts.handle(core, envelope.command));
            }
            self.end_turn();
            counter.count();
        }
    }

    fn end_turn(&mut self) {
        add(&self.core.metrics.turns, 1);
        // Timers and deadlines.
        self.run(|_, core| core.on_time());
        self.run(|parts, core| parts.metadata.on_time(core));
        self.run(|parts, core| parts.produces.on_time(core));
        self.run(|parts, core| parts.fetches.on_time(core));
        self.run(|parts, core| parts.replication.on_time(core));
        self.run(|parts, core| parts.upkeep.on_time(core));
        self.run(|parts, core| parts.repairs.on_time(core));
        // The results of the turn. Other brokers come before consumers, because producers wait for them.
        self.parts.produces.send_held(&mut self.core);
        self.run(|parts, core| parts.replication.queue_watermarks(core));
        while self.run(|parts, core| parts.replication.serve_next(core)) {}
        self.run(|parts, core| parts.replication.send_answers(core));
        self.run(|parts, core| parts.replication.send_fetches(core));
        self.run(|parts, core| parts.fetches.end_turn(core));
        self.run(|parts, core| parts.shares.end_turn(core));
        self.run(|parts, core| parts.upkeep.confirm_deletions(core));
        self.run(|parts, core| parts.replication.send_alterations(core));
        self.run(|parts, core| parts.repairs.send_reports(core));
        self.run(|parts, core| parts.upkeep.start_flush(core));
        self.parts.produces.send_held(&mut self.core);
        self.core.sync_ledger();
    }

    /// Lets a part work, and then passes on the notices.
    fn run<T>(&mut self, work: impl FnOnce(&mut Parts, &mut Core) -> T) -> T {
        let result = work(&mut self.parts, &mut self.core);
        self.parts.pass_notices(&mut self.core);
        result
    }

    fn next_due(&self) -> Option<Instant> {
        let Shard { core, parts } = self;
        let due = [
            core.next_due(),
            parts.metadata.next_due(),
            parts.produces.next_due(),
            parts.fetches.next_due(),
            parts.replication.next_due(core),
            parts.shares.next_due(core),
            parts.upkeep.next_due(core),
            parts.repairs.next_due(),
        ];
        due.into_iter().flatten().min()
    }
}

impl Parts {
    fn handle(&mut self, core: &mut Core, command: Command) {
        match command {
            Command::Replicas(command) => core.handle(command),
            Command::Metadata(command) => self.metadata.handle(core, command),
            Command::Append(part) => {
                self.produces.append(core, part, |id| self.repairs.repair_expected(id))
            }
            Command::Fetch(part) => self.fetches.fetch(core, part),
            Command::CompleteNow(number) => self.fetches.complete_now(core, number),
            // The effects for one partition change the session, so they come before the next partition.
            Command::ReplicaFetch(part) => {
                self.replication.open_session(&part);
                for fetch in part.partitions {
                    self.replication.replica_fetch(core, part.key, fetch);
                    self.pass_notices(core);
                }
            }
            Command::Fetched { leader, partitions } => {
                for partition in partitions {
                    self.replication.fetched(core, leader, partition);
                    self.pass_notices(core);
                }
            }
            Command::Replication(command) => self.replication.handle(core, command),
            Command::Share(command) => self.shares.handle(core, *command),
            Command::Upkeep(command) => self.upkeep.handle(core, command),
            Command::Repair(command) => self.repairs.handle(core, command),
            Command::Query(query) => queries::answer(core, query),
            // Handled in `take_turns`, because it ends the turn.
            Command::Shutdown(_) => {}
        }
    }

    #[inline]
    fn pass_notices(&mut self, core: &mut Core) {
        while let Some(notice) = core.next_notice() {
            self.notice(core, &notice);
        }
    }

    fn notice(&mut self, core: &mut Core, notice: &Notice) {
        self.observer.notice(core, notice);
        self.produces.notice(core, notice);
        self.fetches.notice(notice);
        self.replication.notice(core, notice);
        self.shares.notice(notice);
        self.upkeep.notice(core, notice);
        self.repairs.notice(core, notice);
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;

    use super::super::command::Query;
    use super::super::testing::{common, open};
    use super::*;

    #[test]
    fn no_command_is_handled_after_the_shutdown() {
        let home = tempfile::tempdir().expect("a directory for the test");
        actix_rt::System::new().block_on(async {
            let (common, found) = common(home.path());
            let (core, commands) = open(&common);
            let shard = Shard::new(core, found, &common, &SharedLimits::new(&common.config));
            let ((done, is_done), (answer, answered)) = (oneshot::channel(), oneshot::channel());
            shard.core.handle.deliver(Command::Shutdown(done));
            shard.core.handle.deliver(Command::Query(Query::LogDirs(answer)));
            shard.start(commands, &actix::Arbiter::current(), WorkerPool::default());
            is_done.await.expect("it stops");
            assert!(answered.await.is_err());
        });
    }
}
