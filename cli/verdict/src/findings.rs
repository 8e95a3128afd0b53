//! The report, and how its findings are collected.

use std::collections::BTreeMap;

use kraft_text::counted;
use serde::{Deserialize, Serialize};

use crate::kinds::{Kind, Level};

/// The pieces of evidence that one finding shows.
const EVIDENCE: usize = 3;

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct Report {
    pub findings: Vec<Finding>,
    pub clients: Vec<ClientSummary>,
    pub recoveries: Vec<Recovery>,
}

impl Report {
    /// Adds that of another cluster.
    pub fn add(&mut self, other: Report) {
        self.findings.extend(other.findings);
        self.findings.sort_by_key(|it| (it.level, it.kind));
        self.clients.extend(other.clients);
        self.recoveries.extend(other.recoveries);
    }
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Finding {
    pub kind: Kind,
    pub level: Level,
    pub client: String,
    /// Empty if it is about no group.
    pub group: String,
    pub count: i64,
    pub what: String,
    pub evidence: String,
    pub cure: String,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct ClientSummary {
    pub client: String,
    pub groups: Vec<String>,
    pub produced: i64,
    pub fetched: i64,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Recovery {
    pub fault: String,
    pub client: String,
    /// Until its next success where the fault has hit it. `None` if there was none.
    pub ms: Option<i64>,
}

/// Counts and evidence, by kind, client and group.
#[derive(Clone, Default)]
pub(crate) struct Findings(BTreeMap<(Kind, String, String), (i64, Vec<String>)>);

impl Findings {
    /// Does nothing for a count of 0.
    pub(crate) fn add(
        &mut self,
        kind: Kind,
        (client, group): (&str, &str),
        count: i64,
        evidence: String,
    ) {
        if count > 0 {
            let (all, shown) =
                self.0.entry((kind, client.to_owned(), group.to_owned())).or_default();
            *all = all.saturating_add(count);
            if shown.len() <= EVIDENCE && !shown.contains(&evidence) {
                shown.push(if shown.len() < EVIDENCE { evidence } else { "...".to_owned() });
            }
        }
    }

    /// The worst first. A risk that has come true is left out, and so is the mere consequence of another finding.
    pub(crate) fn finish(self, is_complete: bool) -> Vec<Finding> {
        let is_covered = |(kind, client, group): &(Kind, String, String)| {
            let others: &[Kind] = match kind {
                Kind::WeakAcks => &[Kind::LostRecords],
                Kind::NoIdempotence => &[Kind::DuplicateRecords],
                Kind::UncommittedRead => &[Kind::AbortedRead],
                // A client that has lost its place in the group does not send its commits.
                Kind::NoCommit => {
                    &[Kind::ReadAgainUncommitted, Kind::SlowMember, Kind::PollInterval]
                }
                Kind::ReadAgainUncommitted => &[Kind::SlowMember, Kind::PollInterval],
                Kind::OpenTransaction => &[Kind::SharedTransactionalId],
                _ => &[],
            };
            others.iter().any(|other| self.0.contains_key(&(*other, client.clone(), group.clone())))
        };
        let shown = self
            .0
            .iter()
            .filter(|(key, _)| !is_covered(key) && (is_complete || !key.0.needs_all_events()));
        let findings = shown.map(|(key, (count, evidence))| {
            let (kind, client, group) = key.clone();
            let [noun, what, cure] = kind.words();
            let what = format!("{} {what}", counted(*count as usize, noun));
            Finding {
                kind,
                level: kind.level(),
                client,
                group,
                count: *count,
                what,
                evidence: evidence.join("; "),
                cure: cure.to_owned(),
            }
        });
        findings.collect()
    }
}
