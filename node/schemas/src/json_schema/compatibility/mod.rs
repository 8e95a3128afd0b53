//! Decides whether the reader's schema allows every value that the writer's allows.
//!
//! This file takes both schemas apart, by `$ref`, `allOf`, `anyOf`, `oneOf`, `enum` and lists of types,
//! until a pair of *plain* schemas is left. `plain` compares these keyword by keyword. That is no proof
//! by logic, so some harmless changes are refused. Some harmful ones pass, too: `oneOf` is compared like
//! `anyOf`, although it refuses a value that fits two of its alternatives.
//!
//! An object is open unless `additionalProperties` closes it, so its writer may have put anything under
//! a name that it does not declare. That is why a reader cannot add a typed property to an open object.

mod plain;

use std::collections::BTreeSet;

use super::keywords::{NOTHING, allows_anything, list, listed_values, types};
use super::parse::JsonSchema;
use super::validate::Validator;
use crate::json::{Json, Member};
use crate::problem::{Problem, wrong};

/// Copying so many bytes of a schema counts as one step.
const BYTES_PER_STEP: usize = 256;

type Verdict = Result<(), Problem>;

struct Comparison<'a> {
    /// It validates by the reader's schema, and has the budget of the comparison.
    validator: Validator<'a>,
    writer: &'a JsonSchema,
    /// Whether the two schemas have changed places, as they do under `not`.
    is_reversed: bool,
    /// The pairs with a `$ref` that are being compared, or have fitted. If such a pair comes again
    /// it is taken to fit, which ends the recursion of a schema that contains itself.
    assumed: BTreeSet<Pair>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Pair {
    reader: Json,
    writer: Json,
    /// The same `$ref` means something else in the other schema.
    is_reversed: bool,
}

impl JsonSchema {
    /// This finds at most one problem.
    pub(crate) fn problems_reading(&self, writer: &JsonSchema) -> Vec<Problem> {
        let mut comparison = Comparison {
            validator: Validator::new(self),
            writer,
            is_reversed: false,
            assumed: BTreeSet::new(),
        };
        let verdict = comparison.reads(self.root(), writer.root());
        match comparison.validator.budget.check().and(verdict) {
            Ok(()) => Vec::new(),
            Err(problem) => vec![problem],
        }
    }
}

impl Comparison<'_> {
    /// Checks that a part of the reader's schema allows all that a part of the writer's does.
    fn reads(&mut self, reader: &Json, writer: &Json) -> Verdict {
        self.validator.budget.spend((copied_bytes(reader) + copied_bytes(writer)) / BYTES_PER_STEP);
        self.validator.budget.enter()?;
        let verdict = if reader.has("$ref") || writer.has("$ref") {
            self.take_apart_once(reader, writer)
        } else {
            self.take_apart(reader, writer)
        };
        self.validator.budget.leave();
        verdict
    }

    /// Checks the opposite of [`reads`](Self::reads): that the writer's part allows all that the
    /// reader's does.
    fn reads_reversed(&mut self, of_writer: &Json, of_reader: &Json) -> Verdict {
        self.reverse();
        let verdict = self.reads(of_writer, of_reader);
        self.reverse();
        verdict
    }

    fn reverse(&mut self) {
        std::mem::swap(&mut self.validator.whole, &mut self.writer);
        self.is_reversed = !self.is_reversed;
    }

    fn take_apart_once(&mut self, reader: &Json, writer: &Json) -> Verdict {
        let pair = Pair {
            reader: without_definitions(reader),
            writer: without_definitions(writer),
            is_reversed: self.is_reversed,
        };
        if !self.assumed.insert(pair.clone()) {
            return Ok(());
        }
        let verdict = self.take_apart(reader, writer);
        if verdict.is_err() {
            self.assumed.remove(&pair);
        }
        verdict
    }

    /// The splits that lose nothing come first: each case of the writer must be read, and each part
    /// of the reader must read it. Only then is one alternative or part chosen, which may miss a fit.
    fn take_apart(&mut self, reader: &Json, writer: &Json) -> Verdict {
        if allows_anything(reader) || *writer == NOTHING {
            return Ok(());
        }
        if let Some(values) = listed_values(writer) {
            return self.reads_each_value(reader, writer, values);
        }
        if let Some(names) = types(writer)
            && names.len() > 1
        {
            for name in names {
                self.reads(reader, &with_keyword(writer, "type", Json::text(name)))?;
            }
            return Ok(());
        }
        if let Some(parts) = parts_of(reader, self.validator.whole) {
            for part in &parts {
                self.reads(part, writer)?;
            }
            return Ok(());
        }
        if let Some(alternatives) = Alternatives::of(writer) {
            for choice in alternatives.choices {
                self.reads(reader, &alternatives.with_only(choice))?;
            }
            return Ok(());
        }
        if let Some(alternatives) = Alternatives::of(reader) {
            return self.one_alternative_reads(reader, &alternatives, writer);
        }
        match parts_of(writer, self.writer) {
            Some(parts) => self.reads_one_of(reader, &parts),
            None => self.compare_plain(reader, writer),
        }
    }

    /// The writer allows only these values, so the reader can simply validate them.
    fn reads_each_value(&mut self, reader: &Json, writer: &Json, values: &[Json]) -> Verdict {
        // A listed value of another type than the writer's can never be written.
        let type_keyword = writer.get("type").map(|names| Member::new("type", names.clone()));
        let of_type = Json::Object(Vec::from_iter(type_keyword));
        let writable =
            Vec::from_iter(values.iter().filter(|value| self.validator.fits(&of_type, value)));
        for value in writable {
            if let Err(problem) = self.validator.check(reader, value) {
                return wrong(format!("a value that may be written is refused: {problem}"));
            }
        }
        Ok(())
    }

    fn one_alternative_reads(
        &mut self,
        reader: &Json,
        alternatives: &Alternatives<'_>,
        writer: &Json,
    ) -> Verdict {
        self.reads(&alternatives.rest, writer)?;
        let Err(problem) =
            self.first_fit(alternatives.choices.iter().map(|choice| (choice, writer)))
        else {
            return Ok(());
        };
        // The writer's own alternatives may be behind a `$ref` or in an `allOf`.
        match parts_of(writer, self.writer) {
            Some(parts) => self.reads_one_of(reader, &parts),
            None => Err(problem),
        }
    }

    /// What is written fits all parts of the writer, so it is enough to read one of them.
    fn reads_one_of(&mut self, reader: &Json, writer_parts: &[Json]) -> Verdict {
        self.first_fit(writer_parts.iter().map(|part| (reader, part)))
    }

    /// Tries pairs of a reader and a writer until one fits, or else returns the deepest problem.
    fn first_fit<'j>(&mut self, pairs: impl Iterator<Item = (&'j Json, &'j Json)>) -> Verdict {
        let mut deepest: Option<Problem> = None;
        for (reader, writer) in pairs {
            let Err(problem) = self.reads(reader, writer) else { return Ok(()) };
            if deepest.as_ref().is_none_or(|known| problem.is_deeper_than(known)) {
                deepest = Some(problem);
            }
        }
        Err(deepest.unwrap_or_else(|| Problem::new("the reader has no alternative")))
    }
}

/// A schema with `anyOf` or `oneOf`. The two are compared alike.
struct Alternatives<'a> {
    choices: &'a [Json],
    /// The other keywords, which hold for every choice.
    rest: Json,
}

impl<'a> Alternatives<'a> {
    fn of(schema: &'a Json) -> Option<Alternatives<'a>> {
        let keyword = ["anyOf", "oneOf"].into_iter().find(|keyword| schema.has(keyword))?;
        Some(Alternatives {
            choices: list(schema, keyword),
            rest: without_keyword(schema, keyword),
        })
    }

    /// The schema that remains when one choice is taken.
    fn with_only(&self, choice: &Json) -> Json {
        let mut parts = list(&self.rest, "allOf").to_vec();
        parts.push(choice.clone());
        with_keyword(&self.rest, "allOf", Json::Array(parts))
    }
}

/// Splits a schema with `$ref` or `allOf` into schemas that a value must all fit. It is a part of `whole`.
fn parts_of(schema: &Json, whole: &JsonSchema) -> Option<Vec<Json>> {
    if let Some(target) = whole.target_of(schema) {
        return Some(vec![target.clone(), without_keyword(schema, "$ref")]);
    }
    let mut parts = schema.get("allOf")?.items().to_vec();
    parts.push(without_keyword(schema, "allOf"));
    Some(parts)
}

/// Definitions can be large, and a `$ref` finds them in the original. So copies leave them out.
fn copied_members(schema: &Json) -> impl Iterator<Item = &Member> {
    schema.members().iter().filter(|member| member.name != "$defs" && member.name != "definitions")
}

fn without_definitions(schema: &Json) -> Json {
    match schema {
        Json::Object(_) => Json::Object(copied_members(schema).cloned().collect()),
        _ => schema.clone(),
    }
}

fn other_keywords(schema: &Json, keyword: &str) -> Vec<Member> {
    copied_members(schema).filter(|member| member.name != keyword).cloned().collect()
}

fn without_keyword(schema: &Json, keyword: &str) -> Json {
    Json::Object(other_keywords(schema, keyword))
}

fn with_keyword(schema: &Json, keyword: &str, value: Json) -> Json {
    let mut members = other_keywords(schema, keyword);
    members.push(Member::new(keyword, value));
    Json::Object(members)
}

/// Roughly the bytes that a copy of a schema takes.
fn copied_bytes(json: &Json) -> usize {
    let content = match json {
        Json::Text(text) => text.len(),
        Json::Array(items) => items.iter().map(copied_bytes).sum(),
        Json::Object(_) => {
            copied_members(json).map(|member| member.name.len() + copied_bytes(&member.value)).sum()
        }
        _ => 0,
    };
    size_of::<Json>() + content
}
