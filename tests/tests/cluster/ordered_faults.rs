//! `kraft cut`, `slow`, `answer` and `heal`.

use std::io::{ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};

use kraft_tests::eventually;
use kraft_tests::local::Local;
use kraft_tests::producer::{Producer, batch};
use kraft_tests::wire::{self, Connection};

/// Long enough for a response on a loopback connection.
const MOMENT: Duration = Duration::from_millis(300);

/// A request of version 0 for the broker's versions.
const VERSIONS: [u8; 14] = [0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 7, 255, 255];

fn asks(address: SocketAddr) -> TcpStream {
    let mut stream = eventually("it listens", || TcpStream::connect(address).ok());
    stream.write_all(&VERSIONS).expect("it is open");
    stream
}

/// Whether nothing arrives: neither a response, nor the end of the connection.
fn is_silent(stream: &mut TcpStream) -> bool {
    stream.set_read_timeout(Some(MOMENT)).expect("a time");
    let read = stream.read(&mut [0; 4]);
    read.is_err_and(|error| matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut))
}

#[test]
fn a_broker_that_is_cut_off_from_clients_is_silent_until_it_is_healed() {
    let local = Local::up(&["--combined", "1"]);
    let address = local.first_broker();
    let mut before = asks(address);
    before.read_exact(&mut [0; 4]).expect("a response");
    local.run(&["cut", "1", "--clients"]);
    let mut after = asks(address);
    assert!(is_silent(&mut after), "a new connection gets an answer");
    let status = String::from_utf8(local.run(&["status"])).expect("text");
    assert!(status.contains("no client reaches node 1 ('kraft heal' ends it)"), "{status}");
    // Closing takes no more effect than anything else.
    local.run(&["kill", "1", "--stay-down"]);
    local.run(&["restart", "1"]);
    // The tunnel of a secured cluster accepts a connection, and closes it, while the node does not listen yet.
    eventually("the restarted node is silent", || is_silent(&mut asks(address)).then_some(()));
    assert!(is_silent(&mut asks(address)), "a restart does not mend the network");
    local.run(&["heal"]);
    let mut healed = asks(address);
    healed.set_read_timeout(Some(Duration::from_secs(30))).expect("a time");
    healed.read_exact(&mut [0; 4]).expect("a response");
}

#[test]
fn a_leader_that_is_cut_off_is_replaced_and_comes_back() {
    let timing =
        ["--set", "broker.session.timeout.ms=2000", "--set", "broker.heartbeat.interval.ms=500"];
    let local = Local::up(&[&["--controllers", "1", "--brokers", "3"][..], &timing].concat());
    local.run(&["topics", "create", "t", "-p", "1", "-r", "3"]);
    let leader = |asked: &str| {
        let described = local.json(&["topics", "describe", "t", "--bootstrap-server", asked]);
        described[0]["partitions"][0]["leader"].as_i64()
    };
    let brokers = local.json(&["status"])["bootstrap"].clone();
    let address = |id: i64| brokers[id as usize - 2].as_str().expect("an address").to_owned();
    let first = leader(&address(2)).expect("a leader");
    // The one that is cut off does not learn that it leads no more.
    let other = address(if first == 2 { 3 } else { 2 });
    local.run(&["cut", &first.to_string()]);
    eventually("another broker leads", || leader(&other).filter(|leader| *leader != first));
    local.feed(&["produce", "t", "--bootstrap-server", &other], b"during the cut\n");
    local.run(&["heal"]);
    local.run(&["wait"]);
    let nodes = local.json(&["status"])["nodes"].clone();
    let restarts = nodes.as_array().expect("nodes").iter().map(|node| node["restarts"].as_i64());
    assert!(restarts.into_iter().all(|restarts| restarts == Some(0)), "a cut ends no process");
    local.run(&["status", "--verify"]);
}

#[test]
fn requests_get_the_ordered_answer_as_often_as_ordered() {
    let local = Local::up(&["--combined", "1", "--topic", "t:2"]);
    let mut connection = Connection::open(local.first_broker()).expect("it listens");
    let mut produce = |partition| {
        let batch = batch(&[b"x"], Producer::NONE);
        wire::produce(&mut connection, "t", partition, -1, batch).expect("an answer").0
    };
    local.run(&["answer", "produce", "t/0", "NOT_LEADER_OR_FOLLOWER", "--times", "2"]);
    assert_eq!(produce(1), 0);
    assert_eq!([produce(0), produce(0), produce(0)], [6, 6, 0]);
    // Refused batches are not in the log.
    let read = local.run(&["consume", "t", "--from-beginning", "--exit-at-end"]);
    assert_eq!(read, b"x\nx\n");
    for wrong in ["nope", "t/2"] {
        let (_, message) = local.failure(&["answer", "produce", wrong, "NOT_LEADER_OR_FOLLOWER"]);
        assert!(message.contains("cannot answer requests"), "{message}");
    }
    local.run(&["answer", "join-group", "readers", "NOT_COORDINATOR"]);
    let read = ["consume", "t", "-g", "readers", "--from-beginning", "--exit-at-end"];
    assert_eq!(local.run(&read), b"x\nx\n", "the client asks again");
}

#[test]
fn everything_arrives_later_at_a_slow_node() {
    let local = Local::up(&["--combined", "1", "--topic", "t:1"]);
    let mut connection = Connection::open(local.first_broker()).expect("it listens");
    let mut fetch = || {
        let began = Instant::now();
        wire::latest_offset(&mut connection, "t", 0).expect("an answer");
        began.elapsed()
    };
    fetch();
    local.run(&["slow", "--leader", "t", "400ms"]);
    assert!(fetch() >= Duration::from_millis(400));
    local.run(&["heal"]);
    eventually("it is fast again", || (fetch() < Duration::from_millis(400)).then_some(()));
}

#[test]
fn the_status_waits_for_nodes_that_are_ordered_to_be_slow() {
    let local = Local::up(&["--combined", "1", "--topic", "t"]);
    local.run(&["slow", "1", "400ms"]);
    let status = local.json(&["status"]);
    assert_eq!(status["partitions"]["count"], 1, "{status}");
    assert_eq!(status["active_controller"], 1, "{status}");
}

#[test]
fn a_separate_controller_fences_a_cut_off_first_broker_and_commands_ask_the_others() {
    let shape = ["--controllers", "1", "--brokers", "3", "--topic", "t"];
    let local = Local::up(&[&shape[..], &["--set", "broker.session.timeout.ms=600000"]].concat());
    local.run(&["cut", "2"]);
    local.run(&["clock", "advance", "10m"]);
    let described = local.json(&["topics", "describe", "t"]);
    let in_sync = described[0]["partitions"][0]["isr"].as_array().expect("a list");
    assert!(in_sync.len() == 2 && !in_sync.contains(&2.into()), "{described}");
    let status = String::from_utf8(local.run(&["status"])).expect("text");
    assert!(!status.contains("are in sync") && !status.contains("is in sync"), "{status}");
    let (_, why) = local.failure(&["wait", "--timeout-ms", "2000"]);
    assert!(why.contains("the partitions are not in sync"), "{why}");
    local.feed(&["produce", "t"], b"during the cut\n");
}
