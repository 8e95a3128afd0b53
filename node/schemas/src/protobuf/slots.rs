//! Describes how a message is laid out in bytes and in JSON, for `decode` and `encode`.

use prost_reflect::prost::DecodeError;
use prost_reflect::prost::encoding::{self, DecodeContext, WireType};
use prost_reflect::prost_types::FieldDescriptorProto;
use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use prost_reflect::{ExtensionDescriptor, FieldDescriptor, Kind, MessageDescriptor};

use super::disguise::is_proto3;

/// This member has the fields that the schema lacks, as their bytes in Base64.
pub(super) const UNKNOWN: &str = "@unknown";
/// This member has the URL of an `Any` whose content is shown as JSON.
pub(super) const TYPE: &str = "@type";
pub(super) const NULL_VALUE: &str = "google.protobuf.NullValue";

/// A field or an extension.
pub(super) struct Slot {
    /// The name of its member in JSON.
    pub name: String,
    pub number: u32,
    pub kind: Kind,
    pub shape: Shape,
    pub is_group: bool,
}

#[derive(PartialEq)]
pub(super) enum Shape {
    /// It has one value, which is not written if it is zero or empty.
    Implicit,
    /// It has one value or none.
    Optional,
    List,
    Packed,
    Map(MessageDescriptor),
}

impl Slot {
    pub(super) fn of_field(field: &FieldDescriptor) -> Slot {
        let proto = field.field_descriptor_proto();
        Slot::new(field.name(), proto, field.kind(), is_proto3(&field.parent_file()))
    }

    pub(super) fn of_extension(extension: &ExtensionDescriptor) -> Slot {
        let proto = extension.field_descriptor_proto();
        let is_proto3 = is_proto3(&extension.parent_file());
        Slot::new(extension.json_name(), proto, extension.kind(), is_proto3)
    }

    fn new(name: &str, proto: &FieldDescriptorProto, kind: Kind, is_proto3: bool) -> Slot {
        let packed = proto.options.as_ref().and_then(|options| options.packed);
        let has_presence = !is_proto3 || proto.oneof_index.is_some() || proto.extendee.is_some();
        let shape = match (proto.label(), &kind) {
            (Label::Repeated, Kind::Message(entry)) if entry.is_map_entry() => {
                Shape::Map(entry.clone())
            }
            (Label::Repeated, Kind::Message(_) | Kind::String | Kind::Bytes) => Shape::List,
            (Label::Repeated, _) if packed.unwrap_or(is_proto3) => Shape::Packed,
            (Label::Repeated, _) => Shape::List,
            _ if has_presence || kind.as_message().is_some() => Shape::Optional,
            _ => Shape::Implicit,
        };
        let is_group = proto.r#type() == Type::Group;
        Slot { name: name.to_owned(), number: proto.number().unsigned_abs(), kind, shape, is_group }
    }
}

/// What a message looks like in JSON. Some of Google's have forms of their own.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Form {
    Object,
    Empty,
    Any,
    /// It is a string, which the library prints and parses.
    Text,
    /// It is the value of its only field, which has this name.
    Wrapper(&'static str),
    Struct,
    Value,
}

impl Form {
    pub(super) fn of(message: &MessageDescriptor) -> Form {
        match message.full_name().strip_prefix("google.protobuf.").unwrap_or_default() {
            "Any" => Form::Any,
            "Empty" => Form::Empty,
            "Timestamp" | "Duration" | "FieldMask" => Form::Text,
            "Struct" => Form::Struct,
            "Value" => Form::Value,
            "ListValue" => Form::Wrapper("values"),
            "BoolValue" | "BytesValue" | "StringValue" | "DoubleValue" | "FloatValue"
            | "Int32Value" | "Int64Value" | "UInt32Value" | "UInt64Value" => Form::Wrapper("value"),
            _ => Form::Object,
        }
    }
}

/// The message that the URL of an `Any` names, if the schema or one of its imports has it.
pub(super) fn message_at(url: &str, any: &MessageDescriptor) -> Option<MessageDescriptor> {
    let (_, name) = url.rsplit_once('/')?;
    any.parent_pool().get_message_by_name(name)
}

/// One field as it lies in the bytes of a message.
pub(super) struct Occurrence<'a> {
    pub number: u32,
    pub wire_type: WireType,
    pub whole: &'a [u8],
    /// The bytes without the key, the length and the end of a group.
    pub content: &'a [u8],
}

pub(super) fn occurrences(mut rest: &[u8]) -> Result<Vec<Occurrence<'_>>, DecodeError> {
    let mut found = Vec::new();
    while !rest.is_empty() {
        let from_key = rest;
        let (number, wire_type) = encoding::decode_key(&mut rest)?;
        let mut content = rest;
        encoding::skip_field(wire_type, number, &mut rest, DecodeContext::default())?;
        content = &content[..content.len() - rest.len()];
        match wire_type {
            WireType::LengthDelimited => _ = encoding::decode_varint(&mut content)?,
            WireType::StartGroup => content = &content[..content.len() - encoding::key_len(number)],
            _ => {}
        }
        found.push(Occurrence {
            number,
            wire_type,
            whole: &from_key[..from_key.len() - rest.len()],
            content,
        });
    }
    Ok(found)
}
