//! What the surroundings know about the replica, from its events, its effects and its log alone.

use kraft_model::log::Log;
use kraft_model::metadata::{IsrProposal, Partition};
use kraft_model::replica::small_log::{SmallBatch, SmallLog};
use kraft_model::replica::{
    Acks, Appended, Effect, Event, Fetch, FetchOutcome, FetchPosition, Fetched, Timer, View,
};
use kraft_model::{BrokerEpoch, EpochEnd, ErrorCode, LeaderEpoch, NodeId, Offset, PartitionEpoch};

use crate::observed::fetch_outcome;

pub(super) type Input = Event<SmallBatch>;

pub(super) const ME: NodeId = NodeId(0);
pub(super) const OTHERS: [NodeId; 2] = [NodeId(1), NodeId(2)];
pub(super) const TIMERS: [Timer; 5] = [
    Timer::Lag(OTHERS[0]),
    Timer::Lag(OTHERS[1]),
    Timer::AlterRetry,
    Timer::FetchRetry,
    Timer::Report,
];

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Known {
    /// The latest metadata that the replica has got.
    pub view: View,
    pub is_removed: bool,
    pub compares_logs: bool,
    pub is_damaged: bool,
    /// A leader has accepted its log (D3).
    pub is_confirmed: bool,
    /// The follower for which it has resigned in this leader epoch.
    pub resigned_for: Option<(NodeId, BrokerEpoch)>,
    /// In the order of [`TIMERS`].
    pub timers: [bool; TIMERS.len()],
    pub is_flushing: bool,
    /// The fetch whose response it awaits.
    pub fetch: Option<(NodeId, FetchPosition)>,
    /// Produce requests without a response.
    pub requests: Vec<Request>,
    pub term: Term,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Request {
    pub id: u64,
    pub acks: Acks,
    /// Where its record is, if it was not refused.
    pub place: Appended,
}

/// What counts only while the replica leads one epoch.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Term {
    pub start: Offset,
    /// D3: its log at that time, if that may be incomplete, and whether it came from the ISR or the ELR.
    pub unproven: Option<(EpochEnd, bool)>,
    pub proposal: Proposal,
    /// By node id.
    pub followers: [Follower; 3],
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) enum Proposal {
    #[default]
    None,
    Open(IsrProposal),
    /// Nobody knows whether it was granted.
    Lost(IsrProposal),
    /// The metadata will show the outcome.
    Decided(IsrProposal),
    Refused,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Follower {
    pub accepted: Option<AcceptedFetch>,
    /// Since its lag timer was set.
    pub has_caught_up: bool,
    /// It has been behind for `replica.lag.time.max.ms`.
    pub is_late: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct AcceptedFetch {
    pub offset: Offset,
    pub broker_epoch: BrokerEpoch,
    pub has_start: bool,
    pub leader_end: Offset,
}

impl Follower {
    pub(super) fn is_behind(&self, end: Offset) -> bool {
        self.accepted.is_none_or(|fetch| fetch.offset < end)
    }
}

/// The log up to `end`, with the epoch of its last record or -1.
pub(super) fn part_below(log: &SmallLog, end: Offset) -> EpochEnd {
    EpochEnd { epoch: log.at(end.plus(-1)).map_or(-1, |record| record.epoch.into()), end }
}

impl Known {
    pub(super) fn new(compares_logs: bool) -> Known {
        let (leader_epoch, partition_epoch) = (LeaderEpoch::UNKNOWN, PartitionEpoch(-1));
        let partition = Partition { leader_epoch, partition_epoch, ..Partition::default() };
        Known {
            view: View {
                partition,
                min_isr: 1,
                brokers: Default::default(),
                flush_before_ack: false,
            },
            is_removed: false,
            compares_logs,
            is_damaged: false,
            is_confirmed: false,
            resigned_for: None,
            timers: Default::default(),
            is_flushing: false,
            fetch: None,
            requests: Vec::new(),
            term: Term::default(),
        }
    }

    pub(super) fn epoch(&self) -> LeaderEpoch {
        self.view.partition.leader_epoch
    }

    /// The leader, if the replica must have a role.
    pub(super) fn leader(&self) -> Option<NodeId> {
        let Partition { replicas, leader, .. } = &self.view.partition;
        leader.filter(|_| replicas.contains(&ME) && !self.is_removed && self.resigned_for.is_none())
    }

    pub(super) fn leads(&self) -> bool {
        self.leader() == Some(ME)
    }

    pub(super) fn follows(&self) -> bool {
        self.leader().is_some_and(|leader| leader != ME)
    }

    pub(super) fn is_in_isr(&self, node: NodeId) -> bool {
        self.view.partition.isr.contains(&node)
    }

    /// L2
    pub(super) fn is_in_maximal_isr(&self, node: NodeId) -> bool {
        use Proposal::{Decided, Lost, Open};
        self.is_in_isr(node)
            || matches!(&self.term.proposal, Open(it) | Lost(it) | Decided(it) if it.isr.contains(&node))
    }

    /// P6
    pub(super) fn has_min_isr(&self) -> bool {
        let Partition { isr, replicas, .. } = &self.view.partition;
        isr.len() >= replicas.len().min(self.view.min_isr as usize)
    }

    /// The broker epoch of a broker that is not fenced.
    pub(super) fn active_epoch(&self, node: NodeId) -> Option<BrokerEpoch> {
        self.view.brokers.iter().find(|it| it.0 == node && it.2).map(|it| it.1)
    }

    pub(super) fn follower(&self, node: NodeId) -> &Follower {
        &self.term.followers[node.0 as usize]
    }

    pub(super) fn runs(&self, timer: Timer) -> bool {
        TIMERS.iter().zip(self.timers).any(|(it, runs)| runs && *it == timer)
    }

    fn switch(&mut self, timer: Timer, runs: bool) {
        let place = TIMERS.iter().position(|it| *it == timer);
        self.timers[place.expect("a timer of this partition")] = runs;
        if let Timer::Lag(node) = timer {
            self.term.followers[node.0 as usize].has_caught_up = false;
        }
    }

    /// Whether this responds to the open fetch.
    pub(super) fn awaits(&self, leader: NodeId, answer: &Fetched<SmallBatch>) -> bool {
        self.fetch == Some((leader, answer.position))
    }

    /// Notes a step. `log` is the log before it.
    pub(super) fn note(&mut self, event: &Input, effects: &[Effect], log: &SmallLog) {
        self.note_event(event, effects, log);
        for effect in effects {
            match *effect {
                Effect::ProduceResponse { request, .. } => {
                    self.requests.retain(|it| it.id != request)
                }
                Effect::Fetch { leader, position } => self.fetch = Some((leader, position)),
                Effect::StopFetching => self.fetch = None,
                Effect::Flush => (self.is_flushing, self.fetch) = (true, None),
                Effect::AlterPartition(proposal) => self.term.proposal = Proposal::Open(proposal),
                Effect::SetTimer(timer) => self.switch(timer, true),
                Effect::CancelTimer(timer) => self.switch(timer, false),
                Effect::Resigned { holder } => {
                    self.resigned_for = self.active_epoch(holder).map(|epoch| (holder, epoch));
                }
                _ => {}
            }
        }
        if !self.leads() {
            self.term = Term::default();
        }
    }

    fn note_event(&mut self, event: &Input, effects: &[Effect], log: &SmallLog) {
        match event {
            Event::View(view) => self.note_view(view, log),
            Event::Append { request, batch, acks, .. } => {
                self.requests.push(Request::new(*request, batch, *acks, log));
            }
            Event::Fetch(fetch) => {
                if let Some(FetchOutcome::Records { .. }) = fetch_outcome(effects) {
                    self.note_fetch(fetch, log);
                }
            }
            Event::Fetched { leader, answer } if self.awaits(*leader, answer) => {
                let has_records = matches!(answer.outcome, FetchOutcome::Records { .. });
                let is_accepted = has_records && !effects.contains(&Effect::StopFetching);
                self.is_confirmed |= is_accepted && self.compares_logs;
            }
            &Event::AlterPartitionResponse { leader_epoch, partition_epoch, answer } => {
                if let Proposal::Open(open) = self.term.proposal
                    && (open.leader_epoch, open.partition_epoch) == (leader_epoch, partition_epoch)
                {
                    self.term.proposal = Proposal::after(open, answer);
                }
            }
            &Event::FollowerSilent(node) => {
                let is_late = self.is_in_isr(node) && self.follower(node).is_behind(log.end());
                self.term.followers[node.0 as usize].is_late |= is_late;
            }
            &Event::Timeout(timer) => self.note_timeout(timer),
            Event::Flushed(end) => self.is_flushing &= *end < log.end(),
            Event::StartMoved(_) => {
                let fetches = self.term.followers.iter_mut().flat_map(|it| &mut it.accepted);
                fetches.for_each(|fetch| fetch.has_start = !self.compares_logs);
            }
            Event::ReplicaRemoved => self.is_removed = true,
            Event::Damaged(is_damaged) => self.is_damaged = *is_damaged,
            _ => {}
        }
    }

    fn note_view(&mut self, view: &View, log: &SmallLog) {
        let (old, new) = (self.view.partition, view.partition);
        self.view = *view;
        if new.leader_epoch < old.leader_epoch || new.partition_epoch < old.partition_epoch {
            self.view.partition = old;
        } else if new.leader_epoch > old.leader_epoch {
            let is_unproven = self.compares_logs && (new.recovering || !self.is_confirmed);
            let unproven = is_unproven.then(|| (part_below(log, log.end()), !new.recovering));
            self.term = Term { start: log.end(), unproven, ..Term::default() };
            self.resigned_for = None;
        } else if new.partition_epoch > old.partition_epoch {
            self.term.proposal = Proposal::None;
            for node in old.isr.without(&new.isr).iter() {
                self.term.followers[node.0 as usize] = Follower::default();
            }
        }
    }

    fn note_fetch(&mut self, fetch: &Fetch, log: &SmallLog) {
        let (FetchPosition { offset, log_start, .. }, leader_end) = (fetch.position, log.end());
        let is_timed = self.runs(Timer::Lag(fetch.follower));
        let follower = &mut self.term.followers[fetch.follower.0 as usize];
        // It has all that the leader had at its last fetch.
        if offset >= follower.accepted.map_or(leader_end, |last| last.leader_end) {
            (follower.has_caught_up, follower.is_late) = (is_timed, false);
        }
        let has_start = log_start >= log.start() || !self.compares_logs;
        let broker_epoch = fetch.broker_epoch;
        follower.accepted = Some(AcceptedFetch { offset, broker_epoch, has_start, leader_end });
    }

    fn note_timeout(&mut self, timer: Timer) {
        match timer {
            Timer::Lag(node) if self.runs(timer) => {
                let follower = &mut self.term.followers[node.0 as usize];
                follower.is_late = !follower.has_caught_up;
            }
            Timer::AlterRetry if self.term.proposal == Proposal::Refused => {
                self.term.proposal = Proposal::None;
            }
            _ => {}
        }
        self.switch(timer, false);
    }
}

impl Request {
    /// The value of a record is the offset for which its producer has made it.
    pub(super) fn new(id: u64, batch: &SmallBatch, acks: Acks, log: &SmallLog) -> Request {
        let base = Offset(batch.records[0].value.into());
        let place = Appended { base, log_start: log.start(), duplicate: base < log.end() };
        Request { id, acks, place }
    }
}

/// The errors after which the controller has a newer state of the partition.
pub(super) const OUTDATED: [ErrorCode; 6] = [
    ErrorCode::FencedLeaderEpoch,
    ErrorCode::InvalidUpdateVersion,
    ErrorCode::InvalidRequest,
    ErrorCode::NewLeaderElected,
    ErrorCode::UnknownTopicId,
    ErrorCode::UnknownTopicOrPartition,
];

impl Proposal {
    fn after(open: IsrProposal, answer: Option<Result<(), ErrorCode>>) -> Proposal {
        match answer {
            Some(Ok(())) => Proposal::Decided(open),
            Some(Err(error)) if OUTDATED.contains(&error) => Proposal::Decided(open),
            Some(Err(ErrorCode::IneligibleReplica)) => Proposal::Refused,
            _ => Proposal::Lost(open),
        }
    }
}
