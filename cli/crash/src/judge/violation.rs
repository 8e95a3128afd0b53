//! A violation is one thing that has gone wrong in one run. It has the words for the user, and the
//! positions of the records whose way its timeline follows.

use std::collections::BTreeMap;

use kraft_text::counted;
use kraft_verdict::{Finding, Ranges};
use serde::{Deserialize, Serialize};

use super::causes::Diagnosis;
use super::record::{Partition, Position, Record};

/// A sentence names the offsets of at most so many partitions.
const SHOWN_PARTITIONS: usize = 3;
/// A timeline shows the writes of at most so many results.
const SHOWN_RESULTS: usize = 2;

/// The kinds of violations, the worst first. docs/crash-test.md explains each one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ViolationKind {
    LostResults,
    WrongResults,
    CrashLoop,
    DeadConsumer,
    StalledPartition,
    RefusedRequests,
    EndlessRepeats,
    AbortedResults,
    DuplicateResults,
    CountedTwice,
    ReorderedResults,
    ScatteredKey,
    ForeignCommit,
    SharedTransactionalId,
    LastingLag,
    ReadsAllAgain,
    FailedCheck,
}

#[derive(Clone, Debug)]
pub(super) struct Violation {
    pub kind: ViolationKind,
    /// A sentence for the user that says what has happened to which records.
    pub what: String,
    /// One of these records, as the user sees it.
    pub example: Option<String>,
    /// The record of the input whose deliveries and commits the timeline shows.
    pub input: Option<Position>,
    /// The results whose writes the timeline shows.
    pub results: Vec<Position>,
    /// The cause, if the oracle has chosen its example for showing it.
    pub diagnosis: Option<Diagnosis>,
}

impl ViolationKind {
    /// Returns the name that the text and the JSON have for it.
    pub fn name(self) -> &'static str {
        use ViolationKind::*;
        match self {
            LostResults => "lost-results",
            WrongResults => "wrong-results",
            CrashLoop => "crash-loop",
            DeadConsumer => "dead-consumer",
            StalledPartition => "stalled-partition",
            RefusedRequests => "refused-requests",
            EndlessRepeats => "endless-repeats",
            AbortedResults => "aborted-results",
            DuplicateResults => "duplicate-results",
            CountedTwice => "counted-twice",
            ReorderedResults => "reordered-results",
            ScatteredKey => "scattered-key",
            ForeignCommit => "foreign-commit",
            SharedTransactionalId => "shared-transactional-id",
            LastingLag => "lasting-lag",
            ReadsAllAgain => "reads-all-again",
            FailedCheck => "failed-check",
        }
    }

    /// Whether the application does not get on, rather than having wrong results.
    pub(super) fn is_lack_of_progress(self) -> bool {
        use ViolationKind::*;
        matches!(
            self,
            CrashLoop | DeadConsumer | StalledPartition | RefusedRequests | EndlessRepeats
        )
    }

    /// Whether it is a mistake that the brokers have seen, which need not harm any result.
    pub(super) fn is_of_report(self) -> bool {
        matches!(self, ViolationKind::ForeignCommit | ViolationKind::SharedTransactionalId)
    }

    /// Whether it rests only on values that differ from those of the undisturbed runs.
    pub(super) fn is_of_values(self) -> bool {
        matches!(self, ViolationKind::WrongResults | ViolationKind::CountedTwice)
    }
}

impl Violation {
    pub(super) fn new(kind: ViolationKind, what: String) -> Violation {
        Violation { kind, what, example: None, input: None, results: Vec::new(), diagnosis: None }
    }

    /// Makes a violation of a finding of the report, in the report's words.
    pub(super) fn of_report(kind: ViolationKind, finding: &Finding) -> Violation {
        Violation::new(kind, format!("{}: {}", finding.what, finding.evidence))
    }

    pub(super) fn with_example(mut self, example: String) -> Violation {
        self.example = Some(example);
        self
    }

    /// Names the record of the input that has suffered, if it is known. It is also the example,
    /// unless there is one already.
    pub(super) fn with_input(mut self, record: Option<&Record>) -> Violation {
        if let Some(record) = record {
            self.input = record.position.clone();
            self.example.get_or_insert_with(|| record.to_string());
        }
        self
    }

    pub(super) fn with_results(mut self, results: &[&Record]) -> Violation {
        let shown = results.iter().take(SHOWN_RESULTS);
        self.results = shown.filter_map(|result| result.position.clone()).collect();
        self
    }
}

/// Returns a text such as `in/0 offsets 41-57; in/1 offset 40` or `requests 7-9`.
pub(super) fn positions_of(records: &[&Record]) -> String {
    let mut by_partition = BTreeMap::<&Partition, Ranges>::new();
    for Position { partition, offset } in records.iter().flat_map(|record| &record.position) {
        by_partition.entry(partition).or_default().cover(*offset..offset + 1);
    }
    let mut parts = Vec::new();
    for (partition, offsets) in by_partition.iter().take(SHOWN_PARTITIONS) {
        parts.push(if partition.is_of_requests() {
            offsets.described_as("request")
        } else {
            format!("{partition} {offsets}")
        });
    }
    if by_partition.len() > SHOWN_PARTITIONS {
        parts.push("...".to_owned());
    }
    parts.join("; ")
}

/// Returns the beginning of a sentence, such as `1 result is` or `2 results are`.
pub(super) fn so_many_are(count: usize, noun: &str) -> String {
    format!("{} {}", counted(count, noun), is_or_are(count))
}

pub(super) fn is_or_are(count: usize) -> &'static str {
    if count == 1 { "is" } else { "are" }
}
