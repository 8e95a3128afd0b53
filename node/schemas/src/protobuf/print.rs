//! Prints a file as `.proto` text without comments. This is the text that a registry stores.
//!
//! Messages keep their order, even in the normalised text, because the indexes of records depend on it.
//! Each function returns its lines without indentation, and [`block`] indents them.

use prost_reflect::prost_types::FieldDescriptorProto;
use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use prost_reflect::{
    DynamicMessage, EnumDescriptor, ExtensionDescriptor, FieldDescriptor, Kind, MessageDescriptor,
    OneofDescriptor, ServiceDescriptor, Syntax,
};

use super::fields::declared_oneof;
use super::options::{assignments, quoted};
use super::parse::Protobuf;

/// The highest number of a field, which a range calls `max`.
const MAX_FIELD_NUMBER: i32 = (1 << 29) - 1;

type Lines = Vec<String>;

struct Printer<'a> {
    schema: &'a Protobuf,
    /// Whether types have their full names, and imports and fields are sorted.
    is_normalized: bool,
}

/// What fields and extensions have in common.
struct Declaration<'a> {
    full_name: &'a str,
    proto: &'a FieldDescriptorProto,
    kind: Kind,
    options: DynamicMessage,
}

/// The types that are declared directly in a file or a message.
struct Scope {
    messages: Vec<MessageDescriptor>,
    enums: Vec<EnumDescriptor>,
    extensions: Vec<ExtensionDescriptor>,
}

impl Protobuf {
    pub(crate) fn printed(&self) -> String {
        Printer { schema: self, is_normalized: false }.file()
    }

    pub(crate) fn normalized(&self) -> String {
        Printer { schema: self, is_normalized: true }.file()
    }
}

impl Printer<'_> {
    fn file(&self) -> String {
        let file = &self.schema.file;
        let syntax = if file.syntax() == Syntax::Proto3 { "proto3" } else { "proto2" };
        let mut head = vec![format!("syntax = \"{syntax}\";")];
        if !file.package_name().is_empty() {
            head.push(format!("package {};", file.package_name()));
        }
        let types = self.scope(Scope {
            messages: self.schema.messages_in(None),
            enums: file.enums().collect(),
            extensions: file.extensions().collect(),
        });
        let services = file.services().flat_map(|descriptor| service(&descriptor)).collect();
        let lines =
            sections([head, self.imports(), option_statements(&file.options()), types, services]);
        lines.join("\n") + "\n"
    }

    fn imports(&self) -> Lines {
        let proto = self.schema.file.file_descriptor_proto();
        let mut lines = Lines::new();
        for (index, name) in (0..).zip(&proto.dependency) {
            let modifier = if proto.public_dependency.contains(&index) { "public " } else { "" };
            lines.push(format!("import {modifier}{};", quoted(name)));
        }
        if self.is_normalized {
            lines.sort();
        }
        lines
    }

    fn scope(&self, Scope { mut messages, enums, extensions }: Scope) -> Lines {
        for extension in extensions.iter().filter(|extension| extension.is_group()) {
            remove_group(&mut messages, &extension.kind());
        }
        let mut types = Lines::new();
        for message in &messages {
            types.extend(block(&format!("message {}", message.name()), self.body(message)));
        }
        for descriptor in &enums {
            types.extend(enumeration(descriptor));
        }
        sections([types, self.extend_blocks(&extensions)])
    }

    /// Extensions of the same message that follow each other share a block.
    fn extend_blocks(&self, extensions: &[ExtensionDescriptor]) -> Lines {
        let mut lines = Lines::new();
        let runs =
            extensions.chunk_by(|one, next| one.containing_message() == next.containing_message());
        for run in runs {
            let mut body = Lines::new();
            for extension in run {
                body.extend(self.field(&Declaration::of_extension(extension)));
            }
            let head = format!("extend .{}", run[0].containing_message().full_name());
            lines.extend(block(&head, body));
        }
        lines
    }

    /// Prints what is between the braces of a message or a group.
    fn body(&self, message: &MessageDescriptor) -> Lines {
        let proto = message.descriptor_proto();
        let fields = self.fields_in_order(message);
        let mut oneofs = Lines::new();
        for oneof in message.oneofs().filter(|oneof| !oneof.is_synthetic()) {
            let options = option_statements(&oneof.options());
            let body = sections([options, self.fields_in(Some(&oneof), &fields)]);
            oneofs.extend(block(&format!("oneof {}", oneof.name()), body));
        }
        let reserved_ranges =
            proto.reserved_range.iter().map(|range| field_range(range.start(), range.end()));
        let mut extension_ranges = Lines::new();
        for range in &proto.extension_range {
            extension_ranges
                .push(format!("extensions {};", field_range(range.start(), range.end())));
        }
        let mut messages = self.schema.messages_in(Some(message));
        for field in message.fields().filter(FieldDescriptor::is_group) {
            remove_group(&mut messages, &field.kind());
        }
        let nested = Scope {
            messages,
            enums: message.child_enums().collect(),
            extensions: message.child_extensions().collect(),
        };
        sections([
            option_statements(&message.options()),
            reserved(reserved_ranges.collect(), &proto.reserved_name),
            self.fields_in(None, &fields),
            oneofs,
            extension_ranges,
            self.scope(nested),
        ])
    }

    /// The fields are as they were written, or in a normalised text by their numbers.
    fn fields_in_order(&self, message: &MessageDescriptor) -> Vec<FieldDescriptor> {
        let written = &message.descriptor_proto().field;
        let mut fields = Vec::from_iter(
            written.iter().filter_map(|field| message.get_field_by_name(field.name())),
        );
        if self.is_normalized {
            fields.sort_by_key(FieldDescriptor::number);
        }
        fields
    }

    /// Prints those of the fields that are in this oneof, or in none.
    fn fields_in(&self, oneof: Option<&OneofDescriptor>, fields: &[FieldDescriptor]) -> Lines {
        let mut lines = Lines::new();
        for field in fields {
            if declared_oneof(field).as_ref() == oneof {
                lines.extend(self.field(&Declaration::of_field(field)));
            }
        }
        lines
    }

    fn field(&self, field: &Declaration<'_>) -> Lines {
        let name = field.proto.name();
        let end = format!("= {}{}", field.proto.number(), bracketed(&field.bracket_options()));
        if let Some(entry) = self.map_entry(field) {
            let key_and_value =
                entry.fields().map(|part| self.type_name(&Declaration::of_field(&part)));
            let label = if field.proto.proto3_optional() { "optional " } else { "" };
            let types = Vec::from_iter(key_and_value).join(", ");
            return vec![format!("{label}map<{types}> {name} {end};")];
        }
        let label = self.label(field.proto);
        match field.own_group() {
            Some(group) => block(&format!("{label}group {} {end}", group.name()), self.body(group)),
            None => vec![format!("{label}{} {name} {end};", self.type_name(field))],
        }
    }

    /// The entry of a field that is printed as `map<K, V>`.
    fn map_entry<'d>(&self, field: &'d Declaration<'_>) -> Option<&'d MessageDescriptor> {
        let entry = field.kind.as_message()?;
        let is_hidden = self.schema.hidden_entries.contains(entry.full_name());
        if is_hidden && entry.is_map_entry() { Some(entry) } else { None }
    }

    fn label(&self, field: &FieldDescriptorProto) -> &'static str {
        match field.label() {
            _ if field.proto3_optional() => "optional ",
            _ if field.oneof_index.is_some() => "",
            Label::Repeated => "repeated ",
            Label::Required => "required ",
            Label::Optional if self.schema.file.syntax() == Syntax::Proto3 => "",
            Label::Optional => "optional ",
        }
    }

    fn type_name(&self, field: &Declaration<'_>) -> String {
        if !self.is_normalized
            && let Some(written) = self.schema.written_types.get(field.full_name)
        {
            return written.clone();
        }
        match &field.kind {
            Kind::Message(descriptor) => format!(".{}", descriptor.full_name()),
            Kind::Enum(descriptor) => format!(".{}", descriptor.full_name()),
            scalar => format!("{scalar:?}"),
        }
    }
}

impl<'a> Declaration<'a> {
    fn of_field(field: &'a FieldDescriptor) -> Declaration<'a> {
        Declaration {
            full_name: field.full_name(),
            proto: field.field_descriptor_proto(),
            kind: field.kind(),
            options: field.options(),
        }
    }

    fn of_extension(extension: &'a ExtensionDescriptor) -> Declaration<'a> {
        Declaration {
            full_name: extension.full_name(),
            proto: extension.field_descriptor_proto(),
            kind: extension.kind(),
            options: extension.options(),
        }
    }

    /// The assignments between the field's square brackets.
    fn bracket_options(&self) -> Vec<String> {
        let proto = self.proto;
        let mut options = Vec::new();
        if let Some(default) = &proto.default_value {
            options.push(match proto.r#type() {
                Type::String => format!("default = {}", quoted(default)),
                // A descriptor has bytes with their escapes.
                Type::Bytes => format!("default = \"{default}\""),
                _ => format!("default = {default}"),
            });
        }
        // The compiler gives every field a name for JSON. Only one that the author chose is printed.
        if let Some(json_name) = &proto.json_name
            && proto.extendee.is_none()
            && *json_name != camel_case(proto.name())
        {
            options.push(format!("json_name = {}", quoted(json_name)));
        }
        options.extend(assignments(&self.options));
        options
    }

    /// The message of a group, if it is beside its field and has its name, as text would define it.
    /// A descriptor could name any message, also the one around it, whose text would never end.
    fn own_group(&self) -> Option<&MessageDescriptor> {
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

/// The message of a group is printed at its field, and not among the other messages.
fn remove_group(messages: &mut Vec<MessageDescriptor>, group: &Kind) {
    messages.retain(|message| group.as_message() != Some(message));
}

fn enumeration(descriptor: &EnumDescriptor) -> Lines {
    let proto = descriptor.enum_descriptor_proto();
    let mut values = Lines::new();
    for value in proto.value.iter().filter_map(|value| descriptor.get_value_by_name(value.name())) {
        let options = bracketed(&assignments(&value.options()));
        values.push(format!("{} = {}{options};", value.name(), value.number()));
    }
    let reserved_ranges =
        proto.reserved_range.iter().map(|range| number_range(range.start(), range.end(), i32::MAX));
    let body = sections([
        option_statements(&descriptor.options()),
        reserved(reserved_ranges.collect(), &proto.reserved_name),
        values,
    ]);
    block(&format!("enum {}", descriptor.name()), body)
}

fn service(descriptor: &ServiceDescriptor) -> Lines {
    let mut methods = Lines::new();
    for method in descriptor.methods() {
        let head = format!(
            "rpc {} ({}.{}) returns ({}.{})",
            method.name(),
            if method.is_client_streaming() { "stream " } else { "" },
            method.input().full_name(),
            if method.is_server_streaming() { "stream " } else { "" },
            method.output().full_name(),
        );
        methods.extend(block(&head, option_statements(&method.options())));
    }
    let body = sections([option_statements(&descriptor.options()), methods]);
    block(&format!("service {}", descriptor.name()), body)
}

fn option_statements(options: &DynamicMessage) -> Lines {
    assignments(options).iter().map(|assignment| format!("option {assignment};")).collect()
}

fn bracketed(options: &[String]) -> String {
    if options.is_empty() { String::new() } else { format!(" [{}]", options.join(", ")) }
}

fn reserved(ranges: Vec<String>, names: &[String]) -> Lines {
    let names = names.iter().map(|name| quoted(name));
    ranges.into_iter().chain(names).map(|what| format!("reserved {what};")).collect()
}

/// A descriptor has the ranges of fields without their end, and those of enums with it.
fn field_range(start: i32, end: i32) -> String {
    number_range(start, end.saturating_sub(1), MAX_FIELD_NUMBER)
}

fn number_range(first: i32, last: i32, max: i32) -> String {
    if last == first {
        first.to_string()
    } else if last >= max {
        format!("{first} to max")
    } else {
        format!("{first} to {last}")
    }
}

/// Joins the sections that have lines, with an empty line between them.
fn sections(sections: impl IntoIterator<Item = Lines>) -> Lines {
    let mut lines = Lines::new();
    for section in sections {
        if !lines.is_empty() && !section.is_empty() {
            lines.push(String::new());
        }
        lines.extend(section);
    }
    lines
}

fn block(head: &str, body: Lines) -> Lines {
    if body.is_empty() {
        return vec![format!("{head} {{}}")];
    }
    let mut lines = vec![format!("{head} {{")];
    for line in body {
        lines.push(if line.is_empty() { line } else { format!("  {line}") });
    }
    lines.push("}".to_owned());
    lines
}

/// The name that `protoc` gives a field in JSON: `order_id` becomes `orderId`.
fn camel_case(name: &str) -> String {
    let mut camel = String::new();
    let mut begins_word = false;
    for letter in name.chars() {
        if letter != '_' {
            camel.push(if begins_word { letter.to_ascii_uppercase() } else { letter });
        }
        begins_word = letter == '_';
    }
    camel
}
