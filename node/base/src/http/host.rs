//! The name under which a client has reached a server.
//!
//! Any web site can let its own name lead to the machine of its visitor (DNS rebinding). Its scripts may then read and
//! change all that a server there offers. Only the header `Host` tells their requests from others.

use std::net::{Ipv4Addr, Ipv6Addr};

use hyper::header::HeaderValue;

/// Nobody can register a name with these endings. Docker calls the machine `host.docker.internal`.
const PRIVATE_ENDINGS: [&str; 8] = [
    ".localhost",
    ".localhost.",
    ".localdomain",
    ".internal",
    ".local",
    ".test",
    ".svc",
    ".home.arpa",
];

/// The value of the header `Host` in lower case, and without its port: a person may forward any.
pub struct HostName(String);

impl HostName {
    pub fn of(header: &HeaderValue) -> HostName {
        let host = String::from_utf8_lossy(header.as_bytes()).to_ascii_lowercase();
        let is_port = |port: &str| port.bytes().all(|digit| digit.is_ascii_digit());
        match host.rsplit_once(':') {
            Some((name, port)) if is_port(port) => HostName(name.to_owned()),
            _ => HostName(host),
        }
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }

    pub fn is_loopback(&self) -> bool {
        ["127.0.0.1", "localhost", "[::1]"].contains(&self.as_str())
    }

    /// Whether no site of the Internet can have it: an address, a name without a dot, or one with a private ending.
    pub fn is_private(&self) -> bool {
        let name = self.as_str();
        name.parse::<Ipv4Addr>().is_ok()
            || name.trim_matches(['[', ']']).parse::<Ipv6Addr>().is_ok()
            || !name.contains('.')
            || name == "localhost."
            || PRIVATE_ENDINGS.iter().any(|ending| name.ends_with(ending))
    }
}
