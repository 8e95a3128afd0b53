//! The part of the story for the write-ahead journal: acknowledged records that no segment has after a power failure.

use kraft_tests::local::Local;

use crate::releases::program::{files, has_extension, run, words, write};

pub const QUESTIONS: [&str; 1] = ["consume journaled"];

pub fn tell(local: &Local) {
    run(local, "topics create journaled");
    local.feed(&words("produce journaled"), b"first\n");
    local.feed(&words("produce journaled"), b"second\n");
}

/// The nodes are dead, and have not synced these segments.
pub fn lose_page_cache(local: &Local) {
    for node in 1..=3 {
        let mut segments =
            files(&local.cluster_dir().join(format!("node-{node}/data/journaled-0")));
        segments.retain(|file| has_extension(file, "log"));
        assert_eq!(segments.len(), 1, "node {node} has a replica");
        write(&segments[0], "");
    }
}
