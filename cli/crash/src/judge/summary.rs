//! The summary is the result of a whole crash test, and its fields are the command's JSON.
//!
//! Runs are added one by one. The violations of one kind become a single finding, which is
//! explained with the first scenario that shows it. [`Summary::conclude`] then gives the verdict.

use kraft_output::Failure;
use kraft_verdict::{Finding as ReportFinding, Kind, Level, Subject};
use serde::{Serialize, Serializer};

use super::criteria::{Criteria, Promise};
use super::diagnosis::{Diagnosis, diagnose};
use super::history::Moment;
use super::oracles::Judge;
use super::run::Run;
use super::scenario::Scenario;
use super::table::Disturbance;
use super::timeline::timeline;
use super::violation::{Violation, ViolationKind};

/// Whether the application has kept its promise.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    Held,
    Broken,
    #[default]
    NotJudged,
}

/// How one scenario has ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Outcome {
    Passed,
    Failed,
    /// It has violations, but they do not break the promise.
    Warned,
    /// It does not apply to the application, or its moment has not come.
    Skipped,
    /// It could not be run.
    Error,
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

/// One kind of violation, explained for the user.
#[derive(Debug, Serialize)]
pub struct Finding {
    pub kind: ViolationKind,
    /// Whether it leaves the promise unbroken.
    pub warning: bool,
    /// The scenario from which the example and the timeline are taken.
    pub scenario: Scenario,
    /// A sentence that says what has happened to which records.
    pub what: String,
    pub example: Option<String>,
    pub timeline: Vec<Moment>,
    /// The end of the application's own output, if that may say why it makes no progress.
    pub log: Vec<String>,
    /// The likely mistake in the application.
    pub mistake: &'static str,
    pub cure: &'static str,
    /// The command that runs this scenario again.
    pub repeat: String,
    /// The other scenarios that have a violation of this kind.
    pub also_in: Vec<Scenario>,
}

impl Outcome {
    /// Returns the name that the JSON and the HTML page have for it.
    pub fn name(self) -> &'static str {
        match self {
            Outcome::Passed => "passed",
            Outcome::Failed => "failed",
            Outcome::Warned => "warned",
            Outcome::Skipped => "skipped",
            Outcome::Error => "error",
        }
    }
}

impl Serialize for Outcome {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

impl Finding {
    fn new(violation: Violation, run: &Run, outcome: Outcome, repeat_command: &str) -> Finding {
        let kind = violation.kind;
        let Diagnosis { mistake, cure } = diagnose(kind, run);
        Finding {
            kind,
            warning: outcome == Outcome::Warned,
            scenario: run.scenario.clone(),
            timeline: timeline(run.activity.moments(), &violation),
            what: violation.what,
            example: violation.example,
            log: if kind.is_lack_of_progress() { run.log.clone() } else { Vec::new() },
            mistake,
            cure,
            repeat: repeat_command.to_owned(),
            also_in: Vec::new(),
        }
    }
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

    /// Judges a run that has taken so many `seconds`, and adds it with its findings.
    pub(crate) fn add(
        &mut self,
        judge: &Judge,
        run: &Run,
        seconds: f64,
        repeat_command: &str,
    ) -> Outcome {
        let violations = judge.violations(run);
        let (outcome, reason) = match (violations.first(), &run.unreached) {
            (Some(worst), _) if judge.only_warns(run, &violations) => {
                (Outcome::Warned, worst.what.clone())
            }
            (Some(worst), _) => (Outcome::Failed, worst.what.clone()),
            (None, Some(why)) => (Outcome::Skipped, why.clone()),
            (None, None) => (Outcome::Passed, String::new()),
        };
        for violation in violations {
            self.add_violation(violation, run, outcome, repeat_command);
        }
        self.findings.sort_by_key(|finding| (finding.warning, finding.kind));
        for finding in &run.report {
            let is_new = self.report.iter().all(|known| known.kind != finding.kind);
            if is_new && is_worth_reporting(finding, run, &judge.criteria) {
                self.report.push(finding.clone());
            }
        }
        let (scenario, repeats) = (run.scenario.clone(), judge.repeats(run));
        self.scenarios.push(ScenarioSummary { scenario, outcome, reason, repeats, seconds });
        outcome
    }

    fn add_violation(
        &mut self,
        violation: Violation,
        run: &Run,
        outcome: Outcome,
        repeat_command: &str,
    ) {
        match self.findings.iter_mut().find(|known| known.kind == violation.kind) {
            None => self.findings.push(Finding::new(violation, run, outcome, repeat_command)),
            // A violation that breaks the promise takes the place of a warning.
            Some(known) if known.warning && outcome == Outcome::Failed => {
                *known = Finding::new(violation, run, outcome, repeat_command);
            }
            Some(known) if known.scenario == run.scenario => {}
            Some(known) => known.also_in.push(run.scenario.clone()),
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

/// Whether a finding of the report is neither kraft's own doing, nor allowed by the promise, nor a
/// violation already.
fn is_worth_reporting(finding: &ReportFinding, run: &Run, criteria: &Criteria) -> bool {
    use Kind::*;
    if finding.level == Level::Note {
        return false;
    }
    let is_exactly_once = criteria.promise == Promise::ExactlyOnce;
    match finding.kind {
        DuplicateRecords => is_exactly_once,
        ReorderedRecords => criteria.is_ordered,
        NoIdempotence => is_exactly_once || criteria.is_ordered,
        // Only in this scenario is the application stopped in order, and started again.
        NoLeave | NoCommit | ReadAgainUncommitted | OpenTransaction => {
            run.scenario.is_only(Disturbance::Restart)
        }
        SlowMember | PollInterval | RewoundOffsets | DeliveryLimit | CommitOneShort => {
            !run.scenario.interrupts()
        }
        // The report does not see that kraft reads the results, so their topics seem unread.
        AccidentalTopic => {
            !finding.subjects.iter().all(|subject| is_topic_of_results(subject, run))
        }
        ForeignCommit | SharedTransactionalId => false,
        _ => true,
    }
}

fn is_topic_of_results(subject: &Subject, run: &Run) -> bool {
    matches!(subject, Subject::Topic(topic) if run.has_result_in(topic))
}
