//! The [`Judge`] finds the violations of a run by asking its oracles, each of which looks for one
//! kind of damage.
//!
//! * `progress` asks whether the application has come to an end at all, and remembers how far it got.
//! * `results` asks whether results are lost, wrong or repeated, by their ids and by the baseline.
//! * `order` asks whether the results of one key keep the order of their input.
//!
//! The user's own `--check` can find a violation, too. Two findings of the report are warnings.

mod order;
mod progress;
mod results;

use std::collections::BTreeSet;

use kraft_model::collect::CollectByInsert;
use kraft_verdict::{Kind, Subject};

use super::baseline::Baseline;
use super::causes::Cause;
use super::comparison::{Comparison, Repeat};
use super::criteria::Criteria;
use super::diagnosis::diagnose;
use super::field_roles::{Breach, FieldRoles};
use super::ledger::{Account, Ledger, Tally};
use super::profile::AppProfile;
use super::record::{Partition, Position, Record};
use super::run::Run;
use super::table::Disturbance;
use super::violation::{Violation, ViolationKind};

/// The user's criteria, and what was learnt from the undisturbed runs (see `learning`).
#[derive(Clone, Debug, Default)]
pub(crate) struct Judge {
    pub(super) criteria: Criteria,
    /// There is no baseline before the undisturbed runs, or if they differ too much.
    pub(super) baseline: Option<Baseline>,
    /// Without `--id`, no field has a role.
    pub(super) roles: FieldRoles,
    /// It is empty before the undisturbed runs.
    pub(super) ledger: Ledger,
    /// What the undisturbed runs have shown to be beyond the oracles.
    pub(super) weaknesses: Vec<String>,
    pub profile: AppProfile,
}

impl Judge {
    pub(crate) fn new(criteria: Criteria) -> Judge {
        Judge { criteria, ..Judge::default() }
    }

    /// Returns all that has gone wrong in a run, the worst first.
    pub(super) fn violations(&self, run: &Run) -> Vec<Violation> {
        let mut violations = Vec::new();
        if let Some(standstill) = self.standstill(run) {
            // The results of an application that has not finished are no evidence.
            violations.push(standstill);
        } else if let Some(refused) = self.refused_requests(run) {
            // The baseline expects results of the refused requests, so only ids can show a loss.
            violations.push(refused);
            violations.extend(self.lost_results(run, &Comparison::default()));
        } else {
            let comparison = self.compare(run).unwrap_or_default();
            violations.extend(self.lost_results(run, &comparison));
            violations.extend(self.wrong_results(run, &comparison));
            violations.extend(self.repeated_results(run, &comparison));
            violations.extend(self.reordered_results(run));
            violations.extend(self.scattered_key(run));
            violations.extend(self.aborted_results(run));
            violations.extend(progress::forgotten_position(run));
            violations.extend(failed_check(run));
        }
        violations.extend(foreign_commit(run));
        violations.extend(shared_transactional_id(run));
        violations.sort_by_key(|violation| violation.kind);
        violations
    }

    /// Whether the run has no violation, not even one that is only a warning.
    pub(crate) fn is_flawless(&self, run: &Run) -> bool {
        self.violations(run).is_empty()
    }

    /// Returns the cause of the worst violation, if later results could still take that back.
    pub(crate) fn cause_of_missing_results(&self, run: &Run) -> Option<Cause> {
        let violations = self.violations(run);
        let worst = violations.first().filter(|worst| {
            matches!(
                worst.kind,
                ViolationKind::LostResults
                    | ViolationKind::WrongResults
                    | ViolationKind::RefusedRequests
            )
        })?;
        Some(diagnose(worst, run).cause)
    }

    /// Whether `--check` alone has judged the results, and has failed. It may have come too early.
    pub(crate) fn may_have_checked_early(&self, run: &Run) -> bool {
        !self.criteria.output.is_seen() && run.failed_check.is_some()
    }

    /// Whether these violations of a run have left its results as they should be.
    pub(super) fn only_warns(&self, violations: &[Violation]) -> bool {
        !self.criteria.is_strict && violations.iter().all(|violation| violation.kind.is_of_report())
    }

    pub(super) fn accounts<'a>(&self, run: &'a Run) -> Vec<Account<'a>> {
        let excused = self.dead_letters(run).excused;
        let excused = excused.iter().filter_map(|record| self.id_of(record)).collect_by_insert();
        self.ledger.accounts(&self.criteria, run, &excused)
    }

    /// Returns the count of each place, unless the application has not finished.
    pub(super) fn tallies(&self, run: &Run) -> Vec<Tally> {
        let records = run.input.iter().filter(|record| self.id_of(record).is_some()).count();
        let accounts = if self.standstill(run).is_none() { self.accounts(run) } else { Vec::new() };
        accounts.iter().map(|account| Tally::of(account, records, &run.scenario)).collect()
    }

    /// Returns how many results are still to come, or `None` if neither ids nor a baseline say so.
    ///
    /// The first two undisturbed runs have no baseline yet. Without `--id` they therefore settle by
    /// what the application has committed or fetched.
    pub(crate) fn missing_results(&self, run: &Run) -> Option<usize> {
        if !self.criteria.output.is_seen() {
            return None;
        }
        let by_id = self.criteria.id.is_some().then(|| {
            self.input_without_result(run).len()
                + self.accounts(run).iter().map(|account| account.lacking.len()).sum::<usize>()
                + self.without_result(run, &run.open_requests).len()
        });
        // Comparing the values takes much longer than counting ids, and can wait until these are there.
        if by_id > Some(0) {
            return by_id;
        }
        // A wrong result may be a total that has not reached its last value yet.
        let by_baseline = self.compare(run).map(|found| found.missing.len() + found.wrong.len());
        by_id.max(by_baseline).map(|missing| missing + self.changed_copies(run).len())
    }

    /// Returns the number of results that are too high, or are there more often than in an
    /// undisturbed run.
    pub(super) fn repeats(&self, run: &Run) -> usize {
        let Some(comparison) = self.compare(run) else { return 0 };
        comparison.repeated.iter().map(Repeat::surplus).sum::<usize>() + comparison.too_high.len()
    }

    /// Whether the promise excuses a number that is higher than in the undisturbed runs.
    pub(super) fn allows_higher_number(&self, run: &Run) -> bool {
        self.compare(run).is_some_and(|comparison| !comparison.too_high.is_empty())
    }

    /// Returns the baseline, unless the run has had other input than the undisturbed runs.
    pub(super) fn baseline_for(&self, run: &Run) -> Option<&Baseline> {
        if run.scenario.has_usual_input() { self.baseline.as_ref() } else { None }
    }

    fn compare<'a>(&'a self, run: &'a Run) -> Option<Comparison<'a>> {
        let (baseline, excused) = (self.baseline_for(run)?, self.dead_letters(run).excused);
        let excused_ids = excused.iter().filter_map(|record| self.id_of(record)).collect();
        let mut found = baseline.compare(&run.output, self.criteria.id.as_ref(), &excused_ids);
        if self.criteria.id.is_none() && !excused.is_empty() {
            let is_excused =
                |origin: &Record| excused.iter().any(|record| std::ptr::eq(*record, origin));
            found.missing.retain(|result| !self.input_of(run, result).is_some_and(is_excused));
        }
        Some(found)
    }

    fn changed_copies<'a>(&self, run: &'a Run) -> Vec<Breach<'a>> {
        let Some(rule) = &self.criteria.id else { return Vec::new() };
        self.roles.changed_copies(run, rule)
    }

    /// Without `--id`, no record has an id.
    pub(super) fn id_of<'a>(&self, record: &'a Record) -> Option<&'a str> {
        self.criteria.id.as_ref()?.id_of(record)
    }

    pub(super) fn ids_of<'a>(&self, records: &'a [Record]) -> BTreeSet<&'a str> {
        let mut ids = BTreeSet::new();
        ids.extend(records.iter().filter_map(|record| self.id_of(record)));
        ids
    }

    /// Returns the records of the input whose ids have neither a result nor a dead letter. One without
    /// an id needs no result.
    fn input_without_result<'a>(&self, run: &'a Run) -> Vec<&'a Record> {
        let mut lacking = self.without_result(run, &run.input);
        if !lacking.is_empty() {
            let excused = self.dead_letters(run).excused;
            let excused =
                excused.iter().map(|record| self.id_of(record)).collect_by_insert::<BTreeSet<_>>();
            lacking.retain(|record| !excused.contains(&self.id_of(record)));
        }
        lacking
    }

    pub(super) fn without_result<'a>(&self, run: &Run, records: &'a [Record]) -> Vec<&'a Record> {
        if records.is_empty() {
            return Vec::new();
        }
        let done = self.ids_of(&run.output);
        let lacks_result =
            |record: &&Record| self.id_of(record).is_some_and(|id| !done.contains(id));
        records.iter().filter(lacks_result).collect()
    }

    /// Returns the record of the input from which a result was made, if only one has its id.
    /// Without `--id`, the key or any field of JSON serves whose value only one record of the input has.
    fn input_of<'a>(&self, run: &'a Run, result: &Record) -> Option<&'a Record> {
        let only = |matches: &dyn Fn(&Record) -> bool| {
            let mut candidates = run.input.iter().filter(|record| matches(record));
            candidates.next().filter(|_| candidates.next().is_none())
        };
        if self.criteria.id.is_some() {
            let id = self.id_of(result)?;
            return only(&|record| self.id_of(record) == Some(id));
        }
        let mut fields = result.fields().iter().filter(|field| field.name.starts_with('/'));
        fields
            .find_map(|field| only(&|record| record.field(field.name) == Some(field.value)))
            .or_else(|| only(&|record| result.key().is_some() && record.key() == result.key()))
    }
}

fn failed_check(run: &Run) -> Option<Violation> {
    let printed = run.failed_check.as_ref()?;
    let what = "the command of --check has failed".to_owned();
    let violation = Violation::new(ViolationKind::FailedCheck, what);
    Some(if printed.is_empty() { violation } else { violation.with_example(printed.clone()) })
}

fn foreign_commit(run: &Run) -> Option<Violation> {
    let finding = run.reported(Kind::ForeignCommit)?;
    let mut violation = Violation::of_report(ViolationKind::ForeignCommit, finding);
    // The timeline shows the commits of the partition whose offset has moved back.
    if let Some(Subject::Partition { topic, index }) = finding.subjects.first() {
        let partition = Partition::new(topic, *index);
        if run.activity.fetched_ends.contains_key(&partition) {
            violation.input = Some(Position::without_offset(partition));
        }
    }
    Some(violation)
}

fn shared_transactional_id(run: &Run) -> Option<Violation> {
    // A frozen copy and its successor may share an id: that is what fencing is for.
    if !run.scenario.has(Disturbance::SecondCopy) || run.scenario.has(Disturbance::FrozenCopy) {
        return None;
    }
    let finding = run.reported(Kind::SharedTransactionalId)?;
    Some(Violation::of_report(ViolationKind::SharedTransactionalId, finding))
}
