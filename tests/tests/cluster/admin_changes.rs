//! Changes are checked whole, and a dry run refuses what the real run would. `tests/commands/states.py` has the
//! clusters that are hurt.

use std::fs;

use kraft_tests::eventually;
use kraft_tests::local::Local;
use serde_json::{Value, json};

fn up() -> Local {
    Local::plaintext(&["--combined", "1"], "a secure cluster begins with users")
}

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

fn ask(local: &Local, line: &str) -> Value {
    local.json(&words(line))
}

fn warnings(local: &Local, line: &str) -> String {
    let output = local.output(&words(line));
    assert!(output.status.success(), "{output:?}");
    String::from_utf8_lossy(&output.stderr).into_owned()
}

fn write(local: &Local, name: &str, content: impl AsRef<[u8]>) {
    let path = local.dir.path().join(name);
    fs::create_dir_all(path.parent().expect("it is in a directory")).expect("it is writable");
    fs::write(path, content).expect("it is writable");
}

fn both_runs_refuse(local: &Local, line: &str, cause: &str) {
    for line in [&format!("{line} --dry-run"), line] {
        let (code, error) = local.failure(&words(line));
        assert!(code == 1 && error.contains(cause), "{line}: {error}");
    }
}

#[test]
fn users_are_removed_all_or_none_and_an_odd_name_gets_a_warning() {
    let local = up();
    write(&local, "word", "secret");
    ask(&local, "users add ann --password-file word --dry-run");
    assert_eq!(ask(&local, "users add ann --password-file word")["new"], true);
    assert!(warnings(&local, "users add User:bob --password-file word").contains("is 'bob'"));
    both_runs_refuse(&local, "users remove ann eve", "password of 'eve'");
    both_runs_refuse(&local, "users remove ann --mechanism scram-sha-256", "no SCRAM-SHA-256");
    let removed = |name| json!({"name": name, "mechanism": "SCRAM-SHA-512", "done": "removed"});
    assert_eq!(
        ask(&local, "users remove ann User:bob ann"),
        json!([removed("User:bob"), removed("ann")])
    );
    both_runs_refuse(&local, "quorum remove-voter 1", "the last voter");
}

#[test]
fn each_command_warns_of_a_minimum_that_the_replicas_cannot_reach() {
    let local = up();
    ask(&local, "topics create old -r 1");
    for (minimum, expected) in [(1, 0), (2, 1)] {
        let setting = format!("min.insync.replicas={minimum}");
        let config = format!("config: {{min.insync.replicas: {minimum}}}");
        write(
            &local,
            "new.yaml",
            format!("topics: [{{name: new, replication_factor: 1, {config}}}]"),
        );
        write(&local, "old.yaml", format!("topics: [{{name: old, {config}}}]"));
        for line in [
            &format!("topics create new -r 1 -c {setting}"),
            &format!("topics alter old --set {setting}"),
            &format!("configs alter topic old --set {setting}"),
            "apply new.yaml",
            "apply old.yaml",
        ] {
            let said = warnings(&local, &format!("{line} --dry-run"));
            assert_eq!(
                said.matches("has 1 replica, so min.insync").count(),
                expected,
                "{line}: {said}"
            );
        }
    }
}

#[test]
fn an_address_is_the_same_in_each_notation() {
    let authorizer =
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let settings = ["--combined=1", "--set", authorizer, "--set=super.users=User:ANONYMOUS"];
    let local = Local::plaintext(&settings, "its clients are anonymous");
    ask(&local, "quotas set --ip 2001:DB8::1 connection_creation_rate=100");
    let listed =
        eventually("it is listed", || ask(&local, "quotas list --ip 2001:DB8::1").get(0).cloned());
    assert_eq!(listed["ip"], "2001:db8::1");
    assert_eq!(warnings(&local, "quotas remove --ip 2001:DB8::1"), "");

    let acl = |host| format!("{{principal: 'User:g', allow: read, topic: t, host: '{host}'}}");
    write(&local, "acls.yaml", format!("acls: [{}, {}]", acl("::5"), acl("0:0:0:0:0:0:0:5")));
    ask(&local, "apply acls.yaml");
    ask(&local, "apply acls.yaml --check");
    let quota = |ip, rate| format!("- {{ip: '{ip}', connection_creation_rate: {rate}}}\n");
    write(&local, "quotas.yaml", format!("quotas:\n{}{}", quota("::7", 50), quota("0::7", 60)));
    both_runs_refuse(&local, "apply quotas.yaml", "is also declared in quotas.yaml, line");
}

#[test]
fn nobody_is_advised_to_create_a_topic_in_order_to_delete_it() {
    both_runs_refuse(&up(), "topics delete missing", "or pass --if-exists");
}

#[test]
fn no_schema_is_registered_if_one_would_be_refused() {
    let local = up();
    let kind =
        |symbols: &[&str]| json!({"type": "enum", "name": "Kind", "symbols": symbols}).to_string();
    let paid = |field: &str| {
        json!({"type": "record", "name": "Paid", "fields": [{"name": field, "type": "Kind"}]})
            .to_string()
    };
    write(&local, "all/Kind.avsc", kind(&["A"]));
    write(&local, "all/paid-value.avsc", paid("kind"));
    assert_eq!(ask(&local, "schemas register all --dry-run")[1]["subject"], "paid-value");
    assert_eq!(ask(&local, "schemas list"), json!([]));
    ask(&local, "schemas register all");
    let before = ask(&local, "schemas list");

    write(&local, "all/Kind.avsc", kind(&["A", "B"]));
    ask(&local, "schemas register all --dry-run");
    write(&local, "all/paid-value.avsc", paid("other"));
    both_runs_refuse(&local, "schemas register all", "1 of 2 schemas");
    both_runs_refuse(&local, "schemas register paid-value all/paid-value.avsc", "incompatible");
    both_runs_refuse(&local, "schemas delete Kind", "refer");
    both_runs_refuse(&local, "schemas delete paid-value --version 2", "no such");
    assert_eq!(ask(&local, "schemas delete paid-value --dry-run")["versions"], json!([1]));
    assert_eq!(ask(&local, "schemas list"), before);
    for (subject, is_slip) in [("piad-value", true), ("paid", true), ("sent-value", false)] {
        let check = format!("schemas check all/Kind.avsc --subject {subject}");
        assert_eq!(local.failure(&words(&check)).0, 1, "nothing is compared");
        let said = warnings(&local, &format!("{check} --waive new-subject"));
        assert_eq!(said.contains("Do you mean 'paid-value'?"), is_slip, "{subject}: {said}");
    }
}

#[test]
fn one_file_is_a_fixture_and_a_time_to_trim_needs_no_mark() {
    let local = up();
    write(
        &local,
        "orders.jsonl",
        "{\"value\": \"a\", \"timestamp_ms\": 1600000000000}\n{\"value\": \"b\"}\n",
    );
    let foreseen = ask(&local, "fixture load orders.jsonl --dry-run");
    assert_eq!(ask(&local, "topics list"), json!([]));
    assert_eq!(ask(&local, "fixture load orders.jsonl"), foreseen);
    both_runs_refuse(&local, "fixture load orders.jsonl", "exists, with records");
    ask(&local, "fixture save saved.json");
    both_runs_refuse(&local, "fixture load saved.json", "these topics exist");
    for place in ["1d", "-1d", "@-1d", "2021-01-01", "1"] {
        let trimmed = ask(&local, &format!("topics trim orders --before {place} --dry-run"));
        assert_eq!(trimmed, json!([{"partition": 0, "start_before": 0, "start": 1, "end": 2}]));
    }
}

#[test]
fn the_files_about_producers_are_dumped() {
    let local = up();
    ask(&local, "topics create t -p 1 -c cleanup.policy=compact");
    local.feed(&["produce", "t", "-K:"], b"a:1\nb:2\n");
    ask(&local, "topics compact t");
    let dump = |name: &str, bytes: &[u8]| {
        write(&local, name, bytes);
        let output = local.output(&["log", "dump", name]);
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
    };
    let path = local.cluster_dir().join("node-1/data/t-0/00000000000000000002.snapshot");
    let snapshot = eventually("the rolled segment has a snapshot", || fs::read(&path).ok());
    let text = dump("2.snapshot", &snapshot);
    assert!(
        text.contains("last_offset 1 ") && text.contains("transaction_first_offset -1"),
        "{text}"
    );
    assert!(dump("2.snapshot", &snapshot[..20]).contains("checksum is wrong"));
    let entry = [7_i64, 3, 5, 6].map(i64::to_be_bytes).concat();
    let text = dump("0.txnindex", &[&[0, 0], &entry[..], &[0]].concat());
    assert!(text.contains("producer_id 7  first_offset 3") && text.contains("cut off"), "{text}");
}

#[test]
fn the_clock_says_that_it_waits_for_a_controller() {
    let local = Local::up(&["--controllers", "1", "--brokers", "1"]);
    local.run(&words("kill 1 --stay-down"));
    let (_, said) = local.failure(&words("clock advance 1d --timeout-ms 4000"));
    assert!(said.contains("waiting for an active controller: 0 of 1 run"), "{said}");
}
