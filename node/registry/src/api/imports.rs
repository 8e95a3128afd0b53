//! Stored schemas, parsed with all that they refer to.

use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Mutex, PoisonError};

use kraft_model::schemas::{Place, Registry, Schema};
use kraft_schemas::{Format, Import, Schema as Parsed};

use super::Answer;
use super::error::Error;

/// With those of its references. Real schemas have some tens.
const REFERENCES: usize = 500;
/// The texts of one schema and of all that it refers to.
const IMPORTED_BYTES: usize = 4 * kraft_schemas::SCHEMA_BYTES;
/// Beyond these bytes [`Forms`] begins again.
const KEPT_BYTES: usize = 64 << 20;

pub(super) fn format_of(name: &str) -> Answer<Format> {
    let unknown =
        |_| Error::invalid(format!("its schemaType is '{name}', and not AVRO, PROTOBUF or JSON"));
    serde_json::from_value(name.into()).map_err(unknown)
}

/// Each behind its own imports.
pub(super) fn imports(registry: &Registry, subject: &str, schema: &Schema) -> Answer<Vec<Import>> {
    let of = |subject: &str, schema: &Schema| -> Vec<(String, Place, bool)> {
        schema
            .references
            .iter()
            .rev()
            .map(|it| (it.name.clone(), it.place(subject), false))
            .collect()
    };
    let (mut due, mut begun, mut imports, mut bytes) =
        (of(subject, schema), BTreeSet::new(), Vec::new(), 0);
    while let Some((name, place, is_complete)) = due.pop() {
        let other = &registry.version(&place).ok_or_else(|| Error::dangling(&place))?.schema;
        if other.format != schema.format {
            return Err(Error::invalid(format!(
                "it is {}, and its reference '{name}' is {}",
                schema.format, other.format
            )));
        } else if is_complete {
            imports.push(Import { name, text: other.text.clone() });
        } else if begun.insert((name.clone(), place.clone())) {
            bytes += other.text.len();
            if begun.len() > REFERENCES || bytes > IMPORTED_BYTES {
                return Err(Error::invalid(format!(
                    "it has more than {REFERENCES} references, or {} MiB of them, which is the limit",
                    IMPORTED_BYTES >> 20
                )));
            }
            let own = of(&place.0, other);
            due.push((name, place, true));
            due.extend(own);
        }
    }
    Ok(imports)
}

pub(super) fn parsed(registry: &Registry, subject: &str, schema: &Schema) -> Answer<Parsed> {
    let (format, imports) = (format_of(&schema.format)?, imports(registry, subject, schema)?);
    Parsed::parse(format, &schema.text, &imports)
        .map_err(|why| Error::invalid(format!("as {}: {why}", format.name())))
}

/// The printed texts of stored schemas. Another registry may have stored a text in any form, and a look-up compares with
/// all versions of its subject.
#[derive(Default)]
pub struct Forms(Mutex<Kept>);

#[derive(Default)]
struct Kept {
    /// By the address of the schema, which the entry keeps from being used again. Empty if it cannot be parsed.
    texts: HashMap<usize, (Arc<Schema>, Arc<str>)>,
    bytes: usize,
}

impl Forms {
    /// With its references inlined, if it is Avro. Otherwise the text does not depend on them.
    pub(super) fn of(&self, registry: &Registry, subject: &str, schema: &Arc<Schema>) -> Arc<str> {
        let (key, kept) =
            (Arc::as_ptr(schema).addr(), || self.0.lock().unwrap_or_else(PoisonError::into_inner));
        if let Some((_, text)) = kept().texts.get(&key) {
            return text.clone();
        }
        let text: Arc<str> =
            parsed(registry, subject, schema).map(|it| it.inlined()).unwrap_or_default().into();
        let mut kept = kept();
        if kept.bytes > KEPT_BYTES {
            *kept = Kept::default();
        }
        kept.bytes += text.len() + schema.text.len();
        kept.texts.insert(key, (schema.clone(), text.clone()));
        text
    }
}
