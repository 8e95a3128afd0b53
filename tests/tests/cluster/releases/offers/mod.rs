//! What a program offers, as lines of text that begin with their kind:
//!
//! ```text
//!   command topics create                  option topics create -p VALUE     value produce --acks all
//!   exit 1: topics describe no-such        json topics list: [].id string    model quorum
//!   key log.flush                          variable KRAFT_DIR                metric kraft_topics gauge
//!   route node GET /health 200             notice READY=1                    kit go func Node(int) Which
//!   config topic retention.ms               json crash-test: /verdict = "broken"
//! ```
//!
//! The same code asks a release and this build. Source code only suggests what to ask, except for the kits.

mod administration;
pub mod command_line;
mod containers;
mod crash_test;
pub mod http;
pub mod keys;
pub mod kits;
mod observer;
mod operations;
mod schemas;
pub mod tour;
pub mod variables;

use std::collections::BTreeSet;
use std::path::Path;

use crate::releases::program::{read, releases, root};

pub type Items = BTreeSet<String>;

/// Everything that the program offers. `source` is its checkout.
pub fn record(source: &Path) -> Items {
    let mut items = command_line::discovered(source);
    items.extend(keys::discovered(source));
    items.extend(variables::offered());
    items.extend(kits::offered(source));
    items.extend(tour::offered(&Items::new()));
    let unvisited = tour::unvisited(&items);
    assert!(unvisited.is_empty(), "add these commands to offers/tour.rs: {unvisited:?}");
    items
}

/// Fails if a release has an item of these kinds that `offered` does not return. It gets the items of all releases.
#[track_caller]
pub fn assert_offered(kinds: &[&str], offered: impl FnOnce(&Items) -> Items) {
    let is_of_kinds = |line: &&str| line.split(' ').next().is_some_and(|it| kinds.contains(&it));
    let lists = releases().into_iter().map(|folder| (read(&folder.join("offered.txt")), folder));
    let lists: Vec<_> = lists.collect();
    let exceptions = read(&root().join("tests/releases/exceptions.txt"));
    let exceptions: Vec<&str> = exceptions.lines().filter(is_of_kinds).collect();
    let lines = lists.iter().flat_map(|(list, _)| list.lines().filter(is_of_kinds));
    let wanted: Items = lines.filter(|it| !exceptions.contains(it)).map(str::to_owned).collect();
    assert!(!wanted.is_empty(), "no release has one of {kinds:?}");

    let offered = offered(&wanted);
    let with_releases = |item: &String| {
        let having = lists.iter().filter(|(list, _)| list.lines().any(|line| line == item));
        let names: Vec<_> = having.filter_map(|(_, folder)| folder.file_name()?.to_str()).collect();
        format!("\n  {item}   ({})", names.join(", "))
    };
    let missing: String = wanted.difference(&offered).map(with_releases).collect();
    assert!(missing.is_empty(), "releases have offered what this build lacks:{missing}");
    let is_back: Vec<_> = exceptions.into_iter().filter(|it| offered.contains(*it)).collect();
    assert!(is_back.is_empty(), "remove these from exceptions.txt: {is_back:?}");
}
