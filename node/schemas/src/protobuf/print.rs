//! A file as text without comments. Messages keep their order, because records name them by it.

use prost_reflect::prost_types::FieldDescriptorProto;
use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use prost_reflect::{
    DynamicMessage, EnumDescriptor, ExtensionDescriptor, FieldDescriptor, Kind, MessageDescriptor,
    ServiceDescriptor, Syntax,
};

use super::options::{options, quoted};
use super::parse::Protobuf;

const LAST_FIELD: i32 = (1 << 29) - 1;

type Lines = Vec<String>;

/// With an empty line between those that have any.
fn sections(all: impl IntoIterator<Item = Lines>) -> Lines {
    Vec::from_iter(all.into_iter().filter(|it| !it.is_empty())).join(&String::new())
}

fn block(head: &str, body: Lines) -> Lines {
    if body.is_empty() {
        return vec![format!("{head} {{}}")];
    }
    let indented = body.into_iter().map(|it| if it.is_empty() { it } else { format!("  {it}") });
    [format!("{head} {{")].into_iter().chain(indented).chain(["}".to_owned()]).collect()
}

fn statements(all: &DynamicMessage) -> Lines {
    options(all).iter().map(|it| format!("option {it};")).collect()
}

fn bracketed(all: &[String]) -> String {
    if all.is_empty() { String::new() } else { format!(" [{}]", all.join(", ")) }
}

fn range(first: i32, last: i32, most: i32) -> String {
    match last {
        _ if last == first => first.to_string(),
        _ if last >= most => format!("{first} to max"),
        _ => format!("{first} to {last}"),
    }
}

fn reserved(ranges: impl Iterator<Item = String>, names: &[String]) -> Lines {
    ranges.chain(names.iter().map(|it| quoted(it))).map(|it| format!("reserved {it};")).collect()
}

/// What fields and extensions have in common.
struct Declaration<'a> {
    full_name: &'a str,
    field: &'a FieldDescriptorProto,
    kind: Kind,
    options: DynamicMessage,
}

impl<'a> Declaration<'a> {
    fn of(it: &'a FieldDescriptor) -> Declaration<'a> {
        Declaration {
            full_name: it.full_name(),
            field: it.field_descriptor_proto(),
            kind: it.kind(),
            options: it.options(),
        }
    }
}

impl Protobuf {
    pub(crate) fn normalized(&self) -> Protobuf {
        Protobuf { is_normal: true, ..self.clone() }
    }

    pub(crate) fn printed(&self) -> String {
        let (file, written) = (&self.file, self.file.file_descriptor_proto());
        let syntax =
            format!("syntax = \"proto{}\";", if file.syntax() == Syntax::Proto3 { 3 } else { 2 });
        let package = Some(file.package_name())
            .filter(|it| !it.is_empty())
            .map(|it| format!("package {it};"));
        let import = |(at, name): (i32, &String)| {
            format!(
                "import {}{};",
                if written.public_dependency.contains(&at) { "public " } else { "" },
                quoted(name)
            )
        };
        let mut imports = Vec::from_iter((0..).zip(&written.dependency).map(import));
        if self.is_normal {
            imports.sort();
        }
        let types = self.types(None, file.enums(), file.extensions().collect());
        let services = file.services().flat_map(|it| service(&it)).collect();
        let head = [syntax].into_iter().chain(package).collect();
        sections([head, imports, statements(&file.options()), types, services]).join("\n") + "\n"
    }

    fn types(
        &self,
        parent: Option<&MessageDescriptor>,
        enums: impl Iterator<Item = EnumDescriptor>,
        extensions: Vec<ExtensionDescriptor>,
    ) -> Lines {
        let fields = parent
            .into_iter()
            .flat_map(|it| it.fields())
            .filter(FieldDescriptor::is_group)
            .map(|it| it.kind());
        let groups = Vec::from_iter(
            fields
                .chain(extensions.iter().filter(|it| it.is_group()).map(ExtensionDescriptor::kind)),
        );
        let messages = self
            .messages_in(parent)
            .into_iter()
            .filter(|it| !groups.contains(&Kind::Message(it.clone())));
        let extend = |same: &[ExtensionDescriptor]| {
            let each = |it: &ExtensionDescriptor| {
                self.field(&Declaration {
                    full_name: it.full_name(),
                    field: it.field_descriptor_proto(),
                    kind: it.kind(),
                    options: it.options(),
                })
            };
            block(
                &format!("extend .{}", same[0].containing_message().full_name()),
                same.iter().flat_map(each).collect(),
            )
        };
        let types = messages
            .flat_map(|it| block(&format!("message {}", it.name()), self.body(&it)))
            .chain(enums.flat_map(|it| enumeration(&it)));
        sections([
            types.collect(),
            extensions
                .chunk_by(|one, next| one.containing_message() == next.containing_message())
                .flat_map(extend)
                .collect(),
        ])
    }

    fn body(&self, message: &MessageDescriptor) -> Lines {
        let written = message.descriptor_proto();
        let mut fields = Vec::from_iter(
            written.field.iter().filter_map(|it| message.get_field_by_name(it.name())),
        );
        if self.is_normal {
            fields.sort_by_key(FieldDescriptor::number);
        }
        let oneof_of =
            |field: &FieldDescriptor| field.containing_oneof().filter(|it| !it.is_synthetic());
        let in_oneof = |oneof| {
            fields
                .iter()
                .filter(|it| oneof_of(it) == oneof)
                .flat_map(|it| self.field(&Declaration::of(it)))
                .collect::<Lines>()
        };
        let oneofs = message.oneofs().filter(|it| !it.is_synthetic());
        let oneofs = oneofs.flat_map(|it| {
            block(
                &format!("oneof {}", it.name()),
                sections([statements(&it.options()), in_oneof(Some(it.clone()))]),
            )
        });
        sections([
            statements(&message.options()),
            reserved(
                written
                    .reserved_range
                    .iter()
                    .map(|it| range(it.start(), it.end().saturating_sub(1), LAST_FIELD)),
                &written.reserved_name,
            ),
            in_oneof(None),
            oneofs.collect(),
            written
                .extension_range
                .iter()
                .map(|it| {
                    format!(
                        "extensions {};",
                        range(it.start(), it.end().saturating_sub(1), LAST_FIELD)
                    )
                })
                .collect(),
            self.types(Some(message), message.child_enums(), message.child_extensions().collect()),
        ])
    }

    fn field(&self, declaration: &Declaration<'_>) -> Lines {
        let Declaration { field, kind, options: given, .. } = declaration;
        let entry =
            kind.as_message().filter(|it| self.maps.contains(it.full_name()) && it.is_map_entry());
        let label = match field.label() {
            _ if field.proto3_optional() => "optional ",
            _ if entry.is_some() || field.oneof_index.is_some() => "",
            Label::Repeated => "repeated ",
            Label::Required => "required ",
            Label::Optional if self.file.syntax() == Syntax::Proto3 => "",
            Label::Optional => "optional ",
        };
        let default = field.default_value.as_ref().map(|it| match field.r#type() {
            Type::String => format!("default = {}", quoted(it)),
            // A descriptor has them with their escapes.
            Type::Bytes => format!("default = \"{it}\""),
            _ => format!("default = {it}"),
        });
        let json_name = field
            .json_name
            .as_ref()
            .filter(|it| field.extendee.is_none() && **it != camel_case(field.name()));
        let all = default
            .into_iter()
            .chain(json_name.map(|it| format!("json_name = {}", quoted(it))))
            .chain(options(given));
        let end = format!("= {}{}", field.number(), bracketed(&Vec::from_iter(all)));
        let of = match (entry, kind) {
            (Some(entry), _) => format!(
                "map<{}>",
                Vec::from_iter(entry.fields().map(|it| self.type_name(&Declaration::of(&it))))
                    .join(", ")
            ),
            (_, Kind::Message(group))
                if field.r#type() == Type::Group && is_child(group, declaration.full_name) =>
            {
                return block(&format!("{label}group {} {end}", group.name()), self.body(group));
            }
            _ => self.type_name(declaration),
        };
        vec![format!("{label}{of} {} {end};", field.name())]
    }

    fn type_name(&self, Declaration { full_name, kind, .. }: &Declaration<'_>) -> String {
        match (self.written_types.get(*full_name), kind) {
            (Some(written), _) if !self.is_normal => written.clone(),
            (_, Kind::Message(it)) => format!(".{}", it.full_name()),
            (_, Kind::Enum(it)) => format!(".{}", it.full_name()),
            _ => format!("{kind:?}"),
        }
    }
}

/// Text defines a group where its field is. A descriptor could name any message, also the one around it.
fn is_child(group: &MessageDescriptor, field: &str) -> bool {
    let scope = |name: &'_ str| name.rsplit_once('.').map(|it| it.0.to_owned());
    scope(group.full_name()) == scope(field)
        && group.name().to_lowercase() == field.rsplit('.').next().unwrap_or_default()
}

fn enumeration(of: &EnumDescriptor) -> Lines {
    let written = of.enum_descriptor_proto();
    let values = written.value.iter().filter_map(|it| of.get_value_by_name(it.name()));
    let values = values.map(|it| {
        format!("{} = {}{};", it.name(), it.number(), bracketed(&options(&it.options())))
    });
    let reserved = reserved(
        written.reserved_range.iter().map(|it| range(it.start(), it.end(), i32::MAX)),
        &written.reserved_name,
    );
    block(
        &format!("enum {}", of.name()),
        sections([statements(&of.options()), reserved, values.collect()]),
    )
}

fn service(of: &ServiceDescriptor) -> Lines {
    let side = |is_stream, message: MessageDescriptor| {
        format!("({}.{})", if is_stream { "stream " } else { "" }, message.full_name())
    };
    let methods = of.methods().flat_map(|it| {
        let head = format!(
            "rpc {} {} returns {}",
            it.name(),
            side(it.is_client_streaming(), it.input()),
            side(it.is_server_streaming(), it.output())
        );
        block(&head, statements(&it.options()))
    });
    block(
        &format!("service {}", of.name()),
        sections([statements(&of.options()), methods.collect()]),
    )
}

fn camel_case(name: &str) -> String {
    let word = |(at, word): (usize, &str)| match word.split_at_checked(1).filter(|_| at > 0) {
        Some((first, rest)) => first.to_ascii_uppercase() + rest,
        None => word.to_owned(),
    };
    name.split('_').enumerate().map(word).collect()
}
