//! The metadata and the rules of a new version. The registry stores them, and clients use them.

use std::collections::BTreeSet;
use std::sync::Arc;

use kraft_isolation::Schema as Parsed;
use kraft_model::schemas::{Registry, Schema};
use serde_json::Value as Json;

use super::Answer;
use crate::codec::canonical;
use crate::identity::with_guid;

/// The settings' defaults, then its own or else those of the latest version, then the settings' overrides.
pub(super) fn completed(registry: &Registry, subject: &str, schema: &Arc<Schema>) -> Arc<Schema> {
    let (settings, latest) = (registry.settings(subject), registry.live_versions(subject).last());
    let merged = |name: &str, of: fn(&Schema) -> &Option<String>| {
        let own = of(schema).as_ref().or_else(|| of(&latest?.1.schema).as_ref());
        let layers = [
            settings.get(&format!("default{name}")),
            own,
            settings.get(&format!("override{name}")),
        ];
        canonical(
            layers
                .into_iter()
                .flatten()
                .filter_map(|it| serde_json::from_str(it).ok())
                .reduce(merge)?,
        )
    };
    let (metadata, rules) =
        (merged("Metadata", |it| &it.metadata), merged("RuleSet", |it| &it.rules));
    match (&metadata, &rules) == (&schema.metadata, &schema.rules) {
        true => schema.clone(),
        false => with_guid(Schema { metadata, rules, ..Schema::clone(schema) }),
    }
}

/// Properties and tags are replaced by their keys, and rules by their names.
fn merge(mut lower: Json, upper: Json) -> Json {
    let (Some(all), Json::Object(members)) = (lower.as_object_mut(), upper) else { return lower };
    for (name, new) in members {
        match (all.entry(name).or_insert(Json::Null), new) {
            (Json::Object(old), Json::Object(new)) => old.extend(new),
            (Json::Array(old), Json::Array(new)) => {
                let name = |it: &Json| it.get("name").unwrap_or(it).to_string();
                let replaced = BTreeSet::from_iter(new.iter().map(name));
                old.retain(|it| !replaced.contains(&name(it)));
                old.extend(new);
            }
            (old, new) => *old = new,
        }
    }
    lower
}

/// With `validateFields`, a name in the property `confluent:reserved` is no field, and stays reserved.
pub(super) fn reserved_problems(
    registry: &Registry,
    subject: &str,
    new: &Schema,
    parsed: &Parsed,
) -> Answer<Vec<String>> {
    if registry.settings(subject).get("validateFields").is_none_or(|it| it != "true") {
        return Ok(Vec::new());
    }
    let reserved = |schema: &Schema| {
        let metadata: Json = schema
            .metadata
            .as_ref()
            .and_then(|it| serde_json::from_str(it).ok())
            .unwrap_or_default();
        let names =
            metadata["properties"]["confluent:reserved"].as_str().unwrap_or_default().split(',');
        BTreeSet::from_iter(names.map(|it| it.trim().to_owned()).filter(|it| !it.is_empty()))
    };
    let (now, before) = (
        reserved(new),
        registry.live_versions(subject).last().map(|it| reserved(&it.1.schema)).unwrap_or_default(),
    );
    let mut problems = Vec::new();
    for name in &now {
        if parsed.has_field(name)? {
            problems.push(format!("a field conflicts with the reserved field {name}"));
        }
    }
    for name in before.difference(&now) {
        problems.push(format!("the metadata has the reserved field {name} removed"));
    }
    Ok(problems)
}
