//! A schema in a file, with the files that it imports.

use std::fmt::Display;
use std::path::{Path, PathBuf};

use kraft_isolation::{Error, Schema, Source, Workers};
use kraft_schemas::{Format, Import, SCHEMA_BYTES};

use kraft_formats::input::{FileLimit, read_text};
use kraft_output::Failure;

const LIMIT: FileLimit = FileLimit { mebibytes: SCHEMA_BYTES as u64 >> 20, of: "a schema" };
const DEPTH: usize = 100;

pub struct SchemaFile {
    pub schema: Schema,
    pub text: String,
    pub imports: Vec<Import>,
}

fn wrong(path: &Path, why: impl Display) -> Failure {
    Failure::new(format!("cannot use the schema '{}'", path.display())).because(why)
}

fn unparsed(path: &Path, format: Format, error: &Error) -> Failure {
    match error {
        Error::Unavailable(_) => wrong(path, error),
        _ => wrong(path, format!("as {}: {error}", format.name())),
    }
}

impl SchemaFile {
    /// Whether a word that may be a subject is meant as a file.
    pub fn is_named(word: &str) -> bool {
        [".avsc", ".proto", ".json"].iter().any(|it| word.ends_with(it)) && Path::new(word).exists()
            || word.starts_with(['.', '/'])
    }

    pub fn read(path: &Path) -> Result<SchemaFile, Failure> {
        let text = read_text(path, LIMIT).map_err(|why| wrong(path, why))?;
        let (format, mut imports) = (format_of(path, &text), Vec::new());
        gather(format, (path, &text), &mut Vec::new(), &mut imports)?;
        let source =
            Source { format, text: text.clone(), imports: imports.clone(), is_stored: false };
        let schema = Workers::of_command()
            .and_then(|workers| Schema::parse(&workers, source))
            .map_err(|error| unparsed(path, format, &error))?;
        Ok(SchemaFile { schema, text, imports })
    }
}

/// By its name, or else by its content: Avro is often in `.json` files, and a pipe has no name.
fn format_of(path: &Path, text: &str) -> Format {
    let json = serde_json::from_str::<serde_json::Value>(text);
    let is_avro = |json: &serde_json::Value| {
        !json.is_object() && !json.is_boolean()
            || ["record", "enum", "fixed", "map"].iter().any(|it| json["type"] == *it)
    };
    match (path.extension().and_then(|it| it.to_str()), json) {
        (Some("avsc"), _) => Format::Avro,
        (Some("proto"), _) => Format::Protobuf,
        (_, Ok(json)) if is_avro(&json) => Format::Avro,
        _ if text.trim_start().starts_with(['{', '[']) => Format::Json,
        (Some("json"), _) => Format::Json,
        _ => Format::Protobuf,
    }
}

/// Adds what a file imports, each behind its own imports. `open` has the names that lead to it.
fn gather(
    format: Format,
    (path, text): (&Path, &str),
    open: &mut Vec<String>,
    imports: &mut Vec<Import>,
) -> Result<(), Failure> {
    let needed = Workers::of_command().and_then(|workers| workers.needs(format, text));
    for name in needed.map_err(|error| unparsed(path, format, &error))? {
        if imports.iter().any(|it| it.name == name) {
            continue;
        } else if open.contains(&name) || open.len() > DEPTH {
            return Err(wrong(
                path,
                format!(
                    "its imports go in a circle, which a registry cannot store: {}, {name}",
                    open.join(", ")
                ),
            ));
        }
        let candidates = candidates(format, path, &name);
        let Some(found) = candidates.iter().find(|it| it.is_file()) else {
            return Err(wrong(
                path,
                format!("it uses '{name}', and there is no file '{}'", candidates[0].display()),
            )
            .next("correct the name, or put that file there"));
        };
        let text = read_text(found, LIMIT).map_err(|why| wrong(found, why))?;
        open.push(name);
        gather(format, (found, &text), open, imports)?;
        imports.extend(open.pop().map(|name| Import { name, text }));
    }
    Ok(())
}

/// At least one. Protobuf's imports are relative to a root, which is some directory above.
fn candidates(format: Format, importer: &Path, name: &str) -> Vec<PathBuf> {
    let dir = importer.parent().unwrap_or(Path::new(""));
    let last = |separator| name.rsplit(separator).next().unwrap_or(name);
    match format {
        Format::Avro => [last('.'), name, &last('.').to_lowercase()]
            .map(|it| dir.join(format!("{it}.avsc")))
            .into(),
        Format::Json => vec![dir.join(if name.contains("://") { last('/') } else { name })],
        Format::Protobuf => {
            let whole = std::path::absolute(importer).unwrap_or_default();
            [dir].into_iter().chain(whole.ancestors().skip(2)).map(|it| it.join(name)).collect()
        }
    }
}
