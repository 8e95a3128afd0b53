//! `--init` watches one run, of which it takes all that is written for results. This module finds
//! in that run where the results are, and which field of the input they have.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use kraft_model::collect::CollectByInsert;

use super::criteria::{Criteria, Output};
use super::fields::{IdRank, last_name};
use super::id::IdRule;
use super::ledger::Ledger;
use super::record::{KEY, RESPONSE, Record, TOPIC, by_source, table_of_source};
use super::run::Run;
use super::statement::Statement;

/// What one run has shown of the results.
#[derive(Clone, Debug, Default)]
pub struct Observation {
    /// The number of records that the application has got.
    pub records: usize,
    pub sinks: Vec<Sink>,
    /// The values of `--id` that fit best. There are several if nothing tells them apart.
    pub ids: Vec<String>,
    /// So many records have a result with each of these ids.
    pub records_with_result: usize,
}

/// A topic, a table or a stub that has got results.
#[derive(Clone, Debug)]
pub struct Sink {
    pub kind: SinkKind,
    pub name: String,
    pub results: usize,
    /// The names of the fields of its first result. Their values may be secret.
    pub fields: Vec<String>,
    pub has_id: bool,
    /// The strictest statement that fits, with the first of the ids.
    pub statement: Statement,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SinkKind {
    Topic,
    /// The application reads this topic, too, so its records are on their way to a result.
    InnerTopic,
    Table,
    Stub,
    /// These are the lines of `--output-command`.
    Lines,
}

/// A field of the input whose values are in a field of the results.
struct Candidate<'a> {
    in_input: &'a str,
    in_result: &'a str,
    ids: BTreeSet<&'a str>,
    /// The number of records that have one of these ids.
    records: usize,
    rank: IdRank,
}

impl Observation {
    pub(crate) fn of(run: &Run, stubs: &[String]) -> Observation {
        let profile = run.activity.profile();
        let kind_of = |source: &str| match table_of_source(source) {
            Some(_) => SinkKind::Table,
            None if source.is_empty() => SinkKind::Lines,
            None if stubs.iter().any(|stub| stub == source) => SinkKind::Stub,
            None if profile.final_topics().any(|topic| topic == source) => SinkKind::Topic,
            None => SinkKind::InnerTopic,
        };
        let sources = by_source(&run.output);
        let mut results = Vec::from_iter(&run.output);
        results.retain(|result| kind_of(result.source()) != SinkKind::InnerTopic);
        let best = best_candidates(&run.input, &results);

        let mut id = best.first().and_then(|candidate| candidate.rule().parse::<IdRule>().ok());
        id.iter_mut().for_each(|rule| rule.learn_columns(&[run]));
        let output = Output { stubs: stubs.to_vec(), ..Output::default() };
        let Ledger(places) = Ledger::learn(&Criteria { id, output, ..Criteria::default() }, &[run]);

        let has_id = |result: &&Record| {
            let is_id = |value| best.iter().any(|candidate| candidate.ids.contains(value));
            result.fields().iter().any(|field| is_id(field.value))
        };
        let sink = |(source, results): (&str, Vec<&Record>)| Sink {
            kind: kind_of(source),
            name: table_of_source(source).unwrap_or(source).to_owned(),
            results: results.len(),
            fields: values_by_field(results.iter().copied().take(1))
                .into_keys()
                .map(str::to_owned)
                .collect(),
            has_id: results.iter().any(has_id),
            statement: Statement {
                place: places[source].name.clone(),
                expected: places[source].expected,
            },
        };
        Observation {
            records: run.input.len(),
            sinks: sources.into_iter().map(sink).collect(),
            ids: best.iter().map(Candidate::rule).collect(),
            records_with_result: best.first().map_or(0, |candidate| candidate.records),
        }
    }

    pub fn has_id_for_each_record(&self) -> bool {
        !self.ids.is_empty() && self.records_with_result == self.records
    }
}

impl Candidate<'_> {
    fn rule(&self) -> String {
        if self.in_input == self.in_result {
            return self.in_input.to_owned();
        }
        format!("{}={}", self.in_input, self.in_result)
    }

    /// Of two candidates with the same values, the one with the lower number is easier to read.
    fn awkwardness(&self) -> (IdRank, bool, bool, usize) {
        let is_renamed = last_name(self.in_input) != last_name(self.in_result);
        (self.rank, is_renamed, !self.in_result.starts_with('/'), self.rule().len())
    }
}

/// Returns the candidates that most records have a result for, and of those the best-named ones.
fn best_candidates<'a>(input: &'a [Record], results: &[&'a Record]) -> Vec<Candidate<'a>> {
    let of_results = values_by_field(results.iter().copied());
    let topic = input.first().map_or("", Record::source);
    let mut candidates = Vec::new();
    for (in_input, values) in values_by_field(input.iter()) {
        // Two topics may have a record each for the same id, such as an order and its payment.
        let has_unique_values = by_source(input).values().all(|records| {
            let mut seen = BTreeSet::new();
            records.iter().all(|record| record.field(in_input).is_some_and(|id| seen.insert(id)))
        });
        let Some(first) = values.first().filter(|_| has_unique_values) else { continue };
        let rank = match in_input.strip_prefix(RESPONSE) {
            Some(name) => IdRank::of(name, first, topic).max(IdRank::OtherId),
            None => IdRank::of(in_input, first, topic),
        };
        for (&in_result, written) in &of_results {
            let ids = values.intersection(written).copied().collect_by_insert::<BTreeSet<&_>>();
            // A total of one amount has that amount's value, and is no id.
            let may_be_total =
                rank == IdRank::Number && last_name(in_input) != last_name(in_result);
            if 10 * ids.len() > values.len() && ids.len() > 1 && !may_be_total {
                let all = input.iter().filter_map(|record| record.field(in_input));
                let records = all.filter(|id| ids.contains(id)).count();
                candidates.push(Candidate { in_input, in_result, ids, records, rank });
            }
        }
    }
    candidates.sort_by_key(|candidate| (Reverse(candidate.records), candidate.awkwardness()));
    let mut best: Vec<Candidate<'_>> = Vec::new();
    for candidate in candidates {
        let is_rival = |known: &Candidate<'_>| {
            (known.records, known.rank) == (candidate.records, candidate.rank)
                && known.ids != candidate.ids
        };
        if best.iter().all(is_rival) {
            best.push(candidate);
        }
    }
    best
}

/// The key of a row only repeats one of its columns.
fn values_by_field<'a>(
    records: impl Iterator<Item = &'a Record>,
) -> BTreeMap<&'a str, BTreeSet<&'a str>> {
    let mut values = BTreeMap::<_, BTreeSet<_>>::new();
    for record in records {
        for field in record.fields().iter() {
            let is_place = ![TOPIC, "value", "method", "path"].contains(&field.name);
            if is_place && !(record.is_row() && field.name == KEY) {
                values.entry(field.name).or_default().insert(field.value);
            }
        }
    }
    values
}
