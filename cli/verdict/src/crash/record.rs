//! A record of the input or a result, as named fields.

use std::collections::BTreeMap;
use std::fmt::{self, Write};
use std::str::FromStr;

use serde_json::Value;

use super::fields::Fields;

const KEY: &str = "key";
const FIRST_COLUMN: &str = "column 1";
/// The characters of a record that a finding shows.
const SHOWN: usize = 160;

/// A topic and an index.
pub type Partition = (String, i32);

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Record {
    /// With its offset. `None` for a line of `--output-command`.
    pub place: Option<(Partition, i64)>,
    text: String,
    /// `topic`, `key` and `header NAME`. The parts of JSON have their pointers, those of other text are `column N`, and
    /// bytes are one `value`.
    pub(super) fields: Fields,
}

/// `--id`: what an input and its result have in common.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum IdRule {
    Key,
    Pointer(String),
}

impl Record {
    pub fn of_topic<'a>(
        place: (Partition, i64),
        key: Option<&[u8]>,
        value: Option<&[u8]>,
        headers: impl Iterator<Item = (&'a [u8], Option<&'a [u8]>)>,
    ) -> Record {
        let (text, mut fields) = match value.map(str::from_utf8) {
            Some(Ok(text)) => (text.to_owned(), fields_of(text)),
            _ => (readable(value), [("value".to_owned(), readable(value))].into()),
        };
        let headers =
            headers.map(|(name, it)| (format!("header {}", readable(Some(name))), readable(it)));
        fields.extend(headers);
        fields.extend(key.map(|_| (KEY.to_owned(), readable(key))));
        fields.insert("topic".to_owned(), place.0.0.clone());
        Record { place: Some(place), text, fields: Fields::of(&fields) }
    }

    pub fn of_line(text: &str) -> Record {
        Record { place: None, text: text.to_owned(), fields: Fields::of(&fields_of(text)) }
    }

    /// That of a line is its first column, or its field "key".
    pub(super) fn key(&self) -> Option<&str> {
        match self.place {
            Some(_) => self.field(KEY),
            None => self.field(FIRST_COLUMN).or_else(|| self.field("/key")),
        }
    }

    pub(super) fn field(&self, name: &str) -> Option<&str> {
        self.fields.get(name)
    }
}

impl fmt::Display for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let key = self.field(KEY).map(|key| format!("{key}: ")).unwrap_or_default();
        let mut all = key.chars().chain(self.text.chars());
        let shown = String::from_iter(all.by_ref().take(SHOWN));
        write!(f, "{shown}{}", if all.next().is_some() { "..." } else { "" })
    }
}

fn readable(bytes: Option<&[u8]>) -> String {
    let Some(bytes) = bytes else { return "null".to_owned() };
    str::from_utf8(bytes).map(str::to_owned).unwrap_or_else(|_| {
        bytes.iter().fold("0x".to_owned(), |mut text, byte| {
            // Writing to a String cannot fail.
            let _ = write!(text, "{byte:02x}");
            text
        })
    })
}

fn fields_of(text: &str) -> BTreeMap<String, String> {
    let mut fields = BTreeMap::new();
    match serde_json::from_str(text) {
        Ok(json @ (Value::Object(_) | Value::Array(_))) => {
            flatten(String::new(), json, &mut fields)
        }
        _ => {
            // The rows of databases have spaces in their times.
            let is_table = text.contains(['|', '\t']);
            let columns = text
                .split(|it: char| {
                    if is_table {
                        "|\t".contains(it)
                    } else {
                        it.is_whitespace() || ",;".contains(it)
                    }
                })
                .map(str::trim);
            let columns = columns.filter(|it| !it.is_empty()).zip(1..);
            fields.extend(
                columns.map(|(it, number)| {
                    (format!("column {number}"), it.trim_matches('"').to_owned())
                }),
            );
        }
    }
    fields
}

fn flatten(pointer: String, json: Value, fields: &mut BTreeMap<String, String>) {
    match json {
        Value::Object(all) if !all.is_empty() => all.into_iter().for_each(|(name, it)| {
            flatten(
                format!("{pointer}/{}", name.replace('~', "~0").replace('/', "~1")),
                it,
                fields,
            );
        }),
        Value::Array(all) if !all.is_empty() => {
            let all = all.into_iter().enumerate();
            all.for_each(|(index, it)| flatten(format!("{pointer}/{index}"), it, fields));
        }
        Value::String(text) => _ = fields.insert(pointer, text),
        other => _ = fields.insert(pointer, other.to_string()),
    }
}

impl IdRule {
    /// The number 7 and the string "7" are the same id. That of a line which is no JSON is its first column.
    pub fn of<'a>(&self, record: &'a Record) -> Option<&'a str> {
        match self {
            IdRule::Key => record.key(),
            IdRule::Pointer(pointer) => {
                let column = || record.field(FIRST_COLUMN).filter(|_| record.place.is_none());
                record.field(pointer).or_else(column)
            }
        }
    }
}

impl FromStr for IdRule {
    type Err = String;

    fn from_str(text: &str) -> Result<IdRule, String> {
        match text {
            KEY => Ok(IdRule::Key),
            _ if text.starts_with('/') => Ok(IdRule::Pointer(text.to_owned())),
            _ => Err("it is 'key', or a JSON pointer such as /id or /order/number".to_owned()),
        }
    }
}

impl fmt::Display for IdRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            IdRule::Key => KEY,
            IdRule::Pointer(pointer) => pointer,
        })
    }
}
