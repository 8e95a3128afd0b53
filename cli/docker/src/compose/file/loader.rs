//! Merges the files of a project, with those that they name by `include` and `extends`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use kraft_formats::yaml::{self, Entry, Mistake, Node};
use kraft_output::Failure;

use super::discovery::{Found, Sources, read, read_env_file, unusable};
use super::service::{Service, is_reset, kept, left_out};
use super::values::{field, flag, is_map, resolve, text_of, text_or_field, texts};
use super::variables::{Values, Variables};
use crate::compose::lifetime::Lifetime;

/// A longer chain of `include` or `extends` is taken for a circle.
const LONGEST_CHAIN: usize = 20;

/// What the files define, by the keys under which they do.
#[derive(Default)]
pub(crate) struct Definitions {
    pub services: BTreeMap<String, Service>,
    pub configs: BTreeMap<String, FileContent>,
    pub secrets: BTreeMap<String, FileContent>,
    pub volumes: BTreeMap<String, Lifetime>,
    pub networks: Vec<String>,
    /// Each service that mounts one of these volumes gets its warning.
    pub volume_warnings: BTreeMap<String, String>,
}

pub(crate) enum FileContent {
    Path(PathBuf),
    Text(String),
}

pub(super) struct Document {
    pub file: PathBuf,
    pub root: Node,
}

/// A mistake in the document at hand, or the failure of another file.
enum Fault {
    Here(Mistake),
    Elsewhere(Failure),
}

impl From<Mistake> for Fault {
    fn from(mistake: Mistake) -> Fault {
        Fault::Here(mistake)
    }
}

impl From<Failure> for Fault {
    fn from(failure: Failure) -> Fault {
        Fault::Elsewhere(failure)
    }
}

impl Document {
    pub(super) fn read_all(files: &[PathBuf]) -> Result<Vec<Document>, Failure> {
        let mut documents = Vec::new();
        for file in files {
            for root in yaml::parse(&read(file)?).map_err(|mistake| unusable(file, &mistake))? {
                documents.push(Document { file: file.clone(), root });
            }
        }
        Ok(documents)
    }

    fn fill(&mut self, variables: &Variables) -> Result<(), Failure> {
        variables.fill(&mut self.root).map_err(|mistake| unusable(&self.file, &mistake))
    }

    fn failure(&self, fault: Fault) -> Failure {
        match fault {
            Fault::Here(mistake) => unusable(&self.file, &mistake),
            Fault::Elsewhere(failure) => failure,
        }
    }

    fn service(&self, name: &str) -> Option<&Node> {
        field(field(&self.root, "services")?, name)
    }
}

/// A document, and what gives it its meaning.
#[derive(Clone, Copy)]
struct Scope<'a> {
    document: &'a Document,
    dir: &'a Path,
    variables: &'a Variables,
    /// How many steps of `include` and `extends` have led here.
    depth: usize,
}

impl Scope<'_> {
    fn next_depth(&self, reference: &Node) -> Result<usize, Mistake> {
        if self.depth == LONGEST_CHAIN {
            return Err(reference.mistake(format!(
                "this leads in a circle, or through more than {LONGEST_CHAIN} steps"
            )));
        }
        Ok(self.depth + 1)
    }
}

impl Definitions {
    pub(super) fn load(
        documents: Vec<Document>,
        found: &Found,
        depth: usize,
    ) -> Result<Definitions, Failure> {
        let mut definitions = Definitions::default();
        let Found { dir, variables, .. } = found;
        for mut document in documents {
            document.fill(variables)?;
            let scope = Scope { document: &document, dir, variables, depth };
            definitions.apply(scope).map_err(|fault| document.failure(fault))?;
        }
        for service in definitions.services.values_mut() {
            complete_environment(service, variables);
        }
        Ok(definitions)
    }

    fn apply(&mut self, scope: Scope<'_>) -> Result<(), Fault> {
        let root = &scope.document.root;
        if let Some(includes) = field(root, "include") {
            for include in includes.items("include")? {
                self.include(include, scope)?;
            }
        }
        for Entry { key, line, value } in root.entries("a compose file")? {
            match key.as_str() {
                "services" => self.add_services(value, scope)?,
                "configs" => add_contents(&mut self.configs, value.entries(key)?, scope)?,
                "secrets" => add_contents(&mut self.secrets, value.entries(key)?, scope)?,
                "volumes" => self.add_volumes(value.entries(key)?, &scope.document.file),
                "networks" => {
                    self.networks.extend(value.entries(key)?.iter().map(|entry| entry.key.clone()))
                }
                "name" | "version" | "include" | "models" => {}
                _ if key.starts_with("x-") => {}
                _ => {
                    let why = format!(
                        "a compose file has no key '{key}'. A service belongs below 'services:'"
                    );
                    return Err(Mistake { line: *line, why }.into());
                }
            }
        }
        Ok(())
    }

    fn add_volumes(&mut self, volumes: &[Entry], file: &Path) {
        for Entry { key, value, .. } in volumes {
            let is_external = field(value, "external")
                .is_some_and(|external| !matches!(flag(external), Ok(false)));
            let lifetime = if is_external { Lifetime::External } else { Lifetime::Named };
            self.volumes.insert(key.clone(), lifetime);
            if let Some(remark) = left_out(value, "driver_opts") {
                self.volume_warnings.insert(key.clone(), format!("{}, {remark}", file.display()));
            }
        }
    }

    fn add_services(&mut self, services: &Node, scope: Scope<'_>) -> Result<(), Fault> {
        for Entry { key, value, .. } in services.entries("services")? {
            if is_reset(value) {
                self.services.remove(key);
            } else {
                apply_service(
                    kept(self.services.entry(key.clone()).or_default(), value),
                    value,
                    scope,
                )?;
            }
        }
        Ok(())
    }

    /// An included file is a project of its own, with its directory and its `.env`.
    fn include(&mut self, include: &Node, scope: Scope<'_>) -> Result<(), Fault> {
        let paths = |node: Option<&Node>| {
            let written = node.map(texts).transpose()?.unwrap_or_default();
            Ok::<_, Mistake>(Vec::from_iter(written.into_iter().map(PathBuf::from)))
        };
        let sources = Sources {
            files: paths(field(include, "path").or(Some(include)))?,
            env_files: paths(field(include, "env_file"))?,
            dir: paths(field(include, "project_directory"))?.pop(),
            ..Sources::default()
        };
        let found = sources.locate(scope.dir, scope.variables)?;
        let included = Definitions::load(
            Document::read_all(&found.files)?,
            &found,
            scope.next_depth(include)?,
        )?;
        self.services.extend(included.services);
        self.configs.extend(included.configs);
        self.secrets.extend(included.secrets);
        self.volumes.extend(included.volumes);
        self.volume_warnings.extend(included.volume_warnings);
        self.networks.extend(included.networks);
        Ok(())
    }
}

fn apply_service(service: &mut Service, node: &Node, scope: Scope<'_>) -> Result<(), Fault> {
    if let Some(extends) = field(node, "extends") {
        extend(service, extends, Scope { depth: scope.next_depth(extends)?, ..scope })?;
    }
    let mut remarks = Vec::new();
    for entry in node.entries("a service")? {
        service.apply(entry, scope.dir, &mut remarks)?;
    }
    let file = scope.document.file.display();
    service.warnings.extend(remarks.iter().map(|remark| format!("{file}, {remark}")));
    Ok(())
}

fn extend(service: &mut Service, extends: &Node, scope: Scope<'_>) -> Result<(), Fault> {
    let name = text_or_field(extends, "service")?;
    let missing = || extends.mistake(format!("there is no service '{name}' to extend"));
    let file = text_of(extends, "file")?;
    if file.is_empty() {
        return apply_service(service, scope.document.service(&name).ok_or_else(missing)?, scope);
    }
    let mut document =
        Document::read_all(&[resolve(scope.dir, file)])?.pop().ok_or_else(missing)?;
    document.fill(scope.variables)?;
    let dir = document.file.parent().unwrap_or(scope.dir);
    let base = document.service(&name).ok_or_else(missing)?;
    let applied = apply_service(service, base, Scope { document: &document, dir, ..scope });
    Ok(applied.map_err(|fault| document.failure(fault))?)
}

/// One that is external, or whose variable is not set, has no content. That is an error only for a service that needs it.
fn add_contents(
    contents: &mut BTreeMap<String, FileContent>,
    entries: &[Entry],
    scope: Scope<'_>,
) -> Result<(), Mistake> {
    for Entry { key, value, .. } in entries.iter().filter(|entry| is_map(&entry.value)) {
        let content = if field(value, "file").is_some() {
            FileContent::Path(resolve(scope.dir, text_of(value, "file")?))
        } else if field(value, "content").is_some() {
            FileContent::Text(text_of(value, "content")?)
        } else if let Some(text) = scope.variables.values.get(&text_of(value, "environment")?) {
            FileContent::Text(text.clone())
        } else {
            continue;
        };
        contents.insert(key.clone(), content);
    }
    Ok(())
}

/// Gives values to the variables without one, and adds those of the service's files.
fn complete_environment(service: &mut Service, variables: &Variables) {
    let mut own = Values::new();
    for (name, value) in &mut service.environment {
        if value.is_none() {
            *value = variables.values.get(name).cloned();
        }
        own.extend(value.clone().map(|value| (name.clone(), value)));
    }
    let mut values = Values::new();
    for file in std::mem::take(&mut service.env_files) {
        let result = match file.is_raw {
            _ if !file.is_required && !file.path.exists() => Ok(()),
            true => read_raw(&file.path, &mut values),
            false => read_env_file(&file.path, &variables.or(&own), &mut values),
        };
        if let Err(failure) = result {
            service.obstacle =
                Some(format!("its env_file '{}': {}", file.path.display(), failure.reason()));
        }
    }
    for (name, value) in values {
        service.environment.entry(name).or_insert(Some(value));
    }
}

fn read_raw(file: &Path, values: &mut Values) -> Result<(), Failure> {
    for line in read(file)?.lines().map(str::trim_start).filter(|line| !line.starts_with('#')) {
        values
            .extend(line.split_once('=').map(|(name, value)| (name.to_owned(), value.to_owned())));
    }
    Ok(())
}
