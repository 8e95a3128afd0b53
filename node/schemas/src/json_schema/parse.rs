//! Parses a schema and its imports, and links them.
//!
//! First a [`Survey`] walks each document: it checks the keywords, and notes the addresses and the
//! references. Then the [`Linker`] replaces each `$ref` by the location of its target, so that later
//! code can follow it without knowing the `$id`s around it.

use std::collections::{BTreeSet, VecDeque};

use super::address::{self, Addresses, Location, follow_link, without_fragment};
use super::keywords::declared_property;
use super::syntax::{check_keywords, subschemas};
use crate::import::Import;
use crate::json::Json;
use crate::problem::{Problem, wrong};

/// The longest pointer and base of a schema together. Each schema below it has a copy of both.
const PLACE_BYTES: usize = 8_192;

pub(crate) struct JsonSchema {
    /// The schema as the user has written it, which is what a registry stores.
    pub(crate) written: Json,
    /// The imports, and last the schema itself, with each `$ref` as a [link](Location::to_link).
    documents: Vec<Json>,
}

impl JsonSchema {
    pub(crate) fn parse(text: &str, imports: &[Import]) -> Result<JsonSchema, Problem> {
        let linker = Linker::link(text, imports)?;
        if let Some(name) = linker.missing.first() {
            return wrong(format!("no reference has the name '{name}', and nothing is fetched"));
        }
        Ok(linker.schema)
    }

    pub(crate) fn needs(text: &str) -> Result<Vec<String>, Problem> {
        Ok(Linker::link(text, &[])?.missing.into_iter().collect())
    }

    pub(crate) fn has_field(&self, name: &str) -> bool {
        declared_property(&self.written, name).is_some()
    }

    pub(super) fn root(&self) -> &Json {
        &self.documents[self.documents.len() - 1]
    }

    /// The target of the `$ref` that a part of this schema has.
    pub(super) fn target_of(&self, part: &Json) -> Option<&Json> {
        follow_link(part.text_at("$ref")?, &self.documents)
    }
}

/// Where a schema is, and how its references are read.
struct Place {
    location: Location,
    /// The address that its references are relative to.
    base: String,
}

/// A `$ref` that is not linked yet.
struct Reference {
    /// The place of the schema that has it.
    place: Place,
    written: String,
}

#[derive(Default)]
struct Survey {
    addresses: Addresses,
    references: VecDeque<Reference>,
}

impl Survey {
    /// Parses and surveys a document. The schema's own has the empty name.
    fn document(&mut self, index: usize, name: &str, text: &str) -> Result<Json, Problem> {
        self.addresses.add_document(name, index);
        let json = Json::parse(text)?;
        self.schema(&json, Place { location: Location::root_of(index), base: name.to_owned() })?;
        Ok(json)
    }

    /// Checks a schema and those within it, and notes their addresses and references.
    fn schema(&mut self, schema: &Json, mut place: Place) -> Result<(), Problem> {
        if let Err(reason) = check_keywords(schema) {
            return Err(Problem { path: place.location.pointer, reason });
        }
        // Draft 4 calls it `id`.
        if let Some(id) = schema.text_at("$id").or(schema.text_at("id")) {
            self.name(&mut place, id);
        }
        if let Some(anchor) = schema.text_at("$anchor") {
            self.name(&mut place, &format!("#{anchor}"));
        }
        if place.location.pointer.len() + place.base.len() > PLACE_BYTES {
            return wrong(format!(
                "a path with its $id has more than {PLACE_BYTES} bytes, which is the limit"
            ));
        }
        let place_at = |pointer: &str| Place {
            location: place.location.join(pointer),
            base: place.base.clone(),
        };
        if let Some(written) = schema.text_at("$ref") {
            self.references.push_back(Reference { place: place_at(""), written: written.into() });
        }
        for inner in subschemas(schema) {
            self.schema(inner.schema, place_at(&inner.pointer))?;
        }
        Ok(())
    }

    /// Gives a schema an address, which also becomes the base of its references.
    fn name(&mut self, place: &mut Place, id: &str) {
        let address = address::join(&place.base, id.trim_end_matches('#'));
        self.addresses.add_schema(&address, &place.location);
        place.base = without_fragment(&address).to_owned();
    }
}

struct Linker<'a> {
    imports: &'a [Import],
    schema: JsonSchema,
    survey: Survey,
    /// The targets that were surveyed on their own.
    surveyed_targets: BTreeSet<Location>,
    /// The names of the documents that are referred to, and not given.
    missing: BTreeSet<String>,
}

impl<'a> Linker<'a> {
    fn link(text: &str, imports: &'a [Import]) -> Result<Linker<'a>, Problem> {
        let mut survey = Survey::default();
        let mut documents = Vec::new();
        for Import { name, text } in imports {
            match survey.document(documents.len(), name, text) {
                Ok(document) => documents.push(document),
                Err(problem) if name.is_empty() => return Err(problem),
                Err(problem) => return Err(problem.in_reference(name)),
            }
        }
        let written = survey.document(documents.len(), "", text)?;
        documents.push(written.clone());
        let mut linker = Linker {
            imports,
            schema: JsonSchema { written, documents },
            survey,
            surveyed_targets: BTreeSet::new(),
            missing: BTreeSet::new(),
        };
        // The survey of a target can find a reference again, which must not be linked twice.
        let mut linked = BTreeSet::new();
        while let Some(reference) = linker.survey.references.pop_back() {
            if linked.insert(reference.place.location.clone()) {
                linker.link_reference(&reference)?;
            }
        }
        Ok(linker)
    }

    fn link_reference(&mut self, Reference { place, written }: &Reference) -> Result<(), Problem> {
        let Some(target) = self.survey.addresses.resolve(&place.base, written) else {
            let file = without_fragment(written);
            self.missing.insert(if file.is_empty() { written } else { file }.to_owned());
            return Ok(());
        };
        let link = target.to_link();
        let Some(target_schema) = follow_link(&link, &self.schema.documents) else {
            let reason = format!("there is nothing at '{written}'");
            return Err(Problem { path: place.location.pointer.clone(), reason });
        };
        // A target may be under a keyword that no survey enters, such as OpenAPI's `components`.
        if self.surveyed_targets.insert(target.clone()) {
            let base = self.base_of_target(&target, place);
            let mut of_target = Survey::default();
            of_target.schema(target_schema, Place { location: target, base })?;
            // These come last, because the survey of a whole document knows their bases better.
            for reference in of_target.references.into_iter().rev() {
                self.survey.references.push_front(reference);
            }
        }
        if let Some(value) = place.location.join("/$ref").find_mut(&mut self.schema.documents) {
            *value = Json::Text(link);
        }
        Ok(())
    }

    /// A target has the base of its referrer, or the name of its document if that is another one.
    fn base_of_target(&self, target: &Location, referrer: &Place) -> String {
        if target.document == referrer.location.document {
            return referrer.base.clone();
        }
        self.imports.get(target.document).map(|import| import.name.clone()).unwrap_or_default()
    }
}
