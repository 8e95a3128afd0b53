//! The audit log of a broker: logins, denied operations and changes, one JSON object on each line.
//!
//! ```text
//!  connections ──▶ Audit::record ──▶ Backlog (limits, counts the rest) ──▶ own thread ──▶ AuditFile
//! ```
//!
//! No client waits for the audit log's disk.

mod backlog;
mod entry;
mod file;

use std::io;
use std::path::PathBuf;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use kraft_model::NodeId;

pub use entry::{Details, Event, Subject, TEXT_BYTES};

use self::backlog::Backlog;
use self::file::AuditFile;
use crate::failed_logins::FailedLogins;
use crate::rarely::Rarely;

/// How often an idle writer looks for counts of omitted lines, and repeats a failed write.
const LOOK: Duration = Duration::from_secs(1);

/// `audit.log.*`
#[derive(Clone, Debug)]
pub struct AuditConfig {
    pub dir: PathBuf,
    pub all: bool,
    pub segment_bytes: u64,
}

/// Clones write to the same log. The default writes nothing.
#[derive(Clone, Debug, Default)]
pub struct Audit(Option<Log>);

#[derive(Clone, Debug)]
struct Log {
    backlog: Arc<Mutex<Backlog>>,
    /// Wakes the writer, which ends with the last sender.
    wake: SyncSender<()>,
    all: bool,
    handshakes: FailedLogins,
}

impl Audit {
    /// # Errors
    /// If the file cannot be opened.
    pub fn open(config: Option<&AuditConfig>, node: NodeId) -> io::Result<Audit> {
        let Some(config) = config else { return Ok(Audit::default()) };
        let path = config.dir.join(format!("audit-{node}.log"));
        let file = AuditFile::open(path, config.segment_bytes)?;
        let backlog = Arc::new(Mutex::new(Backlog::new(Instant::now())));
        let (wake, woken) = sync_channel(1);
        let handshakes = FailedLogins::new(Duration::ZERO);
        let log = Log { backlog: Arc::clone(&backlog), wake, all: config.all, handshakes };
        kraft_platform::spawn_thread("audit", move || write(file, &backlog, &woken))?;
        Ok(Audit(Some(log)))
    }

    pub fn is_on(&self) -> bool {
        self.0.is_some()
    }

    pub fn wants(&self, event: Event) -> bool {
        self.0.as_ref().is_some_and(|log| log.all || event != Event::Accessed)
    }

    /// Failed TLS handshakes of an address share one line a second, because all addresses have one budget.
    pub fn record_failed_handshake(&self, subject: Subject<'_>, cause: &str, now: Instant) {
        if let Some(log) = &self.0
            && let Some(count) = log.handshakes.count(subject.address, now).logged
        {
            let details = || vec![("cause", cause.into()), ("count", count.into())];
            self.record(Event::LoginFailed, subject, details);
        }
    }

    /// Adds a line. `details` is called only if the line is written.
    pub fn record(&self, event: Event, subject: Subject<'_>, details: impl FnOnce() -> Details) {
        if let Some(log) = self.0.as_ref().filter(|_| self.wants(event)) {
            let line = || entry::line(event, subject, details());
            if lock(&log.backlog).add(subject.principal, event, line) {
                // If the channel is full, the writer wakes anyway.
                let _ = log.wake.try_send(());
            }
        }
    }
}

fn lock(backlog: &Mutex<Backlog>) -> MutexGuard<'_, Backlog> {
    backlog.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Lines that cannot be written are kept. Later ones wait in the backlog meanwhile.
fn write(mut file: AuditFile, backlog: &Mutex<Backlog>, woken: &Receiver<()>) {
    let (mut lines, logged) = (Vec::new(), Rarely::default());
    while woken.recv_timeout(LOOK) != Err(RecvTimeoutError::Disconnected) {
        if lines.is_empty() {
            lines = lock(backlog).take(Instant::now()).into_bytes();
        }
        if let Err(error) = file.append(&mut lines)
            && logged.now()
        {
            tracing::error!(%error, "the audit log cannot be written: check audit.log.dir and its disk");
        }
    }
}
