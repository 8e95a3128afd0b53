//! The parts of the observer give their cases to [`Findings`], which joins those of the same kind,
//! client and group. So a mistake that was made in a hundred partitions is reported once.

use std::collections::BTreeMap;

use kraft_base::tap::NamedPartition;
use kraft_text::counted;

use crate::kinds::Kind;
use crate::ranges::Ranges;
use crate::report::{Finding, Subject};

/// A finding shows the evidence of at most so many cases.
const SHOWN_CASES: usize = 3;

/// Who has made a mistake.
#[derive(Clone, Copy)]
pub(crate) struct Culprit<'a> {
    pub client: &'a str,
    /// This is empty if the mistake concerns no group.
    pub group: &'a str,
}

/// One case of a mistake: what it is about, and its description for people.
#[derive(Clone)]
pub(crate) struct Evidence {
    pub subject: Subject,
    pub text: String,
}

/// Counts the cases of one mistake as they happen, and keeps the evidence of one of them.
#[derive(Default)]
pub(crate) struct Tally {
    count: i64,
    evidence: Option<Evidence>,
}

/// The cases so far, while a report is made.
#[derive(Default)]
pub(crate) struct Findings {
    /// The kinds are declared with the worst first, and so this map has the report's order.
    cases: BTreeMap<Key, Cases>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    kind: Kind,
    client: String,
    group: String,
}

#[derive(Default)]
struct Cases {
    count: i64,
    shown: Vec<String>,
    subjects: Vec<Subject>,
}

impl Culprit<'_> {
    pub(crate) fn client(client: &str) -> Culprit<'_> {
        Culprit { client, group: "" }
    }
}

impl Evidence {
    pub(crate) fn of_partition(place: &NamedPartition, text: String) -> Evidence {
        Evidence { subject: Subject::partition(place), text }
    }

    pub(crate) fn of_topic(topic: &str, text: String) -> Evidence {
        Evidence { subject: Subject::Topic(topic.to_owned()), text }
    }
}

impl Tally {
    /// Adds cases, and keeps the evidence of the first one of all.
    pub(crate) fn add(&mut self, count: i64, evidence: Evidence) {
        self.count = self.count.saturating_add(count);
        self.evidence.get_or_insert(evidence);
    }

    /// Adds one case, whose evidence replaces the earlier one.
    pub(crate) fn add_as_example(&mut self, evidence: Evidence) {
        self.evidence = None;
        self.add(1, evidence);
    }
}

impl Findings {
    /// Adds a case that concerns `count` records, members or the like. A count of 0 adds nothing.
    pub(crate) fn add(&mut self, kind: Kind, culprit: Culprit<'_>, count: i64, evidence: Evidence) {
        if count <= 0 {
            return;
        }
        let key = Key { kind, client: culprit.client.to_owned(), group: culprit.group.to_owned() };
        let cases = self.cases.entry(key).or_default();
        cases.count = cases.count.saturating_add(count);
        cases.subjects.push(evidence.subject);
        if cases.shown.contains(&evidence.text) {
            return;
        }
        if cases.shown.len() < SHOWN_CASES {
            cases.shown.push(evidence.text);
        } else if cases.shown.len() == SHOWN_CASES {
            cases.shown.push("...".to_owned());
        }
    }

    /// Adds a case that concerns these records of a partition, if there are any.
    pub(crate) fn add_records(
        &mut self,
        kind: Kind,
        culprit: Culprit<'_>,
        place: &NamedPartition,
        offsets: &Ranges,
    ) {
        let evidence = Evidence::of_partition(place, format!("{place} {offsets}"));
        self.add(kind, culprit, offsets.count(), evidence);
    }

    pub(crate) fn add_tally(&mut self, kind: Kind, culprit: Culprit<'_>, tally: &Tally) {
        if let Some(evidence) = &tally.evidence {
            self.add(kind, culprit, tally.count, evidence.clone());
        }
    }

    /// Returns the findings, the worst first, without those that another one makes needless.
    pub(crate) fn finish(self) -> Vec<Finding> {
        let mut findings = Vec::new();
        for (key, cases) in &self.cases {
            let has = |&kind: &Kind| self.cases.contains_key(&Key { kind, ..key.clone() });
            if key.kind.superseded_by().iter().any(has) {
                continue;
            }
            let words = key.kind.words();
            findings.push(Finding {
                kind: key.kind,
                level: key.kind.level(),
                client: key.client.clone(),
                group: key.group.clone(),
                count: cases.count,
                what: format!("{} {}", counted(cases.count as usize, words.noun), words.predicate),
                evidence: cases.shown.join("; "),
                cure: words.cure.to_owned(),
                subjects: cases.subjects.clone(),
            });
        }
        findings
    }
}
