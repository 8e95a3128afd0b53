//! Picks single fields out of the JSON that kraft only passes on, such as a real engine's answers.
//!
//! A value that is missing or has another type counts as empty here. What a stand-in is made of has
//! types, in `container::spec`.

use std::collections::BTreeMap;

use serde_json::Value;

/// The labels of a container, a network or a volume.
pub(crate) type Labels = BTreeMap<String, String>;

pub(crate) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// The field `Labels` of a container, a network or a volume.
pub(crate) fn labels_of(value: &Value) -> Labels {
    entries(&value["Labels"]).map(|(key, label)| (key.to_owned(), text(label).to_owned())).collect()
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
