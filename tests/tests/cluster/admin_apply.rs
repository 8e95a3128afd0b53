//! `kraft export` and `apply`, and the commands that change topics, ACLs and quotas.

use kraft_tests::eventually;
use kraft_tests::local::Local;
use serde_json::{Value, json};

const DECLARED: &str = include_str!("../../commands/declared.yaml");
const AUTHORIZER: &str =
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";

pub(crate) fn with_acls() -> Local {
    Local::plaintext(
        &["--combined", "1", "--set", AUTHORIZER, "--set", "super.users=User:ANONYMOUS"],
        "its clients are anonymous",
    )
}

pub(crate) fn write(local: &Local, text: &str) {
    std::fs::write(local.dir.path().join("k.yaml"), text).expect("the directory is ours");
}

/// Runs a command that must end with `code`, and returns all that it has said.
#[track_caller]
fn ends(local: &Local, code: i32, line: &str) -> String {
    let output = local.output(&Vec::from_iter(line.split(' ')));
    let said = String::from_utf8([output.stdout, output.stderr].concat()).expect("text");
    assert_eq!(output.status.code(), Some(code), "{line}: {said}");
    said
}

pub(crate) fn exported(local: &Local) -> Value {
    local.json(&["export"])
}

#[test]
fn a_file_is_applied_once_and_its_export_gives_another_cluster_the_same() {
    let (first, second) = (with_acls(), with_acls());
    write(&first, DECLARED);
    ends(&first, 3, "apply k.yaml --check");
    ends(&first, 0, "apply k.yaml --dry-run");
    assert_eq!(exported(&first), json!({ "topics": [], "acls": [], "quotas": [] }));
    assert!(ends(&first, 0, "apply k.yaml").ends_with("15 changes made\n"));
    assert_eq!(ends(&first, 0, "apply k.yaml"), "nothing to change\n");
    assert_eq!(exported(&first)["topics"][2]["config"]["retention.bytes"], "1073741824");

    write(&second, &ends(&first, 0, "export"));
    ends(&second, 0, "apply k.yaml");
    assert_eq!(exported(&second), exported(&first));
    write(&second, &exported(&first).to_string());
    ends(&second, 0, "apply k.yaml --check --delete topics,settings,acls,quotas");
}

#[test]
fn a_name_of_digits_is_exported_as_a_text_and_the_order_of_policies_is_no_difference() {
    let local = with_acls();
    ends(
        &local,
        0,
        "topics create 2024 -c segment.ms=1h30m -c cleanup.policy=compact,delete -c retention.ms=-1",
    );
    let file = ends(&local, 0, "export");
    assert!(file.contains("name: \"2024\"\n") && file.contains("retention.ms: -1\n"), "{file}");
    assert!(file.contains("compact,delete") && file.contains("segment.ms: 5400000\n"), "{file}");
    write(&local, &file.replace("compact,delete", "delete,compact"));
    ends(&local, 0, "apply k.yaml --check");
    write(&local, &file.replace("compact,delete", "compact"));
    ends(&local, 3, "apply k.yaml --check");
}

#[test]
fn only_the_parts_that_are_named_are_deleted() {
    let local = with_acls();
    write(&local, DECLARED);
    ends(&local, 0, "apply k.yaml");
    let before = exported(&local);
    write(&local, "topics: [{name: orders, config: {}}]\nacls: []");
    assert!(ends(&local, 0, "apply k.yaml").contains("kept without --delete topics: 007; null"));
    ends(&local, 2, "apply k.yaml --delete topics,quotas");
    assert!(ends(&local, 1, "apply k.yaml --delete topics,acls").contains("add 'owns:'"));
    assert_eq!(exported(&local), before);
    ends(&local, 0, "apply k.yaml --delete topics,acls --yes");
    assert_eq!(
        exported(&local),
        json!({ "topics": [before["topics"][2]], "acls": [], "quotas": before["quotas"] })
    );
    ends(&local, 0, "apply k.yaml --delete settings");
    assert_eq!(exported(&local)["topics"][0]["config"], json!({}));
}

#[test]
fn a_bad_file_is_refused_with_its_line_and_changes_nothing() {
    let local = Local::plaintext(&["--combined", "1", "--topic", "old:2"], "it has no authorizer");
    let before = exported(&local);
    for (rest, cause) in [
        (
            "- {name: a, partition: 1}",
            "line 3: a topic has no key 'partition'; did you mean 'partitions'?",
        ),
        ("- {name: a, partitions: 0}", "line 3: partitions"),
        ("- {name: new.one}", "line 3: topic 'new.one' is declared already"),
        ("- {name: new_one}", "line 3: topic new_one: its name collides"),
        ("- {name: old, partitions: 1}", "line 3: topic old: CreatePartitions failed"),
        (
            "- {name: old, replication_factor: 2}",
            "line 3: topic old: the cluster has 1 running broker",
        ),
        ("- name: a\n  config:\n    segment.ms: 1\n    retention.ms: soon", "line 6: topic a"),
        ("  config:", "line 3: 'config:' has nothing below it"),
        ("  config: {retention.ms: 1M}", "the units ms, s, m, h and d"),
        ("  config: {retention.hours: 1}", "retention.ms=12h"),
        ("acls:", "line 3: 'acls:' has nothing below it"),
        ("acls: [{principal: ann, allow: read, topic: a}]", "line 3: 'ann' is not a principal"),
        ("acls: [{principal: 'User:ann', allow: read, topic: a}]", "SECURITY_DISABLED"),
        ("quotas: [{user: ann, connection_creation_rate: 1}]", "line 3: quota of user ann"),
    ] {
        write(&local, &format!("topics:\n- name: new.one\n{rest}\n"));
        for line in ["apply k.yaml --dry-run", "apply k.yaml"] {
            let said = ends(&local, 1, line);
            assert!(said.contains(cause), "{said}");
        }
    }
    assert_eq!(exported(&local), before);
}

#[test]
fn a_local_cluster_gets_productions_topics_with_fewer_replicas() {
    let local = Local::empty();
    let topic = "{name: orders, partitions: 2, replication_factor: 5, config: {min.insync.replicas: 4, redpanda.remote.read: true}}";
    write(&local, &format!("topics: [{topic}, {{name: small, replication_factor: 1}}]"));
    assert!(
        ends(&local, 0, "up -d --port 0 --combined 2 --apply k.yaml")
            .contains("redpanda.remote.read")
    );
    let expected = json!({ "name": "orders", "partitions": 2, "replication_factor": 2, "config": { "min.insync.replicas": "2" } });
    eventually("the broker has both topics", || exported(&local)["topics"].get(1).map(drop));
    assert_eq!(exported(&local)["topics"][0], expected);

    ends(&local, 0, "wait");
    write(&local, "topics: [{name: small, partitions: 3, replication_factor: 2}]");
    ends(&local, 0, "down");
    assert!(ends(&local, 0, "up -d --apply k.yaml").contains("keeps its replication factor of 1"));
    ends(&local, 0, "wait");
    ends(&local, 0, "apply k.yaml");
    eventually("there is no difference", || {
        local.output(&["apply", "k.yaml", "--check"]).status.success().then_some(())
    });
}

#[test]
fn a_command_with_one_bad_part_changes_nothing() {
    let local = with_acls();
    ends(&local, 0, "topics create a b -c retention.bytes=1GB");
    let before = exported(&local);
    assert_eq!(before["topics"][1]["config"]["retention.bytes"], "1000000000");
    for line in [
        "topics alter a -p 4 --set retention.msx=5",
        "topics delete a missing b",
        "topics create c a",
    ] {
        ends(&local, 1, line);
        ends(&local, 1, &format!("{line} --dry-run"));
    }
    for line in [
        "topics alter a -p 4 --set retention.ms=5",
        "topics delete a b",
        "acls allow ann read --topic a",
        "quotas set producer_byte_rate=1MB --user ann",
    ] {
        ends(&local, 0, &format!("{line} --dry-run"));
    }
    assert!(
        ends(&local, 0, "topics create a -p 2 --if-not-exists")
            .contains("stays as it is, with 1 partition")
    );
    assert_eq!(exported(&local), before);
    assert!(
        ends(&local, 1, "topics delete a missing --dry-run").contains("no topic would be deleted")
    );
    assert_eq!(local.json(&["topics", "describe", "--under-replicated"]), json!([]));
}

#[test]
fn acls_and_quotas_are_for_whom_their_user_means() {
    let local = with_acls();
    assert_eq!(
        local.json(&["quotas", "set", "producer_byte_rate=1kB", "--user", "User:ann"])[0]["user"],
        "ann"
    );
    assert_eq!(
        local.json(&["quotas", "set", "producer_byte_rate=1kB", "--user", "<default>"])[0]["user"],
        "*"
    );
    let said = ends(&local, 0, "acls allow Group:dev read --topic orders* --dry-run");
    assert!(said.contains("ordinary letter") && !said.contains("User:Group"), "{said}");

    ends(&local, 0, "acls allow ann write --topic t --transactional-id x --whole-cluster");
    ends(&local, 0, "acls deny ann write --topic t --host 127.0.0.2");
    assert!(
        ends(&local, 0, "acls remove --operation write --dry-run").contains("4 would be removed")
    );
    for selection in ["--transactional-id x", "--whole-cluster", "--allow", "--host 127.0.0.2"] {
        assert!(
            ends(&local, 0, &format!("acls remove {selection}")).contains("\n1 removed"),
            "{selection}"
        );
    }
}

#[test]
fn a_dry_run_refuses_what_its_user_may_not_do() {
    let local = Local::up(&["--secure", "--combined", "1", "--topic", "a", "--topic", "b"]);
    ends(&local, 0, "users certificate ann --dry-run");
    let ann = local.json(&["users", "certificate", "ann"]);
    ends(&local, 1, "users certificate ann --dry-run");
    let as_ann = |code, line: &str| {
        ends(
            &local,
            code,
            &format!("{line} --command-config {}", ann["properties"].as_str().expect("a path")),
        )
    };
    ends(&local, 0, "acls allow CN=ann describe --topic b --whole-cluster");
    ends(&local, 0, "acls allow CN=ann delete --topic a");
    as_ann(1, "acls allow bob read --topic a --dry-run");
    as_ann(1, "topics delete a b");
    assert!(as_ann(1, "export").contains("# the settings of topic 'a' are missing"));
    ends(&local, 0, "acls allow CN=ann delete --whole-cluster");
    as_ann(0, "topics delete a b");
}

#[test]
fn a_new_factor_is_checked_with_the_files_minimum_and_with_running_moves() {
    let local = Local::up(&["--combined", "3"]);
    let declare = |factor, config| {
        write(
            &local,
            &format!(
                "topics: [{{name: t, partitions: 2, replication_factor: {factor}, config: {{{config}}}}}]"
            ),
        )
    };
    let shows = |text: &str| {
        eventually(text, || {
            let said = local.output(&["apply", "k.yaml", "--check"]).stdout;
            String::from_utf8_lossy(&said).contains(text).then_some(())
        })
    };
    declare(3, "min.insync.replicas: 3");
    ends(&local, 0, "apply k.yaml");
    ends(&local, 0, "wait");
    declare(2, "min.insync.replicas: 1");
    ends(&local, 0, "apply k.yaml");
    shows("nothing to change");
    // The brokers' own minimum is 2.
    for config in ["min.insync.replicas: 2", ""] {
        declare(1, config);
        assert!(
            ends(&local, 1, "apply k.yaml --delete settings").contains("so nothing is changed")
        );
    }

    // An interrupted run leaves such different factors.
    ends(&local, 0, "partitions move t/0 --to 1");
    declare(2, "min.insync.replicas: 2");
    shows("replication_factor 1 to 2 -> 2");
    ends(&local, 0, "apply k.yaml");
    shows("nothing to change");

    ends(&local, 0, "partitions move t --to 1,2");
    // At this rate the move lasts longer than the test.
    local.feed(
        &["produce", "t", "--partition", "0"],
        format!("{:1000}\n", 1).repeat(4_000).as_bytes(),
    );
    let partitions =
        [0, 1].map(|index| json!({ "topic": "t", "partition": index, "replicas": [1, 2, 3] }));
    write(&local, &json!({ "version": 1, "partitions": partitions }).to_string());
    ends(
        &local,
        0,
        "kafka-reassign-partitions --execute --throttle 1000 --reassignment-json-file k.yaml",
    );
    declare(3, "min.insync.replicas: 3");
    shows("replication_factor 2 to 3 -> 3");
    assert!(ends(&local, 1, "apply k.yaml").contains("other reassignments are running"));
    assert!(ends(&local, 1, "export").contains("# some partitions of topic 't'"));
}

#[test]
fn addresses_settle_and_what_brokers_cannot_validate_is_foreseen() {
    let settings = [
        "--set",
        AUTHORIZER,
        "--set=super.users=User:ANONYMOUS",
        "--set=delete.topic.enable=false",
    ];
    let local = Local::plaintext(
        &[&settings[..], &["--combined=1", "--topic=orders"]].concat(),
        "its clients are anonymous",
    );
    let acl = |host| {
        format!(
            "acls: [{{principal: 'Role:ops', allow: read, topic: o, cluster: true, prefixed: true, host: '{host}'}}]"
        )
    };
    let long = "0:0:0:0:0:0:0:1";
    write(
        &local,
        &format!("{}\nquotas: [{{ip: '{long}', connection_creation_rate: 500}}]", acl(long)),
    );
    ends(&local, 0, "apply k.yaml");
    ends(&local, 0, "apply k.yaml --check --delete acls,quotas");
    let said = ends(&local, 0, "acls list --user Role:ops");
    assert!(said.contains("ALLOW") && said.contains("these are those of Role:ops"), "{said}");
    let said = ends(&local, 0, "acls allow Role:ops read --topic orders --dry-run");
    assert!(said.contains("the principal is User:Role:ops"), "{said}");
    let said = ends(&local, 0, "acls remove --user Role:ops --whole-cluster");
    assert!(said.contains("no ACL matches") && said.contains("--principal"), "{said}");
    ends(&local, 2, "acls remove --principal ops");
    assert!(
        ends(&local, 0, "acls remove --principal Role:ops --whole-cluster").contains("1 removed")
    );

    let before = exported(&local);
    write(&local, &format!("topics: [{{name: order}}]\n{}", acl("10.0.0.0/8")));
    let said = ends(&local, 1, "apply k.yaml --delete topics");
    for part in ["did you mean 'orders'?", "is not an IP address", "delete.topic.enable=false"] {
        assert!(said.contains(part), "{said}");
    }
    assert_eq!(exported(&local), before);
    ends(&local, 1, "topics delete orders --dry-run");
    ends(&local, 1, "acls allow ann read --topic orders --host localhost --dry-run");
    ends(&local, 0, "topics alter orders --set cleanup.policy=[compact,delete]");
    ends(&local, 0, "run --combined 1 --secure --apply k.yaml -- true");
}

#[test]
fn a_user_with_some_rights_makes_all_of_a_file_or_nothing() {
    let local = Local::up(&["--secure", "--combined", "2"]);
    let ann = local.json(&["users", "certificate", "ann"]);
    let login = format!("--command-config {}", ann["properties"].as_str().expect("a path"));
    let as_ann = |code, line: &str| ends(&local, code, &format!("{line} {login}"));
    ends(&local, 0, "topics create orders -r 1 -c min.insync.replicas=1");
    ends(
        &local,
        0,
        "kafka-topics --create --topic uneven --replica-assignment 1,1 --config min.insync.replicas=1",
    );
    ends(&local, 0, "acls allow CN=ann describe --topic uneven");
    ends(&local, 0, "wait");
    ends(&local, 0, "partitions move uneven/0 --to 1,2");
    // Ann cannot tell this from a partition that is moving.
    write(&local, "topics: [{name: uneven, replication_factor: 1}]");
    as_ann(1, "apply k.yaml --check");
    as_ann(0, "apply k.yaml --check --waive replication-factor");
    write(&local, "topics: [{name: orders}]");
    assert!(as_ann(1, "apply k.yaml --check").contains("you may not describe topic 'orders'"));
    ends(&local, 0, "acls allow CN=ann alter create --topic * --whole-cluster");
    ends(&local, 0, "wait");
    let said = ends(&local, 0, "acls allow ap read --topic ordres --dry-run");
    assert!(said.contains("mean 'app'?") && said.contains("mean 'orders'?"), "{said}");
    write(
        &local,
        "acls: [{principal: 'User:ap', allow: read, topic: ordres}]\nquotas: [{user: admn, producer_byte_rate: 1MB}]",
    );
    let said = ends(&local, 0, "apply k.yaml --dry-run");
    for meant in ["orders", "app", "admin"] {
        assert!(said.contains(&format!("mean '{meant}'?")), "{said}");
    }
    assert!(as_ann(1, "quotas set --user x producer_byte_rate=1").contains("USER alter-configs"));

    write(&local, "topics: [{name: new}, {name: orders, replication_factor: 2}]");
    assert!(
        as_ann(1, "apply k.yaml").contains("min.insync.replicas of these partitions is unknown")
    );
    ends(&local, 0, "acls allow CN=ann describe-configs --topic orders");
    ends(&local, 0, "wait");
    let said = as_ann(1, "apply k.yaml");
    assert!(said.contains("ALTER_CONFIGS") && said.contains("0 of 2 changes made"), "{said}");
    as_ann(1, "topics alter orders -r 2 --dry-run");
    assert!(said.contains("--throttle none"), "{said}");
    as_ann(0, "apply k.yaml --throttle none");

    ends(&local, 0, "acls allow zed alter --whole-cluster --transactional-id x");
    write(&local, "acls: [{principal: 'User:*', deny: alter, cluster: true}]");
    assert!(as_ann(1, "apply k.yaml").contains("leads to a deny ACL, so nothing is changed"));
    write(&local, "acls: []");
    assert!(as_ann(1, "apply k.yaml --delete acls").contains("so nothing is changed"));
    assert!(as_ann(0, "apply k.yaml --delete acls --yes").contains("User:CN=ann loses an ACL"));
    let acls = || local.json(&["export", "--only", "acls"])["acls"].clone();
    eventually("no ACL is left", || (acls() == json!([])).then_some(()));
}

#[test]
fn export_keeps_a_lasting_throttle() {
    let local = with_acls();
    ends(&local, 0, "topics create bulk -c follower.replication.throttled.replicas=*");
    let config = json!({ "follower.replication.throttled.replicas": "*" });
    assert_eq!(exported(&local)["topics"][0]["config"], config);
}

#[test]
fn a_cluster_starts_with_a_directory_of_strimzis_manifests() {
    let local = Local::empty();
    let manifest = |kind, name| {
        format!(
            "apiVersion: kafka.strimzi.io/v1beta2\nkind: {kind}\nmetadata: {{name: {name}}}\n\
             spec: {{partitions: 2, replicas: 3, config: {{min.insync.replicas: 2}}}}\n---\n"
        )
    };
    let directory = local.dir.path().join("k8s");
    std::fs::create_dir_all(directory.join("team")).expect("the directory is ours");
    for (name, text) in [
        ("README.md", "# Topics".to_owned()),
        ("all.yml", manifest("Kafka", "shop") + &manifest("KafkaTopic", "orders")),
        ("team/refunds.yaml", manifest("KafkaTopic", "refunds")),
    ] {
        std::fs::write(directory.join(name), text).expect("the directory is ours");
    }
    let said = ends(&local, 0, "up -d --port 0 --combined 1 --apply k8s");
    assert!(said.contains("these kinds are left out: Kafka\n"), "{said}");
    let config = json!({ "min.insync.replicas": "1" });
    let topic =
        |name| json!({ "name": name, "partitions": 2, "replication_factor": 1, "config": config });
    assert_eq!(exported(&local)["topics"], json!([topic("orders"), topic("refunds")]));

    write(&local, &manifest("KafkaTopic", "{{ .Values.name }}"));
    assert!(ends(&local, 1, "apply k.yaml").contains("line 3 looks like a template"));
}

#[test]
fn a_file_with_too_many_values_or_acls_is_refused_before_it_fills_the_memory() {
    let local = Local::empty();
    write(&local, &format!("x-list: [{}]", "1,".repeat(1_000_000)));
    assert!(ends(&local, 1, "apply k.yaml").contains("more than 1000000 values"));
    let topics = Vec::from_iter((0..10_000).map(|number| format!("t{number}"))).join(",");
    let acl =
        format!("{{principal: 'User:{}', allow: read, topic: [{topics}]}}", "a".repeat(9_000));
    write(&local, &format!("acls: [{acl}]"));
    assert!(ends(&local, 1, "apply k.yaml").contains("take more than 40 MiB"));
}

#[test]
fn what_the_brokers_may_hide_from_a_user_is_a_gap() {
    let local = Local::up(&["--secure", "--combined", "1", "--topic", "shop.a", "--topic", "hr"]);
    let ann = local.json(&["users", "certificate", "ann"]);
    let login = format!("--command-config {}", ann["properties"].as_str().expect("a path"));
    let as_ann = |code, line: &str| ends(&local, code, &format!("{line} {login}"));
    ends(&local, 0, "acls allow CN=ann read describe-configs --topic shop. --prefixed");
    as_ann(0, r"export --only topics --topics shop\..*");
    assert!(as_ann(1, "export --only topics --topics shop.a|hr").contains("may not describe"));
    assert!(as_ann(1, "export --only topics").contains("you may not describe '*'"));
    ends(&local, 1, "export --topics shpo");
    for (owned, code) in [("shop.*", 0), ("'*'", 1)] {
        write(&local, &format!("topics: [{{name: shop.a}}]\nowns: {{topics: {owned}}}"));
        as_ann(code, "apply k.yaml --check --delete topics");
        as_ann(code, "apply k.yaml --delete topics");
    }
    as_ann(0, "apply k.yaml --delete topics --waive hidden-topics");
    ends(&local, 0, "topics create shop.old");
    ends(&local, 0, "acls allow CN=ann delete --topic shop.old");
    assert!(as_ann(1, "apply k.yaml --delete topics --yes --dry-run").contains("could be made"));
    let said = as_ann(1, "apply k.yaml --delete topics --yes");
    assert!(said.contains("1 change made") && said.contains("may be left to delete"), "{said}");
    assert!(as_ann(1, r"fixture save saved.tar --topic shop\.a").contains("--waive groups"));

    write(&local, "topics: [{name: shop.a}]\nowns: {topics: shop.*}");
    ends(&local, 0, "acls allow CN=ann describe --whole-cluster");
    ends(&local, 0, "acls deny CN=bob describe --topic shop.a");
    ends(&local, 0, "acls deny CN=ann describe --topic hr");
    as_ann(0, "apply k.yaml --check --delete topics");
    ends(&local, 0, "acls deny CN=ann describe --topic shop.pay --prefixed");
    assert!(as_ann(1, "apply k.yaml --check --delete topics").contains("'shop.pay*'"));
    ends(&local, 0, "acls deny CN=ann describe --topic shop.b.secret");
    assert!(as_ann(1, r"export --only topics --topics shop\.[ab].*").contains("'shop.b.secret'"));
    as_ann(0, r"export --only topics --topics shop\.[ab](.*\.v1)?");
}
