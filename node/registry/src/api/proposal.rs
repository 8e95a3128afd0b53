//! The schema in a request's body.

use std::collections::BTreeMap;
use std::sync::Arc;

use kraft_base::limits::REGISTRY_BODY_VALUES;
use kraft_isolation::Schema as Parsed;
use kraft_model::schemas::{Reference, Registry, Schema};
use kraft_schemas::Format;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json, json};

use super::Answer;
use super::error::Error;
use super::parser::Parser;
use super::route::Call;
use crate::codec::canonical;
use crate::identity::{parse_guid, with_guid};

/// Clients send nulls, and members of newer registries.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Body {
    pub schema: Option<String>,
    schema_type: Option<String>,
    references: Option<Vec<Reference>>,
    metadata: Option<Metadata>,

    rule_set: Option<RuleSet>,
    id: Option<i32>,
    guid: Option<String>,
    version: Option<i32>,
}

/// Typed clients could not read other forms.
#[derive(Serialize, Deserialize)]
struct Metadata {
    tags: Option<BTreeMap<String, Vec<String>>>,
    properties: Option<Map<String, Json>>,
    sensitive: Option<Vec<String>>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct RuleSet {
    migration_rules: Option<Vec<Map<String, Json>>>,
    domain_rules: Option<Vec<Map<String, Json>>>,
    encoding_rules: Option<Vec<Map<String, Json>>>,
    #[serde(flatten)]
    others: Map<String, Json>,
}

pub(super) fn read<T: DeserializeOwned>(body: &[u8]) -> Answer<T> {
    if count_values(body) > REGISTRY_BODY_VALUES {
        let why = format!("more than {REGISTRY_BODY_VALUES} values of JSON, which is the limit");
        return Err(Error::new(422, format!("The request's body has {why}")));
    }
    let json: Map<String, Json> = serde_json::from_slice(body).map_err(|why| match body {
        [] => Error::new(422, "The request needs a body: an object of JSON"),
        _ => Error::new(400, format!("The request's body is no object of JSON: {why}")),
    })?;
    T::deserialize(Json::Object(json))
        .map_err(|why| Error::new(422, format!("The request's body is not valid: {why}")))
}

/// Counts about as many values as a parser would build. Each begins a list or an object, or follows a comma.
fn count_values(json: &[u8]) -> usize {
    let (mut count, mut is_in_text, mut bytes) = (0, false, json.iter());
    while let Some(byte) = bytes.next() {
        match byte {
            b'"' => is_in_text = !is_in_text,
            b'\\' => _ = bytes.next(),
            b'[' | b'{' | b',' if !is_in_text => count += 1,
            _ => {}
        }
    }
    count
}

pub(super) struct Proposal {
    /// As it would be stored.
    pub schema: Arc<Schema>,
    pub parsed: Parsed,
    /// Python's client keeps the text of a response, and later takes it for the descriptor that it has sent.
    pub descriptor: Option<String>,
    pub is_normalized: bool,
    pub id: Option<i32>,
    pub version: Option<i32>,
}

impl Proposal {
    pub(super) fn of(
        registry: &Registry,
        call: &Call,
        subject: &str,
        body: Body,
        parser: &Parser,
    ) -> Answer<Proposal> {
        let mut schema = Schema {
            guid: 0,
            format: body
                .schema_type
                .filter(|it| !it.is_empty())
                .unwrap_or_else(|| "AVRO".to_owned()),
            text: body
                .schema
                .filter(|it| !it.trim().is_empty())
                .ok_or_else(|| Error::invalid("it is empty"))?,
            references: body.references.unwrap_or_default(),
            metadata: canonical(json!(body.metadata)),
            rules: canonical(json!(body.rule_set)),
        };
        for reference in schema.references.iter_mut().filter(|it| it.version == -1) {
            let latest = registry.live_versions(&reference.place(subject).0).last();
            reference.version = latest.map_or(-1, |it| it.0);
        }
        let mut parsed = parser.proposed(registry, subject, &schema)?;
        let descriptor = (parsed.format() == Format::Protobuf
            && !schema.text.contains([';', '{', ' ']))
        .then(|| schema.text.clone());
        // Clients send 0 or -1 for none. An import is not normalised.
        let (id, version) = (body.id.filter(|it| *it > 0), body.version.filter(|it| *it > 0));
        let is_set = registry.settings(subject).get("normalize").is_some_and(|it| it == "true");
        let is_normalized = (call.flag("normalize") || is_set) && id.is_none();
        if is_normalized {
            schema.references.sort();
            schema.references.dedup();
        }
        schema.text = if is_normalized { parsed.normalized()? } else { parsed.printed()? };
        // A descriptor can say what no text can. The text is what readers get.
        if parsed.format() == Format::Protobuf {
            parsed = parser.proposed(registry, subject, &schema)?;
        }
        // Headers of records may have the GUID of another registry's text.
        let schema = match body.guid.filter(|_| id.is_some()).as_deref().and_then(parse_guid) {
            Some(guid) => Arc::new(Schema { guid, ..schema }),
            None => with_guid(schema),
        };
        Ok(Proposal { schema, parsed, descriptor, is_normalized, id, version })
    }
}
