//! What a power failure leaves, what it costs to be ready for one, and what the commands say after a loss.
//!
//! These tests take from the files what only the page cache had. `tests/power` cuts the power of a real file system.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use kraft_tests::producer::{Producer, batch};
use kraft_tests::wire::{self, Connection, PRODUCE_VERSION};
use kraft_tests::{Cluster, Layout, eventually};

use crate::damage::files::remove_journal;
use crate::damage::operator::Operator;

const PAGE_CACHE: &str = "--set log.flush=page-cache";

fn produce(kafka: &Operator, topic: &str, count: usize) {
    kafka.0.feed(&["produce", topic], "precious\n".repeat(count).as_bytes());
}

fn count(kafka: &Operator, topic: &str) -> usize {
    kafka.run("wait");
    kafka.run(&format!("consume {topic} --from-beginning --exit-at-end")).lines().count()
}

fn said(kafka: &Operator, command: &str) -> String {
    let output = kafka.attempt(command);
    String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
}

fn journal_bytes(data: &Path) -> u64 {
    let size = |name| fs::metadata(data.join(name)).expect("the journal has two files").len();
    size(".kraft_wal_0") + size(".kraft_wal_1")
}

#[test]
fn records_and_offsets_outlast_the_loss_of_all_files_that_were_not_synced() {
    let kafka = Operator::up("--combined 3 --topic t:2");
    produce(&kafka, "t", 100);
    kafka.run("consume t --group readers --from-beginning --exit-at-end");
    kafka.run("kill 1 2 3 --power-failure --stay-down");
    for data in (1..=3).map(|node| kafka.data(node)) {
        assert!(journal_bytes(&data) < 16 << 20);
        let logs = fs::read_dir(data).expect("it exists").flatten().map(|entry| entry.path());
        for log in logs.filter(|log| {
            log.join("partition.metadata").exists() && !log.ends_with("__cluster_metadata-0")
        }) {
            fs::remove_dir_all(&log).and_then(|()| fs::create_dir(&log)).expect("it is emptied");
        }
    }
    kafka.run("restart 1 2 3");
    assert_eq!(count(&kafka, "t"), 100);
    assert_eq!(kafka.run("consume t --group readers --from-beginning --exit-at-end"), "");
    kafka.run("status --verify");
    kafka.run("down");
    assert_eq!(journal_bytes(&kafka.data(1)), 1024, "two headers");
}

fn first_segment(kafka: &Operator, node: i32, topic: &str) -> PathBuf {
    kafka.data(node).join(format!("{topic}-0/00000000000000000000.log"))
}

fn size(file: &Path) -> u64 {
    fs::metadata(file).expect("it exists").len()
}

#[test]
fn a_disk_that_returns_without_a_reboot_has_lost_no_record() {
    let kafka = Operator::up("--combined 1 --topic t:1");
    produce(&kafka, "t", 10);
    let segment = first_segment(&kafka, 1, "t");
    let written_back = fs::read(&segment).expect("it exists");
    produce(&kafka, "t", 90);
    kafka.run("kill 1 --stay-down");
    fs::write(&segment, written_back).expect("it is shortened");
    kafka.run("restart 1");
    assert_eq!(count(&kafka, "t"), 100);
    kafka.run("health");
    kafka.run("status --verify");
}

#[test]
fn a_power_failure_takes_from_the_segments_exactly_what_no_sync_has_covered() {
    // No checkpoint tells what is synced.
    let interval = "--set replica.high.watermark.checkpoint.interval.ms=3600000";
    let kafka = Operator::up(&format!("--combined 1 --topic t:1 {interval}"));
    produce(&kafka, "t", 10);
    // It is too large for the journal, so its segment is synced.
    kafka.0.feed(&["produce", "t"], "x".repeat(200_000).as_bytes());
    let segment = first_segment(&kafka, 1, "t");
    let synced = size(&segment);
    produce(&kafka, "t", 10);
    assert!(size(&segment) > synced);
    kafka.run("kill 1 --power-failure --stay-down");
    assert_eq!(size(&segment), synced);
    kafka.run("restart 1");
    assert_eq!(count(&kafka, "t"), 21);
    kafka.run("status --verify");
}

#[test]
fn health_names_a_lost_journal_only_if_no_other_replica_has_its_records() {
    // With a checkpoint, the brokers would know which records are lost.
    let interval = "--set replica.high.watermark.checkpoint.interval.ms=3600000";
    let kafka = Operator::up(&format!("--combined 3 --topic t:1 {interval}"));
    let ledger = kafka.0.cluster_dir().join("acknowledged");
    let lose_journals = |nodes: &[i32]| {
        produce(&kafka, "t", 10);
        kafka.run("kill 1 2 3 --power-failure --stay-down");
        // The ledger would tell them, too.
        if ledger.exists() {
            fs::remove_dir_all(&ledger).expect("it is ours");
        }
        for node in nodes {
            remove_journal(&kafka.data(*node));
        }
        kafka.run("restart 1 2 3");
    };
    lose_journals(&[2]);
    assert_eq!(count(&kafka, "t"), 10);
    eventually("the cluster is healthy", || kafka.attempt("health").status.success().then_some(()));

    lose_journals(&[1, 2, 3]);
    assert!(count(&kafka, "t") < 20);
    assert_eq!(kafka.attempt("health").status.code(), Some(3));
    let said = said(&kafka, "health");
    assert!(said.contains("has lost its journal in a power failure"), "{said}");
}

#[test]
fn the_journal_gives_up_the_records_of_a_deleted_topic() {
    let kafka = Operator::up("--combined 1 --topic people:1 --topic other:1");
    produce(&kafka, "people", 50);
    produce(&kafka, "other", 1);
    kafka.run("topics delete people --yes");
    eventually("the journal has only its headers", || {
        (journal_bytes(&kafka.data(1)) == 1024).then_some(())
    });
    kafka.run("kill 1 --power-failure");
    assert_eq!(count(&kafka, "other"), 1);
}

#[test]
fn a_first_request_to_300_partitions_costs_each_broker_five_syncs_at_most() {
    // Checkpoints come by the clock, and not with requests.
    let layout =
        Layout::split(1, 3).set("replica.high.watermark.checkpoint.interval.ms", "3600000");
    let cluster = Cluster::start(&layout.set("num.io.threads", "2"));
    let brokers = cluster.brokers();
    let leader = cluster.node(brokers[0]).address();
    let assignment = vec!["2:3:4"; 300].join(",");
    let syncs = || {
        let of =
            |id: &i32| cluster.node(*id).metric("kraft_disk_syncs_total").expect("it is a broker");
        Vec::from_iter(brokers.iter().map(of))
    };
    let at_start = syncs();
    let create = ["kafka-topics", "--create", "--topic", "t", "--replica-assignment", &assignment];
    let run = |command: &[&str]| {
        let output =
            cluster.kraft(command).args(["--bootstrap-server", &cluster.bootstrap()]).output();
        assert!(output.as_ref().is_ok_and(|it| it.status.success()), "{output:?}");
    };
    run(&create);
    eventually("all replicas exist", || {
        brokers.iter().all(|id| cluster.node(*id).data_dir().join("t-299").exists()).then_some(())
    });
    run(&["wait"]);
    // It ends when the leader serves each partition, which is later than the metadata says so.
    run(&["consume", "t", "--from-beginning", "--exit-at-end"]);

    let mut request = wire::produce_request("t", 0, -1, batch(&[b"a"], Producer::NONE));
    request.timeout_ms = 25_000;
    let first = request.topic_data[0].partition_data[0].clone();
    request.topic_data[0].partition_data =
        (0..300).map(|index| first.clone().with_index(index)).collect();
    let before = syncs();
    let mut connection = Connection::open(leader).expect("it listens");
    connection.set_timeout(Duration::from_secs(30)).expect("it is not zero");
    let response = connection.call(PRODUCE_VERSION, &request);
    let answers = response.expect("an answer").responses.remove(0).partition_responses;
    assert_eq!(Vec::from_iter(answers.iter().map(|answer| answer.error_code)), [0; 300]);
    for ((after, before), at_start) in syncs().into_iter().zip(before).zip(at_start) {
        assert!((1..=5).contains(&(after - before)), "{} syncs", after - before);
        // Logs are created in slices of time, each with its sync, so a busy machine needs more.
        if kraft_tests::wait::judges_times() {
            assert!(before - at_start < 100, "{} syncs to create them", before - at_start);
        }
    }
}

#[test]
fn under_page_cache_flush_keys_keep_their_topics_and_commands_name_the_others() {
    let kafka = Operator::up(&format!("--combined 3 --topic t:1 {PAGE_CACHE}"));
    kafka.run("topics create ledger --config flush.messages=1");
    ["t", "ledger"].iter().for_each(|topic| produce(&kafka, topic, 100));
    kafka.run("kill 1 2 3 --power-failure --stay-down");
    kafka.run("down");
    let loss = "committed records are lost: t/0 at offsets 0 to 99";
    for command in ["up --detach", "status", "health"] {
        let said = said(&kafka, command);
        assert!(said.contains(loss) && !said.contains("ledger/0 at"), "{command}: {said}");
    }
    assert_eq!(kafka.attempt("health").status.code(), Some(3));
    assert_eq!((count(&kafka, "t"), count(&kafka, "ledger")), (0, 100));
}

#[test]
fn under_page_cache_a_schema_keeps_its_id() {
    let kafka = Operator::up(&format!("--combined 1 {PAGE_CACHE}"));
    let schema = kafka.0.cluster_dir().join("payment.avsc");
    fs::write(&schema, r#""long""#).expect("it is written");
    kafka.run(&format!("schemas register payments-value {}", schema.display()));
    kafka.run("kill 1 --power-failure");
    assert_eq!(count(&kafka, "_schemas"), 1);
}

#[test]
fn the_only_copy_of_committed_records_is_kept_as_a_stray() {
    let interval = "--set replica.high.watermark.checkpoint.interval.ms=50";
    let kafka = Operator::up(&format!("--controllers 1 --brokers 3 {PAGE_CACHE} {interval}"));
    kafka.create("2,3,4", "--partitions 1");
    produce(&kafka, "t", 100);
    let checkpoint = kafka.data(2).join("replication-offset-checkpoint");
    eventually("the records are in the checkpoint", || {
        fs::read_to_string(&checkpoint).ok()?.contains("t 0 100").then_some(())
    });
    // Only broker 2 has written its page cache back, and it returns last.
    kafka.run("kill 2 --stay-down");
    fs::remove_file(kafka.data(2).join(".kraft_session")).expect("it is there");
    eventually("it is out of the ISR", || {
        (kafka.json("partitions list t")["partitions"][0]["isr"].as_array()?.len() == 2)
            .then_some(())
    });
    kafka.run("kill 3 4 --power-failure");
    eventually("the others go on", || {
        kafka.attempt("partitions elect --unclean t --yes");
        (kafka.json("partitions list t")["partitions"][0]["isr"].as_array()?.len() == 2)
            .then_some(())
    });
    produce(&kafka, "t", 1);
    kafka.run("restart 2");
    eventually("the log is set aside", || {
        let names = fs::read_dir(kafka.data(2)).ok()?.flatten().map(|entry| entry.file_name());
        names.filter_map(|name| name.into_string().ok()).find(|name| name.ends_with("-stray"))
    });
}

#[test]
fn a_cluster_starts_without_the_state_of_its_supervisor_and_is_deleted_without_its_description() {
    let kafka = Operator::up("--combined 1");
    let dir = kafka.0.cluster_dir();
    kafka.run("down");
    fs::write(dir.join("supervisor.json"), "").expect("it is emptied");
    kafka.run("up --detach");
    fs::write(dir.join("cluster.json"), "{}").expect("it is garbled");
    assert!(said(&kafka, "status").contains("kraft down --delete"));
    fs::write(dir.join("cluster.json"), "").expect("it is emptied");
    assert!(said(&kafka, "status").contains("kraft down --delete"));
    kafka.run("down --delete");
    assert!(!dir.exists());

    fs::create_dir(&dir)
        .and_then(|()| fs::write(dir.join("cluster.json"), "mine"))
        .expect("a file");
    assert!(!kafka.attempt("down --delete").status.success() && dir.exists(), "it is no cluster");
}
