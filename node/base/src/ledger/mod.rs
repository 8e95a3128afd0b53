//! What the brokers of a local cluster have acknowledged with `acks=all`, and deleted on purpose. `--verify` compares the
//! logs with it.
//!
//! ```text
//!   shards ───────────▶ LedgerWriter ─┐
//!   a broker's start ─▶ note_start ───┼─▶ DIR/acknowledged ──▶ Ledger ──▶ --verify
//!   the metadata ─────▶ TopicWriter ──┘
//! ```
//!
//! The files are outside the nodes' directories, so no injected fault reaches them, and they outlive a removed broker.
//! A record is known by its topic's id, its partition, its leader epoch and its offset: a record that takes the place of
//! a lost one has another epoch. Read on: [`Account`], then `start` for what a power failure does, and `files`.

mod account;
mod entry;
mod files;
mod flaw;
mod spans;
mod start;
mod sum;
#[cfg(test)]
mod tests;
mod topics;
mod writer;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

use kraft_model::{NodeId, TopicPartition};
use kraft_storage::read_if_there;

pub use account::Account;
pub use entry::{Entry, Fact};
pub use files::sync_entries;
use files::{Kind, LedgerFile};
pub use flaw::Flaw;
pub use spans::{Span, Spans};
pub use start::{Continuity, Doubt, LogAtStart, note_start, read_found};
pub use sum::SumJob;
pub use topics::{TopicWriter, Topics};
pub use writer::{LedgerWriter, RETRY};

/// Where the cluster in this directory has its ledger.
pub fn ledger_dir(cluster: &Path) -> PathBuf {
    cluster.join("acknowledged")
}

/// The sum of entries, in whatever order they were written, and however often.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Ledger {
    pub accounts: BTreeMap<TopicPartition, Account>,
    pub topics: Topics,
    /// The brokers that have noted which records they had before this ledger began.
    pub brokers: BTreeSet<NodeId>,
    pub flaws: BTreeSet<Flaw>,
}

impl Ledger {
    /// Reads the files of all nodes, which may be writing.
    ///
    /// # Errors
    /// If the directory or one of the files cannot be read.
    pub fn read(dir: &Path) -> io::Result<Ledger> {
        let mut ledger = Ledger::default();
        // Entries move into a sum before they leave their file, so in this order none is missed.
        for file in files::list(dir)?.iter().filter(|file| file.kind != Kind::Sum) {
            ledger.add_file(file)?;
        }
        for file in files::list(dir)?.iter().filter(|file| file.kind == Kind::Sum) {
            ledger.add_file(file)?;
        }
        Ok(ledger)
    }

    /// The records that this partition must have.
    pub fn owed(&self, id: TopicPartition) -> Spans {
        self.accounts.get(&id).map(Account::owed).unwrap_or_default()
    }

    /// The records of this partition that may have been acknowledged.
    pub fn undecided(&self, id: TopicPartition) -> Spans {
        self.accounts.get(&id).map(Account::undecided).unwrap_or_default()
    }

    fn add(&mut self, entry: Entry) {
        match entry {
            Entry::Records { id, fact, span } => {
                self.accounts.entry(id).or_default().add(fact, span)
            }
            Entry::Settled { id, epoch } => self.accounts.entry(id).or_default().settle(epoch),
        }
    }

    fn add_file(&mut self, file: &LedgerFile) -> io::Result<()> {
        match file.kind {
            Kind::Entries | Kind::Sum | Kind::Found => self.add_entries_of(&file.path)?,
            Kind::Beginning => {
                let bytes = read_if_there(&file.path)?.unwrap_or_default();
                self.add_encoded(&bytes, Flaw::UnknownBeginning);
            }
            Kind::Topics => {
                let bytes = read_if_there(&file.path)?.unwrap_or_default();
                self.flaws.extend(self.topics.add_encoded(&bytes).err());
            }
            Kind::Started(broker) => {
                self.brokers.insert(broker);
            }
            Kind::Flaw(flaw) => {
                self.flaws.insert(flaw);
            }
            Kind::Other => {}
        }
        Ok(())
    }

    /// A file that does not exist has no entries.
    fn add_entries_of(&mut self, path: &Path) -> io::Result<()> {
        let Some(bytes) = read_if_there(path)? else { return Ok(()) };
        if bytes.is_empty() {
            self.flaws.insert(Flaw::EmptyFile);
        }
        self.add_encoded(&bytes, Flaw::Damaged);
        Ok(())
    }

    /// A kill can cut the last entry short, and a power failure can leave zeros in the place of the last ones.
    fn add_encoded(&mut self, bytes: &[u8], if_invalid: Flaw) {
        let (entries, _cut_short) = bytes.as_chunks::<{ entry::SIZE }>();
        for encoded in entries.iter().filter(|encoded| **encoded != entry::BLANK) {
            match Entry::decode(encoded) {
                Some(entry) => self.add(entry),
                None => {
                    self.flaws.insert(if_invalid);
                }
            }
        }
    }

    fn entries(&self) -> Vec<Entry> {
        self.accounts.iter().flat_map(|(&id, account)| account.entries(id)).collect()
    }

    /// The content of a file with these accounts. It is damaged if the files that they came from were.
    fn encode(&self) -> Vec<u8> {
        let mut bytes = if self.flaws.is_empty() { entry::BLANK } else { entry::DAMAGED }.to_vec();
        bytes.extend(entry::encode_all(&self.entries()));
        bytes
    }
}
