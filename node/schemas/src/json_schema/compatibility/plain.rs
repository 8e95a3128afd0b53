//! Compares two plain schemas keyword by keyword. Each keyword of the reader must be at most as strict
//! as the writer's, unless it is for a type that the writer never writes.

use std::collections::BTreeSet;

use super::{Comparison, Verdict};
use crate::json::{Json, Member};
use crate::json_schema::keywords::{
    ANYTHING, ItemSchemas, NOTHING, SIZES, Side, additional_properties, allows_anything, canonical,
    declared_property, demands_unique_items, dependencies, is_multiple, is_required, is_subtype,
    listed_values, members, multiple_of, required, types,
};
use crate::problem::{Problem, wrong};

/// Adding a property to an open object is the commonest refusal, so its message names the cure.
const OPEN_OBJECT: &str = "the writer's object is open, so it may have written anything under this name; \
                           set \"additionalProperties\": false from the first version on";
/// Nothing tells whether one value of these keywords is stricter than another. So they may be
/// removed, but neither added nor changed.
const OPAQUE: [&str; 6] = ["pattern", "contains", "propertyNames", "if", "then", "else"];

impl Comparison<'_> {
    pub(super) fn compare_plain(&mut self, reader: &Json, writer: &Json) -> Verdict {
        if *reader == NOTHING {
            return wrong("it may be written, and the reader allows nothing here");
        }
        let written_type = written_type(writer);
        compare_types(reader, written_type)?;
        if listed_values(reader).is_some() {
            return wrong("the reader allows only some values");
        }
        compare_opaque(reader, writer)?;
        self.compare_not(reader, writer)?;

        let may_write = |name| written_type.is_none_or(|written| is_subtype(written, name));
        for keywords in SIZES.iter().filter(|keywords| may_write(keywords.for_type)) {
            let read = keywords.allowed_by(reader);
            let written = keywords.allowed_by(writer);
            if read.start() > written.start() || read.end() < written.end() {
                return wrong(format!(
                    "the reader has a stricter {} or {}",
                    keywords.min, keywords.max
                ));
            }
        }
        if may_write("number") {
            compare_numbers(reader, writer)?;
        }
        if may_write("array") {
            self.compare_arrays(reader, writer)?;
        }
        if may_write("object") {
            self.compare_objects(reader, writer)?;
        }
        Ok(())
    }

    /// The writer must forbid all that the reader forbids.
    fn compare_not(&mut self, reader: &Json, writer: &Json) -> Verdict {
        let Some(forbidden) = reader.get("not") else { return Ok(()) };
        let never_written = writer.get("not").unwrap_or(&NOTHING);
        self.reads_reversed(never_written, forbidden)
            .map_err(|_| Problem::new("the reader's \"not\" forbids more"))
    }

    fn compare_arrays(&mut self, reader: &Json, writer: &Json) -> Verdict {
        if demands_unique_items(reader) && !demands_unique_items(writer) {
            return wrong("only the reader demands unique items");
        }
        let read = ItemSchemas::of(reader);
        let written = ItemSchemas::of(writer);
        for index in 0..read.prefix.len().max(written.prefix.len()) {
            self.reads(read.at(index), written.at(index))
                .map_err(|problem| problem.within(index))?;
        }
        self.reads(read.rest, written.rest).map_err(|problem| problem.within("*"))
    }

    fn compare_objects(&mut self, reader: &Json, writer: &Json) -> Verdict {
        let mut declared = BTreeSet::new();
        for property in members_of_both(reader, writer, "properties") {
            declared.insert(&property.name);
        }
        for name in declared {
            self.compare_property(reader, writer, name).map_err(|problem| problem.within(name))?;
        }
        compare_required(reader, writer)?;
        for Member { name: pattern, .. } in members_of_both(reader, writer, "patternProperties") {
            self.reads(schema_of_pattern(reader, pattern), schema_of_pattern(writer, pattern))
                .map_err(|problem| problem.within(pattern))?;
        }
        self.compare_dependencies(reader, writer)?;
        self.reads(additional_properties(reader), additional_properties(writer))
            .map_err(|problem| problem.within("*"))
    }

    /// Each schema that the reader has for the property must read one of those that the writer has.
    fn compare_property(&mut self, reader: &Json, writer: &Json, name: &str) -> Verdict {
        let written = self.validator.patterns.schemas_of_property(writer, name);
        let is_additional = std::ptr::eq(written[0], additional_properties(writer));
        let is_open = is_additional && allows_anything(written[0]);
        for read in self.validator.patterns.schemas_of_property(reader, name) {
            match self.first_fit(written.iter().map(|written| (read, *written))) {
                Ok(()) => {}
                Err(_) if is_open => return wrong(OPEN_OBJECT),
                Err(problem) => return Err(problem),
            }
        }
        Ok(())
    }

    fn compare_dependencies(&mut self, reader: &Json, writer: &Json) -> Verdict {
        for Member { name, value: read } in dependencies(reader) {
            let of_writer = dependencies(writer).find(|dependency| dependency.name == *name);
            let written = of_writer.map_or(&ANYTHING, |dependency| &dependency.value);
            match (read, written) {
                (Json::Array(needed), _) if is_subset(needed, written.items()) => {}
                (Json::Array(_), _) | (_, Json::Array(_)) => {
                    return Err(Problem::new("the reader has a new dependency").within(name));
                }
                _ => self.reads(read, written)?,
            }
        }
        Ok(())
    }
}

/// The one type that a plain schema writes, or `None` if it may write any. A schema with `properties`
/// is taken to write objects.
fn written_type(writer: &Json) -> Option<&str> {
    match types(writer).unwrap_or_default().first() {
        Some(name) => Some(name),
        None if writer.has("properties") => Some("object"),
        None => None,
    }
}

fn compare_types(reader: &Json, written_type: Option<&str>) -> Verdict {
    let Some(read_types) = types(reader) else { return Ok(()) };
    if let Some(written) = written_type
        && read_types.iter().any(|read| is_subtype(written, read))
    {
        return Ok(());
    }
    wrong(format!(
        "it is written as {}, and read as {}",
        written_type.unwrap_or("anything"),
        read_types.join(" or ")
    ))
}

fn compare_opaque(reader: &Json, writer: &Json) -> Verdict {
    for keyword in OPAQUE {
        if let Some(read) = reader.get(keyword)
            && writer.get(keyword).is_none_or(|written| canonical(written) != canonical(read))
        {
            return wrong(format!("the reader has a new \"{keyword}\""));
        }
    }
    Ok(())
}

fn compare_numbers(reader: &Json, writer: &Json) -> Verdict {
    // No bound at all is less than any bound.
    if Side::BOTH.iter().any(|side| side.bound(reader) > side.bound(writer)) {
        return wrong("the reader has a stricter minimum or maximum");
    }
    if let Some(read_step) = multiple_of(reader)
        && multiple_of(writer).is_none_or(|written_step| !is_multiple(written_step, read_step))
    {
        return wrong("the reader has a stricter multipleOf");
    }
    Ok(())
}

/// A property may become required if it has a default, which the reader can fill in.
fn compare_required(reader: &Json, writer: &Json) -> Verdict {
    for name in required(reader) {
        let has_default =
            declared_property(reader, name).is_some_and(|property| property.has("default"));
        if !is_required(writer, name) && !has_default {
            let reason = "only the reader requires the property, and has no default for it";
            return Err(Problem::new(reason).within(name));
        }
    }
    Ok(())
}

fn members_of_both<'a>(
    reader: &'a Json,
    writer: &'a Json,
    keyword: &str,
) -> impl Iterator<Item = &'a Member> {
    members(reader, keyword).iter().chain(members(writer, keyword))
}

/// Patterns are compared by their text. For a schema that lacks one, its names are additional.
fn schema_of_pattern<'a>(schema: &'a Json, pattern: &str) -> &'a Json {
    let own = schema.get("patternProperties").and_then(|patterns| patterns.get(pattern));
    own.unwrap_or(additional_properties(schema))
}

fn is_subset(some: &[Json], all: &[Json]) -> bool {
    some.iter().all(|name| all.contains(name))
}
