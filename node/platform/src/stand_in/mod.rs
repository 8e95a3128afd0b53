//! What a process sees in a container of `kraft run --docker-api`, which is only a directory.
//!
//! Such a process binds `0.0.0.0:9092`, dials `kafka:9092` and reads `/etc/kafka/secrets` as in a real container, so no
//! configuration has to be rewritten.
//!
//! ```text
//! published/PORT         a port of this machine that leads to some container
//! ID/root/               the container's files
//! ID/hostname
//! ID/host-network        if it exists, addresses are those of this machine
//! ID/hosts/NAME -> ID    the containers in its networks
//! ID/bound/PORT -> PORT  for each of its ports the one on this machine's loopback
//! ```

mod files;

use std::fs;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

pub use self::files::{
    VOLUME_DATA, VOLUME_LABELS, canonicalize, is_in_reach, locate, locate_for_writing,
    read_only_volume,
};

/// A process gets the variables of its container under names that begin so. The system's loader and
/// libraries would obey the real names, such as `LD_PRELOAD`.
pub const VARIABLE_PREFIX: &str = "STAND_IN_";
/// The names that Docker and Testcontainers give to the machine.
const MACHINE: [&str; 2] = ["host.docker.internal", "host.testcontainers.internal"];

/// The directory of a container.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StandIn(pub PathBuf);

impl StandIn {
    /// It names the directory to the container's processes.
    pub const VARIABLE: &str = "KRAFT_CONTAINER_DIR";

    pub fn of_this_process() -> Option<&'static StandIn> {
        static OWN: LazyLock<Option<StandIn>> =
            LazyLock::new(|| std::env::var_os(StandIn::VARIABLE).map(|dir| StandIn(dir.into())));
        OWN.as_ref()
    }

    pub fn create(&self, host_name: &str, has_host_network: bool) -> io::Result<()> {
        for dir in [self.file("/tmp"), self.0.join("hosts"), self.0.join("bound"), self.published()]
        {
            fs::create_dir_all(dir)?;
        }
        if has_host_network {
            fs::write(self.0.join("host-network"), "")?;
        }
        fs::write(self.0.join("hostname"), host_name)
    }

    /// Its directory on this machine. Its processes see only a folder below that, so kraft can keep
    /// its own notes here.
    pub fn dir(&self) -> &Path {
        &self.0
    }

    pub fn host_name(&self) -> String {
        fs::read_to_string(self.0.join("hostname")).unwrap_or_default()
    }

    /// The directory with a file for each published port.
    pub fn published(&self) -> PathBuf {
        self.0.with_file_name("published")
    }

    /// Lets this container know another one by `name`, or with `None` no longer.
    pub fn set_host(&self, name: &str, other: Option<&StandIn>) -> io::Result<()> {
        match other {
            Some(other) => relink(&self.host_link(name), &other.0),
            None => fs::remove_file(self.host_link(name)),
        }
    }

    pub fn host(&self, name: &str) -> Option<StandIn> {
        match is_own_address(name) {
            true => Some(self.clone()),
            false => fs::read_link(self.host_link(name)).ok().map(StandIn),
        }
    }

    /// Whether any container of the same engine has this name, in any network.
    pub fn is_name_in_project(&self, name: &str) -> bool {
        let containers = self.0.parent().into_iter().flat_map(fs::read_dir).flatten().flatten();
        containers.map(|entry| StandIn(entry.path())).any(|other| other.host(name).is_some())
    }

    fn host_link(&self, name: &str) -> PathBuf {
        self.0.join("hosts").join(name.to_ascii_lowercase().replace('/', "_"))
    }

    /// The ports that its processes have bound since it started.
    pub fn ports(&self) -> Vec<u16> {
        let links = fs::read_dir(self.0.join("bound")).into_iter().flatten().flatten();
        links.filter_map(|link| link.file_name().to_str()?.parse().ok()).collect()
    }

    /// For processes that have ended: other programs may get their ports.
    pub fn forget_ports(&self) {
        self.ports().into_iter().for_each(|port| drop(fs::remove_file(self.port_link(port))));
    }

    fn port_link(&self, port: u16) -> PathBuf {
        self.0.join("bound").join(port.to_string())
    }

    /// Where a port of the container is on this machine.
    pub fn address(&self, port: u16) -> io::Result<SocketAddr> {
        let outer = fs::read_link(self.port_link(port)).ok();
        let outer = outer.and_then(|it| it.to_str()?.parse().ok());
        outer.map(loopback).ok_or_else(|| ErrorKind::ConnectionRefused.into())
    }

    pub fn bind(&self, port: u16) -> io::Result<TcpListener> {
        let socket = TcpListener::bind(loopback(if self.has_host_network() { port } else { 0 }))?;
        let outer = socket.local_addr()?.port();
        let link = self.port_link(if port == 0 { outer } else { port });
        relink(&link, outer.to_string().as_ref()).map(|()| socket)
    }

    /// Where to dial. `None` for a host that is neither a container nor this machine.
    pub fn route(&self, host: &str, port: u16) -> Option<io::Result<SocketAddr>> {
        let is_shared =
            || self.has_host_network() || self.published().join(port.to_string()).exists();
        match self.host(host).map(|container| container.address(port)) {
            // Other ports of this machine stay out of reach: at localhost:9092 may be a cluster that its user needs.
            Some(Err(_)) if is_own_address(host) && is_shared() => Some(Ok(loopback(port))),
            Some(address) => Some(address),
            None if MACHINE.contains(&host) => Some(Ok(loopback(port))),
            None if host.contains(['.', ':']) => None,
            None => {
                let why =
                    format!("no container that kraft stands in for is '{host}' in this network");
                Some(Err(io::Error::new(ErrorKind::NotFound, why)))
            }
        }
    }

    fn has_host_network(&self) -> bool {
        self.0.join("host-network").exists()
    }
}

/// A variable whose name a person has chosen: that of the container, if this process is in one.
pub fn variable(name: &str) -> Option<String> {
    match StandIn::of_this_process() {
        Some(_) => std::env::var(format!("{VARIABLE_PREFIX}{name}")).ok(),
        None => std::env::var(name).ok(),
    }
}

/// [`StandIn::route`], if this process is in a container.
pub fn route(host: &str, port: u16) -> Option<io::Result<SocketAddr>> {
    StandIn::of_this_process()?.route(host.trim_matches(['[', ']']), port)
}

/// Whether each container means itself by this host.
pub fn is_own_address(host: &str) -> bool {
    host.is_empty()
        || host.eq_ignore_ascii_case("localhost")
        || host.parse::<IpAddr>().is_ok_and(|it| it.is_loopback() || it.is_unspecified())
}

fn loopback(port: u16) -> SocketAddr {
    (Ipv4Addr::LOCALHOST, port).into()
}

/// A reader sees the old target or the new one.
fn relink(link: &Path, target: &Path) -> io::Result<()> {
    let new = link.with_extension(format!("{}-new", std::process::id()));
    symlink(target, &new).and_then(|()| fs::rename(new, link))
}
