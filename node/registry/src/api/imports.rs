//! Collects the texts of all that a schema refers to, directly or through other schemas. A worker knows
//! no registry, so it must be given them all.

use kraft_model::schemas::{Place, Registry, Schema};
use kraft_schemas::{Import, Link, collect_imports};

use super::error::Error;

/// The most references of a schema, with those of its references. Real schemas have some tens.
const MAX_REFERENCES: usize = 500;
/// The most bytes in the texts of all that one schema refers to.
const MAX_IMPORTED_BYTES: usize = 4 * kraft_schemas::SCHEMA_BYTES;

/// Returns the imports in the order that parsers need: each comes behind its own imports.
pub(super) fn imports_of(
    registry: &Registry,
    subject: &str,
    schema: &Schema,
) -> Result<Vec<Import>, Error> {
    let (mut count, mut bytes) = (0, 0);
    collect_imports(links(subject, schema), |link| {
        let imported = resolve(registry, link, &schema.format)?;
        count += 1;
        bytes += imported.text.len();
        if count > MAX_REFERENCES || bytes > MAX_IMPORTED_BYTES {
            return Err(Error::invalid_schema(format!(
                "it has more than {MAX_REFERENCES} references, or {} MiB of them, which is the limit",
                MAX_IMPORTED_BYTES >> 20
            )));
        }
        let (imported_subject, _) = &link.target;
        Ok((imported.text.clone(), links(imported_subject, imported)))
    })
}

fn links(subject: &str, schema: &Schema) -> Vec<Link<Place>> {
    let references = schema.references.iter();
    references
        .map(|reference| Link { name: reference.name.clone(), target: reference.place(subject) })
        .collect()
}

/// Finds the schema of a reference, which must have the same format as the one that imports it.
fn resolve<'a>(
    registry: &'a Registry,
    link: &Link<Place>,
    format: &str,
) -> Result<&'a Schema, Error> {
    let Some(version) = registry.version(&link.target) else {
        return Err(Error::dangling_reference(&link.target));
    };
    if version.schema.format != format {
        return Err(Error::invalid_schema(format!(
            "it is {format}, and its reference '{}' is {}",
            link.name, version.schema.format
        )));
    }
    Ok(&version.schema)
}
