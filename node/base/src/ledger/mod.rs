//! What the brokers of a local cluster have acknowledged with `acks=all`, and deleted on purpose. `--verify` compares the
//! logs with it.
//!
//! ```text
//!   shards ──▶ LedgerWriter ──▶ DIR/acknowledged/NODE-SHARD, a file for each ──▶ Ledger ──▶ --verify
//! ```
//!
//! The files are outside the nodes' directories, so no injected fault reaches them, and they outlive a removed broker.
//! A record is known by its topic's id, its partition, its leader epoch and its offset: a record that takes the place of
//! a lost one has another epoch. Read on: [`Ledger`], then [`Spans`].

mod entry;
mod spans;
#[cfg(test)]
mod tests;
mod writer;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

use kraft_model::{NodeId, TopicPartition};
use kraft_storage::{read_if_there, replace_file, sync_parent};

pub use entry::{Entry, Fact};
pub use spans::{Span, Spans};
pub use writer::LedgerWriter;

/// The extension of an empty file that exists while a shard has entries that it cannot write, and after the loss of entries.
const BEHIND: &str = "behind";

/// Where the cluster in this directory has its ledger.
pub fn ledger_dir(cluster: &Path) -> PathBuf {
    cluster.join("acknowledged")
}

/// A real power failure takes the last entries. If the broker `may_lack_records` after one, the ledger cannot tell which, and
/// counts as incomplete from then on. Waits for the disk.
///
/// # Errors
/// If a file cannot be written.
pub fn note_boot(dir: &Path, node: NodeId, boot: &str, may_lack_records: bool) -> io::Result<()> {
    let path = dir.join(format!("{node}.boot"));
    match read_if_there(&path)? {
        Some(last) if last == boot.as_bytes() => return Ok(()),
        Some(_) if may_lack_records => replace_file(&path.with_extension(BEHIND), &[])?,
        _ => {}
    }
    replace_file(&path, boot.as_bytes())?;
    sync_parent(dir)
}

/// The sum of entries, in whatever order they were written.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Ledger {
    pub accounts: BTreeMap<TopicPartition, Account>,
    /// Some entries are damaged, or could not be written.
    pub is_incomplete: bool,
}

/// The offsets of one partition for each [`Fact`].
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Account {
    pub acknowledged: Spans,
    pub deleted: Spans,
    pub given_up: Spans,
}

impl Account {
    /// The records that the partition must have.
    pub fn owed(&self) -> Spans {
        self.acknowledged.without(&self.deleted)
    }
}

impl Ledger {
    /// Reads the files of all shards, which may be writing.
    ///
    /// # Errors
    /// If the directory or one of the files cannot be read.
    pub fn read(dir: &Path) -> io::Result<Ledger> {
        let mut ledger = Ledger::default();
        for file in fs::read_dir(dir)? {
            let path = file?.path();
            match path.extension() {
                None => ledger.add_encoded(&fs::read(&path)?),
                Some(extension) => ledger.is_incomplete |= extension == BEHIND,
            }
        }
        Ok(ledger)
    }

    /// Creates a ledger's directory with these entries. After an interruption there is no such directory. Waits for the disk.
    ///
    /// # Errors
    /// If it cannot be written.
    pub fn create(&self, dir: &Path) -> io::Result<()> {
        let draft = dir.with_extension("new");
        fs::create_dir_all(&draft)?;
        self.write_as_beginning(&draft)?;
        fs::rename(&draft, dir)?;
        sync_parent(dir)
    }

    /// Replaces the entries with which the ledger in `dir` began. Those of the brokers stay. Waits for the disk.
    ///
    /// # Errors
    /// If they cannot be written.
    pub fn write_as_beginning(&self, dir: &Path) -> io::Result<()> {
        replace_file(&dir.join("earlier"), &self.encode())
    }

    /// The records that this partition must have.
    pub fn owed(&self, id: TopicPartition) -> Spans {
        self.accounts.get(&id).map(Account::owed).unwrap_or_default()
    }

    pub fn add(&mut self, Entry { id, fact, span }: Entry) {
        let account = self.accounts.entry(id).or_default();
        match fact {
            Fact::Acknowledged => account.acknowledged.add(span),
            Fact::Deleted => account.deleted.add(span),
            Fact::GivenUp => account.given_up.add(span),
        }
    }

    /// A kill can cut the last entry short, and a power failure can leave zeros in the place of the last ones.
    fn add_encoded(&mut self, bytes: &[u8]) {
        let (entries, _) = bytes.as_chunks::<{ entry::SIZE }>();
        for encoded in entries.iter().filter(|encoded| **encoded != [0; entry::SIZE]) {
            match Entry::decode(encoded) {
                Some(entry) => self.add(entry),
                None => self.is_incomplete = true,
            }
        }
    }

    fn entries(&self) -> Vec<Entry> {
        let mut entries = Vec::new();
        for (&id, account) in &self.accounts {
            for (fact, spans) in [
                (Fact::Acknowledged, &account.acknowledged),
                (Fact::Deleted, &account.deleted),
                (Fact::GivenUp, &account.given_up),
            ] {
                entries.extend(spans.iter().map(|&span| Entry { id, fact, span }));
            }
        }
        entries
    }

    fn encode(&self) -> Vec<u8> {
        let mut bytes = entry::encode_all(&self.entries());
        if self.is_incomplete {
            bytes.extend(entry::DAMAGED);
        }
        bytes
    }
}
