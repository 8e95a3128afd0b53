//! Parses the JSON in a request's body. This happens in the broker's own process, so the number of its
//! values is limited first.

use std::collections::BTreeMap;

use kraft_base::limits::REGISTRY_BODY_VALUES;
use kraft_model::schemas::Reference;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json};

use super::code;
use super::error::Error;

/// The body of a request that brings a schema. Clients send nulls, and members that only newer
/// registries know, so all members are optional, and unknown ones are ignored.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct SchemaBody {
    pub schema: Option<String>,
    pub schema_type: Option<String>,
    pub references: Option<Vec<Reference>>,
    pub metadata: Option<Metadata>,
    pub rule_set: Option<RuleSet>,
    pub id: Option<i32>,
    pub guid: Option<String>,
    pub version: Option<i32>,
}

/// Metadata and rules must have these forms, because typed clients could not read others back.
#[derive(Serialize, Deserialize)]
pub(super) struct Metadata {
    tags: Option<BTreeMap<String, Vec<String>>>,
    properties: Option<Map<String, Json>>,
    sensitive: Option<Vec<String>>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct RuleSet {
    migration_rules: Option<Vec<Map<String, Json>>>,
    domain_rules: Option<Vec<Map<String, Json>>>,
    encoding_rules: Option<Vec<Map<String, Json>>>,
    #[serde(flatten)]
    others: Map<String, Json>,
}

/// A body that is no object has another status than one with wrong members, so this takes two steps.
pub(super) fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T, Error> {
    let object = parse_object(body)?;
    T::deserialize(Json::Object(object)).map_err(|why| {
        Error::new(code::UNPROCESSABLE_BODY, format!("The request's body is not valid: {why}"))
    })
}

pub(super) fn parse_object(body: &[u8]) -> Result<Map<String, Json>, Error> {
    if body.is_empty() {
        let message = "The request needs a body: an object of JSON";
        return Err(Error::new(code::UNPROCESSABLE_BODY, message));
    }
    if count_values(body) > REGISTRY_BODY_VALUES {
        let message = format!(
            "The request's body has more than {REGISTRY_BODY_VALUES} values of JSON, which is the limit"
        );
        return Err(Error::new(code::UNPROCESSABLE_BODY, message));
    }
    serde_json::from_slice(body).map_err(|why| {
        Error::new(code::BAD_REQUEST, format!("The request's body is no object of JSON: {why}"))
    })
}

/// Counts about as many values as a parser would build. Each is the first in a list or an object, or
/// follows a comma.
fn count_values(json: &[u8]) -> usize {
    let mut count = 0;
    let mut is_in_string = false;
    let mut bytes = json.iter();
    while let Some(byte) = bytes.next() {
        match byte {
            b'"' => is_in_string = !is_in_string,
            b'\\' => _ = bytes.next(),
            b'[' | b'{' | b',' if !is_in_string => count += 1,
            _ => {}
        }
    }
    count
}
