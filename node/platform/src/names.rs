//! The addresses of host names. Every look-up must come through here.
//!
//! glibc's `getaddrinfo` loads the modules that the host's `nsswitch.conf` names, such as systemd's `myhostname`. They
//! expect the host's glibc, and crash a program that contains its own. So such a program lets the host's `getent` ask
//! them, which also gives it the same addresses as all other programs there.

use std::io::{Error, ErrorKind, Result};
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::process::{Command, Stdio};

use kraft_text::HostPort;

use super::stand_in::route;

const CONTAINS_GLIBC: bool = cfg!(all(target_env = "gnu", target_feature = "crt-static"));
const SWITCH: &str = "/etc/nsswitch.conf";
/// Since glibc 2.34 these need no module. `dist/build.sh` refuses an older one.
const BUILT_IN: [&str; 2] = ["files", "dns"];
/// The first is for a process without `PATH`.
const GETENT: [&str; 2] = ["/usr/bin/getent", "getent"];

/// The addresses of a host, in the order in which they should be tried. It blocks as long as a name server takes.
pub fn resolve(host: &str, port: u16) -> Result<Vec<SocketAddr>> {
    if let Ok(address) = host.parse::<IpAddr>() {
        return Ok(vec![SocketAddr::new(address, port)]);
    }
    // If the file cannot be read, glibc uses what is built in.
    let switch = CONTAINS_GLIBC.then(|| std::fs::read(SWITCH).ok()).flatten();
    if switch.is_some_and(|switch| names_modules(&String::from_utf8_lossy(&switch))) {
        return ask_getent(&GETENT, host, port);
    }
    Ok((host, port).to_socket_addrs()?.collect())
}

/// The same for `HOST:PORT`, on another thread.
pub async fn look_up(address: &str) -> Result<Vec<SocketAddr>> {
    let HostPort { host, port } =
        address.parse().map_err(|why| Error::new(ErrorKind::InvalidInput, why))?;
    if let Some(found) = route(&host, port).or_else(|| address.parse().ok().map(Ok)) {
        return Ok(vec![found?]);
    }
    tokio::task::spawn_blocking(move || resolve(&host, port)).await?
}

/// Whether a line like `hosts: files mdns4 [NOTFOUND=return] dns` has a service that is not built in.
fn names_modules(switch: &str) -> bool {
    let lines = switch.lines().filter_map(|line| line.trim_start().strip_prefix("hosts"));
    let outside_brackets = lines.flat_map(|line| line.split(['[', ']']).step_by(2));
    let mut services = outside_brackets.flat_map(|part| part.split([' ', '\t', ':']));
    services.any(|service| !service.is_empty() && !BUILT_IN.contains(&service))
}

/// Runs the first of these programs that exists.
fn ask_getent(programs: &[&str], host: &str, port: u16) -> Result<Vec<SocketAddr>> {
    let run = |program: &&str| {
        Command::new(program).args(["ahosts", "--", host]).stdin(Stdio::null()).output()
    };
    let is_missing = |error: &Error| error.kind() == ErrorKind::NotFound;
    let output = programs.iter().map(run).find(|output| !output.as_ref().is_err_and(is_missing));
    let output = output.unwrap_or_else(|| Err(ErrorKind::NotFound.into())).map_err(|error| {
        Error::other(format!(
            "cannot run getent, which this static program needs for the modules in {SWITCH}: \
             {error}; install it, or use an IP address"
        ))
    })?;
    match addresses(&String::from_utf8_lossy(&output.stdout), port) {
        none if none.is_empty() => Err(Error::other(format!(
            "failed to lookup address information: 'getent ahosts {host}' finds no address"
        ))),
        found => Ok(found),
    }
}

/// From lines like `fe80::1%2 STREAM name`. Each address has one for each kind of socket.
fn addresses(lines: &str, port: u16) -> Vec<SocketAddr> {
    let address = |line: &str| match line.split_whitespace().collect::<Vec<_>>()[..] {
        [ip, "STREAM", ..] => HostPort::new(ip, port).to_string().parse().ok(),
        _ => None,
    };
    lines.lines().filter_map(address).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_files_and_dns_need_no_module() {
        let others = "passwd: files systemd\n# hosts: files mdns\n";
        for hosts in ["", "hosts: files dns", "hosts:\tdns [!UNAVAIL=return NOTFOUND=return]files"]
        {
            assert!(!names_modules(&format!("{others}{hosts}\n")), "{hosts}");
        }
        for hosts in [
            "hosts: files myhostname",
            "  hosts:files mdns4_minimal [NOTFOUND=return] dns",
            "hosts : dns [NOTFOUND=continue]resolve",
        ] {
            assert!(names_modules(&format!("{others}{hosts}\n")), "{hosts}");
        }
    }

    #[test]
    fn each_address_of_getent_comes_once_and_in_its_order() {
        let lines = "fe80::1%2       STREAM box\nfe80::1%2       DGRAM  \n\
                     10.0.0.1        STREAM \n10.0.0.1        RAW    \n";
        let found: Vec<_> = addresses(lines, 9092).iter().map(SocketAddr::to_string).collect();
        assert_eq!(found, ["[fe80::1%2]:9092", "10.0.0.1:9092"]);
    }

    #[test]
    fn getent_finds_this_computer_and_takes_no_name_for_an_option() {
        let found = ask_getent(&["/no/getent", "getent"], "localhost", 1).expect("an address");
        assert!(found.iter().all(|it| it.ip().is_loopback() && it.port() == 1), "{found:?}");
        let unknown = ask_getent(&GETENT, "--help", 1).expect_err("no host has this name");
        assert!(unknown.to_string().contains("finds no address"), "{unknown}");
    }

    #[test]
    fn without_getent_the_error_says_what_to_do() {
        let error = ask_getent(&["/no/getent"], "localhost", 1).expect_err("nothing can ask");
        assert!(error.to_string().contains("install it, or use an IP address"), "{error}");
    }
}
