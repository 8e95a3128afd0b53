//! The replica: its role in each epoch, and the state that survives a change of role.

use crate::inline::{InlineVec, Nodes};
use crate::limits::MAX_REPLICAS;
use crate::metadata::{Partition, effective_min_isr};
use crate::{
    BrokerEpoch, Bug, ErrorCode, LeaderEpoch, NodeId, Offset, PartitionEpoch, Rules,
    TopicPartition, variants,
};

use super::progress::Progress;
use super::proof::restart::{self, Stored};
use super::role::{Follower, Leader, Role};
use super::{DataLog, Effect, Effects, EndedTransaction, Event, Producers, Timer, View};

/// One partition on one broker.
///
/// | role | while the view | when it ends |
/// |---|---|---|
/// | `Idle` | names no leader, this broker is not a replica, or it has resigned (D3) | |
/// | `Leader` | names this broker as leader | waiting requests fail with NOT_LEADER_OR_FOLLOWER |
/// | `Follower` | names another leader | `StopFetching` |
///
/// A view with an earlier leader epoch or partition epoch than the replica's is ignored. Only the
/// metadata log changes the partition's state, never a response of the controller (L3).
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Replica<R> {
    pub(super) rules: R,
    pub(super) id: TopicPartition,
    pub(super) me: NodeId,
    pub(super) view: View,
    pub(super) role: Role,
    pub(super) high_watermark: Offset,
    pub(super) producers: Producers,
    /// Transactions whose marker is in the log, but not committed yet (T27).
    pub(super) ending: Vec<EndedTransaction>,
    /// On the leader: one for each other replica. Otherwise empty.
    pub(super) followers: InlineVec<Progress, MAX_REPLICAS>,
    pub(super) health: Health,
    /// M1
    pub(super) is_mirror: bool,
}

/// What a replica knows about its own log.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Health {
    /// A leader's log has agreed with this one since the process began. Before, only the disk says that it is complete.
    pub is_confirmed: bool,
    /// Some records are damaged, and another replica may have them.
    pub is_damaged: bool,
    /// The leader epoch in which this replica has resigned, and the follower with more records.
    pub resigned: Option<(LeaderEpoch, NodeId, BrokerEpoch)>,
    /// Whether [`Timer::Report`] runs.
    pub is_reporting: bool,
}

/// The high watermark after a start (L6). The checkpoint is only valid for the log that existed
/// when it was written. If unflushed data may have been lost, so may a truncation. There may then
/// be other records below the checkpoint, and consumers must not read them. The leader soon sends
/// the right high watermark.
///
/// It `is_same_log` if nothing was lost, or if the last record below the checkpoint has the epoch that was checkpointed with it.
pub fn initial_high_watermark<R: Rules>(
    rules: R,
    checkpoint: Offset,
    log_start: Offset,
    is_same_log: bool,
) -> Offset {
    let is_trusted = is_same_log || rules.injects(Bug::TrustCheckpoint);
    let high_watermark = if is_trusted { checkpoint } else { log_start };
    if rules.checks_steps() {
        restart::trust_checkpoint(&Stored { checkpoint, log_start, is_same_log }, high_watermark);
    }
    high_watermark
}

/// The state on which waiting fetches of followers and consumers depend.
type Mark = (Offset, Offset, Offset, LeaderEpoch, Option<NodeId>);

impl<R: Rules> Replica<R> {
    /// A replica without any metadata. `high_watermark` comes from [`initial_high_watermark`], and
    /// `producers` from the log ([`DataLog::producers_at`] its end). If the log is not new,
    /// [`Replica::with_ending`] follows.
    pub fn new(
        rules: R,
        id: TopicPartition,
        me: NodeId,
        high_watermark: Offset,
        producers: Producers,
    ) -> Replica<R> {
        let partition = Partition {
            leader_epoch: LeaderEpoch::UNKNOWN,
            partition_epoch: PartitionEpoch(-1),
            ..Partition::default()
        };
        let view =
            View { partition, min_isr: 1, brokers: InlineVec::new(), flush_before_ack: false };
        let replica = Replica {
            rules,
            id,
            me,
            view,
            role: Role::Idle,
            high_watermark,
            producers,
            ending: Vec::new(),
            followers: InlineVec::new(),
            health: Health::default(),
            is_mirror: false,
        };
        if rules.checks_steps() {
            restart::create_replica(high_watermark, replica.high_watermark, &replica.role);
        }
        replica
    }

    /// T27: the log has the markers of these transactions above the high watermark.
    #[must_use]
    pub fn with_ending(self, ending: Vec<EndedTransaction>) -> Replica<R> {
        Replica { ending, ..self }
    }

    pub(super) fn handle<L: DataLog>(
        &mut self,
        log: &mut L,
        event: Event<L::Batch>,
        fx: &mut Effects,
    ) {
        variants::note(&event);
        if let Event::Timeout(timer) = &event {
            variants::note(timer);
        }
        let before = self.mark(log);
        match event {
            Event::View(view) => {
                self.on_view(log, *view, fx);
                self.report(log, fx);
            }
            Event::Damaged(is_damaged) => {
                self.health.is_damaged = is_damaged;
                self.report(log, fx);
            }
            Event::Mirrors(is_mirror) => self.is_mirror = is_mirror,
            Event::Repaired => self.on_repaired(log, fx),
            Event::Objection { follower, broker_epoch, objection } => {
                self.on_objection(log, (follower, broker_epoch), objection, fx);
            }
            Event::Overruled { leader, objection } => self.on_overruled(leader, objection, fx),
            Event::Timeout(Timer::Report) => self.report(log, fx),
            Event::Append { request, batch, acks, origin } => {
                self.on_append(log, request, batch, acks, origin, fx);
            }
            Event::Announced { producer, epoch, sequence } => {
                self.on_announced(producer, epoch, sequence)
            }
            Event::RequestExpired(request) => self.on_request_expired(request, fx),
            Event::Fetch(fetch) => self.on_fetch(log, fetch, fx),
            Event::Fetched { leader, answer } => self.on_fetched(log, leader, answer, fx),
            Event::FetchFailed { leader, position } => {
                self.on_fetch_failed(leader, position, fx);
            }
            Event::AlterPartitionResponse { leader_epoch, partition_epoch, answer } => {
                self.on_alter_partition_response(log, leader_epoch, partition_epoch, answer, fx);
            }
            Event::FollowerSilent(follower) => self.on_silent(log, follower, fx),
            Event::Timeout(Timer::Lag(follower)) => self.on_lag(log, follower, fx),
            Event::Timeout(Timer::AlterRetry) => self.on_alter_retry(log, fx),
            Event::Timeout(Timer::FetchRetry) => self.on_fetch_retry(log, fx),
            Event::Flushed(_) => self.on_flushed(log, fx),
            Event::ProducersChecked { now, expiration } => self.producers.expire(now, expiration),
            Event::ReplicaRemoved => {
                self.become_idle(fx);
                fx.push(Effect::WakeFetches);
            }
            Event::StartMoved(start) => {
                self.high_watermark = self.high_watermark.max(start);
                if self.rules.compares_logs() {
                    self.followers.iter_mut().for_each(|it| it.has_start = false);
                }
                fx.push(Effect::WakeFetches);
            }
        }
        if self.mark(log) != before {
            fx.push(Effect::WakeFetches);
        }
        variants::note_each(fx);
    }

    fn mark<L: DataLog>(&self, log: &L) -> Mark {
        let partition = &self.view.partition;
        (log.start(), log.end(), self.high_watermark, partition.leader_epoch, partition.leader)
    }

    fn on_view<L: DataLog>(&mut self, log: &mut L, view: View, fx: &mut Effects) {
        let (before, flushed_each_append) =
            (self.view.partition, self.is_leader() && self.view.flush_before_ack);
        let late = view.partition.leader_epoch < before.leader_epoch
            || view.partition.partition_epoch < before.partition_epoch;
        self.view = View { partition: if late { before } else { view.partition }, ..view };
        let partition = self.view.partition;
        let new_epoch = partition.leader_epoch > before.leader_epoch;
        match (partition.leader, &self.role) {
            _ if !partition.replicas.contains(&self.me) => self.become_idle(fx),
            (None, _) => self.become_idle(fx),
            _ if self.resigned_for().is_some() => {}
            (Some(leader), Role::Leader(_)) if leader == self.me && !new_epoch => {
                self.on_partition_changed(log, &before, fx);
            }
            (Some(leader), _) if leader == self.me => self.lead(log, fx),
            (Some(leader), Role::Follower(now)) if now.leader == leader && !new_epoch => {
                // The fetch may have waited for a flush that is no longer required.
                self.fetch_after_flush(log, fx);
            }
            (Some(leader), _) => self.follow(log, leader, fx),
        }
        if !flushed_each_append {
            self.flush_earlier_records(log, fx);
        }
    }

    /// Leads a new epoch (L5). If this broker led the last epoch too, its requests continue to
    /// wait, because their records are still in its log.
    fn lead<L: DataLog>(&mut self, log: &mut L, fx: &mut Effects) {
        let unconfirmed = self.unconfirmed_log(log);
        let waiting = match std::mem::replace(&mut self.role, Role::Idle) {
            Role::Leader(before) => {
                before.cancel_timers(&self.followers, fx);
                before.waiting
            }
            Role::Follower(before) => {
                before.stop(fx);
                Default::default()
            }
            Role::Idle => Default::default(),
        };
        if !self.rules.injects(Bug::KeepFollowerState) {
            self.followers.clear();
        }
        self.role = Role::Leader(Leader { unconfirmed, ..Leader::new(log.end(), waiting) });
        self.fit_high_watermark(log);
        self.fit_followers();
        fx.push(Effect::Became { leader: true, epoch: self.view.partition.leader_epoch });
        self.watch_lag(log, fx);
        self.propose_isr(log, fx);
        self.advance_and_acknowledge(log, fx);
    }

    fn follow<L: DataLog>(&mut self, log: &mut L, leader: NodeId, fx: &mut Effects) {
        self.stop_leading(fx);
        self.fit_high_watermark(log);
        if let Role::Follower(before) = &self.role {
            before.cancel_timer(fx);
        }
        self.role = Role::Follower(Follower::new(leader));
        fx.push(Effect::Became { leader: false, epoch: self.view.partition.leader_epoch });
        if self.rules.injects(Bug::TruncateToHighWatermark) {
            self.truncate(log, self.high_watermark, fx);
        }
        self.fetch(log, fx);
    }

    /// There is no leader, or this broker is no longer a replica.
    pub(super) fn become_idle(&mut self, fx: &mut Effects) {
        if matches!(self.role, Role::Idle) {
            return;
        }
        self.stop_leading(fx);
        if let Role::Follower(before) = &self.role {
            before.stop(fx);
        }
        self.role = Role::Idle;
        fx.push(Effect::Became { leader: false, epoch: self.view.partition.leader_epoch });
    }

    fn stop_leading(&mut self, fx: &mut Effects) {
        let Role::Leader(leader) = &mut self.role else { return };
        leader.waiting.fail(ErrorCode::NotLeaderOrFollower, fx);
        leader.cancel_timers(&self.followers, fx);
        self.role = Role::Idle;
        if !self.rules.injects(Bug::KeepFollowerState) {
            self.followers.clear();
        }
    }

    /// The checkpoint can be older than the log's start, or newer than a log that has lost its end.
    fn fit_high_watermark<L: DataLog>(&mut self, log: &L) {
        self.high_watermark = self.high_watermark.min(log.end()).max(log.start());
    }

    /// One entry for each other replica. Known followers keep theirs.
    pub(super) fn fit_followers(&mut self) {
        let known = self.followers;
        let others = self.view.partition.replicas.without(&[self.me]);
        let find = |node| known.iter().find(|follower| follower.node == node).copied();
        self.followers =
            others.iter().map(|&node| find(node).unwrap_or(Progress::new(node))).collect();
    }

    /// The ISR size that acks=all and the high watermark require (L2, P6).
    pub(super) fn min_isr(&self) -> usize {
        effective_min_isr(self.view.min_isr, &self.view.partition)
    }

    pub(super) fn committed_isr(&self) -> &Nodes {
        &self.view.partition.isr
    }

    pub(super) fn has_enough_replicas(&self) -> bool {
        self.committed_isr().len() >= self.min_isr()
    }
}
