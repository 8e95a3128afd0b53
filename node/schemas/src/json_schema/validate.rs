//! Whether a value fits a schema.

use std::collections::BTreeSet;

use super::keywords::{
    Patterns, SIZES, bound, canonical, dependencies, is_multiple, is_of, items, list, required,
    sizes, type_of, types, values,
};
use super::parse::JsonSchema;
use crate::json::Json;
use crate::limits::Budget;
use crate::problem::{Problem, wrong};

pub(super) struct Validator<'a> {
    of: &'a JsonSchema,
    pub patterns: Patterns,
    pub budget: Budget,
}

impl JsonSchema {
    pub(crate) fn validate(&self, value: &Json) -> Result<(), Problem> {
        let mut validator = Validator::of(self);
        let verdict = validator.check(self.root(), value);
        validator.budget.check().and(verdict)
    }
}

impl<'a> Validator<'a> {
    pub(super) fn of(of: &'a JsonSchema) -> Validator<'a> {
        Validator { of, patterns: Patterns::default(), budget: Budget::default() }
    }

    pub(super) fn check(&mut self, schema: &Json, value: &Json) -> Result<(), Problem> {
        self.budget.enter()?;
        let verdict = self
            .itself(schema, value)
            .and_then(|()| self.parts(schema, value))
            .and_then(|()| self.combined(schema, value));
        self.budget.leave();
        verdict
    }

    fn itself(&mut self, schema: &Json, value: &Json) -> Result<(), Problem> {
        let fails = |what: String| wrong(format!("{} {what}", value.brief()));
        if *schema == Json::Bool(false) {
            return wrong("the schema allows nothing here");
        } else if let Some(allowed) =
            types(schema).filter(|all| !all.iter().any(|it| is_of(type_of(value), it)))
        {
            return fails(format!("is no {}", allowed.join(" or ")));
        } else if let Some(allowed) = values(schema).filter(|all| !self.is_among(all, value)) {
            return fails(format!("is none of {}", Json::Array(allowed.to_vec()).brief()));
        }
        if let Some(number) = value.as_number::<f64>() {
            for (is_upper, signed, side) in [(false, number, "minimum"), (true, -number, "maximum")]
            {
                if bound(schema, is_upper).is_some_and(|it| it > (signed, false)) {
                    return fails(format!("is beyond the {side}"));
                }
            }
            if let Some(step) = schema
                .get("multipleOf")
                .and_then(Json::as_number)
                .filter(|it| !is_multiple(number, *it))
            {
                return fails(format!("is no multiple of {step}"));
            }
        }
        let size = value
            .as_text()
            .map_or(value.items().len() + value.members().len(), |it| it.chars().count());
        if let Some((_, of)) =
            SIZES.iter().find(|it| it.0 == type_of(value) && !sizes(schema, it.1).contains(&size))
        {
            return fails(format!("has the size {size}, which min{of} or max{of} forbids"));
        }
        match schema.get("pattern").and_then(Json::as_text).zip(value.as_text()) {
            Some((pattern, text)) if self.patterns.finds(pattern, text) == Some(false) => {
                fails(format!("does not match {pattern}"))
            }
            _ => Ok(()),
        }
    }

    fn parts(&mut self, schema: &Json, value: &Json) -> Result<(), Problem> {
        match value {
            Json::Array(all) => self.array(schema, all),
            Json::Object(_) => self.object(schema, value),
            _ => Ok(()),
        }
    }

    fn array(&mut self, schema: &Json, all: &[Json]) -> Result<(), Problem> {
        let (first, rest) = items(schema);
        all.iter().enumerate().try_for_each(|(at, it)| {
            self.check(first.get(at).unwrap_or(rest), it).map_err(|it| it.within(at))
        })?;
        if schema.get("uniqueItems") == Some(&Json::Bool(true))
            && BTreeSet::from_iter(all.iter().map(canonical)).len() < all.len()
        {
            return wrong("it has an item twice");
        }
        let Some(wanted) = schema.get("contains") else { return Ok(()) };
        let count = all.iter().filter(|it| self.check(wanted, it).is_ok()).count();
        match sizes(schema, "Contains").contains(&count)
            && (count > 0 || schema.get("minContains").is_some())
        {
            true => Ok(()),
            false => wrong(format!("{count} of its items fit \"contains\"")),
        }
    }

    fn object(&mut self, schema: &Json, value: &Json) -> Result<(), Problem> {
        let mut needed = Vec::from_iter(required(schema));
        for (_, dependency) in dependencies(schema).filter(|it| value.get(&it.0).is_some()) {
            match dependency {
                Json::Array(names) => needed.extend(names.iter().filter_map(Json::as_text)),
                schema => self.check(schema, value)?,
            }
        }
        if let Some(missing) = needed.iter().find(|it| value.get(it).is_none()) {
            return Err(Problem::new("the property is missing").within(missing));
        }
        for (name, member) in value.members() {
            schema.get("propertyNames").map_or(Ok(()), |it| self.check(it, &Json::text(name)))?;
            for schema in self.patterns.of_property(schema, name) {
                self.check(schema, member).map_err(|it| it.within(name))?;
            }
        }
        Ok(())
    }

    fn combined(&mut self, schema: &Json, value: &Json) -> Result<(), Problem> {
        self.of
            .target(schema)
            .into_iter()
            .chain(list(schema, "allOf"))
            .try_for_each(|it| self.check(it, value))?;
        for keyword in ["anyOf", "oneOf"].into_iter().filter(|it| schema.get(it).is_some()) {
            let problems = Vec::from_iter(
                list(schema, keyword).iter().filter_map(|it| self.check(it, value).err()),
            );
            match list(schema, keyword).len() - problems.len() {
                0 => {
                    let deepest = problems
                        .into_iter()
                        .filter(|it| !it.path.is_empty())
                        .max_by_key(|it| it.path.len());
                    return Err(deepest.unwrap_or_else(|| {
                        Problem::new(format!("{} fits nothing in {keyword}", value.brief()))
                    }));
                }
                count @ 2.. if keyword == "oneOf" => {
                    return wrong(format!("{} fits {count} schemas of oneOf", value.brief()));
                }
                _ => {}
            }
        }
        if schema.get("not").is_some_and(|it| self.check(it, value).is_ok()) {
            return wrong(format!("{} fits what \"not\" forbids", value.brief()));
        }
        let branch = schema
            .get("if")
            .and_then(|it| schema.get(if self.check(it, value).is_ok() { "then" } else { "else" }));
        branch.map_or(Ok(()), |it| self.check(it, value))
    }

    fn is_among(&mut self, all: &[Json], value: &Json) -> bool {
        let wanted = canonical(value);
        let found = all
            .iter()
            .position(|it| it == value)
            .or_else(|| all.iter().position(|it| canonical(it) == wanted));
        self.budget.spend(found.unwrap_or(all.len()) / 16);
        found.is_some()
    }
}
