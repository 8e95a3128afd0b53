//! The disks of all controllers are lost, and the metadata is restored with the commands in
//! docs/recovery.md.

use std::fs;
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};

use kraft_tests::load::read_all;
use kraft_tests::producer::{Producer, batch};
use kraft_tests::{Cluster, Layout, eventually, wire};

const METADATA: &str = "__cluster_metadata-0";

/// The commands in a section of the page, in order.
fn commands(section: &str) -> Vec<Vec<String>> {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/recovery.md");
    let page = fs::read_to_string(page).expect("the page");
    let text = page.split("\n## ").find(|text| text.starts_with(section)).expect("the section");
    let commands = text.lines().filter_map(|line| line.trim_start().strip_prefix("kraft "));
    commands.map(|line| line.split_whitespace().map(str::to_owned).collect()).collect()
}

/// Runs a command from the page for a controller, in its directory.
fn run(cluster: &mut Cluster, id: i32, words: &[String], copies: &[PathBuf]) {
    if words[0] == "node" {
        cluster.node_mut(id).start();
        let address = cluster.node(id).controller_address();
        eventually("the controller listens", || TcpStream::connect(address).ok());
        return;
    }
    let copies: Vec<String> = copies.iter().map(|copy| copy.display().to_string()).collect();
    let first = cluster.controllers()[0];
    let first = cluster.node(first).controller_address().to_string();
    let fill = |word: &String| match word.as_str() {
        "CLUSTER" => cluster.cluster_id.clone(),
        "COPY,COPY" => copies.join(","),
        "NODE" => id.to_string(),
        "HOST:PORT" => first.clone(),
        word => word.to_owned(),
    };
    let filled: Vec<String> = words.iter().map(fill).collect();
    let mut command = cluster.kraft(&filled.iter().map(String::as_str).collect::<Vec<_>>());
    let output = command.current_dir(&cluster.node(id).dir).output().expect("kraft runs");
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "kraft {words:?} failed: {error}");
}

fn copy(cluster: &Cluster, id: i32, name: &str) -> PathBuf {
    let (from, to) = (cluster.node(id).data_dir().join(METADATA), cluster.dir.path().join(name));
    fs::create_dir(&to).expect("a directory");
    for entry in fs::read_dir(from).expect("a log").flatten() {
        fs::copy(entry.path(), to.join(entry.file_name())).expect("a copy");
    }
    to
}

/// Creates a topic with one record that all replicas acknowledge.
fn write_topic(brokers: &[SocketAddr], topic: &str) {
    assert_eq!(wire::create_topic(brokers[0], topic, 1, 3, &[]).expect("an answer"), 0);
    eventually("all are in sync", || {
        let found = wire::describe(brokers[0], topic).ok()?.into_iter().next()?;
        (found.isr.len() == 3 && found.leader >= 0).then_some(())
    });
    eventually("the record is acknowledged", || {
        let mut asked = wire::Connection::open(brokers[0]).ok()?;
        let leader = wire::leader_address(&mut asked, topic, 0).ok()??;
        let mut leader = wire::Connection::open(leader).ok()?;
        let batch = batch(&[topic.as_bytes()], Producer::NONE);
        (wire::produce(&mut leader, topic, 0, -1, batch).ok()? == (0, 0)).then_some(())
    });
}

fn strays(cluster: &Cluster, id: i32) -> Vec<PathBuf> {
    let entries = fs::read_dir(cluster.node(id).data_dir()).expect("a directory").flatten();
    let paths = entries.map(|entry| entry.path());
    paths.filter(|path| path.to_string_lossy().ends_with("-stray")).collect()
}

/// Restores a cluster with the topics `old` and `young` from a backup that lacks the second one, or
/// from a broker's newer copy.
fn restore(with_broker: bool) -> (Cluster, Vec<SocketAddr>) {
    let mut cluster = Cluster::start(&Layout::dynamic(3, 3, 0));
    let (controllers, brokers) = (cluster.controllers(), cluster.brokers());
    let addresses: Vec<SocketAddr> = brokers.iter().map(|id| cluster.node(*id).address()).collect();
    write_topic(&addresses, "old");
    let end = eventually("a broker's commit point", || {
        brokers.iter().filter_map(|id| committed_offset(&cluster, *id)).max()
    });
    eventually("the controller of the backup has the topic", || {
        committed_offset(&cluster, controllers[2]).filter(|offset| *offset >= end)
    });
    cluster.node_mut(controllers[2]).kill();
    let mut copies = vec![copy(&cluster, controllers[2], "backup")];
    cluster.node_mut(controllers[2]).start();
    write_topic(&addresses, "young");
    brokers.iter().chain(&controllers).for_each(|id| cluster.node_mut(*id).kill());
    if with_broker {
        copies.push(copy(&cluster, brokers[0], "of-a-broker"));
    }
    for id in &controllers {
        fs::remove_dir_all(cluster.node(*id).data_dir()).expect("a disk");
    }
    let commands = commands("Most controllers are lost");
    let (first, others) = commands.split_at(2);
    for (id, commands) in controllers.iter().zip([first, others, others]) {
        commands.iter().for_each(|command| run(&mut cluster, *id, command, &copies));
    }
    brokers.iter().for_each(|id| cluster.node_mut(*id).start());
    cluster.wait_until_ready();
    (cluster, addresses)
}

#[test]
fn a_brokers_copy_restores_all_metadata() {
    let (cluster, brokers) = restore(true);
    for topic in ["old", "young"] {
        assert_eq!(read_all(topic, &brokers), [(0, topic.as_bytes().to_vec())]);
    }
    write_topic(&brokers, "new");
    assert!(cluster.brokers().iter().all(|id| strays(&cluster, *id).is_empty()));
}

#[test]
fn an_old_backup_keeps_the_logs_of_younger_topics() {
    let (cluster, brokers) = restore(false);
    assert_eq!(read_all("old", &brokers), [(0, b"old".to_vec())]);
    for id in cluster.brokers() {
        let kept = eventually("the log is set aside", || strays(&cluster, id).into_iter().next());
        let segment = fs::read(kept.join("00000000000000000000.log")).expect("a segment");
        assert!(segment.windows(5).any(|bytes| bytes == b"young"), "its record is there");
        eventually("a metric shows it", || {
            cluster.node(id).metric("kraft_stray_logs").filter(|strays| *strays == 1)
        });
    }
    // The name can be used again.
    write_topic(&brokers, "young");
}

/// The offset in a node's file `commit-point`, if it has one.
fn committed_offset(cluster: &Cluster, id: i32) -> Option<u64> {
    let path = cluster.node(id).data_dir().join(METADATA).join("commit-point");
    fs::read_to_string(path).ok()?.split_whitespace().next()?.parse().ok()
}

/// Q15: `lose` gives the only controller another log, while the brokers are stopped or while they run. They keep their
/// copies, from which the topics are then restored.
fn brokers_keep_their_copies(
    layout: &Layout,
    are_stopped: bool,
    lose: impl FnOnce(&Cluster, &Path),
) {
    let mut cluster = Cluster::start(layout);
    let brokers = cluster.brokers();
    let addresses: Vec<SocketAddr> = brokers.iter().map(|id| cluster.node(*id).address()).collect();
    cluster.node_mut(1).kill();
    let older = copy(&cluster, 1, "older");
    cluster.node_mut(1).start();
    write_topic(&addresses, "t");
    for id in &brokers {
        eventually("the broker knows the topic", || {
            wire::describe(cluster.node(*id).address(), "t").ok()?.pop()
        });
    }
    cluster.node_mut(1).kill();
    if are_stopped {
        brokers.iter().for_each(|id| cluster.node_mut(*id).kill());
    }
    lose(&cluster, &older);
    let last_old_batch = committed_offset(&cluster, 1);
    cluster.node_mut(1).start();
    if are_stopped {
        brokers.iter().for_each(|id| cluster.node_mut(*id).start());
    }
    for id in &brokers {
        eventually("the broker says why it waits", || {
            cluster.node(*id).log().contains("this node keeps its copy").then_some(())
        });
    }
    assert!(cluster.node(1).log().contains("so it is not served"));
    if !are_stopped {
        let health =
            cluster.kraft(&["health", "-b", &cluster.bootstrap()]).output().expect("it runs");
        let said = String::from_utf8_lossy(&health.stdout);
        assert!(health.status.code() == Some(3) && said.contains("gets no metadata"), "{health:?}");
    }

    // Until then the brokers' copies continue the controller's, and `--restore` rightly takes them.
    eventually("the controller has committed a batch of its own", || {
        (committed_offset(&cluster, 1) > last_old_batch).then_some(())
    });
    [1].iter().chain(&brokers).for_each(|id| cluster.node_mut(*id).kill());
    let copies = [copy(&cluster, brokers[0], "of-a-broker")];
    let both = format!("{},{}", copies[0].display(), copy(&cluster, 1, "other").display());
    fs::remove_dir_all(cluster.node(1).data_dir()).expect("a disk");
    let format = ["storage", "format", "-t", &cluster.cluster_id, "-c", "node.properties"];
    let mut from_both = cluster.kraft(&[&format[..], &["--restore", &both]].concat());
    let refused = from_both.current_dir(&cluster.node(1).dir).output().expect("it runs");
    let said = String::from_utf8_lossy(&refused.stderr);
    assert!(said.contains("lacks metadata that is committed in"), "{refused:?}");
    for command in &commands("Most controllers are lost")[..2] {
        run(&mut cluster, 1, command, &copies);
    }
    brokers.iter().for_each(|id| cluster.node_mut(*id).start());
    cluster.wait_until_ready();
    assert_eq!(read_all("t", &addresses), [(0, b"t".to_vec())]);
}

#[test]
fn brokers_do_not_follow_a_controller_that_has_begun_an_empty_quorum() {
    brokers_keep_their_copies(&Layout::dynamic(1, 3, 0), true, |cluster, _| {
        cluster.node(1).replace_disk(&cluster.cluster_id, &["--standalone"]);
        // One broker has to do without its file.
        let point =
            cluster.node(cluster.brokers()[1]).data_dir().join(METADATA).join("commit-point");
        fs::remove_file(point).expect("the broker has replayed records");
    });
}

#[test]
fn running_brokers_do_not_follow_a_static_voter_with_an_empty_disk() {
    brokers_keep_their_copies(&Layout::split(1, 3), false, |cluster, _| {
        cluster.node(1).replace_disk(&cluster.cluster_id, &[]);
    });
}

#[test]
fn brokers_do_not_follow_a_controller_on_an_older_copy_of_its_disk() {
    brokers_keep_their_copies(&Layout::dynamic(1, 3, 0), true, |cluster, older| {
        let log = cluster.node(1).data_dir().join(METADATA);
        fs::remove_dir_all(&log).and_then(|()| fs::rename(older, log)).expect("our directories");
    });
}
