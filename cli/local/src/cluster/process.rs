//! Other processes of this machine, identified by pid *and* start time: the system reuses pids.

use std::time::{Duration, Instant};

use rustix::process::Pid;
pub use rustix::process::Signal;
use serde::{Deserialize, Serialize};

use super::ps;
use kraft_admin::report::Failure;

/// The time for an orderly end, and then for one by SIGKILL.
const END_LIMIT: Duration = Duration::from_secs(10);

/// A process that was running when this was written.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ProcessId {
    pub pid: i32,
    /// On Linux in clock ticks since the machine's boot, elsewhere as `ps::stat` has it.
    pub start_time: u64,
}

/// The state of a living process.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Stat {
    Running,
    /// Stopped by a signal (`kraft pause`).
    Paused,
}

impl ProcessId {
    pub fn of(pid: u32) -> ProcessId {
        let pid = i32::try_from(pid).unwrap_or(i32::MAX);
        ProcessId { pid, start_time: read_stat(pid).map_or(0, |(_, start_time)| start_time) }
    }

    /// `None`: it has ended, even if another process has its pid now.
    pub fn stat(self) -> Option<Stat> {
        let (state, start_time) = read_stat(self.pid)?;
        if start_time != self.start_time {
            return None;
        }
        match state {
            'T' | 't' => Some(Stat::Paused),
            // A zombie has ended; its parent has not collected it yet.
            'Z' | 'X' => None,
            _ => Some(Stat::Running),
        }
    }

    pub fn is_alive(self) -> bool {
        self.stat().is_some()
    }

    /// Sends `signal` to this process, never to another with the same pid. False if it has ended.
    pub fn signal(self, signal: Signal) -> bool {
        let Some(pid) = Pid::from_raw(self.pid).filter(|_| self.is_alive()) else { return false };
        let is_sent = rustix::process::kill_process(pid, signal).is_ok();
        ps::expire();
        is_sent
    }

    /// Waits until it has ended; false if `deadline` comes first.
    pub fn wait_until_gone(self, deadline: Instant) -> bool {
        // A killed process is gone within a few milliseconds.
        let began = Instant::now();
        while self.is_alive() {
            if Instant::now() >= deadline {
                return false;
            }
            let pause = began.elapsed() / 10;
            std::thread::sleep(pause.clamp(Duration::from_micros(200), Duration::from_millis(10)));
        }
        true
    }
}

/// Ends the processes, by SIGKILL if need be.
pub fn end(processes: &[ProcessId], force: bool) -> Result<(), Failure> {
    let first = if force { Signal::KILL } else { Signal::TERM };
    for signal in [first, Signal::KILL] {
        for process in processes {
            process.signal(signal);
            process.signal(Signal::CONT);
        }
        let deadline = Instant::now() + END_LIMIT;
        if processes.iter().all(|it| it.wait_until_gone(deadline)) {
            return Ok(());
        }
    }
    let left: Vec<_> = processes.iter().filter(|it| it.is_alive()).map(|it| it.pid).collect();
    Err(Failure::new("some nodes did not stop").because(format!(
        "these processes still run after SIGKILL: {}",
        kraft_admin::output::list(&left)
    )))
}

/// State letter and start time.
fn read_stat(pid: i32) -> Option<(char, u64)> {
    if cfg!(target_os = "linux") { stat_in_proc(pid) } else { ps::stat(pid) }
}

/// The name in parentheses may hold anything, parentheses too.
fn stat_in_proc(pid: i32) -> Option<(char, u64)> {
    // qemu-user makes up `/proc/PID/stat` for a process itself, with another start time than others see.
    let stat = std::fs::read_to_string(format!("/proc/{pid}/task/{pid}/stat")).ok()?;
    let (_, fields) = stat.rsplit_once(')')?;
    let mut fields = fields.split_whitespace();
    let state = fields.next()?.chars().next()?;
    // The state is field 3, the start time field 22.
    Some((state, fields.nth(18)?.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_is_known_by_its_pid_and_start_time() {
        let this = ProcessId::of(std::process::id());
        assert_eq!(this.stat(), Some(Stat::Running));
        let earlier = ProcessId { start_time: this.start_time + 1, ..this };
        assert!(!earlier.is_alive());
        assert!(!earlier.signal(Signal::TERM), "a reused pid must never be signalled");
    }
}
