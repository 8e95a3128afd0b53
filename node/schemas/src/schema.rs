//! A schema of any format.

use fastrand::Rng;

use crate::avro::Avro;
use crate::import::Import;
use crate::json::Json;
use crate::json_schema::JsonSchema;
use crate::leaves::{Replace, replaced_leaves};
use crate::limits::SCHEMA_BYTES;
use crate::problem::{Problem, wrong};
use crate::protobuf::{Age, Protobuf};
use crate::wire::Framed;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum Format {
    #[default]
    Avro,
    Protobuf,
    Json,
}

impl Format {
    pub fn name(self) -> &'static str {
        match self {
            Format::Avro => "Avro",
            Format::Protobuf => "Protobuf",
            Format::Json => "JSON Schema",
        }
    }
}

pub struct Schema(Parsed);

enum Parsed {
    Avro(Avro),
    Protobuf(Protobuf),
    Json(JsonSchema),
}

impl Schema {
    /// Protobuf may also be a `FileDescriptorProto` in Base64. Nothing but `imports` is read.
    pub fn parse(format: Format, text: &str, imports: &[Import]) -> Result<Schema, Problem> {
        Schema::of(format, text, imports, Age::New)
    }

    /// As [`parse`](Self::parse), without the rules that an earlier release did not have. Records of the schema exist.
    pub fn parse_stored(format: Format, text: &str, imports: &[Import]) -> Result<Schema, Problem> {
        Schema::of(format, text, imports, Age::Stored)
    }

    fn of(format: Format, text: &str, imports: &[Import], age: Age) -> Result<Schema, Problem> {
        check_size(text)?;
        imports.iter().try_for_each(|it| check_size(&it.text))?;
        Ok(Schema(match format {
            Format::Avro => Parsed::Avro(Avro::parse(text, imports)?),
            Format::Protobuf => Parsed::Protobuf(Protobuf::parse(text, imports, age)?),
            Format::Json => Parsed::Json(JsonSchema::parse(text, imports)?),
        }))
    }

    /// The names of the imports that a text needs itself.
    pub fn needs(format: Format, text: &str) -> Result<Vec<String>, Problem> {
        check_size(text)?;
        match format {
            Format::Avro => Avro::needs(text),
            Format::Protobuf => Protobuf::needs(text),
            Format::Json => JsonSchema::needs(text),
        }
    }

    pub fn format(&self) -> Format {
        match self.0 {
            Parsed::Avro(_) => Format::Avro,
            Parsed::Protobuf(_) => Format::Protobuf,
            Parsed::Json(_) => Format::Json,
        }
    }

    /// The text that a registry stores. For Avro it is that of Java's `Schema.toString()`.
    pub fn printed(&self) -> String {
        match &self.0 {
            Parsed::Avro(schema) => schema.printed().to_string(),
            Parsed::Protobuf(schema) => schema.printed(),
            Parsed::Json(schema) => schema.written.to_string(),
        }
    }

    /// [`printed`](Self::printed), and for Avro with the types of its imports.
    pub fn inlined(&self) -> String {
        match &self.0 {
            Parsed::Avro(schema) => schema.inlined().to_string(),
            _ => self.printed(),
        }
    }

    /// One text for schemas that differ only in their spelling. Messages, and Avro's fields, keep their order.
    pub fn normalized(&self) -> Result<String, Problem> {
        Ok(match &self.0 {
            Parsed::Avro(schema) => schema.normalized()?.to_string(),
            Parsed::Protobuf(schema) => schema.normalized().printed(),
            Parsed::Json(schema) => schema.written.clone().sorted().to_string(),
        })
    }

    /// Protobuf's `FileDescriptorProto` in Base64, or else the printed text.
    pub fn serialized(&self) -> String {
        match &self.0 {
            Parsed::Protobuf(schema) => schema.serialized(),
            _ => self.printed(),
        }
    }

    /// Whether its record, its object or one of its outermost messages has this field.
    pub fn has_field(&self, name: &str) -> bool {
        match &self.0 {
            Parsed::Avro(schema) => schema.has_field(name),
            Parsed::Protobuf(schema) => schema.has_field(name),
            Parsed::Json(schema) => {
                schema.written.get("properties").and_then(|it| it.get(name)).is_some()
            }
        }
    }

    /// Whether the payload is a value of this schema.
    pub fn validate(&self, framed: &Framed<'_>) -> Result<(), Problem> {
        match &self.0 {
            Parsed::Json(schema) => schema
                .validate(&Json::parse(str::from_utf8(framed.payload).map_err(Problem::new)?)?),
            _ => self.decode(framed).map(drop),
        }
    }

    /// What this schema cannot read of the data that was written with another one.
    pub(crate) fn problems_reading(&self, writer: &Schema) -> Vec<Problem> {
        match (&self.0, &writer.0) {
            (Parsed::Avro(reader), Parsed::Avro(writer)) => reader.problems_reading(writer),
            (Parsed::Protobuf(reader), Parsed::Protobuf(writer)) => reader.problems_reading(writer),
            (Parsed::Json(reader), Parsed::Json(writer)) => reader.problems_reading(writer),
            _ => vec![Problem::new(format!(
                "{} cannot read {}",
                self.format().name(),
                writer.format().name()
            ))],
        }
    }

    /// The payload as plain JSON, in one line.
    pub fn decode(&self, framed: &Framed<'_>) -> Result<String, Problem> {
        match &self.0 {
            Parsed::Avro(schema) => Ok(schema.decode(framed.payload, false)?.to_string()),
            Parsed::Protobuf(schema) => schema.decode(framed),
            Parsed::Json(_) => {
                Ok(Json::parse(str::from_utf8(framed.payload).map_err(Problem::new)?)?.to_string())
            }
        }
    }

    /// The payload as JSON that loses nothing which the schema knows, such as the branches of Avro's unions.
    pub fn editable(&self, framed: &Framed<'_>) -> Result<String, Problem> {
        match &self.0 {
            Parsed::Json(_) => Ok(str::from_utf8(framed.payload).map_err(Problem::new)?.to_owned()),
            Parsed::Avro(schema) => Ok(schema.decode(framed.payload, true)?.to_string()),
            Parsed::Protobuf(schema) => schema.decode(framed),
        }
    }

    /// The inverse of [`editable`](Self::editable): a payload that takes the place of the one in `old`.
    pub fn edited(&self, old: &Framed<'_>, json: &str) -> Result<Vec<u8>, Problem> {
        match &self.0 {
            Parsed::Protobuf(schema) => schema.encode_like(json, old),
            _ => self.encode(json, None),
        }
    }

    /// `bytes`, of which `framed` was made, with other values in its JSON. Fields of Protobuf that the schema lacks are
    /// dropped, because `replace` cannot see them.
    pub fn rewrite(
        &self,
        bytes: &[u8],
        framed: &Framed<'_>,
        replace: Replace<'_>,
    ) -> Result<Vec<u8>, Problem> {
        let text = self.editable(framed)?;
        let json = match replaced_leaves(&text, replace)? {
            None if self.format() != Format::Protobuf => return Ok(bytes.to_vec()),
            json => json.unwrap_or(text),
        };
        let payload = self
            .edited(framed, &json)
            .map_err(|why| Problem::new(format!("its schema refuses the new value: {why}")))?;
        Ok([&bytes[..bytes.len() - framed.payload.len()], &payload].concat())
    }

    /// What follows the id in a record with this JSON. `message` chooses one of Protobuf's, by default the first.
    pub fn encode(&self, json: &str, message: Option<&str>) -> Result<Vec<u8>, Problem> {
        match &self.0 {
            Parsed::Avro(schema) => schema.encode(&Json::parse(json)?),
            Parsed::Protobuf(schema) => schema.encode(json, message),
            Parsed::Json(schema) => {
                let value = Json::parse(json)?;
                schema.validate(&value).map(|()| value.to_string().into())
            }
        }
    }

    /// As [`encode`](Self::encode), for a valid value that `random` chooses.
    pub fn generate(&self, random: &mut Rng, message: Option<&str>) -> Result<Vec<u8>, Problem> {
        match &self.0 {
            Parsed::Avro(schema) => schema.encode(&schema.generate(random)?),
            Parsed::Protobuf(schema) => schema.generate(random, message),
            Parsed::Json(schema) => Ok(schema.generate(random)?.to_string().into()),
        }
    }
}

fn check_size(text: &str) -> Result<(), Problem> {
    match text.len() > SCHEMA_BYTES {
        true => {
            wrong(format!("it has more than {} MiB, the limit for a schema", SCHEMA_BYTES >> 20))
        }
        false => Ok(()),
    }
}
