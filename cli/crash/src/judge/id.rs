//! `--id` says what a record of the input and its result have in common, and where each has it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::str::FromStr;

use kraft_model::collect::CollectByInsert;

use super::record::{FIRST_COLUMN, KEY, RESPONSE, Record, Side, by_source, table_of_source};
use super::run::Run;

/// The value of `--id`: one place for both sides, such as `/id`, or two, such as `/id=/order/id`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct IdRule {
    in_input: Place,
    in_result: Place,
    /// By source, the field in which the rows of a table have the id, if they have it.
    columns: BTreeMap<String, Option<String>>,
}

/// The name of a field of a [`Record`].
#[derive(Clone, PartialEq, Eq, Debug)]
struct Place(String);

impl Place {
    fn parse(text: &str, side: Side) -> Option<Place> {
        let is_in_value = |name: &str| {
            let column = name.strip_prefix("column ");
            name.starts_with('/') || column.is_some_and(|number| number.parse::<u16>().is_ok())
        };
        let is_valid = match text.strip_prefix(RESPONSE) {
            Some(name) => side == Side::Input && is_in_value(name),
            None => text == KEY || text.starts_with("header ") || is_in_value(text),
        };
        is_valid.then(|| Place(text.to_owned()))
    }

    /// The id of a line that is not JSON is its first column, unless another one is named.
    fn value_in<'a>(&self, record: &'a Record) -> Option<&'a str> {
        let Place(name) = self;
        if name == KEY {
            return record.key();
        }
        match record.field(name) {
            None if record.is_line() && !name.starts_with("column ") => record.field(FIRST_COLUMN),
            value => value,
        }
    }
}

impl IdRule {
    /// Returns the id of a record. The number 7 and the string "7" are the same id.
    pub(crate) fn id_of<'a>(&self, record: &'a Record) -> Option<&'a str> {
        match record.side() {
            Side::Input => self.in_input.value_in(record),
            Side::Result if self.columns.contains_key(record.source()) => {
                self.id_of_usual_result(record)
            }
            // A dead letter is a result that has the form of the input.
            Side::Result => self.id_of_usual_result(record).or(self.in_input.value_in(record)),
        }
    }

    pub(super) fn id_of_usual_result<'a>(&self, result: &'a Record) -> Option<&'a str> {
        match self.columns.get(result.source()) {
            Some(column) => result.field(column.as_ref()?),
            None => self.in_result.value_in(result),
        }
    }

    pub(crate) fn field_of_input(&self) -> &str {
        &self.in_input.0
    }

    /// Learns for each table which column has the id: `id` in one may be `order_id` in the next,
    /// whose own `id` is a serial number.
    pub(super) fn learn_columns(&mut self, undisturbed: &[&Run]) {
        let ids = |run: &'_ Run| -> BTreeSet<String> {
            run.input.iter().filter_map(|record| self.id_of(record)).map(str::to_owned).collect()
        };
        let runs = Vec::from_iter(undisturbed.iter().map(|run| (by_source(&run.output), ids(run))));
        let mut columns = BTreeMap::new();
        for (&source, rows) in
            runs[0].0.iter().filter(|(source, _)| table_of_source(source).is_some())
        {
            // The named column may have other values, too. Any other one must have only ids.
            let has_ids = |name: &&str| {
                runs.iter().all(|(sources, ids)| {
                    let rows = sources.get(source).map_or(&[][..], Vec::as_slice);
                    let values = rows
                        .iter()
                        .filter_map(|row| row.field(name))
                        .collect_by_insert::<BTreeSet<&_>>();
                    let known = values.iter().filter(|value| ids.contains(**value)).count();
                    if *name == self.in_result.0 {
                        2 * known > values.len()
                    } else {
                        known == values.len() && 2 * known > ids.len()
                    }
                })
            };
            let others = rows[0].fields().iter().map(|field| field.name);
            let column = [self.in_result.0.as_str()].into_iter().chain(others).find(has_ids);
            columns.insert(source.to_owned(), column.map(str::to_owned));
        }
        self.columns = columns;
    }

    /// Whether a request gets its id only from its response.
    pub(crate) fn is_in_response(&self) -> bool {
        self.in_input.0.starts_with(RESPONSE)
    }

    /// Whether results have their id in the field with this name.
    pub(super) fn is_field_of_results(&self, name: &str) -> bool {
        self.in_result.0 == name || self.columns.values().flatten().any(|column| column == name)
    }
}

impl FromStr for IdRule {
    type Err = String;

    fn from_str(text: &str) -> Result<IdRule, String> {
        let rule = |(input, result): (&str, &str)| {
            let in_input = Place::parse(input, Side::Input)?;
            let in_result = Place::parse(result, Side::Result)?;
            Some(IdRule { in_input, in_result, columns: BTreeMap::new() })
        };
        if text.split_once('=').is_some_and(|(_, result)| result.starts_with(RESPONSE)) {
            return Err("a response belongs to the input, on the left: response:/id=/id".to_owned());
        }
        // The name of a field may contain '=', too.
        text.split_once('=').and_then(rule).or_else(|| rule((text, text))).ok_or_else(|| {
            "it is 'key', a JSON pointer such as /order/number, 'header NAME' or 'column N'. \
             INPUT=RESULT names two places, such as /id=/order/id or response:/id=key"
                .to_owned()
        })
    }
}

impl fmt::Display for IdRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let IdRule { in_input: Place(input), in_result: Place(result), .. } = self;
        if input == result { f.write_str(input) } else { write!(f, "{input}={result}") }
    }
}
