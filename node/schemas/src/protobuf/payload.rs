//! Validates the payload of a record, and converts it to JSON and back, by Protobuf's JSON mapping.
//!
//! The JSON is meant for people. It has the field names of the `.proto` file, numbers for integers of
//! 64 bits, and also the fields that have their default value.

use std::collections::BTreeSet;

use prost_reflect::{Cardinality, DynamicMessage, MessageDescriptor, ReflectMessage, Value};

use super::decode::decode;
use super::encode::encode;
use super::fields::value_kind;
use super::parse::Protobuf;
use crate::json::Json;
use crate::problem::{Problem, wrong};
use crate::wire::Framed;

/// The bytes of a record after its indexes, and the message that these name.
struct Body<'a> {
    message: MessageDescriptor,
    bytes: &'a [u8],
}

impl Protobuf {
    /// The outermost messages behind the first that are no part of another one.
    pub(crate) fn further_record_types(&self) -> Vec<String> {
        let mut parts = BTreeSet::new();
        for message in self.file.parent_pool().all_messages() {
            for kind in message.fields().map(|field| value_kind(&field)) {
                parts.extend(
                    kind.as_message()
                        .filter(|part| **part != message)
                        .map(|part| part.full_name().to_owned()),
                );
            }
        }
        let whole =
            self.file.messages().skip(1).filter(|message| !parts.contains(message.full_name()));
        whole.map(|message| message.name().to_owned()).collect()
    }

    pub(crate) fn validate(&self, framed: &Framed<'_>) -> Result<(), Problem> {
        let Body { message, bytes } = self.body_of(framed)?;
        validate(&message, bytes)
    }

    pub(crate) fn decode(&self, framed: &Framed<'_>) -> Result<String, Problem> {
        let Body { message, bytes } = self.body_of(framed)?;
        Ok(decode(&message, bytes)?.to_string())
    }

    fn body_of<'a>(&self, framed: &Framed<'a>) -> Result<Body<'a>, Problem> {
        let mut payload = framed.payload;
        let descriptor = match framed.of_header {
            Some(mut indexes) => self.take_indexes(&mut indexes),
            None => self.take_indexes(&mut payload),
        };
        let Some(descriptor) = descriptor else {
            return wrong("its indexes name no message of the schema");
        };
        Ok(Body { message: descriptor, bytes: payload })
    }

    /// Returns the message's indexes, followed by its encoding.
    pub(crate) fn encode(
        &self,
        json: &str,
        message_name: Option<&str>,
    ) -> Result<Vec<u8>, Problem> {
        let json = Json::parse(json)?;
        self.indexes_and_encoding(self.find_message(message_name)?, &json)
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

    pub(super) fn indexes_and_encoding(
        &self,
        message: MessageDescriptor,
        json: &Json,
    ) -> Result<Vec<u8>, Problem> {
        let bytes = encode(&message, json)?;
        validate(&message, &bytes)?;
        Ok([self.encode_indexes(message), bytes].concat())
    }
}

/// Accepts what a generated parser accepts. That does not look into an `Any`, nor at the range of a time.
fn validate(message: &MessageDescriptor, bytes: &[u8]) -> Result<(), Problem> {
    let message = DynamicMessage::decode(message.clone(), bytes).map_err(Problem::new)?;
    check_required(&Value::Message(message))
}

fn check_required(value: &Value) -> Result<(), Problem> {
    let message = match value {
        Value::Message(message) => message,
        Value::List(items) => return items.iter().try_for_each(check_required),
        Value::Map(entries) => return entries.values().try_for_each(check_required),
        _ => return Ok(()),
    };
    for field in message.descriptor().fields() {
        if field.cardinality() == Cardinality::Required && !message.has_field(&field) {
            return wrong(format!("the required field {} is missing", field.name()));
        }
    }
    for (field, value) in message.fields() {
        check_required(value).map_err(|why| why.within(field.name()))?;
    }
    for (extension, value) in message.extensions() {
        check_required(value).map_err(|why| why.within(extension.json_name()))?;
    }
    Ok(())
}
