//! `kraft durability` without a cluster, and `kraft check` as a student reads it.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::{Value, json};

fn command(dir: &Path, line: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_kraft"));
    command.args(line.split(' ')).current_dir(dir);
    command
}

/// All that the command prints. It must end with this exit code.
#[track_caller]
fn printed_in(dir: &Path, code: i32, line: &str) -> String {
    let output = command(dir, line).output().expect("kraft runs");
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert_eq!(output.status.code(), Some(code), "{line}: {text}");
    text
}

#[track_caller]
fn prints(code: i32, line: &str, parts: &[&str]) -> String {
    let text = printed_in(Path::new("/"), code, line);
    parts.iter().for_each(|part| assert!(text.contains(part), "{line} lacks '{part}':\n{text}"));
    text
}

#[test]
fn the_exit_code_says_whether_so_many_brokers_may_lose_data() {
    let gate = |code, count: u8, options: &str, parts: &[&str]| {
        prints(
            code,
            &format!("durability --survive-data-loss {count} --replication-factor {options}"),
            parts,
        )
    };
    let (sound, unclean) =
        ("3 --set min.insync.replicas=2", "--set unclean.leader.election.enable=true");
    gate(
        0,
        1,
        sound,
        &["\n1 broker may lose data", "these settings are sound", "A search confirms", "passed"],
    );
    gate(3, 1, "3", &["\n0 brokers may lose data", "best change: min.insync.replicas=2", "FAILED"]);
    gate(3, 0, &format!("{sound} {unclean}"), &["No broker has to", "2 network cuts, 2 crashes"]);
    gate(3, 0, &format!("{sound} --acks 1"), &["No broker has to", "best change: acks=all"]);
    gate(0, 0, "2", &["bounds:", "may lose a record with fewer faults"]);
    gate(1, 1, &format!("{sound} --states 50"), &["cannot tell", "--states"]);
}

#[test]
fn the_exit_code_says_whether_so_many_faults_can_lose_a_record() {
    let two = "durability --replication-factor 2 --set min.insync.replicas=2";
    prints(0, &format!("{two} --survive 1"), &["no loss with up to 1 fault, within the bounds"]);
    prints(3, &format!("{two} --survive 2"), &["2 faults can lose", "FAILED"]);
    prints(3, &format!("{two} --survive 0 --acks 1"), &["No fault is needed", "planned restart"]);
    prints(
        3,
        &format!("{two} --survive 1 --racks a --set log.flush=page-cache"),
        &["Rack a (brokers 1 and 2) loses power"],
    );
    prints(1, &format!("{two} --survive 1 --states 50"), &["cannot tell", "--states"]);
}

#[test]
fn the_exit_code_says_whether_settings_are_sound_under_kafkas_rules() {
    let kafka = "durability --sound --rules kafka --replication-factor 4";
    prints(0, &format!("{kafka} --set min.insync.replicas=2"), &["all settings are sound"]);
    prints(3, kafka, &["not sound", "use min.insync.replicas=2. Price"]);
    prints(
        3,
        &format!("{kafka} --set min.insync.replicas=2 --racks a"),
        &["4 replicas share a rack"],
    );
}

#[test]
fn six_replicas_get_their_answer_from_the_theorem() {
    let six = "durability --replication-factor 6 --racks east,west --set min.insync.replicas=4";
    let parts = ["3 brokers may lose data", "none has run for this size", "use 3 racks"];
    prints(0, &format!("{six} --survive 1 --survive-data-loss 3"), &parts);
}

#[test]
fn only_the_theorem_lets_the_count_of_lost_disks_begin_again() {
    let four = "durability --replication-factor 4 --set min.insync.replicas=2";
    let again = "1 broker may lose a disk at a time. The count begins again when the ISR is full";
    prints(0, four, &[again]);
    assert!(!prints(0, &format!("{four} --rules kafka"), &[]).contains("begins again"));
}

#[test]
fn power_failures_and_lost_disks_are_counted_apart() {
    let tolerance = |options: &str| {
        let line = format!("durability --replication-factor 4 --output json --set {options}");
        // A search that takes long prints its progress behind the answer.
        let printed = prints(0, &line, &[]);
        let mut documents = serde_json::Deserializer::from_str(&printed).into_iter::<Value>();
        let answer = documents.next().expect("an answer").expect("JSON");
        let keys = ["proved", "tolerated_lost_disks", "tolerates_all_power_failures"];
        json!(keys.map(|key| &answer["answers"][0]["data_loss"][key]))
    };
    let flushed = "min.insync.replicas=2";
    assert_eq!(
        tolerance("min.insync.replicas=2 --set log.flush=page-cache"),
        json!([true, 1, false])
    );
    assert_eq!(tolerance(flushed), json!([true, 1, true]));
    assert_eq!(tolerance(&format!("{flushed} --acks 1")), json!([false, null, false]));
}

#[test]
fn advice_names_its_price() {
    let four = "durability --replication-factor 4 --racks east,west --set min.insync.replicas=2";
    let price = "min.insync.replicas=3: then 2 brokers may lose data. Price: writes stop with 2 brokers down; writes stop while a rack is down";
    prints(0, four, &[price, "2 replicas share a rack"]);
}

#[test]
fn a_setting_that_cannot_count_is_refused() {
    for (options, advice) in [
        ("--set min.insync.replica=2", "did you mean 'min.insync.replicas'"),
        ("--set min.insync.replicas=0", "from 1 on"),
        ("--set flush.messages=1", "log.flush=before-ack"),
        ("--set log.flush=before-ack --rules kafka", "flush.messages=1"),
        ("--racks a,,b", "empty"),
        ("orders", "cannot be used with"),
        ("--without 1", "cannot be used with"),
    ] {
        prints(2, &format!("durability --replication-factor 3 {options}"), &[advice]);
    }
}

#[test]
fn racks_are_not_ignored_beside_a_topic() {
    prints(2, "durability orders --racks a,a", &["--racks"]);
}

#[test]
fn a_node_that_only_lags_is_not_blamed() {
    assert!(
        !prints(0, "check --mutate hw-falls", &["high watermark 0", "Bounds: "]).contains("lacks")
    );
}

#[test]
fn a_loss_is_written_as_json_as_junit_and_as_a_picture() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let files = "--report-json a.json --report-junit a.xml --report-html a.html";
    printed_in(
        dir.path(),
        3,
        &format!("durability --replication-factor 3 --acks 1 --survive 1 {files}"),
    );
    let read = |name| std::fs::read_to_string(dir.path().join(name)).expect("it is written");
    let answer = serde_json::from_str::<Value>(&read("a.json")).expect("JSON")["answers"][0].take();
    assert!(answer["fewest_faults"] == 0 && answer["survives"] == false, "{answer}");
    assert_eq!(answer["data_loss"]["fewest"], 0);
    assert_eq!(
        [0, 1, 2].map(|step| &answer["data_loss"]["loss"]["steps"][step]["action"]),
        ["cut", "write", "return"]
    );
    assert!(read("a.xml").contains("tests=\"1\" failures=\"1\""), "{}", read("a.xml"));
    assert!([">broker 3<", "ISR [2, 3]", ">A<"].iter().all(|part| read("a.html").contains(part)));
    printed_in(dir.path(), 2, &format!("durability --replication-factor 3 --set a=b {files}"));
    assert_eq!(read("a.xml"), "", "CI must not read the report of an earlier run");
}

#[test]
fn a_counterexample_names_the_bug_the_first_state_and_who_lacks_what() {
    let parts = [
        "The bug breaks this rule. L1",
        "At first:",
        "proposes ISR",
        "can be elected, but lacks record A",
    ];
    let text = prints(0, "check --mutate join-below-high-watermark", &parts);
    assert!(!text.contains("Some("), "{text}");
    prints(
        0,
        "check --mutate join-below-high-watermark --without-bug",
        &["logs agree below the high watermark"],
    );
}

#[test]
fn lists_are_short_and_a_wrong_name_gets_a_suggestion() {
    assert!(prints(0, "check --list", &["replica"]).lines().count() < 30);
    assert!(!prints(0, "check --list replica", &["join-below-high-watermark"]).contains("quorum"));
    prints(2, "check replika", &["did you mean 'replica'"]);
    prints(2, "check --mutate vote-twise", &["did you mean 'vote-twice'"]);
}

#[test]
fn the_explorer_opens_a_report_with_named_properties_and_a_picture() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    printed_in(dir.path(), 0, "check --mutate elr-outside-replicas --report found.json");
    let mut explorer = command(dir.path(), "check --replay found.json --explore localhost:0");
    let mut explorer = explorer.stderr(Stdio::piped()).spawn().expect("kraft runs");
    let mut lines =
        BufReader::new(explorer.stderr.take().expect("a pipe")).lines().map_while(Result::ok);
    let address =
        lines.find_map(|line| Some(line.split('/').nth(2)?.to_owned())).unwrap_or_default();
    let (deadline, mut steps) = (Instant::now() + Duration::from_secs(60), String::new());
    while steps.is_empty() && Instant::now() < deadline {
        std::thread::sleep(Duration::from_millis(10));
        let _not_yet = TcpStream::connect(&address).and_then(|mut stream| {
            stream.write_all(b"GET /.states/0 HTTP/1.0\r\n\r\n")?;
            stream.read_to_string(&mut steps)
        });
    }
    explorer.kill().and_then(|()| explorer.wait()).expect("it ends");
    for part in
        ["no leader misses an acknowledged record", "\"action\":\"an operator reassigns", "<svg"]
    {
        assert!(steps.contains(part), "no '{part}' in {steps}");
    }
}
