//! What the undisturbed runs agree on.

use std::collections::{BTreeMap, BTreeSet};

use super::record::{IdRule, Record};

/// With more fields than these, the search for those that vary only together would take too long.
const MOST_FIELDS: usize = 200;

/// The fields of a result that count, with their names.
pub(super) type Projection<'a> = Vec<(&'a str, &'a str)>;

#[derive(Clone, Debug)]
pub struct Baseline {
    /// Of all results, unless their number depends on timing.
    pub(super) all: Option<Agreement>,
    /// Of the last result of each id or key, if that has further fields, as with an aggregation or a join.
    pub(super) last: Option<Agreement>,
}

/// Some results of the undisturbed runs, and the fields in which they agree.
#[derive(Clone, Debug)]
pub(super) struct Agreement {
    stable: BTreeSet<String>,
    /// The others, such as times and random ids.
    varying: BTreeSet<String>,
    /// Whether a stable field is one of the input, which tells a result from a mere total.
    pub names_input: bool,
    /// What results are grouped by, before their keys.
    pub id: Option<IdRule>,
    /// Those of the run with the fewest.
    pub results: Vec<Record>,
}

impl Baseline {
    /// `None` if the runs differ too much. `ignored` fields count as varying.
    pub fn learn(
        runs: &[&[Record]],
        input: &[Record],
        id: Option<&IdRule>,
        ignored: &[String],
    ) -> Option<Baseline> {
        let counts_results = |it: &Agreement| {
            let distinct = BTreeSet::from_iter(it.results.iter().map(|one| it.project(one)));
            distinct.len() == it.results.len()
                || runs.iter().all(|run| run.len() == it.results.len())
        };
        let every = Vec::from_iter(runs.iter().map(|run| Vec::from_iter(*run)));
        let all = Agreement::of(&every, input, id, ignored).filter(counts_results);
        let has_several =
            |id: &&IdRule| runs.iter().any(|run| last_of_each(run, Some(id)).len() < run.len());
        let id = id.filter(has_several);
        let last = Vec::from_iter(runs.iter().map(|run| last_of_each(run, id)));
        let says_more =
            |last: &Agreement| all.as_ref().is_none_or(|all| !last.stable.is_subset(&all.stable));
        let last =
            Agreement::of(&last, input, id, ignored).filter(|it| it.has_values() && says_more(it));
        // A cache may pass on one result for each key in one run, and many in another one.
        let all = all
            .filter(|all| last.is_none() || runs.iter().all(|run| run.len() == all.results.len()));
        (all.is_some() || last.is_some()).then_some(Baseline { all, last })
    }

    fn agreements(&self) -> impl Iterator<Item = &Agreement> {
        self.all.iter().chain(&self.last)
    }

    /// The fields that are never compared.
    pub(super) fn varying(&self) -> Vec<String> {
        let varying = self.agreements().take(1).flat_map(|it| &it.varying);
        varying
            .filter(|name| self.agreements().all(|it| !it.stable.contains(*name)))
            .cloned()
            .collect()
    }

    /// What a user should know about the comparison.
    pub fn limit(&self) -> Option<&'static str> {
        match &self.all {
            None => Some(
                "only the last result of each key is compared, because the others differ between undisturbed runs",
            ),
            Some(all)
                if !all.varying.is_empty() && !self.agreements().any(Agreement::has_values) =>
            {
                Some(
                    "no value is compared but ids and keys, because all others differ between undisturbed runs",
                )
            }
            Some(_) => None,
        }
    }
}

impl Agreement {
    fn of(
        runs: &[Vec<&Record>],
        input: &[Record],
        id: Option<&IdRule>,
        ignored: &[String],
    ) -> Option<Agreement> {
        let values = Vec::from_iter(runs.iter().map(|run| values_by_field(run)));
        let names = BTreeSet::from_iter(values.iter().flat_map(|it| it.keys().copied()));
        let has_same_values =
            |name: &&str| values.iter().all(|it| it.get(name) == values[0].get(name));
        let mut candidates = Vec::from_iter(names.iter().copied().filter(has_same_values));
        candidates.retain(|name| {
            !ignored.iter().any(|it| {
                name.strip_prefix(it).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
            })
        });
        let is_of_input = |name: &str| input.iter().any(|it| it.field(name).is_some());
        if !agree(runs, &candidates) {
            // A serial number has the same values in each run, but not beside the same ids. What the input has comes first.
            candidates.sort_by_key(|name| !is_of_input(name));
            let mut together = Vec::new();
            for name in candidates.into_iter().take(MOST_FIELDS) {
                together.push(name);
                together.truncate(together.len() - usize::from(!agree(runs, &together)));
            }
            candidates = together;
        }
        let stable = BTreeSet::from_iter(candidates.into_iter().map(str::to_owned));
        let varying =
            names.into_iter().filter(|it| !stable.contains(*it)).map(str::to_owned).collect();
        let fewest = runs.iter().min_by_key(|run| run.len()).filter(|run| !run.is_empty())?;
        let results = fewest.iter().copied().cloned().collect();
        let names_input = stable.iter().any(|name| name.starts_with('/') && is_of_input(name));
        Some(Agreement { stable, varying, names_input, id: id.cloned(), results })
    }

    /// Whether more than ids and keys is stable.
    fn has_values(&self) -> bool {
        self.results.iter().any(|one| {
            let names = [one.key(), one.field("topic"), self.id.as_ref().and_then(|id| id.of(one))];
            self.project(one).into_iter().any(|(_, value)| !names.contains(&Some(value)))
        })
    }

    pub(super) fn project<'a>(&self, record: &'a Record) -> Projection<'a> {
        record.fields.iter().filter(|(name, _)| self.stable.contains(*name)).collect()
    }
}

fn last_of_each<'a>(run: &'a [Record], id: Option<&IdRule>) -> Vec<&'a Record> {
    let keyed = run
        .iter()
        .filter_map(|it| Some(((it.field("topic"), id.map_or(it.key(), |id| id.of(it))?), it)));
    BTreeMap::from_iter(keyed).into_values().collect()
}

fn values_by_field<'a>(run: &[&'a Record]) -> BTreeMap<&'a str, BTreeSet<&'a str>> {
    let mut values = BTreeMap::<_, BTreeSet<_>>::new();
    for (name, value) in run.iter().flat_map(|record| record.fields.iter()) {
        values.entry(name).or_default().insert(value);
    }
    values
}

/// Whether the runs have the same combinations of these fields.
fn agree(runs: &[Vec<&Record>], names: &[&str]) -> bool {
    let names = BTreeSet::from_iter(names.iter().copied());
    let combinations = Vec::from_iter(runs.iter().map(|run| {
        let fields = run.iter().map(|it| it.fields.iter().filter(|(name, _)| names.contains(name)));
        BTreeSet::from_iter(fields.map(Vec::from_iter))
    }));
    combinations.iter().all(|it| *it == combinations[0])
}
