//! The options that name a registry, and the places of schema files. Other commands have them too.

use std::path::{Path, PathBuf};

use kraft_admin::access::keys::REGISTRY_KEY;
use kraft_admin::registry::{Registry, SchemaFiles, SubjectNames, Tree};
use kraft_local::cluster::{Cluster, REGISTRY_VARIABLES};
use kraft_local::target::Target;
use kraft_output::Failure;

pub(super) const VARIABLE: &str = REGISTRY_VARIABLES[0];

#[derive(Debug, clap::Args)]
pub(crate) struct RegistryArgs {
    /// A schema registry with Confluent's API. --command-config may have its basic.auth.user.info and
    /// schema.registry.ssl.* [default: schema.registry.url, or that of the local cluster]
    #[arg(long, global = true, value_name = "URL")]
    pub schema_registry: Option<String>,
}

impl RegistryArgs {
    /// For reading records: that of the option, of the properties, or of the local cluster. The variable may belong to other brokers.
    pub(crate) fn of_records(&self, target: &Target) -> Result<Option<Registry>, Failure> {
        if self.schema_registry.is_some() {
            return self.any(target).map(Some);
        }
        match target.property(REGISTRY_KEY)? {
            Some(_) => Ok(Some(self.any(target)?.optional())),
            None => Ok(target.local_registry()?.map(Registry::optional)),
        }
    }

    /// For writing records: the one that their readers take. Only brokers without any get that of the variable.
    pub(crate) fn for_writing(&self, target: &Target) -> Result<Registry, Failure> {
        self.of_records(target)?
            .map_or_else(|| self.any(target), |registry| Ok(registry.required()))
    }

    /// That of the option, of `--command-config`, of the variable, or of the local cluster.
    pub(crate) fn any(&self, target: &Target) -> Result<Registry, Failure> {
        let properties = target.properties()?;
        let of_file = target.property(REGISTRY_KEY)?.map(str::to_owned);
        let of_variable =
            std::env::var(VARIABLE).ok().filter(|it| !it.is_empty() && !target.dir.is_named());
        let Some(urls) = self.schema_registry.clone().or(of_file).or(of_variable) else {
            return target.local_registry()?.ok_or_else(|| {
                Failure::usage("which schema registry?").next(format!(
                    "start a cluster with 'kraft up', pass --schema-registry URL, or set {VARIABLE}"
                ))
            });
        };
        let named = target.registry_at(&urls)?;
        // That of a secure cluster needs the files in its directory.
        match properties.iter().any(|it| it.0.starts_with("schema.registry.ssl."))
            || local_url(target) != Some(urls)
        {
            true => Ok(named),
            false => Ok(target.local_registry()?.unwrap_or(named)),
        }
    }
}

fn local_url(target: &Target) -> Option<String> {
    Cluster::load(&target.dir.dir).ok()?.registry_url(&target.dir.dir)
}

#[derive(Debug, clap::Args)]
pub(crate) struct IncludeArgs {
    /// A further directory in which the imports of a schema file are found; can be given several times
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
