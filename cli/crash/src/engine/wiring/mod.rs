//! The wiring tells an unchanged application where its brokers, its port and its services are:
//! `--env`, `--via`, `--stub` and `--template`. It is checked once, before the first scenario.
//!
//! The application gets the addresses of proxies. The shell commands get the same variables with
//! the real addresses, so that no fault hits them.

mod address;
mod template;
mod variables;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::Write;
use std::net::{SocketAddr, TcpStream, ToSocketAddrs};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use kraft_local::cluster::REGISTRY_VARIABLES;
use kraft_local::target::BOOTSTRAP_VARIABLES;
use kraft_output::{Context, Failure};

use crate::plan::Plan;
pub(super) use address::Address;
use address::{check_host, loopback_for};
use template::Template;
pub(super) use variables::Variables;

const CONNECT_LIMIT: Duration = Duration::from_secs(5);

pub(super) struct Wiring {
    env: Vec<(String, String)>,
    templates: Vec<Template>,
    pub services: Vec<Service>,
}

/// A server that the application calls through a proxy.
pub(super) struct Service {
    /// The variable that has its address.
    pub name: String,
    /// A stub has no real address.
    pub real_address: Option<SocketAddr>,
    /// If the variable has only a port, as `DB_PORT` does, this one may have the host: `DB_HOST`.
    host_variable: Option<String>,
}

/// What differs between the processes of a test.
pub(super) struct Setting<'a> {
    /// The directory of the scenario's cluster.
    pub dir: &'a Path,
    pub brokers: &'a [String],
    /// The variables for the cluster's registry, and for HTTP proxies in the environment.
    pub others: &'a [(&'static str, String)],
    pub copy_number: usize,
    pub port: u16,
    /// By variable, the ports that replace the addresses of services.
    pub redirections: &'a BTreeMap<String, u16>,
}

impl Wiring {
    pub(super) fn read(plan: &Plan<'_>) -> Result<Wiring, Failure> {
        let templates = plan.templates.iter().map(|argument| Template::read(argument));
        let mut wiring = Wiring {
            env: plan.env.to_vec(),
            templates: templates.collect::<Result<_, _>>()?,
            services: Vec::new(),
        };
        let given = wiring.example(0)?;
        for name in &plan.criteria.via {
            wiring.add(Service::behind_proxy(name, &given)?)?;
        }
        for name in &plan.criteria.output.stubs {
            wiring.add(Service::stub(name, &given)?)?;
        }
        let variables = wiring.example(0)?;
        let mut paths = BTreeSet::new();
        for template in &wiring.templates {
            template.expanded(&variables)?;
            if let Some(path) = paths.replace(template.path(Path::new(""))) {
                return Err(Failure::usage(format!(
                    "two templates have the name '{}'",
                    path.display()
                )));
            }
        }
        Ok(wiring)
    }

    fn add(&mut self, service: Service) -> Result<(), Failure> {
        if self.services.iter().any(|known| known.name == service.name) {
            return Err(Failure::usage(format!("--via and --stub name {} twice", service.name)));
        }
        self.services.push(service);
        Ok(())
    }

    /// Returns the variables of a made-up scenario with this `KRAFT_PORT`, to check texts with them.
    pub(super) fn example(&self, port: u16) -> Result<Variables, Failure> {
        let mut redirections = BTreeMap::new();
        redirections.extend(self.services.iter().map(|service| (service.name.clone(), 1)));
        self.variables(&Setting {
            dir: Path::new("/scenario"),
            brokers: &["127.0.0.1:0".to_owned()],
            others: &REGISTRY_VARIABLES.map(|name| (name, "http://127.0.0.1:0".to_owned())),
            copy_number: 1,
            port,
            redirections: &redirections,
        })
    }

    /// Returns the files that the templates make outside the directories of the scenarios.
    pub(super) fn fixed_files(&self) -> Vec<PathBuf> {
        self.templates.iter().filter_map(|template| template.target.clone()).collect()
    }

    pub(super) fn variables(&self, setting: &Setting<'_>) -> Result<Variables, Failure> {
        let mut variables = setting.own_variables();
        if let Some(first) = self.templates.first() {
            variables.set("KRAFT_TEMPLATE", first.path(&setting.template_dir()).display());
            variables.set("KRAFT_TEMPLATE_DIR", setting.template_dir().display());
        }
        // A later `--env` may be made of a service's variable, which must have its proxy by then.
        self.redirect(&mut variables, setting);
        for (name, value) in &self.env {
            let expanded = variables.expand(value);
            let failure = |why| Failure::usage(format!("cannot use --env {name}")).because(why);
            variables.set(name, expanded.map_err(failure)?);
            self.redirect(&mut variables, setting);
        }
        Ok(variables)
    }

    fn redirect(&self, variables: &mut Variables, setting: &Setting<'_>) {
        for Service { name, host_variable, .. } in &self.services {
            let value = variables.inherited(name).unwrap_or_default();
            let Some(&port) = setting.redirections.get(name) else {
                variables.set(name, value);
                continue;
            };
            match Address::find(&value) {
                Ok(address) => variables.set(name, address.redirected(port)),
                Err(_) => variables.set(name, format!("http://127.0.0.1:{port}")),
            }
            if let Some(host_variable) = host_variable {
                let host = variables.inherited(host_variable).unwrap_or_default();
                variables.set(host_variable, loopback_for(&host));
            }
        }
    }

    pub(super) fn write_templates(
        &self,
        setting: &Setting<'_>,
        variables: &Variables,
    ) -> Result<(), Failure> {
        let dir = setting.template_dir();
        for template in &self.templates {
            let (path, text) = (template.path(&dir), template.expanded(variables)?);
            let written = fs::create_dir_all(&dir).and_then(|()| write_privately(&path, &text));
            written.doing(|| format!("cannot write '{}'", path.display()))?;
        }
        Ok(())
    }

    /// Returns a variable that `--via` could name for a server with this port.
    pub(super) fn variable_with_port(&self, port: u16) -> Option<String> {
        let as_text = |text: std::ffi::OsString| text.to_string_lossy().into_owned();
        let inherited = std::env::vars_os().map(|(name, value)| (as_text(name), as_text(value)));
        // The ports of HTTP are in too many variables.
        let fits = |(name, value): &(String, String)| {
            Address::find(value)
                .is_ok_and(|address| address.port == port && ![80, 443].contains(&port))
                && self.services.iter().all(|service| service.name != *name)
        };
        self.env.iter().cloned().chain(inherited).find(fits).map(|(name, _)| name)
    }
}

impl Setting<'_> {
    fn own_variables(&self) -> Variables {
        let mut variables = Variables::default();
        for name in BOOTSTRAP_VARIABLES {
            variables.set(name, self.brokers.join(","));
        }
        for (name, value) in self.others {
            variables.set(name, value);
        }
        let broker = self.brokers.first().map_or("", String::as_str);
        let (host, port) = broker.rsplit_once(':').unwrap_or_default();
        variables.set("KRAFT_BROKER", broker);
        variables.set("KRAFT_BROKER_HOST", host);
        variables.set("KRAFT_BROKER_PORT", port);
        variables.set("KRAFT_DIR", self.dir.display());
        variables.set("KRAFT_SCRATCH", scratch_in(self.dir).display());
        variables.set("KRAFT_COPY", self.copy_number);
        variables.set("KRAFT_PORT", self.port);
        variables
    }

    fn template_dir(&self) -> PathBuf {
        self.dir.join(format!("templates-{}", self.copy_number))
    }
}

/// Only the user may read the file, because an expanded address may have a password.
fn write_privately(path: &Path, text: &str) -> std::io::Result<()> {
    let mut file =
        fs::File::options().write(true).create(true).truncate(true).mode(0o600).open(path)?;
    file.write_all(text.as_bytes())
}

/// Returns the directory of `KRAFT_SCRATCH`.
pub(super) fn scratch_in(cluster_dir: &Path) -> PathBuf {
    cluster_dir.join("scratch")
}

impl Service {
    /// Fails unless the variable has the address of a server that accepts a connection.
    fn behind_proxy(name: &str, given: &Variables) -> Result<Service, Failure> {
        let failure = |why: &str| Failure::new(format!("cannot use --via {name}")).because(why);
        let Some(value) = given.inherited(name) else {
            return Err(failure("there is no such variable")
                .next(format!("export it, or add --env {name}=ADDRESS")));
        };
        let address = Address::find(&value).map_err(|why| failure(why).next(FORMS))?;
        let host_variable = host_variable(name, &address);
        let host = match (address.host(), &host_variable) {
            (Some(host), _) => Some(host.to_owned()),
            (None, Some(variable)) => given.inherited(variable),
            (None, None) => None,
        };
        let (host, port) = (host.unwrap_or("localhost".to_owned()), address.port);
        check_host(&host).map_err(|why| failure(why).next(FORMS))?;
        let real_address = reach(&host, port).map_err(|error| {
            failure(&format!("cannot connect to {host}:{port}: {error}"))
                .next("start that server first. For an HTTP service, --stub stands in for it")
        })?;
        Ok(Service { name: name.to_owned(), real_address: Some(real_address), host_variable })
    }

    /// An address that the variable has already gives the stub's address its form and its path.
    fn stub(name: &str, given: &Variables) -> Result<Service, Failure> {
        let failure = |why: &str| Failure::new(format!("cannot use --stub {name}")).because(why);
        let mut service =
            Service { name: name.to_owned(), real_address: None, host_variable: None };
        if let Some(value) = given.inherited(name).filter(|value| !value.is_empty()) {
            let advice = format!("unset it, or add --env {name}=http://localhost/PATH");
            if value.contains("://") && !value.starts_with("http://") {
                return Err(failure(
                    "its URL does not begin with http://, and a stub has only plain HTTP",
                )
                .next(advice));
            }
            let address = Address::find(&value).map_err(|why| failure(why).next(advice))?;
            service.host_variable = host_variable(name, &address);
        }
        Ok(service)
    }
}

const FORMS: &str = "it must have HOST:PORT, a URL, a JDBC URL or 'host=HOST port=PORT'. If host and port have a variable each, name that of the port";

fn host_variable(name: &str, address: &Address<'_>) -> Option<String> {
    let stem = name.strip_suffix("PORT").filter(|_| address.host().is_none())?;
    Some(format!("{stem}HOST"))
}

/// Returns the first address of a host that accepts a connection.
fn reach(host: &str, port: u16) -> std::io::Result<SocketAddr> {
    let mut reached = Err(std::io::ErrorKind::NotFound.into());
    for address in (host, port).to_socket_addrs()? {
        reached = reached
            .or_else(|_| TcpStream::connect_timeout(&address, CONNECT_LIMIT).map(|_| address));
    }
    reached
}
