//! Redpanda's settings in YAML, as a tree of JSON's values.

use std::io::ErrorKind;
use std::path::Path;

use kraft_formats::input::{FileLimit, read_text};
use kraft_output::Failure;
use saphyr_parser::{Event, Parser, ScalarStyle, StrInput};
use serde_json::{Map, Value};

/// Redpanda's files have four levels. The reader is recursive.
const DEPTH: usize = 32;
/// Aliases of aliases multiply a small file.
const VALUES: usize = 100_000;

/// A mapping, which is empty if the file does not exist and is not `needed`.
pub(super) fn read(path: &Path, is_needed: bool) -> Result<Value, Failure> {
    let failure = Failure::usage(format!("cannot use {}", path.display()));
    let text = match read_text(path, FileLimit::SETTINGS) {
        Err(error) if error.kind() == ErrorKind::NotFound && !is_needed => String::new(),
        Err(error) => return Err(failure.because(error)),
        Ok(text) => text,
    };
    match parse(&text) {
        Ok(Value::Null) => Ok(Map::new().into()),
        Ok(tree) if tree.is_object() => Ok(tree),
        Ok(_) => Err(failure.because("expected lines of YAML like 'key: value'")),
        Err(why) => Err(failure.because(why)),
    }
}

/// The first document.
pub(super) fn parse(text: &str) -> Result<Value, String> {
    let mut reader = Reader { events: Parser::new_from_str(text), anchors: Vec::new(), count: 0 };
    Ok(reader.value(0)?.unwrap_or_default())
}

struct Reader<'a> {
    events: Parser<'a, StrInput<'a>>,
    /// Each with its number, and the count of the values in it.
    anchors: Vec<(usize, usize, Value)>,
    count: usize,
}

impl Reader<'_> {
    /// `None` at the end of a list, a mapping or the text.
    fn value(&mut self, depth: usize) -> Result<Option<Value>, String> {
        let Some((event, _)) = self.events.next().transpose().map_err(|why| why.to_string())?
        else {
            return Ok(None);
        };
        let before = self.count;
        self.count += 1;
        if depth > DEPTH || self.count > VALUES {
            return Err(format!("it has more than {DEPTH} levels or {VALUES} values"));
        }
        let (anchor, value) = match event {
            Event::StreamStart | Event::DocumentStart(_) => return self.value(depth),
            Event::Scalar(text, ScalarStyle::Plain, anchor, _) => (anchor, plain(&text)),
            Event::Scalar(text, _, anchor, _) => (anchor, text.into()),
            Event::SequenceStart(anchor, _) => (anchor, self.items(depth)?.into()),
            Event::MappingStart(anchor, _) => (anchor, mapping(self.items(depth)?)),
            Event::Alias(number) => {
                let found = self.anchors.iter().find(|it| it.0 == number);
                let (_, count, value) = found.ok_or("an alias is inside of its anchor")?;
                self.count += count;
                (0, value.clone())
            }
            _ => return Ok(None),
        };
        if anchor != 0 {
            self.anchors.push((anchor, self.count - before, value.clone()));
        }
        Ok(Some(value))
    }

    fn items(&mut self, depth: usize) -> Result<Vec<Value>, String> {
        std::iter::from_fn(|| self.value(depth + 1).transpose()).collect()
    }
}

/// A number only if that keeps its text, which may be a name.
fn plain(text: &str) -> Value {
    match (text, text.parse::<i64>()) {
        ("" | "~" | "null", _) => Value::Null,
        ("true" | "false", _) => (text == "true").into(),
        (_, Ok(number)) if number.to_string() == text => number.into(),
        _ => text.into(),
    }
}

fn mapping(keys_and_values: Vec<Value>) -> Value {
    let (mut items, mut map) = (keys_and_values.into_iter(), Map::new());
    while let (Some(key), Some(value)) = (items.next(), items.next()) {
        if key != "<<" {
            map.insert(text(&key).unwrap_or_default(), value);
            continue;
        }
        for (key, merged) in list(&value).iter().filter_map(Value::as_object).flatten() {
            map.entry(key).or_insert_with(|| merged.clone());
        }
    }
    map.into()
}

/// Sets the value at a path like `redpanda.kafka_api[0].port`. `None` if the tree has another shape there.
pub(super) fn set(mut tree: &mut Value, path: &str, value: Value) -> Option<()> {
    for step in path.split(['.', '[']) {
        tree = match step.strip_suffix(']') {
            Some(index) => {
                let (index, mut items) = (index.parse::<usize>().ok()?, list(tree).to_vec());
                items.extend((index == items.len()).then_some(Value::Null));
                *tree = items.into();
                tree.get_mut(index)?
            }
            None => {
                // Without an index, rpk takes the first of a list.
                let parent = if tree.is_array() { tree.get_mut(0)? } else { tree };
                (parent.is_null() || parent.is_object()).then(|| &mut parent[step])?
            }
        };
    }
    *tree = value;
    Some(())
}

/// The value at a path like `redpanda.admin`, or null.
pub(super) fn at<'a>(tree: &'a Value, path: &str) -> &'a Value {
    path.split('.').fold(tree, |tree, step| &tree[step])
}

/// Redpanda takes one element for a list of it.
pub(super) fn list(value: &Value) -> &[Value] {
    match value {
        Value::Null => &[],
        Value::Array(items) => items,
        one => std::slice::from_ref(one),
    }
}

pub(super) fn text(value: &Value) -> Option<String> {
    match value {
        Value::Null => None,
        Value::String(text) => Some(text.trim().to_owned()).filter(|text| !text.is_empty()),
        other => Some(other.to_string()),
    }
}

pub(super) fn texts(value: &Value) -> Vec<String> {
    list(value).iter().filter_map(text).collect()
}

pub(super) fn flag(tree: &Value, key: &str) -> Result<Option<bool>, Failure> {
    let Some(text) = text(&tree[key]) else { return Ok(None) };
    match text.to_ascii_lowercase().as_str() {
        "true" | "yes" | "on" | "1" => Ok(Some(true)),
        "false" | "no" | "off" | "0" => Ok(Some(false)),
        _ => Err(wrong(key, &text, "true or false")),
    }
}

pub(super) fn wrong(key: &str, value: &str, expected: &str) -> Failure {
    Failure::usage(format!("{key} cannot be '{value}'; expected {expected}"))
}
