//! The summary is the result of a whole crash test, and its fields are the command's JSON.
//!
//! Runs are added one by one. Findings that resemble each other become a single one, which is
//! explained with the first scenario that shows it. [`Summary::conclude`] then gives the verdict.

use kraft_output::Failure;
use kraft_verdict::{Finding as ReportFinding, Kind};
use serde::Serialize;

use super::causes::Cause;
use super::criteria::{Criteria, Promise};
use super::judgement::{Finding, Judgement, Outcome};
use super::oracles::Judge;
use super::scenario::Scenario;

/// Whether the application has kept its promise.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    Held,
    Broken,
    #[default]
    NotJudged,
}

#[derive(Debug, Default, Serialize)]
pub struct Summary {
    pub verdict: Verdict,
    pub promise: Promise,
    pub ordered: bool,
    /// Why there is no verdict, or no complete one.
    pub error: Option<String>,
    /// The findings, with the worst first and the warnings last.
    pub findings: Vec<Finding>,
    /// The findings of the report that kraft has not caused, and that the promise does not allow.
    pub report: Vec<ReportFinding>,
    pub scenarios: Vec<ScenarioSummary>,
    /// The fields that are not compared, because they vary between undisturbed runs.
    pub ignored_fields: Vec<String>,
    /// Sentences about what weakens the test, and about directories that were kept.
    pub notes: Vec<String>,
    /// What was never disturbed, so that a pass says nothing about it.
    pub untested: Vec<String>,
}

#[derive(Debug, Serialize)]
pub struct ScenarioSummary {
    #[serde(rename = "name")]
    pub scenario: Scenario,
    pub outcome: Outcome,
    /// Why the scenario has not passed. It is empty if it has.
    pub reason: String,
    /// The number of results that are repeated or too high.
    pub repeats: usize,
    pub seconds: f64,
}

impl Summary {
    /// Returns the summary of a test that has not got as far as its first run.
    pub fn not_judged(criteria: &Criteria, error: String) -> Summary {
        Summary { error: Some(error), ..Summary::empty(criteria) }
    }

    /// Begins the summary of the runs that this judge has learnt enough for.
    pub(crate) fn new(judge: &Judge) -> Summary {
        let mut summary = Summary::empty(&judge.criteria);
        if let Some(baseline) = &judge.baseline {
            summary.ignored_fields = baseline.varying_fields();
        }
        summary.untested = judge.untested();
        summary
    }

    fn empty(criteria: &Criteria) -> Summary {
        Summary { promise: criteria.promise, ordered: criteria.is_ordered, ..Summary::default() }
    }

    /// Returns the number of scenarios with this outcome.
    pub fn count(&self, outcome: Outcome) -> usize {
        self.scenarios.iter().filter(|scenario| scenario.outcome == outcome).count()
    }

    /// Adds a scenario that was skipped, or could not be run.
    pub(crate) fn add_without_run(&mut self, scenario: Scenario, outcome: Outcome, reason: String) {
        self.scenarios.push(ScenarioSummary {
            scenario,
            outcome,
            reason,
            repeats: 0,
            seconds: 0.0,
        });
    }

    /// Adds a scenario that has taken so many `seconds`, with its findings.
    pub(crate) fn add(&mut self, scenario: Scenario, judgement: Judgement, seconds: f64) {
        let Judgement { outcome, reason, repeats, findings, report, notes } = judgement;
        for finding in findings {
            self.add_finding(finding);
        }
        // A group that begins at the end loses records only once in its life.
        self.findings.sort_by_key(|finding| {
            (finding.warning, finding.cause == Cause::StartsAtEnd, finding.kind)
        });
        for finding in report {
            if self.report.iter().all(|known| known.kind != finding.kind) {
                self.report.push(finding);
            }
        }
        for note in notes {
            if !self.notes.contains(&note) {
                self.notes.push(note);
            }
        }
        self.scenarios.push(ScenarioSummary { scenario, outcome, reason, repeats, seconds });
    }

    fn add_finding(&mut self, mut finding: Finding) {
        let Some(known) = self.findings.iter_mut().find(|known| known.resembles(&finding)) else {
            return self.findings.push(finding);
        };
        // The example should break the promise, and then it should show a cause.
        let weakness = |finding: &Finding| (finding.warning, finding.cause.is_vague());
        if weakness(&finding) < weakness(known) {
            std::mem::swap(known, &mut finding);
            known.also_in.append(&mut finding.also_in);
        }
        if known.scenario != finding.scenario {
            known.also_in.push(finding.scenario);
        }
    }

    /// Gives the verdict, after all scenarios were added. `failure` is the first reason why
    /// something could not be run or judged. Returns that one, or else a reason of its own.
    pub(crate) fn conclude(
        &mut self,
        criteria: &Criteria,
        failure: Option<Failure>,
    ) -> Option<Failure> {
        let failure = failure.or_else(|| self.require_a_chosen_scenario(criteria).err());
        self.error = failure.as_ref().map(Failure::to_string);

        self.report.retain(|finding| !criteria.allowed_kinds.contains(&finding.kind));
        self.report.sort_by_key(|finding| finding.level);
        // A risk of one scenario may have come true in another one.
        let kinds: Vec<Kind> = self.report.iter().map(|finding| finding.kind).collect();
        let has_come_true =
            |risk: Kind| risk.comes_true_as().iter().any(|kind| kinds.contains(kind));
        self.report.retain(|finding| !has_come_true(finding.kind));

        let report_breaks_promise = criteria.is_strict && !self.report.is_empty();
        self.verdict = if self.count(Outcome::Failed) > 0 || report_breaks_promise {
            Verdict::Broken
        } else if failure.is_some() {
            Verdict::NotJudged
        } else {
            Verdict::Held
        };
        failure
    }

    /// Fails if the user has named scenarios and all of them were skipped, which would pass a test
    /// that has tested nothing.
    fn require_a_chosen_scenario(&self, criteria: &Criteria) -> Result<(), Failure> {
        let has_chosen = !criteria.selection.only.iter().all(Scenario::is_undisturbed);
        let has_disturbed = self
            .scenarios
            .iter()
            .any(|added| !added.scenario.is_undisturbed() && added.outcome != Outcome::Skipped);
        if has_chosen && !has_disturbed && self.findings.is_empty() {
            return Err(Failure::new("none of the chosen scenarios applies to this application")
                .next("leave --scenario out"));
        }
        Ok(())
    }
}
