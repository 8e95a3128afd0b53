//! The keys that a node's file may have, and their enumerated values. The tour lists those that have an effect.

use std::collections::BTreeSet;
use std::path::Path;

use kraft_tests::local::Local;

use super::Items;
use crate::releases::program::{literals, printed, sources, words, write};

/// No release has it.
const UNKNOWN: &str = "no-such-key";

/// Tries each string of the source code that looks like a key.
pub fn discovered(source: &Path) -> Items {
    let folders = ["node/config/src", "model/src/metadata"];
    let text = folders.map(|folder| sources(&source.join(folder), "rs")).concat();
    let is_key = |text: &&str| {
        let is_word = |word: &str| {
            !word.is_empty()
                && word.bytes().all(|it| it.is_ascii_lowercase() || it.is_ascii_digit())
        };
        text.starts_with(char::is_alphabetic) && text.split('.').all(is_word)
    };
    // These have the prefix of a listener, or are examples in tests.
    let is_general = |key: &&str| !key.starts_with("listener.name.");
    let keys = text.lines().flat_map(literals).filter(is_key).filter(is_general);
    accepted(keys.collect())
}

pub fn confirmed(wanted: &Items) -> Items {
    accepted(wanted.iter().map(|item| words(item)[1]).collect())
}

/// Releases up to 8d60f627 lose one of two keys in a file if it is the beginning of the other. So the keys of a
/// file have the same number of dots.
fn accepted(keys: BTreeSet<&str>) -> Items {
    let dots = |key: &str| key.matches('.').count();
    let counts: BTreeSet<usize> = keys.iter().map(|key| dots(key)).collect();
    let with = |count| keys.iter().copied().filter(|key| dots(key) == count).collect();
    let alike: Vec<Vec<&str>> = counts.into_iter().map(with).collect();
    alike.iter().flat_map(|keys| keys.chunks(15)).flat_map(accepted_together).collect()
}

/// A node reports up to 20 errors of its file at once. With an invalid value for each key, it names the valid ones.
fn accepted_together(keys: &[&str]) -> Items {
    let local = Local::empty();
    let lines: String = keys.iter().chain(&[UNKNOWN]).map(|key| format!("{key}=?\n")).collect();
    write(&local.dir.path().join("node.properties"), lines);
    let errors = printed(&local.output(&words("node --config node.properties")));
    let is_refused = |key: &str| errors.contains(&format!(" a key '{key}'"));
    assert!(is_refused(UNKNOWN), "the error for an unknown key has changed: {errors}");
    let mut items = Items::new();
    for key in keys.iter().filter(|key| !is_refused(key)) {
        items.insert(format!("key {key}"));
        let error = errors.lines().find_map(|line| line.split_once(&format!(" {key}=?: ")));
        let values = error.and_then(|(_, expected)| {
            expected.split_once("one of ").or(expected.split_once("list of "))
        });
        let values = values.into_iter().flat_map(|(_, values)| values.split(", "));
        items.extend(values.map(|value| format!("key {key} = {value}")));
    }
    items
}
