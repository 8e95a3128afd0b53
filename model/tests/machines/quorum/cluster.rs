//! A few quorum machines with logs in memory. The tests deliver their messages.

use std::collections::{BTreeSet, VecDeque};

use kraft_model::invariant::quorum::has_the_right_timers;
use kraft_model::log::{Extent, Log};
use kraft_model::raft::{
    Effect, ElectionDelay, Event, Message, Quorum, RaftLog, SnapshotId, StoredState, Timer, Vote,
    VoteResponse, VoterChange, VoterChangeError, Voters, VotersRecord,
};
use kraft_model::{DirectoryId, Epoch, EpochEnd, NodeId, Offset, ReplicaKey, Shipped};

/// Records, of which only the epochs matter, or bytes of a snapshot, of which only the number
/// matters.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Batch {
    pub base: i64,
    pub epochs: Vec<i32>,
    /// The Voters records among them.
    pub voters: Vec<VotersRecord>,
}

impl Batch {
    pub fn of(base: i64, epochs: &[i32]) -> Self {
        Batch { base, epochs: epochs.to_vec(), voters: Vec::new() }
    }
}

impl Extent for Batch {
    fn base(&self) -> Offset {
        Offset(self.base)
    }

    fn end(&self) -> Offset {
        Offset(self.base + self.epochs.len() as i64)
    }

    fn last_epoch(&self) -> i32 {
        self.epochs.last().copied().unwrap_or(0)
    }
}

#[derive(Clone, Debug, Default)]
pub struct MemoryLog {
    pub start: i64,
    pub epochs: Vec<i32>,
    pub flushed: i64,
    pub snapshot: Option<SnapshotId>,
    /// The Voters records in order, preceded by the voters from the format or the snapshot.
    pub voters: Vec<VotersRecord>,
    pub damaged: bool,
}

impl MemoryLog {
    pub fn of(epochs: &[i32]) -> Self {
        let (epochs, flushed) = (epochs.to_vec(), epochs.len() as i64);
        MemoryLog { epochs, flushed, ..MemoryLog::default() }
    }
}

impl Log for MemoryLog {
    type Batch = Batch;

    fn start(&self) -> Offset {
        Offset(self.start)
    }

    fn end(&self) -> Offset {
        Offset(self.start + self.epochs.len() as i64)
    }

    fn flushed(&self) -> Offset {
        Offset(self.flushed)
    }

    fn last_epoch(&self) -> i32 {
        let below = self.snapshot.map_or(0, |snapshot| snapshot.epoch.0);
        self.epochs.last().copied().unwrap_or(below)
    }

    fn end_of_epoch(&self, epoch: i32) -> EpochEnd {
        let end = self.epochs.iter().take_while(|&&e| e <= epoch).count();
        let epoch = if end == 0 { epoch } else { self.epochs[end - 1] };
        EpochEnd { epoch, end: Offset(self.start + end as i64) }
    }

    fn append(&mut self, batch: Batch) {
        self.epochs.extend(batch.epochs);
        self.voters.extend(batch.voters);
    }

    fn truncate(&mut self, to: Offset) {
        self.epochs.truncate((to.0 - self.start) as usize);
        self.flushed = self.flushed.min(to.0);
        self.voters.retain(|record| record.offset < to);
    }

    fn restart_at(&mut self, start: Offset) {
        (self.start, self.flushed) = (start.0, start.0);
        self.epochs.clear();
    }
}

impl RaftLog for MemoryLog {
    fn read(&self, from: Offset) -> Batch {
        let voters = self.voters.iter().filter(|record| record.offset >= from).copied().collect();
        let epochs = self.epochs[(from.0 - self.start) as usize..].to_vec();
        Batch { base: from.0, epochs, voters }
    }

    fn append_as_leader(&mut self, epoch: Epoch, batch: Batch) {
        self.epochs.extend(batch.epochs.iter().map(|_| epoch.0));
    }

    fn append_leader_change(&mut self, epoch: Epoch, _: NodeId) {
        self.epochs.push(epoch.0);
    }

    fn voters_below(&self, end: Offset) -> Option<VotersRecord> {
        self.voters.iter().rfind(|record| record.offset < end).copied()
    }

    fn append_voters(&mut self, epoch: Epoch, voters: &Voters) {
        self.voters.push(VotersRecord { offset: self.end(), voters: *voters });
        self.epochs.push(epoch.0);
    }

    fn snapshot(&self) -> Option<SnapshotId> {
        self.snapshot
    }

    /// Two chunks of one byte each.
    fn read_snapshot(&self, snapshot: SnapshotId, position: u64) -> Option<(Batch, bool)> {
        let known = self.snapshot == Some(snapshot) && position < 2;
        known.then(|| (Batch::of(position as i64, &[0]), position == 1))
    }

    fn is_damaged(&self) -> bool {
        self.damaged
    }

    fn cut_to_snapshot(&mut self, snapshot: SnapshotId) {
        let keep = self.end_of_epoch(snapshot.epoch.0);
        let covers = snapshot.end >= self.start() && snapshot.end <= self.end();
        let agrees = covers && keep.epoch == snapshot.epoch.0 && snapshot.end <= keep.end;
        self.snapshot = Some(snapshot);
        if agrees {
            self.epochs.drain(..(snapshot.end.0 - self.start) as usize);
            self.start = snapshot.end.0;
        } else {
            self.restart_at(snapshot.end);
        }
    }
}

/// A machine with its disk and its effects.
pub struct Node {
    pub machine: Quorum<Shipped>,
    pub log: MemoryLog,
    pub stored: StoredState,
    pub timers: BTreeSet<Timer>,
    /// The timers in the order in which they were set; a running timer may be set again.
    pub set: Vec<Timer>,
    /// All other effects in order: no messages, stores, flushes or timers.
    pub effects: Vec<Effect<Batch>>,
    parked: Vec<Message<Batch>>,
}

/// Nodes 1 to n; the first `voters` of them vote. Disks are fast. Messages wait until they are
/// delivered.
pub struct Cluster {
    pub nodes: Vec<Node>,
    pub network: VecDeque<(i32, i32, Message<Batch>)>,
    voters: Vec<ReplicaKey>,
}

pub fn key(id: i32) -> ReplicaKey {
    ReplicaKey { id: NodeId(id), directory: DirectoryId(id as u128) }
}

pub fn set(ids: &[i32]) -> Voters {
    ids.iter().copied().map(key).collect()
}

impl Cluster {
    pub fn new(voters: i32, observers: i32) -> Self {
        Cluster::with_logs(voters, (0..voters + observers).map(|_| MemoryLog::default()).collect())
    }

    pub fn with_logs(voters: i32, logs: Vec<MemoryLog>) -> Self {
        let voters: Vec<_> = (1..=voters).map(key).collect();
        let mut cluster = Cluster { nodes: Vec::new(), network: VecDeque::new(), voters };
        for (log, id) in logs.into_iter().zip(1..) {
            let epoch = Epoch(log.last_epoch());
            let stored = StoredState { epoch, ..StoredState::default() };
            cluster.nodes.push(cluster.boot(key(id), stored, log));
        }
        for id in 1..=cluster.nodes.len() as i32 {
            cluster.step(id, Event::Started);
        }
        cluster
    }

    /// A dynamic quorum: nodes 1 to `voters` were formatted with the list of voters, the others
    /// without it.
    pub fn dynamic(voters: i32, observers: i32) -> Self {
        let formatted = set(&(1..=voters).collect::<Vec<_>>());
        let bootstrap = VotersRecord { offset: VotersRecord::BOOTSTRAP, voters: formatted };
        let log = |id| MemoryLog {
            voters: if id <= voters { vec![bootstrap] } else { vec![] },
            ..MemoryLog::default()
        };
        Cluster::with_logs(0, (1..=voters + observers).map(log).collect())
    }

    /// Restarts the node as `me` with `log` and an otherwise empty disk.
    pub fn replace_disk(&mut self, id: i32, me: ReplicaKey, log: MemoryLog) {
        self.network.retain(|&(from, to, _)| from != id && to != id);
        self.nodes[id as usize - 1] = self.boot(me, StoredState::default(), log);
        self.step(id, Event::Started);
    }

    fn boot(&self, me: ReplicaKey, stored: StoredState, log: MemoryLog) -> Node {
        let machine = Quorum::new(Shipped, me, &self.voters, stored, &log);
        let (timers, set, effects, parked) = (BTreeSet::new(), Vec::new(), Vec::new(), Vec::new());
        Node { machine, log, stored, timers, set, effects, parked }
    }

    /// The process dies and restarts with its disk. Its connections are lost.
    pub fn restart(&mut self, id: i32) {
        self.network.retain(|&(from, to, _)| from != id && to != id);
        let node = self.node(id);
        let (stored, log) = (node.stored, node.log.clone());
        self.nodes[id as usize - 1] = self.boot(node.machine.me(), stored, log);
        self.step(id, Event::Started);
    }

    pub fn node(&self, id: i32) -> &Node {
        &self.nodes[id as usize - 1]
    }

    /// The node's role, epoch and leader as text.
    pub fn is(&self, id: i32) -> String {
        let machine = &self.node(id).machine;
        let of = machine.leader().map(|leader| format!(" of {leader}")).unwrap_or_default();
        format!("{} in {}{of}", machine.role(), machine.epoch())
    }

    pub fn election_timer(&self, id: i32) -> Option<ElectionDelay> {
        self.node(id).timers.iter().find_map(|timer| match timer {
            Timer::Election(delay) => Some(*delay),
            _ => None,
        })
    }

    pub fn step(&mut self, id: i32, event: Event<Batch>) {
        let mut events = VecDeque::from([event]);
        while let Some(event) = events.pop_front() {
            let node = &mut self.nodes[id as usize - 1];
            let mut fx = Vec::new();
            node.machine.step(&mut node.log, event, &mut fx);
            for effect in fx {
                match effect {
                    Effect::Store(stored) => node.stored = stored,
                    Effect::Send { to, message, .. } => {
                        self.network.push_back((id, to.0, message));
                    }
                    Effect::Flush => {
                        node.log.flushed = node.log.end().0;
                        events.push_back(Event::Flushed(node.log.end()));
                    }
                    Effect::ParkFetch { fetch, .. } => node.parked.push(Message::Fetch(fetch)),
                    Effect::WakeFetches => {
                        for message in node.parked.drain(..) {
                            let Message::Fetch(fetch) = &message else { continue };
                            events.push_back(Event::Received { from: fetch.replica.id, message });
                        }
                    }
                    Effect::SetTimer(timer) => {
                        node.cancel(timer);
                        node.timers.insert(timer);
                        node.set.push(timer);
                    }
                    Effect::CancelTimer(timer) => node.cancel(timer),
                    other => node.effects.push(other),
                }
            }
        }
        self.node(id).has_the_right_timers();
    }

    /// The running timer of this kind runs out.
    pub fn time_out(&mut self, id: i32, timer: Timer) {
        let running = self.node(id).timers.iter().copied().find(|&t| same_timer(t, timer));
        let running = running.unwrap_or_else(|| panic!("{timer:?} does not run on node {id}"));
        self.nodes[id as usize - 1].timers.remove(&running);
        self.step(id, Event::Timeout(running));
    }

    /// Delivers all messages between these nodes, including new ones, until there are none. Other
    /// messages wait.
    pub fn deliver_among(&mut self, ids: &[i32]) {
        for _ in 0..200 {
            let delivered = |(from, to, _): &(i32, i32, _)| ids.contains(from) && ids.contains(to);
            let Some(at) = self.network.iter().position(delivered) else { return };
            if let Some((from, to, message)) = self.network.remove(at) {
                self.step(to, Event::Received { from: NodeId(from), message });
            }
        }
        panic!("the nodes never stop sending messages");
    }

    pub fn deliver(&mut self) {
        let all: Vec<i32> = (1..=self.nodes.len() as i32).collect();
        self.deliver_among(&all);
    }

    /// Elects node `id`; all messages arrive.
    pub fn elect(&mut self, id: i32) {
        self.time_out(id, Timer::Election(ElectionDelay::Full));
        self.deliver();
        assert!(self.node(id).machine.is_leader(), "{}", self.is(id));
    }

    /// Starts an election of node `id`, and delivers messages one by one until the node has this
    /// role.
    pub fn run_election_until(&mut self, id: i32, role: &str) {
        self.time_out(id, Timer::Election(ElectionDelay::Full));
        while self.node(id).machine.role() != role {
            let Some((from, to, message)) = self.network.pop_front() else {
                panic!("{} and no {role}", self.is(id))
            };
            self.step(to, Event::Received { from: NodeId(from), message });
        }
    }

    /// Sends this request to node `to`, and returns the response.
    pub fn request_vote(&mut self, to: i32, vote: Vote) -> VoteResponse {
        self.network.clear();
        self.step(to, Event::Received { from: vote.candidate.id, message: Message::Vote(vote) });
        let answer = self.network.iter().find_map(|(_, _, message)| match message {
            Message::VoteResponse(answer) => Some(*answer),
            _ => None,
        });
        answer.expect("a vote request gets a response")
    }

    /// The ids of the voters according to node `id`.
    pub fn voters(&self, id: i32) -> Vec<i32> {
        self.node(id).machine.voters().iter().map(|voter| voter.id.0).collect()
    }

    /// Sends node `id` a request to change the voters, and delivers no messages.
    pub fn change(&mut self, id: i32, change: VoterChange) {
        self.step(id, Event::ChangeVoters { id: 7, change });
    }

    /// The response to the last such request.
    pub fn answer(&self, id: i32) -> Option<Result<(), VoterChangeError>> {
        self.node(id).effects.iter().rev().find_map(|effect| match effect {
            Effect::ChangeVotersResponse { id: 7, result } => Some(*result),
            _ => None,
        })
    }

    pub fn propose(&mut self, id: i32, records: usize) {
        let base = self.node(id).log.end().0;
        self.step(id, Event::Propose(Batch::of(base, &vec![0; records])));
    }
}

impl Node {
    fn has_the_right_timers(&self) {
        if self.effects.iter().any(|effect| matches!(effect, Effect::Violation(_))) {
            return; // The process ends.
        }
        let runs = |timer| self.timers.iter().any(|&running| same_timer(running, timer));
        let (machine, timers) = (&self.machine, &self.timers);
        let role = machine.role();
        assert!(has_the_right_timers(machine, runs), "{role} {:?}: {timers:?}", machine.me());
    }

    fn cancel(&mut self, timer: Timer) {
        self.timers.retain(|&running| !same_timer(running, timer));
    }
}

/// There is one election timer, whatever its delay.
fn same_timer(a: Timer, b: Timer) -> bool {
    a == b || matches!((a, b), (Timer::Election(_), Timer::Election(_)))
}
