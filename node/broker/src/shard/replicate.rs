//! Replication: the leader's side and the follower's side of a shard.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use kraft_base::limits::LINK_FULL_BACKOFF;
use kraft_model::replica::{Event, FetchOutcome, FetchPosition, Fetched};
use kraft_model::{ErrorCode, LeaderEpoch, NodeId, Offset, TopicPartition};

use super::Shard;
use super::command::{Command, Read};
use super::hosted::HostedReplica;
use super::metrics::add;
use crate::replication::{SessionKey, SessionPart, fetch_message};
use kraft_peer::{FetchedPartition, Message, verify};
use kraft_records::Records;
use kraft_storage::ReadPlan;

/// How long a follower with all records waits for a new high watermark; up to twice as long when a
/// partition stops being busy. Records contain it too, so under load it needs no messages of its own.
const WATERMARK_DELAY: Duration = Duration::from_millis(5);

/// The reads at the ends of logs in this turn. Followers that are in sync need the same records.
pub(super) type Tails = BTreeMap<Tail, Result<Records, ErrorCode>>;

/// Determines the result of a read, because a leader does not truncate its log within an epoch.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Tail {
    id: TopicPartition,
    epoch: LeaderEpoch,
    from: Offset,
    end: Offset,
    room: usize,
}

impl Shard {
    /// Handles positions from a follower.
    pub(super) fn replica_fetch(&mut self, part: SessionPart) {
        self.sessions.open(&part);
        for fetch in part.partitions {
            if let Some(seen) = self.sessions.move_position(part.key, fetch) {
                self.step(fetch.id, Event::Fetch(seen));
            }
        }
    }

    /// Handles the replica's response to a fetch. It is sent at once, after a read from the disk,
    /// or when there are records.
    pub(super) fn answer_follower(
        &mut self,
        id: TopicPartition,
        follower: NodeId,
        position: FetchPosition,
        outcome: FetchOutcome<Offset>,
    ) {
        let (from, high_watermark, log_start) = match outcome {
            FetchOutcome::Records { records, high_watermark, log_start } => {
                (records, high_watermark, log_start)
            }
            other => {
                return self.sessions.respond(follower, id, position, other.map(&mut |_| None));
            }
        };
        let Some(end) = self.slots.get(&id).map(HostedReplica::end) else { return };
        if from < end && !self.may_continue(id, follower, position) {
            let refusal = FetchOutcome::Refused(ErrorCode::ReplicaNotAvailable);
            return self.sessions.respond(follower, id, position, refusal);
        }
        if from >= end {
            if self.sessions.queue_watermark(follower, id, high_watermark, log_start) {
                self.watermarks_at.get_or_insert(self.now + WATERMARK_DELAY);
            }
            return;
        }
        let room = self.sessions.room(follower, id);
        if room == 0 || self.follower_waits(id, follower) {
            return;
        }
        let room = room.min(self.portion(id, follower));
        let Some(slot) = self.slots.get_mut(&id) else { return };
        // With a limit of 0 the follower gets one batch at a time.
        let room = room.min(self.config.replica_fetch_max_bytes.max(1));
        let mut plan = match slot.read(from, room, slot.end()) {
            Ok(plan) => plan,
            Err(error) => {
                return self.send_to_follower(follower, id, position, FetchOutcome::Refused(error));
            }
        };
        if slot.sends_new_records(from) {
            plan.skip_checksums();
        }
        let outcome = move |read: Result<Records, ErrorCode>| match read {
            Ok(records) => {
                FetchOutcome::Records { records: Some(records), high_watermark, log_start }
            }
            Err(error) => FetchOutcome::Refused(error),
        };
        if plan.is_tail() {
            let tail = Tail { id, epoch: slot.replica.leader_epoch(), from, end, room };
            let outcome = outcome(self.tails.entry(tail).or_insert_with(|| read(plan)).clone());
            self.send_to_follower(follower, id, position, outcome);
        } else {
            self.sessions.reading(follower, id, room);
            let handle = self.handle.clone();
            drop(kraft_platform::spawn_blocking(move || {
                let outcome = outcome(read(plan));
                handle.deliver(Command::Read { follower, id, position, outcome });
            }));
        }
    }

    pub(super) fn send_to_follower(
        &mut self,
        follower: NodeId,
        id: TopicPartition,
        position: FetchPosition,
        outcome: Read,
    ) {
        if let FetchOutcome::Records { records: Some(records), .. } = &outcome {
            add(&self.metrics.replication_bytes_out, records.bytes.len());
            self.count_sent(id, follower, records.bytes.len());
        } else if outcome == FetchOutcome::Refused(ErrorCode::KafkaStorageError) {
            self.read_failed(id, position.offset);
        }
        self.sessions.respond(follower, id, position, outcome);
    }

    /// Handles a response from a leader.
    pub(super) fn fetched(&mut self, leader: NodeId, partitions: Vec<FetchedPartition>) {
        for FetchedPartition { id, position, outcome } in partitions {
            self.fetched_one(leader, id, position, outcome);
        }
    }

    fn fetched_one(
        &mut self,
        leader: NodeId,
        id: TopicPartition,
        position: FetchPosition,
        outcome: Read,
    ) {
        let outcome = match outcome {
            FetchOutcome::Records { records: Some(records), high_watermark, log_start } => {
                self.fetchers.answered(leader, id, position);
                match verify(&records) {
                    Ok(()) => {
                        add(&self.metrics.replication_bytes_in, records.bytes.len());
                        self.count_fetched(id, records.bytes.len());
                        FetchOutcome::Records { records, high_watermark, log_start }
                    }
                    Err(error) => {
                        tracing::warn!(?id, %leader, %error, "received damaged records");
                        FetchOutcome::Refused(ErrorCode::CorruptMessage)
                    }
                }
            }
            FetchOutcome::Records { records: None, high_watermark, log_start } => {
                // For the machine, "no records" is an empty batch.
                let at = self.slots.get(&id).map_or(Offset::ZERO, HostedReplica::end);
                let records = Records::empty(at, -1);
                FetchOutcome::Records { records, high_watermark, log_start }
            }
            other => {
                self.fetchers.answered(leader, id, position);
                other.map(&mut |_| Records::empty(position.offset, -1))
            }
        };
        let outcome = self.without_excess(id, outcome);
        self.step(id, Event::Fetched { leader, answer: Fetched { position, outcome } });
    }

    /// Handles waiting fetches again, and sends the responses of this turn.
    pub(super) fn send_answers(&mut self) {
        if self.watermarks_at.is_some_and(|at| at <= self.now) {
            self.watermarks_at =
                self.sessions.flush_watermarks().then(|| self.now + WATERMARK_DELAY);
        }
        while let Some((id, fetch)) = self.sessions.next_ready() {
            self.step(id, Event::Fetch(fetch));
        }
        self.tails.clear();
        self.write_trace();
        for (peer, answer) in self.sessions.take_answers() {
            add(&self.metrics.peer_messages, 1);
            let fetcher = answer.fetcher;
            if self.outside.peers.send(peer, Message::ReplicaFetched(answer)).is_err() {
                tracing::debug!(%peer, fetcher, "a response to a follower was not sent; its session ends");
                let key = SessionKey { peer, fetcher };
                self.sessions.close(key);
                self.router.end_session(key);
            }
        }
    }

    /// Sends the positions that have changed in this turn to the leaders.
    pub(super) fn send_fetches(&mut self) {
        let next = self.signs_of_life.next(self.now);
        for (leader, request) in self.fetchers.requests(self.now, next, self.broker_epoch()) {
            let request = fetch_message(self.index, &self.config, request);
            add(&self.metrics.peer_messages, 1);
            if self.outside.peers.send(leader, Message::ReplicaFetch(request)).is_err() {
                self.fetchers.unsent(leader, self.now + LINK_FULL_BACKOFF);
            }
        }
    }

    /// Connects to leaders without a link. The metadata contains their endpoints.
    pub(super) fn ensure_links(&mut self) {
        self.fetchers.unlinked().into_iter().for_each(|leader| self.ensure_link(leader));
    }

    pub(super) fn ensure_link(&mut self, leader: NodeId) {
        let Some(broker) = self.image.brokers.get(&leader) else { return };
        let listener = &self.config.inter_broker_listener;
        match broker.endpoints.iter().find(|endpoint| endpoint.listener == *listener) {
            Some(endpoint) => self.outside.peers.ensure(leader, endpoint),
            None => tracing::warn!(%leader, listener, "a leader has no endpoint for this listener"),
        }
    }

    /// Reports followers that have not fetched for `replica.lag.time.max.ms` to the replicas, once
    /// for each such period.
    pub(super) fn find_silent_followers(&mut self) {
        let limit = self.config.replica_lag_time_max;
        if self.now < self.silence_at {
            return;
        }
        self.silence_at = self.now + limit / 4;
        for peer in self.router.activity.silent(self.now, limit) {
            let reported = self.silence_reported.get(&peer);
            if reported.is_some_and(|at: &Instant| self.now.saturating_duration_since(*at) < limit)
            {
                continue;
            }
            self.silence_reported.insert(peer, self.now);
            let led: Vec<_> = self.slots.iter().filter(|(_, slot)| slot.leads_with(peer)).collect();
            let led: Vec<TopicPartition> = led.into_iter().map(|(&id, _)| id).collect();
            led.into_iter().for_each(|id| self.step(id, Event::FollowerSilent(peer)));
        }
    }
}

/// Reads records for a follower, on a thread that may wait for the disk.
fn read(plan: ReadPlan) -> Result<Records, ErrorCode> {
    let bytes = plan.run().map_err(|error| {
        tracing::warn!(%error, "a read for a follower failed");
        ErrorCode::KafkaStorageError
    })?;
    if bytes.is_empty() {
        // The records were truncated in the meantime. The follower fetches again.
        return Err(ErrorCode::OffsetNotAvailable);
    }
    Records::parse_unverified(bytes).map_err(|error| {
        tracing::error!(%error, "a log contains data that is not a record batch");
        ErrorCode::KafkaStorageError
    })
}
