//! Lets a program refuse the requests that would change a cluster, in all its clients.
//!
//! [`Action`] is the list of what destroys. Each connection finds the actions in a request, and
//! puts their [`Effect`] before the [`Guard`].

mod list;

use std::sync::OnceLock;

pub use self::list::{Action, Effect};
use crate::metadata::ClusterMetadata;

/// A guard's error says why a request with this effect may not be sent.
pub type Guard = fn(Effect) -> Result<(), String>;

/// Lets the guard's verdict depend on the cluster that answers.
pub struct Watch {
    /// Tells whether the guard is sure to let this effect pass. It spares the look-ups.
    pub allows: fn(Effect) -> bool,
    /// Tells whether a new connection must ask for the cluster's id.
    pub wants_cluster: fn() -> bool,
    /// Gets the id and the brokers before the connection sends anything else.
    pub on_cluster: fn(&ClusterMetadata),
}

static GUARD: OnceLock<Guard> = OnceLock::new();
static WATCH: OnceLock<Watch> = OnceLock::new();

tokio::task_local! {
    static ON_OWN_TOPICS: ();
}

/// Sets the guard of this process, unless it has one.
pub fn install(guard: Guard) {
    GUARD.get_or_init(|| guard);
}

/// Sets the watch of this process, unless it has one.
pub fn install_watch(watch: Watch) {
    WATCH.get_or_init(|| watch);
}

/// Runs work on topics that the program has just created, in which there is nothing to destroy.
pub fn on_own_topics<F: Future>(work: F) -> impl Future<Output = F::Output> {
    ON_OWN_TOPICS.scope((), work)
}

pub(crate) fn is_installed() -> bool {
    GUARD.get().is_some()
}

pub(crate) fn check(effect: Effect) -> Result<(), String> {
    let is_own = ON_OWN_TOPICS.try_with(|()| ()).is_ok();
    GUARD.get().map_or(Ok(()), |guard| guard(if is_own { Effect::Changes } else { effect }))
}

pub(crate) fn allows(effect: Effect) -> bool {
    WATCH.get().is_none_or(|watch| (watch.allows)(effect))
}

/// Returns the function that wants to know the cluster of a new connection.
pub(crate) fn cluster_watcher() -> Option<fn(&ClusterMetadata)> {
    let watch = WATCH.get()?;
    (watch.wants_cluster)().then_some(watch.on_cluster)
}
