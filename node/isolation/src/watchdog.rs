//! The thread of a worker that ends the process when a step exceeds a limit, or when the parent has ended.
//!
//! It measures, because macOS enforces no limit of memory, and no system has one of processor time for each step.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread::{self, Thread};
use std::time::Duration;
use std::{io, process};

use rustix::process::getppid;
use rustix::time::{ClockId, clock_gettime};

use crate::limits::Limits;
use crate::message::exit;

/// In this time a process can fill some tens of MiB.
const INTERVAL: Duration = Duration::from_millis(10);

pub(crate) struct Watchdog {
    thread: Thread,
    state: Mutex<State>,
}

#[derive(Clone, Copy, Default)]
struct State {
    is_busy: bool,
    /// The number of steps that have begun.
    steps: u64,
}

impl Watchdog {
    /// This thread must then call [`watch`](Self::watch).
    pub(crate) fn on_this_thread() -> Watchdog {
        Watchdog { thread: thread::current(), state: Mutex::default() }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn begin_step(&self) {
        let mut state = self.state();
        *state = State { is_busy: true, steps: state.steps + 1 };
        self.thread.unpark();
    }

    pub(crate) fn rest(&self) {
        self.state().is_busy = false;
    }

    /// The time of a step counts from the first look at it, so that short steps need no clock.
    pub(crate) fn watch(&self, limits: &Limits) -> ! {
        let parent = getppid();
        let mut watched_step = 0;
        let mut step_began = Duration::ZERO;
        loop {
            thread::sleep(INTERVAL);
            let State { is_busy, steps } = *self.state();
            if !is_busy {
                // The other thread waits for a request, and so notices the parent's end.
                thread::park();
                continue;
            }
            if steps != watched_step {
                watched_step = steps;
                step_began = processor_time();
            }
            if getppid() != parent {
                process::exit(0);
            } else if peak_bytes().is_ok_and(|bytes| bytes > limits.memory_bytes) {
                process::exit(exit::OUT_OF_MEMORY);
            } else if processor_time().saturating_sub(step_began) > limits.time {
                process::exit(exit::OUT_OF_TIME);
            }
        }
    }
}

/// The processor time of the other threads. The watchdog's own grows while a step waits.
fn processor_time() -> Duration {
    let [own, all] = [ClockId::ThreadCPUTime, ClockId::ProcessCPUTime].map(|clock| {
        let time = clock_gettime(clock);
        Duration::new(time.tv_sec.unsigned_abs(), time.tv_nsec as u32)
    });
    all.saturating_sub(own)
}

/// The most memory that this process has had resident. Linux's `getrusage` would count that of the parent before `exec`.
#[cfg(target_os = "linux")]
pub(crate) fn peak_bytes() -> io::Result<u64> {
    let status = std::fs::read_to_string("/proc/self/status")?;
    // Some sandboxes have no peak.
    let kibibytes = ["VmHWM:", "VmRSS:"].into_iter().find_map(|name| {
        let value = status.lines().find_map(|line| line.strip_prefix(name))?;
        value.split_whitespace().next()?.parse::<u64>().ok()
    });
    Ok(kibibytes.ok_or_else(|| io::Error::other("/proc/self/status lacks VmRSS"))? << 10)
}

/// The most memory that this process has had resident.
#[cfg(not(target_os = "linux"))]
pub(crate) fn peak_bytes() -> io::Result<u64> {
    use nix::sys::resource::{UsageWho, getrusage};
    let unit = if cfg!(target_vendor = "apple") { 1 } else { 1024 };
    Ok(getrusage(UsageWho::RUSAGE_SELF)?.max_rss() as u64 * unit)
}
