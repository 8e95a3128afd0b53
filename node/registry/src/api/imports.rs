//! Collects the texts of all that a schema refers to, directly or through other schemas. A worker knows
//! no registry, so it must be given them all.

use std::collections::BTreeSet;

use kraft_model::schemas::{Place, Registry, Schema};
use kraft_schemas::Import;

use super::error::Error;

/// The most references of a schema, with those of its references. Real schemas have some tens.
const MAX_REFERENCES: usize = 500;
/// The most bytes in the texts of all that one schema refers to.
const MAX_IMPORTED_BYTES: usize = 4 * kraft_schemas::SCHEMA_BYTES;

/// A reference whose subject has its context.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Target {
    name: String,
    place: Place,
}

/// A step of the walk. It has a stack of its own, because references can form a long chain.
enum Step {
    /// The references of this schema must be visited, unless they were already.
    Visit(Target),
    /// They have been visited, so the schema itself comes next.
    Emit(Import),
}

/// Returns the imports in the order that parsers need: each comes behind its own imports.
pub(super) fn imports_of(
    registry: &Registry,
    subject: &str,
    schema: &Schema,
) -> Result<Vec<Import>, Error> {
    let mut imports = Vec::new();
    let mut visited = BTreeSet::new();
    let mut bytes = 0;
    let mut stack = Vec::new();
    push_references(&mut stack, subject, schema);
    while let Some(step) = stack.pop() {
        let target = match step {
            Step::Visit(target) => target,
            Step::Emit(import) => {
                imports.push(import);
                continue;
            }
        };
        let imported = resolve(registry, &target, &schema.format)?;
        if !visited.insert(target.clone()) {
            continue;
        }
        bytes += imported.text.len();
        if visited.len() > MAX_REFERENCES || bytes > MAX_IMPORTED_BYTES {
            return Err(Error::invalid_schema(format!(
                "it has more than {MAX_REFERENCES} references, or {} MiB of them, which is the limit",
                MAX_IMPORTED_BYTES >> 20
            )));
        }
        let Target { name, place: (imported_subject, _) } = target;
        stack.push(Step::Emit(Import { name, text: imported.text.clone() }));
        push_references(&mut stack, &imported_subject, imported);
    }
    Ok(imports)
}

/// The first reference is pushed last, so it is visited first.
fn push_references(stack: &mut Vec<Step>, subject: &str, schema: &Schema) {
    for reference in schema.references.iter().rev() {
        let target = Target { name: reference.name.clone(), place: reference.place(subject) };
        stack.push(Step::Visit(target));
    }
}

/// Finds the schema of a reference, which must have the same format as the one that imports it.
fn resolve<'a>(registry: &'a Registry, target: &Target, format: &str) -> Result<&'a Schema, Error> {
    let Some(version) = registry.version(&target.place) else {
        return Err(Error::dangling_reference(&target.place));
    };
    if version.schema.format != format {
        return Err(Error::invalid_schema(format!(
            "it is {format}, and its reference '{}' is {}",
            target.name, version.schema.format
        )));
    }
    Ok(&version.schema)
}
