//! `kraft durability` with real processes, and the power failures and lost disks of `kraft kill`.

use kraft_tests::eventually;
use kraft_tests::local::Local;
use serde_json::{Value, json};

use crate::damage::operator::Operator;

fn read(kafka: &Operator) -> String {
    kafka.run("wait");
    kafka.run("consume orders --from-beginning --exit-at-end")
}

fn write(kafka: &Operator, line: &str) {
    kafka.run("wait");
    kafka.0.feed(&["produce", "orders"], line.as_bytes());
}

/// The exit code and the JSON of `kraft durability`.
fn ask(kafka: &Operator, options: &str) -> (i32, Value) {
    let output = kafka.attempt(&format!("durability {options} --output json"));
    let answer = serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
    (output.status.code().expect("an exit code"), answer)
}

/// The exit code, and what becomes of the first partition that is named.
fn effect(kafka: &Operator, options: &str) -> Value {
    let (code, answer) = ask(kafka, options);
    json!([code, answer["now"]["partitions"][0]["effect"]])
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
    eventually("the rack of a broker that is down still counts", || {
        let (code, answer) = ask(&kafka, "three --survive 1");
        assert_eq!((code, &answer["answers"][0]["racks"]), (3, &json!(["a", "a"])), "{answer}");
        answer["warnings"].to_string().contains("out of sync").then_some(())
    });
}

#[test]
fn writes_stop_with_the_quorum_if_the_brokers_are_its_voters() {
    let kafka = Operator::up("--combined 4 --racks east,west");
    kafka.run("topics create orders --replication-factor 4 --config min.insync.replicas=2");
    kafka.run("wait");
    let (_, answer) = ask(&kafka, "orders");
    let keys = ["writes_without_a_rack", "brokers_down", "sound"];
    assert_eq!(json!(keys.map(|key| &answer["answers"][0][key])), json!([false, 1, false]));
    assert_eq!(answer["quorum"]["fatal_racks"], json!(["east", "west"]));

    let (code, answer) = ask(&kafka, "orders --now --without east");
    assert_eq!((code, &answer["now"]["quorum"]["remaining"]), (3, &json!([2, 4])), "{answer}");
    assert_eq!(ask(&kafka, "orders --now --without 1").0, 0);
    assert_eq!(kafka.attempt("durability --without north").status.code(), Some(1));
    kafka.run("kill 4 --stay-down");
    assert_ne!(ask(&kafka, "orders --now --without 1").0, 0, "voter 4 has ended a moment ago");
}

#[test]
fn a_restart_is_judged_by_the_isrs_of_today() {
    let kafka = Operator::up("--controllers 1 --brokers 3");
    kafka.run("topics create orders --replication-factor 3 --config min.insync.replicas=2");
    kafka.run(
        "topics create clicks --replication-factor 3 --config min.insync.replicas=1 --config unclean.leader.election.enable=true",
    );
    kafka.run("wait");
    assert_eq!(effect(&kafka, "orders --now --survive-data-loss 1"), json!([0, null]));
    assert_eq!(effect(&kafka, "orders --now --without 4"), json!([0, "no_margin"]));
    assert_eq!(effect(&kafka, "orders --without 2,3,4"), json!([3, "no_leader"]));
    assert_eq!(effect(&kafka, "orders --without 1"), json!([3, null]), "the only controller");

    // No write has missed this link, so the ISR is still full.
    kafka.run("cut 2 3");
    assert_eq!(ask(&kafka, "orders --without 4").0, 1);
    assert_eq!(ask(&kafka, "orders --without 3").0, 0, "the link goes away with its node");
    kafka.run("heal");

    kafka.run("kill 2 --stay-down");
    eventually("broker 2 leaves the ISR", || {
        (effect(&kafka, "orders --now") == json!([0, "no_margin"])).then_some(())
    });
    assert_eq!(effect(&kafka, "orders --without 4"), json!([3, "not_enough_replicas"]));
    assert_eq!(effect(&kafka, "orders --without 4 --acks 1"), json!([0, "no_margin"]));
    assert_eq!(effect(&kafka, "orders --without 2"), json!([0, null]));

    kafka.run("kill 3 --stay-down");
    eventually("broker 3 leaves the ISR", || {
        (effect(&kafka, "orders --now") == json!([3, "not_enough_replicas"])).then_some(())
    });
    assert_eq!(effect(&kafka, "orders --without 2"), json!([0, "already_stopped"]));
    let (code, answer) = ask(&kafka, "clicks --now --survive 0");
    assert_eq!((code, &answer["now"]["fewest_faults"]), (3, &json!(0)), "{answer}");
}

#[test]
fn a_client_that_sees_only_some_topics_gets_no_verdict_for_all() {
    let kafka = Operator::up("--secure --controllers 1 --brokers 2 --topic seen --topic hidden");
    let ann = kafka.json("users certificate ann")["properties"].take();
    kafka.run("acls allow CN=ann describe describe-configs --topic seen --whole-cluster");
    let as_ann = |options| {
        ask(&kafka, &format!("{options} --command-config {}", ann.as_str().expect("a path")))
    };
    assert_eq!(as_ann("seen --now").0, 0);
    let (code, answer) = as_ann("--now");
    assert!(code == 1 && answer["now"]["unknown"].to_string().contains("all topics"), "{answer}");
}

#[test]
fn a_member_of_the_isr_with_a_full_disk_leaves_no_verdict() {
    let kafka = Operator::up("--controllers 1 --brokers 2 --racks 2,3 --topic orders");
    assert_eq!(kafka.attempt("durability --without 2").status.code(), Some(2), "a node or a rack");
    let file = kafka.0.cluster_dir().join("node-3/node.properties");
    let text = std::fs::read_to_string(&file).expect("the broker's file");
    std::fs::write(file, text + "\nlog.min.free.bytes=900000000000000\n").expect("it is written");
    kafka.run("restart 3");
    eventually("the full disk is named", || {
        let (code, answer) = ask(&kafka, "--without node:2");
        (code != 0 && answer["now"]["unknown"].to_string().contains("broker 3 is full"))
            .then_some(())
    });
}

#[test]
fn passing_and_second_hand_values_are_not_taken_for_the_settings() {
    let kafka =
        Operator::up("--controllers 1 --brokers 2 --set offsets.topic.replication.factor=1");
    let file = kafka.0.cluster_dir().join("node-1/node.properties");
    let text = std::fs::read_to_string(&file).expect("the controller's file");
    std::fs::write(file, text + "\nunclean.leader.election.enable=true\n").expect("it is written");
    kafka.run("restart 1");
    kafka.run("topics create pair --replication-factor 2");
    kafka.run(
        "topics create own --replication-factor 2 --config unclean.leader.election.enable=false",
    );
    kafka.run("wait");
    assert_eq!(ask(&kafka, "pair --survive-data-loss 0").0, 3);
    let (code, answer) = ask(&kafka, "own --survive-data-loss 0");
    assert!(code == 0 && answer["warnings"].to_string().contains("only 1 replica"), "{answer}");
    kafka.run("consume own --group readers --from-beginning --exit-at-end");
    let offsets = ask(&kafka, "own").1["internal_topics"][0].take();
    assert_eq!(
        json!([offsets["topic"], offsets["brokers_down"]]),
        json!(["__consumer_offsets", 0])
    );

    // The move cannot end, because its target is cut from the leader.
    kafka.create("2", "--config min.insync.replicas=2");
    kafka.run("cut 2 3");
    let plan = r#"{"version": 1, "partitions": [{"topic": "t", "partition": 0, "replicas": [3]}]}"#;
    let file = kafka.0.cluster_dir().join("plan.json");
    std::fs::write(&file, plan).expect("it is written");
    kafka.run(&format!(
        "kafka-reassign-partitions --execute --reassignment-json-file {}",
        file.display()
    ));
    let (code, answer) = ask(&kafka, "t --survive-data-loss 1");
    assert_eq!((code, &answer["answers"][0]["replicas"]), (3, &json!([2])), "{answer}");
}

#[test]
fn the_story_of_a_sick_leader_loses_its_record_on_real_processes() {
    let kafka = Operator(Local::empty());
    let (code, answer) = ask(&kafka, "--replication-factor 3 --survive 2 --demonstrate");
    let (story, played) = (&answer["answers"][0]["loss"], &answer["answers"][0]["demonstration"]);
    assert_eq!((code, &story["steps"][0]["action"]), (3, &json!("cut_from_replicas")), "{answer}");
    assert_eq!(json!([played["story"], played["lost"]]), json!(["loss", true]), "{answer}");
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
    let kafka = Operator::up("--combined 1 --topic orders --set log.flush=page-cache");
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
