//! A network with latency, cuts, and computers that fall silent.

mod pipe;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::future::poll_fn;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use fastrand::Rng;
use kraft_platform::{Boxed, Connection, Host, Incoming};
use tokio::time::sleep;

use crate::clock;
use pipe::{End, Pipes};

/// All connections between the simulated computers.
#[derive(Clone)]
pub(crate) struct Network(Arc<Mutex<State>>);

struct State {
    random: Rng,
    listeners: BTreeMap<SocketAddr, Weak<Backlog>>,
    next_port: u16,
    /// Nothing arrives from the first address at the second one.
    cuts: BTreeSet<(IpAddr, IpAddr)>,
    /// A firewall drops new connections from the first address to the second one. Old ones stay.
    blocked: BTreeSet<(IpAddr, IpAddr)>,
    /// Computers without power: nothing from them arrives, not even the end of a connection.
    silent: BTreeSet<IpAddr>,
    /// Computers with slow disks.
    slow: BTreeSet<IpAddr>,
    /// Disks that complete nothing before this time.
    stalled: BTreeMap<IpAddr, Duration>,
    /// By how much later everything arrives at a computer.
    arrival_delays: BTreeMap<IpAddr, Duration>,
    /// How much longer each job of a computer's disk takes.
    job_delays: BTreeMap<IpAddr, Duration>,
    /// The open ends of connections, and the computers that have them.
    ends: BTreeMap<u64, (IpAddr, Pipes)>,
    next_end: u64,
    /// The connections that a computer had before it lost its power. They are reset when it is back.
    orphans: Vec<(IpAddr, Pipes)>,
    /// Tasks that wait for a change of the network.
    waiting: Vec<Waker>,
    /// When something arrives at each computer, or a job there ends.
    due: BTreeMap<IpAddr, BTreeSet<Duration>>,
}

impl State {
    fn opened(&self, from: IpAddr, to: IpAddr) -> Vec<Pipes> {
        let is_it = |(owner, pipes): &&(IpAddr, Pipes)| {
            *owner == from && pipes.has_connected && pipes.lead_to(to) && !pipes.is_broken()
        };
        self.ends.values().filter(is_it).map(|(_, pipes)| pipes.clone()).collect()
    }
}

impl Network {
    pub(crate) fn new(random: Rng) -> Network {
        Network(Arc::new(Mutex::new(State {
            random,
            listeners: BTreeMap::new(),
            next_port: 40_000,
            cuts: BTreeSet::new(),
            blocked: BTreeSet::new(),
            silent: BTreeSet::new(),
            slow: BTreeSet::new(),
            stalled: BTreeMap::new(),
            arrival_delays: BTreeMap::new(),
            job_delays: BTreeMap::new(),
            ends: BTreeMap::new(),
            next_end: 0,
            orphans: Vec::new(),
            waiting: Vec::new(),
            due: BTreeMap::new(),
        })))
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }

    /// The computer at this address, as its processes see it.
    pub(crate) fn computer(&self, address: IpAddr) -> Computer {
        Computer { network: self.clone(), address }
    }

    /// Cuts one direction.
    pub(crate) fn cut(&self, from: IpAddr, to: IpAddr) {
        self.lock().cuts.insert((from, to));
    }

    pub(crate) fn end_cut(&self, from: IpAddr, to: IpAddr) {
        self.change(|state| state.cuts.retain(|cut| *cut != (from, to)));
    }

    /// The process on this computer has work that has not come over the network.
    pub(crate) fn expect_work(&self, at: IpAddr) {
        self.lock().expect(at, Duration::ZERO);
    }

    /// No new connections in this direction.
    pub(crate) fn block(&self, from: IpAddr, to: IpAddr) {
        self.lock().blocked.insert((from, to));
    }

    pub(crate) fn end_slow_disks(&self) {
        let mut state = self.lock();
        state.slow.clear();
        state.job_delays.clear();
    }

    pub(crate) fn delay_arrivals(&self, address: IpAddr, delay: Duration) {
        self.lock().arrival_delays.insert(address, delay);
    }

    pub(crate) fn delay_jobs(&self, address: IpAddr, delay: Duration) {
        self.lock().job_delays.insert(address, delay);
    }

    /// The computer's disk is slow from now on.
    pub(crate) fn slow_down(&self, address: IpAddr) {
        self.lock().slow.insert(address);
    }

    /// The computer's disk completes no job before this time.
    pub(crate) fn stall(&self, address: IpAddr, until: Duration) {
        self.lock().stalled.insert(address, until);
    }

    /// The connections for which the process on this computer has a descriptor: all, or those with `other`.
    pub(crate) fn sockets(&self, address: IpAddr, other: Option<IpAddr>) -> usize {
        let state = self.lock();
        let own = state.ends.values().filter(|(owner, _)| *owner == address);
        let open = own.filter(|(_, pipes)| other.is_none_or(|other| pipes.lead_to(other))).count();
        let listeners = state.listeners.iter().filter(|(at, _)| at.ip() == address);
        let backlogs = listeners.filter_map(|(_, backlog)| backlog.upgrade());
        open.saturating_sub(backlogs.map(|backlog| backlog.waiting(other)).sum())
    }

    /// The connections between these computers break, and what is on its way gets lost.
    pub(crate) fn break_connections(&self, one: IpAddr, other: IpAddr) {
        let state = self.lock();
        let all =
            state.ends.values().filter(|(owner, pipes)| *owner == one && pipes.lead_to(other));
        let broken: Vec<Pipes> = all.map(|(_, pipes)| pipes.clone()).collect();
        drop(state);
        broken.iter().for_each(Pipes::reset);
    }

    /// Whether a connection is open that the first computer has opened to the second one.
    pub(crate) fn has_connected(&self, from: IpAddr, to: IpAddr) -> bool {
        !self.lock().opened(from, to).is_empty()
    }

    /// One connection that the first computer has opened to the second one breaks. Others between them stay.
    /// Returns false if there is none.
    pub(crate) fn reset_one(&self, from: IpAddr, to: IpAddr) -> bool {
        let mut state = self.lock();
        let opened = state.opened(from, to);
        let broken = state.random.choice(opened);
        drop(state);
        broken.iter().for_each(Pipes::reset);
        broken.is_some()
    }

    pub(crate) fn heal(&self) {
        self.change(|state| {
            state.cuts.clear();
            state.blocked.clear();
            state.arrival_delays.clear();
        });
    }

    /// The processes on this computer are killed: it closes their connections.
    pub(crate) fn close(&self, address: IpAddr) {
        for (_, pipes) in self.take_ends(address) {
            pipes.close(self);
        }
    }

    /// The computer loses its power.
    pub(crate) fn silence(&self, address: IpAddr) {
        let ends = self.take_ends(address);
        let mut state = self.lock();
        state.silent.insert(address);
        state.orphans.extend(ends);
    }

    /// The computer has no process any more, and so neither connections nor listeners.
    fn take_ends(&self, address: IpAddr) -> Vec<(IpAddr, Pipes)> {
        let mut state = self.lock();
        let listeners = std::mem::take(&mut state.listeners).into_iter();
        let (closed, others) = listeners.partition(|(at, _)| at.ip() == address);
        state.listeners = others;
        let (taken, others) = std::mem::take(&mut state.ends)
            .into_iter()
            .partition(|(_, (owner, _))| *owner == address);
        state.ends = others;
        drop(state);
        let closed: BTreeMap<SocketAddr, Weak<Backlog>> = closed;
        closed.values().filter_map(Weak::upgrade).for_each(|backlog| backlog.refuse());
        let taken: BTreeMap<u64, (IpAddr, Pipes)> = taken;
        taken.into_values().collect()
    }

    /// The computer has power again, and does not know its old connections.
    pub(crate) fn wake(&self, address: IpAddr) {
        self.change(|state| {
            state.silent.remove(&address);
            let orphans = std::mem::take(&mut state.orphans);
            for (owner, pipes) in orphans {
                match owner == address {
                    true => pipes.reset(),
                    false => state.orphans.push((owner, pipes)),
                }
            }
        });
    }

    fn change(&self, change: impl FnOnce(&mut State)) {
        let mut state = self.lock();
        change(&mut state);
        let waiting = std::mem::take(&mut state.waiting);
        drop(state);
        waiting.into_iter().for_each(Waker::wake);
    }

    /// Whether nothing arrives between these computers now. The task is woken by the next change.
    fn is_cut(&self, from: IpAddr, to: IpAddr, cx: &Context<'_>) -> bool {
        let mut state = self.lock();
        let is_cut = state.cuts.contains(&(from, to))
            || state.silent.contains(&from)
            || state.silent.contains(&to);
        if is_cut {
            state.waiting.push(cx.waker().clone());
        }
        is_cut
    }

    /// Waits until the first packet of a connection arrives.
    async fn reach(&self, from: IpAddr, to: IpAddr) {
        let arrives = |cx: &mut Context<'_>| {
            if self.is_cut(from, to, cx) {
                return Poll::Pending;
            }
            let mut state = self.lock();
            if !state.blocked.contains(&(from, to)) {
                return Poll::Ready(());
            }
            state.waiting.push(cx.waker().clone());
            Poll::Pending
        };
        poll_fn(arrives).await;
    }

    /// How long a message to this computer takes: mostly a short time, sometimes a long one.
    fn latency(&self, to: IpAddr) -> Duration {
        let mut state = self.lock();
        let most = if state.random.u8(..) == 0 { 80 } else { 2 };
        let time = Duration::from_millis(state.random.u64(1..=most));
        let time = time + state.arrival_delays.get(&to).copied().unwrap_or_default();
        state.expect(to, time);
        time
    }
}

impl State {
    /// Something happens at this computer after this time.
    fn expect(&mut self, at: IpAddr, after: Duration) {
        self.due.entry(at).or_default().insert(clock::elapsed() + after);
    }

    fn add_end(&mut self, owner: IpAddr, pipes: Pipes) -> u64 {
        self.next_end += 1;
        self.ends.insert(self.next_end, (owner, pipes));
        self.next_end
    }
}

/// One computer of the network.
pub(crate) struct Computer {
    network: Network,
    address: IpAddr,
}

impl Computer {
    /// Whether something has happened here since the last call.
    pub(crate) fn has_input(&self) -> bool {
        let (now, mut state) = (clock::elapsed(), self.network.lock());
        let Some(due) = state.due.get_mut(&self.address) else { return false };
        let count = due.len();
        while due.first().is_some_and(|first| *first <= now) {
            due.pop_first();
        }
        due.len() < count
    }
}

impl Host for Computer {
    fn connect(&self, to: SocketAddr) -> Boxed<io::Result<Connection>> {
        let (network, from) = (self.network.clone(), self.address);
        Box::pin(async move {
            sleep(network.latency(from)).await;
            network.reach(from, to.ip()).await;
            let backlog = network.lock().listeners.get(&to).and_then(Weak::upgrade);
            let Some(backlog) = backlog else { return Err(ErrorKind::ConnectionRefused.into()) };
            let from = {
                let mut state = network.lock();
                state.expect(to.ip(), Duration::ZERO);
                state.next_port = state.next_port.checked_add(1).unwrap_or(40_000);
                SocketAddr::new(from, state.next_port)
            };
            let (near, far) = End::pair(&network, from.ip(), to.ip());
            backlog.push(Connection::Other { stream: Box::new(far), peer: from }, from);
            sleep(network.latency(from.ip())).await;
            Ok(Connection::Other { stream: Box::new(near), peer: to })
        })
    }

    fn bind(&self, at: SocketAddr) -> io::Result<Arc<dyn Incoming>> {
        let mut state = self.network.lock();
        if state.listeners.get(&at).is_some_and(|backlog| backlog.strong_count() > 0) {
            return Err(ErrorKind::AddrInUse.into());
        }
        let backlog = Arc::new(Backlog { address: at, state: Mutex::default() });
        state.listeners.insert(at, Arc::downgrade(&backlog));
        Ok(backlog)
    }

    /// Each job has a thread of its own, so it may overtake earlier ones.
    fn job_delay(&self) -> Duration {
        let mut state = self.network.lock();
        let is_long = state.slow.contains(&self.address) || state.random.u8(..) < 8;
        let time = Duration::from_millis(state.random.u64(0..=if is_long { 100 } else { 2 }));
        let resumes = state.stalled.get(&self.address).copied().unwrap_or_default();
        let time = time + resumes.saturating_sub(clock::elapsed());
        let time = time + state.job_delays.get(&self.address).copied().unwrap_or_default();
        state.expect(self.address, time);
        time
    }
}

/// The connections that a listener has not accepted yet.
struct Backlog {
    address: SocketAddr,
    state: Mutex<Waiting>,
}

/// The connections, and the tasks that accept them.
#[derive(Default)]
struct Waiting {
    connections: VecDeque<(Connection, SocketAddr)>,
    listeners: Vec<Waker>,
}

impl Backlog {
    /// The number of connections: all, or those from this computer.
    fn waiting(&self, from: Option<IpAddr>) -> usize {
        let connections = &self.state.lock().unwrap().connections;
        connections.iter().filter(|(_, peer)| from.is_none_or(|from| peer.ip() == from)).count()
    }

    /// Nobody will accept these connections.
    fn refuse(&self) {
        let refused = std::mem::take(&mut self.state.lock().unwrap().connections);
        drop(refused);
    }

    fn push(&self, connection: Connection, from: SocketAddr) {
        let waiting = {
            let mut state = self.state.lock().unwrap();
            state.connections.push_back((connection, from));
            std::mem::take(&mut state.listeners)
        };
        waiting.into_iter().for_each(Waker::wake);
    }
}

impl Incoming for Backlog {
    fn address(&self) -> SocketAddr {
        self.address
    }

    fn poll_accept(&self, cx: &mut Context<'_>) -> Poll<io::Result<(Connection, SocketAddr)>> {
        let mut state = self.state.lock().unwrap();
        match state.connections.pop_front() {
            Some(connection) => Poll::Ready(Ok(connection)),
            None => {
                state.listeners.push(cx.waker().clone());
                Poll::Pending
            }
        }
    }
}
