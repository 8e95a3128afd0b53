//! Random messages.

use fastrand::Rng;
use prost_reflect::{Cardinality, DynamicMessage, FieldDescriptor, Kind, MessageDescriptor, Value};

use super::parse::Protobuf;
use crate::limits::Budget;
use crate::problem::Problem;
use crate::samples::{self, SECONDS, SHALLOW};

/// Only some of their values have a form in JSON.
const SPECIAL: [&str; 5] = ["Any", "FieldMask", "ListValue", "Struct", "Value"];

impl Protobuf {
    pub(crate) fn generate(
        &self,
        random: &mut Rng,
        name: Option<&str>,
    ) -> Result<Vec<u8>, Problem> {
        Ok(self.with_indexes(&message(self.message(name)?, random, &mut Budget::default())?))
    }
}

fn message(
    of: MessageDescriptor,
    random: &mut Rng,
    budget: &mut Budget,
) -> Result<DynamicMessage, Problem> {
    budget.enter()?;
    let (mut made, mut fields) = (DynamicMessage::new(of.clone()), Vec::from_iter(of.fields()));
    // Of a oneof the last one stays.
    random.shuffle(&mut fields);
    for field in fields {
        let (kind, count) = (field.kind(), samples::count(random, 2 * budget.depth()));
        let is_left_out =
            is_special(&field) || kind.as_message().is_some() && 2 * budget.depth() >= SHALLOW;
        let value = match &kind {
            _ if is_left_out && field.cardinality() != Cardinality::Required => continue,
            _ if field.full_name() == "google.protobuf.Timestamp.seconds" => {
                Value::I64(random.i64(SECONDS))
            }
            Kind::Message(entry) if field.is_map() => {
                let mut map = std::collections::HashMap::new();
                for _ in 0..count.min(1) {
                    let key =
                        single(&entry.map_entry_key_field().kind(), random, budget)?.into_map_key();
                    map.extend(key.zip(Some(single(
                        &entry.map_entry_value_field().kind(),
                        random,
                        budget,
                    )?)));
                }
                Value::Map(map)
            }
            _ if field.is_list() => Value::List(
                (0..count).map(|_| single(&kind, random, budget)).collect::<Result<_, _>>()?,
            ),
            _ => single(&kind, random, budget)?,
        };
        made.try_set_field(&field, value).map_err(Problem::new)?;
    }
    budget.leave();
    Ok(made)
}

fn is_special(field: &FieldDescriptor) -> bool {
    match field.kind() {
        Kind::Message(entry) if field.is_map() => is_special(&entry.map_entry_value_field()),
        Kind::Message(of) => of.package_name() == "google.protobuf" && SPECIAL.contains(&of.name()),
        _ => false,
    }
}

fn single(kind: &Kind, random: &mut Rng, budget: &mut Budget) -> Result<Value, Problem> {
    let (small, large) = (random.u16(..1_000), random.u32(..1_000_000));
    Ok(match kind {
        Kind::Double => Value::F64(samples::real(random)),
        Kind::Float => Value::F32(samples::real(random) as f32),
        Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => Value::I32(small.into()),
        Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => Value::I64(large.into()),
        Kind::Uint32 | Kind::Fixed32 => Value::U32(small.into()),
        Kind::Uint64 | Kind::Fixed64 => Value::U64(large.into()),
        Kind::Bool => Value::Bool(random.bool()),
        Kind::String => Value::String(samples::text(random)),
        Kind::Bytes => Value::Bytes(samples::text(random).into()),
        Kind::Enum(of) => Value::EnumNumber(random.choice(of.values()).map_or(0, |it| it.number())),
        Kind::Message(of) => Value::Message(message(of.clone(), random, budget)?),
    })
}
