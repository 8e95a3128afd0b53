//! Faults that application developers order from a cluster on their machine: cut links, slow nodes,
//! errors as answers, held requests. The rest of the node does not notice that they are ordered.
//!
//! ```text
//!   kraft cut 4 5 ──▶ DIR/faults/orders.json ──▶ signal ──▶ Faults ──┬─▶ Faulty: every stream to a node or client
//!                                                                   └─▶ answers: the backend of the listener
//! ```
//!
//! Only `kraft up` and `kraft run` start nodes with such a directory. No configuration has it, so a
//! node that is started in another way never looks for orders ([`Faults::default`]).

mod answers;
mod holds;
mod late;
mod local;
mod maintenance;
mod members;
mod orders;
mod registry;
mod stream;

use std::collections::BTreeSet;
use std::fs;
use std::future::poll_fn;
use std::io;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use kraft_model::NodeId;
use kraft_model::collect::CollectByInsert;
use kraft_model::time::Skips;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;
use tracing::{info, warn};

use crate::tap::Taps;

pub use crate::partitions::Compacted;
pub use crate::tap::{HeldApi, Subject};
pub use answers::Refused;
pub use holds::Hold;
pub use maintenance::{Done, MaintenanceRequest};
pub use members::Presence;
pub use orders::{Answer, FaultyApi, Orders};
pub use stream::{Caller, Faulty};

/// A simulated process gets no signals, and reads the orders at this interval.
const SIMULATED_SIGNAL: Duration = Duration::from_millis(50);

/// The other end of a stream.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum End {
    Client,
    Node(NodeId),
}

/// The direction of a stream's bytes. A new connection needs both.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Way {
    In,
    Out,
    Either,
}

/// The faults of this node. Without any, streams and requests only check one `Option`.
#[derive(Clone, Default)]
pub struct Faults {
    shared: Option<Arc<Shared>>,
}

pub(crate) struct Shared {
    me: i32,
    dir: PathBuf,
    /// Whether there are orders at all, so that streams need no lock without them.
    is_active: AtomicBool,
    state: Mutex<State>,
    taps: Taps,
    ledger_dir: Option<PathBuf>,
    skipped_ms: AtomicI64,
    maintenance: watch::Sender<Option<(u64, MaintenanceRequest)>>,
}

#[derive(Default)]
struct State {
    orders: Orders,
    /// Tasks that wait for the end of a cut or a hold.
    waiting: Vec<Waker>,
    /// Sockets that this node has closed during a cut. The other end must not notice it before.
    closed: Vec<OwnedFd>,
    skips: Arc<Skips>,
    members: members::Members,
}

impl State {
    fn wake_at_change(&mut self, waker: &Waker) {
        if !self.waiting.iter().any(|it| it.will_wake(waker)) {
            self.waiting.push(waker.clone());
        }
    }
}

impl Faults {
    /// Follows the orders in `dir`. Each time that it gets the signal, the node reads them again.
    ///
    /// # Errors
    /// If the process cannot listen for signals.
    pub fn follow(me: NodeId, dir: &Path) -> io::Result<Faults> {
        // Before the first look, so that no order is missed. Without a listener this signal has no
        // effect on a process.
        let has_signals = !kraft_platform::is_replaced();
        let mut changes = has_signals.then(|| signal(SignalKind::window_change())).transpose()?;
        let shared = Arc::new(Shared {
            me: me.0,
            dir: dir.to_owned(),
            is_active: AtomicBool::new(false),
            state: Mutex::default(),
            taps: Taps::new(me.0),
            ledger_dir: local::find_ledger_dir(dir),
            skipped_ms: AtomicI64::new(0),
            maintenance: watch::Sender::new(None),
        });
        shared.look();
        let followed = Arc::clone(&shared);
        actix_rt::spawn(async move {
            loop {
                match &mut changes {
                    Some(changes) => {
                        let Some(()) = changes.recv().await else { return };
                    }
                    None => tokio::time::sleep(SIMULATED_SIGNAL).await,
                }
                followed.look();
            }
        });
        Ok(Faults { shared: Some(shared) })
    }

    /// Whether the link to `peer` is cut.
    pub fn is_cut(&self, peer: NodeId) -> bool {
        self.shared.as_ref().is_some_and(|shared| shared.closes(Some(End::Node(peer)), None))
    }

    /// Waits while the link to `peer` is cut, as a connection attempt does in a silent network.
    pub async fn reach(&self, peer: NodeId) {
        let Some(shared) = &self.shared else { return };
        poll_fn(|cx| match shared.closes(Some(End::Node(peer)), Some(cx)) {
            true => Poll::Pending,
            false => Poll::Ready(()),
        })
        .await;
    }
}

impl Shared {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reads the orders, and reports that they are in force.
    fn look(&self) {
        let orders = match Orders::load(&self.dir) {
            Ok(orders) => orders,
            Err(error) => return warn!(%error, "the ordered faults cannot be read"),
        };
        let generation = orders.generation;
        let waiting = {
            let mut state = self.state();
            if state.orders == orders {
                return;
            }
            if state.orders.describe() != orders.describe() {
                info!(faults = %orders.describe().join("; "), "the ordered faults have changed");
            }
            self.taps.follow(&self.dir, &orders.taps);
            state.skips = Arc::new(orders.skips.clone());
            self.skipped_ms.store(orders.skips.total_ms(), Ordering::Relaxed);
            if state.orders.chore != orders.chore
                || orders.chore.is_none() && state.orders.skips != orders.skips
            {
                self.maintenance.send_replace(orders.chore.clone());
            }
            if !orders.unreachable.contains(&self.me) {
                state.closed.clear();
            }
            let sync_delay = orders.sync_delays.get(&self.me).copied().unwrap_or(0);
            kraft_storage::fs::delay_syncs(Duration::from_millis(sync_delay));
            self.is_active.store(orders.has_any(), Ordering::Relaxed);
            state.orders = orders;
            std::mem::take(&mut state.waiting)
        };
        waiting.into_iter().for_each(Waker::wake);
        if let Err(error) = fs::write(Orders::seen_by(&self.dir, self.me), generation.to_string()) {
            warn!(%error, "the ordered faults cannot be confirmed");
        }
    }

    /// Whether nothing passes between this node and `end`. If so, the task of `cx` is woken when the
    /// orders change.
    fn closes(&self, end: Option<End>, cx: Option<&Context<'_>>) -> bool {
        self.closes_way(end, Way::Either, cx)
    }

    /// The same for one direction.
    fn closes_way(&self, end: Option<End>, way: Way, cx: Option<&Context<'_>>) -> bool {
        if !self.is_active.load(Ordering::Relaxed) {
            return false;
        }
        let mut state = self.state();
        let is_closed = match end {
            Some(End::Client) => state.orders.unreachable.contains(&self.me),
            Some(End::Node(peer)) => match way {
                Way::In => state.orders.drops(peer.0, self.me),
                Way::Out => state.orders.drops(self.me, peer.0),
                Way::Either => state.orders.cuts(self.me, peer.0),
            },
            None => false,
        };
        if let Some(cx) = cx.filter(|_| is_closed) {
            state.wake_at_change(cx.waker());
        }
        is_closed
    }

    /// By how much later everything arrives.
    fn delay(&self) -> Duration {
        if !self.is_active.load(Ordering::Relaxed) {
            return Duration::ZERO;
        }
        Duration::from_millis(self.state().orders.delays.get(&self.me).copied().unwrap_or(0))
    }

    /// Keeps a socket open until the end of the cut.
    fn linger(&self, socket: OwnedFd) {
        self.state().closed.push(socket);
    }
}

/// The nodes for which `kraft` must wait until an order is in force.
pub fn not_yet_seen(dir: &Path, nodes: &BTreeSet<i32>, generation: u64) -> BTreeSet<i32> {
    let has_seen = |node: &i32| {
        let seen = fs::read_to_string(Orders::seen_by(dir, *node)).unwrap_or_default();
        seen.parse::<u64>().is_ok_and(|seen| seen >= generation)
    };
    nodes.iter().copied().filter(|node| !has_seen(node)).collect_by_insert()
}
