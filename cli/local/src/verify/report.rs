//! The results of all checks, as `kraft status --verify` prints them.

use std::collections::{BTreeMap, BTreeSet};

use kraft_output::{Failure, Gap, Waivers, grouped};
use serde::Serialize;

use super::losses::{Acknowledged, Loss, is_internal};

/// The value of `--allow` that lets a check pass although acknowledged records are lost.
pub const ALLOW_LOSS: &str = "acknowledged-loss";

pub(super) const LEDGER: &str = "the acknowledged records";
pub(super) const KEPT: &str = "no acknowledged record is lost";

/// The number of violations that are described for each invariant. Further ones are only counted.
const MAX_VIOLATIONS: usize = 20;
/// The number of names that are printed for each reason why something was not checked.
const NAMES: usize = 8;

/// An invariant, and the unit in which its checks are counted.
pub(super) type Row = (&'static str, &'static str);

#[derive(Debug, Default, Serialize)]
pub struct Report {
    /// The high watermark of the metadata log. `null` if it is unknown.
    pub high_watermark: Option<i64>,
    pub acknowledged: Acknowledged,
    pub invariants: Vec<Invariant>,
    pub not_checked: Vec<NotChecked>,
}

/// The result for one invariant.
#[derive(Debug, Serialize)]
pub struct Invariant {
    pub about: &'static str,
    pub(crate) invariant: &'static str,
    pub checked: u64,
    pub of: &'static str,
    pub verdict: Verdict,
    /// The violations: node, offset, and what each node has there.
    pub violations: Vec<String>,
    /// Further violations.
    pub more: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    Holds,
    Violated,
    NothingToCheck,
}

#[derive(Debug, Serialize)]
pub struct NotChecked {
    pub why: String,
    pub what: Vec<String>,
}

impl Report {
    /// A report without results yet.
    pub fn about(rooms: &[(&'static str, Vec<Row>)]) -> Report {
        let rows = |(about, rows): &(&'static str, Vec<Row>)| {
            let about = *about;
            let rows: Vec<Invariant> = rows.iter().map(|row| Invariant::new(about, *row)).collect();
            rows
        };
        Report { invariants: rooms.iter().flat_map(rows).collect(), ..Report::default() }
    }

    /// Adds the number of checked `subjects`, and the violations.
    pub fn check(
        &mut self,
        invariant: &str,
        subjects: u64,
        violated: impl IntoIterator<Item = String>,
    ) {
        let row = self.invariants.iter_mut().find(|row| row.invariant == invariant);
        debug_assert!(row.is_some(), "unknown invariant: {invariant}");
        let Some(row) = row else { return };
        row.checked += subjects;
        for violation in violated {
            row.verdict = Verdict::Violated;
            if row.violations.len() < MAX_VIOLATIONS {
                row.violations.push(violation);
            } else {
                row.more += 1;
            }
        }
        if row.verdict == Verdict::NothingToCheck && row.checked > 0 {
            row.verdict = Verdict::Holds;
        }
    }

    pub(crate) fn cannot_check(&mut self, what: impl Into<String>, why: impl Into<String>) {
        let what = what.into();
        let why = why.into();
        match self.not_checked.iter_mut().find(|one| one.why == why) {
            Some(one) if one.what.contains(&what) => {}
            Some(one) => one.what.push(what),
            None => self.not_checked.push(NotChecked { why, what: vec![what] }),
        }
    }

    pub fn is_violated(&self) -> bool {
        self.violated().next().is_some()
    }

    pub(super) fn count_acknowledged(&mut self, records: u64, is_internal: bool) {
        self.check(KEPT, records, None);
        if let Some(count) = self.acknowledged.records.as_mut().filter(|_| !is_internal) {
            *count += records;
        }
    }

    pub(super) fn add_losses(&mut self, mut losses: Vec<Loss>) {
        losses.sort_by_cached_key(|loss| {
            (is_internal(&loss.topic), loss.topic.clone(), loss.partition)
        });
        self.check(KEPT, 0, losses.iter().map(Loss::text));
        self.acknowledged.lost = losses;
    }

    /// For a test that loses acknowledged records on purpose.
    #[must_use]
    pub fn allowing_loss(mut self, is_allowed: bool) -> Report {
        self.acknowledged.loss_allowed = is_allowed;
        self
    }

    /// The exit code is 3 for a violation, and 1 if something could not be checked.
    pub fn conclude(&self, waivers: &Waivers) -> Result<(), Failure> {
        let gaps = self.not_checked.iter().map(|NotChecked { why, what }| {
            let first = what.first().map_or("", String::as_str);
            Gap::new(if first == LEDGER { "ledger" } else { "logs" }, format!("{first}: {why}"))
        });
        waivers
            .judge(self.violated().any(|row| !self.allows(row)), gaps)
            .conclude("cannot verify the cluster")
    }

    /// Whether all is checked, and nothing is violated.
    pub fn is_clean(&self) -> bool {
        !self.is_violated() && self.not_checked.is_empty()
    }

    fn violated(&self) -> impl Iterator<Item = &Invariant> {
        self.invariants.iter().filter(|row| row.verdict == Verdict::Violated)
    }

    fn allows(&self, row: &Invariant) -> bool {
        row.invariant == KEPT && self.acknowledged.loss_allowed
    }

    /// One line for a pass, or else the violations. Then everything that was not checked.
    pub fn text(&self) -> String {
        let mut text = String::new();
        if self.is_clean() {
            text = self.acknowledged.pass() + "\n";
        }
        for row in self.violated() {
            let allowed = if self.allows(row) { ", as allowed" } else { "" };
            text += &format!("\nviolated{allowed}: {}\n", row.invariant);
            row.violations.iter().for_each(|violation| text += &format!("  {violation}\n"));
            if row.more > 0 {
                text += &format!("  and {} more\n", grouped(row.more));
            }
            if row.invariant == KEPT && !self.allows(row) {
                text +=
                    &format!("  if the faults were meant to lose them, add --allow {ALLOW_LOSS}\n");
            }
        }
        for NotChecked { why, what } in &self.not_checked {
            let shown = what.iter().take(NAMES).cloned().collect::<Vec<_>>().join(", ");
            let more = match what.len().saturating_sub(NAMES) {
                0 => String::new(),
                more => format!(" and {more} more"),
            };
            text += &format!("\nnot checked: {shown}{more}\n  {why}\n");
        }
        text.trim().to_owned()
    }
}

impl Invariant {
    fn new(about: &'static str, (invariant, of): Row) -> Invariant {
        Invariant {
            about,
            invariant,
            checked: 0,
            of,
            verdict: Verdict::NothingToCheck,
            violations: Vec::new(),
            more: 0,
        }
    }
}

/// Lists nodes with the same content together: `nodes 1, 2: that; node 3: this`.
pub(super) fn by_content(contents: impl IntoIterator<Item = (i32, String)>) -> String {
    let mut holders: BTreeMap<String, BTreeSet<i32>> = BTreeMap::new();
    for (node, content) in contents {
        holders.entry(content).or_default().insert(node);
    }
    let mut groups: Vec<_> = holders.into_iter().map(|(content, nodes)| (nodes, content)).collect();
    groups.sort_unstable();
    let group = |(nodes, content): &(BTreeSet<i32>, String)| {
        let ids = nodes.iter().map(i32::to_string).collect::<Vec<_>>().join(", ");
        let who = if nodes.len() == 1 { "node" } else { "nodes" };
        format!("{who} {ids}: {content}")
    };
    groups.iter().map(group).collect::<Vec<_>>().join("; ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report() -> Report {
        Report::about(&[
            ("quorum", vec![("logs match", "pairs")]),
            ("data", vec![("no record is missing", "records")]),
        ])
    }

    fn verdicts(report: &Report) -> Vec<Verdict> {
        report.invariants.iter().map(|row| row.verdict).collect()
    }

    #[test]
    fn an_invariant_without_subjects_does_not_hold() {
        let mut report = report();
        report.check("logs match", 3, None);
        report.check("no record is missing", 0, None);
        assert_eq!(verdicts(&report), [Verdict::Holds, Verdict::NothingToCheck]);
        assert!(!report.is_violated());
    }

    #[test]
    fn a_violated_invariant_describes_the_first_violations() {
        let mut report = report();
        for number in 0..23 {
            report.check("logs match", 1, Some(format!("violation {number}")));
        }
        report.check("logs match", 5, None);
        assert_eq!(verdicts(&report)[0], Verdict::Violated);
        let text = report.text();
        assert!(text.contains("violation 19") && text.contains("and 3 more"), "{text}");
        assert!(report.is_violated());
    }

    #[test]
    fn each_reason_lists_a_name_once() {
        let mut report = report();
        for number in [1, 1, 2, 3, 4, 5, 6, 7, 8, 9] {
            report.cannot_check(format!("t-{number}"), "it has changed");
        }
        assert_eq!(report.not_checked[0].what.len(), 9);
        assert!(report.text().contains("t-8 and 1 more\n  it has changed"), "{}", report.text());
    }

    #[test]
    fn what_was_not_checked_is_no_pass() {
        let mut report = report();
        report.acknowledged.records = Some(200_000);
        assert_eq!(report.text(), "200,000 acknowledged records are all there");
        assert!(report.conclude(&Waivers::default()).is_ok());
        report.cannot_check("t-0", "it has changed");
        assert!(matches!(report.conclude(&Waivers::default()), Err(Failure::Reported(_))));
        assert!(!report.text().contains("all there"), "{}", report.text());
    }

    #[test]
    fn an_allowed_loss_excuses_no_other_violation() {
        let rows = vec![(KEPT, "records"), ("logs match", "pairs")];
        let mut report = Report::about(&[("data", rows)]).allowing_loss(true);
        report.check(KEPT, 0, Some("t/0 has lost offset 1".to_owned()));
        assert!(report.conclude(&Waivers::default()).is_ok());
        report.check("logs match", 1, Some("they differ".to_owned()));
        assert!(matches!(report.conclude(&Waivers::default()), Err(Failure::Violation)));
    }

    #[test]
    fn nodes_with_the_same_content_are_listed_together() {
        let contents = [(1, "this"), (2, "that"), (3, "this")];
        let text = by_content(contents.map(|(node, content)| (node, content.to_owned())));
        assert_eq!(text, "nodes 1, 3: this; node 2: that");
    }
}
