//! The JSON of schemas, versions, settings and modes. The records of `_schemas` and the responses of the
//! REST API have the same members, so both are made here.

use kraft_model::schemas::{Mode, Schema, Settings, Version};
use kraft_schemas::wire::SchemaId;
use serde_json::{Map, Value as Json, json};

/// A schema without a `schemaType` has this one.
pub(crate) const DEFAULT_SCHEMA_TYPE: &str = "AVRO";

pub(crate) fn mode_name(mode: Mode) -> &'static str {
    match mode {
        Mode::ReadWrite => "READWRITE",
        Mode::ReadOnly => "READONLY",
        Mode::ReadOnlyOverride => "READONLY_OVERRIDE",
        Mode::Import => "IMPORT",
    }
}

pub(crate) fn parse_mode(name: &str) -> Option<Mode> {
    let modes = [Mode::ReadWrite, Mode::ReadOnly, Mode::ReadOnlyOverride, Mode::Import];
    modes.into_iter().find(|mode| mode_name(*mode).eq_ignore_ascii_case(name))
}

pub(crate) fn mode_json(mode: Mode) -> Json {
    json!({"mode": mode_name(mode)})
}

/// The members of a schema. Those that would be empty are left out.
pub(crate) fn schema_members(schema: &Schema) -> Map<String, Json> {
    let mut members = Map::new();
    members.insert("guid".into(), SchemaId::Guid(schema.guid).to_string().into());
    members.insert("schemaType".into(), schema.format.as_str().into());
    members.insert("schema".into(), schema.text.as_str().into());
    if !schema.references.is_empty() {
        members.insert("references".into(), json!(schema.references));
    }
    if let Some(metadata) = parse_stored(&schema.metadata) {
        members.insert("metadata".into(), metadata);
    }
    if let Some(rules) = parse_stored(&schema.rules) {
        members.insert("ruleSet".into(), rules);
    }
    members
}

/// The members of a version's schema, with its subject, its number and its id.
pub(crate) fn version_members(subject: &str, number: i32, version: &Version) -> Map<String, Json> {
    let mut members = schema_members(&version.schema);
    members.insert("subject".into(), subject.into());
    members.insert("version".into(), number.into());
    members.insert("id".into(), version.id.into());
    members
}

pub(crate) fn settings_members(settings: &Settings) -> Map<String, Json> {
    let mut members = Map::new();
    for (name, text) in settings {
        members.insert(name.clone(), serde_json::from_str(text).unwrap_or_default());
    }
    members
}

/// Parses a schema's metadata or rules. The model knows no JSON, so it has them as text.
pub(crate) fn parse_stored(text: &Option<String>) -> Option<Json> {
    serde_json::from_str(text.as_ref()?).ok()
}

/// Prints metadata or rules in the one form in which they are stored and compared: sorted, and without
/// empty members. If nothing is left, the schema has none.
pub(crate) fn canonical(mut json: Json) -> Option<String> {
    remove_empty_members(&mut json);
    if is_empty(&json) { None } else { Some(json.to_string()) }
}

fn remove_empty_members(json: &mut Json) {
    match json {
        Json::Array(items) => items.iter_mut().for_each(remove_empty_members),
        Json::Object(members) => {
            members.values_mut().for_each(remove_empty_members);
            members.retain(|_, member| !is_empty(member));
        }
        _ => {}
    }
}

fn is_empty(json: &Json) -> bool {
    match json {
        Json::Null => true,
        Json::Array(items) => items.is_empty(),
        Json::Object(members) => members.is_empty(),
        _ => false,
    }
}
