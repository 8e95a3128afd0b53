//! Empty files in the ledger's directory, which say what the ledger covers.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use kraft_base::ledger::ledger_dir;

use super::state::SupervisorState;

/// The ledger began with a supervisor that sets [`SupervisorState::keeps_ledger`].
const KEPT: &str = "supervisor.kept";

/// Whether the cluster in a directory has a ledger of its last run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum LedgerState {
    Current,
    /// Its directory is missing or empty.
    Missing,
    /// A release without a ledger has run the cluster since.
    Outdated,
}

impl LedgerState {
    /// A ledger that cannot be read counts as current, so that nothing replaces it.
    pub(crate) fn of(cluster: &Path) -> LedgerState {
        let dir = ledger_dir(cluster);
        let is_missing = match fs::read_dir(&dir) {
            Ok(mut files) => files.next().is_none(),
            Err(error) => error.kind() == ErrorKind::NotFound,
        };
        let is_of_older_release =
            |last: SupervisorState| !last.nodes.is_empty() && !last.keeps_ledger;
        if is_missing {
            LedgerState::Missing
        } else if is_kept(cluster) && SupervisorState::load(cluster).is_ok_and(is_of_older_release)
        {
            LedgerState::Outdated
        } else {
            LedgerState::Current
        }
    }
}

/// Creates the ledger of a cluster that has no records yet.
pub fn create_empty_ledger(cluster: &Path) -> io::Result<()> {
    fs::create_dir(ledger_dir(cluster))?;
    mark_as_kept(cluster)
}

/// From now on, a run by a release without a ledger makes the ledger outdated.
pub(crate) fn mark_as_kept(cluster: &Path) -> io::Result<()> {
    File::create(ledger_dir(cluster).join(KEPT)).map(drop)
}

pub(crate) fn is_kept(cluster: &Path) -> bool {
    ledger_dir(cluster).join(KEPT).exists()
}

/// This file exists once the ledger has the records that were in the volume of a broker's container.
pub(crate) fn volume_mark(cluster: &Path, broker: i32) -> PathBuf {
    ledger_dir(cluster).join(format!("{broker}.volume"))
}
