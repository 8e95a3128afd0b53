//! A record of the input, or a result. The judge sees both as named fields, so that it can compare
//! JSON, rows of a database and plain bytes in the same way, and can leave out single fields.

use std::collections::BTreeMap;
use std::fmt::{self, Write};
use std::str::FromStr;

use serde_json::Value;

use super::fields::Fields;

const KEY: &str = "key";
const FIRST_COLUMN: &str = "column 1";
/// A finding shows at most so many characters of a record.
const SHOWN_CHARACTERS: usize = 160;

/// A partition of a topic. It is displayed as `orders/0`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(crate) struct Partition {
    pub topic: String,
    pub index: i32,
}

/// The place of a record in Kafka.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(crate) struct Position {
    pub partition: Partition,
    pub offset: i64,
}

/// A record of a topic, or a line of `--output-command`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Record {
    /// A line has no position.
    pub position: Option<Position>,
    /// The value or the line, as a finding shows it.
    text: String,
    /// A record of a topic has the fields `topic`, `key` and `header NAME`. The parts of a JSON
    /// value are named by their pointers, and those of other text `column N`. A value that is no
    /// text is the one field `value`.
    pub(super) fields: Fields,
}

/// `--id`: what a record of the input and its result have in common.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum IdRule {
    Key,
    /// A JSON pointer into the value, such as `/order/id`.
    Pointer(String),
}

impl Partition {
    pub(crate) fn new(topic: &str, index: i32) -> Partition {
        Partition { topic: topic.to_owned(), index }
    }
}

impl Position {
    /// Returns a position that names only its partition: no fetch and no commit covers its offset.
    pub(crate) fn without_offset(partition: Partition) -> Position {
        Position { partition, offset: -1 }
    }
}

impl Record {
    pub(crate) fn of_topic<'a>(
        position: Position,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
        headers: impl Iterator<Item = (&'a [u8], Option<&'a [u8]>)>,
    ) -> Record {
        let text = readable(value);
        let is_text = value.is_some_and(|bytes| str::from_utf8(bytes).is_ok());
        let mut fields = BTreeMap::new();
        if is_text {
            add_fields_of_text(&text, &mut fields);
        } else {
            fields.insert("value".to_owned(), text.clone());
        }
        for (name, value) in headers {
            fields.insert(format!("header {}", readable(Some(name))), readable(value));
        }
        if key.is_some() {
            fields.insert(KEY.to_owned(), readable(key));
        }
        fields.insert("topic".to_owned(), position.partition.topic.clone());
        Record { position: Some(position), text, fields: Fields::of(&fields) }
    }

    pub(crate) fn of_line(text: &str) -> Record {
        let mut fields = BTreeMap::new();
        add_fields_of_text(text, &mut fields);
        Record { position: None, text: text.to_owned(), fields: Fields::of(&fields) }
    }

    pub(super) fn partition(&self) -> Option<&Partition> {
        Some(&self.position.as_ref()?.partition)
    }

    pub(super) fn topic(&self) -> Option<&str> {
        Some(&self.partition()?.topic)
    }

    pub(super) fn offset(&self) -> Option<i64> {
        Some(self.position.as_ref()?.offset)
    }

    /// The key of a line is its first column, or the field "key" of its JSON.
    pub(super) fn key(&self) -> Option<&str> {
        if self.is_line() {
            self.field(FIRST_COLUMN).or_else(|| self.field("/key"))
        } else {
            self.field(KEY)
        }
    }

    pub(super) fn field(&self, name: &str) -> Option<&str> {
        self.fields.get(name)
    }

    fn is_line(&self) -> bool {
        self.position.is_none()
    }
}

/// Returns text as it is, other bytes in hexadecimal, and `null` for none.
fn readable(bytes: Option<&[u8]>) -> String {
    let Some(bytes) = bytes else { return "null".to_owned() };
    if let Ok(text) = str::from_utf8(bytes) {
        return text.to_owned();
    }
    let mut hexadecimal = "0x".to_owned();
    for byte in bytes {
        // Writing to a String cannot fail.
        let _ = write!(hexadecimal, "{byte:02x}");
    }
    hexadecimal
}

fn add_fields_of_text(text: &str, fields: &mut BTreeMap<String, String>) {
    match serde_json::from_str(text) {
        Ok(json @ (Value::Object(_) | Value::Array(_))) => add_leaves(String::new(), json, fields),
        _ => add_columns(text, fields),
    }
}

fn add_columns(text: &str, fields: &mut BTreeMap<String, String>) {
    // The rows of databases have spaces in their times, so only their own separators count.
    let is_row = text.contains(['|', '\t']);
    let is_separator = |character: char| {
        if is_row {
            matches!(character, '|' | '\t')
        } else {
            character.is_whitespace() || matches!(character, ',' | ';')
        }
    };
    let columns = text.split(is_separator).map(str::trim).filter(|column| !column.is_empty());
    for (index, column) in columns.enumerate() {
        fields.insert(format!("column {}", index + 1), column.trim_matches('"').to_owned());
    }
}

/// Adds each value in `json` that contains no other ones, under its JSON pointer (RFC 6901).
fn add_leaves(pointer: String, json: Value, fields: &mut BTreeMap<String, String>) {
    match json {
        Value::Object(members) if !members.is_empty() => {
            for (name, member) in members {
                let escaped = name.replace('~', "~0").replace('/', "~1");
                add_leaves(format!("{pointer}/{escaped}"), member, fields);
            }
        }
        Value::Array(elements) if !elements.is_empty() => {
            for (index, element) in elements.into_iter().enumerate() {
                add_leaves(format!("{pointer}/{index}"), element, fields);
            }
        }
        Value::String(text) => {
            fields.insert(pointer, text);
        }
        other => {
            fields.insert(pointer, other.to_string());
        }
    }
}

impl IdRule {
    /// Returns the id of a record. The number 7 and the string "7" are the same id. The id of a
    /// line that is not JSON is its first column.
    pub(crate) fn id_of<'a>(&self, record: &'a Record) -> Option<&'a str> {
        match self {
            IdRule::Key => record.key(),
            IdRule::Pointer(pointer) if record.is_line() => {
                record.field(pointer).or_else(|| record.field(FIRST_COLUMN))
            }
            IdRule::Pointer(pointer) => record.field(pointer),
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

impl fmt::Display for Partition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.topic, self.index)
    }
}

/// A record is displayed as `key: value`, and a long one is cut short.
impl fmt::Display for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let prefix = self.field(KEY).map(|key| format!("{key}: ")).unwrap_or_default();
        let mut characters = prefix.chars().chain(self.text.chars());
        let shown: String = characters.by_ref().take(SHOWN_CHARACTERS).collect();
        let ellipsis = if characters.next().is_some() { "..." } else { "" };
        write!(f, "{shown}{ellipsis}")
    }
}
