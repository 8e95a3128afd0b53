//! The known bugs of the quorum. Each has the smallest configuration that finds it, or one that
//! holds with it.

use super::configurations::{
    CATCHING_UP, ELECTION, FIVE_VOTERS, FOUR_AND_ONE, LIES, MISSED_VOTER, NO_FAULTS,
    OBSERVER_ELECTED, PREVOTE, RECONFIG, SNAPSHOT, STRANGERS, THREE_AND_TWO, WIPED,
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
    ($bug:ident leaves the proof among $nodes:literal in $bounds:expr) => {
        mutation!($bug, Killed, of, $nodes, $bounds)
    };
    ($bug:ident survives $bounds:expr) => {
        mutation!($bug survives among 3 in $bounds)
    };
    ($bug:ident survives among $nodes:literal in $bounds:expr) => {
        mutation!($bug, Survives, $nodes, $bounds)
    };
    ($bug:ident, $expected:ident, $nodes:literal, $bounds:expr) => {
        mutation!($bug, $expected, without_step_check, $nodes, $bounds)
    };
    ($bug:ident, $expected:ident, $erase:ident, $nodes:literal, $bounds:expr) => {{
        const SOUND: Bounds = $bounds;
        const BOUNDS: Bounds = Bounds { rules: Mutated::with(Bug::$bug), ..SOUND };
        mutated!($bug, $expected, $erase, QuorumModel::<$nodes>::new(BOUNDS), QuorumModel::<$nodes>::new(SOUND))
    }};
}

/// Figure 8 of the Raft paper. The first leader is elected again in the third epoch and commits its
/// old record. The second is elected again in the fourth and overwrites it.
const FIGURE_8: Bounds = Bounds { epochs: 4, records: 0, timeouts: 4, ..NO_FAULTS };

/// Two candidates in one epoch, whose vote requests cross.
const TWO_CANDIDATES: Bounds =
    Bounds { epochs: 1, records: 0, delivery: Delivery::InOrder, ..NO_FAULTS };

const ONE_CRASH: Bounds = Bounds { crashes: 1, ..NO_FAULTS };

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
        mutation!(SkipLogUpToDate is killed among 5 by FIVE_VOTERS),
        mutation!(CompareLogMemberwise is killed by Bounds { records: 2, checks_electability: true, ..NO_FAULTS }),
        mutation!(StaleVoteCounts is killed by LATE_VOTE),
        mutation!(MajorityIsHalf is killed by NO_FAULTS),
        mutation!(PrevoteIsVote is killed by NO_FAULTS),
        mutation!(PrevoteUnderLiveLeader is killed by PREVOTE),
        mutation!(RestartAsLeader is killed by ONE_CRASH),
        mutation!(RestartAsCandidate is killed by ONE_CRASH),
        mutation!(HeedStrangers is killed by STRANGERS),
        mutation!(StopOnClaim is killed by LIES),
        mutation!(DropPrevote survives ONE_CRASH),
        mutation!(DropPrevote is killed by PREVOTE),
        mutation!(DropCheckQuorum survives ONE_CRASH),
        mutation!(DropEndQuorum survives Bounds { crashes: 1, resigns: 1, ..NO_FAULTS }),
    ]
}

fn of_the_log() -> Vec<Mutation> {
    vec![
        mutation!(CommitOldEpoch is killed by FIGURE_8),
        mutation!(HwAtEpochStart is killed by FIGURE_8),
        mutation!(CountUnflushed is killed by ONE_CRASH),
        mutation!(AckOwnEnd is killed by NO_FAULTS),
        mutation!(CommitOnNack is killed by NO_FAULTS),
        mutation!(IgnoreDivergence is killed by NO_FAULTS),
        mutation!(TruncateThenAppend is killed by THREE_EPOCHS),
        mutation!(TruncateToLeadersEnd is killed by CATCHING_UP),
        mutation!(TruncateToLeadersEnd, Survives, of, 3, Bounds { records: 0, ..THREE_EPOCHS }),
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::SearchLimits;

    /// The bugs whose first wrong step is found, each with the condition of the proof that it breaks.
    fn of_steps() -> Vec<(Mutation, &'static str)> {
        [of_election_steps(), of_log_steps(), of_voter_steps()].concat()
    }

    fn of_election_steps() -> Vec<(Mutation, &'static str)> {
        vec![
            (
                mutation!(VoteBeforeDurable leaves the proof among 3 in NO_FAULTS),
                "an epoch is stored before a message tells of it",
            ),
            (
                mutation!(VoteTwice leaves the proof among 3 in TWO_CANDIDATES),
                "a node votes once in an epoch",
            ),
            (
                mutation!(SkipLogUpToDate leaves the proof among 3 in NO_FAULTS),
                "a node votes only for a log as complete as its own",
            ),
            (
                mutation!(StaleVoteCounts leaves the proof among 3 in LATE_VOTE),
                "a leader has the votes of a majority of the voters",
            ),
            (
                mutation!(MajorityIsHalf leaves the proof among 3 in NO_FAULTS),
                "a leader has the votes of a majority of the voters",
            ),
            (
                mutation!(PrevoteIsVote leaves the proof among 3 in NO_FAULTS),
                "a leader has the votes of a majority of the voters",
            ),
            (
                mutation!(RestartAsLeader leaves the proof among 3 in ONE_CRASH),
                "a restarted node is neither leader nor candidate",
            ),
            (
                mutation!(RestartAsCandidate leaves the proof among 3 in ONE_CRASH),
                "a restarted node is neither leader nor candidate",
            ),
            (
                mutation!(VoterWithoutDirectory leaves the proof among 3 in WIPED),
                "a node votes only under its own directory id",
            ),
        ]
    }

    fn of_log_steps() -> Vec<(Mutation, &'static str)> {
        vec![
            (
                mutation!(CommitOldEpoch leaves the proof among 3 in FIGURE_8),
                "a leader commits only up to a record of its epoch",
            ),
            (
                mutation!(HwAtEpochStart leaves the proof among 3 in FIGURE_8),
                "a leader commits only up to a record of its epoch",
            ),
            (
                mutation!(CountUnflushed leaves the proof among 3 in ONE_CRASH),
                "a voter fetches only behind flushed records",
            ),
            (
                mutation!(AckOwnEnd leaves the proof among 3 in NO_FAULTS),
                "a leader takes only fetches that agree with its log",
            ),
            (
                mutation!(CommitOnNack leaves the proof among 3 in NO_FAULTS),
                "a leader takes only fetches that agree with its log",
            ),
            (
                mutation!(IgnoreDivergence leaves the proof among 3 in NO_FAULTS),
                "a leader takes only fetches that agree with its log",
            ),
            (
                mutation!(TruncateThenAppend leaves the proof among 3 in THREE_EPOCHS),
                "a follower truncates only behind the divergence",
            ),
            (
                mutation!(HwFromDivergence leaves the proof among 3 in THREE_EPOCHS),
                "a follower's high watermark rises only to its leader's, within its log",
            ),
            (
                mutation!(HwBeyondOwnEnd leaves the proof among 3 in NO_FAULTS),
                "a follower's high watermark rises only to its leader's, within its log",
            ),
            (
                mutation!(SnapshotOffByOne leaves the proof among 3 in SNAPSHOT),
                "a log drops only committed records that its snapshot has",
            ),
        ]
    }

    fn of_voter_steps() -> Vec<(Mutation, &'static str)> {
        vec![
            (
                mutation!(CountRemovedLeader leaves the proof among 4 in REMOVAL),
                "a leader commits only what a majority of the voters has flushed",
            ),
            (
                mutation!(TwoUncommittedVoterSets leaves the proof among 5 in TWO_ADDITIONS),
                "a leader changes the voters only after the last change is committed",
            ),
            (
                mutation!(ReconfigureBeforeCommit leaves the proof among 4 in TRUNCATED_VOTERS),
                "a leader changes the voters only after a commit in its epoch",
            ),
            (
                mutation!(VotersOnCommit leaves the proof among 4 in TRUNCATED_VOTERS),
                "the voters in force are those of the log",
            ),
            (
                mutation!(VotersSurviveTruncation leaves the proof among 4 in TRUNCATED_VOTERS),
                "the voters in force are those of the log",
            ),
        ]
    }

    #[test]
    fn each_bug_breaks_its_condition_of_the_proof() {
        for (mutation, condition) in of_steps() {
            let outcome = (mutation.search)(&SearchLimits::default());
            let steps = outcome.violation.map(|it| it.steps).unwrap_or_default();
            let last = steps.last().map_or("no step is wrong", |step| &step.text);
            assert!(last.ends_with(condition), "{}: {last}", mutation.bug.name());
        }
    }
}
