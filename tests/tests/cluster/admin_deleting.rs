//! `kraft apply` deletes only what was meant, and tells exactly what it has made.

use std::fs;
use std::io::{self, BufRead, BufReader};
use std::process::Stdio;
use std::sync::{Arc, Barrier, Mutex};

use kraft_tests::eventually;
use kraft_tests::local::Local;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};

use crate::admin_apply::{exported, with_acls, write};
use crate::admin_far::{Ask, Relay, replace, said, says, words};

const CREATE_TOPICS: i16 = 19;
const DESCRIBE_ACLS: i16 = 29;
const CREATE_ACLS: i16 = 30;
const DELETE_ACLS: i16 = 31;

#[track_caller]
fn has_topics(local: &Local, expected: &str) {
    eventually(&format!("the topics are {expected}"), || {
        let topics = exported(local)["topics"].take();
        let names = topics.as_array()?.iter().filter_map(|topic| topic["name"].as_str());
        (Vec::from_iter(names) == words(expected)).then_some(())
    });
}

/// Returns each change of `apply --output json` with its outcome.
fn outcomes(printed: &[u8]) -> Vec<(String, String)> {
    let answer: Value = serde_json::from_slice(printed).expect("JSON");
    let text = |value: &Value| value.as_str().expect("a text").to_owned();
    let changes = answer["changes"].as_array().expect("a list").iter();
    changes.map(|change| (text(&change["what"]), text(&change["outcome"]))).collect()
}

#[test]
fn a_suspected_mistake_stops_every_change_unless_there_is_consent() {
    let local = with_acls();
    said(&local, 0, "topics create invoices old");
    write(&local, "topics: [{name: invocies}]");
    for line in ["apply k.yaml --delete topics --dry-run", "apply k.yaml --delete topics"] {
        says(&local, 1, line, &["did you mean 'invoices'?", "nothing is changed", "--yes"]);
    }
    write(&local, "topics: []\nacls: [{principal: 'User:a', allow: read, topic: '${STAGE}.a'}]");
    says(&local, 1, "apply k.yaml --delete topics", &["was not filled in", "nothing is changed"]);
    has_topics(&local, "invoices old");

    write(&local, "topics: [{name: invoices}]\nowns: {topics: '*'}");
    said(&local, 0, "apply k.yaml --delete topics");
    has_topics(&local, "invoices");
    write(&local, "topics: [{name: invocies}]");
    said(&local, 0, "apply k.yaml --delete topics --yes");
    has_topics(&local, "invocies");
}

#[test]
fn a_partial_export_owns_only_its_topics() {
    let local = with_acls();
    said(&local, 0, "topics create shop.orders hr.salaries");
    write(&local, &said(&local, 0, r"export --only topics --topics shop\..*"));
    says(&local, 0, "export --topics shop.*", &["also owns 'shopx'"]);
    said(&local, 0, "topics create shop.old shop.app-store-changelog");
    let kept = ["does not own it: hr.salaries", "topic of Kafka Streams"];
    says(&local, 0, "apply k.yaml --delete topics", &kept);
    has_topics(&local, "hr.salaries shop.app-store-changelog shop.orders");
}

#[test]
fn a_file_that_a_directory_leaves_out_stops_deletions() {
    let local = with_acls();
    said(&local, 0, "topics create a b -c retention.ms=30d");
    let directory = local.dir.path().join("d");
    let add = |name, text| fs::write(directory.join(name), text).expect("the directory is ours");
    fs::create_dir(&directory).expect("the directory is ours");
    add("a.yaml", "topics: [{name: a, config: {}}]");
    fs::create_dir(directory.join(".kafka")).expect("the directory is ours");
    add("README.md", "topics: are in this directory");
    add("Makefile", "topics:\n\tgrep 'kind: KafkaTopic' *.yaml\n");
    add("a.yaml~", "topics: [{name: a}]");
    add(".gitignore", "*.bak");
    let line = "apply d --delete topics,settings --dry-run";
    says(&local, 0, line, &["delete topic b", "retention.ms 30d -> (default) 7d"]);
    for (name, text) in [
        (".owns.yaml", "owns: {topics: a}"),
        ("b.ymal", "kind: KafkaTopic"),
        ("b.yaml.j2", "{{ topics }}"),
        (".kafka/b.yaml", "topics: [{name: b}]"),
    ] {
        add(name, text);
        says(&local, 1, line, &[&format!("{name} is left out"), "nothing is changed"]);
        fs::remove_file(directory.join(name)).expect("it was written");
    }
    std::os::unix::fs::symlink("nowhere", directory.join("team")).expect("the directory is ours");
    says(&local, 1, line, &["team is left out"]);
}

/// Confluent Cloud stores an account by its number. It shows the name only to a filter with that
/// name, or with `UserV2:*`.
fn with_two_names(key: i16, mut request: Vec<u8>, ask: Ask<'_>) -> io::Result<Vec<u8>> {
    const NAME: &[u8] = b"sa-4kq7x2";
    const NUMBER: &[u8] = b"304917265";
    if ![DESCRIBE_ACLS, CREATE_ACLS, DELETE_ACLS].contains(&key) {
        return ask(&request);
    }
    let by_name = replace(&mut request, NAME, NUMBER) | replace(&mut request, b"\tUserV2:*", b"\0");
    let mut response = ask(&request)?;
    if by_name {
        replace(&mut response, NUMBER, NAME);
    }
    Ok(response)
}

#[test]
fn an_acl_that_the_cluster_shows_under_another_name_is_not_deleted() {
    let local = with_acls();
    said(&local, 0, "acls allow 304917265 read --topic orders");
    write(&local, "acls: [{principal: 'User:sa-4kq7x2', allow: read, topic: orders}]");
    let unknown = Relay { exchange: Some(Arc::new(with_two_names)), ..Relay::default() };
    let line =
        format!("apply k.yaml --delete acls --yes --timeout-ms 3000 -b {}", unknown.before(&local));
    says(&local, 1, &line, &["nothing is deleted", "but does not show it: ACL"]);

    // Without its features, kraft does not know itself.
    const VERSIONS: [[i16; 3]; 5] = [[3, 0, 11], [18, 0, 0], [29, 0, 2], [30, 0, 2], [31, 0, 2]];
    let id = local.json(&words("brokers list"))["cluster_id"].as_str().map(str::to_owned);
    let cluster_id = id.zip(Some("lkc-7x2k9q000000000000"));
    let cloud = Relay { versions: Some(&VERSIONS), cluster_id, ..unknown }.before(&local);
    says(&local, 0, &format!("apply k.yaml --delete acls -b {cloud}"), &["nothing to change"]);
    says(&local, 0, &format!("export --only acls -b {cloud}"), &["User:sa-4kq7x2"]);
    says(&local, 0, "acls list", &["User:304917265"]);
}

#[test]
fn one_refused_acl_of_a_request_is_named_and_the_others_count_as_made() {
    let local = with_acls();
    said(&local, 0, "topics create old");
    let misspell = |key, mut request, ask: Ask<'_>| {
        if key == CREATE_ACLS {
            replace(&mut request, b"kafka-cluster", b"kafka-clusteR");
        }
        ask(&request)
    };
    let relay = Relay { exchange: Some(Arc::new(misspell)), ..Relay::default() }.before(&local);
    write(
        &local,
        "topics: []\nacls: [{principal: 'User:a', allow: describe, topic: t, cluster: true}]",
    );
    let output =
        local.output(&words(&format!("apply k.yaml --delete topics --yes -o json -b {relay}")));
    let (_, outcomes): (Vec<_>, Vec<_>) = outcomes(&output.stdout).into_iter().unzip();
    assert_eq!(outcomes, ["made", "not-made", "not-made"]);
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(error.contains("cannot create ACL") && error.contains("CLUSTER"), "{error}");
    assert_eq!(exported(&local)["acls"][0]["topic"], json!("t"));
    has_topics(&local, "old");
}

#[test]
fn after_ctrl_c_the_output_has_exactly_the_topics_that_were_made() {
    let local = with_acls();
    let names = Vec::from_iter((100..200).map(|number| format!("topic-{number}")));
    let topics = Vec::from_iter(names.iter().map(|name| json!({ "name": name })));
    write(&local, &json!({ "topics": topics }).to_string());
    let (held, times) = (Arc::new(Barrier::new(2)), Mutex::new(0));
    let holding = Arc::clone(&held);
    // The first request with a topic only validates it.
    let hold = move |key, request: Vec<u8>, ask: Ask<'_>| {
        if key == CREATE_TOPICS && replace(&mut request.clone(), b"topic-140", b"") {
            let mut times = times.lock().expect("no thread panics");
            *times += 1;
            if *times == 2 {
                holding.wait();
                holding.wait();
            }
        }
        ask(&request)
    };
    let relay = Relay { exchange: Some(Arc::new(hold)), ..Relay::default() }.before(&local);
    let mut apply = local.command(&words(&format!("apply k.yaml -o json -b {relay}")));
    let mut apply = apply.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it starts");
    held.wait();
    kill_process(Pid::from_child(&apply), Signal::INT).expect("it runs");
    let mut notices = BufReader::new(apply.stderr.take().expect("a pipe")).lines();
    assert!(notices.any(|notice| notice.is_ok_and(|text| text.contains("a second Ctrl-C"))));
    held.wait();

    let output = apply.wait_with_output().expect("it ends");
    assert_eq!(output.status.code(), Some(130));
    let outcomes = outcomes(&output.stdout);
    let made = outcomes.iter().take_while(|(_, outcome)| outcome == "made").count();
    assert!((41..100).contains(&made), "{outcomes:?}");
    assert!(outcomes[made..].iter().all(|(_, outcome)| outcome == "not-made"), "{outcomes:?}");
    has_topics(&local, &names[..made].join(" "));
}
