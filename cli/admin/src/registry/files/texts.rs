//! Reads files of schemas, tells their formats, and lists those of a directory.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use kraft_formats::input::{FileLimit, read_text};
use kraft_isolation::{Error, Workers};
use kraft_output::Failure;
use kraft_platform::stand_in::{canonicalize, is_in_reach, locate};
use kraft_schemas::{Format, Interface, SCHEMA_BYTES};
use serde_json::Value;

const LIMIT: FileLimit = FileLimit { mebibytes: SCHEMA_BYTES as u64 >> 20, of: "a schema" };
const ENDINGS: [&str; 6] = ["avsc", "avro", "proto", "json", "jsonschema", "schema"];
/// The most files and directories that are looked at below one directory.
const MAX_ENTRIES: usize = 500_000;
/// A file of Avro records begins so. It also ends in `.avro`.
const AVRO_CONTAINER: &[u8] = b"Obj\x01";

pub(super) struct Text {
    pub format: Format,
    pub text: String,
    /// Whether it is JSON of another kind, such as an example of a record.
    pub is_other_json: bool,
    interface: OnceCell<Result<Interface, Error>>,
}

impl Text {
    pub(super) fn interface(&self, path: &Path) -> Result<&Interface, Failure> {
        let ask = || Workers::of_command()?.interface(self.format, &self.text);
        self.interface.get_or_init(ask).as_ref().map_err(|error| unparsed(path, self.format, error))
    }
}

#[derive(Default)]
pub(super) struct Texts {
    by_path: BTreeMap<PathBuf, Rc<Text>>,
}

impl Texts {
    /// An import has the `format` of its importer.
    pub(super) fn read(
        &mut self,
        path: &Path,
        format: Option<Format>,
    ) -> Result<Rc<Text>, Failure> {
        if let Some(known) = self.by_path.get(path)
            && format.is_none_or(|format| format == known.format)
        {
            return Ok(Rc::clone(known));
        }
        let text = read_text(path, LIMIT).map_err(|why| wrong(path, why))?;
        let json = serde_json::from_str::<Value>(&text).ok();
        let text = Rc::new(Text {
            format: format.unwrap_or_else(|| format_of(path, &text, json.as_ref())),
            is_other_json: ending(path) != "avsc"
                && json.is_some_and(|json| !is_avro(&json) && !is_json_schema(&json)),
            text,
            interface: OnceCell::new(),
        });
        self.by_path.insert(path.to_owned(), Rc::clone(&text));
        Ok(text)
    }
}

pub(super) fn wrong(path: &Path, why: impl Display) -> Failure {
    Failure::new(format!("cannot use the schema '{}'", shown(path))).because(why)
}

pub(super) fn unparsed(path: &Path, format: Format, error: &Error) -> Failure {
    match error {
        Error::Unavailable(_) => wrong(path, error),
        _ => wrong(path, format!("as {}: {error}", format.name())),
    }
}

/// A path for a message, from the working directory on if it is below that.
pub fn shown(path: &Path) -> String {
    let here = canonicalize(".").unwrap_or_default();
    match path.strip_prefix(here) {
        Ok(below) if below.as_os_str().is_empty() => ".".to_owned(),
        below => below.unwrap_or(path).display().to_string(),
    }
}

/// The one spelling of a file's path. A link stays one, because its imports are beside it. So does a pipe.
pub(super) fn located(path: &Path) -> io::Result<PathBuf> {
    let path = &locate(path);
    match (path.parent(), path.file_name()) {
        (Some(dir), Some(name)) if path.is_file() && is_in_reach(dir) => {
            Ok(canonicalize(dir.join("."))?.join(name))
        }
        _ => Ok(path.to_owned()),
    }
}

pub(super) fn ending(path: &Path) -> String {
    path.extension().unwrap_or_default().to_string_lossy().to_lowercase()
}

pub(super) fn has_schema_ending(path: &Path) -> bool {
    ENDINGS.contains(&ending(path).as_str())
}

/// The name decides, or else the content: Avro is often in `.json` files, and a pipe has no name.
fn format_of(path: &Path, text: &str, json: Option<&Value>) -> Format {
    let is_valid_avro =
        || Workers::of_command().and_then(|workers| workers.interface(Format::Avro, text)).is_ok();
    match (ending(path).as_str(), json) {
        ("avsc" | "avro", _) => Format::Avro,
        ("proto", _) => Format::Protobuf,
        (_, Some(json)) if is_avro(json) || !json.is_object() && !json.is_boolean() => Format::Avro,
        (_, Some(_)) => Format::Json,
        // Only Avro may have comments.
        _ if text.contains("\"name\"") && is_valid_avro() => Format::Avro,
        ("json", _) => Format::Json,
        _ if text.trim_start().starts_with(['{', '[']) => Format::Json,
        _ => Format::Protobuf,
    }
}

fn is_avro(json: &Value) -> bool {
    let is_definition = |json: &Value| {
        ["record", "enum", "fixed", "map"].iter().any(|name| json["type"] == *name)
            || json["type"] == "error" && json["fields"].is_array()
    };
    is_definition(json)
        || json.as_array().is_some_and(|branches| branches.iter().any(is_definition))
}

/// An example may have `$schema` too, but that names no draft.
fn is_json_schema(json: &Value) -> bool {
    let types = ["object", "array", "string", "integer", "number", "boolean", "null"];
    let is_type = |name: &Value| types.iter().any(|known| name == known);
    let has_schemas = |keyword: &&str| {
        json[keyword].as_object().is_some_and(|named| {
            named.values().all(|inner| inner.is_object() || inner.is_boolean())
        })
    };
    json["$schema"].as_str().is_some_and(|draft| draft.contains("json-schema.org/"))
        || is_type(&json["type"])
        || is_type(&json["type"][0])
        || json["$ref"].is_string()
        || json["$id"].is_string()
        || ["properties", "patternProperties", "definitions", "$defs"].iter().any(has_schemas)
        || ["allOf", "anyOf", "oneOf", "enum"].iter().any(|keyword| json[keyword].is_array())
}

/// The files below a directory that may be schemas, sorted. It leaves out hidden ones, and what builds have made.
pub(super) fn files_below(root: &Path, descends: bool) -> io::Result<Vec<PathBuf>> {
    let root = &locate(root);
    let mut files = Vec::new();
    let mut entered = BTreeSet::new();
    let mut pending = vec![root.to_owned()];
    let mut entries = 0;
    while let Some(dir) = pending.pop() {
        let named = |error: io::Error| io::Error::other(format!("'{}': {error}", shown(&dir)));
        // A link to a directory around it would lead in a circle.
        let real = canonicalize(&dir).map_err(named)?;
        if real != dir && (root.starts_with(&real) || real.starts_with(root))
            || !entered.insert(real)
        {
            continue;
        }
        for entry in dir.read_dir().map_err(named)? {
            let path = entry.map_err(named)?.path();
            entries += 1;
            if entries > MAX_ENTRIES {
                return Err(io::Error::other(format!(
                    "it has more than {MAX_ENTRIES} files, which is the limit"
                )));
            }
            if is_left_out(&path) {
                continue;
            }
            if descends && path.is_dir() {
                pending.push(path);
            } else if has_schema_ending(&path) && path.is_file() && !has_avro_records(&path) {
                files.push(path);
            }
        }
    }
    files.sort();
    Ok(files)
}

fn is_left_out(path: &Path) -> bool {
    let is_beside = |names: &[&str]| names.iter().any(|name| path.with_file_name(name).exists());
    match &*path.file_name().unwrap_or_default().to_string_lossy() {
        "node_modules" => true,
        "target" => is_beside(&["pom.xml", "Cargo.toml", "build.sbt"]),
        "build" => is_beside(&["build.gradle", "build.gradle.kts"]),
        name => name.starts_with('.'),
    }
}

fn has_avro_records(path: &Path) -> bool {
    let mut start = [0; AVRO_CONTAINER.len()];
    ending(path) == "avro"
        && std::fs::File::open(path)
            .and_then(|mut file| io::Read::read_exact(&mut file, &mut start))
            .is_ok()
        && start == AVRO_CONTAINER
}
