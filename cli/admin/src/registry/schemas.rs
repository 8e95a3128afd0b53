//! The schemas of the records that a consumer has fetched.

use std::collections::{BTreeMap, BTreeSet};

use kraft_client::Fetched;
use kraft_records::Record;
use kraft_schemas::Schema;
use kraft_schemas::wire::{Framed, KEY_HEADER, SchemaId, VALUE_HEADER};

use super::http::Registry;
use crate::report::Failure;

/// Bytes without a schema can look like any id. After so many that the registry lacks, it is not asked any more.
const UNKNOWN: usize = 1_000;

pub struct Schemas {
    registry: Registry,
    /// Or the reason why there is none.
    known: BTreeMap<SchemaId, Result<Schema, String>>,
    unknown: usize,
}

/// A key or a value that names a schema.
pub struct Decoded {
    pub id: SchemaId,
    /// Or the reason why it cannot be decoded.
    pub json: Result<String, String>,
}

/// Its key and its value.
fn framed<'a>(record: &Record<'a>) -> [Option<Framed<'a>>; 2] {
    [(record.key, KEY_HEADER), (record.value, VALUE_HEADER)].map(|(bytes, name)| {
        Framed::of(bytes?, record.headers().filter(|it| it.0 == name).last().and_then(|it| it.1))
    })
}

impl Schemas {
    pub fn of(registry: Registry) -> Schemas {
        Schemas { registry, known: BTreeMap::new(), unknown: 0 }
    }

    /// Asks for the schemas that these records name. It fails if the registry does.
    pub async fn learn(&mut self, fetched: &Fetched) -> Result<(), Failure> {
        let (mut new, mut scratch) = (BTreeSet::new(), Vec::new());
        for batch in &fetched.batches {
            // Whoever reads the records reports damage.
            let _ = batch.for_each_record(&mut scratch, |record| {
                new.extend(
                    framed(&record)
                        .into_iter()
                        .flatten()
                        .map(|it| it.id)
                        .filter(|it| !self.known.contains_key(it)),
                );
            });
        }
        for id in new {
            if self.unknown >= UNKNOWN {
                break;
            }
            let schema = match self.registry.by_id(id).await? {
                Some(entry) => self
                    .registry
                    .parsed(&entry)
                    .await?
                    .map_err(|why| format!("its schema cannot be parsed: {why}")),
                None => Err("the registry has no schema with this id".to_owned()),
            };
            self.unknown += usize::from(schema.is_err());
            self.known.insert(id, schema);
        }
        Ok(())
    }

    /// Its key and its value, after [`learn`](Self::learn).
    pub fn decode(&self, record: &Record<'_>) -> [Option<Decoded>; 2] {
        let decoded = |framed: Framed<'_>| {
            let json = match self.known.get(&framed.id) {
                Some(Ok(schema)) => schema.decode(&framed).map_err(|why| why.to_string()),
                Some(Err(why)) => Err(why.clone()),
                None => {
                    Err(format!("the registry has lacked {UNKNOWN} ids, and is not asked any more"))
                }
            };
            Decoded { id: framed.id, json }
        };
        framed(record).map(|it| it.map(decoded))
    }
}
