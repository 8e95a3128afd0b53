//! The one address of a cluster's schema registry.
//!
//! The supervisor binds the socket, and all brokers accept from it. So a broker that is killed or paused takes no new
//! connection, and none is refused while a broker starts again.

use std::net::{Ipv4Addr, TcpListener};
use std::path::Path;
use std::time::Duration;

use kraft_admin::access::{Access, properties};
use kraft_admin::registry::Registry;
use kraft_output::{Context, Failure};

use super::layout::{Cluster, Node};
use super::port_owner::TakenPort;
use super::ports::Ports;
use super::state::SupervisorState;
use super::{logins, secure};

/// Not 8081, which a registry beside kraft may want.
const DEFAULT_PORT: u16 = 9_081;

/// The names under which applications look for their registry.
pub const REGISTRY_VARIABLES: [&str; 2] =
    ["SCHEMA_REGISTRY_URL", "SPRING_KAFKA_PROPERTIES_SCHEMA_REGISTRY_URL"];

/// The port for the next start: `given`, which must be free, or that of the last start.
pub fn registry_port(
    cluster: &Cluster,
    given: Option<u16>,
    last: Option<u16>,
    wants_any: bool,
) -> Result<u16, Failure> {
    let ports = Ports::apart_from(cluster.nodes.iter().flat_map(Node::ports));
    let wanted = given.or(last).unwrap_or(if wants_any { 0 } else { DEFAULT_PORT });
    match (wanted == 0 || ports.is_free(wanted), given) {
        (true, _) => Ok(wanted),
        (false, None) => Ok(0),
        (false, Some(_)) => {
            let taken = TakenPort::examine(wanted);
            Err(Failure::new("cannot serve the schema registry")
                .because(&taken)
                .next(format!("{}, or choose another --schema-registry-port", taken.remedy())))
        }
    }
}

/// Any free port, if another process has taken `port` meanwhile.
pub(super) fn bind(cluster: &Cluster, port: u16) -> Result<(TcpListener, u16), Failure> {
    let host = cluster.host_interface();
    let socket = TcpListener::bind((host, port)).or_else(|_| TcpListener::bind((host, 0)));
    let bound = socket.and_then(|socket| socket.local_addr().map(|at| (socket, at.port())));
    bound.doing(|| "cannot listen for the schema registry".to_owned())
}

impl Cluster {
    /// `None` unless it runs, with brokers. `host` is this machine's name for the client.
    pub(crate) fn registry_url_for(&self, dir: &Path, host: &str) -> Option<String> {
        let state = SupervisorState::load_supervisor(dir).ok()?;
        let port = state.running().and(self.brokers().next()).and(state.registry)?;
        Some(format!("{}://{host}:{port}", if self.secure { "https" } else { "http" }))
    }

    pub fn registry_url(&self, dir: &Path) -> Option<String> {
        let interface = Some(self.host_interface()).filter(|it| !it.is_unspecified());
        self.registry_url_for(dir, &interface.unwrap_or(Ipv4Addr::LOCALHOST).to_string())
    }

    /// For kraft's own commands. In a secure cluster they have the certificate and the login in `user`, the properties of a
    /// client, or else those of the super user.
    pub fn registry(
        &self,
        dir: &Path,
        user: Option<&[(String, String)]>,
        timeout: Duration,
    ) -> Result<Option<Registry>, Failure> {
        let Some(url) = self.registry_url(dir) else { return Ok(None) };
        let (own, access) = match user {
            _ if !self.secure => (Vec::new(), Some(self.access.clone())),
            Some(own) => (own.to_vec(), Some(Access::of(own, "--command-config")?)),
            None => (properties(&secure::client_properties(dir))?, logins::of_admin(dir)),
        };
        let login = access.as_ref().and_then(Access::login).map(|it| {
            let password = String::from_utf8_lossy(it.password.expose());
            ("basic.auth.user.info".to_owned(), format!("{}:{password}", it.user))
        });
        let of_tls = own
            .iter()
            .filter(|it| it.0.starts_with("ssl."))
            .map(|(key, value)| (format!("schema.registry.{key}"), value.clone()));
        Registry::at(&url, &Vec::from_iter(of_tls.chain(login).chain(own.iter().cloned())), timeout)
            .map(Some)
    }

    /// The registry of a cluster that this command has started. A cluster without brokers has none.
    pub fn own_registry(&self, dir: &Path) -> Result<Option<Registry>, Failure> {
        Ok(self.registry(dir, None, self.client_options().total_timeout)?.map(Registry::optional))
    }

    /// For an application. They replace those that it would inherit, so that a test writes to no shared registry.
    pub fn registry_variables(&self, dir: &Path) -> Vec<(&'static str, String)> {
        let url = self.registry_url(dir);
        url.into_iter().flat_map(|url| REGISTRY_VARIABLES.map(|name| (name, url.clone()))).collect()
    }
}
