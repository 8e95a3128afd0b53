//! `tests/promised.txt` lists what scripts may rely on. Each item is a line that begins with its kind:
//!
//! ```text
//!   exit 1: topics describe no-such-topic     json topics list: [].id string     name model quorum
//!   metric kraft_topics gauge                 route GET /subjects 200            variable KRAFT_DIR
//! ```
//!
//! The [`tour`] finds the items that the program has, and [`Manual`] says which of them are promised.

mod administration;
mod containers;
mod crash_test;
mod manual;
mod observer;
mod operations;
mod schemas;
mod tour;
mod variables;

use std::collections::BTreeSet;

use self::manual::Manual;
use crate::releases::program::{read, root, write};

type Items = BTreeSet<String>;

const LIST: &str = "tests/promised.txt";

fn listed() -> Items {
    read(&root().join(LIST)).lines().map(str::to_owned).collect()
}

/// With `KRAFT_TEST_BLESS=1` it also adds the new items that the manual shows. It never removes one.
#[test]
fn the_program_has_each_promised_item() {
    let promised = listed();
    let found = tour::visit(&promised);
    let missing = Vec::from_iter(promised.difference(&found));
    assert!(missing.is_empty(), "this build lacks these items of {LIST}: {missing:#?}");
    if std::env::var_os("KRAFT_TEST_BLESS").is_some() {
        let manual = Manual::read();
        let kept = found.iter().filter(|item| promised.contains(*item) || manual.shows(item));
        write(&root().join(LIST), String::from_iter(kept.map(|item| format!("{item}\n"))));
    }
}

#[test]
fn the_manual_shows_each_promised_item() {
    let manual = Manual::read();
    let mut unshown = listed();
    unshown.retain(|item| !manual.shows(item));
    assert!(unshown.is_empty(), "the manual does not show these items of {LIST}: {unshown:#?}");
}

#[test]
fn each_command_whose_json_the_reference_describes_has_promised_fields() {
    let promised = listed();
    let mut commands = manual::commands_with_json();
    assert!(commands.len() > 30, "the reference describes the JSON of {commands:?}");
    commands.retain(|command| {
        let starts = [format!("json {command}: "), format!("json {command} ")];
        !promised.iter().any(|item| starts.iter().any(|start| item.starts_with(start)))
    });
    assert!(commands.is_empty(), "add these commands to the tour, and bless {LIST}: {commands:?}");
}
