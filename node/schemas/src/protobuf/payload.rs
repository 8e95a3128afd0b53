//! Converts the payload of a record to JSON and back, by Protobuf's JSON mapping.
//!
//! The JSON is meant for people. It has the field names of the `.proto` file, numbers for integers of
//! 64 bits, and also the fields that have their default value.

use prost_reflect::prost::Message;
use prost_reflect::{DynamicMessage, MessageDescriptor, ReflectMessage, SerializeOptions};

use super::parse::Protobuf;
use crate::json::Json;
use crate::problem::{Problem, wrong};
use crate::wire::Framed;

impl Protobuf {
    pub(crate) fn decode(&self, framed: &Framed<'_>) -> Result<String, Problem> {
        let mut payload = framed.payload;
        let descriptor = match framed.of_header {
            Some(mut indexes) => self.take_indexes(&mut indexes),
            None => self.take_indexes(&mut payload),
        };
        let Some(descriptor) = descriptor else {
            return wrong("its indexes name no message of the schema");
        };
        let message = DynamicMessage::decode(descriptor, payload).map_err(Problem::new)?;
        let options = SerializeOptions::new()
            .use_proto_field_name(true)
            .stringify_64_bit_integers(false)
            .skip_default_fields(false);
        let mut json = serde_json::Serializer::new(Vec::new());
        message.serialize_with_options(&mut json, &options).map_err(Problem::new)?;
        String::from_utf8(json.into_inner()).map_err(Problem::new)
    }

    /// Returns the message's indexes, followed by its encoding.
    pub(crate) fn encode(
        &self,
        json: &str,
        message_name: Option<&str>,
    ) -> Result<Vec<u8>, Problem> {
        // This gives all formats the same errors for what is no JSON, or is too deep.
        Json::parse(json)?;
        let descriptor = self.find_message(message_name)?;
        let mut deserializer = serde_json::Deserializer::from_str(json);
        match DynamicMessage::deserialize(descriptor, &mut deserializer) {
            Ok(message) => Ok(self.indexes_and_encoding(&message)),
            Err(error) => Err(problem_with_field(json, &error)),
        }
    }

    /// Finds a message of this file by its name, with or without the package. The default is the first.
    pub(super) fn find_message(&self, name: Option<&str>) -> Result<MessageDescriptor, Problem> {
        let Some(name) = name else {
            let first = self.file.messages().next();
            return first.ok_or_else(|| Problem::new("the schema has no message"));
        };
        let in_package = format!("{}.{name}", self.file.package_name());
        for full_name in [in_package.as_str(), name] {
            if let Some(message) = self.file.parent_pool().get_message_by_name(full_name)
                && message.parent_file() == self.file
                && !self.hidden_entries.contains(message.full_name())
            {
                return Ok(message);
            }
        }
        let known = Vec::from_iter(self.file.messages().map(|message| message.name().to_owned()));
        wrong(format!("the schema has no message {name}, but {}", known.join(", ")))
    }

    pub(super) fn indexes_and_encoding(&self, message: &DynamicMessage) -> Vec<u8> {
        [self.encode_indexes(message.descriptor()), message.encode_to_vec()].concat()
    }
}

/// The library gives a line and a column, and a person wants the name of the field.
fn problem_with_field(json: &str, error: &serde_json::Error) -> Problem {
    let text = error.to_string();
    let reason = text.rsplit_once(" at line ").map_or(text.as_str(), |(reason, _)| reason);
    // That error has the name already, and the one before its position is another field's.
    if text.starts_with("unrecognized field") {
        return Problem::new(reason);
    }
    match last_name_before(json, error.line(), error.column()) {
        Some(name) => Problem::new(format!("{name}: {reason}")),
        None => Problem::new(reason),
    }
}

/// Finds the last `"name":` before a position, within its line. Lines count from 1.
fn last_name_before(json: &str, line: usize, column: usize) -> Option<&str> {
    let line = json.lines().nth(line.saturating_sub(1))?;
    let before = line.get(..column).unwrap_or(line);
    let (through_name, _) = before.rsplit_once("\":")?;
    through_name.rsplit('"').next()
}
