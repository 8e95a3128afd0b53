//! One event, and everything that follows from it without delay.

use kraft_model::Epoch;
use kraft_model::log::Log;
use kraft_model::raft::{Effect, Effects, Event, Gate, Message, RaftLog, VoterChange};

use super::disk::{DiskLog, QuorumFile, Stored};
use super::keys::{id, index};
use super::packet::Packet;
use super::record::{Run, VoterMask};
use super::state::{Node, State, Violation};
use super::{Delivery, QuorumModel};

/// Steps the machines with one event, and with the events that follow from it at once.
pub(super) struct Turn<'a, const N: usize> {
    pub(super) state: &'a mut State<N>,
    pub(super) model: &'a QuorumModel<N>,
    fx: Effects<Run>,
    /// The events that follow, in order.
    next: Vec<Next>,
    /// The controller that the observer asks for the leader in the next step.
    pub(super) leader_source: Option<u8>,
}

/// An event that follows at once.
#[derive(Clone, Copy, Debug)]
enum Next {
    Flushed(usize),
    /// There is a link between the two.
    Connected(usize, usize),
    /// The first node has closed its links to the second.
    Rejected(usize, usize),
    Received {
        from: usize,
        to: usize,
        packet: Packet,
    },
}

impl<'a, const N: usize> Turn<'a, N> {
    pub(super) fn new(state: &'a mut State<N>, model: &'a QuorumModel<N>) -> Self {
        Turn { state, model, fx: Vec::with_capacity(6), next: Vec::new(), leader_source: None }
    }

    /// Steps the machine of node `at` with `event`, and then all machines that receive something at
    /// once.
    pub(super) fn run(&mut self, at: usize, event: Event<Run>) {
        self.step(at, event);
        self.settle();
    }

    /// Starts the process of node `at`. A node knows only the voters of its own log as controllers.
    /// Links are reported only if there can be observers: voters do not need them.
    pub(super) fn start(&mut self, at: usize) {
        self.run(at, Event::Started);
        if !self.model.has_observers() {
            return;
        }
        for other in (0..N).filter(|&other| other != at) {
            for (node, peer) in [(at, other), (other, at)] {
                if self.state.nodes[node].voters().contains(peer) {
                    self.run(node, Event::Connected(id(peer)));
                }
            }
        }
    }

    fn settle(&mut self) {
        let mut done = 0;
        while let Some(&next) = self.next.get(done) {
            done += 1;
            match next {
                Next::Flushed(at) => {
                    let flushed = self.state.nodes[at].log.flushed();
                    self.step(at, Event::Flushed(flushed));
                }
                Next::Connected(at, other) => self.step(at, Event::Connected(id(other))),
                Next::Rejected(at, other) => self.lose_link(at, other),
                Next::Received { from, to, packet } => self.receive(from, to, packet),
            }
        }
        self.next.clear();
    }

    /// Delivers a message.
    pub(super) fn arrive(&mut self, from: usize, to: usize, packet: Packet) {
        self.receive(from, to, packet);
        self.settle();
    }

    fn receive(&mut self, from: usize, to: usize, packet: Packet) {
        let message = packet.unpack(from);
        self.step(to, Event::Received { from: id(from), message });
    }

    fn step(&mut self, at: usize, event: Event<Run>) {
        let mut machine = self.state.machine(self.model, at);
        if let Some(place) = self.leader_source.take() {
            machine = machine.asking(place);
        }
        let before = self.state.nodes[at].packed;
        let stability = self.model.bounds.checks_stability;
        let (continues, ends) = if stability {
            (self.continues_contact(at, &event), Self::ends_contact(&event))
        } else {
            (false, false)
        };
        let mut fx = std::mem::take(&mut self.fx);
        let node = &mut self.state.nodes[at];
        if let Some(former_end) = node.log.former_end()
            && let Event::Received { from, message: Message::FetchResponse(response) } = &event
            && machine.has_caught_up(&node.log, *from, response)
        {
            node.log.damaged_up_to = 0;
            machine.check_repair(&node.log, former_end, Some(response));
        }
        machine.step(&mut node.log, event, &mut fx);
        node.packed = machine.packed();
        for effect in fx.drain(..) {
            self.carry_out(at, effect, VoterMask::of(before.voters()));
        }
        self.fx = fx;
        if self.model.bounds.lies == 0 {
            self.record_leadership(at, &machine, before);
        }
        if stability {
            self.update_leader_contact(at, before, continues, ends);
        }
    }

    /// `earlier_voters` are those that the node had before the step.
    fn carry_out(&mut self, at: usize, effect: Effect<Run>, earlier_voters: VoterMask) {
        // After the last crash, a slow disk looks like a slow network.
        let bounds = &self.model.bounds;
        let immediate =
            self.state.spent.crashes >= bounds.crashes && bounds.reductions.immediate_flushes;
        let node = &mut self.state.nodes[at];
        match effect {
            Effect::Store(stored) if immediate && node.file.pending.is_none() => {
                node.file.stored = Stored::pack(stored);
            }
            Effect::Store(stored) => node.file.pending = Some(Stored::pack(stored)),
            // These go to a stranger.
            Effect::Send { to, .. } if index(to) >= N => {}
            Effect::ParkFetch { from, .. } if index(from) >= N => {}
            Effect::Reject { peer, .. } if index(peer) >= N => {}
            Effect::Connect(node) if index(node) >= N => {
                self.state.violation = Some(Violation::Reported);
            }
            Effect::Connect(node) => self.next.push(Next::Connected(at, index(node))),
            Effect::Send { to, message, gate } => {
                let packet = Packet::pack(&message);
                if gate == Gate::Stored && node.file.pending.is_some() {
                    self.state.outbox.send(at, index(to), packet);
                } else {
                    self.send(at, index(to), packet);
                }
            }
            Effect::Flush if immediate && !node.flushing => {
                self.flush_log(at);
                self.next.push(Next::Flushed(at));
            }
            Effect::Flush => node.flushing = true,
            Effect::ParkFetch { from, fetch } => {
                node.parked[index(from)] = Packet::pack(&Message::Fetch(fetch));
            }
            Effect::WakeFetches => self.wake_fetches(at),
            Effect::SetTimer(timer) => node.timers.set(timer),
            Effect::CancelTimer(timer) => node.timers.stop(timer),
            Effect::Lead { .. } => node.active = true,
            Effect::LostLeadership { .. } => node.active = false,
            Effect::Committed(offset) => self.record_commit(at, offset.0 as usize),
            Effect::Reject { peer, .. } if bounds.lies > 0 => {
                self.next.push(Next::Rejected(at, index(peer)));
            }
            // Without false messages this is a violation by the sender or the receiver.
            Effect::Reject { .. } | Effect::Violation(_) => {
                self.state.violation = Some(Violation::Reported)
            }
            // The link to a voter that was removed stays open.
            Effect::VotersChanged => {
                let voters = node.voters();
                let is_known = |other| voters.contains(other) || earlier_voters.contains(other);
                let others = (0..N).filter(|&other| other != at && is_known(other));
                self.next.extend(others.map(|other| Next::Connected(at, other)));
            }
            Effect::ChangeVotersResponse { result: Ok(()), .. } if self.model.has_slow_links() => {
                if self.state.has_uncommitted_change(at) {
                    self.state.violation = Some(Violation::ConfirmedEarly);
                }
            }
            Effect::LeaderChanged { .. } | Effect::ChangeVotersResponse { .. } => {}
            Effect::StoreSnapshotChunk { position, bytes, last, .. } => {
                node.log.store_chunk(bytes, position, last);
            }
        }
    }

    /// Sends a message, after the state that it depends on is stored.
    fn send(&mut self, from: usize, to: usize, packet: Packet) {
        self.record_vote(from, to, packet);
        if self.state.blocked.contains(from, to) {
            return;
        }
        match self.model.bounds.delivery {
            _ if self.model.slow_links.contains(&(from, to)) => {
                self.state.network.add_to_set(from, to, packet)
            }
            _ if self.model.has_slow_links() => self.next.push(Next::Received { from, to, packet }),
            Delivery::RequestsAtOnce if packet.is_request() => {
                self.next.push(Next::Received { from, to, packet });
            }
            Delivery::RequestsAtOnce => self.state.network.replace_response(from, to, packet),
            _ => self.state.network.send(from, to, packet),
        }
    }

    fn wake_fetches(&mut self, at: usize) {
        for follower in 0..N {
            let packet = std::mem::take(&mut self.state.nodes[at].parked[follower]);
            if packet != Packet::None {
                self.next.push(Next::Received { from: follower, to: at, packet });
            }
        }
    }

    /// The quorum-state file is on disk: sends the messages that waited for it.
    pub(super) fn stored(&mut self, at: usize) {
        let node = &mut self.state.nodes[at];
        if let Some(stored) = node.file.pending.take() {
            node.file.stored = stored;
        }
        while let Some((to, packet)) = self.state.outbox.take_first_from(at) {
            self.send(at, to, packet);
        }
        self.settle();
    }

    pub(super) fn flushed(&mut self, at: usize) {
        self.state.nodes[at].flushing = false;
        self.flush_log(at);
        let end = self.state.nodes[at].log.flushed();
        self.run(at, Event::Flushed(end));
    }

    fn flush_log(&mut self, at: usize) {
        let former_end = self.state.nodes[at].log.former_end();
        self.state.nodes[at].log.flush();
        let log = &self.state.nodes[at].log;
        if let Some(former_end) = former_end
            && !log.is_damaged()
        {
            self.state.machine(self.model, at).check_repair(log, former_end, None);
        }
    }

    /// Sends the leader a voter change. A refused one does not count against the bounds.
    pub(super) fn change_voters(&mut self, at: usize, change: VoterChange) {
        let before = self.state.nodes[at].packed;
        self.run(at, Event::ChangeVoters { id: 0, change });
        let given = usize::from(self.state.spent.prologue) < self.model.bounds.prologue.len();
        if self.state.nodes[at].packed != before && !given {
            match change {
                VoterChange::Add(_) => self.state.spent.adds += 1,
                VoterChange::Remove(_) | VoterChange::Update(_) => self.state.spent.removes += 1,
            }
        }
    }

    /// The node has written a snapshot up to its high watermark.
    pub(super) fn snapshot_written(&mut self, at: usize) {
        let node = &mut self.state.nodes[at];
        node.log.placed = node.log.fold(node.packed.high_watermark());
        if let Some(snapshot) = node.log.snapshot() {
            self.run(at, Event::SnapshotWritten(snapshot));
        }
    }

    /// A fetched snapshot is durable and loaded.
    pub(super) fn snapshot_installed(&mut self, at: usize) {
        let node = &mut self.state.nodes[at];
        if node.packed.is_leader()
            && node.log.incoming.len() > node.packed.high_watermark().0 as usize
        {
            self.state.violation = Some(Violation::LeaderLoadedSnapshot);
        }
        let snapshot = node.log.place();
        self.run(at, Event::SnapshotInstalled(snapshot));
    }

    /// Breaks a connection. Both ends notice it, and the parked fetches are removed.
    pub(super) fn break_link(&mut self, a: usize, b: usize) {
        self.lose_link(a, b);
        self.settle();
    }

    fn lose_link(&mut self, a: usize, b: usize) {
        self.state.network.break_link(a, b);
        for (at, other) in [(a, b), (b, a)] {
            self.state.nodes[at].parked[other] = Packet::None;
            self.step(at, Event::Disconnected(id(other)));
        }
    }

    /// The process dies and restarts with this log, snapshot and stored state.
    pub(super) fn crash(&mut self, at: usize, log: Run, placed: bool, stored: Stored, late: u8) {
        self.lose_connections(at, late);
        let file = QuorumFile { stored, pending: None };
        let node = &self.state.nodes[at];
        let log = node.log.recovered(log, placed);
        let node = Node::boot(self.model, at, node.wiped, log, file);
        self.forget_unstored_leadership(at, node.packed.epoch());
        self.reboot(node, at);
    }

    /// The node loses its disk, and restarts with an empty one.
    pub(super) fn wipe(&mut self, at: usize) {
        self.lose_connections(at, 0);
        let log = DiskLog::formatted(self.model.formatted);
        self.reboot(Node::boot(self.model, at, true, log, QuorumFile::default()), at);
    }

    /// The node restarts with only the first `kept` records of its log.
    pub(super) fn damage(&mut self, at: usize, kept: usize) {
        let node = &mut self.state.nodes[at];
        if self.model.notices_damage {
            node.log.damaged_up_to = node.log.damaged_up_to.max(node.log.durable.end_small());
        }
        let (log, stored) = (node.log.durable.prefix(kept), node.file.stored);
        self.crash(at, log, false, stored, 0);
    }

    fn lose_connections(&mut self, at: usize, late: u8) {
        self.state.outbox.lose_all_from(at);
        self.state.network.retain(|from, to, _| from != at && (to != at || late & 1 << from != 0));
        for other in (0..N).filter(|&other| other != at) {
            self.state.nodes[other].parked[at] = Packet::None;
        }
    }

    fn reboot(&mut self, node: Node<N>, at: usize) {
        self.state.nodes[at] = node;
        self.state.history.contact.remove(at);
        for other in (0..N).filter(|&other| other != at) {
            self.run(other, Event::Disconnected(id(at)));
        }
        self.start(at);
    }

    /// Removes responses that their receivers will ignore: those of an earlier epoch, and those to
    /// a vote request or BeginQuorumEpoch of a node that leads or has led. The receiver's epoch
    /// must be on disk, because after a crash the node could be in the earlier epoch again.
    pub(super) fn drop_ignored_responses(&mut self) {
        if !self.model.bounds.reductions.ignored_responses {
            return;
        }
        let nodes = &self.state.nodes;
        self.state.network.retain(|_, to, packet| {
            let packed = &nodes[to].packed;
            let of_election =
                matches!(packet, Packet::VoteResponse { .. } | Packet::BeginResponse { .. });
            let leads = packed.is_leader() || packed.is_resigned();
            let (epoch, stored) = (packed.epoch(), nodes[to].file.pending.is_none());
            let is_ignored = |of: Epoch| of < epoch || of == epoch && leads && of_election;
            !(stored && packet.response_epoch().is_some_and(is_ignored))
        });
    }
}
