//! The baseline is what the undisturbed runs agree on, and so what each scenario must reproduce.
//!
//! kraft does not know what the application computes. It runs it twice without faults, and calls a
//! field *stable* if both runs have the same values in it. Only stable fields are compared later.
//! The others, such as timestamps and random ids, vary by themselves.

use std::collections::{BTreeMap, BTreeSet};

use super::fields::Field;
use super::id::IdRule;
use super::record::Record;

/// With more fields than these, the search for those that agree together would take too long.
const MOST_FIELDS: usize = 200;

/// The stable fields of one result.
pub(super) type Projection<'a> = Vec<Field<'a>>;

/// It has at least one of its two agreements.
#[derive(Clone, Debug)]
pub(super) struct Baseline {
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
    /// Whether the input has one of the stable fields, too. Then a result stands for a record of
    /// the input, and is not a mere total.
    pub has_field_of_input: bool,
    /// Results are grouped by this id if they have it, and else by their keys.
    pub id: Option<IdRule>,
    /// The results of the run that has the fewest.
    pub results: Vec<Record>,
}

impl Baseline {
    /// Learns from the results of each undisturbed run. Returns `None` if they differ too much.
    /// The `ignored` fields count as varying.
    pub(super) fn learn(
        runs: &[&[Record]],
        input: &[Record],
        id: Option<&IdRule>,
        ignored: &[String],
    ) -> Option<Baseline> {
        let all_results: Vec<Vec<&Record>> = runs.iter().map(|run| run.iter().collect()).collect();
        let mut of_all = Agreement::of(&all_results, input, id, ignored);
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
        Some(Baseline { of_all, of_last })
    }

    pub(super) fn agreements(&self) -> impl Iterator<Item = &Agreement> {
        self.of_all.iter().chain(&self.of_last)
    }

    /// Returns the names of the fields that are never compared.
    pub(super) fn varying_fields(&self) -> Vec<String> {
        let Some(first) = self.agreements().next() else { return Vec::new() };
        let is_compared =
            |name: &str| self.agreements().any(|agreement| agreement.stable_fields.contains(name));
        first.varying_fields.iter().filter(|name| !is_compared(name)).cloned().collect()
    }

    /// Returns a note for the user if the comparison is weaker than they may think.
    pub(super) fn weakness(&self) -> Option<&'static str> {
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
        ignored: &[String],
    ) -> Option<Agreement> {
        let fewest = runs.iter().min_by_key(|run| run.len())?;
        if fewest.is_empty() {
            return None;
        }
        let values_of_runs: Vec<_> = runs.iter().map(|run| values_by_field(run)).collect();
        let mut names = BTreeSet::new();
        for values in &values_of_runs {
            names.extend(values.keys().copied());
        }
        let mut stable = Vec::new();
        for &name in &names {
            let first = values_of_runs[0].get(name);
            let has_same_values = values_of_runs.iter().all(|values| values.get(name) == first);
            if has_same_values && !is_ignored(name, ignored) {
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
        // Only the fields of JSON have names that say something. Any text has a "column 1".
        let has_field_of_input =
            stable.iter().any(|name| name.starts_with('/') && has_field(input, name));
        Some(Agreement {
            stable_fields,
            varying_fields,
            has_field_of_input,
            id: id.cloned(),
            results: fewest.iter().copied().cloned().collect(),
        })
    }

    /// Returns the stable fields of a result.
    pub(super) fn project<'a>(&self, result: &'a Record) -> Projection<'a> {
        result.fields().iter().filter(|field| self.stable_fields.contains(field.name)).collect()
    }

    /// Whether no two results are the same in their stable fields.
    fn has_distinct_results(&self) -> bool {
        let mut seen = BTreeSet::new();
        self.results.iter().all(|result| seen.insert(self.project(result)))
    }

    fn has_as_many_results_as(&self, runs: &[&[Record]]) -> bool {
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

/// Returns the names of the fields, apart from the id, that number the results consecutively.
pub(super) fn serial_fields(results: &[Record], id: &IdRule) -> Vec<String> {
    let Some(first) = results.first() else { return Vec::new() };
    let is_id = |field: &Field<'_>| id.id_of(first).is_some_and(|id| std::ptr::eq(id, field.value));
    let is_serial = |field: &Field<'_>| {
        let mut numbers = BTreeSet::<u64>::new();
        numbers.extend(
            results.iter().map_while(|result| result.field(field.name)?.parse::<u64>().ok()),
        );
        let span = numbers.last().zip(numbers.first()).map(|(last, first)| last - first);
        results.len() > 1
            && numbers.len() == results.len()
            && span == Some(results.len() as u64 - 1)
    };
    let serial = first.fields().iter().filter(|field| !is_id(field) && is_serial(field));
    serial.map(|field| field.name.to_owned()).collect()
}

/// Returns the last result of each id in each topic, or without an `id` that of each key.
fn last_of_each<'a>(run: &'a [Record], id: Option<&IdRule>) -> Vec<&'a Record> {
    let mut last = BTreeMap::new();
    for result in run {
        let name = match id {
            Some(rule) => rule.id_of(result),
            None => result.key(),
        };
        if let Some(name) = name {
            last.insert((result.topic(), name), result);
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

/// Whether `--ignore` names this field, or one that contains it.
fn is_ignored(name: &str, ignored: &[String]) -> bool {
    let mut rests = ignored.iter().filter_map(|outer| name.strip_prefix(outer));
    rests.any(|rest| rest.is_empty() || rest.starts_with('/'))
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
