//! Gives the printer one view of fields and extensions.

use prost_reflect::prost_types::FieldDescriptorProto;
use prost_reflect::prost_types::field_descriptor_proto::Type;
use prost_reflect::{
    DynamicMessage, ExtensionDescriptor, FieldDescriptor, Kind, MessageDescriptor,
};

use super::disguise::written_name;
use super::fields::camel_case;
use super::options::quoted;

/// What fields and extensions have in common.
pub(super) struct Declaration<'a> {
    pub full_name: &'a str,
    pub proto: &'a FieldDescriptorProto,
    pub path: &'a [i32],
    pub kind: Kind,
    pub options: DynamicMessage,
}

impl<'a> Declaration<'a> {
    pub(super) fn of_field(field: &'a FieldDescriptor) -> Declaration<'a> {
        Declaration {
            full_name: field.full_name(),
            proto: field.field_descriptor_proto(),
            path: field.path(),
            kind: field.kind(),
            options: field.options(),
        }
    }

    pub(super) fn of_extension(extension: &'a ExtensionDescriptor) -> Declaration<'a> {
        Declaration {
            full_name: extension.full_name(),
            proto: extension.field_descriptor_proto(),
            path: extension.path(),
            kind: extension.kind(),
            options: extension.options(),
        }
    }

    /// The assignments between the field's square brackets that a descriptor does not have as options.
    pub(super) fn pseudo_options(&self) -> Vec<String> {
        let proto = self.proto;
        let mut options = Vec::new();
        if let Some(default) = &proto.default_value {
            options.push(match proto.r#type() {
                Type::String => format!("default = {}", quoted(default)),
                // A descriptor has bytes with their escapes.
                Type::Bytes => format!("default = \"{default}\""),
                Type::Double | Type::Float => format!("default = {}", real_literal(default)),
                _ => format!("default = {default}"),
            });
        }
        // The compiler gives every field a name for JSON. Only one that the author chose is printed.
        if let Some(json_name) = proto.json_name.as_deref().map(written_name)
            && proto.extendee.is_none()
            && json_name != camel_case(proto.name())
        {
            options.push(format!("json_name = {}", quoted(json_name)));
        }
        options
    }

    /// The message of a group, if it is beside its field and has its name, as text would define it.
    /// A descriptor could name any message, also the one around it, whose text would never end.
    pub(super) fn own_group(&self) -> Option<&MessageDescriptor> {
        let group = self.kind.as_message()?;
        let is_own = self.proto.r#type() == Type::Group
            && scope_of(group.full_name()) == scope_of(self.full_name)
            && group.name().to_lowercase() == self.proto.name();
        if is_own { Some(group) } else { None }
    }
}

fn scope_of(full_name: &str) -> &str {
    full_name.rsplit_once('.').map_or("", |(scope, _)| scope)
}

/// The library writes `7e22` with all its digits, and no parser takes an integer beyond 64 bits.
fn real_literal(digits: &str) -> String {
    let magnitude = digits.trim_start_matches('-');
    let is_integer = magnitude.bytes().all(|byte| byte.is_ascii_digit());
    match digits.parse::<f64>() {
        Ok(number) if is_integer && magnitude.parse::<u64>().is_err() => format!("{number:e}"),
        _ => digits.to_owned(),
    }
}
