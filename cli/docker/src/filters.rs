//! The parameter `filters` of a list, such as `{"label": ["app=shop"], "status": ["running"]}`.
//!
//! An entry must pass every filter. It needs all values of `label`, and one value of any other filter.

use std::io;

use kraft_admin::pattern::Pattern;
use serde_json::{Value, json};

use crate::http::Query;
use crate::json::{Labels, elements, entries};

pub(crate) struct Filters {
    by_name: Value,
}

/// A value of a filter that an entry passes, such as `running` for `status`.
#[derive(PartialEq)]
pub(crate) struct Property<'a> {
    pub filter: &'a str,
    pub value: &'a str,
}

impl Filters {
    pub(crate) fn of(query: &Query) -> Filters {
        Filters { by_name: serde_json::from_str(query.get("filters")).unwrap_or_default() }
    }

    /// Reads a line for Ryuk, such as `label=a%3Db&label=c`. Returns `None` unless each part has a name and a value.
    pub(crate) fn of_ryuk(line: &str) -> Option<Filters> {
        let mut by_name = json!({});
        for (name, value) in form_urlencoded::parse(line.trim().as_bytes()) {
            if value.is_empty() {
                return None;
            }
            by_name[&*name][&*value] = true.into();
        }
        // No filter would select everything.
        (by_name != json!({})).then_some(Filters { by_name })
    }

    /// Refuses a filter that is not `known`, nor one for ids, names and labels. It would select nothing.
    pub(crate) fn check(&self, known: &[&str]) -> io::Result<()> {
        for (filter, _) in entries(&self.by_name) {
            if !["id", "name", "label", "label!"].contains(&filter) && !known.contains(&filter) {
                let why = format!("kraft cannot select its stand-ins by the filter '{filter}'");
                return Err(io::Error::new(io::ErrorKind::InvalidInput, why));
            }
        }
        Ok(())
    }

    /// Removes a filter that is an option, and returns whether it is true.
    pub(crate) fn take_flag(&mut self, name: &str) -> bool {
        let taken = self.by_name.as_object_mut().and_then(|filters| filters.remove(name));
        taken.is_some_and(|filter| matches!(values_of(&filter)[..], ["true" | "1"]))
    }

    /// Whether the list includes a container, a network, a volume or an event.
    pub(crate) fn select(
        &self,
        id: &str,
        name: &str,
        labels: &Labels,
        properties: &[Property<'_>],
    ) -> bool {
        for (filter, values) in entries(&self.by_name) {
            let mut values = values_of(values).into_iter();
            let passes = match filter {
                "label" => values.all(|label| has_label(labels, label)),
                "label!" => !values.all(|label| has_label(labels, label)),
                "id" => values.any(|prefix| id.starts_with(prefix)),
                "container" => values.any(|given| given == name || id.starts_with(given)),
                "name" => values.any(|pattern| name_matches(name, pattern)),
                _ => values.any(|value| properties.contains(&Property { filter, value })),
            };
            if !passes {
                return false;
            }
        }
        true
    }
}

/// Clients send the values of a filter as a list, or as the keys of an object.
fn values_of(filter: &Value) -> Vec<&str> {
    match filter {
        Value::Object(values) => values.keys().map(String::as_str).collect(),
        Value::String(value) => vec![value],
        _ => elements(filter).iter().filter_map(Value::as_str).collect(),
    }
}

/// `wanted` is `key=value`, or only a key.
fn has_label(labels: &Labels, wanted: &str) -> bool {
    match wanted.split_once('=') {
        Some((key, value)) => labels.get(key).is_some_and(|label| label == value),
        None => labels.contains_key(wanted),
    }
}

/// Whether a regular expression matches a part of a name, with or without Docker's leading slash.
fn name_matches(name: &str, pattern: &str) -> bool {
    let Ok(pattern) = Pattern::new(&format!(".*{pattern}.*")) else { return false };
    pattern.matches(name) || pattern.matches(&format!("/{name}"))
}
