//! A name cannot send control characters to a terminal, nor begin a line.

use kraft_tests::eventually;
use kraft_tests::local::Local;
use serde_json::Value;

const NAME: &str = "a\u{1b}[2J\u{9b}\u{7f}\u{7}\r\nforged";

/// Runs a command in which `NAME` stands for the name, and returns all that it has printed.
#[track_caller]
fn printed(local: &Local, command: &str) -> String {
    let words: Vec<_> = command.split(' ').map(|word| word.replace("NAME", NAME)).collect();
    let output = local.output(&words.iter().map(String::as_str).collect::<Vec<_>>());
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    let is_raw = |it: char| it.is_control() && !['\n', '\t'].contains(&it);
    assert!(!text.contains(is_raw) && !text.contains("\nforged"), "kraft {command}: {text:?}");
    text
}

#[test]
fn no_command_prints_the_control_characters_of_a_name() {
    let authorizer =
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let options =
        ["--combined=1", "--topic=t:1", "--set", authorizer, "--set=super.users=User:ANONYMOUS"];
    let local = Local::plaintext(&options, "it has its own super user");
    std::fs::write(local.dir.path().join("password"), "secret").expect("it is ours");
    local.feed(&["produce", "t", "--key", NAME], b"v\n");
    local.run(&["consume", "t", "--group", NAME, "--from-beginning", "--exit-at-end"]);
    let server = local.first_broker();
    for command in [
        "users add NAME --password-file password",
        "users list",
        "quotas set producer_byte_rate=1000 --user NAME --client-id NAME",
        "quotas list",
        "acls allow NAME read --group NAME",
        "acls list",
        "groups list",
        "groups describe NAME",
        "groups delete NAME-unknown",
        "topics create NAME",
        "topics describe NAME",
        "topics create u --config NAME=1",
        "topics create u --config cleanup.policy=NAME",
        "transactions describe NAME",
        "consume NAME",
        "log dump .kraft/node-1/data/t-0/00000000000000000000.log --records",
        "log dump .kraft/node-1/data/__cluster_metadata-0/00000000000000000000.log --records",
        &format!("kafka-configs --bootstrap-server {server} --describe --entity-type users"),
        &format!("kafka-consumer-groups --bootstrap-server {server} --list"),
        "logs --lines 1000",
    ] {
        eventually(command, || printed(&local, command).contains("forged").then_some(()));
    }
    let users: Value = serde_json::from_str(&printed(&local, "users list -o json")).expect("JSON");
    assert!(users.to_string().contains(&Value::from(NAME).to_string()), "{users}");
    assert!(printed(&local, "groups delete NAME").contains("forged"));
    assert!(printed(&local, "users remove NAME").contains("forged"));
    let log = std::fs::read_to_string(local.cluster_dir().join("node-1/node.log")).expect("a log");
    assert!(
        !log.contains(['\u{1b}', '\u{9b}', '\u{7}', '\r']) && !log.contains("\nforged"),
        "{log:?}"
    );
}

#[test]
fn a_suggested_command_has_a_name_as_one_word() {
    let local = Local::up(&["--combined", "1", "--topic", "t:2"]);
    let (_, said) = local.failure(&["consume", "t", "--group", "night shift; eu", "--offset", "3"]);
    assert!(said.contains("kraft groups reset-offsets 'night shift; eu'"), "{said}");
    assert!(printed(&local, "consume t --group NAME --offset 3").contains("forged"));
}
