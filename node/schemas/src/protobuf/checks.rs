//! Refuses files that `protoc` would refuse, and the libraries do not. With these they would panic,
//! take minutes, or print another file than they have read.
//!
//! A descriptor has passed no parser, so even its names and ranges must be checked.

use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use prost_reflect::prost_types::{DescriptorProto, FileDescriptorProto};
use prost_reflect::{DescriptorPool, DynamicMessage, FileDescriptor, ReflectMessage, Value};

use super::fields::items_of;
use super::origin::Origin;
use crate::limits::NAME_BYTES;
use crate::problem::{Problem, wrong};

pub(super) const NO_EDITIONS: &str =
    "editions of Protobuf are not supported; write syntax = \"proto3\"";
/// The most messages, fields, values and options in one file.
const MAX_DECLARATIONS: usize = 50_000;
/// The most ranges of one message or enum. The library compares each with each field.
const MAX_RANGES: usize = 1_000;
/// The most parts of an option's name. Each is a level of the option's value.
const MAX_OPTION_PARTS: usize = 16;

/// Checks a file before it is linked, and returns the number of its declarations.
pub(super) fn check_file(file: &FileDescriptorProto, origin: Origin) -> Result<usize, Problem> {
    let package = file.package();
    check_name_length(package)?;
    match file.syntax.as_deref() {
        None | Some("proto2" | "proto3") => {}
        Some("editions") => return wrong(NO_EDITIONS),
        Some(other) => return wrong(format!("its syntax is {other:?}, and not proto2 or proto3")),
    }
    if !package.is_empty() {
        for part in package.split('.') {
            check_name(part)?;
        }
    }
    let mut walk = Walk { origin, declarations: 0 };
    walk.check(&file.transcode_to_dynamic())?;
    for message in &file.message_type {
        check_message(message, package, Position::TopLevel)?;
    }
    Ok(walk.declarations)
}

/// Checks that the options of a linked file fit their types.
pub(super) fn check_options(file: &FileDescriptor) -> Result<(), Problem> {
    // Only a file that imports descriptor.proto can have options of its own.
    let pool = file.parent_pool();
    let Some(of_files) = pool.get_message_by_name("google.protobuf.FileDescriptorProto") else {
        return Ok(());
    };
    match DynamicMessage::decode(of_files, &file.encode_to_vec()[..]) {
        Ok(_) => Ok(()),
        Err(why) => wrong(format!("an option does not fit its type: {why}")),
    }
}

pub(super) fn check_declaration_count(declarations: usize) -> Result<(), Problem> {
    if declarations > MAX_DECLARATIONS {
        return wrong(format!(
            "it has more than {MAX_DECLARATIONS} declarations, which is the limit"
        ));
    }
    Ok(())
}

fn check_name_length(name: &str) -> Result<(), Problem> {
    if name.len() > NAME_BYTES {
        return wrong(format!("a full name has more than {NAME_BYTES} bytes, which is the limit"));
    }
    Ok(())
}

fn check_name(name: &str) -> Result<(), Problem> {
    check_name_length(name)?;
    let begins_well = name.starts_with(|first: char| !first.is_ascii_digit());
    if begins_well && name.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '_') {
        return Ok(());
    }
    wrong(format!("{name:?} is no name"))
}

/// A walk through all parts of a file. It uses reflection, so that it misses no kind of declaration.
struct Walk {
    origin: Origin,
    declarations: usize,
}

impl Walk {
    fn check(&mut self, message: &DynamicMessage) -> Result<(), Problem> {
        self.declarations += 1;
        check_declaration_count(self.declarations)?;
        Declaration { message }.check(self.origin)?;
        for (_, value) in message.fields() {
            for part in items_of(value).iter().filter_map(Value::as_message) {
                if part.descriptor().name() != "SourceCodeInfo" {
                    self.check(part)?;
                }
            }
        }
        Ok(())
    }
}

/// Any part of a file, as a message of descriptor.proto.
struct Declaration<'a> {
    message: &'a DynamicMessage,
}

impl Declaration<'_> {
    fn check(&self, origin: Origin) -> Result<(), Problem> {
        if self.length_of("reserved_range") + self.length_of("extension_range") > MAX_RANGES {
            return wrong(format!(
                "it has more than {MAX_RANGES} ranges in one place, which is the limit"
            ));
        }
        match self.message.descriptor().name() {
            "UninterpretedOption" if origin == Origin::Descriptor => {
                wrong("it has an option that was not compiled")
            }
            "UninterpretedOption" if self.length_of("name") > MAX_OPTION_PARTS => wrong(format!(
                "an option's name has more than {MAX_OPTION_PARTS} parts, which is the limit"
            )),
            "FieldDescriptorProto" if !self.has_valid_type() => wrong("a field has no valid type"),
            "ReservedRange" | "ExtensionRange" if self.number("start") >= self.number("end") => {
                wrong("a range ends before it begins")
            }
            // The name of a file is a path.
            "FileDescriptorProto" => Ok(()),
            kind if kind.ends_with("DescriptorProto") => {
                let name = self.message.get_field_by_name("name");
                check_name(name.as_deref().and_then(Value::as_str).unwrap_or_default())
            }
            _ => Ok(()),
        }
    }

    /// Before linking, a field whose type is a message or an enum may have only its name.
    fn has_valid_type(&self) -> bool {
        match self.number("type") {
            Some(number) => Type::try_from(number).is_ok(),
            None => self.message.has_field_by_name("type_name"),
        }
    }

    /// The length of a list, or 0 if this kind of declaration has no such list.
    fn length_of(&self, field: &str) -> usize {
        let value = self.message.get_field_by_name(field);
        value.as_deref().and_then(Value::as_list).map_or(0, <[Value]>::len)
    }

    /// The value of an integer or an enum, if it is set.
    fn number(&self, field: &str) -> Option<i32> {
        if !self.message.has_field_by_name(field) {
            return None;
        }
        let value = self.message.get_field_by_name(field)?;
        value.as_i32().or(value.as_enum_number())
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Position {
    TopLevel,
    Nested,
}

fn check_message(
    message: &DescriptorProto,
    scope: &str,
    position: Position,
) -> Result<(), Problem> {
    let name = format!("{scope}.{}", message.name());
    check_name_length(&name)?;
    if claims_to_be_entry(message) && (position == Position::TopLevel || !is_key_and_value(message))
    {
        return wrong(format!("{} is no valid entry of a map", message.name()));
    }
    if name.ends_with("Options") && contradicts_google(&name, message) {
        return wrong(format!(
            "a field of {name} has another type than in google/protobuf/descriptor.proto"
        ));
    }
    for nested in &message.nested_type {
        check_message(nested, &name, Position::Nested)?;
    }
    Ok(())
}

/// The library writes options by the file's own definition, and reads them by Google's.
fn contradicts_google(full_name: &str, message: &DescriptorProto) -> bool {
    let Some(original) = DescriptorPool::global().get_message_by_name(full_name) else {
        return false;
    };
    message.field.iter().any(|field| {
        let Some(original) = original.get_field(field.number().unsigned_abs()) else {
            return false;
        };
        let original = original.field_descriptor_proto();
        match field.type_name {
            Some(_) => original.type_name.is_none(),
            None => original.r#type != field.r#type,
        }
    })
}

fn claims_to_be_entry(message: &DescriptorProto) -> bool {
    let Some(options) = &message.options else { return false };
    // Until it is linked, a text has the option only by its name.
    let mut name_parts = options.uninterpreted_option.iter().flat_map(|option| &option.name);
    options.map_entry() || name_parts.any(|part| part.name_part == "map_entry")
}

/// Whether a message has the two fields that the libraries expect in the entry of a map.
fn is_key_and_value(message: &DescriptorProto) -> bool {
    let [key, value] = &message.field[..] else { return false };
    let no_keys = [Type::Double, Type::Float, Type::Bytes, Type::Message, Type::Group, Type::Enum];
    key.type_name.is_none()
        && !no_keys.contains(&key.r#type())
        && key.number() == 1
        && value.number() == 2
        && key.label() == Label::Optional
        && value.label() == Label::Optional
}
