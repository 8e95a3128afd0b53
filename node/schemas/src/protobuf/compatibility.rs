//! Whether one file can read the messages of another. Fields are compared by their numbers.

use std::collections::BTreeSet;

use prost_reflect::{
    Cardinality, FieldDescriptor, Kind, MessageDescriptor, OneofDescriptor, Syntax,
};

use super::parse::Protobuf;
use crate::problem::Problem;

const MOST: usize = 20;

impl Protobuf {
    pub(crate) fn problems_reading(&self, writer: &Protobuf) -> Vec<Problem> {
        let (package, written) = (self.file.package_name(), writer.file.package_name());
        if package != written {
            return vec![Problem::new(format!(
                "it is written in the package '{written}', and read in '{package}'"
            ))];
        }
        let (mut due, mut seen, mut problems) =
            (Vec::from_iter(writer.file.messages()), BTreeSet::new(), Vec::new());
        while let Some(old) = due.pop() {
            if !seen.insert(old.full_name().to_owned()) {
                continue;
            }
            let found = match self.file.parent_pool().get_message_by_name(old.full_name()) {
                Some(new) => {
                    // Also those of imports, which may have changed too.
                    let still_used = old
                        .fields()
                        .filter(|it| new.get_field(it.number()).is_some())
                        .filter_map(|it| value_kind(&it).as_message().cloned());
                    due.extend(
                        old.child_messages().filter(|it| !it.is_map_entry()).chain(still_used),
                    );
                    messages(&new, &old)
                }
                None => vec![Problem::new("the reader lacks this message")],
            };
            problems.extend(found.into_iter().map(|it| it.within(old.full_name())));
        }
        problems.truncate(MOST);
        problems
    }
}

fn oneof_of(field: &FieldDescriptor) -> Option<OneofDescriptor> {
    field.containing_oneof().filter(|it| !it.is_synthetic())
}

fn messages(reader: &MessageDescriptor, writer: &MessageDescriptor) -> Vec<Problem> {
    let is_required = |it: &FieldDescriptor| it.cardinality() == Cardinality::Required;
    let mut problems = Vec::new();
    for old in writer.fields() {
        let new = reader.get_field(old.number());
        let has_left = oneof_of(&old).is_some_and(|oneof| {
            reader.oneofs().any(|it| {
                it.name() == oneof.name() && it.fields().all(|it| it.number() != old.number())
            })
        });
        let reason = match &new {
            _ if has_left => Some("the reader's oneof lacks this field".to_owned()),
            None if is_required(&old) => {
                Some("the field is required, and the reader lacks it".to_owned())
            }
            None => None,
            Some(new) => fields(new, &old),
        };
        problems.extend(reason.map(|it| Problem::new(it).within(old.name())));
    }
    let added =
        reader.fields().filter(|it| is_required(it) && writer.get_field(it.number()).is_none());
    problems.extend(added.map(|it| {
        Problem::new("the reader requires the field, and it is not written").within(it.name())
    }));
    for oneof in reader.oneofs().filter(|it| !it.is_synthetic()) {
        let written = Vec::from_iter(oneof.fields().filter_map(|it| writer.get_field(it.number())));
        let moved = Vec::from_iter(
            written.iter().filter(|it| oneof_of(it).is_none()).map(FieldDescriptor::name),
        );
        if !moved.is_empty() && written.len() > 1 {
            let reason = format!(
                "{} can be written together with other fields of this oneof",
                moved.join(" and ")
            );
            problems.push(Problem::new(reason).within(oneof.name()));
        }
    }
    problems
}

fn fields(reader: &FieldDescriptor, writer: &FieldDescriptor) -> Option<String> {
    if family(reader) != family(writer) {
        return Some(format!(
            "it is written as {}, and read as {}",
            described(writer),
            described(reader)
        ));
    }
    let is_number = !matches!(reader.kind(), Kind::String | Kind::Bytes | Kind::Message(_));
    let (new, old) =
        written_label(reader).zip(written_label(writer)).filter(|it| is_number && it.0 != it.1)?;
    Some(format!("it is written as {old}, and read as {new}"))
}

fn value_kind(field: &FieldDescriptor) -> Kind {
    match field.kind() {
        Kind::Message(entry) if field.is_map() => entry.map_entry_value_field().kind(),
        kind => kind,
    }
}

fn described(field: &FieldDescriptor) -> String {
    match field.kind() {
        Kind::Message(entry) if field.is_map() => {
            format!("map<{:?}, {:?}>", entry.map_entry_key_field().kind(), value_kind(field))
        }
        kind => format!("{kind:?}"),
    }
}

/// Types of one family have the same encoding.
fn family(field: &FieldDescriptor) -> String {
    let of = |kind| match kind {
        Kind::Int32 | Kind::Int64 | Kind::Uint32 | Kind::Uint64 | Kind::Bool | Kind::Enum(_) => {
            "int64".to_owned()
        }
        Kind::Sint32 => "sint64".to_owned(),
        Kind::Bytes => "string".to_owned(),
        Kind::Sfixed32 => "fixed32".to_owned(),
        Kind::Sfixed64 => "fixed64".to_owned(),
        kind => format!("{kind:?}"),
    };
    match field.kind() {
        Kind::Message(entry) if field.is_map() => {
            format!("{} to {}", of(entry.map_entry_key_field().kind()), of(value_kind(field)))
        }
        kind => of(kind),
    }
}

fn written_label(field: &FieldDescriptor) -> Option<&'static str> {
    match field.cardinality() {
        Cardinality::Repeated => Some("repeated"),
        Cardinality::Required => Some("required"),
        Cardinality::Optional => {
            let is_proto2 = field.parent_file().syntax() == Syntax::Proto2;
            (field.field_descriptor_proto().proto3_optional()
                || is_proto2 && field.containing_oneof().is_none())
            .then_some("optional")
        }
    }
}
