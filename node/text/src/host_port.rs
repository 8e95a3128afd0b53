//! `HOST:PORT`, with an IPv6 address in brackets: `[::1]:9092`.

use std::fmt;
use std::net::Ipv6Addr;
use std::str::FromStr;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HostPort {
    /// It has no brackets. It may be empty, which means all interfaces to a listener.
    pub host: String,
    pub port: u16,
}

/// A text that is no address.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NotHostPort(String);

impl HostPort {
    pub fn new(host: &str, port: u16) -> HostPort {
        HostPort { host: host.to_owned(), port }
    }

    /// Reads `HOST[:PORT]`, as a URL has it.
    pub fn with_default_port(text: &str, port: u16) -> Result<HostPort, NotHostPort> {
        HostPort::checked(text, Some(port)).ok_or_else(|| NotHostPort(text.to_owned()))
    }

    /// The host without brackets, and the port if there is one. Neither is checked: this is for code that passes them on.
    pub fn split(text: &str) -> (&str, Option<&str>) {
        if let Some(bracketed) = text.strip_prefix('[') {
            return match bracketed.split_once("]:") {
                Some((host, port)) => (host, Some(port)),
                None => (bracketed.strip_suffix(']').unwrap_or(text), None),
            };
        }
        text.split_once(':').map_or((text, None), |(host, port)| (host, Some(port)))
    }

    fn checked(text: &str, default_port: Option<u16>) -> Option<HostPort> {
        let (host, port) = HostPort::split(text);
        let port = port.map_or(default_port, |port| port.parse().ok())?;
        let is_host = if text.starts_with('[') {
            let without_zone = host.split('%').next()?;
            without_zone.parse::<Ipv6Addr>().is_ok()
        } else {
            !host.contains(['/', '@', '[', ']', ' '])
        };
        is_host.then(|| HostPort::new(host, port))
    }
}

impl FromStr for HostPort {
    type Err = NotHostPort;

    fn from_str(text: &str) -> Result<HostPort, NotHostPort> {
        HostPort::checked(text, None).ok_or_else(|| NotHostPort(text.to_owned()))
    }
}

impl fmt::Display for HostPort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let HostPort { host, port } = self;
        if host.contains(':') { write!(f, "[{host}]:{port}") } else { write!(f, "{host}:{port}") }
    }
}

impl fmt::Display for NotHostPort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let NotHostPort(text) = self;
        write!(f, "'{text}' is not HOST:PORT")?;
        let (_, port) = HostPort::split(text);
        if text.contains(' ') {
            write!(f, "; an address has no spaces, and a list has commas")?;
        } else if port.is_some_and(|port| port.parse::<u64>().is_ok_and(|port| port > 65_535)) {
            write!(f, "; a port is at most 65535")?;
        } else if text.matches(':').count() > 1 {
            write!(f, "; an IPv6 address is written as in [::1]:9092")?;
        }
        Ok(())
    }
}

impl std::error::Error for NotHostPort {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_read_and_printed_alike() {
        for (text, host, port) in [
            ("kafka-1.example:9092", "kafka-1.example", 9092),
            ("10.0.0.7:65535", "10.0.0.7", 65_535),
            ("[::1]:9092", "::1", 9092),
            ("[fe80::1%eth0]:1", "fe80::1%eth0", 1),
            (":0", "", 0),
        ] {
            assert_eq!(text.parse(), Ok(HostPort::new(host, port)));
            assert_eq!(HostPort::new(host, port).to_string(), text);
        }
    }

    #[test]
    fn what_is_no_address_is_refused() {
        for text in
            ["", "h", "h:", "h:65536", "h:1:2", "[::1]", "[::1:9", "[h]:1", "a b:1", "u@h:1"]
        {
            assert_eq!(text.parse::<HostPort>(), Err(NotHostPort(text.to_owned())));
        }
        for (text, cause) in
            [("::1:9092", "[::1]:9092"), ("[::1]:70000", "at most 65535"), ("a:1 b:1", "commas")]
        {
            let why = text.parse::<HostPort>().expect_err(text).to_string();
            assert!(why.ends_with(cause), "{why}");
        }
    }

    #[test]
    fn a_default_stands_only_for_a_port_that_is_missing() {
        let read = |text| HostPort::with_default_port(text, 80).ok();
        assert_eq!(read("h"), Some(HostPort::new("h", 80)));
        assert_eq!(read("[::1]"), Some(HostPort::new("::1", 80)));
        assert_eq!(read("[::1]:81"), Some(HostPort::new("::1", 81)));
        assert_eq!(read("h:http"), None);
    }
}
