//! Merges the files of a project, with those that they name by `include` and `extends`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use kraft_formats::yaml::{self, Entry, Mistake, Node};
use kraft_output::Failure;
use kraft_text::encoding::NotUtf8;

use super::allowance::{Allowance, too_large};
use super::discovery::{Found, Sources, read, unusable};
use super::environment::inherit_variables;
use super::keys;
use super::service::{Service, is_reset, kept};
use super::values::{field, flag, is_map, resolve, text_of, text_or_field, texts};
use super::variables::Variables;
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
    /// These concern no service. Each has its file and line.
    pub(super) warnings: BTreeSet<String>,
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
    pub(super) fn read_all(
        files: &[PathBuf],
        allowance: &Allowance,
    ) -> Result<Vec<Document>, Failure> {
        let mut documents = Vec::new();
        for file in files {
            let roots = yaml::parse(&read(file, NotUtf8::Refuse, allowance)?);
            for root in roots.map_err(|mistake| unusable(file, &mistake))? {
                allowance.spend(root.bytes(), "this file").map_err(|why| unusable(file, &why))?;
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

    fn warning(&self, remark: &Mistake) -> String {
        format!("{}, {remark}", self.file.display())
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
    /// The services of the files that the document includes.
    included: &'a BTreeMap<String, Service>,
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
            let included = &BTreeMap::new();
            let scope = Scope { document: &document, dir, variables, included, depth };
            definitions.apply(scope).map_err(|fault| document.failure(fault))?;
        }
        for (name, service) in &mut definitions.services {
            inherit_variables(service, variables).map_err(|why| too_large(name, why))?;
        }
        Ok(definitions)
    }

    fn apply(&mut self, scope: Scope<'_>) -> Result<(), Fault> {
        let root = &scope.document.root;
        let mut included = Definitions::default();
        if let Some(includes) = field(root, "include") {
            // In Docker's compose, an earlier one overrides the later ones.
            for include in includes.items("include")?.iter().rev() {
                included.merge(Definitions::of_include(include, scope)?);
            }
        }
        let services = std::mem::take(&mut included.services);
        self.merge(included);
        let mut remarks = Vec::new();
        for Entry { key, line, value } in root.entries("a compose file")? {
            keys::check_below(key, value, &mut remarks);
            match key.as_str() {
                "services" => self.add_services(value, Scope { included: &services, ..scope })?,
                "configs" => add_contents(&mut self.configs, value.entries(key)?, scope)?,
                "secrets" => add_contents(&mut self.secrets, value.entries(key)?, scope)?,
                "volumes" => self.add_volumes(value.entries(key)?, scope.document),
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
        // As in Docker's compose, a tag on a whole service does not reach an included file.
        for (name, service) in services {
            if scope.document.service(&name).is_none_or(is_reset) {
                self.services.entry(name).or_default().merge(service);
            }
        }
        self.warnings.extend(remarks.iter().map(|remark| scope.document.warning(remark)));
        Ok(())
    }

    /// Where both have a value, that of `over` counts.
    fn merge(&mut self, over: Definitions) {
        for (name, service) in over.services {
            self.services.entry(name).or_default().merge(service);
        }
        self.configs.extend(over.configs);
        self.secrets.extend(over.secrets);
        self.volumes.extend(over.volumes);
        self.volume_warnings.extend(over.volume_warnings);
        self.networks.extend(over.networks);
        self.warnings.extend(over.warnings);
    }

    fn add_volumes(&mut self, volumes: &[Entry], document: &Document) {
        for Entry { key, value, .. } in volumes {
            let is_external = field(value, "external")
                .is_some_and(|external| !matches!(flag(external), Ok(false)));
            let lifetime = if is_external { Lifetime::External } else { Lifetime::Named };
            self.volumes.insert(key.clone(), lifetime);
            if let Some(options) = field(value, "driver_opts") {
                let remark = options.mistake("kraft leaves out the key 'driver_opts'");
                self.volume_warnings.insert(key.clone(), document.warning(&remark));
            }
        }
    }

    fn add_services(&mut self, services: &Node, scope: Scope<'_>) -> Result<(), Fault> {
        for Entry { key, value, .. } in services.entries("services")? {
            if is_reset(value) {
                self.services.remove(key);
            } else {
                let service = kept(self.services.entry(key.clone()).or_default(), value);
                apply_service(service, key, value, scope)?;
            }
        }
        Ok(())
    }

    /// An included file is a project of its own, with its directory and its `.env`.
    fn of_include(include: &Node, scope: Scope<'_>) -> Result<Definitions, Fault> {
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
        let documents = Document::read_all(&found.files, &scope.variables.allowance)?;
        Ok(Definitions::load(documents, &found, scope.next_depth(include)?)?)
    }
}

/// Applies what a document says of a service: first the one that it extends, then the included
/// files, then its keys.
fn apply_service(
    service: &mut Service,
    name: &str,
    node: &Node,
    scope: Scope<'_>,
) -> Result<(), Fault> {
    if let Some(extends) = field(node, "extends") {
        extend(service, extends, Scope { depth: scope.next_depth(extends)?, ..scope })?;
    }
    if let Some(included) = scope.included.get(name) {
        add_included(service, included, node, scope)?;
    }
    let mut remarks = Vec::new();
    for entry in node.entries("a service")? {
        service.apply(entry, scope.dir, &scope.variables.allowance, &mut remarks)?;
        keys::check_in_service(entry, &mut remarks);
    }
    service.warnings.extend(remarks.iter().map(|remark| scope.document.warning(remark)));
    Ok(())
}

/// `reference` is the place in the document that needs a copy of the included service.
fn add_included(
    service: &mut Service,
    included: &Service,
    reference: &Node,
    scope: Scope<'_>,
) -> Result<(), Mistake> {
    let spent = scope.variables.allowance.spend(included.bytes, "this service");
    spent.map_err(|why| reference.mistake(why))?;
    service.merge(included.clone());
    Ok(())
}

fn extend(service: &mut Service, extends: &Node, scope: Scope<'_>) -> Result<(), Fault> {
    let name = text_or_field(extends, "service")?;
    let missing = || extends.mistake(format!("there is no service '{name}' to extend"));
    let file = text_of(extends, "file")?;
    if file.is_empty() {
        return match (scope.document.service(&name), scope.included.get(&name)) {
            (Some(base), _) => apply_service(service, &name, base, scope),
            (None, Some(included)) => Ok(add_included(service, included, extends, scope)?),
            (None, None) => Err(missing().into()),
        };
    }
    let mut documents =
        Document::read_all(&[resolve(scope.dir, file)], &scope.variables.allowance)?;
    let mut document = documents.pop().ok_or_else(missing)?;
    document.fill(scope.variables)?;
    let dir = document.file.parent().unwrap_or(scope.dir);
    let base = document.service(&name).ok_or_else(missing)?;
    // Docker's compose does not follow the `include` of such a file.
    let scope = Scope { document: &document, dir, included: &BTreeMap::new(), ..scope };
    Ok(apply_service(service, &name, base, scope).map_err(|fault| document.failure(fault))?)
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
        } else {
            let variable = scope.variables.copy_of(&text_of(value, "environment")?);
            let Some(text) = variable.map_err(|why| value.mistake(why))? else { continue };
            FileContent::Text(text)
        };
        contents.insert(key.clone(), content);
    }
    Ok(())
}
