//! Reads Docker's JSON leniently.
//!
//! Clients differ in whether they leave a field out, send `null` or send an empty value. So a value
//! that is missing or has another type counts as empty here.

use serde_json::Value;

pub(crate) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// The texts in a list. A single text counts as a list of one, as Docker allows for `Cmd`.
pub(crate) fn texts(value: &Value) -> Vec<&str> {
    match value {
        Value::String(text) => vec![text],
        _ => elements(value).iter().filter_map(Value::as_str).collect(),
    }
}

/// The values in a list.
pub(crate) fn elements(value: &Value) -> &[Value] {
    match value {
        Value::Array(elements) => elements,
        _ => &[],
    }
}

/// The keys of an object, each with its value.
pub(crate) fn entries(value: &Value) -> impl Iterator<Item = (&str, &Value)> {
    value.as_object().into_iter().flatten().map(|(key, value)| (key.as_str(), value))
}
