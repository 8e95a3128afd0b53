//! Prints a file as `.proto` text without comments. This is the text that a registry stores.
//!
//! Messages keep their order, even in the normalised text, because the indexes of records depend on it.
//! Each function returns its lines without indentation, and [`block`] indents them.

use prost_reflect::prost_types::FieldDescriptorProto;
use prost_reflect::prost_types::field_descriptor_proto::Label;
use prost_reflect::{
    DynamicMessage, EnumDescriptor, ExtensionDescriptor, FieldDescriptor, Kind, MessageDescriptor,
    OneofDescriptor, ServiceDescriptor,
};

use super::declaration::Declaration;
use super::disguise::{is_proto3, written_name};
use super::fields::declared_oneof;
use super::layout::{Lines, block, bracketed, field_range, number_range, reserved, sections};
use super::options::{assignments, quoted};
use super::parse::Protobuf;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Style {
    /// Types have the names that the author wrote. The other styles have full names and sorted imports.
    Written,
    /// Fields are sorted.
    Normalized,
    /// Extensions are sorted.
    Identity,
    /// Fields and extensions are sorted.
    NormalizedIdentity,
}

struct Printer<'a> {
    schema: &'a Protobuf,
    style: Style,
}

/// The types that are declared directly in a file or a message.
struct Scope {
    messages: Vec<MessageDescriptor>,
    enums: Vec<EnumDescriptor>,
    extensions: Vec<ExtensionDescriptor>,
}

impl Protobuf {
    pub(crate) fn printed(&self) -> String {
        self.print(Style::Written)
    }

    pub(crate) fn normalized(&self) -> String {
        self.print(Style::Normalized)
    }

    pub(super) fn print(&self, style: Style) -> String {
        Printer { schema: self, style }.file()
    }
}

impl Printer<'_> {
    fn file(&self) -> String {
        let file = &self.schema.file;
        let syntax = if is_proto3(file) { "proto3" } else { "proto2" };
        let mut head = vec![format!("syntax = \"{syntax}\";")];
        if !file.package_name().is_empty() {
            head.push(format!("package {};", file.package_name()));
        }
        let types = self.scope(Scope {
            messages: self.schema.messages_in(None),
            enums: file.enums().collect(),
            extensions: file.extensions().collect(),
        });
        let services = file.services().flat_map(|descriptor| self.service(&descriptor)).collect();
        let lines = sections([
            head,
            self.imports(),
            self.option_statements(&file.options(), &[]),
            types,
            services,
        ]);
        lines.join("\n") + "\n"
    }

    fn imports(&self) -> Lines {
        let proto = self.schema.file.file_descriptor_proto();
        let mut lines = Lines::new();
        for (index, name) in (0..).zip(&proto.dependency) {
            let modifier = if proto.public_dependency.contains(&index) { "public " } else { "" };
            lines.push(format!("import {modifier}{};", quoted(name)));
        }
        if self.style != Style::Written {
            lines.sort();
        }
        lines
    }

    fn scope(&self, Scope { mut messages, enums, mut extensions }: Scope) -> Lines {
        if matches!(self.style, Style::Identity | Style::NormalizedIdentity) {
            extensions.sort_by(|one, other| one.name().cmp(other.name()));
        }
        for extension in extensions.iter().filter(|extension| extension.is_group()) {
            remove_group(&mut messages, &extension.kind());
        }
        let mut types = Lines::new();
        for message in &messages {
            types.extend(block(&format!("message {}", message.name()), self.body(message)));
        }
        for descriptor in &enums {
            types.extend(self.enumeration(descriptor));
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
            let options = self.option_statements(&oneof.options(), oneof.path());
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
            self.option_statements(&message.options(), message.path()),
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
        if matches!(self.style, Style::Normalized | Style::NormalizedIdentity) {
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
        let options =
            [field.pseudo_options(), self.assignments(&field.options, field.path)].concat();
        let end = format!("= {}{}", field.proto.number(), bracketed(&options));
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
            Label::Optional if is_proto3(&self.schema.file) => "",
            Label::Optional => "optional ",
        }
    }

    fn enumeration(&self, descriptor: &EnumDescriptor) -> Lines {
        let proto = descriptor.enum_descriptor_proto();
        let mut values = Lines::new();
        for value in
            proto.value.iter().filter_map(|value| descriptor.get_value_by_name(value.name()))
        {
            let options = bracketed(&self.assignments(&value.options(), value.path()));
            values.push(format!("{} = {}{options};", written_name(value.name()), value.number()));
        }
        let reserved_ranges = proto
            .reserved_range
            .iter()
            .map(|range| number_range(range.start(), range.end(), i32::MAX));
        let body = sections([
            self.option_statements(&descriptor.options(), descriptor.path()),
            reserved(reserved_ranges.collect(), &proto.reserved_name),
            values,
        ]);
        block(&format!("enum {}", descriptor.name()), body)
    }

    fn service(&self, descriptor: &ServiceDescriptor) -> Lines {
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
            methods.extend(block(&head, self.option_statements(&method.options(), method.path())));
        }
        let body =
            sections([self.option_statements(&descriptor.options(), descriptor.path()), methods]);
        block(&format!("service {}", descriptor.name()), body)
    }

    /// The options of the declaration at `path`: first the resolved ones, and then those kept as text.
    fn assignments(&self, options: &DynamicMessage, path: &[i32]) -> Vec<String> {
        let kept = self.schema.kept_options.get(path).cloned().unwrap_or_default();
        [assignments(options), kept].concat()
    }

    fn option_statements(&self, options: &DynamicMessage, path: &[i32]) -> Lines {
        self.assignments(options, path).iter().map(|option| format!("option {option};")).collect()
    }

    fn type_name(&self, field: &Declaration<'_>) -> String {
        if self.style == Style::Written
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

/// The message of a group is printed at its field, and not among the other messages.
fn remove_group(messages: &mut Vec<MessageDescriptor>, group: &Kind) {
    messages.retain(|message| group.as_message() != Some(message));
}
