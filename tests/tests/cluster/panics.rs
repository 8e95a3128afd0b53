//! The harnesses fail a test whose nodes have logged a panic.

use std::fs;
use std::panic::{AssertUnwindSafe, catch_unwind};

use kraft_tests::local::Local;
use kraft_tests::{Cluster, Layout};

const LOG: &str = "INFO starts\nthread 'node' panicked at node/src/lib.rs:1:1:\nthe reason\n";

fn assert_fails_at_its_end<T>(harness: T) {
    let failure = catch_unwind(AssertUnwindSafe(|| drop(harness))).expect_err("the test fails");
    let message = failure.downcast_ref::<String>().expect("a message");
    assert!(message.contains("node.log") && message.contains("the reason"), "{message}");
}

#[test]
fn a_cluster_fails_its_test_after_a_panic() {
    let cluster = Cluster::format(&Layout::combined(1));
    fs::write(cluster.node(1).log_path(), LOG).expect("it is writable");
    assert_fails_at_its_end(cluster);
}

#[test]
fn a_local_cluster_fails_its_test_after_a_panic() {
    let local = Local::up(&["--combined", "1"]);
    local.run(&["down"]);
    let log = local.cluster_dir().join("node-1/node.log");
    assert!(log.exists(), "the node's log is elsewhere");
    fs::write(log, LOG).expect("it is writable");
    assert_fails_at_its_end(local);
}
