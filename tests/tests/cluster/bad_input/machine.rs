//! Ports, locks and permissions that prevent a start.

use std::fs::{self, Permissions};
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::process::Command;

use kraft_tests::{Cluster, Layout, binary};

use super::{config, configure, refuses_to_start};

/// The user id `nobody`, which may not write everywhere as root may.
const NOBODY: u32 = 65_534;

#[test]
fn a_port_in_use_is_named_with_its_listener() {
    let mut cluster = Cluster::format(&Layout::combined(1));
    let node = cluster.node_mut(1);
    for (listener, port) in [
        (node.listener_name(), node.client_port),
        ("CONTROLLER", node.controller_port),
        ("metrics.listener", node.metrics_port),
    ] {
        let taken = TcpListener::bind(("127.0.0.1", port)).expect("the port is free");
        let message = refuses_to_start(node);
        let expected = format!("listener {listener} cannot bind 127.0.0.1:{port}");
        assert!(message.contains(&expected), "'{expected}' is not in:\n{message}");
        assert!(message.contains("Address already in use"), "{message}");
        drop(taken);
    }
    node.start();
    cluster.wait_until_ready();
}

#[test]
fn a_directory_in_use_is_refused_and_the_process_is_named() {
    let mut cluster = Cluster::format(&Layout::split(1, 1));
    [1, 2].iter().for_each(|id| cluster.node_mut(*id).start());
    cluster.wait_until_ready();
    let pid = cluster.node(1).pid().expect("it runs");
    // The second node has the configuration of the first one, but other ports.
    let (first, second) = (cluster.node(1), cluster.node(2));
    let ports =
        [(first.controller_port, second.controller_port), (first.metrics_port, second.client_port)];
    let mut text = config(first);
    for (from, to) in ports {
        text = text.replace(&format!(":{from}"), &format!(":{to}"));
    }
    let held = first.data_dir().display().to_string();
    cluster.node_mut(2).kill();
    configure(cluster.node(2), &text);
    let message = refuses_to_start(cluster.node_mut(2));
    let expected = format!("{held} is in use by process {pid}");
    assert!(message.contains(&expected), "'{expected}' is not in:\n{message}");
}

#[test]
fn a_directory_that_cannot_be_written_is_refused_by_name() {
    let cluster = Cluster::format(&Layout::split(1, 0));
    let node = cluster.node(1);
    let (data, lock) = (node.data_dir(), node.data_dir().join(".lock"));
    fs::set_permissions(&data, Permissions::from_mode(0o555)).expect("it is ours");
    fs::set_permissions(&lock, Permissions::from_mode(0o444)).expect("it is ours");
    let mut command = Command::new(binary::binary());
    if rustix::process::geteuid().is_root() {
        // Root may write everywhere, so the node runs as another user, with a binary that this user
        // can read.
        let copy = cluster.dir.path().join("kraft");
        // The child of another test could inherit a descriptor of this process, and a file that is open for writing
        // cannot be executed.
        let copied = Command::new("cp").arg(binary::binary()).arg(&copy).status();
        assert!(copied.expect("cp runs").success(), "room for a copy");
        fs::set_permissions(cluster.dir.path(), Permissions::from_mode(0o755)).expect("ours");
        command = Command::new(copy);
        command.uid(NOBODY);
    }
    command.args(["node", "--config"]).arg(node.config_path());
    let output = command.output().expect("kraft runs");
    fs::set_permissions(&data, Permissions::from_mode(0o755)).expect("it is ours");
    let message = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(1), "{message}");
    let expected = format!("{} is not writable", data.display());
    assert!(message.contains(&expected), "'{expected}' is not in:\n{message}");
    assert!(message.contains("Permission denied"), "the cause is missing:\n{message}");
}
