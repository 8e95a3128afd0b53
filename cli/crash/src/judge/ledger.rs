//! The ledger says what is expected in each *place* of results: a topic, a table, a stub, or the lines of a command.
//!
//! Each place is judged by itself, in every run, so a row never excuses a missing event. What the user has not stated
//! gets the strictest expectation that fits the undisturbed runs. The baseline can add a finding to these, and excuses none.

use std::collections::{BTreeMap, BTreeSet};

use kraft_model::collect::CollectByInsert;
use kraft_output::Failure;
use serde::Serialize;

use super::criteria::Criteria;
use super::record::{Record, by_source, source_of_table, table_of_source};
use super::run::Run;
use super::scenario::Scenario;
use super::statement::Expected;

/// A place that gets so many of the ids loses the others, and is no filter.
const NEARLY_ALL_PERCENT: usize = 90;

#[derive(Clone, Debug)]
pub(super) struct Place {
    /// Such as `table orders`.
    pub name: String,
    pub expected: Expected,
    pub is_stated: bool,
}

/// The places, by the source of their results.
#[derive(Clone, Debug, Default)]
pub(super) struct Ledger(pub BTreeMap<String, Place>);

/// What one place has got in one run. All places with [`Expected::OneOf`] share an account.
pub(super) struct Account<'a> {
    pub name: String,
    pub expected: Expected,
    pub results: usize,
    /// The records of the input that need a result here, and have none.
    pub lacking: Vec<&'a Record>,
}

/// One line of the verdict: the most telling count of a place among all runs.
#[derive(Clone, Debug, Serialize)]
pub struct Tally {
    pub place: String,
    pub expected: Expected,
    /// By id these are the records that have a result or a dead letter, and otherwise the results.
    pub count: usize,
    /// The number of records that need a result.
    pub of: Option<usize>,
    pub scenario: Scenario,
}

/// The ids of a run's input, and by source those of them that have a result there.
struct Coverage<'a> {
    ids: BTreeSet<&'a str>,
    by_source: BTreeMap<&'a str, BTreeSet<&'a str>>,
}

impl<'a> Coverage<'a> {
    fn of(criteria: &Criteria, run: &'a Run) -> Coverage<'a> {
        let id_of = |record: &'a Record| criteria.id.as_ref()?.id_of(record);
        let ids: BTreeSet<_> = run.input.iter().filter_map(id_of).collect_by_insert();
        let known = |(source, results): (&'a str, Vec<&'a Record>)| {
            let own = results.into_iter().filter_map(id_of);
            (source, own.filter(|id| ids.contains(id)).collect_by_insert::<BTreeSet<_>>())
        };
        let by_source = BTreeMap::from_iter(by_source(&run.output).into_iter().map(known));
        Coverage { ids, by_source }
    }

    fn count_in(&self, source: &str) -> usize {
        self.by_source.get(source).map_or(0, BTreeSet::len)
    }

    fn is_nearly_all(&self, count: usize) -> bool {
        count > 0 && 100 * count >= NEARLY_ALL_PERCENT * self.ids.len()
    }

    /// Whether the places that have only some ids divide the input among them. Several may have the same share.
    fn is_divided(&self) -> bool {
        let is_share = |ids: &&BTreeSet<&str>| !ids.is_empty() && ids.len() < self.ids.len();
        let shares = BTreeSet::from_iter(self.by_source.values().filter(is_share));
        let union = BTreeSet::from_iter(shares.iter().copied().flatten());
        let are_disjoint = shares.iter().map(|ids| ids.len()).sum::<usize>() == union.len();
        shares.len() > 1 && are_disjoint && self.is_nearly_all(union.len())
    }
}

fn strictest_that_fits(source: &str, runs: &[Coverage<'_>]) -> Expected {
    let has_share = |run: &Coverage<'_>| (1..run.ids.len()).contains(&run.count_in(source));
    if runs.iter().all(|run| !run.by_source.contains_key(source)) {
        Expected::AfterFailure
    } else if runs.iter().all(|run| has_share(run) && run.is_divided()) {
        Expected::OneOf
    } else if runs.iter().any(|run| run.is_nearly_all(run.count_in(source))) {
        Expected::EveryId
    } else {
        Expected::NotById
    }
}

impl Ledger {
    /// It has the places that the criteria name, and those that have got a result.
    pub(super) fn learn(criteria: &Criteria, undisturbed: &[&Run]) -> Ledger {
        let runs = Vec::from_iter(undisturbed.iter().map(|run| Coverage::of(criteria, run)));
        let output = &criteria.output;
        let named = output.topics.iter().chain(&output.stubs).cloned();
        let tables = output.tables.iter().map(|table| source_of_table(table));
        let seen =
            runs.iter().flat_map(|run| run.by_source.keys()).map(|source| (*source).to_owned());
        let mut places = BTreeMap::new();
        for source in named.chain(tables).chain(seen) {
            let name = match table_of_source(&source) {
                Some(table) => format!("table {table}"),
                None if source.is_empty() => "lines".to_owned(),
                None if output.stubs.contains(&source) => format!("stub {source}"),
                None => format!("topic {source}"),
            };
            let stated = criteria.statements.iter().rfind(|statement| statement.is_about(&name));
            let expected = stated
                .map_or_else(|| strictest_that_fits(&source, &runs), |stated| stated.expected);
            places.insert(source, Place { name, expected, is_stated: stated.is_some() });
        }
        Ledger(places)
    }

    /// Fails for a statement that would have no effect.
    pub(super) fn require_places(&self, criteria: &Criteria) -> Result<(), Failure> {
        let names = Vec::from_iter(self.0.values().map(|place| place.name.as_str()));
        for statement in &criteria.statements {
            let failure = Failure::new(format!("cannot use --expect for '{}'", statement.place));
            if !names.iter().any(|name| statement.is_about(name)) {
                return Err(failure.because(format!("the results are in: {}", names.join(", "))));
            }
            if statement.expected.is_by_id() && criteria.id.is_none() {
                return Err(failure.because(format!("{} needs --id", statement.expected.name())));
            }
        }
        Ok(())
    }

    /// Whether the results of this source are dead letters. Without a fault, only the user can say so.
    pub(super) fn has_letters(&self, source: &str, scenario: &Scenario) -> bool {
        self.0.get(source).is_some_and(|place| {
            place.expected == Expected::AfterFailure
                && (place.is_stated || !scenario.is_undisturbed())
        })
    }

    /// The records with one of the `excused` ids need no result.
    pub(super) fn accounts<'a>(
        &self,
        criteria: &Criteria,
        run: &'a Run,
        excused: &BTreeSet<&str>,
    ) -> Vec<Account<'a>> {
        let (coverage, results) = (Coverage::of(criteria, run), by_source(&run.output));
        let account = |places: &[(&String, &Place)]| {
            let expected = places.first()?.1.expected;
            let has_result = |id: &str| {
                let mut ids =
                    places.iter().filter_map(|(source, _)| coverage.by_source.get(source.as_str()));
                ids.any(|ids| ids.contains(id))
            };
            let lacks = |record: &&Record| {
                let id = criteria.id.as_ref().and_then(|rule| rule.id_of(record));
                expected.is_by_id() && id.is_some_and(|id| !has_result(id) && !excused.contains(id))
            };
            Some(Account {
                name: Vec::from_iter(places.iter().map(|(_, place)| place.name.as_str()))
                    .join(" or "),
                expected,
                results: places
                    .iter()
                    .filter_map(|(source, _)| results.get(source.as_str()))
                    .map(Vec::len)
                    .sum(),
                lacking: run.input.iter().filter(lacks).collect(),
            })
        };
        let (alternatives, single): (Vec<_>, Vec<_>) =
            self.0.iter().partition(|(_, place)| place.expected == Expected::OneOf);
        single.chunks(1).chain([&alternatives[..]]).filter_map(account).collect()
    }
}

impl Tally {
    /// `records` of the run's input have an id.
    pub(super) fn of(account: &Account<'_>, records: usize, scenario: &Scenario) -> Tally {
        let of = account.expected.is_by_id().then_some(records);
        Tally {
            place: account.name.clone(),
            expected: account.expected,
            count: of.map_or(account.results, |records| records - account.lacking.len()),
            of,
            scenario: scenario.clone(),
        }
    }

    pub fn lost(&self) -> usize {
        self.of.map_or(0, |records| records - self.count)
    }

    /// The verdict shows the greatest loss, and the most dead letters.
    pub(super) fn tells_more_than(&self, other: &Tally) -> bool {
        self.lost() > other.lost()
            || self.expected == Expected::AfterFailure && self.count > other.count
    }
}
