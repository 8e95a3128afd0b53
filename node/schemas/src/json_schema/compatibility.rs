//! Whether one schema allows all that another allows. It compares keywords, so it refuses some changes that are harmless.

use std::collections::BTreeSet;

use super::keywords::{
    ANY, SIZES, additional, bound, canonical, dependencies, is_multiple, is_of, items, list,
    members, required, sizes, types, values,
};
use super::parse::JsonSchema;
use super::validate::Validator;
use crate::json::Json;
use crate::problem::{Problem, wrong};

const OPEN: &str = "the writer's object is open, so it may have written anything under this name; \
                    set \"additionalProperties\": false from the first version on";
/// They may be removed, but neither added nor changed.
const OPAQUE: [&str; 6] = ["pattern", "contains", "propertyNames", "if", "then", "else"];

const BYTES_OF_STEP: usize = 256;

type Verdict = Result<(), Problem>;

struct Comparison<'a> {
    /// The reader's schema, and the writer's.
    sides: [&'a JsonSchema; 2],
    validator: Validator<'a>,
    /// The pairs of references that are being compared, or have fitted. That ends recursion.
    assumed: BTreeSet<[Json; 2]>,
}

impl JsonSchema {
    pub(crate) fn problems_reading(&self, writer: &JsonSchema) -> Vec<Problem> {
        let mut comparison = Comparison {
            sides: [self, writer],
            validator: Validator::of(self),
            assumed: BTreeSet::new(),
        };
        let verdict = comparison.fits(self.root(), writer.root());
        comparison.validator.budget.check().and(verdict).err().into_iter().collect()
    }
}

/// Roughly those that a copy takes. Definitions are not copied.
fn bytes(json: &Json) -> usize {
    let members = json.members().iter().filter(|it| !["$defs", "definitions"].contains(&&*it.0));
    size_of::<Json>()
        + json.as_text().map_or(0, str::len)
        + json.items().iter().map(bytes).sum::<usize>()
        + members.map(|it| it.0.len() + bytes(&it.1)).sum::<usize>()
}

/// The schema with another value for a keyword, or without it.
fn changed(schema: &Json, keyword: &str, value: Option<Json>) -> Json {
    let others = schema
        .members()
        .iter()
        .filter(|it| ![keyword, "$defs", "definitions"].contains(&&*it.0))
        .cloned();
    Json::Object(others.chain(value.map(|it| (keyword.to_owned(), it))).collect())
}

/// The schemas of which a value fits at least one, and the rest of the keywords.
fn alternatives(schema: &Json) -> Option<(&[Json], Json)> {
    let keyword = ["anyOf", "oneOf"].into_iter().find(|it| schema.get(it).is_some())?;
    Some((list(schema, keyword), changed(schema, keyword, None)))
}

impl Comparison<'_> {
    fn fits(&mut self, reader: &Json, writer: &Json) -> Verdict {
        // A step copies parts of both.
        self.validator.budget.spend((bytes(reader) + bytes(writer)) / BYTES_OF_STEP);
        self.validator.budget.enter()?;
        let is_recursive = reader.get("$ref").or(writer.get("$ref")).is_some();
        let pair = is_recursive.then(|| [reader, writer].map(|it| changed(it, "", None)));
        let is_new = pair.clone().is_none_or(|it| self.assumed.insert(it));
        let verdict = if is_new { self.taken_apart(reader, writer) } else { Ok(()) };
        if let Some(pair) = pair.filter(|_| verdict.is_err()) {
            self.assumed.remove(&pair);
        }
        self.validator.budget.leave();
        verdict
    }

    /// The schemas that a value must all fit, if it has several.
    fn conjuncts(&self, side: usize, schema: &Json) -> Option<Vec<Json>> {
        match self.sides[side].target(schema) {
            Some(target) => Some(vec![target.clone(), changed(schema, "$ref", None)]),
            None => schema
                .get("allOf")
                .map(|all| [all.items(), &[changed(schema, "allOf", None)]].concat()),
        }
    }

    fn taken_apart(&mut self, reader: &Json, writer: &Json) -> Verdict {
        if *reader == ANY || *reader == Json::Object(Vec::new()) || *writer == Json::Bool(false) {
            Ok(())
        } else if let Some(written) = values(writer) {
            let kinds = changed(&Json::Null, "type", writer.get("type").cloned());
            let possible = Vec::from_iter(
                written.iter().filter(|it| self.validator.check(&kinds, it).is_ok()),
            );
            possible.into_iter().try_for_each(|it| {
                self.validator
                    .check(reader, it)
                    .or_else(|why| wrong(format!("a value that may be written is refused: {why}")))
            })
        } else if let Some(several) = types(writer).filter(|it| it.len() > 1) {
            several.iter().try_for_each(|it| {
                self.fits(reader, &changed(writer, "type", Some(Json::text(*it))))
            })
        } else if let Some(all) = self.conjuncts(0, reader) {
            all.iter().try_for_each(|it| self.fits(it, writer))
        } else if let Some((each, rest)) = alternatives(writer) {
            let with_rest = |it: &Json| {
                changed(
                    &rest,
                    "allOf",
                    Some(Json::Array([list(&rest, "allOf"), std::slice::from_ref(it)].concat())),
                )
            };
            each.iter().try_for_each(|it| self.fits(reader, &with_rest(it)))
        } else if let Some((any, rest)) = alternatives(reader) {
            self.fits(&rest, writer)?;
            self.first_fit(any.iter().map(|it| (it, writer)))
                .or_else(|why| self.by_parts(reader, writer).unwrap_or(Err(why)))
        } else {
            self.by_parts(reader, writer).unwrap_or_else(|| self.plain(reader, writer))
        }
    }

    /// What is written fits all parts of the writer, so one of them is enough.
    fn by_parts(&mut self, reader: &Json, writer: &Json) -> Option<Verdict> {
        let parts = self.conjuncts(1, writer)?;
        Some(self.first_fit(parts.iter().map(|it| (reader, it))))
    }

    fn first_fit<'j>(&mut self, pairs: impl Iterator<Item = (&'j Json, &'j Json)>) -> Verdict {
        let mut deepest = None::<Problem>;
        for (reader, writer) in pairs {
            let Err(problem) = self.fits(reader, writer) else { return Ok(()) };
            deepest = deepest.filter(|it| it.path.len() >= problem.path.len()).or(Some(problem));
        }
        Err(deepest.unwrap_or_else(|| Problem::new("the reader has no alternative")))
    }

    fn plain(&mut self, reader: &Json, writer: &Json) -> Verdict {
        let written = types(writer)
            .and_then(|it| it.first().copied())
            .or(writer.get("properties").map(|_| "object"));
        if *reader == Json::Bool(false) {
            return wrong("it may be written, and the reader allows nothing here");
        } else if let Some(read) = types(reader)
            .filter(|all| !all.iter().any(|wide| written.is_some_and(|it| is_of(it, wide))))
        {
            return wrong(format!(
                "it is written as {}, and read as {}",
                written.unwrap_or("anything"),
                read.join(" or ")
            ));
        } else if values(reader).is_some() {
            return wrong("the reader allows only some values");
        } else if let Some(keyword) = OPAQUE.iter().find(|it| {
            reader.get(it).is_some_and(|own| Some(canonical(own)) != writer.get(it).map(canonical))
        }) {
            return wrong(format!("the reader has a new \"{keyword}\""));
        }
        if let Some(forbidden) = reader.get("not") {
            self.sides.reverse();
            let verdict = self.fits(writer.get("not").unwrap_or(&Json::Bool(false)), forbidden);
            self.sides.reverse();
            verdict.or_else(|_| wrong("the reader's \"not\" forbids more"))?;
        }
        let may_be = |kind| written.is_none_or(|it| is_of(it, kind));
        for (_, of) in SIZES.iter().filter(|it| may_be(it.0)) {
            let (read, written) = (sizes(reader, of), sizes(writer, of));
            if read.start() > written.start() || read.end() < written.end() {
                return wrong(format!("the reader has a stricter min{of} or max{of}"));
            }
        }
        if may_be("number") {
            numbers(reader, writer)?;
        }
        if may_be("array") {
            self.arrays(reader, writer)?;
        }
        if may_be("object") { self.objects(reader, writer) } else { Ok(()) }
    }

    fn arrays(&mut self, reader: &Json, writer: &Json) -> Verdict {
        let is_unique = |it: &Json| it.get("uniqueItems") == Some(&Json::Bool(true));
        if is_unique(reader) && !is_unique(writer) {
            return wrong("only the reader demands unique items");
        }
        let ((first, rest), (written, written_rest)) = (items(reader), items(writer));
        for at in 0..first.len().max(written.len()) {
            self.fits(first.get(at).unwrap_or(rest), written.get(at).unwrap_or(written_rest))
                .map_err(|it| it.within(at))?;
        }
        self.fits(rest, written_rest).map_err(|it| it.within("*"))
    }

    fn objects(&mut self, reader: &Json, writer: &Json) -> Verdict {
        let names = BTreeSet::from_iter(
            [reader, writer].into_iter().flat_map(|it| members(it, "properties")).map(|it| &*it.0),
        );
        for name in names {
            let written = self.validator.patterns.of_property(writer, name);
            let is_open = std::ptr::eq(written[0], additional(writer))
                && (*written[0] == ANY || *written[0] == Json::Object(Vec::new()));
            for read in self.validator.patterns.of_property(reader, name) {
                let verdict = self.first_fit(written.iter().map(|it| (read, *it)));
                verdict.map_err(|it| if is_open { Problem::new(OPEN) } else { it }.within(name))?;
            }
        }
        let has_default =
            |name| reader.get("properties").and_then(|it| it.get(name)?.get("default")).is_some();
        if let Some(name) = required(reader)
            .find(|name| required(writer).all(|it| it != *name) && !has_default(name))
        {
            return Err(Problem::new(
                "only the reader requires the property, and has no default for it",
            )
            .within(name));
        }
        for (pattern, _) in
            [reader, writer].into_iter().flat_map(|it| members(it, "patternProperties"))
        {
            let [read, written] = [reader, writer].map(|it| {
                it.get("patternProperties").and_then(|it| it.get(pattern)).unwrap_or(additional(it))
            });
            self.fits(read, written).map_err(|it| it.within(pattern))?;
        }
        for (name, needs) in dependencies(reader) {
            match (needs, dependencies(writer).find(|it| it.0 == *name).map_or(&ANY, |it| &it.1)) {
                (Json::Array(names), before)
                    if names.iter().all(|it| before.items().contains(it)) => {}
                (Json::Array(_), _) | (_, Json::Array(_)) => {
                    return Err(Problem::new("the reader has a new dependency").within(name));
                }
                (schema, before) => self.fits(schema, before)?,
            }
        }
        self.fits(additional(reader), additional(writer)).map_err(|it| it.within("*"))
    }
}

fn numbers(reader: &Json, writer: &Json) -> Verdict {
    let step = |it: &Json| it.get("multipleOf")?.as_number::<f64>();
    if bound(reader, false) > bound(writer, false) || bound(reader, true) > bound(writer, true) {
        wrong("the reader has a stricter minimum or maximum")
    } else if step(reader)
        .is_some_and(|read| step(writer).is_none_or(|written| !is_multiple(written, read)))
    {
        wrong("the reader has a stricter multipleOf")
    } else {
        Ok(())
    }
}
