//! A cluster that ends together with the process that has started it.
//!
//! ```text
//!   kraft run ── pipe ──▶ kraft supervise --ephemeral ──▶ nodes
//! ```
//!
//! When `kraft run` ends, even by SIGKILL, the pipe closes. Then the supervisor kills the nodes and
//! deletes the directory. It starts before the directory is made.

use std::io;
use std::path::{Path, PathBuf};

use kraft_output::{Context, Failure};
use tokio::sync::oneshot;

use super::background::Background;
use super::create::{NewCluster, create};
use super::layout::Cluster;
use super::ports::Ports;
use super::process;
use super::spawn::Options;
use super::state::{NodeState, SupervisorState};
use super::supervisor::{Notice, supervise};

/// A port that is taken so often in a row is one that the settings name, and will stay taken.
const ATTEMPTS: u32 = 3;

/// Dropping it ends the cluster, as [`Ephemeral::end`] does, but without waiting for the end.
#[derive(Debug)]
pub struct Ephemeral {
    pub dir: PathBuf,
    pub cluster: Cluster,
    supervisor: Background,
    keep: bool,
    _ports: Ports,
}

impl Ephemeral {
    /// A ready cluster in a new temporary directory.
    pub async fn start(
        program: &Path,
        new: NewCluster<'_>,
        keep: bool,
    ) -> Result<Ephemeral, Failure> {
        let mut attempt = 0;
        loop {
            attempt += 1;
            let mut supervisor = Background::temporary(program, keep)?;
            let dir = supervisor.dir().to_owned();
            let mut ports = Ports::default();
            let begun = create(&dir, new, &mut ports)
                .and_then(|cluster| supervisor.begin().map(|()| cluster));
            let cluster = match begun {
                Ok(cluster) => cluster,
                Err(failure) => {
                    // The reason matters more than what is left in the directory, if it cannot be deleted.
                    drop((supervisor.end(), std::fs::remove_dir_all(&dir)));
                    return Err(failure);
                }
            };
            match supervisor.ready(&cluster).await {
                Ok(()) => return Ok(Ephemeral { dir, cluster, supervisor, keep, _ports: ports }),
                // Another program has taken a port in between.
                Err(_) if attempt < ATTEMPTS && supervisor.lacks_a_port(&cluster) => {
                    supervisor.end()?
                }
                Err(failure) => return supervisor.end().and(Err(failure)),
            }
        }
    }

    /// Kills the nodes. Afterwards nothing is left, unless the directory is to be kept.
    pub fn end(self) -> Result<(), Failure> {
        let ended = self.supervisor.end();
        if self.keep || !self.dir.exists() {
            return ended;
        }
        // The supervisor was killed, or `kraft up` has started another cluster here.
        // Processes that cannot be found end when they lose their supervisor or its directory.
        let state = SupervisorState::load(&self.dir).unwrap_or_default();
        let nodes = state.nodes.iter().filter_map(NodeState::running);
        let left = Vec::from_iter(state.running().into_iter().chain(nodes));
        ended.and(process::end(&left, true).and(delete(&self.dir, &self.cluster)))
    }
}

/// The supervisor's side: runs the cluster until standard input closes.
pub async fn supervise_until_closed(
    cluster: &Cluster,
    options: &Options,
    keep: bool,
    watcher: &mut dyn FnMut(&SupervisorState, Notice),
) -> Result<(), Failure> {
    let supervised = supervise(cluster, options, input_closed(), watcher).await;
    if !keep {
        delete(&options.dir, cluster)?;
    }
    supervised
}

/// Deletes the nodes' directories at the same time, because a file system may wait for its disk at each file.
fn delete(dir: &Path, cluster: &Cluster) -> Result<(), Failure> {
    std::thread::scope(|scope| {
        for node in &cluster.nodes {
            // What is left after a failure causes the error below.
            drop(
                std::thread::Builder::new()
                    .spawn_scoped(scope, || std::fs::remove_dir_all(node.dir(dir))),
            );
        }
    });
    match std::fs::remove_dir_all(dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        deleted => deleted.doing(|| format!("cannot delete '{}'", dir.display())),
    }
}

/// Waits until standard input ends. A thread reads it, because a read blocks.
pub async fn input_closed() {
    let (closed, is_closed) = oneshot::channel();
    std::thread::spawn(move || {
        // After an error nothing more can arrive either.
        let _ = io::copy(&mut io::stdin().lock(), &mut io::sink());
        let _ = closed.send(());
    });
    let _ = is_closed.await;
}
