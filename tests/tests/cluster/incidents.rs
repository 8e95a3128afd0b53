//! `produce`, `consume` and `copy` while brokers are down, lose records, or are killed with the command.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Write};
use std::process::Stdio;

use kraft_tests::eventually;

use crate::damage::operator::Operator;

/// Partition N of `events` has one replica, on node N + 1, and the record `old-N`.
fn spread_topic() -> Operator {
    let kafka = Operator::up("--combined 3");
    kafka.run("kafka-topics --create --topic events --replica-assignment 1,2,3");
    for index in ["0", "1", "2"] {
        kafka.0.feed(&["produce", "events", "-p", index], format!("old-{index}\n").as_bytes());
    }
    kafka
}

fn sorted(output: &[u8]) -> Vec<String> {
    let mut lines = Vec::from_iter(output.lines().map_while(Result::ok));
    lines.sort();
    lines
}

#[test]
fn an_offline_partition_holds_up_no_other() {
    let kafka = spread_topic();
    let mut command = kafka.0.command(&["consume", "events", "--from-beginning", "-n", "104"]);
    let mut running = command.stdout(Stdio::piped()).spawn().expect("it starts");
    let mut printed = BufReader::new(running.stdout.take().expect("a pipe")).lines();
    assert_eq!(printed.by_ref().take(3).count(), 3);
    kafka.run("kill 3 --stay-down");
    eventually("the partition has no leader", || {
        kafka.json("topics describe events")[0]["partitions"][2]["leader"].is_null().then_some(())
    });

    assert_eq!(kafka.run("consume events -p 1 --from-beginning -e"), "old-1\n");
    for options in ["", "--group readers"] {
        let all = kafka
            .attempt(&format!("consume events --from-beginning -e --timeout-ms 5000 {options}"));
        assert_eq!(
            (sorted(&all.stdout), all.status.code()),
            (vec!["old-0".into(), "old-1".into()], Some(1))
        );
        assert!(
            String::from_utf8_lossy(&all.stderr).contains("events/2 cannot be read"),
            "{all:?}"
        );
    }
    let console =
        kafka.run("kafka-console-consumer --topic events --from-beginning --max-messages 2");
    assert_eq!(sorted(console.as_bytes()), ["old-0", "old-1"]);

    kafka.0.feed(&["produce", "events", "--batch-bytes", "1"], "new\n".repeat(100).as_bytes());
    assert_eq!(printed.by_ref().take(100).count(), 100, "the running consumer goes on");
    kafka.run("restart 3");
    kafka.0.feed(&["produce", "events", "-p", "2"], b"back\n");
    assert_eq!(printed.next().and_then(Result::ok).as_deref(), Some("back"));
    assert!(running.wait().expect("it ends").success());
}

#[test]
fn a_group_notices_that_its_log_has_lost_records_and_grown_again() {
    let kafka = Operator::up(
        "--combined 3 --set log.flush=page-cache --set offsets.topic.num.partitions=1",
    );
    kafka.run("topics create t -p 1 -r 1");
    kafka.0.feed(&["produce", "t"], "old\n".repeat(90).as_bytes());
    kafka.run("consume t --group readers --from-beginning -e");
    kafka.run("kill --leader t --power-failure");
    kafka.run("wait");
    let left = kafka.run("consume t --from-beginning -e").lines().count();
    assert!(left < 90, "the power failure has lost nothing, so there is nothing to notice");
    // With as many as before, the group's offset is the end of the log.
    kafka.0.feed(&["produce", "t"], "new\n".repeat(90 - left).as_bytes());
    assert_eq!(kafka.run("consume t --group readers -e"), "new\n".repeat(90 - left));
}

#[test]
fn a_producer_leaves_a_leader_that_is_cut_off() {
    let kafka = Operator::up("--combined 3 --topic t:1");
    let mut producer =
        kafka.0.command(&["produce", "t"]).stdin(Stdio::piped()).spawn().expect("it starts");
    let mut input = producer.stdin.take().expect("a pipe");
    writeln!(input, "before").expect("it reads");
    eventually("the first record is written", || (written(&kafka, "t") == 1).then_some(()));
    kafka.run("cut --leader t");
    writeln!(input, "after").expect("it reads");
    drop(input);
    assert!(producer.wait().expect("it ends").success());
    assert_eq!(kafka.run("consume t --from-beginning -e"), "before\nafter\n");
}

const RECORDS: usize = 60_000;
const KEYS: usize = 50;

/// The ends of the partitions of a topic together, as far as their leaders answer.
fn written(kafka: &Operator, topic: &str) -> i64 {
    let described = kafka.json(&format!("topics describe {topic}"));
    described[0]["partitions"]
        .as_array()
        .expect("a list")
        .iter()
        .filter_map(|it| it["end"].as_i64())
        .sum()
}

/// `KRAFT_TEST_SEED` chooses other moments and victims.
#[test]
fn a_copy_that_is_killed_with_its_brokers_misses_nothing_and_keeps_the_order() {
    let seed = std::env::var("KRAFT_TEST_SEED").map_or(1, |seed| seed.parse().expect("a number"));
    let mut random = fastrand::Rng::with_seed(seed);
    let kafka = Operator::up("--combined 3 --topic from:4 --topic to:4");
    let lines =
        String::from_iter((0..RECORDS).map(|number| format!("{}:{number:0200}\n", number % KEYS)));
    kafka.0.feed(&["produce", "from", "-K", ":"], lines.as_bytes());
    // A run lasts some seconds, so that it commits on its way.
    kafka.run("quotas set --client-id copier consumer_byte_rate=300kB");
    let copy = ["copy", "from", "to", "--group", "copier", "-X", "client.id=copier"];

    let mut interrupted = 0;
    for _ in 0..3 {
        let moment = written(&kafka, "to") + random.i64(1..RECORDS as i64 / 3);
        let mut run = kafka.0.command(&copy).stdout(Stdio::null()).spawn().expect("it starts");
        let mut has_ended = || run.try_wait().expect("it is ours").is_some();
        eventually("the moment has come", || {
            (written(&kafka, "to") >= moment || has_ended()).then_some(())
        });
        kafka.run(&format!("kill {}", random.u8(1..=3)));
        if random.bool() {
            kafka.run("wait");
        }
        interrupted += usize::from(!has_ended());
        run.kill().and_then(|()| run.wait()).expect("it is ours");
        kafka.run("wait");
    }
    assert!(interrupted > 0, "seed {seed}: each run was over before its kill");
    kafka.run("copy from to --group copier");

    let (mut next, mut last) =
        (BTreeMap::from_iter((0..KEYS).map(|key| (key, key))), BTreeMap::new());
    for line in kafka.run("consume to --from-beginning -e").lines() {
        let number: usize = line.parse().expect("a number");
        let expected = next.get_mut(&(number % KEYS)).expect("a key");
        // A rerun may repeat records, but none comes before an earlier one of its key.
        assert!(number <= *expected, "seed {seed}: {number} comes before {expected}");
        *expected = (number + KEYS).max(*expected);
        last.insert(number % KEYS, number + KEYS);
    }
    assert!(
        next.values().all(|number| *number >= RECORDS),
        "seed {seed}: records are missing: {next:?}"
    );
    assert_eq!(last, next, "seed {seed}: each key ends with its latest record");
}

#[test]
fn a_new_copy_is_as_durable_as_its_original_and_as_the_defaults() {
    let kafka =
        Operator::up("--combined 3 --set default.replication.factor=2 --set min.insync.replicas=1");
    kafka.run("topics create safe -r 3 --config min.insync.replicas=2");
    kafka.run("topics create single -r 1");
    for (original, replicas, min_isr) in [("safe", 3, 2), ("single", 2, 1)] {
        kafka.run(&format!("copy {original} copy-of-{original} --create"));
        let described = kafka.run(&format!("kafka-topics --describe --topic copy-of-{original}"));
        assert!(described.contains(&format!("ReplicationFactor: {replicas}")), "{described}");
        assert!(described.contains(&format!("min.insync.replicas={min_isr}")), "{described}");
    }
}
