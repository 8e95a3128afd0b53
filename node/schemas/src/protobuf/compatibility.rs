//! Decides whether one file can read the messages of another.
//!
//! Messages are matched by their full names, and fields by their numbers, because the encoding has
//! only these. So a field may be added, removed or renamed, and may get a type with the same encoding.

use std::collections::BTreeSet;

use prost_reflect::{Cardinality, FieldDescriptor, Kind, MessageDescriptor, OneofDescriptor};

use super::disguise::is_proto3;
use super::fields::{MapKinds, declared_oneof, value_kind};
use super::parse::Protobuf;
use crate::problem::{Problem, wrong};

/// At most so many problems are reported.
const MAX_PROBLEMS: usize = 20;

impl Protobuf {
    pub(crate) fn problems_reading(&self, writer: &Protobuf) -> Vec<Problem> {
        let read_package = self.file.package_name();
        let written_package = writer.file.package_name();
        if read_package != written_package {
            return vec![Problem::new(format!(
                "it is written in the package '{written_package}', and read in '{read_package}'"
            ))];
        }
        let mut problems = Vec::new();
        let mut compared = BTreeSet::new();
        let mut pending = Vec::from_iter(writer.file.messages());
        while let Some(written) = pending.pop() {
            let name = written.full_name();
            if !compared.insert(name.to_owned()) {
                continue;
            }
            let Some(read) = self.file.parent_pool().get_message_by_name(name) else {
                problems.push(Problem::new("the reader lacks this message").within(name));
                continue;
            };
            for problem in compare_messages(&read, &written) {
                problems.push(problem.within(name));
            }
            pending.extend(messages_below(&read, &written));
        }
        problems.truncate(MAX_PROBLEMS);
        problems
    }
}

/// The writer's messages to compare next: the nested ones, and the types of the fields that are still
/// read. These may be in imports, which can have changed too.
fn messages_below(
    reader: &MessageDescriptor,
    writer: &MessageDescriptor,
) -> Vec<MessageDescriptor> {
    let mut below = Vec::from_iter(writer.child_messages().filter(|child| !child.is_map_entry()));
    for field in writer.fields() {
        if reader.get_field(field.number()).is_some()
            && let Kind::Message(message) = value_kind(&field)
        {
            below.push(message);
        }
    }
    below
}

fn compare_messages(reader: &MessageDescriptor, writer: &MessageDescriptor) -> Vec<Problem> {
    let mut problems = Vec::new();
    for written in writer.fields() {
        if let Err(problem) = check_written_field(reader, &written) {
            problems.push(problem.within(written.name()));
        }
    }
    for read in reader.fields() {
        if is_required(&read) && writer.get_field(read.number()).is_none() {
            let reason = "the reader requires the field, and it is not written";
            problems.push(Problem::new(reason).within(read.name()));
        }
    }
    for oneof in reader.oneofs().filter(|oneof| !oneof.is_synthetic()) {
        if let Err(problem) = check_read_oneof(&oneof, writer) {
            problems.push(problem.within(oneof.name()));
        }
    }
    problems
}

fn check_written_field(
    reader: &MessageDescriptor,
    written: &FieldDescriptor,
) -> Result<(), Problem> {
    if has_left_its_oneof(reader, written) {
        return wrong("the reader's oneof lacks this field");
    }
    match reader.get_field(written.number()) {
        Some(read) => compare_fields(&read, written),
        None if is_required(written) => wrong("the field is required, and the reader lacks it"),
        None => Ok(()),
    }
}

/// The reader would take such a oneof for one that is not set.
fn has_left_its_oneof(reader: &MessageDescriptor, written: &FieldDescriptor) -> bool {
    let Some(written_oneof) = declared_oneof(written) else { return false };
    match reader.oneofs().find(|oneof| oneof.name() == written_oneof.name()) {
        Some(read_oneof) => read_oneof.fields().all(|field| field.number() != written.number()),
        None => false,
    }
}

/// A oneof keeps only one of its fields. So a field may move into it only if no other is written.
fn check_read_oneof(oneof: &OneofDescriptor, writer: &MessageDescriptor) -> Result<(), Problem> {
    let written = Vec::from_iter(oneof.fields().filter_map(|read| writer.get_field(read.number())));
    let moved_in = written.iter().filter(|field| declared_oneof(field).is_none());
    let moved_in = Vec::from_iter(moved_in.map(FieldDescriptor::name));
    if written.len() > 1 && !moved_in.is_empty() {
        let names = moved_in.join(" and ");
        return wrong(format!("{names} can be written together with other fields of this oneof"));
    }
    for pair in written.windows(2) {
        if declared_oneof(&pair[0]) != declared_oneof(&pair[1]) {
            let (one, other) = (pair[0].name(), pair[1].name());
            return wrong(format!("{one} and {other} are written in two oneofs, and read in one"));
        }
    }
    Ok(())
}

fn compare_fields(reader: &FieldDescriptor, writer: &FieldDescriptor) -> Result<(), Problem> {
    if field_encoding(reader) != field_encoding(writer) {
        return mismatch(&type_name(writer), &type_name(reader));
    }
    // Repeated numbers may be packed. Other types have the same encoding whatever their label is.
    let is_number = !matches!(reader.kind(), Kind::String | Kind::Bytes | Kind::Message(_));
    if is_number
        && let Some(read) = explicit_label(reader)
        && let Some(written) = explicit_label(writer)
        && read != written
    {
        return mismatch(written, read);
    }
    Ok(())
}

fn mismatch(written: &str, read: &str) -> Result<(), Problem> {
    wrong(format!("it is written as {written}, and read as {read}"))
}

fn is_required(field: &FieldDescriptor) -> bool {
    field.cardinality() == Cardinality::Required
}

/// The debug form of a [`Kind`] is its name in a `.proto` file.
fn type_name(field: &FieldDescriptor) -> String {
    match MapKinds::of(field) {
        Some(MapKinds { key, value }) => format!("map<{key:?}, {value:?}>"),
        None => format!("{:?}", field.kind()),
    }
}

/// A name that is equal for the types that can read each other.
fn field_encoding(field: &FieldDescriptor) -> String {
    match MapKinds::of(field) {
        Some(MapKinds { key, value }) => format!("{} to {}", encoding(&key), encoding(&value)),
        None => encoding(&field.kind()),
    }
}

fn encoding(kind: &Kind) -> String {
    let representative = match kind {
        Kind::Int32 | Kind::Uint32 | Kind::Uint64 | Kind::Bool | Kind::Enum(_) => &Kind::Int64,
        Kind::Sint32 => &Kind::Sint64,
        Kind::Bytes => &Kind::String,
        Kind::Sfixed32 => &Kind::Fixed32,
        Kind::Sfixed64 => &Kind::Fixed64,
        other => other,
    };
    format!("{representative:?}")
}

/// The label that a field has in its text, if it has one.
fn explicit_label(field: &FieldDescriptor) -> Option<&'static str> {
    let is_proto2 = !is_proto3(&field.parent_file());
    match field.cardinality() {
        Cardinality::Repeated => Some("repeated"),
        Cardinality::Required => Some("required"),
        Cardinality::Optional if field.field_descriptor_proto().proto3_optional() => {
            Some("optional")
        }
        Cardinality::Optional if is_proto2 && field.containing_oneof().is_none() => {
            Some("optional")
        }
        Cardinality::Optional => None,
    }
}
