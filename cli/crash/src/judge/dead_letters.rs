//! A record that has a dead letter is not lost. This module says which records have one.
//!
//! Only evidence about a record excuses it: the letter has its id, or a key that no other record
//! has. And a topic that the application reads itself holds no dead letters, because what it does
//! with a retry is still to be judged.

use std::collections::{BTreeMap, BTreeSet};

use super::fields::last_name;
use super::oracles::Judge;
use super::record::{KEY, Record, described_source};
use super::run::Run;

/// A number with fewer digits may be anything, such as a count of attempts.
const TELLING_DIGITS: usize = 5;

#[derive(Default)]
pub(super) struct DeadLetters<'a> {
    /// The records of the input that have a dead letter.
    pub excused: Vec<&'a Record>,
    /// The topics, stubs and tables that have these letters.
    sources: BTreeSet<&'a str>,
    /// These sources have records that only a fault has caused, and that name no input.
    nameless_sources: BTreeSet<&'a str>,
    /// The application writes to these topics when a call fails, and reads them.
    retry_topics: BTreeSet<&'a str>,
}

/// By value, the fields that tell one record of the input from all others.
struct Clues<'a>(BTreeMap<&'a str, Vec<Clue<'a>>>);

struct Clue<'a> {
    field: &'a str,
    record: &'a Record,
}

/// How surely a field of a letter names a record. Only the surest fields of a letter count, so that
/// its `customer_id` does not excuse the order that has the same number.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Match {
    /// The field has the same pointer, perhaps inside an envelope.
    SamePlace,
    Key,
    /// It has a similar name, or a value that cannot be there by chance.
    Elsewhere,
}

impl Judge {
    pub(super) fn dead_letters<'a>(&'a self, run: &'a Run) -> DeadLetters<'a> {
        let mut found = DeadLetters::default();
        let is_letter = |result: &&Record| self.ledger.has_letters(result.source(), &run.scenario);
        let mut letters = Vec::from_iter(run.output.iter().filter(is_letter));
        for record in run.further_records.iter().filter(|_| !run.scenario.is_undisturbed()) {
            if run.activity.reads(record.source()) {
                found.retry_topics.insert(record.source());
            } else {
                letters.push(record);
            }
        }
        if letters.is_empty() {
            return found;
        }
        let clues = self.clues_in(&run.input);
        for letter in letters {
            let named = clues.records_named_by(letter, self.id_of(letter));
            if named.is_empty() {
                found.nameless_sources.insert(letter.source());
            } else {
                found.sources.insert(letter.source());
            }
            found.excused.extend(named);
        }
        found
    }

    /// With `--id` the clues are ids and keys, and without it any field that is unique.
    fn clues_in<'a>(&'a self, input: &'a [Record]) -> Clues<'a> {
        let rule = self.criteria.id.as_ref();
        let mut owners = BTreeMap::<_, Vec<&Record>>::new();
        let mut clues = BTreeMap::<_, Vec<Clue<'_>>>::new();
        for record in input {
            if let Some(rule) = rule
                && let Some(id) = rule.id_of(record)
            {
                clues.entry(id).or_default().push(Clue { field: rule.field_of_input(), record });
            }
            for field in record.fields().iter() {
                if field.name == KEY || rule.is_none() && field.name.starts_with('/') {
                    owners.entry(field).or_default().push(record);
                }
            }
        }
        for (field, records) in owners {
            if let [record] = records[..] {
                clues.entry(field.value).or_default().push(Clue { field: field.name, record });
            }
        }
        Clues(clues)
    }
}

impl<'a> Clues<'a> {
    /// `id` is what the letter has in the place of `--id`.
    fn records_named_by(&self, letter: &Record, id: Option<&str>) -> Vec<&'a Record> {
        let mut matches = Vec::new();
        for (name, value) in letter.unwrapped_fields() {
            for clue in self.0.get(value.as_str()).into_iter().flatten() {
                let is_telling = value.parse::<f64>().is_err() || value.len() >= TELLING_DIGITS;
                let how = if name == KEY {
                    Match::Key
                } else if name.ends_with(clue.field) || id == Some(&value) {
                    Match::SamePlace
                } else if is_telling || last_name(&name).ends_with(&last_name(clue.field)) {
                    Match::Elsewhere
                } else {
                    continue;
                };
                matches.push((how, clue.record));
            }
        }
        let surest = matches.iter().map(|(how, _)| *how).min();
        matches.retain(|(how, _)| Some(*how) == surest);
        matches.into_iter().map(|(_, record)| record).collect()
    }
}

impl DeadLetters<'_> {
    /// Returns a phrase for each thing that the dead letters of a run leave unjudged.
    pub(super) fn untested(&self, run: &Run) -> Vec<String> {
        let last_record = run.input.last().map(|record| &record.position);
        let mut untested = Vec::new();
        for source in self.sources.iter().copied().map(described_source) {
            untested.push(format!("what becomes of the dead letters in {source}"));
        }
        if self.excused.iter().any(|record| Some(&record.position) == last_record) {
            let what = "whether it recovers: even the last record has only a dead letter";
            untested.push(what.to_owned());
        }
        untested
    }

    /// Returns a sentence for each source whose records excuse nothing, for a run with a loss.
    pub(super) fn refusals(&self) -> Vec<String> {
        let mut notes = Vec::new();
        for topic in &self.retry_topics {
            notes.push(format!("the records in '{topic}' do not count as dead letters, because the application reads that topic. If it is a dead-letter queue, add --output-topic {topic}"));
        }
        for source in self.nameless_sources.iter().copied().map(described_source) {
            notes.push(format!("records in {source} do not count as dead letters, because they have neither the id nor the unique key of an input record"));
        }
        notes
    }
}
