//! Compiles a `.proto` text or a descriptor in Base64, and links it with its imports.
//!
//! Linking forgets how the file was written. The printer and the message indexes need some of that,
//! so [`Protobuf`] notes it from the file as it was before.

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use prost_reflect::FileDescriptor;
use prost_reflect::prost::Message;
use prost_reflect::prost::encoding::string;
use prost_reflect::prost_types::{
    DescriptorProto, FieldDescriptorProto, FileDescriptorProto, MessageOptions,
};
use protox::file::{File, FileResolver};
use protox::{Compiler, Error};

use super::built_in;
use super::checks::{NO_EDITIONS, check_declaration_count, check_file, check_options};
use super::extensions::{check_numbers, check_used_options};
use super::fields::full_name;
use super::origin::Origin;
use super::outline::Outline;
use super::relax::{KeptOptions, Relaxed, Resolve, relax};
use super::respell::{first_word, respelled};
use crate::import::Import;
use crate::problem::{Problem, wrong};

/// The name of the schema's own file.
const OWN_FILE: &str = "default";
/// The libraries follow brackets and imports by recursion, so both have a limit.
const MAX_NESTING: usize = 64;
const MAX_IMPORTS: usize = 500;
/// In a file with up to so many declarations, an error of the linker has its line.
const MAX_LOCATED_DECLARATIONS: usize = 1_000;
/// The number of the field `name` in a `FileDescriptorProto`.
const FILE_NAME_TAG: u32 = 1;

#[derive(Clone)]
pub(crate) struct Protobuf {
    pub(super) file: FileDescriptor,
    /// The type of each field as it was written, by the field's full name. Scalars are left out.
    pub(super) written_types: BTreeMap<String, String>,
    /// The full names of the entry messages that `map<K, V>` stands for. They are not printed, and the
    /// message indexes of a record do not count them.
    pub(super) hidden_entries: BTreeSet<String>,
    pub(super) kept_options: KeptOptions,
}

struct Linked {
    file: FileDescriptor,
    kept_options: KeptOptions,
}

/// Which rules a schema must keep.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Age {
    New,
    /// A registry has it, so it is spared the checks of `extensions`, which an earlier release lacked.
    Stored,
}

/// The files that the compiler may open, besides the built-in ones.
struct Files {
    by_name: BTreeMap<String, File>,
}

impl FileResolver for Files {
    fn open_file(&self, name: &str) -> Result<File, Error> {
        match self.by_name.get(name) {
            Some(file) => Ok(file.clone()),
            None => built_in::open(name),
        }
    }
}

impl Protobuf {
    pub(crate) fn parse(text: &str, imports: &[Import], age: Age) -> Result<Protobuf, Problem> {
        if imports.len() > MAX_IMPORTS {
            return wrong(format!("it has more than {MAX_IMPORTS} imports, which is the limit"));
        }
        let own = read_file(OWN_FILE, text)?;
        let origin = Origin::of(&own);
        let written = without_positions(&own);
        if age == Age::New {
            check_numbers(&written)?;
        }
        let Linked { file, kept_options } = link(own, text, imports)?;
        if age == Age::New {
            check_used_options(&file, text)?;
        }
        check_options(&file)?;
        let mut schema = Protobuf {
            file,
            written_types: BTreeMap::new(),
            hidden_entries: BTreeSet::new(),
            kept_options,
        };
        schema.note_types(written.package(), &written.extension);
        schema.note_messages(written.package(), &written.message_type, origin);
        Ok(schema)
    }

    pub(crate) fn needs(text: &str) -> Result<Vec<String>, Problem> {
        let mut names = read_file(OWN_FILE, text)?.file_descriptor_proto().dependency.clone();
        names.retain(|name| !built_in::exists(name));
        Ok(names)
    }

    pub(crate) fn has_field(&self, name: &str) -> bool {
        self.file.messages().any(|message| message.get_field_by_name(name).is_some())
    }

    fn note_types(&mut self, scope: &str, fields: &[FieldDescriptorProto]) {
        for field in fields {
            if let Some(type_name) = &field.type_name {
                self.written_types.insert(full_name(scope, field.name()), type_name.clone());
            }
        }
    }

    fn note_messages(&mut self, scope: &str, messages: &[DescriptorProto], origin: Origin) {
        let last_ordinary = messages.iter().rposition(|message| !is_map_entry(message));
        for (index, message) in messages.iter().enumerate() {
            let name = full_name(scope, message.name());
            self.note_types(&name, &message.field);
            self.note_types(&name, &message.extension);
            self.note_messages(&name, &message.nested_type, origin);
            // Clients that send descriptors count the entries in their indexes. So an entry before
            // an ordinary message stays visible, or that message would get another index.
            let is_counted =
                origin == Origin::Descriptor && last_ordinary.is_some_and(|last| index < last);
            if is_map_entry(message) && !is_counted {
                self.hidden_entries.insert(name);
            }
        }
    }
}

fn is_map_entry(message: &DescriptorProto) -> bool {
    message.options.as_ref().is_some_and(MessageOptions::map_entry)
}

/// Parses one file, without looking at its imports.
fn read_file(name: &str, text: &str) -> Result<File, Problem> {
    if text.trim().is_empty() {
        return wrong("it is empty");
    }
    let Some(descriptor) = descriptor_in(name, text) else { return read_text(name, text) };
    File::decode_file_descriptor_proto(&descriptor[..]).map_err(|why| {
        Problem::new(format!("it is neither a .proto file nor a descriptor in Base64: {why}"))
    })
}

/// The bytes of a descriptor, if the text is Base64.
fn descriptor_in(name: &str, text: &str) -> Option<Vec<u8>> {
    let mut descriptor = STANDARD.decode(text.trim()).ok()?;
    // This renames the file, because of a field that comes twice the last counts.
    string::encode(FILE_NAME_TAG, &name.to_owned(), &mut descriptor);
    Some(descriptor)
}

fn read_text(name: &str, text: &str) -> Result<File, Problem> {
    let outline = Outline::of(text);
    if outline.nesting > MAX_NESTING {
        return wrong(format!(
            "it has more than {MAX_NESTING} levels of brackets, which is the limit"
        ));
    }
    check_declaration_count(outline.declarations)?;
    File::from_source(name, &respelled(text)).map_err(|error| {
        let has_edition = first_word(text) == Some("edition");
        if has_edition { Problem::new(NO_EDITIONS) } else { compiler_problem(error) }
    })
}

fn link(own: File, text: &str, imports: &[Import]) -> Result<Linked, Problem> {
    let mut by_name = BTreeMap::new();
    for Import { name, text, .. } in imports {
        // Clients register Google's files too, but the compiler needs its own descriptor.proto.
        if name.starts_with("google/protobuf/") && built_in::exists(name) {
            continue;
        }
        by_name.insert(name.clone(), ready_to_link(read_file(name, text)?)?);
    }
    let own = ready_to_link(own)?;
    if let Ok(file) = compile(own.clone(), by_name.clone()) {
        return Ok(Linked { file, kept_options: KeptOptions::new() });
    }
    let sent = descriptor_in(OWN_FILE, text);
    link_relaxed(&sent.unwrap_or_else(|| own.file_descriptor_proto().encode_to_vec()), by_name)
}

/// Links files that a compiler refuses. The first pass shows which options are declared, and the
/// second resolves these. If one of them does not fit its declaration, all stay text.
fn link_relaxed(own: &[u8], mut imports: BTreeMap<String, File>) -> Result<Linked, Problem> {
    let mut names = BTreeSet::new();
    for import in imports.values_mut() {
        let encoded = import.file_descriptor_proto().encode_to_vec();
        *import = relax(&encoded, Resolve::Structural, &mut names)?.file;
    }
    let pass = |resolve: Resolve<'_>| -> Result<Linked, Problem> {
        let Relaxed { file, kept } = relax(own, resolve, &mut names.clone())?;
        Ok(Linked { file: compile(file, imports.clone())?, kept_options: kept })
    };
    let first = pass(Resolve::Structural)?;
    Ok(pass(Resolve::DeclaredIn(first.file.parent_pool())).unwrap_or(first))
}

fn compile(own: File, mut by_name: BTreeMap<String, File>) -> Result<FileDescriptor, Problem> {
    by_name.insert(OWN_FILE.to_owned(), own);
    let mut compiler = Compiler::with_file_resolver(Files { by_name });
    compiler.open_file(OWN_FILE).map_err(compiler_problem)?;
    let linked = compiler.descriptor_pool().get_file_by_name(OWN_FILE);
    linked.ok_or_else(|| Problem::new("it has no file"))
}

/// Checks a file. A large one loses its positions, because the linker searches them for each error.
fn ready_to_link(file: File) -> Result<File, Problem> {
    let origin = Origin::of(&file);
    let descriptor = without_positions(&file);
    let declarations = check_file(&descriptor, origin)?;
    if origin == Origin::Text && declarations > MAX_LOCATED_DECLARATIONS {
        return Ok(File::from_file_descriptor_proto(descriptor));
    }
    Ok(file)
}

/// Copies a file field by field, because the positions are several times as large as the rest.
fn without_positions(file: &File) -> FileDescriptorProto {
    let whole = file.file_descriptor_proto();
    FileDescriptorProto {
        name: whole.name.clone(),
        package: whole.package.clone(),
        dependency: whole.dependency.clone(),
        public_dependency: whole.public_dependency.clone(),
        weak_dependency: whole.weak_dependency.clone(),
        message_type: whole.message_type.clone(),
        enum_type: whole.enum_type.clone(),
        service: whole.service.clone(),
        extension: whole.extension.clone(),
        options: whole.options.clone(),
        source_code_info: None,
        syntax: whole.syntax.clone(),
    }
}

/// Rewords `default:3:7: why` as `line 3, column 7: why`. An error in an import keeps its file's name.
fn compiler_problem(error: Error) -> Problem {
    // Only the debug form has the line and the column.
    let text = format!("{error:?}");
    let Some(in_own_file) = text.strip_prefix(&format!("{OWN_FILE}:")) else {
        return Problem::new(text);
    };
    match in_own_file.split_once(':') {
        Some((line, from_column)) if line.parse::<u32>().is_ok() => {
            Problem::new(format!("line {line}, column {from_column}"))
        }
        _ => Problem::new(in_own_file.trim()),
    }
}
