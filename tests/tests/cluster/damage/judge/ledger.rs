//! What the producers of one partition were told, and whether a consumer's records agree with it.

use std::collections::{BTreeMap, BTreeSet};

/// Every value occurs once. `None` deletes the key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Entry {
    pub key: String,
    pub value: Option<String>,
    pub timestamp: i64,
}

#[derive(Default)]
pub struct Ledger {
    /// All below it was deleted.
    pub start: i64,
    /// The log ends here or later.
    pub end: i64,
    acknowledged: BTreeMap<i64, Entry>,
    aborted: BTreeSet<i64>,
    /// A plain producer has sent these again, so the log may have them twice.
    pub repeated: Vec<Entry>,
}

impl Ledger {
    pub fn acknowledge(
        &mut self,
        base: i64,
        entries: &[Entry],
        aborts: bool,
    ) -> Result<(), String> {
        if base < self.end {
            return Err(format!("an offset is acknowledged twice: {base}, below {}", self.end));
        }
        self.end = base + entries.len() as i64;
        self.acknowledged.extend((base..).zip(entries.iter().cloned()));
        self.aborted.extend((base..self.end).filter(|_| aborts));
        Ok(())
    }

    /// The right result of a search by timestamp.
    pub fn first_since(&self, timestamp: i64) -> Option<i64> {
        let mut kept = self.acknowledged.range(self.start..);
        kept.find(|(_, entry)| entry.timestamp >= timestamp).map(|(offset, _)| *offset)
    }

    /// `read` is all that a consumer of committed records has got.
    pub fn judge(&self, read: &BTreeMap<i64, Entry>, is_compacted: bool) -> Result<(), String> {
        for (offset, entry) in read {
            if self.aborted.contains(offset) {
                return Err(format!("an aborted record is read: offset {offset}"));
            }
            let expected = self.acknowledged.get(offset);
            if expected.map_or(!self.repeated.contains(entry), |it| it != entry) {
                return Err(format!("a record was never acknowledged: {entry:?} at {offset}"));
            }
        }
        let committed = self.acknowledged.range(self.start..);
        let mut later_keys = BTreeSet::new();
        for (offset, entry) in committed.rev().filter(|it| !self.aborted.contains(it.0)) {
            let is_replaced = !later_keys.insert(&entry.key);
            if read.contains_key(offset) || (is_compacted && is_replaced) {
                continue;
            }
            if entry.value.is_some() {
                return Err(format!("an acknowledged record is missing: offset {offset}"));
            }
            let last = read.values().rfind(|it| it.key == entry.key);
            if !is_compacted || last.is_some_and(|it| it.value.is_some()) {
                return Err(format!("a deleted key is back: {:?}", entry.key));
            }
        }
        Ok(())
    }
}
