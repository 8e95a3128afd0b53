//! This module guesses the mistake behind a violation, and names its cure.
//!
//! The findings of the report are evidence, so they are asked first. Without one, the scenario's
//! last disturbance is a hint. Each kind of violation has a diagnosis for any disturbance, so a new
//! scenario needs nothing here.

use kraft_verdict::Kind;

use super::run::Run;
use super::table::Disturbance::{self, *};
use super::table::Impact;
use super::violation::ViolationKind::{self, *};

/// Both texts are for the user, and "it" in them is the application.
pub(super) struct Diagnosis {
    pub mistake: &'static str,
    pub cure: &'static str,
}

const EARLY_COMMIT: Diagnosis = Diagnosis {
    mistake: "it commits or acknowledges records before their results are safe",
    cure: "commit after the results are acknowledged; with auto-commit, finish all records before the next poll",
};
const IGNORED_ERROR: Diagnosis = Diagnosis {
    mistake: "it ignores failed writes, and commits their input",
    cure: "check the result of each write, and send it again or stop before the commit",
};
const NOT_ATOMIC: Diagnosis = Diagnosis {
    mistake: "a result and the commit of its input are two steps, and whatever comes between them repeats the result",
    cure: "write results and offsets in one transaction, or make the write idempotent by the record's id",
};
const NO_IDEMPOTENCE: Diagnosis = Diagnosis {
    mistake: "its producer retries without idempotence",
    cure: "set enable.idempotence=true",
};
const SLOW_POLL: Diagnosis = Diagnosis {
    mistake: "it takes more records than it can process within max.poll.interval.ms, so it loses them before their commit",
    cure: "lower max.poll.records, or raise max.poll.interval.ms",
};

pub(super) fn diagnose(violation: ViolationKind, run: &Run) -> Diagnosis {
    match by_report(violation, run) {
        Some(diagnosis) => diagnosis,
        None => by_disturbance(violation, run.scenario.disturbances().last().copied()),
    }
}

fn by_report(violation: ViolationKind, run: &Run) -> Option<Diagnosis> {
    let has = |reported: Kind| run.reported(reported).is_some();
    let is_join = run.input.iter().any(|record| record.topic() != run.input[0].topic());
    let is_interrupted = run.scenario.interrupts();
    Some(match violation {
        LostResults if has(Kind::LostRecords) => Diagnosis {
            mistake: "it writes with acks=0 or acks=1, and a failover has lost these records",
            cure: "set acks=all",
        },
        LostResults | StalledPartition if has(Kind::SkippedByReset) => Diagnosis {
            mistake: "without a committed offset it begins at the end, and skips what is there",
            cure: "set auto.offset.reset=earliest",
        },
        LostResults | StalledPartition if has(Kind::SkippedByCommit) || has(Kind::CommitAhead) => {
            Diagnosis {
                mistake: "it seeks or commits beyond the records that it has got",
                cure: "commit the offset of the last processed record plus one, and do not seek to the end at a start",
            }
        }
        LostResults if is_join && is_interrupted => Diagnosis {
            mistake: "it commits a record that waits in memory for its partner, or before its result is safe",
            cure: "store what waits before its commit, and commit after the results are acknowledged",
        },
        DuplicateResults if has(Kind::DuplicateRecords) => NO_IDEMPOTENCE,
        ReorderedResults
            if has(Kind::NoIdempotence) && run.scenario.has(WriteRetried)
                || has(Kind::ReorderedRecords) =>
        {
            NO_IDEMPOTENCE
        }
        EndlessRepeats if has(Kind::DeliveryLimit) => Diagnosis {
            mistake: "it releases the records of its share group, or never acknowledges them",
            cure: "acknowledge with ACCEPT after the processing, and with REJECT what can never succeed",
        },
        EndlessRepeats | DuplicateResults | ReadsAllAgain
            if !is_interrupted && (has(Kind::SlowMember) || has(Kind::PollInterval)) =>
        {
            SLOW_POLL
        }
        StalledPartition if !is_interrupted && has(Kind::OpenTransaction) => Diagnosis {
            mistake: "it leaves a transaction open, which hides all later results",
            cure: "commit or abort on every path",
        },
        _ => return None,
    })
}

/// An undisturbed run has no `disturbance`.
fn by_disturbance(violation: ViolationKind, disturbance: Option<Disturbance>) -> Diagnosis {
    let is_fault = disturbance.is_some_and(|last| last.definition().impact == Impact::Interruption);
    match (violation, disturbance) {
        (LostResults, _) if !is_fault => Diagnosis {
            mistake: "it drops records without any fault: after an exception, in a full queue, or as the rest of a batch",
            cure: "see its output with --keep. If it filters on purpose, leave --id out",
        },
        (LostResults, Some(WriteOutage | WriteError | WriteRetried)) => IGNORED_ERROR,
        (LostResults, Some(SigtermUnderLoad)) => Diagnosis {
            mistake: "at SIGTERM it commits records whose results are not yet written",
            cure: "finish the records in flight and flush the producer, then commit and close the consumer",
        },
        (LostResults, Some(CommitRefused | ClusterFaults)) => Diagnosis {
            mistake: "after an error it goes on with the next records, or commits before the results are safe",
            cure: "after a failed write or an aborted transaction, seek back to the committed offsets",
        },
        (LostResults, Some(KillAtSlowPartition)) => Diagnosis {
            mistake: "it works on several records at once, and commits a later one while an earlier one is unfinished",
            cure: "commit only up to the first record whose result is not yet acknowledged",
        },
        (LostResults, _) => EARLY_COMMIT,
        (WrongResults, None | Some(Backlog)) => Diagnosis {
            mistake: "its results depend on timing, or on the size of batches",
            cure: "look for state that threads or records share",
        },
        (WrongResults, _) => Diagnosis {
            mistake: "it keeps state in memory or apart from its offsets, and that is lost or stale afterwards",
            cure: "store the state together with the offsets, and load it whenever a partition is assigned",
        },
        (CrashLoop, _) => Diagnosis {
            mistake: "a record makes it exit, and comes again after each start",
            cure: "catch the error, and skip the record or write it to a dead-letter topic",
        },
        (DeadConsumer, _) => Diagnosis {
            mistake: "an error has ended its consumer, and not its process",
            cure: "handle the error in the poll loop, or exit, so that it is restarted",
        },
        (StalledPartition | EndlessRepeats, _) if !is_fault && disturbance != Some(Restart) => {
            Diagnosis {
                mistake: "it tries a record for ever, waits for one, or has lost the thread that polls",
                cure: "limit the attempts, then skip the record or write it to a dead-letter topic. If it is only slow, raise --patience",
            }
        }
        (StalledPartition | EndlessRepeats, _) => Diagnosis {
            mistake: "it does not recover: a thread has died, a partition stays paused, or a client is of no use after a fatal error",
            cure: "exit after a fatal error, or replace the client. If it is only slow, raise --patience",
        },
        (AbortedResults, _) => Diagnosis {
            mistake: "it reads with isolation.level=read_uncommitted",
            cure: "set isolation.level=read_committed",
        },
        (DuplicateResults | CountedTwice, Some(FrozenCopy)) => Diagnosis {
            mistake: "a copy that has lost its partitions can still write results",
            cure: "send the offsets with the group's metadata to the transaction, or make the write idempotent",
        },
        (DuplicateResults | CountedTwice, _) => NOT_ATOMIC,
        (ReorderedResults, _) => Diagnosis {
            mistake: "it works on the records of one key at once, or sends a failed result again behind later ones",
            cure: "keep each key on one worker, and let an idempotent producer do the retries",
        },
        (ScatteredKey, _) => Diagnosis {
            mistake: "its producer ignores the key, or writes none, so consumers get these results in any order",
            cure: "write each result with its key, and choose a partitioner that hashes it",
        },
        (ForeignCommit, _) => Diagnosis {
            mistake: "it goes on committing the offsets of partitions that it has lost",
            cure: "forget the offsets of a partition when it is revoked",
        },
        (SharedTransactionalId, _) => Diagnosis {
            mistake: "all its copies have the same transactional.id, and fence each other",
            cure: "give each copy an id of its own; here KRAFT_COPY is 1 or 2",
        },
        (LastingLag, _) => Diagnosis {
            mistake: "it commits the offset of the last record instead of the next one, or never commits its last batch",
            cure: "commit the offset of the last processed record plus one, also when no more records come",
        },
        (ReadsAllAgain, _) => Diagnosis {
            mistake: "it never commits, has a new group.id each time, or seeks to the beginning",
            cure: "commit offsets after the processing, under a fixed group.id",
        },
        (FailedCheck, _) => Diagnosis {
            mistake: "unknown: see what --check has printed",
            cure: "see the timeline, and its output with --keep",
        },
    }
}
