//! The shard's actor: handles the commands that have arrived, and then sends the results.

use std::sync::atomic::Ordering;
use std::time::Instant;

use actix::{Actor, ActorContext, AsyncContext, Context, StreamHandler};
use kraft_base::limits::time_slice::TimeSlice;
use kraft_model::BrokerEpoch;
use kraft_model::replica::Event;

use super::Shard;
use super::command::Command;
use super::handle::Envelope;
use super::metrics::add;
use super::turn::{Turn, turns};

impl Actor for Shard {
    type Context = Context<Shard>;

    fn started(&mut self, context: &mut Context<Shard>) {
        let Some(commands) = self.commands.take() else { return };
        context.add_stream(turns(commands, self.config.time_slice));
        self.set_wake(context);
    }
}

impl StreamHandler<Turn<Envelope>> for Shard {
    fn handle(&mut self, mut turn: Turn<Envelope>, context: &mut Context<Shard>) {
        // actix delivers some more turns after `stop`. New metadata would replace the logs that are being closed.
        if !context.state().alive() {
            return turn.for_each(drop);
        }
        self.now = Instant::now();
        self.watch_space();
        for envelope in &mut turn {
            if let Command::Shutdown(done) = envelope.command {
                self.shut_down(done);
                context.stop();
                return;
            }
            self.prepare_for(&envelope.command);
            self.work_on(envelope.command);
        }
        self.end_turn(context);
    }
}

impl Shard {
    pub fn broker_epoch(&self) -> BrokerEpoch {
        BrokerEpoch(self.registration.load(Ordering::Acquire))
    }

    pub(super) fn time_slice(&self) -> TimeSlice {
        TimeSlice::of(self.config.time_slice)
    }

    /// For work that no client waits for.
    pub(super) fn short_slice(&self) -> TimeSlice {
        TimeSlice::of(self.config.short_slice())
    }

    fn work_on(&mut self, command: Command) {
        match command {
            Command::Publish(publication) => self.apply(publication),
            Command::Append(part) => self.append(part),
            Command::Fetch(part) => self.fetch(part),
            Command::CompleteNow(number) => self.complete_now(number),
            Command::Watch(watch, partitions) => self.watches.add(&watch, partitions),
            Command::ListOffset(question) => self.list_offset(question),
            Command::Ask(id, question) => question.answer(self.view(id)),
            Command::DeleteRecords(question) => self.delete_records(question),
            Command::Producer(question) => self.producer(question),
            Command::LogDirs(answer) => self.log_dirs(answer),
            Command::Unstable(answer) => self.unstable(answer),
            Command::HighWatermarks(wanted, answer) => self.high_watermarks(&wanted, answer),
            Command::ReplicaFetch(part) => self.replica_fetch(part),
            Command::Fetched { leader, partitions } => self.fetched(leader, partitions),
            Command::UnknownSession { leader, sequence } => {
                self.fetchers.unknown_session(leader, sequence);
            }
            Command::LinkUp(peer) => {
                self.sessions.drop_peer(peer);
                self.fetchers.link_up(peer);
            }
            Command::LinkDown(peer) => {
                self.sessions.drop_peer(peer);
                self.fetchers.link_down(peer);
            }
            Command::Read { follower, id, position, outcome } => {
                self.send_to_follower(follower, id, position, outcome);
            }
            Command::AlterPartitionResponse { proposals, response } => {
                self.altered(proposals, response);
            }
            Command::Flushed { group, named } => self.flushed(group, named),
            Command::CleanPoints { peer, points } => self.note_clean_points(peer, &points),
            Command::MayClean(turn) => self.clean_next(turn),
            Command::Cleaned(cleaned) => self.cleaned(cleaned),
            Command::WatchLeaderships(watcher) => self.watch_leaderships(watcher),
            Command::LookAtStrays => self.look_at_strays(),
            Command::Reported => self.reports.in_flight = false,
            Command::ReadFailed(id, offset) => self.read_failed(id, offset),
            Command::Checked(checked) => self.checked(checked),
            Command::Repair { peer, id, repair } => self.repair_message(peer, id, repair),
            Command::Repaired(repaired) => self.repaired(repaired),
            Command::SetAside { id, log } => self.begin_again(id, log),
            Command::DirectoryFailed(directory, failure) => {
                self.directory_failed(&directory, &failure)
            }
            Command::TopicsDeleted { topics, is_skipped } => self.note_deleted(&topics, is_skipped),
            // Handled in `handle`, because it ends the turn.
            Command::Shutdown(_) => {}
        }
    }

    /// Sends the results of the turn, and schedules the next one.
    fn end_turn(&mut self, context: &mut Context<Shard>) {
        add(&self.metrics.turns, 1);
        self.work_on_time();
        self.send_answers();
        self.send_fetches();
        self.wake_fetches();
        self.confirm_deletions();
        self.send_alterations();
        self.send_reports();
        self.start_flush();
        self.set_wake(context);
    }

    /// Handles expired timers and deadlines.
    fn work_on_time(&mut self) {
        let now = self.now;
        for (id, timer) in self.timers.due(now) {
            self.step(id, Event::Timeout(timer));
        }
        self.work_off_backlog();
        self.expire_produces(now);
        self.expire_fetches(now);
        self.resume_throttled();
        self.find_silent_followers();
        self.maintain();
        self.look_for_dirt();
        self.scrub();
        self.repair();
    }

    fn set_wake(&mut self, context: &mut Context<Shard>) {
        let due = [
            self.timers.next_due(),
            self.produces.next_due(),
            self.held.next_due(),
            self.fetchers.next_due(),
            self.watermarks_at,
            self.waiting.at,
            self.backlog.at,
            self.metrics.space.is_full().then_some(self.space_at),
            self.maintenance.next_due(!self.watermarks_moved.is_empty()),
            self.cleaner.next_due(),
            self.scrub.next_due(),
            self.repairs.next_due(),
            (!self.slots.is_empty()).then_some(self.silence_at),
        ];
        let Some(next) = due.into_iter().flatten().min() else { return };
        match self.wake {
            Some((at, _)) if at <= next => return,
            Some((_, handle)) => {
                context.cancel_future(handle);
            }
            None => {}
        }
        // The turn may have taken long, so the wait is calculated from the present time.
        let wait = next.saturating_duration_since(Instant::now());
        let handle = context.run_later(wait, |shard, context| {
            shard.wake = None;
            shard.now = Instant::now();
            shard.watch_space();
            shard.end_turn(context);
        });
        self.wake = Some((next, handle));
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;

    use super::super::testing::shard;
    use super::*;

    #[test]
    fn no_command_is_handled_after_the_shutdown() {
        let home = tempfile::tempdir().expect("a directory for the test");
        actix_rt::System::new().block_on(async {
            let (mut shard, commands) = shard(home.path());
            shard.commands = Some(commands);
            let ((done, is_done), (answer, answered)) = (oneshot::channel(), oneshot::channel());
            shard.handle.deliver(Command::Shutdown(done));
            shard.handle.deliver(Command::LogDirs(answer));
            let _running = shard.start();
            is_done.await.expect("it stops");
            assert!(answered.await.is_err());
        });
    }
}
