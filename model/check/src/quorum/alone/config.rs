//! The configurations: each explores a few kinds of events, and tries others in every state.

use kraft_model::log::Log;
use kraft_model::raft::RaftLog;

use super::events::*;
use super::known::ME;
use super::state::{Input, State};
use crate::frame::Witness;
use crate::judged::Menu;
use crate::quorum::keys::id;
use crate::{Configuration, Mutated, Tier, configuration};

#[derive(Clone)]
pub(super) struct AloneModel {
    pub name: &'static str,
    pub about: &'static str,
    pub rules: Mutated,
    /// The voters at the start, by index. There is a link to each.
    pub voters: &'static [usize],
    pub is_static: bool,
    pub begins: Beginning,
    /// The bounds.
    pub records: i64,
    pub epoch: i32,
    pub steps: &'static [Menu<State, Input>],
    pub probes: &'static [Menu<State, Input>],
    pub witnesses: &'static [Witness<AloneModel>],
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Beginning {
    /// In epoch 1, with an empty log.
    Empty,
    /// It follows the leader of epoch 1, and has its records.
    Follower,
    /// With these records it has won epoch 3.
    Leader,
}

impl AloneModel {
    pub(super) fn allows(&self, state: &State) -> bool {
        state.log.end().0 <= self.records && state.machine.epoch().0 <= self.epoch
    }
}

pub(super) const ELECTIONS: AloneModel = AloneModel {
    name: "quorum-alone-elections",
    about: "5 static voters, any request for a vote and any response, restarts with a damaged log",
    rules: Mutated::SHIPPED,
    voters: &[0, 1, 2, 3, 4],
    is_static: true,
    begins: Beginning::Follower,
    records: 3,
    epoch: 2,
    steps: &[timeouts, grants, refusals, rivals, hints, heartbeats, restarts],
    probes: &[candidates, odd_responses, resignations, housekeeping],
    witnesses: &[
        ("it is elected", |_, state| state.machine.is_leader()),
        ("it follows after its own campaign", |_, state| {
            state.follows() && state.machine.vote() == Some(state.machine.me())
        }),
    ],
};

pub(super) const EVEN: AloneModel = AloneModel {
    name: "quorum-alone-even",
    about: "4 static voters, of which 2 are no majority, and a link that closes",
    voters: &[0, 1, 2, 3],
    steps: &[timeouts, grants, refusals, hints, link::<0>],
    probes: &[odd_responses],
    ..ELECTIONS
};

pub(super) const FOLLOWER: AloneModel = AloneModel {
    name: "quorum-alone-follower",
    about: "records and snapshots in chunks that remove it from the voters and add it, in any role",
    voters: &[0, 1, 2, 3],
    is_static: false,
    begins: Beginning::Empty,
    records: 4,
    steps: &[timeouts, pre_votes, hints, copies, writes, link::<LEADER>],
    probes: &[housekeeping, deaths],
    witnesses: &[
        ("a candidate awaits a snapshot", |_, it| {
            it.machine.role() == "Candidate" && it.log.placing
        }),
        ("it is removed", |_, state| !state.machine.is_voter()),
    ],
    ..ELECTIONS
};

pub(super) const NEWCOMER: AloneModel = AloneModel {
    name: "quorum-alone-newcomer",
    about: "an observer that knows no voters, and links that open and close",
    voters: &[],
    records: 0,
    steps: &[timeouts, hints, heartbeats, link::<0>, link::<LEADER>, link::<WITNESS>],
    witnesses: &[("it finds the leader", |_, state| state.machine.has_fetched())],
    ..FOLLOWER
};

pub(super) const LEADING: AloneModel = AloneModel {
    name: "quorum-alone-leader",
    about: "5 static voters that fetch with any log, and a snapshot",
    begins: Beginning::Leader,
    records: 4,
    epoch: 3,
    steps: &[proposals, writes, snapshots, fetches::<0>, fetches::<2>, fetches::<3>],
    probes: &[odd_logs, timeouts, housekeeping],
    witnesses: &[("its log is cut", |_, state| state.log.snapshot().is_some())],
    ..ELECTIONS
};

pub(super) const CHANGING: AloneModel = AloneModel {
    name: "quorum-alone-changes",
    about: "2 voters; an observer is added or the leader is removed between other records",
    voters: &[ME, 2],
    is_static: false,
    records: 5,
    steps: &[proposals, writes, changes, timeouts, fetches::<0>, fetches::<2>],
    probes: &[housekeeping],
    witnesses: &[
        ("a voter is added", |_, state| state.machine.voters().len() == 3),
        ("the leader is removed", |_, it| !it.machine.is_voter() && !it.machine.is_leader()),
    ],
    ..LEADING
};

const REPLACING: AloneModel = AloneModel {
    name: "quorum-alone-replacements",
    about: "3 voters and an observer; any two changes, which can time out, and fetches that must not count",
    voters: &[0, ME, 2],
    steps: &[writes, any_change::<4>, fetches::<0>, fetches::<2>, fetches::<3>],
    probes: &[false_progress, usurpers, timeouts],
    witnesses: &[("a voter is replaced", |_, state| state.voters().eq([ME, 2, 3].map(id)))],
    ..CHANGING
};

const GROWING: AloneModel = AloneModel {
    name: "quorum-alone-growth",
    about: "1 voter and an observer; any changes between other records, and a snapshot",
    voters: &[ME],
    records: 6,
    steps: &[proposals, writes, snapshots, any_change::<2>, fetches::<0>],
    witnesses: &[("the only voter is replaced", |_, state| state.voters().eq([id(0)]))],
    ..REPLACING
};

pub(crate) fn configurations() -> Vec<Configuration> {
    vec![
        configuration!(ELECTIONS, Tier::Quick),
        configuration!(EVEN, Tier::Quick),
        configuration!(FOLLOWER, Tier::Quick),
        configuration!(NEWCOMER, Tier::Quick),
        configuration!(LEADING, Tier::Quick),
        configuration!(CHANGING, Tier::Quick),
        configuration!(REPLACING, Tier::Quick),
        configuration!(GROWING, Tier::Quick),
    ]
}
