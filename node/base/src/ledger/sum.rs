//! Moves the entries of a shard's full file into its sum, while the shard appends to its other file.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use kraft_model::TopicId;
use kraft_storage::replace_file;
use tracing::warn;

use super::{Ledger, entry};

/// A file is summed up at this size, or at the size of the last sum if that is larger.
pub(super) const SUM_AT: usize = 256 << 10;
/// The spans that a sum keeps for one leader epoch of a partition.
pub(super) const SPANS_PER_EPOCH: usize = 16;

#[must_use = "the file grows until this has run"]
pub struct SumJob {
    pub(super) dir: PathBuf,
    pub(super) full: PathBuf,
    pub(super) sum: PathBuf,
    /// While this exists, the shard stays away from the full file.
    pub(super) _running: Arc<()>,
}

impl SumJob {
    /// Waits for the disk. `exists` says which topics the cluster has. After a failure the entries stay in their file.
    pub fn run(self, exists: &dyn Fn(TopicId) -> bool) {
        if let Err(error) = self.sum_up(exists) {
            warn!(%error, path = %self.full.display(), "the ledger of --verify cannot be summed up");
        }
    }

    fn sum_up(&self, exists: &dyn Fn(TopicId) -> bool) -> io::Result<()> {
        let mut own = Ledger::default();
        own.add_entries_of(&self.sum)?;
        own.add_entries_of(&self.full)?;
        shorten(&mut own);
        // Few sums are worth reading the files of all nodes.
        let is_large = own.entries().len() * entry::SIZE > SUM_AT / 2;
        if is_large || own.accounts.keys().any(|id| !exists(id.topic)) {
            let all = Ledger::read(&self.dir)?;
            own.accounts.retain(|id, _| exists(id.topic) || all.topics.kept(id.topic).is_some());
            if is_large {
                forget_deleted(&mut own, &all);
            }
        }
        replace_file(&self.sum, &own.encode())?;
        replace_file(&self.full, &entry::BLANK)
    }
}

pub(super) fn shorten(ledger: &mut Ledger) {
    for account in ledger.accounts.values_mut() {
        account.acknowledged = account.owed();
        account.acknowledged.limit(SPANS_PER_EPOCH);
    }
}

/// Removes acknowledgements of records that any leader has deleted. A deletion goes when no file has them any more.
fn forget_deleted(own: &mut Ledger, all: &Ledger) {
    for (id, account) in &mut own.accounts {
        let Some(of_all) = all.accounts.get(id) else { continue };
        let mut noted = of_all.acknowledged.clone();
        noted.add_all(&of_all.found);
        account.acknowledged = account.acknowledged.without(&of_all.deleted);
        account.deleted = account.deleted.within(&noted);
        account.given_up = account.given_up.without(&of_all.deleted);
    }
}
