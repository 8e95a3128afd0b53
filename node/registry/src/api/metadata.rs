//! Works out the metadata and the rules of a new version, which Confluent calls a data contract.
//!
//! The registry stores both, and clients apply them. It acts on only one property itself: the reserved
//! names of fields.

use std::collections::BTreeSet;
use std::sync::Arc;

use kraft_isolation::Schema as Parsed;
use kraft_model::schemas::{Registry, Schema};
use serde_json::Value as Json;

use super::error::Error;
use super::settings::is_enabled;
use super::versions::latest_live;
use crate::guid::with_guid;
use crate::json::{canonical, parse_stored};

/// Merges three layers, of which the later ones win: the defaults in the settings, what the schema has
/// or else the latest version, and the overrides in the settings.
pub(super) fn with_inherited_metadata(
    registry: &Registry,
    subject: &str,
    schema: &Arc<Schema>,
) -> Arc<Schema> {
    let settings = registry.settings(subject);
    let previous = latest_live(registry, subject).map_or(schema, |latest| &latest.version.schema);
    let metadata = merge_layers([
        settings.get("defaultMetadata"),
        schema.metadata.as_ref().or(previous.metadata.as_ref()),
        settings.get("overrideMetadata"),
    ]);
    let rules = merge_layers([
        settings.get("defaultRuleSet"),
        schema.rules.as_ref().or(previous.rules.as_ref()),
        settings.get("overrideRuleSet"),
    ]);
    if metadata == schema.metadata && rules == schema.rules {
        return Arc::clone(schema);
    }
    with_guid(Schema { metadata, rules, ..Schema::clone(schema) })
}

fn merge_layers(layers: [Option<&String>; 3]) -> Option<String> {
    let parsed = layers.into_iter().flatten().filter_map(|text| serde_json::from_str(text).ok());
    canonical(parsed.reduce(merge)?)
}

/// Properties and tags are replaced by their keys, and rules by their names.
fn merge(mut lower: Json, upper: Json) -> Json {
    let (Json::Object(merged), Json::Object(upper)) = (&mut lower, upper) else { return lower };
    for (name, new) in upper {
        match (merged.entry(name).or_insert(Json::Null), new) {
            (Json::Object(old), Json::Object(new)) => old.extend(new),
            (Json::Array(old), Json::Array(new)) => {
                let mut replaced = BTreeSet::new();
                replaced.extend(new.iter().map(identity_in_list));
                old.retain(|entry| !replaced.contains(&identity_in_list(entry)));
                old.extend(new);
            }
            (old, new) => *old = new,
        }
    }
    lower
}

/// A rule is known by its name, and any other entry by its whole text.
fn identity_in_list(entry: &Json) -> String {
    entry.get("name").unwrap_or(entry).to_string()
}

/// With the setting `validateFields`, no field may have a reserved name, and a name stays reserved.
pub(super) fn reserved_field_problems(
    registry: &Registry,
    subject: &str,
    schema: &Schema,
    parsed: &Parsed,
) -> Result<Vec<String>, Error> {
    let mut problems = Vec::new();
    if !is_enabled(registry, subject, "validateFields") {
        return Ok(problems);
    }
    let reserved = reserved_names(schema);
    for name in &reserved {
        if parsed.has_field(name)? {
            problems.push(format!("a field conflicts with the reserved field {name}"));
        }
    }
    if let Some(latest) = latest_live(registry, subject) {
        for name in reserved_names(&latest.version.schema).difference(&reserved) {
            problems.push(format!("the metadata has the reserved field {name} removed"));
        }
    }
    Ok(problems)
}

/// The property `confluent:reserved` lists them, with commas between them.
fn reserved_names(schema: &Schema) -> BTreeSet<String> {
    let metadata = parse_stored(&schema.metadata).unwrap_or_default();
    let list = metadata["properties"]["confluent:reserved"].as_str().unwrap_or_default();
    let mut names = BTreeSet::new();
    for name in list.split(',').map(str::trim) {
        if !name.is_empty() {
            names.insert(name.to_owned());
        }
    }
    names
}
