//! All that a schema refers to.

use std::collections::BTreeSet;

use kraft_model::schemas::{Place, Registry, Schema};
use kraft_schemas::{Format, Import};

use super::Answer;
use super::error::Error;

/// With those of its references. Real schemas have some tens.
const REFERENCES: usize = 500;
/// The texts of one schema and of all that it refers to.
const IMPORTED_BYTES: usize = 4 * kraft_schemas::SCHEMA_BYTES;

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
