//! Two kinds of fields of the results have rules of their own, which the undisturbed runs reveal.
//!
//! * A *copied* field has the value of its input's field with the same name. It must keep that in
//!   every scenario, also in those that have no baseline.
//! * A *numbered* field counts the results, as an invoice number does. A fault may leave gaps in it,
//!   but no number may go to two ids.

use std::collections::{BTreeMap, BTreeSet};

use kraft_model::collect::CollectByInsert;

use super::baseline::Ignored;
use super::fields::last_name;
use super::id::IdRule;
use super::record::{Record, TOPIC, by_source};
use super::run::Run;

/// Fewer values are consecutive too easily.
const FEWEST_NUMBERS: usize = 3;

#[derive(Clone, Debug, Default)]
pub(super) struct FieldRoles {
    copied: Vec<Copied>,
    numbered: Vec<Numbered>,
}

#[derive(Clone, Debug)]
struct Copied {
    source: String,
    name: String,
    name_in_input: String,
}

#[derive(Clone, Debug)]
struct Numbered {
    source: String,
    name: String,
    /// Whether each result has had the number after that of the one before it.
    counts_up: bool,
}

/// A result that breaks the rule of one of its fields.
pub(super) struct Breach<'a> {
    pub result: &'a Record,
    /// It continues a sentence about the result, after "whose".
    pub why: String,
}

/// The results of one run in one source that have an id of its input.
struct Traced<'a> {
    results: Vec<(&'a str, &'a Record)>,
    input_by_id: BTreeMap<&'a str, Vec<&'a Record>>,
}

impl FieldRoles {
    pub(super) fn learn(runs: &[&Run], rule: &IdRule, ignored: &[Ignored]) -> FieldRoles {
        let mut roles = FieldRoles::default();
        for source in by_source(&runs[0].output).into_keys() {
            let traced = Vec::from_iter(runs.iter().map(|run| Traced::of(run, source, rule)));
            let Some(&(id, first)) = traced[0].results.first() else { continue };
            let mut origins = BTreeMap::<_, Vec<_>>::new();
            for field in traced[0].input_by_id[id][0].fields().iter() {
                origins.entry(last_name(field.name)).or_default().push(field.name);
            }
            for field in first.fields().iter() {
                let name = field.name;
                if name == TOPIC || ignored.iter().any(|ignored| ignored.covers(source, name)) {
                    continue;
                }
                // An id that the application chooses may equal a number of the request by chance.
                if rule.is_in_response() && field.value == id {
                    continue;
                }
                let is_origin = |origin: &&&str| traced.iter().all(|run| run.copies(origin, name));
                let namesake = origins.get(&last_name(name)).into_iter().flatten().find(is_origin);
                let is_numbered = namesake.is_none()
                    && is_numbering(&traced, name)
                    && !origins.values().flatten().any(|origin| is_origin(&origin));
                let (source, name) = (source.to_owned(), name.to_owned());
                if let Some(origin) = namesake {
                    roles.copied.push(Copied { source, name, name_in_input: (*origin).to_owned() });
                } else if is_numbered {
                    let counts_up = traced.iter().all(|run| run.counts_up(&name));
                    roles.numbered.push(Numbered { source, name, counts_up });
                }
            }
        }
        roles
    }

    /// Returns the fields that a gap would shift, so that their values cannot be compared.
    pub(super) fn counters(&self) -> impl Iterator<Item = Ignored> {
        let counters = self.numbered.iter().filter(|field| field.counts_up);
        counters
            .map(|field| Ignored { source: Some(field.source.clone()), name: field.name.clone() })
    }

    /// Returns the results whose copied fields differ from their input.
    pub(super) fn changed_copies<'a>(&self, run: &'a Run, rule: &IdRule) -> Vec<Breach<'a>> {
        let mut breaches = Vec::new();
        for fields in self.copied.chunk_by(|one, next| one.source == next.source) {
            let traced = Traced::of(run, &fields[0].source, rule);
            for &(id, result) in &traced.results {
                let input = &traced.input_by_id[id];
                let why = fields.iter().find_map(|field| field.difference(result, input));
                breaches.extend(why.map(|why| Breach { result, why }));
            }
        }
        breaches
    }

    /// Returns the results that have the number of an earlier result with another id.
    pub(super) fn shared_numbers<'a>(&self, run: &'a Run, rule: &IdRule) -> Vec<Breach<'a>> {
        let mut breaches = Vec::new();
        for Numbered { source, name, .. } in &self.numbered {
            let mut owners = BTreeMap::new();
            for (id, result) in Traced::of(run, source, rule).results {
                let Some(number) = result.field(name) else { continue };
                let owner = *owners.entry(number).or_insert(id);
                if owner != id {
                    let why = format!("{name} is {number}, as that of the id {owner} is");
                    breaches.push(Breach { result, why });
                }
            }
        }
        breaches
    }
}

impl Copied {
    /// A multiple is no difference: a total that has had only one summand looks like a copy, and a
    /// repeat of that summand is for the baseline to judge.
    fn difference(&self, result: &Record, input: &[&Record]) -> Option<String> {
        let actual = result.field(&self.name);
        let number = |value: Option<&str>| value?.parse::<f64>().ok();
        let fits = |wanted: Option<&str>| {
            let factor = number(actual).zip(number(wanted)).map(|(actual, wanted)| actual / wanted);
            actual == wanted
                || factor
                    .is_some_and(|factor| factor > 1.5 && (factor - factor.round()).abs() < 1e-9)
        };
        if input.iter().any(|record| fits(record.field(&self.name_in_input))) {
            return None;
        }
        let wanted = input[0].field(&self.name_in_input).unwrap_or("missing");
        Some(format!("{} is {} instead of {wanted}", self.name, actual.unwrap_or("missing")))
    }
}

impl<'a> Traced<'a> {
    fn of(run: &'a Run, source: &str, rule: &IdRule) -> Traced<'a> {
        let mut input_by_id = BTreeMap::<_, Vec<_>>::new();
        for record in &run.input {
            if let Some(id) = rule.id_of(record) {
                input_by_id.entry(id).or_default().push(record);
            }
        }
        let of_source = run.output.iter().filter(|result| result.source() == source);
        let with_ids = of_source.filter_map(|result| Some((rule.id_of(result)?, result)));
        let results = with_ids.filter(|(id, _)| input_by_id.contains_key(id)).collect();
        Traced { results, input_by_id }
    }

    /// Whether each result has in the field `name` what its input has in the field `origin`.
    fn copies(&self, origin: &str, name: &str) -> bool {
        self.results.iter().all(|(id, result)| {
            self.input_by_id[id].iter().any(|record| record.field(origin) == result.field(name))
        })
    }

    /// Returns the id of each value of a field, unless a result lacks it or two ids share one.
    fn ids_by_value(&self, name: &str) -> Option<BTreeMap<&'a str, &'a str>> {
        let mut ids = BTreeMap::new();
        for &(id, result) in &self.results {
            if *ids.entry(result.field(name)?).or_insert(id) != id {
                return None;
            }
        }
        Some(ids)
    }

    fn counts_up(&self, name: &str) -> bool {
        let number = |result: &Record| result.field(name)?.parse::<u64>().ok();
        self.results.windows(2).all(|pair| {
            let step =
                number(pair[1].1).zip(number(pair[0].1)).map(|(next, one)| next.checked_sub(one));
            matches!(step, Some(Some(0 | 1)))
        })
    }
}

/// Whether a field has consecutive numbers, or the same values in each run but for other ids, as
/// `INV-0017` has.
fn is_numbering(runs: &[Traced<'_>], name: &str) -> bool {
    let Some(all) = runs.iter().map(|run| run.ids_by_value(name)).collect::<Option<Vec<_>>>()
    else {
        return false;
    };
    let is_consecutive = |ids: &BTreeMap<&str, &str>| {
        let numbers = ids
            .keys()
            .filter_map(|value| value.parse::<u64>().ok())
            .collect_by_insert::<BTreeSet<_>>();
        let span = numbers.last().zip(numbers.first()).map(|(last, first)| last - first);
        numbers.len() == ids.len() && span == Some(ids.len() as u64 - 1)
    };
    let is_dealt_anew =
        all.iter().all(|ids| ids.keys().eq(all[0].keys())) && all.iter().any(|ids| *ids != all[0]);
    all.iter().all(|ids| ids.len() >= FEWEST_NUMBERS)
        && (is_dealt_anew || all.iter().all(is_consecutive))
}
