//! The known bugs of the quorum. Each has the smallest configuration that finds it, or one that
//! holds with it.

use super::configurations::{
    ELECTION, FOUR_AND_ONE, LIES, MISSED_VOTER, NO_FAULTS, OBSERVER_ELECTED, PREVOTE, RECONFIG,
    SNAPSHOT, STRANGERS, THREE_AND_TWO, WIPED,
};
use super::{Action, Bounds, Delivery, QuorumModel, Reductions};
use crate::{Mutated, Mutation, mutated};
use kraft_model::Bug;
use kraft_model::raft::Timer;

macro_rules! mutation {
    ($bug:ident is killed by $bounds:expr) => {
        mutation!($bug is killed among 3 by $bounds)
    };
    ($bug:ident is killed among $nodes:literal by $bounds:expr) => {
        mutation!($bug, Killed, $nodes, $bounds)
    };
    ($bug:ident survives $bounds:expr) => {
        mutation!($bug survives among 3 in $bounds)
    };
    ($bug:ident survives among $nodes:literal in $bounds:expr) => {
        mutation!($bug, Survives, $nodes, $bounds)
    };
    ($bug:ident, $expected:ident, $nodes:literal, $bounds:expr) => {{
        const SOUND: Bounds = $bounds;
        const BOUNDS: Bounds = Bounds { rules: Mutated(Some(Bug::$bug)), ..SOUND };
        mutated!($bug, $expected, QuorumModel::<$nodes>::new(BOUNDS), QuorumModel::<$nodes>::new(SOUND))
    }};
}

/// Figure 8 of the Raft paper. The first leader is elected again in the third epoch and commits its
/// old record. The second is elected again in the fourth and overwrites it.
const FIGURE_8: Bounds = Bounds { epochs: 4, records: 0, timeouts: 4, ..NO_FAULTS };

/// Two candidates in one epoch, whose vote requests cross.
const TWO_CANDIDATES: Bounds =
    Bounds { epochs: 1, records: 0, delivery: Delivery::InOrder, ..NO_FAULTS };

/// Three epochs, so that logs can diverge and be truncated.
const THREE_EPOCHS: Bounds = Bounds { epochs: 3, timeouts: 3, ..NO_FAULTS };

/// A vote that arrives in the next epoch. With the bug it is not ignored, so ignored responses are
/// kept.
const LATE_VOTE: Bounds = Bounds {
    records: 0,
    timeouts: 1,
    delivery: Delivery::InOrder,
    prologue: &[
        Action::Timeout(0, ELECTION),
        Action::Deliver { from: 0, to: 1, at: 0 },
        Action::Deliver { from: 0, to: 2, at: 0 },
        Action::Deliver { from: 1, to: 0, at: 0 },
        Action::Deliver { from: 0, to: 1, at: 0 },
        Action::Timeout(0, ELECTION),
    ],
    reductions: Reductions { ignored_responses: false, symmetry: false, ..Reductions::ALL },
    ..NO_FAULTS
};

/// One voter is removed. It can be the leader.
const REMOVAL: Bounds = Bounds { adds: 0, records: 1, ..RECONFIG };

/// The first leader changes the voters, and the second truncates that change.
const TRUNCATED_VOTERS: Bounds = Bounds {
    adds: 0,
    epochs: 2,
    prologue: &[Action::Timeout(0, ELECTION), Action::DeliverAll],
    peers_gone: 1,
    candidates: 0b00010,
    ..RECONFIG
};

/// The leader is asked to add the second observer before the first addition is committed. Then a rival campaigns.
const TWO_ADDITIONS: Bounds = Bounds {
    prologue: &[
        Action::Timeout(0, ELECTION),
        Action::DeliverAll,
        Action::Ask { at: 3, place: 0 },
        Action::Ask { at: 4, place: 0 },
        Action::DeliverAll,
        Action::Add { at: 0, voter: 3 },
        Action::Deliver { from: 0, to: 3, at: 0 },
        Action::Deliver { from: 0, to: 4, at: 0 },
        Action::Add { at: 0, voter: 4 },
        Action::PeerGone { at: 2, gone: 0 },
        Action::Timeout(1, Timer::Fetch),
    ],
    adds: 0,
    peers_gone: 0,
    timeouts: 0,
    ..THREE_AND_TWO
};

pub(crate) fn mutations() -> Vec<Mutation> {
    let mut all = of_elections();
    all.extend(of_the_log());
    all.extend(of_voters());
    all
}

fn of_elections() -> Vec<Mutation> {
    vec![
        mutation!(VoteBeforeDurable is killed by Bounds { crashes: 1, ..TWO_CANDIDATES }),
        mutation!(VoteTwice is killed by TWO_CANDIDATES),
        mutation!(SkipLogUpToDate is killed by NO_FAULTS),
        mutation!(CompareLogMemberwise is killed by Bounds { records: 2, checks_electability: true, ..NO_FAULTS }),
        mutation!(StaleVoteCounts is killed by LATE_VOTE),
        mutation!(MajorityIsHalf is killed by NO_FAULTS),
        mutation!(PrevoteIsVote is killed by NO_FAULTS),
        mutation!(PrevoteUnderLiveLeader is killed by PREVOTE),
        mutation!(RestartAsLeader is killed by Bounds { crashes: 1, ..NO_FAULTS }),
        mutation!(RestartAsCandidate is killed by Bounds { crashes: 1, ..NO_FAULTS }),
        mutation!(HeedStrangers is killed by STRANGERS),
        mutation!(StopOnClaim is killed by LIES),
        mutation!(DropPrevote survives Bounds { crashes: 1, ..NO_FAULTS }),
        mutation!(DropPrevote is killed by PREVOTE),
        mutation!(DropCheckQuorum survives Bounds { crashes: 1, ..NO_FAULTS }),
        mutation!(DropEndQuorum survives Bounds { crashes: 1, resigns: 1, ..NO_FAULTS }),
    ]
}

fn of_the_log() -> Vec<Mutation> {
    vec![
        mutation!(CommitOldEpoch is killed by FIGURE_8),
        mutation!(HwAtEpochStart is killed by FIGURE_8),
        mutation!(CountUnflushed is killed by Bounds { crashes: 1, ..NO_FAULTS }),
        mutation!(AckOwnEnd is killed by NO_FAULTS),
        mutation!(CommitOnNack is killed by NO_FAULTS),
        mutation!(IgnoreDivergence is killed by NO_FAULTS),
        mutation!(TruncateThenAppend is killed by THREE_EPOCHS),
        mutation!(HwFromDivergence is killed by Bounds { records: 0, ..THREE_EPOCHS }),
        mutation!(HwBeyondOwnEnd is killed by Bounds { epochs: 1, ..NO_FAULTS }),
        mutation!(HwFalls is killed by NO_FAULTS),
        mutation!(SnapshotOffByOne is killed by SNAPSHOT),
    ]
}

fn of_voters() -> Vec<Mutation> {
    vec![
        mutation!(VoterWithoutDirectory is killed by WIPED),
        mutation!(CountRemovedLeader is killed among 4 by REMOVAL),
        mutation!(TwoUncommittedVoterSets is killed among 5 by TWO_ADDITIONS),
        mutation!(ReconfigureBeforeCommit is killed among 5 by FOUR_AND_ONE),
        mutation!(VotersOnCommit is killed among 4 by RECONFIG),
        mutation!(VotersSurviveTruncation is killed among 4 by TRUNCATED_VOTERS),
        mutation!(ObserverNeverCampaigns is killed by OBSERVER_ELECTED),
        mutation!(IgnoreNewVoters is killed by MISSED_VOTER),
        mutation!(AddBeforeCaughtUp survives among 4 in RECONFIG),
        mutation!(RemovedLeaderLeads survives among 4 in RECONFIG),
    ]
}
