//! `--verify` fails if a record is lost that was acknowledged with `acks=all`, and for nothing else that removes records.

use std::fs;
use std::process::Output;

use kraft_tests::binary::binary;
use kraft_tests::eventually;
use kraft_tests::local::Local;
use kraft_tests::wire::Connection;
use serde_json::{Value, json};

use crate::damage::operator::{IN_RECORDS, Operator};

const PAGE_CACHE: [&str; 2] = ["--set", "log.flush=page-cache"];

/// One node with the topic `t`, whose records a power failure loses.
pub fn single() -> Operator {
    Operator::up("--combined 1 --topic t:1 --set log.flush=page-cache")
}

pub fn produce(kafka: &Operator, arguments: &str, count: usize) {
    let command = Vec::from_iter(["produce"].into_iter().chain(arguments.split(' ')));
    kafka.0.feed(&command, "key:value\n".repeat(count).as_bytes());
}

#[track_caller]
pub fn assert_ends(output: &Output, code: i32, part: &str) {
    let text = String::from_utf8_lossy(&[&output.stdout[..], &output.stderr].concat()).into_owned();
    assert!(output.status.code() == Some(code) && text.contains(part), "{}: {text}", output.status);
}

#[track_caller]
pub fn assert_has(kafka: &Operator, records: usize) {
    let line = format!("\n{records} acknowledged records are all there\n");
    assert_ends(&kafka.attempt("status --verify"), 0, &line);
}

#[track_caller]
pub fn assert_lost(kafka: &Operator, what: &str) {
    assert_ends(&kafka.attempt("status --verify"), 3, &format!("  {what}\n"));
}

/// `kraft run --verify` with a script that writes 1,000 records first.
fn run(options: &[&str], script: &str) -> Output {
    let local = Local::empty();
    let script = format!(r#"set -e; seq 1000 | "$KRAFT" produce orders; {script}"#);
    let arguments =
        [&["run", "--verify", "--topic", "orders:1"], options, &["--", "sh", "-c", &script]];
    local.command(&arguments.concat()).env("KRAFT", binary()).output().expect("kraft runs")
}

#[test]
fn a_run_passes_with_one_line_after_a_power_failure_of_all_nodes() {
    let output = run(&[], r#""$KRAFT" kill 1 2 3 --power-failure"#);
    assert_ends(&output, 0, "1,000 acknowledged records are all there\n");
}

#[test]
fn a_run_fails_after_the_loss_of_all_page_caches_unless_that_is_allowed() {
    let (script, loss) =
        (r#""$KRAFT" kill 1 2 3 --power-failure"#, "orders/0 has lost offsets 0 to 999\n");
    let run = |options: &[&str], script| run(&[&PAGE_CACHE, options].concat(), script);
    assert_ends(&run(&[], script), 3, loss);
    assert_ends(&run(&["--allow", "acknowledged-loss"], script), 0, loss);
    assert_ends(&run(&["--allow", "lost-records"], script), 3, loss);
}

#[test]
fn the_junit_report_has_the_loss() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    let junit = dir.path().join("report.xml").display().to_string();
    let options = ["--combined", "1", "--report-junit", &junit];
    assert_ends(&run(&options, r#""$KRAFT" kill 1 --lose-disk"#), 3, "orders/0 has lost");
    let xml = fs::read_to_string(&junit).expect("it is written");
    let case = xml.split("<testcase").find(|case| case.contains(r#"name="verify""#));
    let case = case.unwrap_or_default();
    assert!(
        case.contains("<failure") && case.contains("orders/0 has lost offsets 0 to 999"),
        "{xml}"
    );
}

#[test]
fn heal_names_the_records_that_two_power_failures_have_lost() {
    let kafka = Operator::up("--controllers 1 --brokers 3 --set log.flush=page-cache");
    kafka.create("2,3,4", "--partitions 1");
    produce(&kafka, "t", 10);
    kafka.run("kill 4 --stay-down");
    eventually("the broker is out of the ISR", || {
        let isr = kafka.json("partitions list t")["partitions"][0]["isr"].take();
        (isr.as_array()?.len() == 2).then_some(())
    });
    produce(&kafka, "t", 10);
    kafka.run("kill 2 3 --power-failure");
    assert_ends(&kafka.attempt("heal --verify"), 3, " to 19\n");
    assert_ends(
        &kafka.attempt("heal --verify --allow acknowledged-loss"),
        0,
        "t/0 has lost offsets",
    );
}

#[test]
fn a_stopped_cluster_does_not_pass_if_its_controller_has_lost_the_topic() {
    let kafka = Operator::up("--controllers 1 --brokers 1");
    let controller_log = || kafka.segments(1, "__cluster_metadata-0").swap_remove(0);
    kafka.run("down");
    let without_topic = fs::read(controller_log()).expect("a segment");
    kafka.run("up --detach --topic t:1");
    produce(&kafka, "t", 10);
    kafka.run("down");
    assert_has(&kafka, 10);
    let commit_point = controller_log().with_file_name("commit-point");
    fs::remove_file(&commit_point).and_then(|()| fs::create_dir(&commit_point)).expect("ours");
    assert_ends(&kafka.attempt("status --verify"), 1, "commit-point");
    fs::remove_dir(&commit_point).expect("it is ours");
    fs::write(controller_log(), without_topic).expect("it is ours");
    assert_ends(&kafka.attempt("status --verify"), 1, "the logs of most voters lack it");
    fs::remove_file(controller_log()).expect("it is ours");
    assert_ends(&kafka.attempt("status --verify"), 1, "lacks the logs of a majority");
}

#[test]
fn a_loss_is_remembered_after_other_records_took_the_offsets_and_were_trimmed() {
    let kafka = single();
    produce(&kafka, "t", 10);
    kafka.run("kill 1 --power-failure");
    kafka.run("wait");
    produce(&kafka, "t", 30);
    assert_lost(&kafka, "t/0 has lost offsets 0 to 9");
    kafka.run("topics trim t --before 20 --yes");
    kafka.run("down");
    assert_lost(&kafka, "t/0 has lost offsets 0 to 9");
    kafka.run("up --detach");
    let found = kafka.json("status --verify --allow acknowledged-loss")["verify"].take();
    let lost = json!([{"topic": "t", "partition": 0, "offsets": [{"first": 0, "last": 9}]}]);
    assert_eq!(found["acknowledged"], json!({"records": 10, "lost": lost, "loss_allowed": true}));

    kafka.run("topics delete t --yes");
    kafka.run("topics create t --partitions 1");
    produce(&kafka, "t", 3);
    assert_has(&kafka, 3);
}

#[test]
fn a_lost_disk_is_a_loss_although_its_partition_has_no_leader() {
    let kafka = single();
    produce(&kafka, "t", 10);
    kafka.run("kill 1 --lose-disk");
    assert_ends(&kafka.attempt("heal --verify"), 3, "t/0 has lost offsets 0 to 9\n");
    kafka.run("heal --verify --allow acknowledged-loss");
}

#[test]
fn the_offsets_of_a_group_are_acknowledged_too() {
    let kafka = single();
    produce(&kafka, "t", 10);
    kafka.run("restart 1");
    kafka.run("wait");
    kafka.run("consume t --group readers --from-beginning --exit-at-end");
    assert_has(&kafka, 10);
    kafka.run("kill 1 --power-failure");
    assert_ends(&kafka.attempt("status --verify"), 3, "is lost\n  __consumer_offsets/");
}

#[test]
fn the_marker_of_a_transaction_is_no_record_but_can_be_lost() {
    let kafka = single();
    produce(&kafka, "t", 2);
    let mut connection = Connection::open(kafka.0.first_broker()).expect("it listens");
    // The second producer aborts the transaction of the first.
    for _ in 0..2 {
        crate::transactions::open(&mut connection, "writer");
    }
    assert_has(&kafka, 4);
    kafka.run("kill 1 --power-failure");
    assert_lost(&kafka, "t/0 has lost offsets 0 to 4");
}

#[test]
fn damaged_records_are_lost_also_after_they_were_given_up() {
    let kafka = single();
    kafka.write_thirty();
    kafka.run("restart 1");
    kafka.while_down(1, || kafka.flip(1, "t-0", 1, IN_RECORDS));
    assert_ends(&kafka.attempt("status --verify"), 3, "t/0 has lost offset");
    kafka.run("topics alter t --set unclean.leader.election.enable=true");
    eventually("the records are given up", || (kafka.offsets()?.len() == 20).then_some(()));
    assert_lost(&kafka, "t/0 has lost offsets 10 to 19");
}

#[test]
fn records_with_weaker_acks_may_be_lost() {
    let kafka = single();
    produce(&kafka, "t --acks 1", 5);
    produce(&kafka, "t", 10);
    kafka.run("restart 1");
    kafka.run("wait");
    produce(&kafka, "t --acks 1", 5);
    produce(&kafka, "t --acks 0", 5);
    kafka.run("kill 1 --power-failure");
    assert_has(&kafka, 10);
    assert_eq!(kafka.offsets().map(|offsets| offsets.len()), Some(15));
}

#[test]
fn trimming_compaction_and_retention_lose_nothing() {
    let kafka = Operator::up("--combined 3 --topic t:1");
    kafka.run("topics create keys --partitions 1 --config cleanup.policy=compact");
    for leader_dies in [true, false] {
        produce(&kafka, "t", 20);
        produce(&kafka, "keys --key-separator :", 20);
        if leader_dies {
            kafka.run("kill --leader t");
            kafka.run("wait");
        }
    }
    assert_has(&kafka, 80);
    kafka.run("topics trim t --before 25 --yes");
    assert_has(&kafka, 55);
    kafka.run("topics compact keys");
    assert_has(&kafka, 16);
    kafka.run("clock advance 8d");
    assert_eq!(kafka.offsets(), Some(Vec::new()));
    kafka.run("topics alter keys --set cleanup.policy=delete --set retention.ms=-1 --yes");
    kafka.run("down");
    assert_ends(&kafka.attempt("status --verify"), 0, "\n1 acknowledged record is there\n");
}

#[test]
fn the_acknowledgements_of_a_broker_outlive_it() {
    let kafka = Operator::up("--controllers 1 --brokers 1 --topic t:1");
    produce(&kafka, "t", 10);
    kafka.run("add broker");
    kafka.run("remove 2 --drain");
    assert_has(&kafka, 10);
    kafka.run("kill 3 --lose-disk");
    assert_lost(&kafka, "t/0 has lost offsets 0 to 9");
}

#[test]
fn the_records_of_a_fixture_are_acknowledged_without_its_gaps() {
    let source = single();
    produce(&source, "t", 30);
    source.run("topics trim t --before 12 --yes");
    source.run("fixture save shop.tar");
    let file = source.0.dir.path().join("shop.tar");
    let copy = Operator::up(&format!("--combined 1 --fixture {}", file.display()));
    assert_has(&copy, 18);
    copy.run("kill 1 --lose-disk");
    assert_lost(&copy, "t/0 has lost offsets 12 to 29");
}

#[test]
fn what_cannot_be_checked_is_no_pass() {
    let kafka = single();
    produce(&kafka, "t", 10);
    kafka.run("kill 1 --power-failure --stay-down");
    kafka.run("down");
    assert_ends(&kafka.attempt("status --verify --allow acknowledged-loss"), 1, "node 1 is down");

    let ledger = kafka.0.cluster_dir().join("acknowledged");
    fs::write(ledger.join("1-0"), [1; 56]).expect("the directory is ours");
    kafka.run("up --detach");
    assert_ends(&kafka.attempt("heal --verify --allow acknowledged-loss"), 1, "is damaged");
    fs::remove_dir_all(ledger).expect("the directory is ours");
    kafka.run("restart 1");
    assert_ends(&kafka.attempt("status --verify"), 1, "does not exist");
    kafka.run("down");
    assert_ends(&kafka.attempt("status --verify"), 1, "does not exist");
}

#[test]
fn a_loss_is_not_named_as_complete_if_a_log_cannot_be_read_to_its_end() {
    let kafka = single();
    kafka.write_thirty();
    kafka.run("down");
    kafka.flip(1, "t-0", 1, IN_RECORDS);
    assert_lost(&kafka, "t/0 has lost offset 10, and perhaps more that cannot be checked");
}

/// Plays the story that `kraft durability` tells for a row of the table in docs/durability.md.
fn assert_story_fails_verify(replicas: u8, min_isr: u8, more: &str) {
    let settings =
        format!("--replication-factor {replicas} --set min.insync.replicas={min_isr} {more}");
    let answer = Operator(Local::empty()).json(&format!("durability {settings} --demonstrate"));
    let end = Value::as_str(&answer["answers"][0]["demonstration"]["end"]).unwrap_or_default();
    assert!(end.contains("--verify fails: story/0 has lost offset"), "{settings}: {answer}");
}

#[test]
fn verify_fails_in_the_stories_with_one_replica_in_sync() {
    (1..=3).for_each(|replicas| assert_story_fails_verify(replicas, 1, ""));
}

#[test]
fn verify_fails_in_the_stories_with_two_replicas_in_sync() {
    for more in ["", "--set log.flush=page-cache", "--racks east,west"] {
        assert_story_fails_verify(3, 2, more);
    }
}

#[test]
fn verify_fails_in_the_story_of_an_unclean_election() {
    assert_story_fails_verify(3, 2, "--set unclean.leader.election.enable=true");
}

#[test]
fn verify_fails_in_the_stories_with_many_replicas() {
    assert_story_fails_verify(5, 3, "");
    assert_story_fails_verify(6, 4, "--racks east,west");
}
