//! Format levels and features of real clusters. `tests/interop/upgrade.py` mixes real releases.

use kraft_tests::local::Local;
use serde_json::json;

fn level(local: &Local, name: &str) -> i64 {
    let features = local.json(&["features", "describe"]);
    let found = features.as_array().into_iter().flatten().find(|it| it["name"] == name);
    found.and_then(|it| it["level"].as_i64()).unwrap_or_else(|| panic!("{features}"))
}

#[test]
fn a_new_cluster_has_the_newest_level_and_keeps_a_lowered_transaction_version() {
    let local = Local::up(&["--controllers", "1", "--brokers", "2"]);
    let levels = [
        ("kraft.format", 11),
        ("kraft.version", 1),
        ("group.version", 1),
        ("share.version", 1),
        ("streams.version", 1),
        ("eligible.leader.replicas.version", 1),
        ("transaction.version", 2),
    ];
    levels
        .into_iter()
        .for_each(|(name, expected)| assert_eq!(level(&local, name), expected, "{name}"));
    let same = json!([{"name": "kraft.format", "from": 11, "to": 11}]);
    assert_eq!(local.json(&["features", "upgrade"]), same);
    let (code, error) = local.failure(&["features", "upgrade", "transaction.version=1"]);
    assert!(code == 1 && error.contains("needs a downgrade"), "{error}");
    let (_, error) = local.failure(&["features", "downgrade", "transactions.version=0"]);
    assert!(error.contains("has no feature transactions.version"), "{error}");

    local.run(&["features", "downgrade", "transaction.version=1", "--dry-run"]);
    assert_eq!(level(&local, "transaction.version"), 2);
    local.run(&["features", "downgrade", "transaction.version=0"]);
    local.run(&["down"]);
    local.run(&["up", "--detach"]);
    assert_eq!(level(&local, "transaction.version"), 0);
}

#[test]
fn every_directory_has_the_level_and_a_release_without_it_changes_nothing() {
    let local = Local::up(&["--controllers", "1", "--brokers", "1"]);
    local.run(&["down"]);
    let (restored, copy) =
        (local.dir.path().join("restored"), local.cluster_dir().join("node-1/data"));
    let config = "process.roles=controller\nnode.id=1\nlog.dirs=restored\ncontroller.listener.names=C\n\
                  listeners=C://127.0.0.1:19093\ncontroller.quorum.voters=1@127.0.0.1:19093\n";
    std::fs::write(local.dir.path().join("node.properties"), config).expect("it is writable");
    let cluster = std::fs::read_to_string(copy.join("meta.properties")).expect("it is formatted");
    let cluster = cluster.lines().find_map(|line| line.strip_prefix("cluster.id=")).expect("an id");
    let copy = copy.to_string_lossy();
    local.run(&["storage", "format", "-t", cluster, "-c", "node.properties", "--restore", &copy]);
    let text = std::fs::read_to_string(restored.join("meta.properties")).expect("it is formatted");
    assert!(text.contains("kraft.format=11\n"), "{text}");

    for node in ["node-1", "node-2"].map(|name| local.cluster_dir().join(name)) {
        let (meta, lock) = (node.join("data/meta.properties"), node.join("data/.lock"));
        let text = std::fs::read_to_string(&meta).expect("it is formatted");
        assert!(text.contains("kraft.format=11\n"), "{text}");
        std::fs::write(&meta, text.replace("format=11", "format=12")).expect("it is writable");
        std::fs::remove_file(&lock).expect("the node has run");
        let config = node.join("node.properties");
        let (code, error) = local.failure(&["node", "--config", &config.to_string_lossy()]);
        assert!(
            code == 1 && error.contains("format level 12, and this release reads levels up to 11"),
            "{error}"
        );
        assert!(!lock.exists());
    }
}
