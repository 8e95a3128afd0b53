//! The address at which containers reach this machine, for `kraft up --host`.

use std::fs;
use std::net::{IpAddr, Ipv4Addr, UdpSocket};

use super::layout::Cluster;

/// Only containers know the machine by these names.
const NAMES: [&str; 2] = ["host.docker.internal", "host.containers.internal"];
const BRIDGES: [&str; 2] = ["docker0", "podman0"];

impl Cluster {
    /// Where the ports of `--host` listen. Without a bridge, as with Docker Desktop, containers come through the loopback.
    pub(super) fn host_interface(&self) -> Ipv4Addr {
        match self.host.as_deref() {
            Some(name) if self.secure || !NAMES.contains(&name) => Ipv4Addr::UNSPECIFIED,
            Some(_) => bridge_address().unwrap_or(Ipv4Addr::LOCALHOST),
            None => Ipv4Addr::LOCALHOST,
        }
    }
}

/// A socket that is connected to the bridge's network gets the bridge's own address. It sends nothing.
fn bridge_address() -> Option<Ipv4Addr> {
    let network = bridge_network(&fs::read_to_string("/proc/net/route").ok()?)?;
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).ok()?;
    socket.connect((Ipv4Addr::from_bits(network.to_bits() + 2), 1)).ok()?;
    match socket.local_addr().ok()?.ip() {
        IpAddr::V4(address) => Some(address),
        IpAddr::V6(_) => None,
    }
}

/// A route begins with its interface and its network, which is a word in the machine's own byte order.
fn bridge_network(routes: &str) -> Option<Ipv4Addr> {
    BRIDGES.iter().find_map(|bridge| {
        let mut own =
            routes.lines().filter_map(|route| route.strip_prefix(bridge)?.strip_prefix('\t'));
        let network = own.find_map(|route| {
            u32::from_str_radix(route.get(..8)?, 16).ok().filter(|it| *it != 0)
        })?;
        Some(Ipv4Addr::from(network.to_ne_bytes()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_network_of_dockers_bridge_is_found_among_the_routes() {
        let network = u32::from_ne_bytes([172, 17, 0, 0]);
        let routes = format!(
            "Iface\tDestination\neth0\t00000000\t0101A8C0\ndocker0\t{network:08X}\t00000000\n"
        );
        assert_eq!(bridge_network(&routes), Some(Ipv4Addr::new(172, 17, 0, 0)));
        assert_eq!(bridge_network("eth0\t0001A8C0\n"), None);
    }
}
