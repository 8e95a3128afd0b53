//! Checks whether a value fits a schema, and reports the first keyword that it does not fit.
//!
//! The generator and the check of compatibility use the [`Validator`] too, and share its budget.

use std::collections::BTreeSet;

use super::keywords::{
    CONTAINS, ItemSchemas, NOTHING, SIZES, Side, canonical, demands_unique_items, dependencies,
    is_multiple, is_subtype, list, listed_values, multiple_of, required, type_of, types,
};
use super::parse::JsonSchema;
use super::patterns::{Patterns, Search};
use crate::json::{Json, Member};
use crate::limits::Budget;
use crate::problem::{Problem, wrong};

/// Comparing a value with so many of an `enum` counts as one step.
const COMPARISONS_PER_STEP: usize = 16;

pub(super) struct Validator<'a> {
    /// The schema whose parts are checked. Each `$ref` is looked up in it.
    pub whole: &'a JsonSchema,
    pub patterns: Patterns,
    pub budget: Budget,
}

impl JsonSchema {
    pub(crate) fn validate(&self, value: &Json) -> Result<(), Problem> {
        let mut validator = Validator::new(self);
        let verdict = validator.check(self.root(), value);
        validator.budget.check()?;
        verdict
    }
}

impl<'a> Validator<'a> {
    pub(super) fn new(whole: &'a JsonSchema) -> Validator<'a> {
        Validator { whole, patterns: Patterns::default(), budget: Budget::default() }
    }

    pub(super) fn check(&mut self, schema: &Json, value: &Json) -> Result<(), Problem> {
        self.budget.enter()?;
        let verdict = self.check_all_keywords(schema, value);
        self.budget.leave();
        verdict
    }

    pub(super) fn fits(&mut self, schema: &Json, value: &Json) -> bool {
        self.check(schema, value).is_ok()
    }

    fn check_all_keywords(&mut self, schema: &Json, value: &Json) -> Result<(), Problem> {
        if *schema == NOTHING {
            return wrong("the schema allows nothing here");
        }
        check_type(schema, value)?;
        self.check_listed_values(schema, value)?;
        match value {
            Json::Null | Json::Bool(_) => {}
            Json::Number(_) => check_number(schema, value)?,
            Json::Text(text) => {
                check_size(schema, value, text.chars().count())?;
                self.check_pattern(schema, value, text)?;
            }
            Json::Array(items) => {
                check_size(schema, value, items.len())?;
                self.check_items(schema, items)?;
                self.check_contains(schema, items)?;
            }
            Json::Object(properties) => {
                check_size(schema, value, properties.len())?;
                self.check_required(schema, value)?;
                self.check_properties(schema, properties)?;
            }
        }
        self.check_combinations(schema, value)
    }

    fn check_listed_values(&mut self, schema: &Json, value: &Json) -> Result<(), Problem> {
        let Some(allowed) = listed_values(schema) else { return Ok(()) };
        // Most values are spelled as in the schema, which is cheaper to compare.
        let position = allowed.iter().position(|listed| listed == value).or_else(|| {
            let wanted = canonical(value);
            allowed.iter().position(|listed| canonical(listed) == wanted)
        });
        self.budget.spend(position.unwrap_or(allowed.len()) / COMPARISONS_PER_STEP);
        if position.is_none() {
            let allowed = Json::Array(allowed.to_vec());
            return wrong(format!("{} is none of {}", value.brief(), allowed.brief()));
        }
        Ok(())
    }

    fn check_pattern(&mut self, schema: &Json, value: &Json, text: &str) -> Result<(), Problem> {
        if let Some(pattern) = schema.text_at("pattern")
            && self.patterns.search(pattern, text) == Search::NotFound
        {
            return wrong(format!("{} does not match {pattern}", value.brief()));
        }
        Ok(())
    }

    fn check_items(&mut self, schema: &Json, items: &[Json]) -> Result<(), Problem> {
        let item_schemas = ItemSchemas::of(schema);
        for (index, item) in items.iter().enumerate() {
            self.check(item_schemas.at(index), item).map_err(|problem| problem.within(index))?;
        }
        if demands_unique_items(schema) {
            let mut seen = BTreeSet::new();
            for item in items {
                if !seen.insert(canonical(item)) {
                    return wrong("it has an item twice");
                }
            }
        }
        Ok(())
    }

    fn check_contains(&mut self, schema: &Json, items: &[Json]) -> Result<(), Problem> {
        let Some(wanted) = schema.get("contains") else { return Ok(()) };
        let count = items.iter().filter(|item| self.fits(wanted, item)).count();
        // Without `minContains` one item must fit.
        let lacks_one = count == 0 && !schema.has(CONTAINS.min);
        if lacks_one || !CONTAINS.allowed_by(schema).contains(&count) {
            return wrong(format!("{count} of its items fit \"contains\""));
        }
        Ok(())
    }

    /// Checks `required`, and the dependencies of the properties that the object has.
    fn check_required(&mut self, schema: &Json, object: &Json) -> Result<(), Problem> {
        let mut needed = Vec::from_iter(required(schema));
        for dependency in dependencies(schema).filter(|dependency| object.has(&dependency.name)) {
            match &dependency.value {
                Json::Array(names) => needed.extend(names.iter().filter_map(Json::as_text)),
                dependent_schema => self.check(dependent_schema, object)?,
            }
        }
        match needed.iter().find(|name| !object.has(name)) {
            Some(missing) => Err(Problem::new("the property is missing").within(missing)),
            None => Ok(()),
        }
    }

    fn check_properties(&mut self, schema: &Json, properties: &[Member]) -> Result<(), Problem> {
        let of_names = schema.get("propertyNames");
        for Member { name, value } in properties {
            if let Some(of_names) = of_names {
                self.check(of_names, &Json::text(name))?;
            }
            for of_property in self.patterns.schemas_of_property(schema, name) {
                self.check(of_property, value).map_err(|problem| problem.within(name))?;
            }
        }
        Ok(())
    }

    /// Checks the keywords that apply further schemas to the same value.
    fn check_combinations(&mut self, schema: &Json, value: &Json) -> Result<(), Problem> {
        if let Some(target) = self.whole.target_of(schema) {
            self.check(target, value)?;
        }
        for part in list(schema, "allOf") {
            self.check(part, value)?;
        }
        if let Some(alternatives) = schema.get("anyOf") {
            self.count_fitting("anyOf", alternatives.items(), value)?;
        }
        if let Some(alternatives) = schema.get("oneOf") {
            let count = self.count_fitting("oneOf", alternatives.items(), value)?;
            if count > 1 {
                return wrong(format!("{} fits {count} schemas of oneOf", value.brief()));
            }
        }
        if let Some(forbidden) = schema.get("not")
            && self.fits(forbidden, value)
        {
            return wrong(format!("{} fits what \"not\" forbids", value.brief()));
        }
        if let Some(condition) = schema.get("if") {
            let keyword = if self.fits(condition, value) { "then" } else { "else" };
            if let Some(branch) = schema.get(keyword) {
                self.check(branch, value)?;
            }
        }
        Ok(())
    }

    /// Counts the alternatives that a value fits, and fails if there is none.
    fn count_fitting(
        &mut self,
        keyword: &str,
        alternatives: &[Json],
        value: &Json,
    ) -> Result<usize, Problem> {
        let mut count = 0;
        let mut deepest: Option<Problem> = None;
        for alternative in alternatives {
            let Err(problem) = self.check(alternative, value) else {
                count += 1;
                continue;
            };
            let knows_deeper = deepest.as_ref().is_some_and(|known| known.is_deeper_than(&problem));
            if problem.is_nested() && !knows_deeper {
                deepest = Some(problem);
            }
        }
        match deepest {
            _ if count > 0 => Ok(count),
            Some(problem) => Err(problem),
            None => wrong(format!("{} fits nothing in {keyword}", value.brief())),
        }
    }
}

fn check_type(schema: &Json, value: &Json) -> Result<(), Problem> {
    let Some(allowed) = types(schema) else { return Ok(()) };
    let actual = type_of(value);
    if allowed.iter().any(|name| is_subtype(actual, name)) {
        return Ok(());
    }
    wrong(format!("{} is no {}", value.brief(), allowed.join(" or ")))
}

fn check_number(schema: &Json, value: &Json) -> Result<(), Problem> {
    let Some(number) = value.as_number::<f64>() else { return Ok(()) };
    for side in Side::BOTH {
        if side.excludes(schema, number) {
            return wrong(format!("{} is beyond the {}", value.brief(), side.keyword()));
        }
    }
    if let Some(step) = multiple_of(schema)
        && !is_multiple(number, step)
    {
        return wrong(format!("{} is no multiple of {step}", value.brief()));
    }
    Ok(())
}

/// `size` is the number of the value's characters, items or properties.
fn check_size(schema: &Json, value: &Json, size: usize) -> Result<(), Problem> {
    for keywords in &SIZES {
        if keywords.for_type == type_of(value) && !keywords.allowed_by(schema).contains(&size) {
            return wrong(format!(
                "{} has the size {size}, which {} or {} forbids",
                value.brief(),
                keywords.min,
                keywords.max
            ));
        }
    }
    Ok(())
}
