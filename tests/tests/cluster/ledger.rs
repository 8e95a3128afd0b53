//! The ledger of `--verify` survives what it judges, and says why if it has a gap.
//!
//! These tests imitate a power failure on the files: the ledger loses entries, and the notes of the boot change.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use kraft_tests::eventually;

use crate::acknowledged::{assert_ends, assert_has, assert_lost, produce, single};
use crate::compose::project;
use crate::damage::operator::Operator;

/// The last byte of a batch's base offset.
const IN_BASE_OFFSET: usize = 7;
const ONE_BROKER: &str = "--controllers 1 --brokers 1 --topic t:1";
const WITH_VOLUME: &str = "services: {kafka: {image: apache/kafka, volumes: ['data:/tmp/kraft-combined-logs']}}\nvolumes: {data: {}}";

fn ledger(kafka: &Operator) -> PathBuf {
    kafka.0.cluster_dir().join("acknowledged")
}

/// The files of all shards.
fn entry_files(kafka: &Operator) -> Vec<PathBuf> {
    let files = ledger(kafka).read_dir().expect("it exists");
    let paths = files.map(|file| file.expect("it is readable").path());
    paths.filter(|path| path.extension().is_none()).collect()
}

fn start_without_ledger(kafka: &Operator) {
    fs::remove_dir_all(ledger(kafka)).expect("the directory is ours");
    kafka.run("up --detach");
}

/// The ledger loses all entries, as if none was synced. The notes of the brokers' last starts become `boot_and_mount`.
fn lose_entries(kafka: &Operator, brokers: &[i32], boot_and_mount: impl Fn(&str) -> String) {
    for file in entry_files(kafka) {
        fs::write(file, "").expect("it is ours");
    }
    for broker in brokers {
        let path = ledger(kafka).join(format!("{broker}.boot"));
        let noted = fs::read_to_string(&path).expect("the broker has started");
        fs::write(path, boot_and_mount(&noted)).expect("it is ours");
    }
}

fn another_boot(_: &str) -> String {
    "another boot".to_owned()
}

fn another_mount(noted: &str) -> String {
    format!("{}\nanother mount", noted.lines().next().unwrap_or_default())
}

/// These nodes get no orderly stop. The next `up` starts them again.
fn kill_and_stop(kafka: &Operator, nodes: &str) {
    kafka.run(&format!("kill {nodes} --stay-down"));
    kafka.run("down");
}

/// Consumers get only committed records.
fn await_committed(kafka: &Operator, count: usize) {
    eventually("the records are committed", || (kafka.offsets()?.len() == count).then_some(()));
}

#[track_caller]
fn assert_gap(kafka: &Operator, cause: &str) {
    let verdict = kafka.attempt("status --verify --allow acknowledged-loss");
    assert_ends(&verdict, 1, "the ledger, in which the brokers note what they acknowledge");
    assert_ends(&verdict, 1, cause);
}

fn copy(from: &Path, to: &Path) {
    assert!(Command::new("cp").arg("-R").args([from, to]).status().expect("cp runs").success());
}

#[test]
fn the_ledger_learns_the_records_from_before_a_power_failure() {
    let kafka = Operator::up("--combined 3 --topic t:1");
    produce(&kafka, "t", 200);
    kill_and_stop(&kafka, "1 2 3 --power-failure");
    lose_entries(&kafka, &[1, 2, 3], another_boot);
    kafka.run("up --detach");
    await_committed(&kafka, 200);
    assert_has(&kafka, 200);
    kafka.run("kill 1 2 3 --lose-disk");
    assert_lost(&kafka, "t/0 has lost offsets 0 to 199");
}

#[test]
fn the_ledger_learns_the_records_after_its_disk_has_returned_in_the_same_boot() {
    let kafka = Operator::up(ONE_BROKER);
    produce(&kafka, "t", 10);
    kill_and_stop(&kafka, "2");
    lose_entries(&kafka, &[2], another_mount);
    kafka.run("up --detach");
    await_committed(&kafka, 10);
    assert_has(&kafka, 10);
    kafka.run("kill 2 --lose-disk");
    assert_lost(&kafka, "t/0 has lost offsets 0 to 9");
}

#[test]
fn a_power_failure_is_a_gap_if_it_may_have_taken_records_with_their_entries() {
    let kafka = single();
    produce(&kafka, "t", 10);
    kill_and_stop(&kafka, "1 --power-failure");
    lose_entries(&kafka, &[1], another_boot);
    kafka.run("up --detach");
    assert_gap(&kafka, "a power failure has taken from a broker with log.flush=page-cache");
}

#[test]
fn an_empty_file_of_the_ledger_is_a_gap() {
    let kafka = single();
    produce(&kafka, "t", 10);
    kafka.run("down");
    lose_entries(&kafka, &[], another_boot);
    assert_gap(&kafka, "has a file that has lost all its entries");
}

#[test]
fn a_sum_keeps_its_records_through_a_power_failure() {
    let kafka = Operator::up("--combined 1 --topic t:500 --set num.io.threads=1");
    let lines: String = (0..3_000).map(|key| format!("{key}:value\n")).collect();
    let is_sum = |file: &PathBuf| file.to_string_lossy().ends_with("-sum");
    let mut records = 0;
    eventually("the entries are summed up", || {
        kafka.0.feed(&["produce", "t", "--key-separator", ":"], lines.as_bytes());
        records += 3_000;
        entry_files(&kafka).into_iter().find(is_sum)
    });
    kill_and_stop(&kafka, "1 --power-failure");
    for file in entry_files(&kafka).iter().filter(|file| !is_sum(file)) {
        fs::write(file, "").expect("it is ours");
    }
    fs::write(ledger(&kafka).join("1.boot"), "another boot").expect("it is ours");
    kafka.run("up --detach");
    assert_eq!(kafka.json("status --verify")["verify"]["acknowledged"]["records"], records);
}

#[test]
fn a_ledger_that_cannot_be_written_is_a_gap_until_it_has_caught_up() {
    let kafka = Operator::up("--combined 1 --topic t:1 --set num.io.threads=1");
    // The shard creates its file under this name.
    let draft = ledger(&kafka).join("1-0.new");
    fs::create_dir(&draft).expect("the directory is ours");
    produce(&kafka, "t", 10);
    assert_gap(&kafka, "lacks entries that a node could not write");
    fs::remove_dir(&draft).expect("it is ours");
    eventually("the entries are written", || {
        kafka.attempt("status --verify").status.success().then_some(())
    });
    assert_has(&kafka, 10);

    let set_mode = |mode| fs::set_permissions(ledger(&kafka), fs::Permissions::from_mode(mode));
    set_mode(0o555).expect("it is ours");
    let verdict = kafka.attempt("status --verify");
    set_mode(0o755).expect("it is ours");
    assert_ends(&verdict, 1, "is read-only");
}

#[test]
fn a_topic_that_restored_metadata_lacks_is_lost_and_a_deleted_one_is_not() {
    let kafka = Operator::up("--combined 1 --topic old:1");
    let data = kafka.data(1);
    let backup = kafka.0.dir.path().join("backup");
    kafka.run("down");
    copy(&data.join("__cluster_metadata-0"), &backup);
    kafka.run("up --detach --topic t:1 --topic deleted:1");
    produce(&kafka, "t", 10);
    produce(&kafka, "deleted", 5);
    kafka.run("topics delete deleted --yes");
    assert_has(&kafka, 10);
    eventually("the node has noted the deletion", || {
        let topics = fs::read_to_string(ledger(&kafka).join("1.topics")).ok()?;
        topics.contains("\ndeleted ").then_some(())
    });
    let cluster_id = kafka.json("status")["cluster_id"].take();
    kafka.run("down");

    let old_data = data.with_extension("old");
    fs::rename(&data, &old_data).expect("it is ours");
    kafka.run(&format!(
        "storage format --cluster-id={} --config {} --restore {}",
        cluster_id.as_str().expect("an id"),
        data.with_file_name("node.properties").display(),
        backup.display()
    ));
    for log in ["old-0", "t-0"] {
        fs::rename(old_data.join(log), data.join(log)).expect("it is ours");
    }
    kafka.run("up --detach");
    assert_lost(
        &kafka,
        "t/0 has lost offsets 0 to 9: the metadata lacks this partition, and nobody has deleted its topic",
    );
    let verdict = kafka.json("status --verify --allow acknowledged-loss");
    assert_eq!(verdict["verify"]["acknowledged"]["lost"].as_array().map(Vec::len), Some(1));
}

/// Brokers 2 and 3 are down, and both can be elected. They have ten committed records, and only 2 has five more.
fn killed_during_writes() -> Operator {
    let kafka = Operator::up("--controllers 1 --brokers 2");
    kafka.create("2,3", "--partitions 1 --config min.insync.replicas=2");
    produce(&kafka, "t", 10);
    kafka.run("kill 3 --stay-down");
    eventually("the broker is out of the ISR", || {
        let isr = kafka.json("partitions list t")["partitions"][0]["isr"].take();
        (isr.as_array()?.len() == 1).then_some(())
    });
    produce(&kafka, "t --acks 1", 5);
    kafka.run("kill 2 --stay-down");
    kafka
}

fn restart_as_leader(kafka: &Operator, broker: i32) {
    kafka.run(&format!("restart {broker}"));
    eventually("the broker leads", || {
        (kafka.json("partitions list t")["partitions"][0]["leader"] == broker).then_some(())
    });
}

#[test]
fn a_new_ledger_is_complete_after_a_stop_during_writes() {
    let kafka = killed_during_writes();
    kafka.run("down");
    start_without_ledger(&kafka);
    kafka.run("heal --all --verify");
}

#[test]
fn records_that_an_eligible_leader_lacks_were_not_acknowledged() {
    let kafka = killed_during_writes();
    lose_entries(&kafka, &[2, 3], another_boot);
    restart_as_leader(&kafka, 3);
    // Otherwise broker 2 would object with its longer log, and lead.
    kafka.run("topics alter t --set min.insync.replicas=1");
    produce(&kafka, "t", 1);
    kafka.run("restart 2");
    kafka.run("heal --all");
    await_committed(&kafka, 11);
    assert_has(&kafka, 11);
    kafka.run("kill 2 3 --lose-disk");
    assert_lost(&kafka, "t/0 has lost offsets 0 to 10");
}

#[test]
fn records_that_vanish_before_a_leader_has_committed_them_are_a_gap() {
    let kafka = killed_during_writes();
    lose_entries(&kafka, &[2, 3], another_boot);
    // Alone it commits nothing.
    restart_as_leader(&kafka, 2);
    kafka.run("kill 2 --lose-disk --stay-down");
    kafka.run("down");
    assert_gap(&kafka, "cannot tell whether records were acknowledged that t-0 had then");
}

#[test]
fn a_new_ledger_owes_the_records_that_the_cluster_has_already() {
    let kafka = single();
    produce(&kafka, "t", 30);
    kafka.run("topics trim t --before 12 --yes");
    // No checkpoint has the new start yet.
    kafka.run("kill 1 --stay-down");
    kafka.run("down");
    start_without_ledger(&kafka);
    assert_has(&kafka, 18);
    kafka.run("topics trim t --before 20 --yes");
    assert_has(&kafka, 10);
    kafka.run("kill 1 --lose-disk");
    assert_lost(&kafka, "t/0 has lost offsets 20 to 29");
}

#[test]
fn a_new_ledger_does_not_pass_if_damage_hides_records() {
    let kafka = single();
    kafka.write_thirty();
    kafka.run("down");
    kafka.flip(1, "t-0", 1, IN_BASE_OFFSET);
    start_without_ledger(&kafka);
    kafka.run("kill 1 --lose-disk");
    let verdict = kafka.attempt("status --verify");
    assert_ends(&verdict, 3, "t/0 has lost offsets 0 to 29");
}

#[test]
fn a_new_ledger_has_the_records_that_were_only_in_the_journal() {
    let kafka = Operator::up(ONE_BROKER);
    produce(&kafka, "t", 10);
    kill_and_stop(&kafka, "2 --power-failure");
    fs::write(&kafka.segments(2, "t-0")[0], "").expect("it is ours");
    start_without_ledger(&kafka);
    assert_has(&kafka, 10);
}

#[test]
fn a_new_ledger_has_a_gap_if_committed_records_are_in_no_log() {
    let kafka = single();
    produce(&kafka, "t", 10);
    kafka.run("down");
    fs::remove_dir_all(kafka.data(1).join("t-0")).expect("the directory is ours");
    fs::remove_dir_all(ledger(&kafka)).expect("the directory is ours");
    kafka.attempt("up --detach");
    assert_gap(&kafka, "those were damaged or missing");
}

#[test]
fn a_ledger_begins_again_if_it_was_emptied_or_an_older_release_has_run_the_cluster() {
    let kafka = single();
    let ledger = kafka.0.cluster_dir().join("acknowledged");
    produce(&kafka, "t", 10);
    kafka.run("down");
    fs::remove_dir_all(&ledger).and_then(|()| fs::create_dir(&ledger)).expect("it is ours");
    assert_ends(&kafka.attempt("status --verify"), 1, "is empty");
    kafka.run("up --detach");
    assert_has(&kafka, 10);

    // 0.1.1 notes no acknowledgement, and writes the supervisor's state without this field.
    produce(&kafka, "t", 5);
    kafka.run("down");
    let is_of_shard = |file: &fs::DirEntry| file.file_name().to_string_lossy().starts_with("1-");
    for file in ledger.read_dir().expect("it exists").flatten().filter(is_of_shard) {
        fs::remove_file(file.path()).expect("it is ours");
    }
    let state = kafka.0.cluster_dir().join("supervisor.json");
    let text = fs::read_to_string(&state).expect("it exists");
    fs::write(&state, text.replace(r#""keeps_ledger": true,"#, "")).expect("it is ours");
    assert_ends(&kafka.attempt("status --verify"), 1, "is out of date");
    kafka.run("up --detach");
    assert_has(&kafka, 15);
}

#[test]
fn the_volume_of_a_broker_that_has_not_started_is_a_gap() {
    let service = |id: u8, roles: &str, controller: &str| {
        format!(
            "  k{id}:
    image: apache/kafka
    volumes: ['data{id}:/tmp/kraft-combined-logs']
    environment:
      KAFKA_NODE_ID: {id}
      KAFKA_LOG_DIRS: /tmp/kraft-combined-logs
      KAFKA_PROCESS_ROLES: {roles}
      KAFKA_LISTENERS: PLAINTEXT://:9092{controller}
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://k{id}:9092
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@k1:9093\n"
        )
    };
    let services =
        service(1, "broker,controller", ",CONTROLLER://:9093") + &service(2, "broker", "");
    let kafka =
        Operator(project(&format!("services:\n{services}volumes: {{data1: {{}}, data2: {{}}}}")));
    kafka.run("compose up --wait");
    kafka.run("topics create t --partitions 1 --replication-factor 2");
    produce(&kafka, "t", 10);
    kafka.run("compose stop k2");
    kafka.run("compose down");
    kafka.run("compose up --wait k1");
    assert_ends(&kafka.attempt("status --verify"), 1, "broker 2 has not started");
    kafka.run("compose up --wait");
    assert_has(&kafka, 10);
    kafka.run("compose down --volumes");
}

#[test]
fn the_ledger_of_a_compose_project_owes_the_records_in_its_volume_after_a_power_failure() {
    let kafka = Operator(project(WITH_VOLUME));
    kafka.run("compose up --wait");
    kafka.run("topics create t --partitions 1");
    produce(&kafka, "t", 10);
    kafka.run("kill 1 --power-failure --stay-down");
    kafka.run("compose down");
    kafka.run("compose up --wait");
    await_committed(&kafka, 10);
    assert_has(&kafka, 10);
    kafka.run("kill 1 --lose-disk");
    assert_lost(&kafka, "t/0 has lost offsets 0 to 9");
    kafka.run("compose down --volumes");
}
