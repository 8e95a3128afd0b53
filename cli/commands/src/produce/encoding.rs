//! `--schema`: keys and values from plain JSON, or made up.

use std::path::Path;

use kraft_admin::registry::{Registry, SchemaFile};
use kraft_admin::report::Failure;
use kraft_local::target::Target;
use kraft_schemas::wire::framed;
use kraft_schemas::{Format, Problem, Schema};

use crate::records::FileRecord;
use crate::schemas::{RegistryArgs, of_subject};

#[derive(Debug, clap::Args)]
pub(super) struct SchemaArgs {
    /// Each value is plain JSON, and is written with this schema: a subject's latest one, or a file, which is registered
    /// as TOPIC-value. The registry is that of --schema-registry, of SCHEMA_REGISTRY_URL, or the local cluster's
    #[arg(long, value_name = "FILE|SUBJECT")]
    schema: Option<String>,
    /// As --schema, but for the keys. A file is registered as TOPIC-key
    #[arg(long, value_name = "FILE|SUBJECT")]
    key_schema: Option<String>,
    /// The values' message in a Protobuf schema [default: the first]
    #[arg(long, value_name = "NAME", requires = "schema")]
    message: Option<String>,
    /// Read no input, but write so many random records that fit the schemas
    #[arg(long, value_name = "N", requires = "schema", conflicts_with_all = ["file", "json", "csv", "key_separator", "key", "header"])]
    pub generate: Option<usize>,
    /// The seed of the records of --generate [default: a random one]
    #[arg(long, value_name = "N", requires = "generate")]
    seed: Option<u64>,
    #[command(flatten)]
    registry: RegistryArgs,
}

/// For keys or for values.
struct Part {
    name: &'static str,
    id: i32,
    schema: Schema,
    message: Option<String>,
}

pub(crate) struct Encoder {
    /// Of the key and of the value.
    parts: [Option<Part>; 2],
    random: fastrand::Rng,
}

impl SchemaArgs {
    pub(super) async fn encoder(&self, topic: &str, target: &Target) -> Result<Encoder, Failure> {
        let mut parts = [None, None];
        let wanted =
            [("key", &self.key_schema, None), ("value", &self.schema, self.message.clone())];
        for (part, (name, source, message)) in parts.iter_mut().zip(wanted) {
            let Some(source) = source else { continue };
            let (id, schema) =
                find(&self.registry.any(target)?, source, &format!("{topic}-{name}")).await?;
            if message.is_some() && schema.format() != Format::Protobuf {
                let why =
                    format!("it is for Protobuf, and '{source}' is {}", schema.format().name());
                return Err(Failure::new("cannot use --message").because(why).next("leave it out"));
            }
            *part = Some(Part { name, id, schema, message });
        }
        Ok(Encoder {
            parts,
            random: self.seed.map_or_else(fastrand::Rng::new, fastrand::Rng::with_seed),
        })
    }
}

async fn find(registry: &Registry, source: &str, subject: &str) -> Result<(i32, Schema), Failure> {
    let (entry, schema) = if SchemaFile::is_named(source) {
        let file = SchemaFile::read(Path::new(source))?;
        (registry.register(subject, &file).await?, file.schema)
    } else {
        let failed = |why: Failure| match source.ends_with(".avsc")
            || source.ends_with(".proto")
            || source.ends_with(".json")
        {
            true => why.next(format!("there is no file '{source}' either; check its path")),
            false => why,
        };
        of_subject(registry, source, None).await.map_err(failed)?
    };
    Ok((
        entry
            .id
            .ok_or_else(|| Failure::new(format!("the registry has given no id for '{source}'")))?,
        schema,
    ))
}

impl Encoder {
    /// With the files of keys and of values, which are registered for the topic. Without a registry it only serves to
    /// check records.
    pub(crate) async fn of_files(
        registry: Option<&Registry>,
        topic: &str,
        files: [Option<SchemaFile>; 2],
    ) -> Result<Encoder, Failure> {
        let mut parts = [None, None];
        for ((part, name), file) in parts.iter_mut().zip(["key", "value"]).zip(files) {
            let Some(file) = file else { continue };
            let id = match registry {
                Some(registry) => registry.register(&format!("{topic}-{name}"), &file).await?.id,
                None => None,
            };
            *part =
                Some(Part { name, id: id.unwrap_or_default(), schema: file.schema, message: None });
        }
        Ok(Encoder { parts, random: fastrand::Rng::new() })
    }

    pub(super) fn has_schema_of_values(&self) -> bool {
        self.parts[1].is_some()
    }

    /// Null stays null. The error names the line and the field.
    pub(crate) fn encode(&self, record: &mut FileRecord) -> Result<(), String> {
        for (part, bytes) in self.parts.iter().zip([&mut record.key, &mut record.value]) {
            let (Some(Part { name, id, schema, message }), Some(bytes)) = (part, bytes) else {
                continue;
            };
            let wrong = |why: String| {
                format!("the {name} in line {} does not fit its schema: {why}", record.line)
            };
            if bytes.first() == Some(&0) {
                return Err(wrong(
                    "it is encoded already, as in a dump; leave out the option for its schema"
                        .to_owned(),
                ));
            }
            let text = str::from_utf8(bytes).map_err(|_| wrong("it is not JSON".to_owned()))?;
            // A string has lost its quotes in a record of JSON or CSV.
            let as_string = |why: Problem| {
                schema
                    .encode(&serde_json::json!(text).to_string(), message.as_deref())
                    .map_err(|_| wrong(why.to_string()))
            };
            *bytes = framed(*id, &schema.encode(text, message.as_deref()).or_else(as_string)?);
        }
        Ok(())
    }

    pub(super) fn generate(&mut self, line: usize) -> Result<FileRecord, String> {
        let mut made = |Part { name, id, schema, message }: &Part| {
            schema
                .generate(&mut self.random, message.as_deref())
                .map(|it| framed(*id, &it))
                .map_err(|why| format!("cannot make a {name}: {why}"))
        };
        let [key, value] = self.parts.each_ref().map(|it| it.as_ref().map(&mut made).transpose());
        Ok(FileRecord { line, key: key?, value: value?, ..FileRecord::default() })
    }
}
