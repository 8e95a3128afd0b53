//! What the user is told about an input: its form, and what is left out.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError};

use kraft_output::{notice, visible};

use super::record::Purpose;

/// Values that are taken for records can have any number of unknown fields.
const MOST: usize = 100;
const PARTITIONS: usize = 65_536;

/// Of the process, because a fixture's files are read several times.
static SAID: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

pub(super) struct Remarks {
    /// `'orders.jsonl'`, or `standard input`.
    pub name: String,
    /// Where the last record with a place was read: its topic, and the offset in each partition.
    last: RefCell<(Option<String>, BTreeMap<String, i64>)>,
}

impl Remarks {
    pub(super) fn about(name: String) -> Remarks {
        Remarks { name, last: RefCell::default() }
    }

    /// Takes the place at which a tool has read a record.
    pub(super) fn follow(&self, topic: Option<&str>, partition: &str, offset: Option<&str>) {
        let (known, offsets) = &mut *self.last.borrow_mut();
        if topic.is_some() && topic != known.as_deref() {
            if known.is_some() {
                self.warn("it has records of several topics, which all go into one");
            }
            (*known, *offsets) = (topic.map(str::to_owned), BTreeMap::new());
        }
        if let Some(offset) =
            offset.and_then(|it| it.parse().ok()).filter(|_| offsets.len() < PARTITIONS)
            && offsets.insert(partition.to_owned(), offset) > Some(offset)
        {
            self.warn("its offsets fall, and records are written in the file's order; if the newest comes first, reverse it");
        }
    }

    pub(super) fn say(&self, text: &str) {
        once(format!("{}: {text}", self.name));
    }

    pub(super) fn warn(&self, text: &str) {
        // Still true: each record is written whole, and `produce` refuses input that it would drop.
        once(format!("warning: {}: {text}", self.name));
    }

    /// A fixture may have notes beside its records, because stored ones do.
    pub(super) fn unknown(&self, what: &str, name: &str, purpose: Purpose) -> Result<(), String> {
        let known = "a record has key, value, headers, each also with _hex, and timestamp_ms";
        if purpose == Purpose::Produce {
            return Err(format!(
                "the {what} \"{name}\" would be lost, because {known}; move it into the value, or remove it"
            ));
        }
        self.warn(&format!("the {what} \"{name}\" is ignored; {known}"));
        Ok(())
    }
}

fn once(text: String) {
    let mut said = SAID.lock().unwrap_or_else(PoisonError::into_inner);
    if said.len() < MOST && !said.contains(&text) {
        notice(&visible(&text));
        said.insert(text);
    }
}
