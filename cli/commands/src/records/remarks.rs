//! What the user is told about an input: its form, and what is left out.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use kraft_admin::output::notice;
use kraft_admin::visible::visible;

/// Values that are taken for records can have any number of unknown fields.
const MOST: usize = 100;

/// Of the process, because a fixture's files are read several times.
static SAID: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

pub(super) struct Remarks {
    /// `'orders.jsonl'`, or `standard input`.
    pub name: String,
}

impl Remarks {
    pub(super) fn say(&self, text: &str) {
        once(format!("{}: {text}", self.name));
    }

    pub(super) fn warn(&self, text: &str) {
        once(format!("warning: {}: {text}", self.name));
    }

    pub(super) fn ignore(&self, what: &str, name: &str) {
        self.warn(&format!(
            "the {what} \"{name}\" is ignored; a record has key, value, headers, each also with _hex, and timestamp_ms"
        ));
    }
}

fn once(text: String) {
    let mut said = SAID.lock().unwrap_or_else(PoisonError::into_inner);
    if said.len() < MOST && !said.contains(&text) {
        notice(&visible(&text));
        said.insert(text);
    }
}
