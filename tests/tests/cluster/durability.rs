//! `kraft durability` with real processes, and the power failures and lost disks of `kraft kill`.

use kraft_tests::eventually;
use kraft_tests::local::Local;
use serde_json::json;

use crate::damage::operator::Operator;

fn read(kafka: &Operator) -> String {
    kafka.run("wait");
    kafka.run("consume orders --from-beginning --exit-at-end")
}

fn write(kafka: &Operator, line: &str) {
    kafka.run("wait");
    kafka.0.feed(&["produce", "orders"], line.as_bytes());
}

#[test]
fn topics_with_equal_settings_get_one_answer() {
    let kafka = Operator::up("--controllers 1 --brokers 2 --racks a --set log.flush=before-ack");
    kafka.run("topics create one --replication-factor 2 --partitions 2");
    kafka.run("topics create two --replication-factor 2");
    kafka.run("topics create three --replication-factor 2 --config min.insync.replicas=2 --config unclean.leader.election.enable=true");
    kafka.run("wait");
    let answers = kafka.json("durability one two three")["answers"].take();
    assert_eq!(answers.as_array().map(Vec::len), Some(2), "{answers}");
    assert_eq!(answers[0]["topics"], json!({"one": [0, 1], "two": [0]}));
    let keys = [
        "rules",
        "racks",
        "flush",
        "min_insync_replicas",
        "unclean_leader_election",
        "fewest_faults",
    ];
    assert_eq!(
        json!(keys.map(|key| &answers[1][key])),
        json!(["kraft", ["a", "a"], true, 2, true, 1])
    );
    assert_eq!(kafka.attempt("durability --survive 1").status.code(), Some(3));
    assert_eq!(kafka.attempt("durability one missing").status.code(), Some(1));

    kafka.run("kill 3 --stay-down");
    eventually("the unknown rack of a broker that is down is no success", || {
        let output = kafka.attempt("durability one --survive 1");
        assert_ne!(output.status.code(), Some(0), "{output:?}");
        String::from_utf8_lossy(&output.stderr).contains("its rack is unknown").then_some(())
    });
}

#[test]
fn the_story_for_acks_1_loses_its_record_on_real_processes() {
    let kafka = Operator(Local::empty());
    let answer =
        kafka.json("durability --replication-factor 2 --acks 1 --demonstrate")["answers"][0].take();
    let played = &answer["demonstration"];
    assert_eq!(played["seen"][1], "leader 2, ISR [2], fenced [1], logs 1:A 2:-", "{answer}");
    assert_eq!(played["lost"], true, "{answer}");
}

#[test]
fn a_power_failure_loses_only_what_was_not_synced() {
    let kafka = Operator::up("--combined 1 --topic orders");
    write(&kafka, "synced by a clean stop\n");
    kafka.run("restart 1");
    write(&kafka, "in the page cache\n");
    kafka.run("kill 1");
    assert_eq!(read(&kafka).lines().count(), 2, "a crash loses nothing");
    write(&kafka, "lost\n");
    kafka.run("kill 1 --power-failure");
    let left = read(&kafka);
    assert!(left.starts_with("synced by a clean stop\n") && !left.contains("lost"), "{left}");

    // This setting is in no file of the cluster.
    kafka.run("down");
    kafka.run("up --detach --port 0 --set log.flush=before-ack");
    write(&kafka, "flushed\n");
    kafka.run("kill 1 --power-failure");
    assert_eq!(read(&kafka), left + "flushed\n");
}

#[test]
fn a_broker_that_has_lost_its_disk_fetches_its_records_again() {
    let kafka = Operator::up("--controllers 1 --brokers 2 --topic orders");
    write(&kafka, "kept\n");
    assert_eq!(
        kafka.attempt("kill 1 2 --lose-disk").status.code(),
        Some(2),
        "node 1 is only a controller"
    );
    for node in [2, 3] {
        kafka.run(&format!("kill {node} --lose-disk --stay-down"));
        assert!(!kafka.data(node).join("orders-0").exists());
        kafka.run(&format!("restart {node}"));
        assert_eq!(read(&kafka), "kept\n");
    }
}
