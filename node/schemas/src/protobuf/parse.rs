//! Text or a descriptor, linked with its imports.

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use prost_reflect::prost::encoding::string;
use prost_reflect::prost_types::{DescriptorProto, FieldDescriptorProto, FileDescriptorProto};
use prost_reflect::{FileDescriptor, MessageDescriptor};
use protox::file::{File, FileResolver, GoogleFileResolver};
use protox::{Compiler, Error};

use super::checks::{EDITIONS, check_count, check_file, check_options};
use super::extensions::{check_numbers, check_used_options};
use super::outline::Outline;
use crate::import::Import;
use crate::problem::{Problem, wrong};

const BUILT_IN: &str = include_str!("built_in.txt");
/// The name of the schema's own file.
const OWN: &str = "default";
/// The libraries follow brackets and imports by recursion.
const NESTING: usize = 64;
const IMPORTS: usize = 500;
/// Up to so many declarations an error has its line.
const LOCATED: usize = 1_000;

#[derive(Clone)]
pub(crate) struct Protobuf {
    pub(super) file: FileDescriptor,
    /// By the full name of a field: its type as it was written.
    pub(super) written_types: BTreeMap<String, String>,
    /// The full names of the messages that `map<,>` stands for. The indexes in a record do not count them.
    pub(super) maps: BTreeSet<String>,
    /// It is printed with full type names, and with its imports and fields sorted.
    pub(super) is_normal: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Age {
    New,
    /// A registry has it.
    Stored,
}

struct Files(BTreeMap<String, File>);

impl FileResolver for Files {
    fn open_file(&self, name: &str) -> Result<File, Error> {
        match (self.0.get(name), built_in(name)) {
            (Some(file), _) => Ok(file.clone()),
            (_, Some(text)) => File::from_source(name, &text),
            _ => GoogleFileResolver::new().open_file(name),
        }
    }
}

fn built_in(name: &str) -> Option<String> {
    // Python's client has it in another folder.
    let name = name.replace("confluent/types/", "confluent/type/");
    let body = BUILT_IN.split_once(&format!("\n// {name}\n"))?.1.split("\n//").next()?;
    Some(format!(
        "syntax = \"proto3\"; package {}; {body}",
        name.rsplit_once('/')?.0.replace('/', ".")
    ))
}

fn is_built_in(name: &str) -> bool {
    Files(BTreeMap::new()).open_file(name).is_ok()
}

impl Protobuf {
    pub(crate) fn parse(text: &str, imports: &[Import], age: Age) -> Result<Protobuf, Problem> {
        if imports.len() > IMPORTS {
            return wrong(format!("it has more than {IMPORTS} imports, which is the limit"));
        }
        let (own, mut files) = (file(OWN, text)?, BTreeMap::new());
        let (is_text, written) = (own.source().is_some(), without_positions(&own));
        if age == Age::New {
            check_numbers(&written)?;
        }
        // Clients register Google's files too. The compiler needs its own descriptor.proto.
        for Import { name, text } in imports
            .iter()
            .filter(|it| !it.name.starts_with("google/protobuf/") || !is_built_in(&it.name))
        {
            files.insert(name.clone(), checked(file(name, text)?)?);
        }
        files.insert(OWN.to_owned(), checked(own)?);
        let mut compiler = Compiler::with_file_resolver(Files(files));
        compiler.open_file(OWN).map_err(problem)?;
        let file = compiler
            .descriptor_pool()
            .get_file_by_name(OWN)
            .ok_or_else(|| Problem::new("it has no file"))?;
        if age == Age::New {
            check_used_options(&file, text)?;
        }
        check_options(&file)?;
        let mut parsed = Protobuf {
            file,
            written_types: BTreeMap::new(),
            maps: BTreeSet::new(),
            is_normal: false,
        };
        parsed.note(written.package(), &written.extension, &written.message_type, is_text);
        Ok(parsed)
    }

    pub(crate) fn needs(text: &str) -> Result<Vec<String>, Problem> {
        let file = file(OWN, text)?;
        Ok(file
            .file_descriptor_proto()
            .dependency
            .iter()
            .filter(|it| !is_built_in(it))
            .cloned()
            .collect())
    }

    /// Clients that send descriptors count the entries of maps. So one that comes before another message stays a message.
    fn note(
        &mut self,
        scope: &str,
        fields: &[FieldDescriptorProto],
        messages: &[DescriptorProto],
        is_text: bool,
    ) {
        let full =
            |name: &str| if scope.is_empty() { name.to_owned() } else { format!("{scope}.{name}") };
        self.written_types
            .extend(fields.iter().filter_map(|it| Some((full(it.name()), it.type_name.clone()?))));
        let is_entry = |it: &DescriptorProto| it.options.as_ref().is_some_and(|it| it.map_entry());
        let last = messages.iter().rposition(|it| !is_entry(it));
        for (at, message) in messages.iter().enumerate() {
            self.maps.extend(
                (is_entry(message) && (is_text || Some(at) > last)).then(|| full(message.name())),
            );
            self.note(
                &full(message.name()),
                &[&message.field[..], &message.extension].concat(),
                &message.nested_type,
                is_text,
            );
        }
    }

    pub(crate) fn has_field(&self, name: &str) -> bool {
        self.file.messages().any(|it| it.get_field_by_name(name).is_some())
    }

    /// In their order. `None` stands for the file.
    pub(super) fn messages_in(&self, parent: Option<&MessageDescriptor>) -> Vec<MessageDescriptor> {
        let mut all: Vec<_> = parent
            .map_or_else(|| self.file.messages().collect(), |it| it.child_messages().collect());
        all.retain(|it| !self.maps.contains(it.full_name()));
        all
    }
}

fn file(name: &str, text: &str) -> Result<File, Problem> {
    if text.trim().is_empty() {
        return wrong("it is empty");
    } else if let Ok(mut descriptor) = STANDARD.decode(text.trim()) {
        // Of a field that comes twice, the last counts.
        string::encode(1, &name.to_owned(), &mut descriptor);
        let file = File::decode_file_descriptor_proto(&descriptor[..]);
        return file.map_err(|why| {
            Problem::new(format!("it is neither a .proto file nor a descriptor in Base64: {why}"))
        });
    }
    let outline = Outline::of(text);
    if outline.nesting > NESTING {
        return wrong(format!("it has more than {NESTING} levels of brackets, which is the limit"));
    }
    check_count(outline.declarations)?;
    File::from_source(name, text).map_err(|error| {
        match text.lines().any(|it| it.trim_start().starts_with("edition")) {
            true => Problem::new(EDITIONS),
            false => problem(error),
        }
    })
}

/// The library searches a file's positions for each of its errors, so a large file is linked without them.
fn checked(file: File) -> Result<File, Problem> {
    let descriptor = without_positions(&file);
    if check_file(&descriptor, file.source().is_some())? <= LOCATED || file.source().is_none() {
        return Ok(file);
    }
    Ok(File::from_file_descriptor_proto(descriptor))
}

/// The positions are several times as large as the declarations.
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

fn problem(error: Error) -> Problem {
    // Only this form has the line and the column.
    let text = format!("{error:?}");
    Problem::new(text.strip_prefix(&format!("{OWN}:")).map_or(text.clone(), |rest| {
        match rest.split_once(':') {
            Some((line, rest)) if line.parse::<u32>().is_ok() => {
                format!("line {line}, column {rest}")
            }
            _ => rest.trim().to_owned(),
        }
    }))
}
