//! A whole node in this process: it stops when one of its parts ends, and when a thread panics.

use std::path::Path;
use std::process::{self, Command};
use std::time::Duration;
use std::{env, thread};

use actix::System;
use kraft_config::NodeConfig;
use kraft_model::{ClusterId, DirectoryId, NodeId};
use kraft_node::supervisor::{self, NodeError, Threads, live};
use kraft_storage::descriptors::Descriptors;
use kraft_storage::{MetaProperties, format_voter};
use tokio::sync::mpsc::unbounded_channel;
use tokio::time::timeout;

const PATIENCE: Duration = Duration::from_secs(60);

fn formatted(dir: &Path) -> NodeConfig {
    let node = NodeId(1);
    let properties = MetaProperties { cluster: ClusterId(7), node, directory: DirectoryId(1_000) };
    format_voter(dir, properties, &[]).expect("an empty directory");
    NodeConfig::on_loopback(node, dir, &[("num.io.threads", "1")]).expect("a valid configuration")
}

#[test]
fn the_end_of_a_part_stops_the_node_with_its_name() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    let ended = System::new().block_on(async {
        let (_orders, received) = unbounded_channel();
        // This ends the worker thread with all that runs there. The main thread goes on.
        let system = System::current();
        let on_ready = Box::new(move || system.stop());
        let (config, descriptors) = (formatted(dir.path()), Descriptors::of(1_024));
        timeout(PATIENCE, live(config, descriptors, Threads::default(), on_ready, received)).await
    });
    let Ok(Err(NodeError::Fatal(reason))) = ended else { panic!("it has not failed: {ended:?}") };
    let names = [
        "broker has ended unexpectedly: the shard on worker 0",
        "broker has ended unexpectedly: the group coordinator on worker 0",
        "broker has ended unexpectedly: the transaction coordinator on worker 0",
        "broker has ended unexpectedly: the writer of markers on worker 0",
        "broker has ended unexpectedly: listener PLAINTEXT on worker 0",
        "controller has ended unexpectedly: listener CONTROLLER",
    ];
    assert!(names.iter().any(|name| reason.contains(name)), "{reason}");
}

#[test]
fn parts_may_end_during_an_orderly_stop() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    let ended = System::new().block_on(async {
        let (orders, received) = unbounded_channel();
        let order = orders.clone();
        let on_ready = Box::new(move || order.send(()).expect("the node runs"));
        let (config, descriptors) = (formatted(dir.path()), Descriptors::of(1_024));
        timeout(PATIENCE, live(config, descriptors, Threads::default(), on_ready, received)).await
    });
    assert!(matches!(ended, Ok(Ok(()))), "{ended:?}");
}

/// The test starts its own program again, as the node's process.
#[test]
fn a_panic_on_any_thread_ends_the_process_with_code_1() {
    const DIRECTORY: &str = "DIRECTORY_OF_THE_NODE_THAT_PANICS";
    if let Some(dir) = env::var_os(DIRECTORY) {
        let on_ready = Box::new(|| {
            let survived = thread::spawn(|| panic!("as a test")).join();
            println!("the process has survived {survived:?}");
            process::exit(0);
        });
        return supervisor::run(formatted(Path::new(&dir)), on_ready).expect("the node starts");
    }
    let dir = tempfile::tempdir().expect("a directory for the test");
    let output = Command::new(env::current_exe().expect("this program"))
        .args(["a_panic_on_any_thread", "--nocapture"])
        .env(DIRECTORY, dir.path())
        .output()
        .expect("it starts");
    let log = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(1), "{log}");
    for words in ["panicked at", "as a test", "the node stops after a panic"] {
        assert!(log.contains(words), "{log}");
    }
}
