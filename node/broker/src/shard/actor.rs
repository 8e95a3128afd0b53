//! The shard's actor: handles the commands that have arrived, and then sends the results.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

use actix::ArbiterHandle;
use kraft_base::limits::time_slice::TimeSlice;
use kraft_model::BrokerEpoch;
use kraft_model::metadata::{Request, Response};
use kraft_model::replica::Event;
use kraft_platform::Crew;
use tokio::sync::mpsc::UnboundedReceiver;

use super::Shard;
use super::command::Command;
use super::handle::Envelope;
use super::metrics::add;
use super::turn::Turns;

impl Shard {
    /// Runs until the shutdown: on `home`, and for short turns on the other threads of `crew`.
    pub(super) fn start(
        mut self,
        commands: UnboundedReceiver<Envelope>,
        home: &ArbiterHandle,
        crew: Crew,
    ) {
        self.home = Some(home.clone());
        // If the thread has ended, the closed queue shows that.
        let _ = home.spawn(crew.share(self.take_turns(commands)));
    }

    async fn take_turns(mut self, commands: UnboundedReceiver<Envelope>) {
        let mut turns = Turns::new(commands, self.config.time_slice);
        while let Some(mut turn) = turns.next(self.next_due()).await {
            self.now = turn.began;
            kraft_peer::witness::with(|witness| witness.shard_turn(self.index));
            self.watch_space();
            self.forget_old_appends();
            for envelope in &mut turn {
                if let Command::Shutdown(done) = envelope.command {
                    return self.shut_down(done);
                }
                self.prepare_for(&envelope.command);
                self.work_on(envelope.command);
            }
            self.end_turn();
        }
    }

    /// The response comes back as a command.
    pub(super) fn ask_controller(
        &self,
        request: Request,
        command: impl FnOnce(Response) -> Command + Send + 'static,
    ) {
        let Some(home) = &self.home else { return };
        let (controller, handle) = (Arc::clone(&self.outside.controller), self.handle.clone());
        // The client's future must stay on one thread, which ends only with the process.
        let _ = home.spawn_fn(move || {
            actix::spawn(async move { handle.deliver(command(controller.request(request).await)) });
        });
    }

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
            Command::Share(command) => self.work_on_share(*command),
            Command::ListOffset(question) => self.list_offset(question),
            Command::Ask(id, question) => question.answer(self.view(id)),
            Command::DeleteRecords(question) => self.delete_records(question),
            Command::Producer(question) => self.producer(question),
            Command::LogDirs(answer) => self.log_dirs(answer),
            Command::Troubles(answer) => self.troubles(answer),
            Command::Unstable(answer) => self.unstable(answer),
            Command::HighWatermarks(wanted, answer) => self.high_watermarks(&wanted, answer),
            Command::ReplicaFetch(part) => self.replica_fetch(part),
            Command::Fetched { leader, partitions } => self.fetched(leader, partitions),
            Command::UnknownSession { leader, sequence } => {
                self.signs_of_life.note_change(self.now);
                self.fetchers.unknown_session(leader, sequence);
            }
            Command::LinkUp(peer) => {
                self.sessions.drop_peer(peer);
                self.adopted.forget(peer);
                self.signs_of_life.note_change(self.now);
                self.fetchers.link_up(peer);
            }
            Command::LinkDown(peer) => {
                self.sessions.drop_peer(peer);
                self.adopted.forget(peer);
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
            Command::Hasten(topic, answer) => self.begin_haste(topic.as_deref(), answer),
            Command::LookAtStrays => self.look_at_strays(),
            Command::Reported => self.reports.in_flight = false,
            Command::ReadFailed(id, offset) => self.read_failed(id, offset),
            Command::SearchFailed(id) => _ = self.follow_suspicion(id),
            Command::Checked(checked) => self.checked(checked),
            Command::Repair { peer, id, repair } => self.repair_message(peer, id, repair),
            Command::Repaired(repaired) => self.repaired(repaired),
            Command::Trimmed(trimmed) => self.trimmed(trimmed),
            Command::Ends(answer) => self.report_ends(answer),
            Command::SetAside { id, log } => self.begin_again(id, log),
            Command::DirectoryFailed(directory, failure) => {
                self.directory_failed(&directory, &failure)
            }
            Command::TopicsDeleted { topics, is_skipped } => self.note_deleted(&topics, is_skipped),
            // Handled in `take_turns`, because it ends the turn.
            Command::Shutdown(_) => {}
        }
    }

    /// Sends the results of the turn.
    fn end_turn(&mut self) {
        add(&self.metrics.turns, 1);
        self.work_on_time();
        self.send_answers();
        self.send_fetches();
        self.wake_fetches();
        self.wake_shares();
        self.confirm_deletions();
        self.send_alterations();
        self.send_reports();
        self.start_flush();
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
        self.hasten();
        self.look_for_dirt();
        self.scrub();
        self.repair();
    }

    fn next_due(&self) -> Option<Instant> {
        let due = [
            self.timers.next_due(),
            self.produces.next_due(),
            self.held.next_due(),
            self.shares.next_due(),
            self.fetchers.next_due(),
            self.watermarks_at,
            self.waiting.at,
            self.backlog.at,
            self.metrics.space.is_full().then_some(self.space_at),
            self.maintenance.next_due(!self.watermarks_moved.is_empty()),
            self.cleaner.next_due(),
            self.haste.as_ref().map(|_| self.now + super::haste::LOOK),
            self.scrub.next_due(),
            self.repairs.next_due(),
            (!self.slots.is_empty()).then_some(self.silence_at),
        ];
        due.into_iter().flatten().min()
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
            let (shard, commands) = shard(home.path());
            let ((done, is_done), (answer, answered)) = (oneshot::channel(), oneshot::channel());
            shard.handle.deliver(Command::Shutdown(done));
            shard.handle.deliver(Command::LogDirs(answer));
            shard.start(commands, &actix::Arbiter::current(), Crew::default());
            is_done.await.expect("it stops");
            assert!(answered.await.is_err());
        });
    }
}
