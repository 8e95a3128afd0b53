//! A parsed schema of any format. Callers need not know the format, because each method passes the
//! call on to the module for it.

use fastrand::Rng;

use crate::avro::Avro;
use crate::import::{Import, Interface, Need};
use crate::json::Json;
use crate::json_schema::JsonSchema;
use crate::leaves::{Changes, Edited};
use crate::limits::SCHEMA_BYTES;
use crate::policy::Policy;
use crate::problem::{Problem, wrong};
use crate::protobuf::{Age, Protobuf};
use crate::wire::Framed;

/// The language of a schema. A registry calls it `schemaType`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum Format {
    #[default]
    Avro,
    Protobuf,
    Json,
}

impl Format {
    /// The name that messages use.
    pub fn name(self) -> &'static str {
        match self {
            Format::Avro => "Avro",
            Format::Protobuf => "Protobuf",
            Format::Json => "JSON Schema",
        }
    }
}

/// A schema whose text is valid, linked with its imports.
pub struct Schema {
    parsed: Parsed,
}

enum Parsed {
    Avro(Avro),
    Protobuf(Protobuf),
    Json(JsonSchema),
}

impl Schema {
    /// Parses a new schema. For Protobuf, `text` may also be a `FileDescriptorProto` in Base64.
    /// References are looked up only in `imports`.
    pub fn parse(format: Format, text: &str, imports: &[Import]) -> Result<Schema, Problem> {
        Schema::parse_as(format, text, imports, Age::New)
    }

    /// Parses a schema that a registry has accepted. Its records must stay readable, so this skips
    /// the rules that an earlier release did not have.
    pub fn parse_stored(format: Format, text: &str, imports: &[Import]) -> Result<Schema, Problem> {
        Schema::parse_as(format, text, imports, Age::Stored)
    }

    fn parse_as(
        format: Format,
        text: &str,
        imports: &[Import],
        age: Age,
    ) -> Result<Schema, Problem> {
        check_size(text)?;
        for import in imports {
            check_size(&import.text)?;
        }
        let parsed = match format {
            Format::Avro => Parsed::Avro(Avro::parse(text, imports)?),
            Format::Protobuf => Parsed::Protobuf(Protobuf::parse(text, imports, age)?),
            Format::Json => Parsed::Json(JsonSchema::parse(text, imports)?),
        };
        Ok(Schema { parsed })
    }

    /// The names that a text declares, and the imports that it refers to directly.
    pub fn interface(format: Format, text: &str) -> Result<Interface, Problem> {
        check_size(text)?;
        match format {
            Format::Avro => Avro::interface(text),
            Format::Protobuf => {
                let needs = Protobuf::needs(text)?.into_iter().map(Need::named).collect();
                Ok(Interface { needs, ..Interface::default() })
            }
            Format::Json => JsonSchema::interface(text),
        }
    }

    pub fn format(&self) -> Format {
        match self.parsed {
            Parsed::Avro(_) => Format::Avro,
            Parsed::Protobuf(_) => Format::Protobuf,
            Parsed::Json(_) => Format::Json,
        }
    }

    /// The text that a registry stores. For Avro it is that of Java's `Schema.toString()`.
    pub fn printed(&self) -> String {
        match &self.parsed {
            Parsed::Avro(schema) => schema.printed().to_string(),
            Parsed::Protobuf(schema) => schema.printed(),
            Parsed::Json(schema) => schema.written().to_string(),
        }
    }

    /// The [printed](Self::printed) text. For Avro it also defines the types of its imports.
    pub fn inlined(&self) -> String {
        match &self.parsed {
            Parsed::Avro(schema) => schema.inlined().to_string(),
            _ => self.printed(),
        }
    }

    /// A text of Avro or JSON Schema that needs no imports, because it contains them.
    pub fn bundled(&self) -> String {
        match &self.parsed {
            Parsed::Json(schema) => schema.bundled().to_string(),
            _ => self.inlined(),
        }
    }

    /// Says which parts of a valid schema will not do what their author expects.
    pub fn warnings(&self) -> Vec<String> {
        match &self.parsed {
            Parsed::Json(schema) => schema.warnings(),
            _ => Vec::new(),
        }
    }

    /// A text that is equal for schemas that differ only in their spelling. Protobuf's messages and
    /// Avro's fields keep their order, because records depend on it.
    pub fn normalized(&self) -> Result<String, Problem> {
        Ok(match &self.parsed {
            Parsed::Avro(schema) => schema.normalized()?.to_string(),
            Parsed::Protobuf(schema) => schema.normalized(),
            Parsed::Json(schema) => schema.written().clone().sorted().to_string(),
        })
    }

    /// A text that is equal for the spellings in which clients send one schema. It is only compared.
    pub fn identity(&self) -> String {
        match &self.parsed {
            Parsed::Protobuf(schema) => schema.identity(),
            _ => self.inlined(),
        }
    }

    /// The [identity](Self::identity) of the [normalised](Self::normalized) schema.
    pub fn normalized_identity(&self) -> Result<String, Problem> {
        match &self.parsed {
            Parsed::Protobuf(schema) => Ok(schema.normalized_identity()),
            _ => self.normalized(),
        }
    }

    /// Protobuf's `FileDescriptorProto` in Base64, or else the printed text.
    pub fn serialized(&self) -> String {
        match &self.parsed {
            Parsed::Protobuf(schema) => schema.serialized(),
            _ => self.printed(),
        }
    }

    /// Whether its record, its object or one of its outermost messages has this field.
    pub fn has_field(&self, name: &str) -> bool {
        match &self.parsed {
            Parsed::Avro(schema) => schema.has_field(name),
            Parsed::Protobuf(schema) => schema.has_field(name),
            Parsed::Json(schema) => schema.has_field(name),
        }
    }

    /// Checks that the payload is a value of this schema.
    pub fn validate(&self, framed: &Framed<'_>) -> Result<(), Problem> {
        match &self.parsed {
            Parsed::Json(schema) => schema.validate_text(payload_text(framed)?),
            Parsed::Protobuf(schema) => schema.validate(framed),
            Parsed::Avro(_) => self.decode(framed).map(drop),
        }
    }

    /// What this schema cannot read of the data that was written with another one.
    pub(crate) fn problems_reading(
        &self,
        writer: &Schema,
        policy: Policy,
    ) -> Result<Vec<Problem>, Problem> {
        match (&self.parsed, &writer.parsed) {
            (Parsed::Avro(reader), Parsed::Avro(writer)) => reader.problems_reading(writer),
            (Parsed::Protobuf(reader), Parsed::Protobuf(writer)) => {
                Ok(reader.problems_reading(writer))
            }
            (Parsed::Json(reader), Parsed::Json(writer)) => reader.problems_reading(writer, policy),
            _ => {
                let reason =
                    format!("{} cannot read {}", self.format().name(), writer.format().name());
                Ok(vec![Problem::new(reason)])
            }
        }
    }

    /// Returns the payload as plain JSON, in one line. For JSON Schema this checks only that the payload
    /// is JSON, and [`validate`](Self::validate) checks that it fits.
    pub fn decode(&self, framed: &Framed<'_>) -> Result<String, Problem> {
        match &self.parsed {
            Parsed::Avro(schema) => Ok(schema.decode(framed.payload)?.to_string()),
            Parsed::Protobuf(schema) => schema.decode(framed),
            Parsed::Json(_) => Ok(Json::parse(payload_text(framed)?)?.to_string()),
        }
    }

    /// Lists the leaves of a payload, and changes some of them. A valid payload stays valid.
    pub fn edit(&self, framed: &Framed<'_>, changes: &Changes) -> Result<Edited, Problem> {
        match &self.parsed {
            Parsed::Avro(schema) => schema.edit(framed.payload, changes),
            Parsed::Protobuf(schema) => schema.edit(framed, changes),
            Parsed::Json(schema) => schema.edit(payload_text(framed)?, changes),
        }
    }

    /// Encodes plain JSON as the bytes that follow the schema id in a record. `message` chooses one
    /// of Protobuf's messages; the default is the first.
    pub fn encode(&self, json: &str, message: Option<&str>) -> Result<Vec<u8>, Problem> {
        match &self.parsed {
            Parsed::Avro(schema) => schema.encode(&Json::parse(json)?),
            Parsed::Protobuf(schema) => schema.encode(json, message),
            Parsed::Json(schema) => {
                let value = Json::parse(json)?;
                schema.validate(&value)?;
                Ok(value.to_string().into_bytes())
            }
        }
    }

    /// [Encodes](Self::encode) what a user has written, where a string may lack its quotes. JSON that does not
    /// fit is never taken for such a string, unless the schema [has only strings](Self::has_only_strings).
    pub fn encode_input(&self, text: &str, message: Option<&str>) -> Result<Vec<u8>, Problem> {
        self.encode(text, message).or_else(|problem| {
            let start = text.trim_start();
            let is_json = Json::parse(text).is_ok();
            let is_unquoted = match &self.parsed {
                _ if self.has_only_strings() => !(is_json && start.starts_with('"')),
                _ if is_json || start.starts_with(['{', '[', '"']) => false,
                Parsed::Json(schema) => schema.named_types().contains("string"),
                Parsed::Avro(_) | Parsed::Protobuf(_) => true,
            };
            if !is_unquoted {
                return Err(problem);
            }
            let as_string = self.encode(&Json::text(text).to_string(), message);
            as_string.map_err(|of_string| if self.has_only_strings() { of_string } else { problem })
        })
    }

    /// The messages of Protobuf that a record could be in the place of the first.
    pub fn further_record_types(&self) -> Vec<String> {
        match &self.parsed {
            Parsed::Protobuf(schema) => schema.further_record_types(),
            _ => Vec::new(),
        }
    }

    /// Whether each of its values is a string in JSON, or null.
    pub fn has_only_strings(&self) -> bool {
        match &self.parsed {
            Parsed::Avro(schema) => schema.has_only_strings(),
            Parsed::Protobuf(_) => false,
            Parsed::Json(schema) => {
                schema.named_types().into_iter().filter(|name| *name != "null").eq(["string"])
            }
        }
    }

    /// [Encodes](Self::encode) a valid value that `random` chooses. The same seed gives the same bytes.
    pub fn generate(&self, random: &mut Rng, message: Option<&str>) -> Result<Vec<u8>, Problem> {
        match &self.parsed {
            Parsed::Avro(schema) => schema.encode(&schema.generate(random)?),
            Parsed::Protobuf(schema) => schema.generate(random, message),
            Parsed::Json(schema) => Ok(schema.generate(random)?.to_string().into()),
        }
    }
}

/// A payload of JSON Schema is the text of its value.
fn payload_text<'a>(framed: &Framed<'a>) -> Result<&'a str, Problem> {
    str::from_utf8(framed.payload).map_err(Problem::new)
}

fn check_size(text: &str) -> Result<(), Problem> {
    if text.len() > SCHEMA_BYTES {
        let mebibytes = SCHEMA_BYTES >> 20;
        return wrong(format!("it has more than {mebibytes} MiB, the limit for a schema"));
    }
    Ok(())
}
