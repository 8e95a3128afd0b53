//! The likely mistake behind a harm, and its cure. The report's findings are evidence; the scenario is a hint.

use super::harm::HarmKind::{self, *};
use super::run::Run;
use super::scenario::Disturbance::{self, *};
use crate::Kind;

pub(super) type Diagnosis = (&'static str, &'static str);

const EARLY_COMMIT: Diagnosis = (
    "it commits or acknowledges records before their results are safe",
    "commit after the results are acknowledged; with auto-commit, finish all records before the next poll",
);
const IGNORED_ERROR: Diagnosis = (
    "it ignores failed writes, and commits their input",
    "check the result of each write, and send it again or stop before the commit",
);
const NOT_ATOMIC: Diagnosis = (
    "a result and the commit of its input are two steps, and whatever comes between them repeats the result",
    "write results and offsets in one transaction, or make the write idempotent by the record's id",
);
const NO_IDEMPOTENCE: Diagnosis =
    ("its producer retries without idempotence", "set enable.idempotence=true");
const SLOW_POLL: Diagnosis = (
    "it takes more records than it can process within max.poll.interval.ms, so it loses them before their commit",
    "lower max.poll.records, or raise max.poll.interval.ms",
);

pub(super) fn diagnose(harm: HarmKind, run: &Run) -> Diagnosis {
    by_report(harm, run).unwrap_or_else(|| by_scenario(harm, run.scenario.0.last().copied()))
}

fn by_report(harm: HarmKind, run: &Run) -> Option<Diagnosis> {
    let has = |kind| run.finding(kind).is_some();
    let is_join = run.input.iter().any(|it| it.field("topic") != run.input[0].field("topic"));
    Some(match harm {
        LostResults if has(Kind::LostRecords) => (
            "it writes with acks=0 or acks=1, and a failover has lost these records",
            "set acks=all",
        ),
        LostResults | StalledPartition if has(Kind::SkippedByReset) => (
            "without a committed offset it begins at the end, and skips what is there",
            "set auto.offset.reset=earliest",
        ),
        LostResults | StalledPartition if has(Kind::SkippedByCommit) || has(Kind::CommitAhead) => (
            "it seeks or commits beyond the records that it has got",
            "commit the offset of the last processed record plus one, and do not seek to the end at a start",
        ),
        LostResults if is_join && !run.scenario.is_calm() => (
            "it commits a record that waits in memory for its partner, or before its result is safe",
            "store what waits before its commit, and commit after the results are acknowledged",
        ),
        DuplicateResults if has(Kind::DuplicateRecords) => NO_IDEMPOTENCE,
        ReorderedResults
            if has(Kind::NoIdempotence) && run.scenario.has(WriteRetried)
                || has(Kind::ReorderedRecords) =>
        {
            NO_IDEMPOTENCE
        }
        EndlessRepeats if has(Kind::DeliveryLimit) => (
            "it releases the records of its share group, or never acknowledges them",
            "acknowledge with ACCEPT after the processing, and with REJECT what can never succeed",
        ),
        EndlessRepeats | DuplicateResults | ReadsAllAgain
            if run.scenario.is_calm() && (has(Kind::SlowMember) || has(Kind::PollInterval)) =>
        {
            SLOW_POLL
        }
        StalledPartition if run.scenario.is_calm() && has(Kind::OpenTransaction) => (
            "it leaves a transaction open, which hides all later results",
            "commit or abort on every path",
        ),
        _ => return None,
    })
}

fn by_scenario(harm: HarmKind, disturbance: Option<Disturbance>) -> Diagnosis {
    match (harm, disturbance) {
        (LostResults, None | Some(Backlog | Restart | RepeatedInput | AbortedInput)) => (
            "it drops records without any fault: after an exception, in a full queue, or as the rest of a batch",
            "see its output with --keep. If it filters on purpose, leave --id out",
        ),
        (LostResults, Some(WriteOutage | WriteError | WriteRetried)) => IGNORED_ERROR,
        (LostResults, Some(Sigterm)) => (
            "at SIGTERM it commits records whose results are not yet written",
            "finish the records in flight and flush the producer, then commit and close the consumer",
        ),
        (LostResults, Some(CommitRefused | ClusterFaults)) => (
            "after an error it goes on with the next records, or commits before the results are safe",
            "after a failed write or an aborted transaction, seek back to the committed offsets",
        ),
        (LostResults, Some(KillAtSlowPartition)) => (
            "it works on several records at once, and commits a later one while an earlier one is unfinished",
            "commit only up to the first record whose result is not yet acknowledged",
        ),
        (LostResults, _) => EARLY_COMMIT,
        (WrongResults, None | Some(Backlog)) => (
            "its results depend on timing, or on the size of batches",
            "look for state that threads or records share",
        ),
        (WrongResults, _) => (
            "it keeps state in memory or apart from its offsets, and that is lost or stale afterwards",
            "store the state together with the offsets, and load it whenever a partition is assigned",
        ),
        (CrashLoop, _) => (
            "a record makes it exit, and comes again after each start",
            "catch the error, and skip the record or write it to a dead-letter topic",
        ),
        (DeadConsumer, _) => (
            "an error has ended its consumer, and not its process",
            "handle the error in the poll loop, or exit, so that it is restarted",
        ),
        (
            StalledPartition | EndlessRepeats,
            None | Some(Backlog | RepeatedInput | AbortedInput),
        ) => (
            "it tries a record for ever, waits for one, or has lost the thread that polls",
            "limit the attempts, then skip the record or write it to a dead-letter topic. If it is only slow, raise --patience",
        ),
        (StalledPartition | EndlessRepeats, _) => (
            "it does not recover: a thread has died, a partition stays paused, or a client is of no use after a fatal error",
            "exit after a fatal error, or replace the client. If it is only slow, raise --patience",
        ),
        (AbortedResults, _) => {
            ("it reads with isolation.level=read_uncommitted", "set isolation.level=read_committed")
        }
        (DuplicateResults | CountedTwice, Some(FrozenCopy)) => (
            "a copy that has lost its partitions can still write results",
            "send the offsets with the group's metadata to the transaction, or make the write idempotent",
        ),
        (DuplicateResults | CountedTwice, _) => NOT_ATOMIC,
        (ReorderedResults, _) => (
            "it works on the records of one key at once, or sends a failed result again behind later ones",
            "keep each key on one worker, and let an idempotent producer do the retries",
        ),
        (ScatteredKey, _) => (
            "its producer ignores the key, or writes none, so consumers get these results in any order",
            "write each result with its key, and choose a partitioner that hashes it",
        ),
        (ForeignCommit, _) => (
            "it goes on committing the offsets of partitions that it has lost",
            "forget the offsets of a partition when it is revoked",
        ),
        (SharedTransactionalId, _) => (
            "all its copies have the same transactional.id, and fence each other",
            "give each copy an id of its own; here KRAFT_COPY is 1 or 2",
        ),
        (LastingLag, _) => (
            "it commits the offset of the last record instead of the next one, or never commits its last batch",
            "commit the offset of the last processed record plus one, also when no more records come",
        ),
        (ReadsAllAgain, _) => (
            "it never commits, has a new group.id each time, or seeks to the beginning",
            "commit offsets after the processing, under a fixed group.id",
        ),
        (FailedCheck, _) => (
            "unknown: see what --check has printed",
            "see the timeline, and its output with --keep",
        ),
    }
}
