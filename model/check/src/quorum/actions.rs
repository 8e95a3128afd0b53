//! The actions that are possible in a state.

use kraft_model::Epoch;
use kraft_model::raft::{ElectionDelay, RaftLog, Timer};

use super::keys::index;
use super::packet::Packet;
use super::state::{BlockedLinks, State};
use super::{ANY_NUMBER, Action, Delivery, NetworkPartition, QuorumModel};

impl<const N: usize> QuorumModel<N> {
    pub(super) fn list_actions(&self, state: &State<N>, actions: &mut Vec<Action>) {
        if let Some(&given) = self.bounds.prologue.get(usize::from(state.spent.prologue)) {
            return actions.push(given);
        }
        let storing = |at: &usize| state.nodes[*at].file.pending.is_some();
        if self.bounds.reductions.atomic_stores && (0..N).any(|at| storing(&at)) {
            return self.storing(state, actions);
        }
        actions.extend((0..N).filter(storing).map(Action::Stored));
        self.deliveries(state, actions);
        for at in 0..N {
            let node = &state.nodes[at];
            self.timers(state, at, actions);
            if node.flushing {
                actions.push(Action::Flushed(at));
            }
            for from in 0..N {
                if node.parked[from] != Packet::None && self.expiry_matters(state, from) {
                    actions.push(Action::ParkExpired { at, from });
                }
            }
            if node.active && state.spent.records < self.bounds.records {
                actions.push(Action::Propose(at));
            }
            if node.packed.is_leader() && state.spent.resigns < self.bounds.resigns {
                actions.push(Action::Resign(at));
            }
            self.snapshots(state, at, actions);
            self.voter_changes(state, at, actions);
            self.descriptions(state, at, actions);
            self.faults(state, at, actions);
        }
        self.partitions(state, actions);
        self.claims(state, actions);
    }

    fn deliveries(&self, state: &State<N>, actions: &mut Vec<Action>) {
        let (spent, bounds) = (&state.spent, &self.bounds);
        for (from, to, in_flight) in state.network.queues() {
            let arrivable = match bounds.delivery {
                Delivery::AnyOrder => in_flight,
                Delivery::InOrder | Delivery::RequestsAtOnce => 1,
            };
            actions.extend((0..arrivable).map(|at| Action::Deliver { from, to, at }));
            if spent.losses < bounds.losses {
                actions.extend((0..in_flight).map(|at| Action::Lose { from, to, at }));
            }
            if spent.duplicates < bounds.duplicates {
                actions.extend((0..arrivable).map(|at| Action::Duplicate { from, to, at }));
            }
        }
    }

    fn timers(&self, state: &State<N>, at: usize, actions: &mut Vec<Action>) {
        let timers = state.nodes[at].timers;
        let may_time_out =
            self.bounds.timeouts == ANY_NUMBER || state.spent.timeouts < self.bounds.timeouts;
        for timer in [
            Timer::Election(ElectionDelay::Full),
            Timer::Fetch,
            Timer::CheckQuorum,
            Timer::Announce,
        ] {
            let may_expire = self.bounds.candidates & 1 << at != 0;
            if may_time_out && may_expire && timers.runs(timer) {
                actions.push(Action::Timeout(at, timer));
            }
        }
        if self.has_slow_links() && timers.runs(Timer::VoterChange) {
            actions.push(Action::Timeout(at, Timer::VoterChange));
        }
        // Not bounded: without retries a lost request would stop everything.
        if timers.runs(Timer::Retry) && self.may_retry(state, at) {
            if state.nodes[at].packed.is_unattached() {
                let places = 0..state.nodes[at].voters().members().count() as u8;
                actions.extend(places.map(|place| Action::Ask { at, place }));
            } else {
                actions.push(Action::Timeout(at, Timer::Retry));
            }
        }
    }

    fn voter_changes(&self, state: &State<N>, at: usize, actions: &mut Vec<Action>) {
        let (spent, bounds, node) = (&state.spent, &self.bounds, &state.nodes[at]);
        if !node.packed.is_leader() {
            return;
        }
        let voters = node.voters();
        if spent.adds < bounds.adds {
            let others = (0..N).filter(|&voter| !voters.contains(voter));
            actions.extend(others.map(|voter| Action::Add { at, voter }));
        }
        if spent.removes < bounds.removes {
            actions.extend(voters.members().map(|voter| Action::Remove { at, voter }));
        }
    }

    /// A description may be old, so it names the leader of any epoch that its sender has reached.
    fn descriptions(&self, state: &State<N>, from: usize, actions: &mut Vec<Action>) {
        if state.spent.descriptions >= self.bounds.descriptions {
            return;
        }
        let reached = (1..=state.nodes[from].packed.epoch().0).map(Epoch);
        for epoch in reached.filter(|&epoch| state.history.leader_of(epoch).is_some()) {
            let others = (0..N).filter(|&to| to != from);
            actions.extend(others.map(|to| Action::Describe { from, to, epoch }));
        }
    }

    fn snapshots(&self, state: &State<N>, at: usize, actions: &mut Vec<Action>) {
        let node = &state.nodes[at];
        let covers = node.log.placed.len() as i64;
        if state.spent.snapshots < self.bounds.snapshots && node.packed.high_watermark().0 > covers
        {
            actions.push(Action::WriteSnapshot(at));
        }
        if node.log.placing {
            actions.push(Action::Installed(at));
        }
    }

    fn faults(&self, state: &State<N>, at: usize, actions: &mut Vec<Action>) {
        let (spent, bounds) = (&state.spent, &self.bounds);
        if spent.peers_gone < bounds.peers_gone
            && let Some(leader) = state.nodes[at].packed.other_leader()
        {
            actions.push(Action::PeerGone { at, gone: index(leader) });
        }
        if spent.breaks < bounds.breaks {
            let peers = at + 1..N;
            actions.extend(peers.map(|peer| Action::BreakLink(at, peer)));
        }
        if spent.wipes < bounds.wipes && !state.nodes[at].wiped {
            actions.push(Action::Wipe(at));
        }
        if spent.damages < bounds.damages {
            let records = state.nodes[at].log.durable.len();
            actions.extend((0..records).map(|kept| Action::Damage { at, kept }));
        }
        self.crashes(state, at, actions);
    }

    fn crashes(&self, state: &State<N>, at: usize, actions: &mut Vec<Action>) {
        if state.spent.crashes >= self.bounds.crashes {
            return;
        }
        let node = &state.nodes[at];
        let either = [true, false];
        // A choice without a difference counts once.
        let choices = |differ: bool| &either[..if differ { 2 } else { 1 }];
        let senders = state.network.senders_to(at);
        let late = move || (0..=senders).filter(move |late| late & !senders == 0);
        for survivor in 0..node.log.survivors().count() {
            for &stored in choices(node.file.pending.is_some()) {
                for &placed in choices(node.log.placing) {
                    let crash = |late| Action::Crash { at, survivor, stored, placed, late };
                    actions.extend(late().map(crash));
                }
            }
        }
    }

    fn partitions(&self, state: &State<N>, actions: &mut Vec<Action>) {
        if state.blocked != BlockedLinks::default() {
            actions.push(Action::Heal);
        } else if state.spent.partitions < self.bounds.partitions {
            actions.extend(NetworkPartition::all::<N>().map(Action::Partition));
        }
    }

    fn storing(&self, state: &State<N>, actions: &mut Vec<Action>) {
        for (at, node) in state.nodes.iter().enumerate() {
            if node.file.pending.is_some() {
                actions.push(Action::Stored(at));
                if node.flushing {
                    actions.push(Action::Flushed(at));
                }
                self.crashes(state, at, actions);
            }
        }
    }

    /// Whether the response to an expired fetch can have an effect: only if it is the follower's
    /// first from this leader, or shows that its damaged log is whole again.
    fn expiry_matters(&self, state: &State<N>, from: usize) -> bool {
        !state.nodes[from].packed.has_fetched() || state.nodes[from].log.is_damaged()
    }
}
