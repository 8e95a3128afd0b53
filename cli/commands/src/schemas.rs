//! `kraft schemas`, and `--schema-registry` of other commands.

use std::path::{Path, PathBuf};

use kraft_admin::block_on;
use kraft_admin::registry::{Entry, Registry, SchemaFile};
use kraft_local::cluster::{Cluster, REGISTRY_VARIABLES};
use kraft_local::target::Target;
use kraft_output::{Failure, OutputArgs, list, or_dash, table, visible};
use kraft_schemas::wire::SchemaId;
use kraft_schemas::{Format, Level};
use serde::Serialize;
use serde_json::json;

const VARIABLE: &str = REGISTRY_VARIABLES[0];
const KEY: &str = "schema.registry.url";

#[derive(Debug, clap::Args)]
pub(crate) struct RegistryArgs {
    /// A schema registry with Confluent's API. --command-config may have its basic.auth.user.info and
    /// schema.registry.ssl.* [default: that of the local cluster]
    #[arg(long, global = true, value_name = "URL")]
    pub schema_registry: Option<String>,
}

impl RegistryArgs {
    /// For reading records: that of the option, or else the local cluster's. The variable may belong to other brokers.
    pub(crate) fn of_records(&self, target: &Target) -> Result<Option<Registry>, Failure> {
        match self.schema_registry {
            Some(_) => self.any(target).map(Some),
            None => Ok(target.local_registry()?.map(Registry::optional)),
        }
    }

    /// That of the option, of `--command-config`, of the variable, or of the local cluster.
    pub(crate) fn any(&self, target: &Target) -> Result<Registry, Failure> {
        let properties = target.properties()?;
        let of_file = properties.iter().rfind(|it| it.0 == KEY).map(|it| it.1.clone());
        let of_variable =
            std::env::var(VARIABLE).ok().filter(|it| !it.is_empty() && !target.dir.is_named());
        let Some(urls) = self.schema_registry.clone().or(of_file).or(of_variable) else {
            return target.local_registry()?.ok_or_else(|| {
                Failure::usage("which schema registry?").next(format!(
                    "start a cluster with 'kraft up', pass --schema-registry URL, or set {VARIABLE}"
                ))
            });
        };
        let named = Registry::at(&urls, properties, target.timeout())?;
        // That of a secure cluster needs the files in its directory.
        let local = || Cluster::load(&target.dir.dir).ok()?.registry_url(&target.dir.dir);
        match properties.iter().any(|it| it.0.starts_with("schema.registry.ssl."))
            || local() != Some(urls)
        {
            true => Ok(named),
            false => Ok(target.local_registry()?.unwrap_or(named)),
        }
    }
}

/// List, show, register and delete the schemas of a registry, and check a change
///
/// The registry is that of --schema-registry, of schema.registry.url in --command-config, of SCHEMA_REGISTRY_URL,
/// or of the local cluster.
///
/// JSON: list: [{subject, version, id, schema_type, references: [{name, subject, version}], schema}]; show, register:
/// one of these; delete: {subject, versions}; check: {compatible, level, checked: [NAME], problems: [TEXT]}.
#[derive(Debug, clap::Args)]
pub struct SchemasArgs {
    #[command(subcommand)]
    command: SchemasCommand,
    #[command(flatten)]
    registry: RegistryArgs,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: OutputArgs,
}

#[derive(Debug, clap::Subcommand)]
enum SchemasCommand {
    /// List the subjects with their latest versions
    #[command(alias = "ls")]
    List,
    /// Print a schema. A file is printed in the form in which a registry stores it
    Show {
        /// A subject of the registry, or a schema file
        #[arg(value_name = "SUBJECT|FILE", required_unless_present = "id")]
        name: Option<String>,
        /// The version of the subject [default: the latest]
        #[arg(long, value_name = "N")]
        version: Option<i32>,
        /// The schema with this id, as records have it
        #[arg(long, value_name = "N", conflicts_with_all = ["name", "version"])]
        id: Option<i32>,
    },
    /// Register a file (.avsc, .proto or .json), and the files that it imports
    Register {
        /// The subject, such as orders-value
        subject: String,
        /// The schema file
        file: PathBuf,
    },
    /// Delete a subject or one of its versions. Its records can still be decoded
    #[command(alias = "rm")]
    Delete {
        /// The subject, such as orders-value
        subject: String,
        /// The version to delete [default: all]
        #[arg(long, value_name = "N")]
        version: Option<i32>,
        /// Delete it for good, so that its records cannot be decoded
        #[arg(long)]
        permanent: bool,
    },
    /// Check that a schema is compatible with the earlier versions. The exit code is 3 if not
    Check(CheckArgs),
}

#[derive(Debug, clap::Args)]
struct CheckArgs {
    /// The file with the new schema
    file: PathBuf,
    /// Its subject [default: orders-value for orders.avsc]
    #[arg(long)]
    subject: Option<String>,
    /// Earlier versions in files, the oldest first. No registry is asked
    #[arg(long, value_name = "FILE", num_args = 1.., conflicts_with = "subject")]
    against: Vec<PathBuf>,
    /// The compatibility level: BACKWARD, FORWARD or FULL, each also with _TRANSITIVE, or NONE
    /// [default: that of the subject, or BACKWARD]
    #[arg(long)]
    level: Option<Level>,
}

#[derive(Serialize)]
struct Checked {
    compatible: bool,
    level: &'static str,
    checked: Vec<String>,
    problems: Vec<String>,
}

pub fn run(args: &SchemasArgs) -> Result<(), Failure> {
    let (registry, output) = (|| args.registry.any(&args.target), args.output);
    block_on(async {
        match &args.command {
            SchemasCommand::List => {
                let (registry, mut entries) = (registry()?, Vec::new());
                for subject in registry.subjects().await? {
                    entries.push(registry.entry(&subject, None).await?);
                }
                output.answer(&entries, |it| list_table(it))
            }
            SchemasCommand::Show { name: Some(name), version: None, .. }
                if SchemaFile::is_named(name) =>
            {
                let schema = SchemaFile::read(Path::new(name))?.schema;
                let text = schema.printed().map_err(|why| {
                    Failure::new(format!("cannot print the schema '{name}'")).because(why)
                })?;
                output.answer(&json!({"schema_type": schema.format(), "schema": text}), |_| {
                    text.clone()
                })
            }
            SchemasCommand::Show { name: Some(subject), version, .. } => {
                output.answer(&registry()?.entry(subject, *version).await?, |it| it.schema.clone())
            }
            SchemasCommand::Show { id, .. } => {
                let entry = registry()?.by_id(SchemaId::Number(id.unwrap_or_default())).await?;
                let entry = entry.ok_or_else(|| {
                    Failure::new(format!("the registry has no schema with the id {}", or_dash(*id)))
                })?;
                output.answer(&Entry { id: *id, ..entry }, |it| it.schema.clone())
            }
            SchemasCommand::Register { subject, file } => {
                let entry = registry()?.register(subject, &SchemaFile::read(file)?).await?;
                output.answer(&entry, |it| {
                    format!(
                        "subject '{}': version {}, id {}",
                        visible(subject),
                        or_dash(it.version),
                        or_dash(it.id)
                    )
                })
            }
            SchemasCommand::Delete { subject, version, permanent } => {
                let versions = registry()?.delete(subject, *version, *permanent).await?;
                output.answer(&json!({"subject": subject, "versions": versions}), |_| {
                    format!(
                        "subject '{}': deleted the versions {}",
                        visible(subject),
                        list(&versions)
                    )
                })
            }
            SchemasCommand::Check(check) => {
                let checked = check.run(&registry).await?;
                output.answer(&checked, check_text)?;
                if checked.compatible { Ok(()) } else { Err(Failure::Violation) }
            }
        }
    })
}

impl CheckArgs {
    async fn run(
        &self,
        registry: &dyn Fn() -> Result<Registry, Failure>,
    ) -> Result<Checked, Failure> {
        let (new, mut level, mut earlier) =
            (SchemaFile::read(&self.file)?.schema, self.level.unwrap_or_default(), Vec::new());
        for path in level.relevant(&self.against) {
            earlier.push((format!("'{}'", path.display()), SchemaFile::read(path)?.schema));
        }
        if self.against.is_empty() {
            let (registry, subject) = (
                registry().map_err(|it| {
                    it.next(format!(
                        "pass --against FILE or --schema-registry URL, or set {VARIABLE}"
                    ))
                })?,
                self.subject(),
            );
            let versions = registry.versions(&subject).await?;
            if versions.is_empty() && self.subject.is_none() {
                return Err(Failure::new(format!("the registry has no subject '{subject}'"))
                    .next("name the subject with --subject; it may be a new one"));
            } else if self.level.is_none() {
                level = registry.level(&subject).await?;
            }
            for version in level.relevant(&versions) {
                earlier.push((
                    format!("version {version} of '{subject}'"),
                    registry.schema_of(&subject, Some(*version)).await?.1,
                ));
            }
        }
        let mut problems = Vec::new();
        for (name, old) in &earlier {
            problems.extend(new.problems(level, old, name).map_err(|why| {
                Failure::new(format!("cannot compare '{}' with {name}", self.file.display()))
                    .because(why)
            })?);
        }
        Ok(Checked {
            compatible: problems.is_empty(),
            level: level.name(),
            checked: earlier.into_iter().map(|it| it.0).collect(),
            problems,
        })
    }

    fn subject(&self) -> String {
        let stem = self.file.file_stem().unwrap_or_default().to_string_lossy();
        let stem = stem.trim_end_matches(".schema");
        self.subject.clone().unwrap_or(if stem.ends_with("-key") || stem.ends_with("-value") {
            stem.to_owned()
        } else {
            format!("{stem}-value")
        })
    }
}

/// By default its latest version.
fn list_table(entries: &[Entry]) -> String {
    let row = |it: &Entry| {
        vec![
            or_dash(it.subject.as_ref()),
            Format::name(it.schema_type).to_owned(),
            or_dash(it.version),
            or_dash(it.id),
        ]
    };
    if entries.is_empty() {
        "no subjects".to_owned()
    } else {
        table(&["subject", "format", "version", "id"], entries.iter().map(row))
    }
}

fn check_text(Checked { compatible, level, checked, problems }: &Checked) -> String {
    match (compatible, checked.is_empty()) {
        (true, true) => {
            format!(
                "compatible: there is no earlier version that {level} would compare it with. If you expect one, check the subject's name"
            )
        }
        (true, false) => visible(&format!("compatible ({level}) with {}", checked.join(", "))),
        (false, _) => problems.iter().fold(format!("not compatible ({level})"), |text, it| {
            format!("{text}\n  {}", visible(it))
        }),
    }
}
