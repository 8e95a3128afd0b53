//! The ports of a cluster.

use std::collections::{BTreeSet, VecDeque};
use std::hash::{BuildHasher, RandomState};
use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::time::{Duration, Instant};

use kraft_model::collect::CollectByInsert;
use kraft_output::Failure;

use super::port_owner::TakenPort;

pub const DEFAULT_BROKER: u16 = 9_092;
/// The distance between the ports of brokers and controllers.
const CONTROLLER_ABOVE: u16 = 10_000;
/// The distance between the ports for this machine and for containers.
const HOST_ABOVE: u16 = 20_000;
/// The distance between the ports for clients with certificates and with passwords.
const LOGIN_ABOVE: u16 = 100;
/// The range for `--port 0`. It is below the ephemeral ranges of Linux and macOS, because an outgoing
/// connection could take a port from there before the node binds it.
const SEARCH: std::ops::Range<u16> = 10_000..32_000;
/// Only so many ports stay claimed, the latest ones: each takes a descriptor, and macOS gives a process 256.
const CLAIMS: usize = 64;
/// A supervisor notices within this time that its directory is gone, and has killed its nodes.
const RELEASE: Duration = Duration::from_millis(300);

/// Claims a cluster's ports for as long as its supervisor runs, and never ends. The command that has chosen them holds the
/// claims at first, so this tries again.
pub async fn keep_ports(ports: impl Iterator<Item = u16>) {
    let mut wanted = Vec::from_iter(ports.take(CLAIMS));
    let (mut claims, mut pause) = (Vec::new(), Duration::from_millis(20));
    while !wanted.is_empty() {
        wanted.retain(|port| {
            UdpSocket::bind((Ipv4Addr::LOCALHOST, *port)).map(|claim| claims.push(claim)).is_err()
        });
        tokio::time::sleep(pause).await;
        pause = pause.saturating_mul(2);
    }
    std::future::pending().await
}

/// Chooses free ports, each once.
///
/// A port looks free until its node has started, and again while a test has killed that node. So this value also binds each
/// number as a UDP port, which does not hinder the node. No other kraft chooses these numbers until it is dropped.
#[derive(Debug, Default)]
pub struct Ports {
    taken: BTreeSet<u16>,
    claims: VecDeque<UdpSocket>,
}

impl Ports {
    /// Never these, also while they are free.
    pub(crate) fn apart_from(taken: impl Iterator<Item = u16>) -> Ports {
        Ports { taken: taken.collect_by_insert(), claims: VecDeque::new() }
    }

    /// From now on, never these either.
    pub(super) fn avoid(&mut self, taken: impl Iterator<Item = u16>) {
        self.taken.extend(taken);
    }

    /// `count` ports, beginning with `first`. If one of them is in use, others are chosen, unless
    /// `insist` is set.
    pub fn take(&mut self, first: u16, count: usize, insist: bool) -> Result<Vec<u16>, Failure> {
        let mut ports = Vec::new();
        for index in 0..count {
            let wanted = u16::try_from(index).ok().and_then(|index| first.checked_add(index));
            let free = wanted.filter(|port| self.claim(*port) || insist && self.is_free(*port));
            let port = match (free, insist) {
                (Some(port), _) => port,
                (None, false) => self.search(wanted.unwrap_or(SEARCH.start))?,
                (None, true) => return Err(in_use(wanted.unwrap_or(first))),
            };
            self.taken.insert(port);
            ports.push(port);
        }
        Ok(ports)
    }

    /// `count` free ports, at a random place.
    pub fn take_any(&mut self, count: usize) -> Result<Vec<u16>, Failure> {
        let span = u64::from(SEARCH.end - SEARCH.start);
        let random = RandomState::new().hash_one(std::process::id()) % span;
        self.take(SEARCH.start + random as u16, count, false)
    }

    /// The next free port above `from`.
    fn search(&mut self, from: u16) -> Result<u16, Failure> {
        let mut above = (from.saturating_add(1)..SEARCH.end).chain(SEARCH);
        above.find(|port| self.claim(*port)).ok_or_else(|| {
            Failure::new(format!("no port from {} to {} is free", SEARCH.start, SEARCH.end))
                .because(why_not_free(SEARCH.start))
        })
    }

    /// The claim comes first, because the test of a port would take it from a node that starts at that moment.
    fn claim(&mut self, port: u16) -> bool {
        match UdpSocket::bind((Ipv4Addr::LOCALHOST, port)) {
            Err(error) if error.kind() == ErrorKind::AddrInUse => false,
            // A sandbox may allow no UDP.
            claim => {
                let is_free = self.is_free(port);
                self.claims.extend(claim.ok().filter(|_| is_free));
                self.claims.drain(..self.claims.len().saturating_sub(CLAIMS));
                is_free
            }
        }
    }

    pub(super) fn is_free(&self, port: u16) -> bool {
        !self.taken.contains(&port) && bind_unshared((Ipv4Addr::LOCALHOST, port).into()).is_ok()
    }
}

/// Listens at an address, unless another program serves it.
///
/// On macOS, 127.0.0.1 can be bound while another program listens on all addresses at that port. The new listener
/// would then take that program's clients.
pub fn bind_unshared(address: SocketAddr) -> io::Result<TcpListener> {
    if !cfg!(target_os = "linux") && address.port() != 0 && is_served(address) {
        return Err(ErrorKind::AddrInUse.into());
    }
    TcpListener::bind(address)
}

fn is_served(address: SocketAddr) -> bool {
    TcpStream::connect_timeout(&address, Duration::from_millis(200)).is_ok()
}

/// The first port for clients in containers, beside brokers from `broker` on.
pub(super) fn host_base(broker: u16) -> u16 {
    broker.checked_add(HOST_ABOVE).unwrap_or(SEARCH.start)
}

/// The first port for clients with passwords, beside brokers from `broker` on.
pub(super) fn login_base(broker: u16) -> u16 {
    broker.checked_add(LOGIN_ABOVE).unwrap_or(SEARCH.start)
}

/// The first controller's port beside brokers from `broker` on.
pub(super) fn controller_base(broker: u16) -> u16 {
    broker.checked_add(CONTROLLER_ABOVE).unwrap_or(SEARCH.start)
}

/// Gives the nodes of a cluster whose directory was deleted a moment ago the time to free this port.
pub(super) fn await_release(port: u16) {
    let deadline = Instant::now() + RELEASE;
    while !Ports::default().is_free(port) && Instant::now() < deadline {
        std::thread::sleep(RELEASE / 20);
    }
}

/// The first of these ports that is not free.
pub(super) fn taken_port(mut ports: impl Iterator<Item = u16>) -> Option<TakenPort> {
    ports.find(|port| !Ports::default().is_free(*port)).map(TakenPort::examine)
}

pub fn why_not_free(port: u16) -> String {
    TakenPort::examine(port).to_string()
}

fn in_use(port: u16) -> Failure {
    let taken = TakenPort::examine(port);
    Failure::new(taken.to_string())
        .next(format!("{}, choose another --port, or omit --port for a free one", taken.remedy()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn occupied() -> (TcpListener, u16) {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("some port is free");
        let port = listener.local_addr().expect("a bound socket has an address").port();
        (listener, port)
    }

    #[test]
    fn a_port_in_use_is_replaced_by_a_free_one() {
        let (_listener, port) = occupied();
        let chosen = Ports::default().take(port, 2, false).expect("others are free");
        assert!(!chosen.contains(&port));
        assert_ne!(chosen[0], chosen[1]);
    }

    #[test]
    fn a_port_that_was_asked_for_is_not_replaced() {
        let (_listener, port) = occupied();
        let failure = Ports::default().take(port, 1, true).expect_err("it is in use");
        let this = format!("port {port} is in use by '");
        assert!(failure.to_string().contains(&this), "{failure}");
        assert!(failure.to_string().contains(&std::process::id().to_string()), "{failure}");
    }

    #[test]
    fn a_listener_on_all_addresses_is_noticed_without_binding() {
        let socket = tokio::net::TcpSocket::new_v4().expect("a socket");
        socket.bind((Ipv4Addr::LOCALHOST, 0).into()).expect("some port is free");
        assert!(!is_served(socket.local_addr().expect("it is bound")));
        let listener = TcpListener::bind((Ipv4Addr::UNSPECIFIED, 0)).expect("some port is free");
        let port = listener.local_addr().expect("it is bound").port();
        assert!(is_served((Ipv4Addr::LOCALHOST, port).into()));
    }

    #[test]
    fn the_ports_of_another_cluster_are_avoided_although_no_node_listens_there() {
        let mut other = Ports::default();
        let theirs = other.take_any(3).expect("many are free");
        let ours = Ports::default().take(theirs[0], 3, false).expect("many are free");
        assert!(ours.iter().all(|port| !theirs.contains(port)), "{ours:?} {theirs:?}");
        let insisted = Ports::default().take(theirs[0], 1, true).expect("nobody listens");
        assert_eq!(insisted, theirs[..1]);
    }

    #[test]
    fn no_port_is_chosen_twice() {
        let mut ports = Ports::default();
        let first = ports.take_any(5).expect("many are free");
        let second = ports.take(first[0], 5, false).expect("many are free");
        assert!(first.iter().all(|port| !second.contains(port)));
    }
}
