//! File descriptors: how many this process has, how they are shared out, and how a file is opened
//! when none is left.
//!
//! ```text
//!   0                                                             soft limit      hard limit
//!   │ clients: half │ logs: a quarter │ peers: an eighth │ the rest    │ files only     │
//! ```

use std::io;
use std::sync::{LazyLock, Mutex, PoisonError};
use std::thread;
use std::time::Duration;

use rustix::io::Errno;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tracing::{info, warn};

use crate::limits::{DESCRIPTORS_FOR_FILES, DESCRIPTORS_WANTED};
use crate::sysctl;

/// The soft limit that every macOS accepts.
const OPEN_MAX: u64 = 10_240;

/// On macOS the hard limit is usually infinite, but the kernel has a limit of its own.
static KERNEL_LIMIT: LazyLock<Option<u64>> =
    LazyLock::new(|| cfg!(target_os = "macos").then(|| limit_by_sysctl("kern.maxfilesperproc")));

fn limit_by_sysctl(name: &str) -> u64 {
    sysctl::read(name).and_then(|limit| limit.parse().ok()).unwrap_or(OPEN_MAX)
}

/// The highest soft limit that has an effect. `None` is infinite.
fn highest(hard: Option<u64>, of_kernel: Option<u64>) -> Option<u64> {
    hard.into_iter().chain(of_kernel).min()
}

/// The share of each use. The rest is for listeners, metrics, checkpoints and files that are open
/// for a short time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Descriptors {
    /// Connections of clients.
    pub clients: usize,
    /// Links to other nodes, and connections from their addresses.
    pub peers: usize,
    /// Segments and indexes that are kept open.
    pub logs: usize,
}

impl Descriptors {
    /// Raises the soft limit almost to the hard one, as the JVM does, and shares out the
    /// descriptors.
    pub fn claim() -> Descriptors {
        let limit = raise();
        let shares = Descriptors::of(limit);
        if limit < DESCRIPTORS_WANTED {
            warn!(
                limit,
                clients = shares.clients,
                "few file descriptors: more connections than this are refused; raise the hard limit \
                 (LimitNOFILE= of the systemd unit, `ulimit -Hn`) to {DESCRIPTORS_WANTED} or more"
            );
        } else {
            info!(limit, "file descriptors");
        }
        shares
    }

    /// The shares of `limit` descriptors.
    pub fn of(limit: usize) -> Descriptors {
        Descriptors { clients: limit / 2, peers: limit / 8, logs: limit / 4 }
    }
}

/// Raises the soft limit, but leaves a reserve below the hard one for [`retry_for_descriptor`].
/// Returns the soft limit.
fn raise() -> usize {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let count = |limit: Option<u64>| limit.map_or(usize::MAX, |limit| limit as usize);
    let hard = count(highest(maximum, *KERNEL_LIMIT));
    let wanted = hard - DESCRIPTORS_FOR_FILES.min(hard / 8);
    let raised = Rlimit { current: Some(wanted as u64), maximum };
    match setrlimit(Resource::Nofile, raised) {
        Ok(()) => wanted,
        Err(error) => {
            warn!(%error, "the limit of file descriptors cannot be raised");
            count(current)
        }
    }
}

/// The pause between two attempts when no descriptor is free.
const PAUSE: Duration = Duration::from_millis(10);

/// Calls `open`, which needs a descriptor, until there is one. Having none does not mean that the
/// disk is broken, and it passes when connections close. It tries the reserve first. If this blocks
/// a thread for too long, the watchdog ends the process.
///
/// # Errors
/// Those of `open`, except for a lack of descriptors.
pub fn retry_for_descriptor<T>(mut open: impl FnMut() -> io::Result<T>) -> io::Result<T> {
    let mut is_waiting = false;
    loop {
        match open() {
            Err(error) if is_out_of_descriptors(&error) => {}
            result => return result,
        }
        match with_reserve(&mut open) {
            Err(error) if is_out_of_descriptors(&error) => {
                if !std::mem::replace(&mut is_waiting, true) {
                    warn!(%error, "no file descriptor is free: waiting to open a file");
                }
                thread::sleep(PAUSE);
            }
            result => return result,
        }
    }
}

/// Whether an operation failed because the process or the computer has no free descriptor.
pub(crate) fn is_out_of_descriptors(error: &io::Error) -> bool {
    matches!(Errno::from_io_error(error), Some(Errno::MFILE | Errno::NFILE))
}

/// Calls `open` while the soft limit is as high as the hard one.
fn with_reserve<T>(open: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
    static ALONE: Mutex<()> = Mutex::new(());
    let _alone = ALONE.lock().unwrap_or_else(PoisonError::into_inner);
    let usual = getrlimit(Resource::Nofile);
    // If this fails, there is no reserve.
    let current = highest(usual.maximum, *KERNEL_LIMIT);
    let _ = setrlimit(Resource::Nofile, Rlimit { current, ..usual });
    let result = open();
    let _ = setrlimit(Resource::Nofile, usual);
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_infinite_hard_limit_ends_at_the_limit_of_the_kernel() {
        assert_eq!(highest(None, Some(61_440)), Some(61_440));
        assert_eq!(highest(Some(256), Some(61_440)), Some(256));
        assert_eq!(highest(Some(524_288), None), Some(524_288));
        assert_eq!(highest(None, Some(limit_by_sysctl("kern.unknown"))), Some(OPEN_MAX));
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn the_limit_of_the_kernel_is_read_by_sysctl() {
        let limit = std::fs::read_to_string("/proc/sys/fs/nr_open").expect("Linux has it");
        assert_eq!(limit_by_sysctl("fs.nr_open").to_string(), limit.trim());
    }

    #[test]
    fn the_shares_leave_an_eighth_of_the_descriptors_for_other_uses() {
        for limit in [256, 960, 20_000, 1_048_512] {
            let Descriptors { clients, peers, logs } = Descriptors::of(limit);
            assert!(clients + peers + logs <= limit - limit / 8);
        }
    }
}
