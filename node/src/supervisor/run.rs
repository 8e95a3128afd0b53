//! A node's process from start to end: when it must stop, and in which order.

use std::future::pending;
use std::io::{self, IsTerminal};
use std::path::Path;
use std::sync::Arc;

use actix::System;
use kraft_base::mailbox::post;
use kraft_base::milestone::Milestone;
use kraft_base::reload;
use kraft_config::NodeConfig;
use kraft_storage::descriptors::Descriptors;
use kraft_storage::ensure_free_space;
use rustix::process::Signal;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::mpsc::{self, UnboundedReceiver};
use tracing::info;

use super::controller::Resign;
use super::identity::{Identity, IdentityError};
use super::node::{NodeSupervisor, ShutDown};
use super::watchdog::{self, Threads};
use super::{NodeError, Stop, panics, raise};
use crate::monitoring::metrics::OnReady;

/// Threads for blocking disk operations, in addition to the arbiters. They end when idle.
const BLOCKING_THREADS: usize = 8;

/// Runs a node until it stops. Remaining tasks end with the process.
pub(super) fn run(config: NodeConfig, on_ready: OnReady) -> Result<(), NodeError> {
    panics::end_the_process();
    let descriptors = Descriptors::claim();
    let ended = watchdog::guard(move |threads| {
        let system = System::with_tokio_rt(|| {
            tokio::runtime::Builder::new_current_thread()
                .enable_all()
                .max_blocking_threads(BLOCKING_THREADS)
                .build()
                .expect("a runtime of one thread can be built")
        });
        system.block_on(async {
            reload_at_hangup().map_err(NodeError::Runtime)?;
            let orders = follow_signals().map_err(NodeError::Runtime)?;
            live(config, descriptors, threads, on_ready, orders).await
        })
    });
    ended.inspect_err(|_| kraft_platform::shut_down_sockets())
}

/// Runs a node on this thread's actix system until it stops. The first order to stop lets it move
/// its leaderships first, the second one ends it at once.
pub async fn live(
    mut config: NodeConfig,
    descriptors: Descriptors,
    threads: Threads,
    on_ready: OnReady,
    mut orders_to_stop: UnboundedReceiver<()>,
) -> Result<(), NodeError> {
    config.open_files = config.open_files.min(descriptors.logs);
    let config = Arc::new(config);
    raise::check_logins(&config)?;
    let identity = take_directories(&config)?;
    let (stop, mut stops) = mpsc::unbounded_channel();
    let (node, broker) = tokio::select! {
        started = NodeSupervisor::start_up(config, identity, descriptors, stop, on_ready) => started?,
        Some(()) = orders_to_stop.recv() => {
            info!("received a signal to stop during the start: stopping at once");
            return Ok(());
        }
    };
    threads.watch("main".to_owned(), System::current().arbiter().clone());

    let broker_fails = async {
        match broker {
            Some(broker) => match broker.start_up(&threads).await {
                Ok(()) => pending().await,
                Err(error) => error,
            },
            None => pending().await,
        }
    };
    let end = async {
        let stop = tokio::select! {
            stop = stops.recv() => stop,
            error = broker_fails => return Err(error),
        };
        if let Some(Stop::Fatal(reason)) = stop {
            return Err(NodeError::Fatal(reason));
        }
        // A controller may still wait for other brokers, and its disk may fail meanwhile.
        tokio::select! {
            // If the actor has already stopped, there is nothing left to do.
            _ = node.send(Resign) => {}
            Some(Stop::Fatal(reason)) = stops.recv() => return Err(NodeError::Fatal(reason)),
        }
        info!("kraft node has stopped");
        Ok(())
    };
    tokio::pin!(end);
    tokio::select! {
        ended = &mut end => return ended,
        Some(()) = orders_to_stop.recv() => {}
    }
    info!(
        "received a signal to stop: moving leaderships first; a second signal ends the process at once"
    );
    post(&node, ShutDown);
    tokio::select! {
        ended = &mut end => ended,
        Some(()) = orders_to_stop.recv() => {
            Err(NodeError::Fatal("received a second signal to stop: ending at once".to_owned()))
        }
    }
}

/// Locks the node's directories, checks their free space, and marks them as in use.
fn take_directories(config: &NodeConfig) -> Result<Identity, IdentityError> {
    let identity = Identity::open(config)?;
    let paths: Vec<&Path> = identity.directories.iter().map(|directory| directory.path()).collect();
    ensure_free_space(&paths)?;
    identity.directories.iter().try_for_each(|directory| directory.begin())?;
    info!(
        node = %config.node_id,
        cluster = %identity.cluster,
        directory = %identity.me.directory,
        incarnation = %identity.incarnation,
        milestone = %Milestone::Starts,
        "kraft node starts"
    );
    Ok(identity)
}

/// SIGHUP makes a server read its files again. At a terminal it means that the terminal is closed, and there it still
/// ends the process: otherwise the node would keep its ports and directories where nobody sees it.
fn reload_at_hangup() -> io::Result<()> {
    if io::stdin().is_terminal() || io::stdout().is_terminal() || io::stderr().is_terminal() {
        return Ok(());
    }
    let mut hangup = signal(SignalKind::hangup())?;
    actix_rt::spawn(async move {
        while hangup.recv().await.is_some() {
            info!("received SIGHUP: looking for new certificates and keys");
            reload::order();
        }
    });
    Ok(())
}

/// Sends an order to stop for each SIGTERM, and for each SIGINT from a terminal.
fn follow_signals() -> io::Result<UnboundedReceiver<()>> {
    let (orders, received) = mpsc::unbounded_channel();
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    // Without a handler for this signal, a write beyond the maximum file size would kill the
    // process. With it, the write returns an error.
    let mut too_large = signal(SignalKind::from_raw(Signal::XFSZ.as_raw()))?;
    actix_rt::spawn(async move {
        loop {
            tokio::select! {
                _ = terminate.recv() => {}
                _ = interrupt.recv() => {}
                _ = too_large.recv() => continue,
            }
            if orders.send(()).is_err() {
                return;
            }
        }
    });
    Ok(received)
}
