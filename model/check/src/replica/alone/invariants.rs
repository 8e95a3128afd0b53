//! The invariants, each with its judge and its rule.

use super::config::AloneModel;
use super::state::Step;
use super::{following, leading, reads, recovery, shell};
use crate::judged::judges;

judges! {
    AloneModel;

    ROLE = "a replica has the role that the metadata gives it, and tells its shell", shell::role,
        "L5: the latest metadata decides, and coordinators and waiting fetches learn of each change";
    TIMERS = "exactly the timers run that the replica's state calls for", shell::timers,
        "L1, L3: a lagging follower leaves the ISR, and a refused request is repeated";
    PRODUCERS = "the producer state follows the log", shell::producers,
        "I1: the state of a producer depends only on the log, until it expires";
    PRODUCE = "each produce request gets one response, when it is due", leading::produce,
        "I2, I5, L7: a record is acknowledged as its acks demand, and a refused one is not appended";
    FETCHES = "a leader continues only a log that agrees with its own", leading::fetches,
        "L4, F1, D3: any other fetch gets the reason, and changes nothing";
    COMMITS = "the high watermark is where the maximal ISR has the log", leading::high_watermark,
        "L2: it moves no further, and does not stay behind";
    PROPOSALS = "a leader proposes the ISR that is due, one at a time", leading::proposals,
        "L1, L3: followers join when they have caught up, and leave when they lag";
    POSITION = "a follower's fetch describes its log", following::position,
        "L4, D6: the fetch has its epoch, its start and its written end";
    RESPONSES = "a follower changes its log only as its leader's response demands", following::responses,
        "L4, F1, D3: it ignores late responses, and defends committed records";
    READS = "consumers and administrators get the committed range, or the right error", reads::reads,
        "F1, F2, D5, D6: reads and deletions end at the high watermark, and check the leader epoch";
    OBJECTIONS = "a leader resigns for an objection unless it has committed other records", recovery::objections,
        "D3: it then drops its uncommitted records; an overruled follower gives up its own";
    REPORTS = "a log is reported as long as there is a reason", recovery::reports,
        "D2, D3, D4: the controller learns of the log's end, of a resignation and of damage";
}
