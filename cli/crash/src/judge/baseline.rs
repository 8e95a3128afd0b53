//! The baseline is what the undisturbed runs agree on, and so what each scenario must reproduce.
//!
//! kraft does not know what the application computes. It runs it twice without faults, and calls a
//! field *stable* if both runs have the same values in it. Only stable fields are compared later.
//! The others, such as timestamps and random ids, vary by themselves. Each topic, table and stub is
//! learnt apart, because `id` may be stable in one of them and a serial number in the next.

use std::collections::{BTreeMap, BTreeSet};

use kraft_model::collect::CollectByInsert;

use super::fields::Field;
use super::id::IdRule;
use super::record::{KEY, Record, by_source, described_source, table_of_source};

/// With more fields than these, the search for those that agree together would take too long.
const MOST_FIELDS: usize = 200;

/// The stable fields of one result.
pub(super) type Projection<'a> = Vec<Field<'a>>;

#[derive(Clone, Debug)]
pub(super) struct Baseline {
    /// By source, what its results must be. There is at least one.
    pub sources: BTreeMap<String, Expectation>,
    /// The sources on whose results the undisturbed runs do not agree.
    pub uncompared: Vec<String>,
}

/// A field that is never compared, with those inside it.
#[derive(Clone, Debug)]
pub(super) struct Ignored {
    /// With `None` it is ignored in all sources.
    pub source: Option<String>,
    pub name: String,
}

/// It has at least one of its two agreements.
#[derive(Clone, Debug)]
pub(super) struct Expectation {
    /// The agreement on all results. There is none if their number depends on timing.
    pub of_all: Option<Agreement>,
    /// The agreement on the last result of each id or key. It exists only if it has further stable
    /// fields, as with an aggregation or a join.
    pub of_last: Option<Agreement>,
}

/// Some results of the undisturbed runs, and the fields in which they agree.
#[derive(Clone, Debug)]
pub(super) struct Agreement {
    stable_fields: BTreeSet<String>,
    varying_fields: BTreeSet<String>,
    /// Those of the varying fields in which every result has a value, and so must go on having one.
    filled_fields: Vec<String>,
    /// Whether the input has one of the stable fields, too. Then a result stands for a record of
    /// the input, and is not a mere total.
    pub has_field_of_input: bool,
    /// Results are grouped by this id if they have it, and else by their keys.
    pub id: Option<IdRule>,
    /// The results of the run that has the fewest.
    pub results: Vec<Record>,
}

impl Ignored {
    pub(super) fn everywhere(name: &str) -> Ignored {
        Ignored { source: None, name: name.to_owned() }
    }

    pub(super) fn covers(&self, source: &str, field: &str) -> bool {
        let rest = field.strip_prefix(&self.name);
        self.source.as_ref().is_none_or(|own| own == source)
            && rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    }
}

impl Baseline {
    /// Learns from the results of each undisturbed run. Returns `None` if they differ too much.
    /// The `ignored` fields count as varying.
    pub(super) fn learn(
        runs: &[&[Record]],
        input: &[Record],
        id: Option<&IdRule>,
        ignored: &[Ignored],
    ) -> Option<Baseline> {
        let mut runs = Vec::from_iter(runs.iter().map(|run| by_source(run)));
        let names =
            runs.iter().flat_map(|run| run.keys().copied()).collect_by_insert::<BTreeSet<&_>>();
        let mut baseline = Baseline { sources: BTreeMap::new(), uncompared: Vec::new() };
        for source in names {
            let results = runs.iter_mut().map(|run| run.remove(source).unwrap_or_default());
            match Expectation::learn(&Vec::from_iter(results), input, id, ignored) {
                Some(expectation) => drop(baseline.sources.insert(source.to_owned(), expectation)),
                None => baseline.uncompared.push(source.to_owned()),
            }
        }
        Some(baseline).filter(|baseline| !baseline.sources.is_empty())
    }

    /// Returns the names of the fields that are never compared.
    pub(super) fn varying_fields(&self) -> Vec<String> {
        let mut names = BTreeSet::new();
        for (source, expectation) in &self.sources {
            for name in expectation.varying_fields() {
                match table_of_source(source) {
                    Some(_) if name == KEY => {}
                    Some(table) => drop(names.insert(format!("{name} in {table}"))),
                    None => drop(names.insert(name)),
                }
            }
        }
        names.into_iter().collect()
    }

    /// Returns notes for the user where the comparison is weaker than they may think.
    pub(super) fn weaknesses(&self) -> Vec<String> {
        let note = |(source, expectation): (&String, &Expectation)| {
            let weakness = expectation.weakness()?;
            if self.sources.len() == 1 {
                return Some(weakness.to_owned());
            }
            Some(format!("in {}, {weakness}", described_source(source)))
        };
        self.sources.iter().filter_map(note).collect()
    }

    /// Whether some results are told apart only by their number, so that a repeat hides a loss.
    pub(super) fn has_lookalikes(&self) -> bool {
        let mut all = self.sources.values().flat_map(|expectation| &expectation.of_all);
        all.any(|agreement| !agreement.has_distinct_results())
    }
}

impl Expectation {
    fn learn(
        runs: &[Vec<&Record>],
        input: &[Record],
        id: Option<&IdRule>,
        ignored: &[Ignored],
    ) -> Option<Expectation> {
        let mut of_all = Agreement::of(runs, input, id, ignored);
        // Results that look alike can be missed only by their number, which must then be fixed.
        of_all.take_if(|all| !all.has_distinct_results() && !all.has_as_many_results_as(runs));

        // If each id has only one result, the last result of a key may still say more.
        let id =
            id.filter(|id| runs.iter().any(|run| last_of_each(run, Some(id)).len() < run.len()));
        let last_results: Vec<_> = runs.iter().map(|run| last_of_each(run, id)).collect();
        let mut of_last = Agreement::of(&last_results, input, id, ignored);
        of_last.take_if(|last| !last.has_values() || last.is_implied_by(of_all.as_ref()));

        // A cache may pass on one result for each key in one run, and many in another one.
        of_all.take_if(|all| of_last.is_some() && !all.has_as_many_results_as(runs));
        if of_all.is_none() && of_last.is_none() {
            return None;
        }
        Some(Expectation { of_all, of_last })
    }

    pub(super) fn agreements(&self) -> impl Iterator<Item = &Agreement> {
        self.of_all.iter().chain(&self.of_last)
    }

    fn varying_fields(&self) -> Vec<String> {
        let Some(first) = self.agreements().next() else { return Vec::new() };
        let is_compared =
            |name: &str| self.agreements().any(|agreement| agreement.stable_fields.contains(name));
        first.varying_fields.iter().filter(|name| !is_compared(name)).cloned().collect()
    }

    fn weakness(&self) -> Option<&'static str> {
        let Some(all) = &self.of_all else {
            return Some(
                "only the last result of each key is compared, because the others differ between undisturbed runs",
            );
        };
        if all.varying_fields.is_empty() || self.agreements().any(Agreement::has_values) {
            return None;
        }
        Some(
            "no value is compared but ids and keys, because all others differ between undisturbed runs",
        )
    }
}

impl Agreement {
    /// Returns `None` if one of the runs has no result.
    fn of(
        runs: &[Vec<&Record>],
        input: &[Record],
        id: Option<&IdRule>,
        ignored: &[Ignored],
    ) -> Option<Agreement> {
        let fewest = runs.iter().min_by_key(|run| run.len())?;
        let source = fewest.first()?.source();
        let values_of_runs: Vec<_> = runs.iter().map(|run| values_by_field(run)).collect();
        let mut names = BTreeSet::new();
        for values in &values_of_runs {
            names.extend(values.keys().copied());
        }
        let mut stable = Vec::new();
        for &name in &names {
            let first = values_of_runs[0].get(name);
            let has_same_values = values_of_runs.iter().all(|values| values.get(name) == first);
            if has_same_values && !ignored.iter().any(|ignored| ignored.covers(source, name)) {
                stable.push(name);
            }
        }
        if !agree_together(runs, &stable) {
            stable = largest_agreeing_part(runs, stable, input, id);
        }
        let mut stable_fields = BTreeSet::new();
        stable_fields.extend(stable.iter().map(|name| (*name).to_owned()));
        let mut varying_fields = BTreeSet::new();
        for name in names {
            if !stable_fields.contains(name) {
                varying_fields.insert(name.to_owned());
            }
        }
        let is_filled = |name: &&String| {
            !ignored.iter().any(|ignored| ignored.covers(source, name))
                && runs.iter().flatten().all(|result| has_value(result, name))
        };
        let filled_fields = varying_fields.iter().filter(is_filled).cloned().collect();
        // Only the fields of JSON have names that say something. Any text has a "column 1".
        let mut has_field_of_input =
            stable.iter().any(|name| name.starts_with('/') && has_field(input, name));
        // A column has a name of its own, so its values show where it comes from.
        if !has_field_of_input && fewest[0].is_row() {
            let given = values_by_field(&Vec::from_iter(input));
            let mut columns = stable.iter().filter_map(|name| values_of_runs[0].get(name));
            has_field_of_input =
                columns.any(|values| values.len() > 1 && given.values().any(|own| own == values));
        }
        Some(Agreement {
            stable_fields,
            varying_fields,
            filled_fields,
            has_field_of_input,
            id: id.cloned(),
            results: fewest.iter().copied().cloned().collect(),
        })
    }

    /// Returns the stable fields of a result.
    pub(super) fn project<'a>(&self, result: &'a Record) -> Projection<'a> {
        // Both lists are sorted. A row may have hundreds of fields, and each comparison comes here.
        let mut stable = self.stable_fields.iter().peekable();
        let mut projection = Vec::with_capacity(self.stable_fields.len());
        for field in result.fields().iter() {
            while let Some(order) = stable.peek().map(|name| name.as_str().cmp(field.name))
                && order.is_le()
            {
                stable.next();
                if order.is_eq() {
                    projection.push(field);
                    break;
                }
            }
        }
        projection
    }

    /// Returns a field that has had some value in every result, and has none in this one.
    pub(super) fn empty_field_of(&self, result: &Record) -> Option<&str> {
        self.filled_fields.iter().find(|name| !has_value(result, name)).map(String::as_str)
    }

    pub(super) fn is_stable(&self, field: &str) -> bool {
        self.stable_fields.contains(field)
    }

    /// Whether no two results are the same in their stable fields.
    fn has_distinct_results(&self) -> bool {
        let mut seen = BTreeSet::new();
        self.results.iter().all(|result| seen.insert(self.project(result)))
    }

    fn has_as_many_results_as(&self, runs: &[Vec<&Record>]) -> bool {
        runs.iter().all(|run| run.len() == self.results.len())
    }

    /// Whether the other agreement compares all fields that this one does.
    fn is_implied_by(&self, other: Option<&Agreement>) -> bool {
        other.is_some_and(|other| self.stable_fields.is_subset(&other.stable_fields))
    }

    /// Whether more is stable than topics, keys and ids.
    fn has_values(&self) -> bool {
        self.results.iter().any(|result| {
            let id = self.id.as_ref().and_then(|rule| rule.id_of(result));
            let identity = [result.key(), result.topic(), id];
            self.project(result).iter().any(|field| !identity.contains(&Some(field.value)))
        })
    }
}

/// Returns the last result of each id, or without an `id` that of each key.
fn last_of_each<'a>(run: &[&'a Record], id: Option<&IdRule>) -> Vec<&'a Record> {
    let mut last = BTreeMap::new();
    for &result in run {
        let name = match id {
            Some(rule) => rule.id_of(result),
            None => result.key(),
        };
        if let Some(name) = name {
            last.insert(name, result);
        }
    }
    last.into_values().collect()
}

fn values_by_field<'a>(run: &[&'a Record]) -> BTreeMap<&'a str, BTreeSet<&'a str>> {
    let mut values = BTreeMap::<_, BTreeSet<_>>::new();
    for field in run.iter().flat_map(|result| result.fields().iter()) {
        values.entry(field.name).or_default().insert(field.value);
    }
    values
}

fn has_value(result: &Record, name: &str) -> bool {
    result.field(name).is_some_and(|value| !["", "null"].contains(&value))
}

fn has_field(records: &[Record], name: &str) -> bool {
    records.iter().any(|record| record.field(name).is_some())
}

/// Whether the runs have the same combinations of values in these fields.
fn agree_together(runs: &[Vec<&Record>], names: &[&str]) -> bool {
    let mut wanted = BTreeSet::new();
    wanted.extend(names.iter().copied());
    let mut combinations_of_runs = Vec::new();
    for run in runs {
        let mut combinations = BTreeSet::<Projection<'_>>::new();
        for result in run {
            let fields = result.fields().iter().filter(|field| wanted.contains(field.name));
            combinations.insert(fields.collect());
        }
        combinations_of_runs.push(combinations);
    }
    combinations_of_runs.windows(2).all(|pair| pair[0] == pair[1])
}

/// Chooses among fields that agree one by one, but not together. A serial number has the same
/// values in each run, but not beside the same ids. The id and the fields that the input has are
/// tried first, so that the id stays and the serial number goes.
fn largest_agreeing_part<'a>(
    runs: &[Vec<&Record>],
    candidates: Vec<&'a str>,
    input: &[Record],
    id: Option<&IdRule>,
) -> Vec<&'a str> {
    let is_id = |name: &str| id.is_some_and(|rule| rule.is_field_of_results(name));
    let (mut of_input, others): (Vec<&str>, Vec<&str>) =
        candidates.into_iter().partition(|name| is_id(name) || has_field(input, name));
    of_input.sort_by_key(|name| !is_id(name));
    let mut agreeing = Vec::new();
    for name in of_input.into_iter().chain(others).take(MOST_FIELDS) {
        agreeing.push(name);
        if !agree_together(runs, &agreeing) {
            agreeing.pop();
        }
    }
    agreeing
}
