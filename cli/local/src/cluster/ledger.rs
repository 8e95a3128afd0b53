//! Begins the ledger of a cluster. Its brokers then add the records that they have already.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::Path;

use kraft_base::ledger::ledger_dir;
use kraft_output::{Context, Failure, notice, warn};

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

/// From now on, a run by a release without a ledger makes this one outdated.
pub fn create_empty_ledger(cluster: &Path) -> io::Result<()> {
    let dir = ledger_dir(cluster);
    fs::create_dir_all(&dir)?;
    File::create(dir.join(KEPT)).map(drop)
}

fn is_kept(cluster: &Path) -> bool {
    ledger_dir(cluster).join(KEPT).exists()
}

/// Does nothing if the cluster has a ledger of its last run. No node may run.
///
/// # Errors
/// If an outdated ledger cannot be deleted. It would look current after this start.
pub fn begin_ledger(cluster: &Path) -> Result<(), Failure> {
    let dir = ledger_dir(cluster);
    match LedgerState::of(cluster) {
        LedgerState::Current => return Ok(()),
        LedgerState::Missing => {}
        LedgerState::Outdated => {
            notice("an older kraft has run this cluster, so --verify begins a new ledger");
            fs::remove_dir_all(&dir).doing(|| format!("cannot delete {}", dir.display()))?;
        }
    }
    if let Err(error) = create_empty_ledger(cluster) {
        // Still true: the nodes run without a ledger, and `--verify` has a gap.
        warn(format!("--verify cannot check records: cannot create {}: {error}", dir.display()));
    }
    Ok(())
}
