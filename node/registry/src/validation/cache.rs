//! The schemas that a broker has fetched from the registry, to validate records with.
//!
//! A permanent deletion frees an id, and an import can give it to another schema. So an entry
//! counts only at the registry's [`Revision`] at which it was fetched. The workers need not forget
//! anything, because they know a schema by the digest of its texts.

use std::collections::BTreeMap;
use std::sync::Arc;

use kraft_isolation::{Error, Schema, Source, Workers};
use kraft_model::TopicId;
use kraft_schemas::wire::SchemaId;
use kraft_schemas::{Format, Import};
use serde::Deserialize;

use crate::revision::Revision;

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
    /// The [`Import::importers`] of each.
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
        let import = |((name, text), importers)| Import { name, text, importers };
        let imports = imports.into_iter().zip(importers).map(import).collect();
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

pub(super) struct Entry {
    pub schema: Registered,
    /// The size of its texts.
    pub bytes: usize,
    /// What the registry had said last when the schema was asked for.
    pub revision: Option<Revision>,
}

#[derive(Default)]
pub(super) struct Cache {
    entries: BTreeMap<CacheKey, Entry>,
    bytes: usize,
}

impl Cache {
    /// While the present revision is unknown, an entry of any revision counts.
    pub(super) fn get(&self, key: &CacheKey, present: Option<&Revision>) -> Option<Registered> {
        let entry = self.entries.get(key)?;
        let counts = present.is_none() || entry.revision.as_ref() == present;
        counts.then(|| entry.schema.clone())
    }

    pub(super) fn insert(&mut self, key: CacheKey, entry: Entry) {
        self.remove(&key);
        if self.entries.len() >= KEPT_SCHEMAS || self.bytes >= KEPT_BYTES {
            *self = Cache::default();
        }
        self.bytes += entry.bytes;
        self.entries.insert(key, entry);
    }

    pub(super) fn remove(&mut self, key: &CacheKey) {
        if let Some(entry) = self.entries.remove(key) {
            self.bytes -= entry.bytes;
        }
    }
}
