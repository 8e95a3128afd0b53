//! Addresses in Kafka's notation: listeners, voters, bootstrap servers.

use std::net::IpAddr;

use kraft_model::NodeId;
use kraft_platform::stand_in::{StandIn, locate};
use kraft_text::HostPort;

use super::Voter;

/// `NAME://host:port`, without its protocol. An empty host means all interfaces.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Listener {
    pub name: String,
    pub host: String,
    pub port: u16,
}

/// The notation of a listener, for error messages.
pub(super) const LISTENER_FORM: &str =
    "NAME://host:port, with an IPv6 address in brackets, e.g. PLAINTEXT://[::1]:9092";
pub(super) const VOTER_FORM: &str =
    "id@host:port or id@host:port:directory-id, e.g. 1@localhost:9093";
pub(super) const ADDRESS_FORM: &str = "host:port, with an IPv6 address in brackets";

pub(super) fn listener(text: &str) -> Option<Listener> {
    let (name, address) = text.split_once("://")?;
    let legal = |b: u8| b.is_ascii_alphanumeric() || matches!(b, b'_' | b'-' | b'.');
    if name.is_empty() || !name.bytes().all(legal) {
        return None;
    }
    let HostPort { host, port } = address.parse().ok()?;
    Some(Listener { name: name.to_ascii_uppercase(), host, port })
}

/// A voter in `controller.quorum.voters`: `id@host:port`, optionally followed by its directory id.
pub fn voter(text: &str) -> Option<Voter> {
    let (id, address) = text.split_once('@')?;
    let id = id.parse().ok().filter(|&id: &i32| id >= 0).map(NodeId)?;
    if let Some(HostPort { host, port }) = with_host(address) {
        return Some(Voter { id, host, port, directory: None });
    }
    let (address, directory) = address.rsplit_once(':')?;
    let HostPort { host, port } = with_host(address)?;
    Some(Voter { id, host, port, directory: Some(directory.parse().ok()?) })
}

/// An address to connect to, which needs a host.
pub(super) fn with_host(text: &str) -> Option<HostPort> {
    text.parse().ok().filter(|address: &HostPort| !address.host.is_empty())
}

/// Whether a listener on `host` can be reached only from this computer. Names other than
/// `localhost` are not resolved, because the result may change after the check.
pub(super) fn is_loopback(host: &str) -> bool {
    host.eq_ignore_ascii_case("localhost")
        || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

/// Whether `host` means all interfaces, to which no client can connect.
pub(super) fn is_wildcard(host: &str) -> bool {
    host.is_empty() || host.parse::<IpAddr>().is_ok_and(|address| address.is_unspecified())
}

/// The name of this computer or container.
pub(super) fn node_name() -> String {
    let of_kernel = || rustix::system::uname().nodename().to_string_lossy().into_owned();
    StandIn::of_this_process().map_or_else(of_kernel, StandIn::host_name)
}

/// The name by which Kafka advertises a listener without a host. Only `/etc/hosts` is asked for the full name.
pub(super) fn canonical_host_name() -> String {
    canonical(&node_name(), &std::fs::read_to_string(locate("/etc/hosts")).unwrap_or_default())
}

fn canonical(name: &str, hosts: &str) -> String {
    let first_name = |line: &str| {
        let names: Vec<_> = line.split('#').next()?.split_whitespace().skip(1).collect();
        names.iter().any(|it| it.eq_ignore_ascii_case(name)).then(|| names[0].to_owned())
    };
    hosts.lines().find_map(first_name).unwrap_or_else(|| name.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_listener_has_a_name_a_host_and_a_port() {
        let expect = |text: &str, host: &str, port| {
            let listener = listener(text).expect(text);
            assert_eq!((listener.host.as_str(), listener.port), (host, port), "{text}");
        };
        expect("PLAINTEXT://localhost:9092", "localhost", 9092);
        expect("PLAINTEXT://[::1]:9092", "::1", 9092);
        expect("INTERNAL_2://:0", "", 0);
        for wrong in ["localhost:9092", "A://::1:9092", "A://h", "A://h:99999", "A b://h:1"] {
            assert_eq!(listener(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn the_canonical_name_is_the_first_in_the_line_of_the_host() {
        let hosts = "127.0.0.1 localhost # pod\n10.0.0.7\tpod.kafka.svc pod\n";
        assert_eq!(canonical("pod", hosts), "pod.kafka.svc");
        assert_eq!(canonical("other", hosts), "other");
    }

    #[test]
    fn a_voter_may_include_its_directory_id() {
        let plain = voter("3@[::1]:9093").expect("a voter");
        assert_eq!((plain.id, plain.host.as_str(), plain.directory), (NodeId(3), "::1", None));
        let pinned = voter("3@h:9093:TWtVM09FVkJOVGN3TlRKRQ").expect("a voter");
        assert!(pinned.directory.is_some() && pinned.port == 9093);
        for wrong in ["3", "-1@h:1", "3@:9093", "3@h:9093:short", "x@h:1"] {
            assert_eq!(voter(wrong), None, "{wrong}");
        }
    }
}
