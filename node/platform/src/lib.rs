//! The services that a process needs from its computer besides files: connections, and threads for slow work.
//!
//! There are two implementations: the computer itself, and a simulation that runs all processes of
//! a cluster on one thread ([`replace`]). A [`Connection`] knows to which it belongs, so reads and
//! writes do not ask. For files see `kraft_storage::fs`.

#![warn(unreachable_pub)]

mod connection;
mod jobs;
mod limited;
mod listener;
mod mounts;
mod names;
pub mod procfs;
mod sockets;
pub mod stand_in;
mod worker_pool;

use std::cell::RefCell;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

pub use connection::{Connection, Stream, connect, connect_to};
pub use jobs::{spawn_blocking, spawn_thread};
pub use limited::FileLimit;
pub use listener::{Incoming, Listener, Socket};
pub use mounts::mount_id;
pub use names::{look_up, resolve};
pub use sockets::shut_down_sockets;
pub use worker_pool::WorkerPool;

pub type Boxed<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// Another computer than this one.
pub trait Host {
    fn connect(&self, to: SocketAddr) -> Boxed<io::Result<Connection>>;
    /// Port 0 means that the host chooses one.
    fn bind(&self, at: SocketAddr) -> io::Result<Arc<dyn Incoming>>;
    /// The time after which the next slow work runs.
    fn job_delay(&self) -> Duration;
}

thread_local! {
    static REPLACED: RefCell<Option<Rc<dyn Host>>> = const { RefCell::new(None) };
}

/// For tests: this thread uses another host from now on, or its computer again.
pub fn replace(other: Option<Rc<dyn Host>>) {
    REPLACED.set(other);
}

/// Whether this thread uses another host. It then has no other threads.
pub fn is_replaced() -> bool {
    REPLACED.with_borrow(Option::is_some)
}

fn replaced<T>(ask: impl FnOnce(&dyn Host) -> T) -> Option<T> {
    REPLACED.with_borrow(|replaced| replaced.as_deref().map(ask))
}
