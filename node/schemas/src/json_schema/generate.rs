//! Random values. Each is made from the commonest keywords, and then validated against all.

use fastrand::Rng;
use kraft_text::date::iso;

use super::keywords::{additional, bound, items, list, members, required, sizes, types, values};
use super::parse::JsonSchema;
use super::validate::Validator;
use crate::json::Json;
use crate::problem::Problem;
use crate::samples::{self, SECONDS, SHALLOW};

/// For each part of a value.
const ATTEMPTS: usize = 20;
const LONGEST: usize = 100_000;

struct Generator<'a> {
    of: &'a JsonSchema,
    random: &'a mut Rng,
    validator: Validator<'a>,
}

impl JsonSchema {
    pub(crate) fn generate(&self, random: &mut Rng) -> Result<Json, Problem> {
        let mut generator = Generator { of: self, random, validator: Validator::of(self) };
        let value = generator.valid(self.root());
        let cure = |it: Problem| Problem {
            reason: format!("no random value fits; give it \"examples\" (the last: {})", it.reason),
            ..it
        };
        generator.validator.budget.check().and(value.map_err(cure))
    }
}

impl Generator<'_> {
    fn valid(&mut self, schema: &Json) -> Result<Json, Problem> {
        self.validator.budget.enter()?;
        let mut found = Err(Problem::new(""));
        for attempt in 0..ATTEMPTS {
            let given = self
                .random
                .choice(list(schema, "examples"))
                .or(schema.get("default"))
                .filter(|_| attempt % 2 == 1);
            found = given
                .cloned()
                .map_or_else(|| self.any(schema), Ok)
                .and_then(|it| self.validator.check(schema, &it).map(|()| it));
            // A part that has had all its attempts gets few more.
            if found.as_ref().is_ok()
                || attempt > 2 && found.as_ref().is_err_and(|it| !it.path.is_empty())
            {
                break;
            }
        }
        self.validator.budget.leave();
        found
    }

    fn any(&mut self, schema: &Json) -> Result<Json, Problem> {
        if let Some(value) = values(schema).and_then(|it| self.random.choice(it)) {
            return Ok(value.clone());
        }
        let choices = ["anyOf", "oneOf"].map(|it| self.random.choice(list(schema, it)));
        let parts = Vec::from_iter(
            self.of
                .target(schema)
                .into_iter()
                .chain(list(schema, "allOf"))
                .chain(choices.into_iter().flatten()),
        );
        let hints = [
            ("properties", "object"),
            ("required", "object"),
            ("items", "array"),
            ("prefixItems", "array"),
            ("minimum", "integer"),
        ];
        let hinted = hints.into_iter().find(|it| schema.get(it.0).is_some()).map(|it| it.1);
        let kind = types(schema).and_then(|it| self.random.choice(it)).or(hinted);
        let mut value = self.of_type(schema, kind.unwrap_or("string"))?;
        for part in parts {
            match (&mut value, self.valid(part)?) {
                (Json::Object(own), Json::Object(more)) => {
                    own.retain(|it| more.iter().all(|other| other.0 != it.0));
                    own.extend(more);
                }
                (_, other) if kind.is_none() || self.random.bool() => value = other,
                _ => {}
            }
        }
        Ok(value)
    }

    fn of_type(&mut self, schema: &Json, kind: &str) -> Result<Json, Problem> {
        let size = |wanted: usize, of| {
            wanted.min(*sizes(schema, of).end()).max(*sizes(schema, of).start()).min(LONGEST)
        };
        Ok(match kind {
            "null" => Json::Null,
            "boolean" => Json::Bool(self.random.bool()),
            "integer" | "number" => self.number(schema, if kind == "integer" { 1.0 } else { 0.25 }),
            "array" => {
                let ((first, rest), count) =
                    (items(schema), samples::count(self.random, self.validator.budget.depth()));
                let count =
                    if *rest == Json::Bool(false) { first.len() } else { first.len().max(count) };
                let item =
                    |at| self.valid(first.get(at).unwrap_or(rest)).map_err(|it| it.within(at));
                Json::Array((0..size(count, "Items")).map(item).collect::<Result<_, _>>()?)
            }
            "object" => self.object(schema)?,
            _ => {
                let (time, length) = (
                    iso(1_000 * self.random.i64(SECONDS)),
                    size(self.random.usize(4..10), "Length"),
                );
                Json::Text(match schema.get("format").and_then(Json::as_text).unwrap_or_default() {
                    "date-time" => time,
                    "date" => time[..10].to_owned(),
                    "time" => time[11..].to_owned(),
                    "uuid" => samples::uuid(self.random),
                    "email" => format!("{}@example.com", samples::text(self.random)),
                    "uri" => format!("https://example.com/{}", samples::text(self.random)),
                    _ => samples::word(self.random, length),
                })
            }
        })
    }

    fn number(&mut self, schema: &Json, usual_step: f64) -> Json {
        let (least, most) =
            (bound(schema, false).map(|it| it.0), bound(schema, true).map(|it| -it.0));
        let least = least.unwrap_or(most.filter(|it| *it <= 0.0).map_or(0.0, |it| it - 1_000.0));
        let width = most.map_or(1_000.0, |it| it - least).min(1e6);
        let step = schema
            .get("multipleOf")
            .and_then(Json::as_number)
            .unwrap_or(if usual_step < 1.0 { usual_step.min(width / 8.0) } else { 1.0 });
        let number = ((least + width * self.random.f64()) / step).round() * step;
        Json::number(
            format!(
                "{:.9}",
                if number.is_finite() { number + 0.0 } else { least.clamp(f64::MIN, f64::MAX) }
            )
            .trim_end_matches('0')
            .trim_end_matches('.'),
        )
    }

    fn object(&mut self, schema: &Json) -> Result<Json, Problem> {
        let (mut made, is_shallow) = (Vec::new(), self.validator.budget.depth() < SHALLOW);
        let declared = members(schema, "properties");
        let undeclared = required(schema)
            .filter(|name| declared.iter().all(|it| it.0 != *name))
            .map(|it| (it, additional(schema)));
        for (name, of) in declared.iter().map(|it| (&*it.0, &it.1)).chain(undeclared) {
            let is_required = required(schema).any(|it| it == name);
            if is_required || is_shallow && self.random.u8(..4) > 0 {
                match self.valid(of) {
                    Ok(value) => made.push((name.to_owned(), value)),
                    Err(problem) if is_required => return Err(problem.within(name)),
                    Err(_) => {}
                }
            }
        }
        Ok(Json::Object(made))
    }
}
