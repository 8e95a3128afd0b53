//! Makes random messages of a schema. Each of them can also be shown as JSON.

use std::collections::HashMap;

use fastrand::Rng;
use prost_reflect::prost::Message;
use prost_reflect::{Cardinality, DynamicMessage, FieldDescriptor, Kind, MessageDescriptor, Value};

use super::decode::decode;
use super::fields::{MapKinds, value_kind};
use super::parse::Protobuf;
use crate::limits::Budget;
use crate::problem::Problem;
use crate::samples::{self, SECONDS, SHALLOW};

/// These messages of `google.protobuf` are left out, because only some of their values have a form
/// in JSON.
const WITH_SPECIAL_JSON: [&str; 5] = ["Any", "FieldMask", "ListValue", "Struct", "Value"];

struct Generator<'a> {
    random: &'a mut Rng,
    budget: Budget,
}

impl Protobuf {
    pub(crate) fn generate(
        &self,
        random: &mut Rng,
        message_name: Option<&str>,
    ) -> Result<Vec<u8>, Problem> {
        let descriptor = self.find_message(message_name)?;
        let message = Generator { random, budget: Budget::default() }.message(&descriptor)?;
        // The library encodes maps in its own way, and a record must have the same bytes as its JSON.
        let json = decode(&descriptor, &message.encode_to_vec())?;
        self.indexes_and_encoding(descriptor, &json)
    }
}

impl Generator<'_> {
    fn message(&mut self, descriptor: &MessageDescriptor) -> Result<DynamicMessage, Problem> {
        self.budget.enter()?;
        let mut message = DynamicMessage::new(descriptor.clone());
        // A oneof keeps the field that is set last, so the order chooses it.
        let mut fields = Vec::from_iter(descriptor.fields());
        self.random.shuffle(&mut fields);
        for field in fields {
            let item_count = samples::item_count(self.random, self.depth());
            if !self.leaves_out(&field) {
                let value = self.field(&field, item_count)?;
                message.try_set_field(&field, value).map_err(Problem::new)?;
            }
        }
        self.budget.leave();
        Ok(message)
    }

    /// A message counts as two levels. The other formats also have one for the union or the list
    /// around it.
    fn depth(&self) -> usize {
        2 * self.budget.depth()
    }

    fn leaves_out(&self, field: &FieldDescriptor) -> bool {
        if field.cardinality() == Cardinality::Required {
            return false;
        }
        let is_too_deep = field.kind().as_message().is_some() && self.depth() >= SHALLOW;
        // A random URL would name no type, so an `Any` that must be there is empty.
        let is_of_any = field.parent_message().full_name() == "google.protobuf.Any";
        is_too_deep || is_of_any || has_special_json(field)
    }

    fn field(&mut self, field: &FieldDescriptor, item_count: usize) -> Result<Value, Problem> {
        if field.full_name() == "google.protobuf.Timestamp.seconds" {
            return Ok(Value::I64(self.random.i64(SECONDS)));
        }
        if let Some(kinds) = MapKinds::of(field) {
            // Several entries would be encoded in another order each time.
            let mut map = HashMap::new();
            if item_count > 0 {
                let key = self.single(&kinds.key)?;
                let value = self.single(&kinds.value)?;
                if let Some(key) = key.into_map_key() {
                    map.insert(key, value);
                }
            }
            return Ok(Value::Map(map));
        }
        let kind = field.kind();
        if field.is_list() {
            let mut items = Vec::new();
            for _ in 0..item_count {
                items.push(self.single(&kind)?);
            }
            return Ok(Value::List(items));
        }
        self.single(&kind)
    }

    fn single(&mut self, kind: &Kind) -> Result<Value, Problem> {
        let small = self.random.u16(..1_000);
        let large = self.random.u32(..1_000_000);
        Ok(match kind {
            Kind::Double => Value::F64(samples::real(self.random)),
            Kind::Float => Value::F32(samples::real(self.random) as f32),
            Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => Value::I32(small.into()),
            Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => Value::I64(large.into()),
            Kind::Uint32 | Kind::Fixed32 => Value::U32(small.into()),
            Kind::Uint64 | Kind::Fixed64 => Value::U64(large.into()),
            Kind::Bool => Value::Bool(self.random.bool()),
            Kind::String => Value::String(samples::word(self.random)),
            Kind::Bytes => Value::Bytes(samples::word(self.random).into()),
            Kind::Enum(descriptor) => {
                let chosen = self.random.choice(descriptor.values());
                Value::EnumNumber(chosen.map_or(0, |symbol| symbol.number()))
            }
            Kind::Message(descriptor) => Value::Message(self.message(descriptor)?),
        })
    }
}

fn has_special_json(field: &FieldDescriptor) -> bool {
    let Kind::Message(message) = value_kind(field) else { return false };
    message.package_name() == "google.protobuf" && WITH_SPECIAL_JSON.contains(&message.name())
}
