//! Makes random values of an Avro schema. They are plain JSON, which the encoder turns into a payload.

use fastrand::Rng;

use super::logical::{DAY_S, Logical, units_per_second};
use super::types::{Avro, Definition, Kind, Primitive, Shape, Type};
use crate::json::{Json, Member};
use crate::limits::Budget;
use crate::problem::{Problem, wrong};
use crate::samples::{self, SECONDS, SHALLOW};

/// A larger fixed fits no record.
const LARGEST_FIXED: usize = 100 << 20;

struct Generator<'a> {
    avro: &'a Avro,
    random: &'a mut Rng,
    budget: Budget,
}

impl Avro {
    pub(crate) fn generate(&self, random: &mut Rng) -> Result<Json, Problem> {
        self.generate_part(&self.root, random)
    }

    pub(super) fn generate_part(&self, schema: &Type, random: &mut Rng) -> Result<Json, Problem> {
        Generator { avro: self, random, budget: Budget::default() }.value(schema)
    }
}

impl Generator<'_> {
    fn value(&mut self, schema: &Type) -> Result<Json, Problem> {
        self.budget.enter()?;
        let item_count = samples::item_count(self.random, self.budget.depth());
        let value = match &schema.kind {
            Kind::Primitive(primitive) => match Logical::of_primitive(*primitive, schema) {
                Some(logical) => logical_value(logical, self.random),
                None => primitive_value(*primitive, self.random),
            },
            Kind::Array(of_items) => {
                let mut items = Vec::new();
                for _ in 0..item_count {
                    items.push(self.value(of_items)?);
                }
                Json::Array(items)
            }
            Kind::Map(of_values) => {
                let mut entries = Vec::new();
                for index in 0..item_count {
                    // The index keeps the keys apart.
                    let key = format!("{}{index}", samples::word(self.random));
                    entries.push(Member::new(key, self.value(of_values)?));
                }
                Json::Object(entries)
            }
            Kind::Union(branches) => self.union(branches)?,
            Kind::Named(index) => self.named(&self.avro.definitions[*index])?,
        };
        self.budget.leave();
        Ok(value)
    }

    fn union(&mut self, branches: &[Type]) -> Result<Json, Problem> {
        let Some(chosen) = self.random.choice(branches) else {
            return wrong("an empty union has no value");
        };
        // Only a named type can contain itself, so a deep value avoids those.
        if self.budget.depth() >= SHALLOW
            && let Some(unnamed) =
                branches.iter().find(|branch| !matches!(branch.kind, Kind::Named(_)))
        {
            return self.value(unnamed);
        }
        self.value(chosen)
    }

    fn named(&mut self, definition: &Definition) -> Result<Json, Problem> {
        match &definition.shape {
            Shape::Record { fields, .. } => {
                let mut members = Vec::with_capacity(fields.len());
                for field in fields {
                    members.push(Member::new(&field.name, self.value(&field.schema)?));
                }
                Ok(Json::Object(members))
            }
            Shape::Enum { symbols, .. } if !symbols.is_empty() => {
                Ok(Json::text(&symbols[self.random.usize(..symbols.len())]))
            }
            Shape::Fixed { size } if *size <= LARGEST_FIXED => {
                Ok(match Logical::of_fixed(definition) {
                    Some(logical) => logical_value(logical, self.random),
                    None => Json::Text(samples::word_of_length(self.random, *size)),
                })
            }
            _ => wrong(format!("{} has no value", definition.full_name)),
        }
    }
}

fn primitive_value(primitive: Primitive, random: &mut Rng) -> Json {
    match primitive {
        Primitive::Null => Json::Null,
        Primitive::Boolean => Json::Bool(random.bool()),
        Primitive::Int => Json::number(random.u32(..1_000)),
        Primitive::Long => Json::number(random.u32(..1_000_000)),
        Primitive::Float | Primitive::Double => Json::number(samples::real(random)),
        Primitive::Bytes | Primitive::String => Json::Text(samples::word(random)),
    }
}

fn logical_value(logical: Logical, random: &mut Rng) -> Json {
    let second = random.i64(SECONDS);
    match logical {
        Logical::Decimal { precision, scale } => {
            // It has at most four digits before its point, and fits into a `u64`.
            let digits = precision.min(scale + 4).min(18);
            let unscaled = random.u64(..10_u64.pow(digits as u32));
            Json::Number(format!("{unscaled}e-{scale}"))
        }
        Logical::Uuid => Json::Text(samples::uuid(random)),
        Logical::Date => Json::number(second / DAY_S),
        Logical::Time { digits } => Json::number(second % DAY_S * units_per_second(digits)),
        Logical::Timestamp { digits, .. } => Json::number(second * units_per_second(digits)),
    }
}
