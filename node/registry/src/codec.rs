//! The JSON of the records in `_schemas`. Confluent's registry, Karapace and Redpanda write the same, so
//! kraft can take over their topic.
//!
//! ```text
//!   key    {"keytype":"SCHEMA","subject":"orders-value","version":1,"magic":1}
//!   value  {"id":1,"schema":"\"int\"","subject":"orders-value","version":1,"deleted":false,…}
//! ```
//!
//! Compaction compares keys byte by byte. So a record remembers how another registry has spelled its
//! key, and a deletion writes a tombstone for each spelling (R7).

use kraft_model::Offset;
use kraft_model::schemas::{
    DEFAULT_CONTEXT, Key, Record, Reference, Schema, Settings, Value, Version, in_context,
    split_context,
};
use serde::Deserialize;
use serde_json::{Map, Value as Json, json};

use crate::guid::with_given_guid;
use crate::json::{
    DEFAULT_SCHEMA_TYPE, canonical, mode_json, parse_mode, settings_members, version_members,
};

/// R2: a `NOOP` record with this subject has the highest id of a context. Other registries skip it.
const HIGHEST_ID_SUBJECT: &str = "__kraft_highest_id";

/// Returns the bytes of the key and of the value. A tombstone has no value.
pub fn encode(Record { key, spelling, value }: &Record) -> (Vec<u8>, Option<Vec<u8>>) {
    let key_bytes = match spelling {
        Some(foreign) => foreign.clone(),
        None => key_text(key).into_bytes(),
    };
    let value_bytes = value.as_ref().map(|value| value_json(key, value).to_string().into_bytes());
    (key_bytes, value_bytes)
}

/// The members are in Confluent's order, so the text is not left to a serializer.
fn key_text(key: &Key) -> String {
    match key {
        Key::Version((subject, version)) => {
            let subject = json!(subject);
            format!(r#"{{"keytype":"SCHEMA","subject":{subject},"version":{version},"magic":1}}"#)
        }
        Key::Settings(scope) => scope_key_text("CONFIG", scope),
        Key::Mode(scope) => scope_key_text("MODE", scope),
        Key::DeleteSubject(subject) => scope_key_text("DELETE_SUBJECT", subject),
        Key::Clear(scope) => scope_key_text("CLEAR_SUBJECT", scope),
        Key::HighestId(context) => scope_key_text("NOOP", &in_context(context, HIGHEST_ID_SUBJECT)),
        Key::Other => scope_key_text("NOOP", ""),
    }
}

fn scope_key_text(keytype: &str, scope: &str) -> String {
    let subject = if scope.is_empty() { Json::Null } else { json!(scope) };
    format!(r#"{{"keytype":"{keytype}","subject":{subject},"magic":0}}"#)
}

fn value_json(key: &Key, value: &Value) -> Json {
    match (key, value) {
        (Key::Version((subject, number)), Value::Version(version)) => {
            let mut members = version_members(subject, *number, version);
            members.insert("deleted".into(), version.is_deleted.into());
            members.into()
        }
        (Key::Settings(scope), Value::Settings(settings)) => {
            with_subject(settings_members(settings).into(), scope)
        }
        (Key::Mode(scope), Value::Mode(mode)) => with_subject(mode_json(*mode), scope),
        (Key::DeleteSubject(subject), Value::Number(last_version)) => {
            json!({"subject": subject, "version": last_version})
        }
        (_, Value::Number(id)) => json!({"id": id}),
        _ => json!({}),
    }
}

fn with_subject(mut json: Json, scope: &str) -> Json {
    if !scope.is_empty() {
        json["subject"] = scope.into();
    }
    json
}

#[derive(Deserialize)]
struct StoredKey {
    keytype: String,
    subject: Option<String>,
    version: Option<i32>,
    /// Redpanda's writers race for an offset, and name it here. A record at another offset has lost.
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

/// Reads the record at an offset. One that means nothing to a registry gets [`Key::Other`].
///
/// # Errors
/// The key or the value cannot be read, and the text says why.
pub fn decode(offset: Offset, key_bytes: &[u8], value: Option<&[u8]>) -> Result<Record, String> {
    let stored: StoredKey =
        serde_json::from_slice(key_bytes).map_err(|why| format!("its key: {why}"))?;
    // Karapace's tombstones are empty.
    let value_bytes = value.filter(|bytes| !bytes.is_empty());
    let has_lost_race =
        value_bytes.is_some() && stored.seq.is_some_and(|seq| Offset(seq) != offset);
    let key = if has_lost_race { Key::Other } else { stored.into_key()? };
    if key == Key::Other {
        return Ok(Record { key, spelling: None, value: None });
    }
    let value = match value_bytes {
        Some(bytes) => Some(decode_value(&key, bytes).map_err(|why| format!("its value: {why}"))?),
        None => None,
    };
    let is_own_spelling = key_text(&key).as_bytes() == key_bytes;
    let spelling = if is_own_spelling { None } else { Some(key_bytes.to_vec()) };
    Ok(Record { key, spelling, value })
}

impl StoredKey {
    fn into_key(self) -> Result<Key, String> {
        let scope = in_context(DEFAULT_CONTEXT, &self.subject.unwrap_or_default());
        Ok(match self.keytype.as_str() {
            "SCHEMA" => match self.version {
                Some(version @ 1..) if !scope.is_empty() => Key::Version((scope, version)),
                _ => return Err("its key lacks the subject or the version".to_owned()),
            },
            "CONFIG" => Key::Settings(scope),
            "MODE" => Key::Mode(scope),
            "DELETE_SUBJECT" => Key::DeleteSubject(scope),
            "CLEAR_SUBJECT" => Key::Clear(scope),
            "NOOP" => match split_context(&scope) {
                (context, HIGHEST_ID_SUBJECT) => Key::HighestId(context.to_owned()),
                _ => Key::Other,
            },
            _ => Key::Other,
        })
    }
}

fn decode_value(key: &Key, bytes: &[u8]) -> serde_json::Result<Value> {
    if let Key::Version(_) = key {
        let stored: StoredVersion = serde_json::from_slice(bytes)?;
        return Ok(Value::Version(stored.into_version()));
    }
    let members: Map<String, Json> = serde_json::from_slice(bytes)?;
    let member = |name: &str| members.get(name).unwrap_or(&Json::Null);
    match key {
        Key::Settings(_) => {
            let mut settings = Settings::new();
            for (name, value) in &members {
                if name != "subject" && !value.is_null() {
                    settings.insert(name.clone(), value.to_string());
                }
            }
            Ok(Value::Settings(settings))
        }
        Key::Mode(_) => match member("mode").as_str().and_then(parse_mode) {
            Some(mode) => Ok(Value::Mode(mode)),
            None => Err(serde::de::Error::custom("its mode is unknown")),
        },
        Key::HighestId(_) => Ok(Value::Number(i32::deserialize(member("id"))?)),
        // A deletion that names no last version is of all versions.
        _ => Ok(Value::Number(Option::deserialize(member("version"))?.unwrap_or(i32::MAX))),
    }
}

impl StoredVersion {
    /// The text stays as it is, even if kraft would print the schema in another way.
    fn into_version(self) -> Version {
        let schema = Schema {
            guid: 0,
            format: self.schema_type.unwrap_or_else(|| DEFAULT_SCHEMA_TYPE.to_owned()),
            text: self.schema,
            references: self.references.unwrap_or_default(),
            metadata: self.metadata.and_then(canonical),
            rules: self.rule_set.and_then(canonical),
        };
        let schema = with_given_guid(schema, self.guid.as_deref());
        Version { id: self.id, schema, is_deleted: self.deleted.unwrap_or_default() }
    }
}
