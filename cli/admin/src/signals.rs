//! The signals at which a command finishes its work before it ends.

use futures_util::future::select_all;
use tokio::signal::unix::{Signal, SignalKind, signal};

use kraft_output::{Context, Failure};

/// The exit code after Ctrl-C.
pub const INTERRUPTED: u8 = 130;

/// Ctrl-C, SIGTERM, and the end of the terminal.
pub struct Signals(Vec<(SignalKind, Signal)>);

impl Signals {
    pub fn catch() -> Result<Signals, Failure> {
        let hangup = Some(SignalKind::hangup()).filter(|it| has_effect(*it));
        let kinds = [SignalKind::interrupt(), SignalKind::terminate()].into_iter().chain(hangup);
        let caught: Result<_, _> = kinds.map(|kind| signal(kind).map(|it| (kind, it))).collect();
        caught.map(Signals).doing(|| "cannot handle signals".to_owned())
    }

    /// Waits for one, and returns the exit code that a shell reports after it.
    pub async fn next(&mut self) -> u8 {
        let (_, index, _) = select_all(self.0.iter_mut().map(|it| Box::pin(it.1.recv()))).await;
        128 + self.0[index].0.as_raw_value() as u8
    }

    /// Does `work` unless a signal comes first.
    pub async fn unless<T>(&mut self, work: impl Future<Output = T>) -> Result<T, u8> {
        tokio::select! {
            biased;
            code = self.next() => Err(code),
            done = work => Ok(done),
        }
    }
}

/// False under `nohup`, which a handler would undo, and where the system does not tell.
fn has_effect(kind: SignalKind) -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let ignored = mask.and_then(|digits| u64::from_str_radix(digits.trim(), 16).ok());
    ignored.is_some_and(|mask| mask >> (kind.as_raw_value() - 1) & 1 == 0)
}
