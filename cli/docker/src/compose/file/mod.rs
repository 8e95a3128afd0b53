//! Reads a compose project. `docker compose config` is the reference for what its files mean.
//!
//! `discovery` finds the files, `variables` fills in `${NAME}`, and `loader` merges them, key by
//! key, into each `service`. `keys` warns of what is left out, and `allowance` limits what the
//! files expand to. The crates for this format know neither variables nor merging, which are most
//! of the work.

mod allowance;
mod discovery;
mod environment;
mod keys;
mod loader;
mod merge;
mod service;
mod values;
mod variables;

use std::path::PathBuf;

use kraft_output::{Failure, warn};
use serde_json::{Value, json};

use self::allowance::{Allowance, MOST_CONTAINERS, MOST_PORTS, too_large};
pub use self::discovery::Sources;
use self::discovery::{Found, unusable};
pub(super) use self::loader::FileContent;
use self::loader::{Definitions, Document};
pub(super) use self::service::{Condition, Dependency, Service};

const NAME_VARIABLE: &str = "COMPOSE_PROJECT_NAME";

pub struct Project {
    pub name: String,
    /// The directory at which its relative paths begin.
    pub dir: PathBuf,
    pub(super) defined: Definitions,
    profiles: Vec<String>,
}

impl Project {
    pub fn load(sources: &Sources) -> Result<Project, Failure> {
        let mut found = sources.find()?;
        let documents = Document::read_all(&found.files, &found.variables.allowance)?;
        let name = match &sources.name {
            Some(name) => checked(name)?,
            None => name_in(&found, &documents)?,
        };
        found.variables.values.insert(NAME_VARIABLE.to_owned(), name.clone());
        let defined = Definitions::load(documents, &found, 0).and_then(|mut defined| {
            for (name, service) in &mut defined.services {
                environment::add_env_files(name, service, &found.variables)?;
            }
            Ok(defined)
        });
        for name in found.variables.unset.take() {
            // Still true: Docker does the same.
            warn(format!("the variable {name} is not set, and counts as empty"));
        }
        let mut defined = defined?;
        for warning in &defined.warnings {
            // Still true: these keys concern real containers, or open less than in Docker.
            warn(warning);
        }
        for (name, replicas) in &sources.replicas {
            let service = defined.services.get_mut(name).ok_or_else(|| {
                Failure::new(format!("there is no service '{name}'"))
                    .next("'kraft compose config --services' lists them")
            })?;
            service.replicas = Some(*replicas);
        }
        check_replicas(&defined, &found.variables.allowance)?;
        for service in defined.services.values_mut() {
            add_implied(service);
            if service.ports.len() > MOST_PORTS {
                let why =
                    format!("its 'ports' are more than the {MOST_PORTS} that kraft publishes");
                service.obstacle = Some(why);
            }
            for mount in &service.volumes {
                service.warnings.extend(defined.volume_warnings.get(&mount.source).cloned());
            }
        }
        let mut profiles = sources.profiles.clone();
        if let Some(list) =
            found.variables.setting("COMPOSE_PROFILES").filter(|_| profiles.is_empty())
        {
            profiles.extend(list.split(',').map(|profile| profile.trim().to_owned()));
        }
        Ok(Project { name, dir: found.dir, defined, profiles })
    }

    /// Finds only the name, so that a project can be ended although its services have a mistake.
    pub fn name_of(sources: &Sources) -> Result<String, Failure> {
        if let Some(name) = &sources.name {
            return checked(name);
        }
        let found = sources.find()?;
        name_in(&found, &Document::read_all(&found.files, &found.variables.allowance)?)
    }

    /// Whether a service starts without being named.
    pub(super) fn is_enabled(&self, service: &Service) -> bool {
        let enables = |profile: &String| profile == "*" || service.profiles.contains(profile);
        service.profiles.is_empty() || self.profiles.iter().any(enables)
    }

    /// The names of the services that start without being named.
    pub fn enabled_services(&self) -> impl Iterator<Item = &str> {
        let services = self.defined.services.iter();
        services.filter(|(_, service)| self.is_enabled(service)).map(|(name, _)| name.as_str())
    }

    /// The enabled services in the form of `docker compose config`, with the keys that kraft uses.
    pub fn to_json(&self) -> Value {
        let mut services = json!({});
        for (name, service) in
            self.defined.services.iter().filter(|(_, service)| self.is_enabled(service))
        {
            for warning in service.warnings.iter().chain(&service.obstacle) {
                // Still true: `config` only shows the file, and `up` refuses an obstacle.
                warn(format!("service '{name}': {warning}"));
            }
            services[name] = json!(service);
            if let Value::Object(keys) = &mut services[name] {
                keys.retain(|key, value| {
                    let is_empty = *value == json!({}) || *value == json!([]);
                    !value.is_null() && (!is_empty || key == "command" || key == "entrypoint")
                });
            }
        }
        json!({ "name": self.name, "services": services })
    }
}

fn check_replicas(defined: &Definitions, allowance: &Allowance) -> Result<(), Failure> {
    let mut containers = 0;
    for (name, service) in &defined.services {
        let replicas = service.replicas.unwrap_or(1).max(1);
        containers += u64::from(replicas);
        if containers > MOST_CONTAINERS {
            let why = format!(
                "with its 'replicas' or 'scale' of {replicas} the project has more than \
                 {MOST_CONTAINERS} containers, which is kraft's limit"
            );
            return Err(too_large(name, why));
        }
        let copies = service.bytes.saturating_mul(replicas as usize - 1);
        allowance.spend(copies, "its 'replicas'").map_err(|why| too_large(name, why))?;
    }
    Ok(())
}

/// Adds the default network, and the dependencies that other keys imply.
fn add_implied(service: &mut Service) {
    if service.networks.is_empty() && service.network_mode.is_none() {
        service.networks.entry("default".to_owned()).or_default();
    }
    let linked = service.links.iter().filter_map(|link| link.split(':').next());
    let owner = service.network_mode.as_ref().and_then(|mode| mode.strip_prefix("service:"));
    for other in linked.chain(owner) {
        service.depends_on.entry(other.to_owned()).or_insert(Dependency::USUAL);
    }
}

fn name_in(found: &Found, documents: &[Document]) -> Result<String, Failure> {
    if let Some(name) = found.variables.setting(NAME_VARIABLE) {
        return checked(name);
    }
    let mut name = found.dir.file_name().unwrap_or_default().display().to_string();
    for Document { file, root } in documents {
        if let Some(mut node) = values::field(root, "name").cloned() {
            found.variables.fill(&mut node).map_err(|mistake| unusable(file, &mistake))?;
            name = node.text().filter(|text| !text.is_empty()).map_or(name, str::to_owned);
        }
    }
    checked(&normalized(&name))
}

fn normalized(name: &str) -> String {
    let mut name = name.to_lowercase();
    name.retain(|letter| letter.is_ascii_alphanumeric() || "_-".contains(letter));
    name.trim_start_matches(['_', '-']).to_owned()
}

fn checked(name: &str) -> Result<String, Failure> {
    if name.is_empty() || normalized(name) != name {
        return Err(Failure::usage(format!("'{name}' is no name for a compose project"))
            .because("a name has small letters, digits, '-' and '_', and begins with a letter or a digit")
            .next("choose one with 'kraft compose -p NAME'"));
    }
    Ok(name.to_owned())
}
