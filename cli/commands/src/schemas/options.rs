//! The options that name a registry, and the places of schema files. Other commands have them too.

use std::path::{Path, PathBuf};

use kraft_admin::registry::{Registry, SchemaFiles, SubjectNames, Tree};
use kraft_local::cluster::{Cluster, REGISTRY_VARIABLES};
use kraft_local::target::Target;
use kraft_output::Failure;

pub(super) const VARIABLE: &str = REGISTRY_VARIABLES[0];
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

#[derive(Debug, clap::Args)]
pub(crate) struct IncludeArgs {
    /// A further directory in which the imports of a schema file are found; may be repeated
    #[arg(long, short = 'I', value_name = "DIR")]
    pub include: Vec<PathBuf>,
}

impl IncludeArgs {
    pub(crate) fn files(&self) -> Result<SchemaFiles, Failure> {
        SchemaFiles::new(&self.include)
    }
}

#[derive(Debug, clap::Args)]
pub(super) struct TreeArgs {
    #[command(flatten)]
    pub includes: IncludeArgs,
    /// How the files of a directory get their subjects [default: record]
    #[arg(long, value_enum, value_name = "HOW")]
    subject_names: Option<SubjectNames>,
}

impl TreeArgs {
    pub(super) fn read(&self, files: &mut SchemaFiles, dir: &Path) -> Result<Tree, Failure> {
        files.read_tree(dir, self.subject_names.unwrap_or_default())
    }

    pub(super) fn for_single_files(&self) -> Result<SchemaFiles, Failure> {
        match self.subject_names {
            Some(_) => {
                Err(Failure::usage("--subject-names is for a directory, and not for one file"))
            }
            None => self.includes.files(),
        }
    }
}
