//! Makes random values of a schema, by trial and error.
//!
//! A *candidate* is made from the commonest keywords only, and then validated against all of them.
//! Where that fails, as it does for most patterns, the schema's `examples` or `default` are tried.

use fastrand::Rng;
use kraft_text::date::iso;

use super::keywords::{
    CountKeywords, ITEMS, ItemSchemas, LENGTH, NOTHING, Side, additional_properties,
    declared_property, is_required, list, listed_values, members, multiple_of, required, types,
};
use super::parse::JsonSchema;
use super::validate::Validator;
use crate::json::{Json, Member, find};
use crate::problem::Problem;
use crate::samples::{self, SECONDS, SHALLOW, WORD_LENGTHS};

/// Each part of a value is tried so often.
const ATTEMPTS: usize = 20;
/// A value is tried only so often if the fault is in one of its parts, which has had attempts of its own.
const ATTEMPTS_WITH_FAULTY_PART: usize = 4;
/// No string or array is longer, whatever its schema demands.
const LONGEST: usize = 100_000;
/// Numbers are chosen from a range of this width, unless a schema has both bounds.
const USUAL_WIDTH: f64 = 1_000.0;
const GREATEST_WIDTH: f64 = 1e6;

struct Generator<'a> {
    random: &'a mut Rng,
    validator: Validator<'a>,
}

impl JsonSchema {
    pub(crate) fn generate(&self, random: &mut Rng) -> Result<Json, Problem> {
        let mut generator = Generator { random, validator: Validator::new(self) };
        let value = generator.valid_value(self.root());
        generator.validator.budget.check()?;
        value.map_err(|Problem { path, reason }| Problem {
            path,
            reason: format!("no random value fits; give it \"examples\" (the last: {reason})"),
        })
    }
}

impl Generator<'_> {
    fn valid_value(&mut self, schema: &Json) -> Result<Json, Problem> {
        self.validator.budget.enter()?;
        let mut attempts = 0;
        let result = loop {
            attempts += 1;
            let result = self.attempt(schema, attempts);
            let Err(problem) = &result else { break result };
            let limit = if problem.is_nested() { ATTEMPTS_WITH_FAULTY_PART } else { ATTEMPTS };
            if attempts >= limit {
                break result;
            }
        };
        self.validator.budget.leave();
        result
    }

    /// Attempts count from 1. Every second one takes a value that the schema suggests, if it has any.
    fn attempt(&mut self, schema: &Json, number: usize) -> Result<Json, Problem> {
        let suggested = self.random.choice(list(schema, "examples")).or(schema.get("default"));
        let value = match suggested {
            Some(suggested) if number.is_multiple_of(2) => suggested.clone(),
            _ => self.candidate(schema)?,
        };
        self.validator.check(schema, &value)?;
        Ok(value)
    }

    fn candidate(&mut self, schema: &Json) -> Result<Json, Problem> {
        if let Some(listed) = self.random.choice(listed_values(schema).unwrap_or_default()) {
            return Ok(listed.clone());
        }
        // These are the further schemas that the value must fit.
        let mut parts = Vec::from_iter(self.validator.whole.target_of(schema));
        parts.extend(list(schema, "allOf"));
        parts.extend(self.random.choice(list(schema, "anyOf")));
        parts.extend(self.random.choice(list(schema, "oneOf")));

        let own_type =
            self.random.choice(types(schema).unwrap_or_default()).or(implied_type(schema));
        let mut value = self.candidate_of_type(schema, own_type.unwrap_or("string"))?;
        for part in parts {
            match (&mut value, self.valid_value(part)?) {
                (Json::Object(properties), Json::Object(of_part)) => {
                    properties.retain(|property| find(&of_part, &property.name).is_none());
                    properties.extend(of_part);
                }
                // Only objects can be merged. Of other values, either may fit both schemas.
                (_, of_part) => {
                    if own_type.is_none() || self.random.bool() {
                        value = of_part;
                    }
                }
            }
        }
        Ok(value)
    }

    fn candidate_of_type(&mut self, schema: &Json, type_name: &str) -> Result<Json, Problem> {
        Ok(match type_name {
            "null" => Json::Null,
            "boolean" => Json::Bool(self.random.bool()),
            "integer" => self.number(schema, NumberRange::of(schema), 1.0),
            "number" => {
                // Quarters are exact. A narrow range needs finer steps.
                let range = NumberRange::of(schema);
                self.number(schema, range, (range.width / 8.0).min(0.25))
            }
            "array" => self.array(schema)?,
            "object" => self.object(schema)?,
            _ => Json::Text(self.string(schema)),
        })
    }

    /// Chooses a multiple of `multipleOf`, or else of `usual_step`.
    fn number(&mut self, schema: &Json, range: NumberRange, usual_step: f64) -> Json {
        let step = multiple_of(schema).unwrap_or(usual_step);
        let unrounded = range.least + range.width * self.random.f64();
        // Adding zero turns -0 into 0.
        let mut number = (unrounded / step).round() * step + 0.0;
        if !number.is_finite() {
            number = range.least.clamp(f64::MIN, f64::MAX);
        }
        // Nine digits hide the error of the multiplication.
        Json::number(format!("{number:.9}").trim_end_matches('0').trim_end_matches('.'))
    }

    fn string(&mut self, schema: &Json) -> String {
        let timestamp = iso(1_000 * self.random.i64(SECONDS));
        let length = nearest_allowed(self.random.usize(WORD_LENGTHS), &LENGTH, schema);
        match schema.text_at("format") {
            Some("date-time") => timestamp,
            Some("date") => timestamp[.."2020-01-01".len()].to_owned(),
            Some("time") => timestamp["2020-01-01T".len()..].to_owned(),
            Some("uuid") => samples::uuid(self.random),
            Some("email") => format!("{}@example.com", samples::word(self.random)),
            Some("uri") => format!("https://example.com/{}", samples::word(self.random)),
            _ => samples::word_of_length(self.random, length),
        }
    }

    fn array(&mut self, schema: &Json) -> Result<Json, Problem> {
        let item_schemas = ItemSchemas::of(schema);
        let random_count = samples::item_count(self.random, self.validator.budget.depth());
        let mut count = item_schemas.prefix.len();
        if *item_schemas.rest != NOTHING {
            count = count.max(random_count);
        }
        let mut items = Vec::new();
        for index in 0..nearest_allowed(count, &ITEMS, schema) {
            let item = self.valid_value(item_schemas.at(index));
            items.push(item.map_err(|problem| problem.within(index))?);
        }
        Ok(Json::Array(items))
    }

    fn object(&mut self, schema: &Json) -> Result<Json, Problem> {
        let mut properties = Vec::new();
        for Member { name, value: of_property } in members(schema, "properties") {
            if is_required(schema, name) {
                properties.push(self.required_property(name, of_property)?);
            } else if self.wants_optional_property()
                && let Ok(value) = self.valid_value(of_property)
            {
                properties.push(Member::new(name, value));
            }
        }
        for name in required(schema) {
            if declared_property(schema, name).is_none() {
                properties.push(self.required_property(name, additional_properties(schema))?);
            }
        }
        Ok(Json::Object(properties))
    }

    fn required_property(&mut self, name: &str, schema: &Json) -> Result<Member, Problem> {
        let value = self.valid_value(schema).map_err(|problem| problem.within(name))?;
        Ok(Member::new(name, value))
    }

    /// An object has three of four optional properties, unless it is deep.
    fn wants_optional_property(&mut self) -> bool {
        self.validator.budget.depth() < SHALLOW && self.random.u8(..4) > 0
    }
}

/// The range from which a number is chosen.
#[derive(Clone, Copy)]
struct NumberRange {
    least: f64,
    width: f64,
}

impl NumberRange {
    /// The range begins at 0 if the schema has no minimum, and allows positive numbers.
    fn of(schema: &Json) -> NumberRange {
        let maximum = Side::Maximum.limit(schema);
        let least = match (Side::Minimum.limit(schema), maximum) {
            (Some(minimum), _) => minimum,
            (None, Some(maximum)) if maximum <= 0.0 => maximum - USUAL_WIDTH,
            (None, _) => 0.0,
        };
        let width = maximum.map_or(USUAL_WIDTH, |maximum| maximum - least);
        NumberRange { least, width: width.min(GREATEST_WIDTH) }
    }
}

/// The type that the author of a schema without `type` has probably meant.
fn implied_type(schema: &Json) -> Option<&'static str> {
    if schema.has("properties") || schema.has("required") {
        Some("object")
    } else if schema.has("items") || schema.has("prefixItems") {
        Some("array")
    } else if schema.has("minimum") {
        Some("integer")
    } else {
        None
    }
}

fn nearest_allowed(size: usize, keywords: &CountKeywords, schema: &Json) -> usize {
    // `clamp` would panic for a minimum above the maximum.
    let allowed = keywords.allowed_by(schema);
    size.min(*allowed.end()).max(*allowed.start()).min(LONGEST)
}
