//! Random values of a schema.

use fastrand::Rng;

use super::logical::Logical;
use super::types::{Avro, Field, Kind, Primitive, Shape, Type};
use crate::json::Json;
use crate::limits::Budget;
use crate::problem::{Problem, wrong};
use crate::samples::{self, SECONDS, SHALLOW};

/// A larger fixed fits no record.
const LARGEST_FIXED: usize = 100 << 20;

impl Avro {
    pub(crate) fn generate(&self, random: &mut Rng) -> Result<Json, Problem> {
        self.sample(&self.root, random, &mut Budget::default())
    }

    fn sample(&self, of: &Type, random: &mut Rng, budget: &mut Budget) -> Result<Json, Problem> {
        budget.enter()?;
        let count = samples::count(random, budget.depth());
        let value = match &of.kind {
            Kind::Primitive(it) => Logical::of(it.name(), &of.properties)
                .map(|it| logical(it, random))
                .unwrap_or_else(|| primitive(*it, random)),
            Kind::Array(items) => Json::Array(
                (0..count).map(|_| self.sample(items, random, budget)).collect::<Result<_, _>>()?,
            ),
            Kind::Map(values) => {
                let member = |at| {
                    Ok((
                        format!("{}{at}", samples::text(random)),
                        self.sample(values, random, budget)?,
                    ))
                };
                Json::Object((0..count).map(member).collect::<Result<_, _>>()?)
            }
            Kind::Union(branches) => {
                let flat = branches
                    .iter()
                    .find(|it| budget.depth() >= SHALLOW && !matches!(it.kind, Kind::Named(_)));
                let branch = flat
                    .or(random.choice(branches))
                    .ok_or_else(|| Problem::new("an empty union has no value"))?;
                self.sample(branch, random, budget)?
            }
            Kind::Named(at) => match &self.named[*at].shape {
                Shape::Record { fields, .. } => {
                    let member = |Field { name, of, .. }: &Field| {
                        Ok((name.clone(), self.sample(of, random, budget)?))
                    };
                    Json::Object(fields.iter().map(member).collect::<Result<_, _>>()?)
                }
                Shape::Enum { symbols, .. } if !symbols.is_empty() => {
                    Json::text(&symbols[random.usize(..symbols.len())])
                }
                Shape::Fixed(size @ ..=LARGEST_FIXED) => {
                    match Logical::of("fixed", &self.named[*at].properties) {
                        Some(it) => logical(it, random),
                        None => Json::Text(samples::word(random, *size)),
                    }
                }
                _ => return wrong(format!("{} has no value", self.named[*at].name)),
            },
        };
        budget.leave();
        Ok(value)
    }
}

fn primitive(primitive: Primitive, random: &mut Rng) -> Json {
    match primitive {
        Primitive::Null => Json::Null,
        Primitive::Boolean => Json::Bool(random.bool()),
        Primitive::Int => Json::number(random.u32(..1_000)),
        Primitive::Long => Json::number(random.u32(..1_000_000)),
        Primitive::Float | Primitive::Double => Json::number(samples::real(random)),
        Primitive::Bytes | Primitive::String => Json::Text(samples::text(random)),
    }
}

fn logical(logical: Logical, random: &mut Rng) -> Json {
    let second = random.i64(SECONDS);
    match logical {
        Logical::Decimal { precision, scale } => Json::Number(format!(
            "{}e-{scale}",
            random.u64(..10_u64.pow(precision.min(scale + 4).min(18) as u32))
        )),
        Logical::Uuid => Json::Text(samples::uuid(random)),
        Logical::Date => Json::number(second / 86_400),
        Logical::Time(digits) => Json::number(second % 86_400 * 10_i64.pow(digits as u32)),
        Logical::Timestamp { digits, .. } => Json::number(second * 10_i64.pow(digits as u32)),
    }
}
