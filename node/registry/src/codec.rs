//! The JSON of the records in `_schemas`. Confluent's registry, Karapace and Redpanda write the same.

use std::sync::Arc;

use kraft_model::Offset;
use kraft_model::schemas::{
    Key, Mode, Record, Reference, Schema, Settings, Value, Version, in_context, split_context,
};
use kraft_schemas::wire::SchemaId;
use serde::Deserialize;
use serde_json::{Map, Value as Json, json};

use crate::identity::{parse_guid, with_guid};

/// R2: the subject of the `NOOP` record with a context's highest id. Other registries skip it.
const HIGHEST_ID: &str = "__kraft_highest_id";

const MODES: [(Mode, &str); 4] = [
    (Mode::ReadWrite, "READWRITE"),
    (Mode::ReadOnly, "READONLY"),
    (Mode::ReadOnlyOverride, "READONLY_OVERRIDE"),
    (Mode::Import, "IMPORT"),
];

pub(crate) fn mode_name(mode: Mode) -> &'static str {
    MODES[mode as usize].1
}

pub(crate) fn mode_named(name: &str) -> Option<Mode> {
    MODES.iter().find(|it| it.1.eq_ignore_ascii_case(name)).map(|it| it.0)
}

/// The key and the value.
pub fn encode(Record { key, spelling, value }: &Record) -> (Vec<u8>, Option<Vec<u8>>) {
    let value = value.as_ref().map(|value| match (key, value) {
        (Key::Version((subject, number)), Value::Version(version)) => {
            let mut entry = entry(subject, *number, version);
            entry.insert("deleted".into(), version.is_deleted.into());
            entry.into()
        }
        (Key::Settings(scope), Value::Settings(settings)) => {
            with_subject(scope, members(settings).into())
        }
        (Key::Mode(scope), Value::Mode(mode)) => {
            with_subject(scope, json!({"mode": mode_name(*mode)}))
        }
        (Key::DeleteSubject(subject), Value::Number(last)) => {
            json!({"subject": subject, "version": last})
        }
        (_, Value::Number(id)) => json!({"id": id}),
        _ => json!({}),
    });
    (
        spelling.clone().unwrap_or_else(|| spelled(key).into()),
        value.map(|it: Json| it.to_string().into()),
    )
}

fn with_subject(scope: &str, mut json: Json) -> Json {
    if !scope.is_empty() {
        json["subject"] = scope.into();
    }
    json
}

/// With its members in Confluent's order, because compaction compares bytes.
fn spelled(key: &Key) -> String {
    let (kind, subject) = match key {
        Key::Version((subject, version)) => {
            return format!(
                r#"{{"keytype":"SCHEMA","subject":{},"version":{version},"magic":1}}"#,
                json!(subject)
            );
        }
        Key::Settings(scope) => ("CONFIG", scope.clone()),
        Key::Mode(scope) => ("MODE", scope.clone()),
        Key::DeleteSubject(subject) => ("DELETE_SUBJECT", subject.clone()),
        Key::Clear(scope) => ("CLEAR_SUBJECT", scope.clone()),
        Key::HighestId(context) => ("NOOP", in_context(context, HIGHEST_ID)),
        Key::Other => ("NOOP", String::new()),
    };
    let subject = json!(Some(subject).filter(|it| !it.is_empty()));
    format!(r#"{{"keytype":"{kind}","subject":{subject},"magic":0}}"#)
}

/// A version as the topic and the API have it.
pub(crate) fn entry(
    subject: &str,
    number: i32,
    Version { id, schema, .. }: &Version,
) -> Map<String, Json> {
    let mut entry = described(schema);
    entry.extend([
        ("subject".into(), subject.into()),
        ("version".into(), number.into()),
        ("id".into(), (*id).into()),
    ]);
    entry
}

/// Without empty members.
pub(crate) fn described(schema: &Schema) -> Map<String, Json> {
    let parsed = |json: &Option<String>| serde_json::from_str(json.as_ref()?).ok();
    let members = [
        ("guid", Some(SchemaId::Guid(schema.guid).to_string().into())),
        ("schemaType", Some(schema.format.as_str().into())),
        ("schema", Some(schema.text.as_str().into())),
        ("references", (!schema.references.is_empty()).then(|| json!(schema.references))),
        ("metadata", parsed(&schema.metadata)),
        ("ruleSet", parsed(&schema.rules)),
    ];
    members.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect()
}

pub(crate) fn members(settings: &Settings) -> Map<String, Json> {
    settings
        .iter()
        .map(|it| (it.0.clone(), serde_json::from_str(it.1).unwrap_or_default()))
        .collect()
}

/// Metadata or rules in the one form in which they are compared: sorted, and without empty members.
pub(crate) fn canonical(mut json: Json) -> Option<String> {
    prune(&mut json);
    (!is_empty(&json)).then(|| json.to_string())
}

fn prune(json: &mut Json) {
    match json {
        Json::Array(items) => items.iter_mut().for_each(prune),
        Json::Object(members) => {
            members.values_mut().for_each(prune);
            members.retain(|_, it| !is_empty(it));
        }
        _ => {}
    }
}

fn is_empty(json: &Json) -> bool {
    json.is_null()
        || json.as_array().is_some_and(Vec::is_empty)
        || json.as_object().is_some_and(Map::is_empty)
}

#[derive(Deserialize)]
struct StoredKey {
    keytype: String,
    subject: Option<String>,
    version: Option<i32>,
    /// Redpanda's writers race for an offset, and name it here.
    seq: Option<i64>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct StoredVersion {
    id: i32,
    guid: Option<String>,
    schema_type: Option<String>,
    schema: String,
    references: Option<Vec<Reference>>,
    metadata: Option<Json>,
    rule_set: Option<Json>,
    deleted: Option<bool>,
}

/// A record that means nothing to a registry has [`Key::Other`].
///
/// # Errors
/// Why it cannot be read.
pub fn decode(offset: Offset, bytes: &[u8], value: Option<&[u8]>) -> Result<Record, String> {
    let stored: StoredKey =
        serde_json::from_slice(bytes).map_err(|why| format!("its key: {why}"))?;
    // Karapace's tombstones are empty.
    let value = value.filter(|it| !it.is_empty());
    let scope = in_context(".", &stored.subject.unwrap_or_default());
    let key = match (&*stored.keytype, stored.version) {
        _ if value.is_some() && stored.seq.is_some_and(|it| it != offset.0) => Key::Other,
        ("SCHEMA", Some(version @ 1..)) if !scope.is_empty() => Key::Version((scope, version)),
        ("SCHEMA", _) => return Err("its key lacks the subject or the version".to_owned()),
        ("CONFIG", _) => Key::Settings(scope),
        ("MODE", _) => Key::Mode(scope),
        ("DELETE_SUBJECT", _) => Key::DeleteSubject(scope),
        ("CLEAR_SUBJECT", _) => Key::Clear(scope),
        ("NOOP", _) if split_context(&scope).1 == HIGHEST_ID => {
            Key::HighestId(split_context(&scope).0.to_owned())
        }
        _ => Key::Other,
    };
    let value = value.filter(|_| key != Key::Other).map(|it| decode_value(&key, it));
    let value = value.transpose().map_err(|why| format!("its value: {why}"))?;
    let spelling = (key != Key::Other && spelled(&key).as_bytes() != bytes).then(|| bytes.to_vec());
    Ok(Record { key, spelling, value })
}

fn decode_value(key: &Key, bytes: &[u8]) -> serde_json::Result<Value> {
    if let Key::Version(_) = key {
        return serde_json::from_slice(bytes).map(version).map(Value::Version);
    }
    let mut members: Map<String, Json> = serde_json::from_slice(bytes)?;
    let mut take = |name: &str| members.remove(name).unwrap_or_default();
    Ok(match key {
        Key::Settings(_) => {
            members.retain(|name, value| name != "subject" && !value.is_null());
            Value::Settings(members.into_iter().map(|it| (it.0, it.1.to_string())).collect())
        }
        Key::Mode(_) => {
            let mode = take("mode").as_str().and_then(mode_named);
            Value::Mode(mode.ok_or_else(|| serde::de::Error::custom("its mode is unknown"))?)
        }
        Key::HighestId(_) => Value::Number(i32::deserialize(take("id"))?),
        _ => Value::Number(Option::deserialize(take("version"))?.unwrap_or(i32::MAX)),
    })
}

/// The text stays as it is. Records may name it by the GUID that another registry has given it.
fn version(stored: StoredVersion) -> Version {
    let schema = Schema {
        guid: 0,
        format: stored.schema_type.unwrap_or_else(|| "AVRO".to_owned()),
        text: stored.schema,
        references: stored.references.unwrap_or_default(),
        metadata: stored.metadata.and_then(canonical),
        rules: stored.rule_set.and_then(canonical),
    };
    let schema = match stored.guid.as_deref().and_then(parse_guid) {
        Some(guid) => Arc::new(Schema { guid, ..schema }),
        None => with_guid(schema),
    };
    Version { id: stored.id, schema, is_deleted: stored.deleted.unwrap_or_default() }
}
