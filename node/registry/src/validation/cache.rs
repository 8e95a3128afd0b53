//! The schemas that a broker has fetched from the registry, to validate records with.
//!
//! No entry is refreshed, because an id keeps its schema (R1). The cache does not notice a permanent
//! deletion, or an import that then gives the id to another schema.

use std::collections::BTreeMap;
use std::sync::Arc;

use kraft_isolation::{Error, Schema, Source, Workers};
use kraft_model::TopicId;
use kraft_schemas::wire::SchemaId;
use kraft_schemas::{Format, Import};
use serde::Deserialize;

/// Beyond this number of schemas, or these bytes of their texts, all of them are forgotten.
const KEPT_SCHEMAS: usize = 1_000;
const KEPT_BYTES: usize = 64 << 20;

/// A schema that the registry has.
#[derive(Clone)]
pub(super) enum Registered {
    Parsed(Schema),
    /// It cannot be parsed, for this reason. Another registry may have stored it.
    Unparsable(String),
}

/// The registry's response to `?format=imports`.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct WithImports {
    schema_type: Format,
    schema: String,
    /// Each import is a pair of its name and its text.
    imports: Vec<(String, String)>,
    /// The [`Import::importers`] of each. A leader of an earlier release does not send them.
    #[serde(default)]
    importers: Vec<Vec<usize>>,
}

impl Registered {
    /// Parses the schema in a response of the registry.
    ///
    /// # Errors
    /// No worker is available. That says nothing about the schema, and so must not be cached.
    pub(super) fn parse(workers: &Arc<Workers>, body: &[u8]) -> Result<Registered, Error> {
        let WithImports { schema_type, schema, imports, importers } =
            match serde_json::from_slice(body) {
                Ok(response) => response,
                Err(why) => return Ok(Registered::Unparsable(why.to_string())),
            };
        let mut importers = importers.into_iter();
        let import =
            |(name, text)| Import { name, text, importers: importers.next().unwrap_or_default() };
        let imports = imports.into_iter().map(import).collect();
        let source = Source { format: schema_type, text: schema, imports, is_stored: true };
        match Schema::parse(workers, source) {
            Ok(schema) => Ok(Registered::Parsed(schema)),
            Err(error @ Error::Unavailable(_)) => Err(error),
            Err(why) => Ok(Registered::Unparsable(why.to_string())),
        }
    }
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct CacheKey {
    /// If `_schemas` is created again, its ids begin again.
    pub schemas_topic: Option<TopicId>,
    /// The subject chooses the context in which the id counts.
    pub subject: String,
    pub id: SchemaId,
}

#[derive(Default)]
pub(super) struct Cache {
    schemas: BTreeMap<CacheKey, Registered>,
    bytes: usize,
}

impl Cache {
    pub(super) fn get(&self, key: &CacheKey) -> Option<Registered> {
        self.schemas.get(key).cloned()
    }

    pub(super) fn insert(&mut self, key: CacheKey, schema: Registered, bytes: usize) {
        if self.schemas.len() >= KEPT_SCHEMAS || self.bytes >= KEPT_BYTES {
            *self = Cache::default();
        }
        self.bytes += bytes;
        self.schemas.insert(key, schema);
    }
}
