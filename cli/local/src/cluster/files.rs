//! The files at the top of a cluster's directory.

use std::fs::File;
use std::path::Path;

use rustix::fs::{FlockOperation, flock};

/// The nodes. A directory without it is no cluster.
pub(super) const CLUSTER: &str = "cluster.json";
/// The processes.
pub(super) const STATE: &str = "supervisor.json";
/// The supervisor locks it while it runs.
pub(super) const LOCK: &str = "supervisor.lock";

pub(crate) fn is_cluster(dir: &Path) -> bool {
    dir.join(CLUSTER).exists()
}

/// Whether a supervisor has the lock of this directory. A copy has the file, but not the lock.
pub(super) fn is_supervised(dir: &Path) -> bool {
    File::open(dir.join(LOCK))
        .is_ok_and(|file| flock(&file, FlockOperation::NonBlockingLockShared).is_err())
}
