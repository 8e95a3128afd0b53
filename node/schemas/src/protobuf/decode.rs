//! Shows the bytes of a message as JSON.
//!
//! The library's printer would shuffle maps, drop unknown fields, and fail at a value that Protobuf's
//! JSON mapping lacks. Here such a value, like an `Any` of a foreign type, is an object with its fields.

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use prost_reflect::prost::Message;
use prost_reflect::prost_types::Any;
use prost_reflect::{DynamicMessage, Kind, MessageDescriptor, Value};

use super::scalars;
use super::slots::{Form, Occurrence, Shape, Slot, TYPE, UNKNOWN, message_at, occurrences};
use crate::json::{Json, Member, find};
use crate::limits::Budget;
use crate::problem::Problem;

pub(super) fn decode(descriptor: &MessageDescriptor, bytes: &[u8]) -> Result<Json, Problem> {
    DynamicMessage::decode(descriptor.clone(), bytes).map_err(Problem::new)?;
    Decoder { budget: Budget::default() }.message(descriptor, bytes)
}

/// It reads only bytes that the library has accepted for their message.
struct Decoder {
    budget: Budget,
}

impl Decoder {
    fn message(&mut self, descriptor: &MessageDescriptor, bytes: &[u8]) -> Result<Json, Problem> {
        self.budget.enter()?;
        let mut members = self.members(descriptor, bytes)?;
        let special = match Form::of(descriptor) {
            Form::Object | Form::Empty => None,
            Form::Struct | Form::Value if !is_free_json(&members) => {
                Some(Json::Object(vec![unknown_member(bytes)]))
            }
            _ if find(&members, UNKNOWN).is_some() => None,
            Form::Any => self.any(descriptor, bytes)?,
            Form::Text => as_text(descriptor, bytes),
            Form::Wrapper(_) | Form::Struct | Form::Value => {
                Some(members.pop().map_or(Json::Null, |only| only.value))
            }
        };
        self.budget.leave();
        Ok(special.unwrap_or(Json::Object(members)))
    }

    /// The fields come by their numbers, then the extensions, and then what the schema lacks.
    fn members(
        &mut self,
        message: &MessageDescriptor,
        bytes: &[u8],
    ) -> Result<Vec<Member>, Problem> {
        let mut by_number = by_number(message, bytes)?;
        let mut slots = Vec::from_iter(message.fields().map(|field| Slot::of_field(&field)));
        let extensions = by_number.keys().filter_map(|number| message.get_extension(*number));
        slots.extend(extensions.map(|extension| Slot::of_extension(&extension)));
        let mut members = Vec::new();
        for slot in slots {
            let found = by_number.remove(&slot.number).unwrap_or_default();
            if !found.is_empty() || slot.shape != Shape::Optional || message.is_map_entry() {
                let value = self.field(message, &slot, &found)?;
                members.push(Member::new(slot.name, value));
            }
        }
        let unknown = Vec::from_iter(by_number.values().flatten().map(|field| field.whole));
        if !unknown.is_empty() {
            members.push(unknown_member(&unknown.concat()));
        }
        Ok(members)
    }

    fn field(
        &mut self,
        parent: &MessageDescriptor,
        slot: &Slot,
        found: &[Occurrence<'_>],
    ) -> Result<Json, Problem> {
        let Kind::Message(message) = &slot.kind else { return scalar_field(parent, slot, found) };
        let contents = found.iter().map(|occurrence| occurrence.content);
        match slot.shape {
            Shape::Map(_) => self.map(message, found),
            Shape::List => {
                let items = contents.map(|content| self.message(message, content));
                Ok(Json::Array(items.collect::<Result<_, _>>()?))
            }
            // The parts of a message that comes several times are merged.
            _ => self.message(message, &Vec::from_iter(contents).concat()),
        }
    }

    /// Entries keep their order. Of two with the same key the last counts.
    fn map(
        &mut self,
        entry: &MessageDescriptor,
        found: &[Occurrence<'_>],
    ) -> Result<Json, Problem> {
        let mut members: Vec<Member> = Vec::new();
        let mut positions = BTreeMap::new();
        for occurrence in found {
            let mut parts =
                self.members(entry, occurrence.content)?.into_iter().map(|part| part.value);
            let (Some(key), Some(value)) = (parts.next(), parts.next()) else { continue };
            let name = key.as_text().map_or_else(|| key.to_string(), str::to_owned);
            let position = *positions.entry(key).or_insert(members.len());
            match members.get_mut(position) {
                Some(earlier) => earlier.value = value,
                None => members.push(Member::new(name, value)),
            }
        }
        Ok(Json::Object(members))
    }

    /// Shows the content of an `Any`, if it is a valid message of a type that the schema knows.
    fn any(
        &mut self,
        descriptor: &MessageDescriptor,
        bytes: &[u8],
    ) -> Result<Option<Json>, Problem> {
        if bytes.is_empty() {
            return Ok(Some(Json::Object(Vec::new())));
        }
        let Ok(Any { type_url, value }) = Any::decode(bytes) else { return Ok(None) };
        let Some(content) = message_at(&type_url, descriptor) else { return Ok(None) };
        if DynamicMessage::decode(content.clone(), &value[..]).is_err() {
            return Ok(None);
        }
        let mut members = vec![Member::new(TYPE, Json::Text(type_url))];
        match Form::of(&content) {
            Form::Object => members.extend(self.members(&content, &value)?),
            _ => members.push(Member::new("value", self.message(&content, &value)?)),
        }
        Ok(Some(Json::Object(members)))
    }
}

/// Groups the fields of a message. Of a oneof only the last field stays.
fn by_number<'a>(
    message: &MessageDescriptor,
    bytes: &'a [u8],
) -> Result<BTreeMap<u32, Vec<Occurrence<'a>>>, Problem> {
    let mut by_number: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for occurrence in occurrences(bytes).map_err(Problem::new)? {
        let number = occurrence.number;
        if let Some(oneof) = message.get_field(number).and_then(|field| field.containing_oneof()) {
            for rival in oneof.fields().filter(|field| field.number() != number) {
                by_number.remove(&rival.number());
            }
        }
        by_number.entry(number).or_default().push(occurrence);
    }
    Ok(by_number)
}

fn scalar_field(
    parent: &MessageDescriptor,
    slot: &Slot,
    found: &[Occurrence<'_>],
) -> Result<Json, Problem> {
    // The library would take the first value of an enum, which need not be 0.
    if found.is_empty() && slot.shape == Shape::Implicit && slot.kind.as_enum().is_some() {
        return Ok(scalars::to_json(&slot.kind, &Value::EnumNumber(0)));
    }
    let mut message = DynamicMessage::new(parent.clone());
    for occurrence in found {
        message.merge(occurrence.whole).map_err(Problem::new)?;
    }
    let value = match parent.get_extension(slot.number) {
        Some(extension) => Some(message.get_extension(&extension)),
        None => message.get_field_by_number(slot.number),
    };
    Ok(value.map_or(Json::Null, |value| scalars::to_json(&slot.kind, &value)))
}

fn as_text(descriptor: &MessageDescriptor, bytes: &[u8]) -> Option<Json> {
    let message = DynamicMessage::decode(descriptor.clone(), bytes).ok()?;
    let text = serde_json::to_value(&message).ok()?;
    // The library would turn negative nanoseconds into another time, for example.
    let read_back = DynamicMessage::deserialize(descriptor.clone(), &text).ok()?;
    if read_back.fields().eq(message.fields()) { text.as_str().map(Json::text) } else { None }
}

/// Whether the fields of a `Struct` or a `Value` can be shown as the JSON that they stand for.
fn is_free_json(members: &[Member]) -> bool {
    members.iter().all(|Member { name, value }| match name.as_str() {
        "number_value" => matches!(value, Json::Number(_)),
        "fields" | "struct_value" | "list_value" => !value.has(UNKNOWN),
        other => other != UNKNOWN,
    })
}

fn unknown_member(bytes: &[u8]) -> Member {
    Member::new(UNKNOWN, Json::Text(STANDARD.encode(bytes)))
}
