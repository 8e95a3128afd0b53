//! Keys in the file of a broker that the controller's file does not have.

use std::fs;

use kraft_model::ErrorCode;
use kraft_tests::producer::{Producer, batch};
use kraft_tests::{Cluster, Layout, eventually, wire};
use proto_kafka::messages::create_topics_request::CreatableTopic;
use proto_kafka::messages::{CreateTopicsRequest, TopicName};

const BROKERS: [i32; 2] = [2, 3];

fn add_line(cluster: &Cluster, node: i32, line: &str) {
    let path = cluster.node(node).config_path();
    let text = fs::read_to_string(&path).expect("its configuration");
    fs::write(path, format!("{text}{line}\n")).expect("it is writable");
}

/// Controller 1, and two brokers whose files have these lines.
fn start_with(lines: &str) -> Cluster {
    let mut cluster = Cluster::format(&Layout::split(1, 2));
    BROKERS.iter().for_each(|&id| add_line(&cluster, id, lines));
    (1..=3).for_each(|id| cluster.node_mut(id).start());
    cluster.wait_until_ready();
    cluster
}

fn restart(cluster: &mut Cluster, id: i32) {
    cluster.node_mut(id).terminate();
    cluster.node_mut(id).wait_for_end();
    cluster.node_mut(id).start();
    cluster.wait_until_ready();
}

fn configs(cluster: &Cluster, words: &[&str]) -> String {
    let mut command = cluster.kraft(&["configs", "--bootstrap-server", &cluster.bootstrap()]);
    let output = command.args(words).output().expect("kraft runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("text")
}

fn wait_for_min_isr(cluster: &Cluster, value: &str) {
    eventually(&format!("broker 2 has min.insync.replicas={value}"), || {
        let table = configs(cluster, &["describe", "broker", "2"]);
        let has_it =
            |line: &str| line.split_whitespace().take(2).eq(["min.insync.replicas", value]);
        table.lines().any(has_it).then_some(())
    });
}

/// Waits until the log of broker 2 has these words so many times.
fn wait_for_lines(cluster: &Cluster, words: &str, count: usize) {
    eventually(words, || (cluster.node(2).log().matches(words).count() >= count).then_some(()));
}

fn assert_one_replica_is_too_few(cluster: &mut Cluster) {
    wait_for_min_isr(cluster, "2");
    let broker = cluster.node(2).address();
    assert_eq!(wire::create_topic(broker, "t", 1, 2, &[]).expect("an answer"), 0);
    cluster.node_mut(3).terminate();
    cluster.node_mut(3).wait_for_end();
    eventually("acks=all is refused", || {
        let records = batch(&[b"alone"], Producer::NONE);
        let mut connection = wire::Connection::open(broker).ok()?;
        let (code, _) = wire::produce(&mut connection, "t", 0, -1, records).ok()?;
        (code == ErrorCode::NotEnoughReplicas.code()).then_some(())
    });
}

#[test]
fn min_insync_replicas_counts_although_only_the_brokers_have_it() {
    assert_one_replica_is_too_few(&mut start_with("min.insync.replicas=2"));
}

#[test]
fn min_insync_replicas_counts_although_it_is_added_later() {
    let mut cluster = start_with("");
    for id in BROKERS {
        add_line(&cluster, id, "min.insync.replicas=2");
        restart(&mut cluster, id);
    }
    assert_one_replica_is_too_few(&mut cluster);
}

#[test]
fn an_operators_min_insync_replicas_stays_and_the_files_get_a_warning() {
    const WARNING: &str = "min.insync.replicas=2 in this node's file has no effect";
    let mut cluster = start_with("min.insync.replicas=2");
    wait_for_min_isr(&cluster, "2");
    // Otherwise the request of the other broker might still be on its way.
    cluster.node_mut(3).terminate();
    cluster.node_mut(3).wait_for_end();
    configs(&cluster, &["alter", "broker", "", "--set", "min.insync.replicas=1"]);
    wait_for_lines(&cluster, WARNING, 1);
    restart(&mut cluster, 2);
    wait_for_lines(&cluster, WARNING, 2);
    wait_for_min_isr(&cluster, "1");
}

#[test]
fn keys_that_the_controller_decides_get_a_warning_on_a_broker() {
    let cluster = start_with("unclean.leader.election.enable=true\ndefault.replication.factor=1");
    wait_for_lines(&cluster, "unclean.leader.election.enable: has no effect on a broker", 1);
    let broker = cluster.node(2).address();
    assert_eq!(wire::create_topic(broker, "t", -1, -1, &[]).expect("an answer"), 0);
    wait_for_lines(&cluster, "default.replication.factor=1 in this broker's file has no effect", 1);
}

fn exit_code(cluster: &Cluster, line: &str) -> (Option<i32>, String) {
    let mut command = cluster.kraft(&Vec::from_iter(line.split(' ')));
    let output = command.args(["-b", &cluster.bootstrap()]).output().expect("kraft runs");
    (
        output.status.code(),
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned(),
    )
}

#[test]
fn a_retention_in_the_file_of_one_broker_is_not_healthy() {
    let mut cluster = start_with("log.retention.hours=1");
    add_line(&cluster, 2, "log.retention.ms=3600000");
    restart(&mut cluster, 2);
    eventually("equal times are healthy", || {
        (exit_code(&cluster, "health").0 == Some(0)).then_some(())
    });
    add_line(&cluster, 2, "log.retention.ms=1000");
    restart(&mut cluster, 2);
    let (code, said) = exit_code(&cluster, "health");
    assert!(code == Some(3) && said.contains("1000 on broker 2"), "{said}");
}

#[test]
fn the_gate_of_durability_knows_what_only_the_controllers_file_says() {
    let mut cluster = start_with("");
    let gate = "durability t --survive-data-loss 1";
    assert_eq!(exit_code(&cluster, "topics create t -r 2 -c min.insync.replicas=2").0, Some(0));
    eventually("the gate passes", || (exit_code(&cluster, gate).0 == Some(0)).then_some(()));
    add_line(&cluster, 1, "unclean.leader.election.enable=true");
    restart(&mut cluster, 1);
    let said = eventually("it fails", || {
        Some(exit_code(&cluster, gate)).filter(|(code, _)| *code == Some(3))
    })
    .1;
    assert!(said.contains("the file of controller 1"), "{said}");
}

#[test]
fn a_topic_is_created_although_its_request_does_not_wait() {
    let cluster = start_with("");
    let topic = CreatableTopic::default()
        .with_name(TopicName("t".into()))
        .with_num_partitions(1)
        .with_replication_factor(1);
    let request = CreateTopicsRequest::default().with_topics(vec![topic]).with_timeout_ms(0);
    let mut connection = wire::Connection::open(cluster.node(2).address()).expect("it listens");
    connection.call(7, &request).expect("an answer");
    eventually("the topic exists", || {
        (exit_code(&cluster, "topics describe t").0 == Some(0)).then_some(())
    });
}
