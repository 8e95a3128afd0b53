//! Decides which services of a project kraft starts, and in which order.

use kraft_output::{Failure, quoted, warn};
use kraft_platform::stand_in::is_own_address;

use super::file::{Project, Service};
use crate::container::kind::Kind;

pub struct Plan<'a> {
    pub(super) project: &'a Project,
    /// Each comes after those that it depends on.
    pub(super) steps: Vec<Step<'a>>,
    /// The chosen services that kraft cannot stand in for.
    others: Vec<&'a str>,
}

/// One container to start.
pub(super) struct Step<'a> {
    pub service_name: &'a str,
    pub service: &'a Service,
    pub container_name: String,
    pub role: Role,
}

/// What the file shows of a container's purpose, which decides how long `up` waits for it.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Role {
    /// A broker, a ZooKeeper or a registry.
    Server,
    /// A command that is expected to end, such as one that creates topics.
    Job,
    /// A shell that waits for input.
    Prompt,
    Ui,
}

fn role_of(service: &Service) -> Option<Role> {
    let kind = Kind::named(service.image.as_ref().filter(|_| !service.is_built)?)?;
    let words = service.entrypoint.iter().chain(&service.command).flatten();
    let command = Vec::from_iter(words.map(String::as_str)).join(" ");
    let is_shell =
        service.has_input && matches!(command.rsplit('/').next(), Some("sh" | "bash" | "cat"));
    match kind {
        Kind::Ryuk => None,
        Kind::Ui => Some(Role::Ui),
        Kind::Image(_) if command.is_empty() || !service.ports.is_empty() => Some(Role::Server),
        Kind::Image(_) if is_shell => Some(Role::Prompt),
        Kind::Image(_) => Some(Role::Job),
    }
}

pub(super) fn container_name(project: &Project, service_name: &str, replica: u32) -> String {
    let given = project
        .defined
        .services
        .get(service_name)
        .and_then(|service| service.container_name.clone());
    given.unwrap_or(format!("{}-{service_name}-{replica}", project.name))
}

impl<'a> Plan<'a> {
    /// Without `named` services, it has all that the profiles enable.
    pub fn of(
        project: &'a Project,
        named: &'a [String],
        with_dependencies: bool,
    ) -> Result<Plan<'a>, Failure> {
        let services = &project.defined.services;
        let mut chosen = Vec::from_iter(named.iter().map(String::as_str));
        if named.is_empty() {
            chosen.extend(
                services
                    .keys()
                    .filter(|name| project.is_enabled(&services[*name]))
                    .map(String::as_str),
            );
        }
        let mut order = Vec::new();
        for name in &chosen {
            visit(project, name, &mut Vec::new(), &mut order)?;
        }
        order.retain(|name| with_dependencies || chosen.contains(name));
        let mut plan = Plan { project, steps: Vec::new(), others: Vec::new() };
        for service_name in order {
            let service = &services[service_name];
            let Some(role) = role_of(service) else {
                plan.others.push(service_name);
                continue;
            };
            if let Some(why) = obstacle(project, service) {
                return Err(
                    Failure::new(format!("cannot start service '{service_name}'")).because(why)
                );
            }
            for replica in 1..=service.replicas.unwrap_or(1) {
                let container_name = container_name(project, service_name, replica);
                plan.steps.push(Step { service_name, service, container_name, role });
            }
        }
        if plan.steps.iter().all(|step| step.role == Role::Ui) && with_dependencies {
            return Err(plan.without_kafka());
        }
        plan.warn();
        Ok(plan)
    }

    pub(super) fn without_kafka(&self) -> Failure {
        let mut why =
            "none of the chosen services runs a broker of an image that kraft stands in for"
                .to_owned();
        why += &self.list_of_others();
        for (name, service) in &self.project.defined.services {
            if role_of(service) == Some(Role::Server) && !self.project.is_enabled(service) {
                why += &format!("\n  {name}: needs --profile {}", service.profiles.join(" or "));
            }
        }
        Failure::new(format!("kraft finds no Kafka to start in project '{}'", self.project.name))
            .because(why)
            .next("Docker's compose starts other services. For another image of Kafka, name a known one such as apache/kafka in compose.override.yaml, with 'build: !reset'")
    }

    /// Whether an entry of `extra_hosts` leads where it would in Docker.
    fn has_effect(&self, entry: &str) -> bool {
        let (name, address) = entry.split_once([':', '=']).unwrap_or_default();
        let mut endpoints = self.steps.iter().flat_map(|step| step.service.networks.values());
        name == "host.docker.internal"
            || is_own_address(address)
            || endpoints.any(|endpoint| endpoint.ipv4_address.as_deref() == Some(address))
    }

    fn warn(&self) {
        for Step { service_name, service, .. } in
            self.steps.iter().filter(|step| step.role != Role::Ui)
        {
            for warning in &service.warnings {
                // Still true: these keys concern real containers, or open less than in Docker.
                warn(format!("service '{service_name}': {warning}"));
            }
            for host in service.extra_hosts.iter().filter(|host| !self.has_effect(host)) {
                // Still true: a connection to that name fails.
                warn(format!(
                    "service '{service_name}': '{host}' in extra_hosts has no effect, because that is no \
                     address of a stand-in. This machine is host.docker.internal"
                ));
            }
            for other in self.others.iter().filter(|other| service.depends_on.contains_key(**other))
            {
                // Still true: the output lists the services that are left to Docker.
                warn(format!(
                    "service '{service_name}' starts without '{other}', on which it depends"
                ));
            }
        }
    }

    fn list_of_others(&self) -> String {
        let mut list = String::new();
        for name in &self.others {
            let service = &self.project.defined.services[*name];
            let image = service.image.as_deref().unwrap_or("it has no image");
            list += &format!(
                "\n  {name}: {}",
                if service.is_built { "built from a Dockerfile" } else { image }
            );
        }
        list
    }

    /// Lists the services that are not started. `options` are those that have chosen the project, each after a space.
    pub fn left_out(&self, options: &str) -> Option<String> {
        if self.others.is_empty() {
            return None;
        }
        let names = Vec::from_iter(self.others.iter().map(|name| quoted(name))).join(" ");
        let mut text = format!(
            "not started, because they need a container engine:{}\nthis starts only them: docker compose{options} up -d --no-deps {names}",
            self.list_of_others()
        );
        let clients =
            Vec::from_iter(self.others.iter().copied().filter(|name| self.is_client(name)));
        if !clients.is_empty() {
            text += &format!(
                "\nin a container, {} cannot reach this Kafka: see \"Other services\" in docs/compose.md",
                clients.join(", ")
            );
        }
        Some(text)
    }

    /// Whether a service depends on a stand-in, or has its address in a variable.
    fn is_client(&self, name: &str) -> bool {
        let service = &self.project.defined.services[name];
        self.steps.iter().any(|step| {
            let address = format!("{}:", step.service_name);
            service.depends_on.contains_key(step.service_name)
                || service.environment.values().flatten().any(|value| value.contains(&address))
        })
    }
}

/// Appends a service to `order`, after its dependencies. `path` has the services that have led to it.
fn visit<'a>(
    project: &'a Project,
    name: &'a str,
    path: &mut Vec<&'a str>,
    order: &mut Vec<&'a str>,
) -> Result<(), Failure> {
    let services = &project.defined.services;
    let Some(service) = services.get(name) else {
        let user =
            path.last().map(|user| format!(", on which '{user}' depends")).unwrap_or_default();
        return Err(Failure::new(format!("there is no service '{name}'{user}")).next(format!(
            "the services are {}",
            Vec::from_iter(services.keys().cloned()).join(", ")
        )));
    };
    if path.contains(&name) {
        return Err(Failure::new("depends_on leads in a circle")
            .because(format!("{} -> {name}", path.join(" -> "))));
    }
    if !order.contains(&name) {
        path.push(name);
        for (other, dependency) in &service.depends_on {
            if dependency.required
                || services.get(other).is_some_and(|other| project.is_enabled(other))
            {
                visit(project, other, path, order)?;
            }
        }
        path.pop();
        order.push(name);
    }
    Ok(())
}

/// Says what a service needs, and the project lacks.
fn obstacle(project: &Project, service: &Service) -> Option<String> {
    let defined = &project.defined;
    let undefined = |name: &str, key: &str| Some(format!("'{name}' is not defined below '{key}:'"));
    for mount in service.volumes.iter().filter(|mount| mount.kind == "volume") {
        if !mount.source.is_empty() && !defined.volumes.contains_key(&mount.source) {
            return undefined(&mount.source, "volumes");
        }
    }
    for name in service.networks.keys() {
        if name != "default" && !defined.networks.contains(name) {
            return undefined(name, "networks");
        }
    }
    for (used, contents) in
        [(&service.configs, &defined.configs), (&service.secrets, &defined.secrets)]
    {
        if let Some(name) = used.values().find(|name| !contents.contains_key(*name)) {
            return Some(format!(
                "the config or secret '{name}' has no file, no content, and no variable that is set"
            ));
        }
    }
    if service.container_name.is_some() && service.replicas > Some(1) {
        return Some("its replicas cannot have the same container_name".to_owned());
    }
    service.obstacle.clone()
}
