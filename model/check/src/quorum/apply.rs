//! The effects of an action on the state.

use kraft_model::ReplicaKey;
use kraft_model::log::Log;
use kraft_model::raft::{Event, Message, Timer, VoterChange};

use super::claims;
use super::keys::id;
use super::record::{Record, Run};
use super::state::{BlockedLinks, State};
use super::turn::Turn;
use super::{ANY_NUMBER, Action, QuorumModel};

impl<const N: usize> QuorumModel<N> {
    pub(super) fn apply(&self, state: &mut State<N>, action: Action) {
        if usize::from(state.spent.prologue) < self.bounds.prologue.len() {
            state.spent.prologue += 1;
        } else {
            self.spend(state, action);
        }
        self.run(state, action);
    }

    pub(super) fn run(&self, state: &mut State<N>, action: Action) {
        let mut turn = Turn::new(state, self);
        match action {
            Action::Deliver { from, to, at } => {
                let packet = turn.state.network.take(from, to, at);
                turn.arrive(from, to, packet);
            }
            Action::Lose { from, to, at } => {
                turn.state.network.take(from, to, at);
            }
            Action::Duplicate { from, to, at } => {
                let packet = turn.state.network.take(from, to, at);
                turn.state.network.send(from, to, packet);
                turn.arrive(from, to, packet);
            }
            Action::Stored(at) => turn.stored(at),
            Action::Flushed(at) => turn.flushed(at),
            Action::Timeout(at, timer) => {
                turn.state.nodes[at].timers.stop(timer);
                turn.run(at, Event::Timeout(timer));
            }
            Action::Ask { at, place } => {
                turn.state.nodes[at].timers.stop(Timer::Retry);
                turn.leader_source = Some(place);
                turn.run(at, Event::Timeout(Timer::Retry));
            }
            Action::PeerGone { at, gone } => {
                turn.break_link(at, gone);
                turn.run(at, Event::PeerGone(id(gone)));
            }
            Action::Describe { from, to, epoch } => {
                let leader = turn.state.history.leader_of(epoch).expect("the epoch had a leader");
                turn.run(to, Event::NotAmongVoters { from: id(from), epoch, leader });
            }
            Action::ParkExpired { at, from } => {
                let parked = std::mem::take(&mut turn.state.nodes[at].parked[from]);
                if let Message::Fetch(fetch) = parked.unpack(from) {
                    turn.run(at, Event::ParkExpired { from: id(from), fetch });
                }
            }
            Action::Propose(at) => {
                let node = &turn.state.nodes[at];
                let record = Record::data(node.packed.epoch(), turn.state.spent.records);
                turn.run(at, Event::Propose(Run::one(node.log.end(), record)));
            }
            Action::Resign(at) => turn.run(at, Event::Resign),
            Action::WriteSnapshot(at) => turn.snapshot_written(at),
            Action::Installed(at) => turn.snapshot_installed(at),
            Action::Add { at, voter } => {
                let key = self.key_of(turn.state, voter);
                turn.change_voters(at, VoterChange::Add(key));
            }
            Action::Remove { at, voter } => {
                let voters = turn.state.nodes[at].voters().voters();
                if let Some(&key) = voters.iter().find(|key| key.id == id(voter)) {
                    turn.change_voters(at, VoterChange::Remove(key));
                }
            }
            Action::Wipe(at) => turn.wipe(at),
            Action::Damage { at, kept } => turn.damage(at, kept),
            Action::Claim { from, to, kind, epoch, variant } => {
                let packet = claims::packet(turn.state, (from, to), (kind, epoch, variant));
                turn.arrive(from, to, packet);
            }
            Action::DeliverAll => return self.deliver_all(state),
            Action::BreakLink(a, b) => turn.break_link(a, b),
            Action::Partition(partition) => {
                let blocked = partition.blocked_links::<N>();
                turn.state.network.retain(|from, to, _| !blocked.contains(from, to));
                turn.state.blocked = blocked;
            }
            Action::Heal => turn.state.blocked = BlockedLinks::default(),
            Action::Crash { at, survivor, stored, placed, late } => {
                let node = &turn.state.nodes[at];
                let log = node.log.survivors().nth(survivor).unwrap_or(node.log.durable);
                let file = node.file.pending.filter(|_| stored).unwrap_or(node.file.stored);
                turn.crash(at, log, placed, file, late);
            }
        }
        turn.drop_ignored_responses();
    }

    fn deliver_all(&self, state: &mut State<N>) {
        while let Some(action) = Self::next_write_or_arrival(state) {
            self.run(state, action);
        }
    }

    pub(super) fn next_write_or_arrival(state: &State<N>) -> Option<Action> {
        for (at, node) in state.nodes.iter().enumerate() {
            if node.file.pending.is_some() {
                return Some(Action::Stored(at));
            }
            if node.flushing {
                return Some(Action::Flushed(at));
            }
        }
        let (from, to, _) = state.network.queues().next()?;
        Some(Action::Deliver { from, to, at: 0 })
    }

    fn key_of(&self, state: &State<N>, at: usize) -> ReplicaKey {
        self.new_machine(at, state.nodes[at].wiped).me()
    }

    fn spend(&self, state: &mut State<N>, action: Action) {
        let spent = &mut state.spent;
        match action {
            Action::Timeout(_, Timer::Retry | Timer::VoterChange) => {}
            Action::Timeout(..) if self.bounds.timeouts == ANY_NUMBER => {}
            Action::Timeout(..) => spent.timeouts += 1,
            Action::PeerGone { .. } => spent.peers_gone += 1,
            Action::Describe { .. } => spent.descriptions += 1,
            Action::BreakLink(..) => spent.breaks += 1,
            Action::Lose { .. } => spent.losses += 1,
            Action::Duplicate { .. } => spent.duplicates += 1,
            Action::Resign(_) => spent.resigns += 1,
            Action::Propose(_) => spent.records += 1,
            Action::WriteSnapshot(_) => spent.snapshots += 1,
            Action::Partition(_) => spent.partitions += 1,
            Action::Crash { .. } => spent.crashes += 1,
            Action::Wipe(_) => spent.wipes += 1,
            Action::Damage { .. } => spent.damages += 1,
            Action::Claim { from, .. } => spent.lies += u8::from(from < N),
            // Counted when the change has begun.
            Action::Add { .. } | Action::Remove { .. } => {}
            Action::Deliver { .. }
            | Action::Stored(_)
            | Action::Flushed(_)
            | Action::Ask { .. }
            | Action::ParkExpired { .. }
            | Action::Installed(_)
            | Action::DeliverAll
            | Action::Heal => {}
        }
    }
}
