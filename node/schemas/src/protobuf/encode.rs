//! Encodes JSON as a message. It takes Protobuf's JSON mapping, and all that `decode` prints.
//!
//! The bytes are those of Google's libraries: fields come by their numbers, and the entry of a map
//! always has its key and its value. Entries keep their order. The depth of JSON limits the recursion.

use std::collections::BTreeSet;

use prost_reflect::prost::Message;
use prost_reflect::prost::encoding::{WireType, encode_key, encode_varint};
use prost_reflect::prost_types::Any;
use prost_reflect::{DynamicMessage, Kind, MessageDescriptor};

use super::scalars;
use super::slots::{Form, NULL_VALUE, Shape, Slot, TYPE, UNKNOWN, message_at, occurrences};
use crate::json::{Json, Member};
use crate::problem::{Problem, wrong};

pub(super) fn encode(message: &MessageDescriptor, json: &Json) -> Result<Vec<u8>, Problem> {
    let as_field = |name: &str| encode_members(message, &[Member::new(name, json.clone())]);
    match (Form::of(message), json) {
        (Form::Any, _) if json.has(TYPE) => encode_any(message, json),
        (Form::Struct, Json::Object(_)) if !json.has(UNKNOWN) => as_field("fields"),
        (Form::Value, _) if !json.has(UNKNOWN) => as_field(match json {
            Json::Null => "null_value",
            Json::Bool(_) => "bool_value",
            Json::Number(_) => "number_value",
            Json::Text(_) => "string_value",
            Json::Array(_) => "list_value",
            Json::Object(_) => "struct_value",
        }),
        (_, Json::Object(members)) => encode_members(message, members),
        (Form::Wrapper(name), _) if *json != Json::Null => as_field(name),
        (Form::Text, Json::Text(text)) => {
            let parsed = DynamicMessage::deserialize(message.clone(), serde_json::json!(text));
            Ok(parsed.map_err(Problem::new)?.encode_to_vec())
        }
        _ => wrong(format!("{} is no {}", json.brief(), message.full_name())),
    }
}

fn encode_any(any: &MessageDescriptor, json: &Json) -> Result<Vec<u8>, Problem> {
    let url = json.text_at(TYPE).unwrap_or_default();
    let Some(content) = message_at(url, any) else {
        return wrong(format!(
            "the schema does not import the type '{url}'; write {{\"type_url\": URL, \"value\": BASE64}}"
        ));
    };
    let mut members = json.members().to_vec();
    members.retain(|member| member.name != TYPE);
    let value = match (Form::of(&content), &members[..]) {
        (Form::Object, _) | (Form::Empty, []) => encode_members(&content, &members)?,
        (_, [only]) if only.name == "value" => encode(&content, &only.value)?,
        _ => return wrong(format!("an Any with a {} has only {TYPE} and value", content.name())),
    };
    Ok(Any { type_url: url.to_owned(), value }.encode_to_vec())
}

fn encode_members(message: &MessageDescriptor, members: &[Member]) -> Result<Vec<u8>, Problem> {
    let mut bytes = Vec::new();
    let mut set_oneofs = Vec::new();
    let mut set_numbers = BTreeSet::new();
    for Member { name, value } in members {
        if name == UNKNOWN {
            bytes.extend(scalars::to_bytes(&Kind::Bytes, value).map_err(|why| why.within(name))?);
            continue;
        }
        let field =
            message.get_field_by_name(name).or_else(|| message.get_field_by_json_name(name));
        let slot = match (&field, message.get_extension_by_json_name(name)) {
            (Some(field), _) => Slot::of_field(field),
            (None, Some(extension)) => Slot::of_extension(&extension),
            (None, None) => return wrong(format!("unrecognized field name '{name}'")),
        };
        if *value == Json::Null && !has_null(&slot) {
            continue;
        }
        if !set_numbers.insert(slot.number) {
            return wrong(format!("the field '{}' is given twice", slot.name));
        }
        if let Some(oneof) = field.and_then(|field| field.containing_oneof()) {
            if set_oneofs.contains(&oneof) {
                return wrong(format!("multiple fields provided for oneof '{}'", oneof.name()));
            }
            set_oneofs.push(oneof);
        }
        put_field(&mut bytes, &slot, value).map_err(|why| why.within(name))?;
    }
    let mut fields = occurrences(&bytes).map_err(|why| Problem::new(why).within(UNKNOWN))?;
    fields.sort_by_key(|field| field.number);
    Ok(Vec::from_iter(fields.iter().map(|field| field.whole)).concat())
}

/// Whether `null` is a value of this field. For the others it means that they are not set.
fn has_null(slot: &Slot) -> bool {
    slot.shape == Shape::Optional
        && match &slot.kind {
            Kind::Message(message) => Form::of(message) == Form::Value,
            Kind::Enum(symbols) => symbols.full_name() == NULL_VALUE,
            _ => false,
        }
}

fn put_field(bytes: &mut Vec<u8>, slot: &Slot, json: &Json) -> Result<(), Problem> {
    match (&slot.shape, json) {
        (Shape::Optional, _) => put(bytes, slot, &content(slot, json)?),
        (Shape::Implicit, _) => {
            let content = content(slot, json)?;
            let is_default = match slot.kind {
                Kind::String | Kind::Bytes => content.is_empty(),
                _ => content.iter().all(|byte| *byte == 0),
            };
            if !is_default {
                put(bytes, slot, &content);
            }
        }
        (Shape::List | Shape::Packed, Json::Array(items)) => {
            let mut contents = Vec::new();
            for (index, item) in items.iter().enumerate() {
                contents.push(content(slot, item).map_err(|why| why.within(index))?);
            }
            if slot.shape == Shape::Packed && !contents.is_empty() {
                contents = vec![contents.concat()];
            }
            for content in contents {
                put(bytes, slot, &content);
            }
        }
        (Shape::Map(entry), Json::Object(members)) => {
            for member in members {
                let content =
                    encode_entry(entry, member).map_err(|why| why.within(&member.name))?;
                put(bytes, slot, &content);
            }
        }
        (Shape::Map(_), _) => return wrong(format!("{} is no object", json.brief())),
        _ => return wrong(format!("{} is no array", json.brief())),
    }
    Ok(())
}

fn encode_entry(entry: &MessageDescriptor, member: &Member) -> Result<Vec<u8>, Problem> {
    let key = match (entry.map_entry_key_field().kind(), member.name.parse()) {
        (Kind::Bool, Ok(value)) => Json::Bool(value),
        _ => Json::text(&member.name),
    };
    let mut bytes = Vec::new();
    for (field, json) in entry.fields().zip([&key, &member.value]) {
        let slot = Slot::of_field(&field);
        put(&mut bytes, &slot, &content(&slot, json)?);
    }
    Ok(bytes)
}

fn content(slot: &Slot, json: &Json) -> Result<Vec<u8>, Problem> {
    match &slot.kind {
        Kind::Message(message) => encode(message, json),
        scalar => scalars::to_bytes(scalar, json),
    }
}

/// Appends one occurrence of a field.
fn put(bytes: &mut Vec<u8>, slot: &Slot, content: &[u8]) {
    let wire_type = match slot.shape {
        _ if slot.is_group => WireType::StartGroup,
        Shape::Packed => WireType::LengthDelimited,
        _ => slot.kind.wire_type(),
    };
    encode_key(slot.number, wire_type, bytes);
    if wire_type == WireType::LengthDelimited {
        encode_varint(content.len() as u64, bytes);
    }
    bytes.extend(content);
    if slot.is_group {
        encode_key(slot.number, WireType::EndGroup, bytes);
    }
}
