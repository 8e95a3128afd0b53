//! Brokers with full disks.

use std::fs;
use std::net::SocketAddr;

use kraft_tests::load::{Load, assert_nothing_lost, read_all};
use kraft_tests::producer::{Producer, batch};
use kraft_tests::wire::{self, Connection};
use kraft_tests::{Cluster, Layout, eventually};

/// Less free space than a node needs to start.
const FULL: u64 = 1 << 20;

fn start() -> (Cluster, Vec<SocketAddr>) {
    let cluster = Cluster::start(&Layout::split(1, 3).set("min.insync.replicas", "2"));
    let addresses: Vec<_> =
        cluster.brokers().into_iter().map(|id| cluster.node(id).address()).collect();
    assert_eq!(wire::create_topic(addresses[0], "t", 1, 3, &[]).expect("an answer"), 0);
    (cluster, addresses)
}

fn wait_for_isr(asked: SocketAddr, size: usize) -> wire::Partition {
    eventually(&format!("the ISR has {size} members"), || {
        let found = wire::describe(asked, "t").ok()?.into_iter().next()?;
        (found.isr.len() == size && found.leader >= 0).then_some(found)
    })
}

/// More than a full disk can store, if the leader accepts it.
fn produce_much(leader: SocketAddr) {
    let Ok(mut connection) = Connection::open(leader) else { return };
    let half = vec![b'x'; FULL as usize / 2];
    for _ in 0..4 {
        // A broker that stops meanwhile does not respond.
        let _ = wire::produce(&mut connection, "t", 0, 1, batch(&[&half], Producer::NONE));
    }
}

#[test]
fn a_broker_with_a_full_disk_stops_with_the_reason_and_the_others_continue() {
    let (mut cluster, addresses) = start();
    let full = wait_for_isr(addresses[0], 3).leader;
    let others: Vec<_> =
        addresses.iter().copied().filter(|at| *at != cluster.node(full).address()).collect();
    let load = Load::start("t", addresses.clone(), wire::producer_id(others[0]).expect("an id"));
    load.wait_for_more(10);
    cluster.node(full).fill_disk(FULL);
    produce_much(cluster.node(full).address());
    assert_eq!(cluster.node_mut(full).wait_for_end().code(), Some(1));
    let log = cluster.node(full).log();
    let directory = cluster.node(full).data_dir().display().to_string();
    let says = |line: &str| line.contains(&directory) && line.contains("free some space");
    assert!(log.lines().filter(|line| line.starts_with("error: ")).any(says), "{log}");
    load.wait_for_more(10);

    // There is still no space: the broker does not become a leader, but deletes the logs that have
    // to be deleted.
    let deleted = cluster.node(full).data_dir().join("u-0.0123456789abcdef-delete");
    fs::create_dir(&deleted).expect("a directory");
    fs::write(deleted.join("00000000000000000000.log"), "records").expect("a segment");
    cluster.node_mut(full).limits.file_size = Some(FULL);
    cluster.node_mut(full).start();
    assert_eq!(cluster.node_mut(full).wait_for_end().code(), Some(1));
    assert_eq!(fs::read_dir(&deleted).expect("it shows that the log is not lost").count(), 0);
    assert_ne!(wait_for_isr(others[0], 2).leader, full);
    load.wait_for_more(10);

    cluster.node_mut(full).limits.file_size = None;
    cluster.node_mut(full).start();
    wait_for_isr(others[0], 3);
    let acked = load.finish();
    let mut log = read_all("t", &addresses);
    log.retain(|(_, value)| value.starts_with(b"record"));
    assert_nothing_lost(&acked, &log);
}

/// This happens if replicas fill disks of the same size. All written records are valid, so the
/// operator need not choose between waiting and losing records.
#[test]
fn brokers_continue_when_their_full_disks_have_space_again() {
    let (mut cluster, addresses) = start();
    wait_for_isr(addresses[0], 3);
    let load = Load::start("t", addresses.clone(), wire::producer_id(addresses[0]).expect("an id"));
    load.wait_for_more(10);
    for id in cluster.brokers() {
        cluster.node(id).fill_disk(FULL);
    }
    for id in cluster.brokers() {
        eventually("the disk is full", || {
            addresses.iter().copied().for_each(produce_much);
            cluster.node_mut(id).has_ended().then_some(())
        });
        assert_eq!(cluster.node_mut(id).wait_for_end().code(), Some(1));
    }
    cluster.brokers().into_iter().for_each(|id| cluster.node_mut(id).start());
    wait_for_isr(addresses[0], 3);
    load.wait_for_more(10);
    let acked = load.finish();
    let mut log = read_all("t", &addresses);
    log.retain(|(_, value)| value.starts_with(b"record"));
    assert_nothing_lost(&acked, &log);
}

#[test]
fn a_broker_below_its_minimum_refuses_producers_and_deletes_topics() {
    let layout = Layout::combined(1).set("log.min.free.bytes", "9000000000000000000");
    let cluster = Cluster::start(&layout);
    let node = cluster.node(1);
    assert_eq!(wire::create_topic(node.address(), "t", 1, 1, &[]).expect("an answer"), 0);
    let mut connection = Connection::open(node.address()).expect("it listens");
    let produced = wire::produce(&mut connection, "t", 0, -1, batch(&[b"a"], Producer::NONE));
    assert_eq!(produced.expect("an answer").0, 56, "KAFKA_STORAGE_ERROR");
    assert_eq!(node.metric("kraft_log_dir_full"), Some(1));
    assert!(node.metric("kraft_log_dir_free_bytes") > Some(0));
    assert!(node.log().contains("log.min.free.bytes: delete a topic"), "{}", node.log());
    assert_eq!(wire::delete_topic(node.address(), "t").expect("an answer"), 0);
    eventually("the log is deleted", || (!node.data_dir().join("t-0").exists()).then_some(()));
}

#[test]
fn one_full_disk_does_not_stop_producers() {
    let layout = Layout::split(1, 3).set("replica.lag.time.max.ms", "3600000");
    let mut cluster = Cluster::format(&layout);
    let (config, other) = (cluster.node(2).config_path(), cluster.node(3).address());
    let text = fs::read_to_string(&config).expect("its configuration");
    fs::write(config, text + "log.min.free.bytes=9000000000000000000\n").expect("it is writable");
    (1..=4).for_each(|id| cluster.node_mut(id).start());
    cluster.wait_until_ready();
    // Broker 2 leads one partition, and follows in the others.
    assert_eq!(wire::create_topic(other, "t", 3, 3, &[]).expect("an answer"), 0);
    for partition in 0..3 {
        eventually("a record is acknowledged", || {
            let leader = wire::describe(other, "t").ok()?.get(partition as usize)?.leader;
            let mut connection = Connection::open(cluster.node(leader).address()).ok()?;
            let record = batch(&[b"a"], Producer::NONE);
            let (error, _) = wire::produce(&mut connection, "t", partition, -1, record).ok()?;
            (error == 0).then_some(())
        });
    }
}

#[test]
fn a_node_starts_in_the_space_of_its_ballast() {
    let mut cluster = Cluster::start(&Layout::combined(1));
    let ballast = cluster.node(1).data_dir().join(".kraft_ballast");
    assert_eq!(
        wire::create_topic(cluster.node(1).address(), "t", 1, 1, &[]).expect("an answer"),
        0
    );
    cluster.node_mut(1).kill();
    // A limit of file sizes applies only to a file that grows.
    fs::File::create(&ballast).expect("it is ours");
    cluster.node_mut(1).limits.file_size = Some(3 * FULL);
    cluster.node_mut(1).start();
    cluster.wait_until_ready();
    assert!(!ballast.exists());
    assert_eq!(wire::delete_topic(cluster.node(1).address(), "t").expect("an answer"), 0);
    cluster.node_mut(1).kill();
    cluster.node_mut(1).limits.file_size = None;
    cluster.node_mut(1).start();
    cluster.wait_until_ready();
    assert_eq!(fs::metadata(ballast).expect("it is back").len(), 4 * FULL);
}
