//! This module measures how long each client needs after a fault until it succeeds again where the
//! fault has hit it: in a partition that it writes or reads, or in its group.

use std::collections::{BTreeMap, VecDeque};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use kraft_base::tap::Entry;
use kraft_model::TopicPartition;

use crate::report::Recovery;
use crate::room::{Room, push_recent};

/// A client that has not used a node for so long does not notice its fault.
const RECENT_MS: i64 = 3_000;
/// The report has so many of the most recent recoveries.
const MOST_RECOVERIES: usize = 1_000;

/// What a request is for.
#[derive(Hash)]
pub(crate) enum Target<'a> {
    Produce(TopicPartition),
    Fetch(TopicPartition),
    Group(&'a str),
}

#[derive(Default)]
pub(crate) struct Recoveries {
    /// Each client's last success for each target, by client id and by the hash of the target.
    uses: BTreeMap<String, BTreeMap<u64, Use>>,
    journal: Journal,
    /// For each node, the injected error that is on its way to a client.
    injected_errors: BTreeMap<i32, String>,
}

#[derive(Default)]
struct Use {
    node: i32,
    connection: u64,
    at_ms: i64,
    /// The number of the recovery that the next success completes.
    awaited_recovery: Option<usize>,
}

/// The recent recoveries. Each has a number, which stays when older ones are forgotten.
#[derive(Default)]
struct Journal {
    entries: VecDeque<JournalEntry>,
    forgotten: usize,
}

struct JournalEntry {
    recovery: Recovery,
    fault_ms: i64,
}

impl Journal {
    /// Adds a recovery that is not complete, and returns its number.
    fn begin(&mut self, fault: String, client: String, fault_ms: i64) -> usize {
        let number = self.forgotten + self.entries.len();
        let entry = JournalEntry { recovery: Recovery { fault, client, ms: None }, fault_ms };
        if push_recent(&mut self.entries, entry, MOST_RECOVERIES).is_some() {
            self.forgotten += 1;
        }
        number
    }

    /// Completes a recovery, unless it is forgotten or an earlier success has completed it.
    fn complete(&mut self, number: usize, now_ms: i64) {
        if let Some(index) = number.checked_sub(self.forgotten)
            && let Some(entry) = self.entries.get_mut(index)
        {
            entry.recovery.ms.get_or_insert(now_ms - entry.fault_ms);
        }
    }
}

impl Recoveries {
    pub(crate) fn response(
        &mut self,
        entry: &Entry,
        target: Target<'_>,
        is_success: bool,
        room: &mut Room,
    ) {
        let target_hash = BuildHasherDefault::<DefaultHasher>::new().hash_one(target);
        let Some(uses) = room.entry(&mut self.uses, &entry.client) else { return };
        let Some(last_use) = room.entry(uses, &target_hash) else { return };
        if is_success {
            if let Some(number) = last_use.awaited_recovery {
                self.journal.complete(number, entry.at_ms);
            }
            let &Entry { node, connection, at_ms, .. } = entry;
            *last_use = Use { node, connection, at_ms, awaited_recovery: None };
        } else if let Some(error) = self.injected_errors.remove(&entry.node)
            && last_use.awaited_recovery.is_none()
        {
            let number = self.journal.begin(error, entry.client.clone(), entry.at_ms);
            last_use.awaited_recovery = Some(number);
        }
    }

    /// Notes that the node's next error response is an injected one.
    pub(crate) fn injected(&mut self, node: i32, what: &str) {
        self.injected_errors.insert(node, what.to_owned());
    }

    /// A client that has closed its connection does not notice a later fault of that node.
    pub(crate) fn closed(&mut self, connection: u64) {
        for last_use in self.uses.values_mut().flat_map(BTreeMap::values_mut) {
            if last_use.connection == connection {
                last_use.at_ms = 0;
            }
        }
    }

    /// Begins one recovery for each client that has recently used the node of a fault.
    pub(crate) fn fault(&mut self, entry: &Entry, what: &str) {
        for (client, uses) in &mut self.uses {
            let mut number = None;
            for last_use in uses.values_mut() {
                let is_hit =
                    last_use.node == entry.node && entry.at_ms - last_use.at_ms <= RECENT_MS;
                if !is_hit || last_use.awaited_recovery.is_some() {
                    continue;
                }
                if number.is_none() {
                    let fault = format!("{what} {}", entry.node);
                    number = Some(self.journal.begin(fault, client.clone(), entry.at_ms));
                }
                last_use.awaited_recovery = number;
            }
        }
    }

    pub(crate) fn all(&self) -> Vec<Recovery> {
        self.journal.entries.iter().map(|entry| entry.recovery.clone()).collect()
    }
}
