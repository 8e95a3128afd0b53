//! The first start on the directories of a cluster below the oldest running format level (K7).

use std::collections::BTreeMap;
use std::fs;
use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::process::Stdio;

use kraft_tests::local::Local;

use super::{archive, open_after};
use crate::releases::program::{append, files, read, root, write};

fn archive_of(release: &str, name: &str) -> PathBuf {
    root().join("tests/releases").join(release).join(name)
}

/// The files of the three nodes, made ready for `kraft node`.
fn configs(local: &Local) -> [PathBuf; 3] {
    [1, 2, 3].map(|id| {
        let config = local.cluster_dir().join(format!("node-{id}/node.properties"));
        write(&config, read(&config).replace("/before/.kraft/", "/.kraft/"));
        config
    })
}

/// Starts the nodes, and kills them when they have logged so many lines. Returns whether one has served clients by then.
fn kill_after(local: &Local, configs: &[PathBuf; 3], lines: usize) -> bool {
    let (log, writer) = std::io::pipe().expect("a pipe");
    let nodes = configs.each_ref().map(|config| {
        let mut node = local.command(&["node", "--config", &config.to_string_lossy()]);
        node.env("KRAFT_LOG", "info").stdout(Stdio::null());
        node.stderr(writer.try_clone().expect("a pipe")).spawn().expect("it starts")
    });
    drop(writer);
    let mut log = BufReader::new(log).lines().map(|line| line.expect("it is text"));
    let has_served = log.by_ref().take(lines).any(|line| line.contains("serves clients"));
    for mut node in nodes {
        assert_eq!(node.try_wait().expect("it is ours"), None, "a node has ended by itself");
        node.kill().and_then(|()| node.wait()).expect("it is ours");
    }
    has_served
}

fn kill_after_any_line(local: &Local) {
    let configs = configs(local);
    let last = (1..300).step_by(2).find(|lines| kill_after(local, &configs, *lines));
    assert!(last.is_some_and(|lines| lines > 10), "the brokers served after {last:?} lines");
}

fn survives_kills(release: &str) {
    open_after(&archive_of(release, "killed.tar.gz"), Some(kill_after_any_line));
}

#[test]
fn the_first_start_after_level_1_can_be_killed_after_any_line_of_its_log() {
    survives_kills("60c283d");
}

#[test]
fn the_first_start_after_level_8_can_be_killed_after_any_line_of_its_log() {
    survives_kills("8d7d7986");
}

#[test]
fn a_cluster_whose_nodes_cannot_log_in_is_refused_before_anything_is_changed() {
    let local = Local::empty();
    archive::unpack(&archive_of("8d7d7986", "stopped.tar.gz"), &local);
    let [config, ..] = configs(&local);
    write(&config, read(&config).replace("CONTROLLER:PLAINTEXT", "CONTROLLER:SASL_PLAINTEXT"));
    append(&config, "sasl.mechanism.controller.protocol=SCRAM-SHA-256\n");
    let contents = || -> BTreeMap<PathBuf, Vec<u8>> {
        let all = files(&local.cluster_dir()).into_iter();
        all.map(|file| (file.clone(), fs::read(file).expect("it is readable"))).collect()
    };
    let before = contents();
    let (code, error) = local.failure(&["node", "--config", &config.to_string_lossy()]);
    assert_eq!(code, 1, "{error}");
    assert!(error.contains("cannot log in to each other at listener CONTROLLER"), "{error}");
    assert!(error.contains("Logins between nodes"), "{error}");
    assert!(contents() == before, "a file has changed");
}
