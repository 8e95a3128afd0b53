//! The ledger of a local cluster at a broker's start.

use std::path::Path;

use kraft_base::ledger::{self, Ledger};
use kraft_model::{EpochEnd, NodeId, TopicPartition};
use kraft_storage::{FoundLog, boot, fs};

/// A temporary cluster does not outlive its boot.
pub(super) fn note_boot(dir: &Path, me: NodeId, may_lack_records: bool) {
    if !fs::skips_syncs()
        && let Some(boot) = boot()
        && let Err(error) = ledger::note_boot(dir, me, &boot, may_lack_records)
    {
        tracing::warn!(%error, dir = %dir.display(), "this start cannot be noted for --verify");
    }
}

/// The ledger also knows the records that were committed after the last checkpoint.
pub(super) fn expect_acknowledged(dir: &Path, logs: &mut [(TopicPartition, FoundLog)]) {
    // `--verify` reports a ledger that cannot be read.
    let ledger = Ledger::read(dir).unwrap_or_default();
    for (id, log) in logs {
        if let Some(last) = ledger.owed(*id).iter().filter(|span| span.is_certain()).last() {
            log.expect(EpochEnd { epoch: last.epoch, end: last.to });
        }
    }
}
