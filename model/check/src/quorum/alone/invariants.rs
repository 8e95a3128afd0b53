//! The invariants, each with its judge and its rule.

use super::config::AloneModel;
use super::state::Step;
use super::{elections, following, leading};
use crate::judged::judges;

judges! {
    AloneModel;

    STORED = "epoch, vote and leader are stored, and outlast a restart", elections::stored,
        "Q2: messages wait for the disk, and a new process neither leads nor campaigns in its epoch";
    TIMERS = "exactly the timers run that the node's role calls for", following::timers,
        "Q1, Q10: a cancelled timer does nothing, and successors campaign in their order";
    VOTES = "a node grants exactly the votes and pre-votes that it may", elections::votes,
        "Q3, Q4: one vote in an epoch, for a complete log, and none with a damaged log or against a leader";
    CAMPAIGNS = "a campaign goes on as far as the voters' responses allow", elections::campaigns,
        "Q3, Q4, Q5: each voter counts once, a majority decides, and a damaged log does not lead";
    LEADERS = "a node finds the leader that others know", following::leaders,
        "Q1, Q13: it adopts a later epoch, and an observer asks each controller in turn";
    COPIES = "a follower copies records and snapshots, and always has a next step", following::copies,
        "Q8, Q11, Q12: it acknowledges only flushed records, and takes its voters from its log";
    FETCHES = "a leader continues only a log that agrees with its own", leading::fetches,
        "Q6, Q9, Q11: any other fetch gets the divergence or the snapshot, and counts for nothing";
    COMMITS = "the high watermark is where a majority has flushed the log", leading::commits,
        "Q5, Q7: it moves no further, does not stay behind, and activates the controller once";
    CHANGES = "a voter change is confirmed when it is committed", leading::changes,
        "Q10, Q12: a new voter catches up first, and a removed leader then resigns to the longest log";
    DESCRIBED = "a node describes its campaign and its voters' logs as they are", leading::described,
        "Q5, Q7: DescribeQuorum and the comparison with the specification read this";
}
