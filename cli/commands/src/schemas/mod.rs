//! `kraft schemas`, and `--schema-registry` of other commands.

mod check;
mod options;
mod register;

use std::path::Path;

use kraft_admin::block_on;
use kraft_admin::registry::{Entry, SchemaFile};
use kraft_local::target::{Action, Target};
use kraft_output::{Failure, OutputArgs, list, or_dash, table, visible};
use kraft_schemas::Format;
use kraft_schemas::wire::SchemaId;
use serde_json::json;

use self::check::CheckArgs;
pub(crate) use self::options::{IncludeArgs, RegistryArgs};
use self::register::RegisterArgs;

/// List, show, register and delete the schemas of a registry, and check a change
///
/// The registry is that of --schema-registry, of schema.registry.url in --command-config, of SCHEMA_REGISTRY_URL,
/// or of the local cluster.
///
/// JSON: list: [{subject, version, id, schema_type, references: [{name, subject, version}], schema}]; show, register:
/// one of these, or a list for a directory; delete: {subject, versions}; check: {compatible, level, policy, new, checked: [NAME],
/// problems: [TEXT]}, or for a directory {compatible, schemas: [{file, subject, compatible, ...}]}.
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
    #[command(visible_alias = "ls")]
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
        #[command(flatten)]
        includes: IncludeArgs,
    },
    /// Register a file (.avsc, .proto or .json) or all schemas of a directory, and the files that they import
    Register(RegisterArgs),
    /// Delete a subject or one of its versions. Its records can still be decoded
    #[command(visible_alias = "rm")]
    Delete {
        /// The subject, such as orders-value
        subject: String,
        /// The version to delete [default: all]
        #[arg(long, value_name = "N")]
        version: Option<i32>,
        /// Delete it permanently, so that its records cannot be decoded
        #[arg(long)]
        permanent: bool,
        /// Only show the versions that would be deleted
        #[arg(long)]
        dry_run: bool,
    },
    /// Check that a schema, or each of a directory, is compatible with the earlier versions. The exit code is 3 if not
    Check(CheckArgs),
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
            SchemasCommand::Show { name: Some(name), version: None, includes, .. }
                if SchemaFile::is_named(name) =>
            {
                let schema = includes.files()?.read(Path::new(name))?.schema;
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
            SchemasCommand::Register(register) => {
                register.run(&args.target, registry, output).await
            }
            SchemasCommand::Delete { subject, version, permanent, dry_run } => {
                let registry = registry()?;
                let part =
                    version.map(|number| format!("version {number} of ")).unwrap_or_default();
                let what = format!("delete {part}subject '{subject}'");
                registry.identify().await;
                args.target.before_change(Action::DeleteSchema, &what, *dry_run)?;
                let (versions, done) = match dry_run {
                    true => (
                        registry.check_deletion(subject, *version, *permanent).await?,
                        "would delete",
                    ),
                    false => (registry.delete(subject, *version, *permanent).await?, "deleted"),
                };
                let answer = json!({"subject": subject, "versions": versions});
                output.answer(&answer, |_| {
                    format!(
                        "subject '{}': {done} the versions {}",
                        visible(subject),
                        list(&versions)
                    )
                })
            }
            SchemasCommand::Check(check) => check.run(registry, output).await,
        }
    })
}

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
