//! A node with an invalid configuration, an unsuitable machine, a damaged disk or invalid requests
//! reports the error or recovers, and no acknowledged record is lost.

mod configuration;
mod frames;
mod limits;
mod machine;
mod metadata;
mod peers;
mod records;

use std::fs;

use kraft_tests::{Node, eventually};

/// Waits until one line of the node's log contains all `words`.
fn wait_for_line(node: &Node, words: &[&str]) {
    eventually(&format!("node {} logs {words:?}", node.id), || {
        let log = node.log();
        log.lines().any(|line| words.iter().all(|word| line.contains(word))).then_some(())
    });
}

/// Starts a node that must not come up, and returns its output.
fn refuses_to_start(node: &mut Node) -> String {
    let before = node.log().len();
    node.start();
    let status = node.wait_for_end();
    let message = node.log()[before..].to_owned();
    assert_eq!(status.code(), Some(1), "it should end with an error. Its output:\n{message}");
    assert!(!message.contains("panicked"), "it should end with an error, not a panic:\n{message}");
    message
}

fn config(node: &Node) -> String {
    fs::read_to_string(node.config_path()).expect("its configuration")
}

fn configure(node: &Node, text: &str) {
    fs::write(node.config_path(), text).expect("its configuration");
}
