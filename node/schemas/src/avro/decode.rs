//! Reads Avro's binary encoding as plain JSON. This is also how a payload is validated.
//!
//! The encoding has no tags, so the decoder walks the writer's schema and takes the bytes in order.

use kraft_varint as varint;

use super::logical::Logical;
use super::types::{Avro, Definition, Field, Kind, Primitive, Shape, Type};
use crate::json::{Json, Member};
use crate::limits::Budget;
use crate::problem::{Problem, wrong};

const TOO_SHORT: &str = "the bytes end too early";
/// The most bytes that the names of fields and symbols may take in one value. They take no bytes of
/// the payload, so its size does not bound them.
const REPEATED_NAME_BYTES: usize = 256 << 20;

pub(super) struct Decoder<'a> {
    avro: &'a Avro,
    /// The part of the payload that is not read yet.
    pub rest: &'a [u8],
    pub budget: Budget,
    /// The bytes of the names that were copied from the schema into the JSON.
    name_bytes: usize,
}

impl Avro {
    pub(crate) fn decode(&self, payload: &[u8]) -> Result<Json, Problem> {
        // If the whole schema is `bytes`, serializers write them without their length.
        if self.root.is(Primitive::Bytes) {
            return Ok(bytes_json(payload, Logical::of_primitive(Primitive::Bytes, &self.root)));
        }
        let mut decoder = Decoder::new(self, payload);
        let decoded = decoder.value(&self.root);
        decoder.budget.check()?;
        let value = decoded?;
        decoder.check_end()?;
        Ok(value)
    }
}

impl<'a> Decoder<'a> {
    pub(super) fn new(avro: &'a Avro, payload: &'a [u8]) -> Decoder<'a> {
        Decoder { avro, rest: payload, budget: Budget::default(), name_bytes: 0 }
    }

    pub(super) fn check_end(&self) -> Result<(), Problem> {
        match self.rest.len() {
            0 => Ok(()),
            left => wrong(format!("{left} bytes follow the value")),
        }
    }

    pub(super) fn value(&mut self, schema: &Type) -> Result<Json, Problem> {
        self.budget.enter()?;
        let value = match &schema.kind {
            Kind::Primitive(primitive) => {
                self.primitive(*primitive, Logical::of_primitive(*primitive, schema))?
            }
            Kind::Array(of_items) => self.array(of_items)?,
            Kind::Map(of_values) => self.map(of_values)?,
            Kind::Union(branches) => self.union(branches)?,
            Kind::Named(index) => self.named(&self.avro.definitions[*index])?,
        };
        self.budget.leave();
        Ok(value)
    }

    fn primitive(
        &mut self,
        primitive: Primitive,
        logical: Option<Logical>,
    ) -> Result<Json, Problem> {
        Ok(match primitive {
            Primitive::Null => Json::Null,
            Primitive::Boolean => match self.take_array()? {
                [0] => Json::Bool(false),
                [1] => Json::Bool(true),
                [byte] => return wrong(format!("{byte} is no boolean")),
            },
            Primitive::Int => {
                let number = self.long()?;
                if i32::try_from(number).is_err() {
                    return wrong(format!("{number} is no int"));
                }
                integer_json(number, logical)
            }
            Primitive::Long => integer_json(self.long()?, logical),
            Primitive::Float => float_json(format!("{:?}", f32::from_le_bytes(self.take_array()?))),
            Primitive::Double => {
                float_json(format!("{:?}", f64::from_le_bytes(self.take_array()?)))
            }
            Primitive::Bytes => bytes_json(self.bytes()?, logical),
            Primitive::String => Json::text(self.string()?),
        })
    }

    fn array(&mut self, of_items: &Type) -> Result<Json, Problem> {
        let mut items = Vec::new();
        while let Some(count) = self.next_block()? {
            for _ in 0..count {
                let index = items.len();
                items.push(self.value(of_items).map_err(|problem| problem.within(index))?);
            }
        }
        Ok(Json::Array(items))
    }

    fn map(&mut self, of_values: &Type) -> Result<Json, Problem> {
        let mut entries = Vec::new();
        while let Some(count) = self.next_block()? {
            for _ in 0..count {
                let key = self.string()?;
                let value = self.value(of_values).map_err(|problem| problem.within(key))?;
                entries.push(Member::new(key, value));
            }
        }
        Ok(Json::Object(entries))
    }

    /// Returns the number of items in the next block of an array or a map, or `None` at its end.
    fn next_block(&mut self) -> Result<Option<u64>, Problem> {
        let count = self.long()?;
        if count == 0 {
            return Ok(None);
        }
        // A negative count is followed by the block's size in bytes, for readers that skip it.
        if count < 0 {
            self.long()?;
        }
        Ok(Some(count.unsigned_abs()))
    }

    /// Only a value that the encoder would take for another branch is wrapped in the name of its own.
    fn union(&mut self, branches: &[Type]) -> Result<Json, Problem> {
        let index = self.index_below(branches.len(), "branch")?;
        let value = self.value(&branches[index])?;
        if !self.avro.needs_wrapper(branches, index, &value, &mut self.budget) {
            return Ok(value);
        }
        let wrapper = self.copy_name(self.avro.name_of(&branches[index]))?;
        Ok(Json::Object(vec![Member::new(wrapper, value)]))
    }

    fn named(&mut self, definition: &Definition) -> Result<Json, Problem> {
        match &definition.shape {
            Shape::Record { fields, .. } => self.record(fields),
            Shape::Enum { symbols, .. } => {
                let index = self.index_below(symbols.len(), "symbol")?;
                Ok(Json::Text(self.copy_name(&symbols[index])?))
            }
            Shape::Fixed { size } => {
                Ok(bytes_json(self.take(*size)?, Logical::of_fixed(definition)))
            }
            Shape::Undefined => wrong(format!("{} is not defined", definition.full_name)),
        }
    }

    fn record(&mut self, fields: &[Field]) -> Result<Json, Problem> {
        let mut members = Vec::with_capacity(fields.len());
        for field in fields {
            let name = self.copy_name(&field.name)?;
            let value = self.value(&field.schema).map_err(|problem| problem.within(&name))?;
            members.push(Member { name, value });
        }
        Ok(Json::Object(members))
    }

    fn copy_name(&mut self, name: &str) -> Result<String, Problem> {
        self.name_bytes += name.len();
        if self.name_bytes > REPEATED_NAME_BYTES {
            let mebibytes = REPEATED_NAME_BYTES >> 20;
            return wrong(format!("its JSON has more than {mebibytes} MiB, which is the limit"));
        }
        Ok(name.to_owned())
    }

    /// Reads the index of one of `count` branches or symbols. The error calls them by `noun`.
    pub(super) fn index_below(&mut self, count: usize, noun: &str) -> Result<usize, Problem> {
        let written = self.long()?;
        match usize::try_from(written) {
            Ok(index) if index < count => Ok(index),
            _ => wrong(format!("there is no {noun} {written}")),
        }
    }

    pub(super) fn long(&mut self) -> Result<i64, Problem> {
        varint::take(&mut self.rest).ok_or_else(|| Problem::new(TOO_SHORT))
    }

    fn bytes(&mut self) -> Result<&'a [u8], Problem> {
        let written = self.long()?;
        match usize::try_from(written) {
            Ok(length) => self.take(length),
            Err(_) => wrong(format!("{written} is no length")),
        }
    }

    pub(super) fn string(&mut self) -> Result<&'a str, Problem> {
        str::from_utf8(self.bytes()?).map_err(|_| Problem::new("a string is not UTF-8"))
    }

    fn take(&mut self, length: usize) -> Result<&'a [u8], Problem> {
        self.rest.split_off(..length).ok_or_else(|| Problem::new(TOO_SHORT))
    }

    fn take_array<const N: usize>(&mut self) -> Result<[u8; N], Problem> {
        self.take(N)?.try_into().map_err(Problem::new)
    }
}

/// A number that its logical type cannot show stays a number.
fn integer_json(number: i64, logical: Option<Logical>) -> Json {
    match logical.and_then(|logical| logical.show_number(number)) {
        Some(text) => Json::Text(text),
        None => Json::number(number),
    }
}

/// Bytes that no logical type shows become a string with one character for each.
fn bytes_json(bytes: &[u8], logical: Option<Logical>) -> Json {
    match logical.and_then(|logical| logical.show_bytes(bytes)) {
        Some(json) => json,
        None => Json::Text(bytes.iter().copied().map(char::from).collect()),
    }
}

/// `printed` is Rust's text of a float or a double. JSON has no numbers for three of these.
fn float_json(printed: String) -> Json {
    match printed.as_str() {
        "NaN" => Json::text("NaN"),
        "inf" => Json::text("Infinity"),
        "-inf" => Json::text("-Infinity"),
        _ => Json::Number(printed),
    }
}
