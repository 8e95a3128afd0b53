//! Refuses what `protoc` would, and the libraries do not: they would panic, take minutes, or print another file.

use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use prost_reflect::prost_types::{DescriptorProto, FileDescriptorProto};
use prost_reflect::{DynamicMessage, FileDescriptor, ReflectMessage, Value};

use crate::limits::NAME_BYTES;
use crate::problem::{Problem, wrong};

pub(super) const EDITIONS: &str =
    "editions of Protobuf are not supported; write syntax = \"proto3\"";
/// Messages, fields, values and options in one file.
const DECLARATIONS: usize = 50_000;
/// The library compares each with each field.
const RANGES: usize = 1_000;
/// Each is a level of the option's value.
const OPTION_PARTS: usize = 16;

fn children(message: &DynamicMessage) -> impl Iterator<Item = &DynamicMessage> {
    let values =
        message.fields().flat_map(|(_, it)| it.as_list().unwrap_or(std::slice::from_ref(it)));
    values.filter_map(Value::as_message).filter(|it| it.descriptor().name() != "SourceCodeInfo")
}

/// Before it is linked. Returns the number of its declarations.
pub(super) fn check_file(file: &FileDescriptorProto, is_text: bool) -> Result<usize, Problem> {
    match file.syntax() {
        _ if file.package().len() > NAME_BYTES => return too_long(),
        "editions" => return wrong(EDITIONS),
        "proto2" | "proto3" => {}
        _ if file.syntax.is_none() => {}
        other => return wrong(format!("its syntax is {other:?}, and not proto2 or proto3")),
    }
    file.package
        .iter()
        .filter(|it| !it.is_empty())
        .flat_map(|it| it.split('.'))
        .try_for_each(check_name)?;
    let mut count = 0;
    check_declaration(&file.transcode_to_dynamic(), is_text, &mut count)?;
    file.message_type.iter().try_for_each(|it| check_message(it, file.package(), false))?;
    Ok(count)
}

pub(super) fn check_count(declarations: usize) -> Result<(), Problem> {
    if declarations > DECLARATIONS {
        return wrong(format!("it has more than {DECLARATIONS} declarations, which is the limit"));
    }
    Ok(())
}

fn too_long<T>() -> Result<T, Problem> {
    wrong(format!("a full name has more than {NAME_BYTES} bytes, which is the limit"))
}

fn check_name(name: &str) -> Result<(), Problem> {
    let is_valid = name.starts_with(|it: char| !it.is_ascii_digit())
        && name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_');
    match name.len() {
        length if length > NAME_BYTES => too_long(),
        _ if is_valid => Ok(()),
        _ => wrong(format!("{name:?} is no name")),
    }
}

fn check_declaration(
    part: &DynamicMessage,
    is_text: bool,
    count: &mut usize,
) -> Result<(), Problem> {
    *count += 1;
    check_count(*count)?;
    let kind = part.descriptor();
    let get = |name| part.get_field_by_name(name).filter(|_| part.has_field_by_name(name));
    let length = |name| get(name).and_then(|it| Some(it.as_list()?.len())).unwrap_or_default();
    let number = |name| get(name).and_then(|it| it.as_i32().or(it.as_enum_number()));
    let problem = match kind.name() {
        _ if length("reserved_range") + length("extension_range") > RANGES => {
            format!("it has more than {RANGES} ranges in one place, which is the limit")
        }
        "UninterpretedOption" if !is_text => "it has an option that was not compiled".to_owned(),
        "UninterpretedOption" if length("name") > OPTION_PARTS => {
            format!("an option's name has more than {OPTION_PARTS} parts, which is the limit")
        }
        "FieldDescriptorProto"
            if number("type")
                .map_or(get("type_name").is_none(), |it| Type::try_from(it).is_err()) =>
        {
            "a field has no valid type".to_owned()
        }
        "ReservedRange" | "ExtensionRange" if number("start") >= number("end") => {
            "a range ends before it begins".to_owned()
        }
        name => {
            if name.ends_with("DescriptorProto") && name != "FileDescriptorProto" {
                check_name(get("name").as_deref().and_then(Value::as_str).unwrap_or_default())?;
            }
            return children(part).try_for_each(|it| check_declaration(it, is_text, count));
        }
    };
    wrong(problem)
}

fn check_message(message: &DescriptorProto, scope: &str, is_nested: bool) -> Result<(), Problem> {
    let name = format!("{scope}.{}", message.name());
    // Text has the option by its name.
    let is_entry = message.options.as_ref().is_some_and(|it| {
        it.map_entry()
            || it
                .uninterpreted_option
                .iter()
                .flat_map(|it| &it.name)
                .any(|it| it.name_part == "map_entry")
    });
    let is_valid_entry = || {
        let [key, value] = &message.field[..] else { return false };
        let is_scalar = key.type_name.is_none()
            && ![Type::Double, Type::Float, Type::Bytes, Type::Message, Type::Group, Type::Enum]
                .contains(&key.r#type());
        is_nested
            && is_scalar
            && (key.number(), value.number()) == (1, 2)
            && [key, value].iter().all(|it| it.label() == Label::Optional)
    };
    if name.len() > NAME_BYTES {
        return too_long();
    } else if is_entry && !is_valid_entry() {
        return wrong(format!("{} is no valid entry of a map", message.name()));
    } else if scope.trim_start_matches('.') == "google.protobuf" && name.ends_with("Options") {
        return wrong(
            "it defines a type of google/protobuf/descriptor.proto; import that file, which needs no reference",
        );
    }
    message.nested_type.iter().try_for_each(|it| check_message(it, &name, true))
}

/// After it is linked: whether its options fit their types.
pub(super) fn check_options(file: &FileDescriptor) -> Result<(), Problem> {
    let Some(kind) = file.parent_pool().get_message_by_name("google.protobuf.FileDescriptorProto")
    else {
        return Ok(());
    };
    let decoded = DynamicMessage::decode(kind, &file.encode_to_vec()[..]);
    decoded.map(drop).map_err(|why| Problem::new(format!("an option does not fit its type: {why}")))
}
