//! The open connections of a node, and which of them is closed when there are too many.
//!
//! Until its first four bytes arrive, a connection may be a peer's or a client's. These
//! unidentified connections are counted separately, and the oldest is closed for a new one. Clients
//! and peers send their first bytes at once, so a flood of silent connections does not lock them
//! out. Afterwards the connection counts as a client's. Connections of peers are no longer counted.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use kraft_base::limits;
use kraft_base::limits::memory::Memory;
use kraft_base::limits::moment::Moment;
use kraft_config::NodeConfig;
use kraft_model::access::Principal;
use kraft_storage::descriptors::Descriptors;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::Registry;
use tokio::task::AbortHandle;

/// One count for all listeners and threads of a node.
#[derive(Clone, Debug)]
pub struct Connections {
    table: Arc<Mutex<Table>>,
    /// The most clients in total and from one address, whatever is configured.
    bounds: (usize, usize),
    most_unidentified: usize,
    /// A client may be closed for a new one after this time without a request.
    silence: Duration,
}

#[derive(Debug, Default)]
struct Table {
    /// The limits in force for clients in total and from one address.
    most: usize,
    most_per_ip: usize,
    next: u64,
    unidentified: BTreeMap<u64, Open>,
    clients: HashMap<u64, Open>,
    addresses: HashMap<IpAddr, Share>,
    users: BTreeMap<Principal, Share>,
    /// Users whose last connection has closed. They keep their shares while their turns are in use: otherwise each new
    /// login would get new turns.
    departed: BTreeSet<Principal>,
    /// Until then no client can be closed for a new one: none at all (`None`), or none of an
    /// address.
    busy_until: HashMap<Option<IpAddr>, Instant>,
}

#[derive(Debug)]
struct Open {
    ip: IpAddr,
    /// After a login.
    user: Option<Principal>,
    /// Ends the connection's task.
    task: Option<AbortHandle>,
    last_request: Arc<Moment>,
}

/// The connections of an address or of a user, and their part of the node's memory.
#[derive(Debug)]
struct Share {
    clients: usize,
    memory: Memory,
}

impl Share {
    fn of(node: &Memory) -> Share {
        Share { clients: 0, memory: node.share() }
    }

    fn join(&mut self) -> Memory {
        self.clients += 1;
        self.memory.clone()
    }

    /// Returns whether this was the last client.
    fn leave(&mut self) -> bool {
        self.clients -= 1;
        self.clients == 0
    }
}

impl Default for Connections {
    fn default() -> Self {
        Connections::new(limits::CONNECTIONS, limits::CONNECTIONS_PER_IP)
    }
}

impl Connections {
    /// The limits from the configuration and the file descriptors.
    pub fn within(descriptors: Descriptors, config: &NodeConfig) -> Connections {
        let most = limits::CONNECTIONS.min(descriptors.clients);
        let connections = Connections::new(most, limits::CONNECTIONS_PER_IP);
        connections.allow(config.max_connections, config.max_connections_per_ip);
        let unidentified = limits::UNIDENTIFIED_CONNECTIONS.min(descriptors.peers / 2);
        Connections { most_unidentified: unidentified.max(1), ..connections }
    }

    /// The maximum number of clients in total, and from one address.
    pub fn new(most: usize, most_per_ip: usize) -> Connections {
        Connections {
            table: Arc::new(Mutex::new(Table { most, most_per_ip, ..Table::default() })),
            bounds: (most, most_per_ip),
            most_unidentified: limits::UNIDENTIFIED_CONNECTIONS,
            silence: limits::CLIENT_SILENCE,
        }
    }

    /// Also sets the limits for unidentified connections and for the silence of clients.
    pub fn with(self, most_unidentified: usize, silence: Duration) -> Connections {
        Connections { most_unidentified, silence, ..self }
    }

    /// Sets `max.connections` and `max.connections.per.ip` for new connections. At least one is
    /// possible, so that the values can be changed again.
    pub fn allow(&self, most: usize, per_ip: usize) {
        let mut table = self.table();
        table.most = most.max(1).min(self.bounds.0);
        table.most_per_ip = per_ip.max(1).min(self.bounds.1).min(table.most);
    }

    /// Closes the connections of all clients. Each task removes its own from the table.
    pub fn close_clients(&self) {
        let clients =
            Vec::from_iter(self.table().clients.values().filter_map(|open| open.task.clone()));
        clients.iter().for_each(AbortHandle::abort);
    }

    /// Adds the present values.
    pub fn register(&self, registry: &mut Registry) {
        let table = self.table();
        registry.register(
            "connections",
            "Connections of clients",
            ConstGauge::new(table.clients.len() as i64),
        );
        registry.register(
            "connections_limit",
            "The most connections of clients",
            ConstGauge::new(table.most as i64),
        );
        registry.register(
            "connections_accepted",
            "Connections that clients and nodes have opened",
            ConstCounter::new(table.next),
        );
    }

    fn table(&self) -> MutexGuard<'_, Table> {
        self.table.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Counts a new connection. If there are too many unidentified ones, the oldest is closed.
    pub(super) fn open(&self, ip: IpAddr) -> ConnectionSlot {
        let mut table = self.table();
        let gone = match table.unidentified.len() >= self.most_unidentified {
            true => table.oldest_unidentified(ip),
            false => None,
        };
        table.next += 1;
        let (id, last_request) = (table.next, Arc::new(Moment::default()));
        table.unidentified.insert(
            id,
            Open { ip, user: None, task: None, last_request: Arc::clone(&last_request) },
        );
        drop(table);
        end(gone);
        ConnectionSlot { connections: self.clone(), id, ip, last_request }
    }

    /// Sets the task to abort when the connection is closed for a new one. The connection may
    /// already have ended.
    pub(super) fn runs(&self, id: u64, task: AbortHandle) {
        let mut table = self.table();
        let Table { unidentified, clients, .. } = &mut *table;
        if let Some(open) = unidentified.get_mut(&id).or_else(|| clients.get_mut(&id)) {
            open.task = Some(task);
        }
    }
}

/// Closes a connection that was removed from the table.
fn end(open: Option<Open>) {
    if let Some(task) = open.and_then(|open| open.task) {
        task.abort();
    }
}

impl Table {
    /// Removes the oldest unidentified connection, preferably one from the new one's address,
    /// because a flood comes from one address.
    fn oldest_unidentified(&mut self, ip: IpAddr) -> Option<Open> {
        let here = self.unidentified.iter().find(|(_, open)| open.ip == ip).map(|(id, _)| *id);
        let longest = here.or_else(|| self.unidentified.keys().next().copied())?;
        self.unidentified.remove(&longest)
    }

    /// Removes the client whose last request is the oldest, if it is older than `silence`: one of
    /// this address or, for `None`, any.
    fn longest_client(&mut self, ip: Option<IpAddr>, silence: Duration) -> Option<Open> {
        let now = Instant::now();
        if self.busy_until.get(&ip).is_some_and(|until| now < *until) {
            return None;
        }
        self.busy_until.remove(&ip);
        let clients = self.clients.iter().filter(|(_, open)| ip.is_none_or(|ip| open.ip == ip));
        let longest =
            clients.map(|(id, open)| (open.last_request.elapsed().unwrap_or_default(), *id)).max();
        let (since, id) = longest?;
        if since < silence {
            self.busy_until.insert(ip, now + (silence - since));
            return None;
        }
        self.forget(id)
    }

    fn forget(&mut self, id: u64) -> Option<Open> {
        let open = self.clients.remove(&id)?;
        if self.addresses.get_mut(&open.ip).is_some_and(Share::leave) {
            self.addresses.remove(&open.ip);
        }
        if let Some(user) = &open.user
            && self.users.get_mut(user).is_some_and(Share::leave)
        {
            self.departed.insert(user.clone());
        }
        self.forget_departed();
        Some(open)
    }

    fn forget_departed(&mut self) {
        self.departed.retain(|user| {
            let Some(share) = self.users.get(user).filter(|it| it.clients == 0) else {
                return false;
            };
            let is_kept = share.memory.turns.are_in_use();
            if !is_kept {
                self.users.remove(user);
            }
            is_kept
        });
    }
}

/// An open connection. Dropping it makes room for another.
#[derive(Debug)]
pub(super) struct ConnectionSlot {
    connections: Connections,
    pub id: u64,
    ip: IpAddr,
    /// When the client last sent a request.
    pub last_request: Arc<Moment>,
}

impl ConnectionSlot {
    /// Counts the connection as a client's, and returns its address's part of the `node`'s memory.
    /// `None` if there are too many clients and none can be closed.
    pub(crate) fn for_client(&self, node: &Memory) -> Option<Memory> {
        let silence = self.connections.silence;
        let mut table = self.connections.table();
        let (most, most_per_ip) = (table.most, table.most_per_ip);
        let open = table.unidentified.remove(&self.id)?;
        open.last_request.set(Instant::now());
        let here = table.addresses.get(&self.ip).map_or(0, |address| address.clients);
        let gone = if here >= most_per_ip || table.clients.len() >= most {
            let ip = (here >= most_per_ip).then_some(self.ip);
            Some(table.longest_client(ip, silence)?)
        } else {
            None
        };
        let memory = table.addresses.entry(self.ip).or_insert_with(|| Share::of(node)).join();
        table.clients.insert(self.id, open);
        drop(table);
        end(gone);
        Some(memory)
    }

    /// Counts the client as this user's, once, and returns the user's part of the `node`'s memory.
    /// `None` if the connection was closed for a new one.
    pub(crate) fn for_user(&self, user: &Principal, node: &Memory) -> Option<Memory> {
        let mut table = self.connections.table();
        table.clients.get_mut(&self.id)?.user = Some(user.clone());
        Some(table.users.entry(user.clone()).or_insert_with(|| Share::of(node)).join())
    }
}

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        let mut table = self.connections.table();
        table.unidentified.remove(&self.id);
        table.forget(self.id);
    }
}

#[cfg(test)]
mod tests {
    use kraft_model::NodeId;

    use super::*;

    impl Connections {
        fn limits(&self) -> (usize, usize) {
            let table = self.table();
            (table.most, table.most_per_ip)
        }
    }

    #[test]
    fn the_configuration_lowers_the_number_of_clients() {
        let home = tempfile::tempdir().expect("a directory for the test");
        let most = |settings: &[(&str, &str)]| {
            let config = NodeConfig::on_loopback(NodeId(1), home.path(), settings);
            let descriptors = Descriptors::of(100_000);
            let open = Connections::within(descriptors, &config.expect("it is legal"));
            let configured = open.limits();
            open.allow(0, 7);
            assert_eq!(open.limits(), (1, 1));
            open.allow(20, 7);
            assert_eq!(open.limits(), (20, 7));
            configured
        };
        assert_eq!(most(&[]), (limits::CONNECTIONS, limits::CONNECTIONS_PER_IP));
        assert_eq!(most(&[("max.connections", "30")]), (30, 30));
        assert_eq!(most(&[("max.connections.per.ip", "5")]), (limits::CONNECTIONS, 5));
    }

    #[test]
    fn a_user_has_one_share_at_all_addresses_until_its_last_connection_ends() {
        let (connections, node) = (Connections::default(), Memory::default());
        let [(first, here), (second, there)] = [1, 2].map(|host| {
            let place = connections.open(IpAddr::from([10, 0, 0, host]));
            place.for_client(&node).expect("there is room");
            let memory = place.for_user(&Principal::user("ann"), &node).expect("it is open");
            (place, memory)
        });
        assert!(Arc::ptr_eq(&here.requests, &there.requests));
        drop(first);
        assert_eq!(connections.table().users.len(), 1);
        drop(second);
        assert!(connections.table().users.is_empty());
    }

    #[tokio::test]
    async fn a_user_gets_no_new_turns_by_a_new_login() {
        let (connections, node) = (Connections::default(), Memory::default());
        let turns_of_a_visit = || {
            let slot = connections.open(IpAddr::from([10, 0, 0, 1]));
            slot.for_client(&node).expect("there is room");
            (slot.for_user(&Principal::user("ann"), &node).expect("it is open").turns, slot)
        };
        let (turns, slot) = turns_of_a_visit();
        let abandoned = turns.requester.place().await;
        drop(slot);
        assert!(Arc::ptr_eq(&turns, &turns_of_a_visit().0));
        drop(abandoned);
        drop(turns_of_a_visit());
        assert!(connections.table().users.is_empty());
    }
}
