//! How the ledger learns of acknowledgements that it has missed: it is new, or a power failure has taken its last entries.
//!
//! ```text
//!   a broker starts ──▶ Found: all that its logs have ──▶ the leader commits them ──▶ Acknowledged, Settled
//! ```
//!
//! Between these steps the records are [undecided](super::Account::undecided): their absence is neither a pass nor a loss.
//! A kill takes no entries, so after one nothing is added, and records with weaker acks may still be lost.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use kraft_model::{NodeId, Offset, TopicPartition};
use kraft_platform::mount_id;
use kraft_storage::{boot, read_if_there, replace_file, sync_parent};

use super::flaw::UnwrittenMark;
use super::{Account, Entry, Fact, Ledger, Span, Spans, files};

/// What has happened to the ledger since a broker last started with it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Continuity {
    /// It has all entries that the broker has written.
    Unbroken,
    /// The broker has never started with it.
    New,
    /// The machine has started again, or the ledger's disk was mounted again.
    Interrupted,
}

impl Continuity {
    pub fn of(dir: &Path, node: NodeId) -> Continuity {
        match read_if_there(&boot_file(dir, node)) {
            Ok(None) => Continuity::New,
            Ok(Some(last)) if is_present_cache(dir, &last) => Continuity::Unbroken,
            Ok(Some(_)) | Err(_) => Continuity::Interrupted,
        }
    }
}

fn boot_file(dir: &Path, node: NodeId) -> PathBuf {
    dir.join(format!("{node}.boot"))
}

fn found_file(dir: &Path, node: NodeId) -> PathBuf {
    dir.join(format!("{node}.found"))
}

/// While this stays the same, the page cache has all that was written to the ledger.
fn present_cache(dir: &Path) -> String {
    format!("{}\n{}", boot().unwrap_or_default(), mount_id(dir).unwrap_or_default())
}

/// 0.2.0 has noted only the boot.
fn is_present_cache(dir: &Path, noted: &[u8]) -> bool {
    noted == present_cache(dir).as_bytes() || boot().is_some_and(|boot| noted == boot.as_bytes())
}

/// One of a broker's logs after its recovery.
pub struct LogAtStart {
    pub id: TopicPartition,
    pub records: Spans,
    /// All earlier records were deleted on purpose. `None` if damage may have moved it.
    pub start: Option<Offset>,
    pub last_epoch: i32,
}

/// Why a broker's logs may lack records that the ledger has missed too.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Doubt {
    UnflushedLogs,
    DamagedLogs,
}

/// Notes what a broker's logs have, after a start that is not [`Continuity::Unbroken`]. Waits for the disk.
/// If that fails, the ledger has a flaw.
pub fn note_start(dir: &Path, node: NodeId, logs: &[LogAtStart], doubt: Option<Doubt>) {
    if let Err(error) = write_start(dir, node, logs, doubt) {
        UnwrittenMark::at(files::unwritten_mark(&found_file(dir, node))).set(&error);
    }
}

fn write_start(
    dir: &Path,
    node: NodeId,
    logs: &[LogAtStart],
    doubt: Option<Doubt>,
) -> io::Result<()> {
    // The power has failed before their first sync.
    for path in files::entries_of(dir, node)? {
        if fs::metadata(&path)?.len() == 0 {
            fs::remove_file(&path)?;
        }
    }
    if !logs.is_empty() {
        write_found(dir, node, logs)?;
    }
    match doubt {
        Some(Doubt::UnflushedLogs) => replace_file(&dir.join(format!("{node}.behind")), &[])?,
        Some(Doubt::DamagedLogs) => replace_file(&dir.join(format!("{node}.logs.behind")), &[])?,
        None => {}
    }
    // This comes last, so that a start that is killed before is repeated.
    replace_file(&boot_file(dir, node), present_cache(dir).as_bytes())?;
    sync_parent(dir)
}

/// Keeps what earlier starts have found.
fn write_found(dir: &Path, node: NodeId, logs: &[LogAtStart]) -> io::Result<()> {
    let all = Ledger::read(dir)?;
    let mut own = read_found(dir, node)?;
    own.accounts.retain(|id, _| !all.topics.is_deleted(id.topic));
    let unknown = Account::default();
    for log in logs {
        let id = log.id;
        for &span in log.records.iter() {
            own.add(Entry::Records { id, fact: Fact::Found, span });
        }
        if let Some(span) = missed_deletion(all.accounts.get(&id).unwrap_or(&unknown), log) {
            own.add(Entry::Records { id, fact: Fact::Trimmed, span });
        }
    }
    replace_file(&found_file(dir, node), &own.encode())
}

/// Only the offsets above the known deletions. Below those, a record that is still owed was lost and not deleted.
fn missed_deletion(account: &Account, log: &LogAtStart) -> Option<Span> {
    let start = log.start?;
    let known = account.deleted.end().max(account.trimmed.end()).unwrap_or(Offset::ZERO);
    if start <= known {
        return None;
    }
    let epoch = log.last_epoch.max(account.acknowledged.last_epoch().unwrap_or_default());
    Some(Span::new(epoch, known..start))
}

/// The entries of all of one broker's calls of [`note_start`].
///
/// # Errors
/// If its file cannot be read.
pub fn read_found(dir: &Path, node: NodeId) -> io::Result<Ledger> {
    let mut own = Ledger::default();
    own.add_entries_of(&found_file(dir, node))?;
    Ok(own)
}
