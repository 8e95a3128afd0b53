//! Changes a file so that the linker takes it, although it breaks a compiler's rules.
//!
//! Confluent's registry only parses a file and resolves its types, and producers rely on that. So
//! options are set aside as text, and names that clash get a `disguise`. Records are not affected.
//! The file is changed by reflection, because the typed descriptor would drop compiled custom options.

use std::collections::{BTreeMap, BTreeSet};

use prost_reflect::prost::Message;
use prost_reflect::prost_types::{FileDescriptorProto, UninterpretedOption};
use prost_reflect::{DescriptorPool, DynamicMessage, MessageDescriptor, ReflectMessage, Value};
use protox::file::File;

use super::disguise::{proto3_mark, unique_name};
use super::fields::{camel_case, full_name, parts_mut, text_at};
use super::options::written_assignment;
use crate::problem::Problem;

/// The linker needs these options to understand records.
const STRUCTURAL_OPTIONS: [&str; 3] = ["allow_alias", "map_entry", "packed"];

/// The assignments that the linker has not seen, by the path of their declaration in the descriptor.
pub(super) type KeptOptions = BTreeMap<Vec<i32>, Vec<String>>;

/// Which options are left to the linker.
#[derive(Clone, Copy)]
pub(super) enum Resolve<'a> {
    Structural,
    /// Also those whose names these files declare.
    DeclaredIn(&'a DescriptorPool),
}

pub(super) struct Relaxed {
    pub file: File,
    pub kept: KeptOptions,
}

/// Relaxes an encoded `FileDescriptorProto`. `names` has the full names that earlier files have taken.
pub(super) fn relax(
    encoded: &[u8],
    resolve: Resolve<'_>,
    names: &mut BTreeSet<String>,
) -> Result<Relaxed, Problem> {
    let of_files = FileDescriptorProto::default().descriptor();
    let mut file = DynamicMessage::decode(of_files, encoded).map_err(Problem::new)?;
    drop_repeated_imports(&mut file);
    let mut walk = Walk { resolve, names, kept: KeptOptions::new() };
    walk.relax(&text_at(&file, "package"), &[], &mut file);
    let mut encoded = file.encode_to_vec();
    if text_at(&file, "syntax") == "proto3" {
        // What is appended to a message is merged into it.
        let disguise = FileDescriptorProto {
            syntax: Some("proto2".to_owned()),
            source_code_info: Some(proto3_mark()),
            ..FileDescriptorProto::default()
        };
        encoded.extend(disguise.encode_to_vec());
    }
    let file = File::decode_file_descriptor_proto(&encoded[..]).map_err(Problem::new)?;
    Ok(Relaxed { file, kept: walk.kept })
}

struct Walk<'a> {
    resolve: Resolve<'a>,
    names: &'a mut BTreeSet<String>,
    kept: KeptOptions,
}

impl Walk<'_> {
    /// `name` is the full name of the declaration, or the package of a file.
    fn relax(&mut self, name: &str, path: &[i32], declaration: &mut DynamicMessage) {
        self.set_options_aside(path, declaration);
        for (list, value) in declaration.fields_mut() {
            let parts = value.as_list_mut().into_iter().flatten().filter_map(Value::as_message_mut);
            for (index, part) in (0..).zip(parts) {
                let name = full_name(name, &text_at(part, "name"));
                self.relax(&name, &[path, &[list.number() as i32, index]].concat(), part);
                self.names.insert(name);
            }
        }
        self.separate_enum_values(name, declaration);
        separate_json_names(declaration);
    }

    fn set_options_aside(&mut self, path: &[i32], declaration: &mut DynamicMessage) {
        let mut kept = Vec::new();
        // The default of an enum may name a value that is disguised.
        if matches!(self.resolve, Resolve::Structural)
            && declaration.has_field_by_name("type_name")
            && let Some(Value::String(symbol)) = declaration.take_field_by_name("default_value")
        {
            kept.push(format!("default = {symbol}"));
        }
        if declaration.has_field_by_name("options")
            && let Some(Value::Message(options)) = declaration.get_field_by_name_mut("options")
            && let of_options = options.descriptor()
            && let Some(Value::List(written)) =
                options.get_field_by_name_mut("uninterpreted_option")
        {
            for value in std::mem::take(written) {
                match value.as_message().and_then(|option| option.transcode_to().ok()) {
                    Some(option) if !self.resolves(&option, &of_options) => {
                        kept.push(written_assignment(&option))
                    }
                    _ => written.push(value),
                }
            }
        }
        if !kept.is_empty() {
            self.kept.insert(path.to_vec(), kept);
        }
    }

    fn resolves(&self, option: &UninterpretedOption, of_options: &MessageDescriptor) -> bool {
        let Some(first) = option.name.first() else { return false };
        let name = first.name_part.trim_start_matches('.');
        let is_standard = !first.is_extension && of_options.get_field_by_name(name).is_some();
        match self.resolve {
            Resolve::Structural => is_standard && STRUCTURAL_OPTIONS.contains(&name),
            Resolve::DeclaredIn(pool) if first.is_extension => {
                let Some(extended) = pool.get_message_by_name(of_options.full_name()) else {
                    return false;
                };
                extended.extensions().any(|extension| {
                    let scope = extension.full_name().strip_suffix(name);
                    scope.is_some_and(|scope| scope.is_empty() || scope.ends_with('.'))
                })
            }
            Resolve::DeclaredIn(_) => is_standard,
        }
    }

    /// For a compiler the values of an enum are in the scope around it, as they are in C++.
    fn separate_enum_values(&mut self, scope: &str, parent: &mut DynamicMessage) {
        for enumeration in parts_mut(parent, "enum_type") {
            let owner = text_at(enumeration, "name");
            let mut taken = Vec::new();
            for value in parts_mut(enumeration, "value") {
                let name = text_at(value, "name");
                if self.names.contains(&full_name(scope, &name)) {
                    value.set_field_by_name("name", Value::String(unique_name(&name, &owner)));
                }
                taken.push(full_name(scope, &name));
            }
            self.names.extend(taken);
        }
    }
}

fn separate_json_names(message: &mut DynamicMessage) {
    let mut taken = BTreeSet::new();
    for field in parts_mut(message, "field") {
        let name = text_at(field, "name");
        let is_chosen = field.has_field_by_name("json_name");
        let json_name = if is_chosen { text_at(field, "json_name") } else { camel_case(&name) };
        if !taken.insert(json_name.clone()) {
            field.set_field_by_name("json_name", Value::String(unique_name(&json_name, &name)));
        }
    }
}

/// Public and weak imports are known by their positions, so a file with such ones stays as it is.
fn drop_repeated_imports(file: &mut DynamicMessage) {
    if !file.has_field_by_name("public_dependency")
        && !file.has_field_by_name("weak_dependency")
        && let Some(Value::List(imports)) = file.get_field_by_name_mut("dependency")
    {
        let mut seen = BTreeSet::new();
        imports.retain(|import| seen.insert(import.to_string()));
    }
}
