//! The part of the [tour](super::tour) in which a cluster grows, moves its replicas and shrinks.

use std::process::Stdio;

use kraft_tests::eventually;

use super::observer::Observer;
use crate::releases::program::words;

/// The combined node 1, and later the brokers 2 and 3.
pub fn with_changing_cluster(observer: &mut Observer) {
    let up = "up --report | --detach --port 0 --combined 1 --racks north --topic orders:2";
    let settings = "--set offsets.topic.num.partitions=1 --set group.initial.rebalance.delay.ms=0";
    observer.run_with(up, &format!("--no-ui {settings}"));
    for partition in ["0", "1"] {
        observer.local.feed(&["produce", "orders", "-p", partition], b"one\ntwo\nthree\n");
    }
    moves(observer);
    observer.run("consume --group readers | orders --from-beginning --exit-at-end");
    application(observer);
}

fn moves(observer: &mut Observer) {
    observer.run("add | broker --rack south");
    observer.run_all(&[
        "balance | --dry-run",
        "partitions move | orders --to 2,1",
        "partitions elect",
        "partitions cancel",
        "brokers maintenance | 2",
        "brokers maintenance | 2 --end",
        "topics alter --replication-factor | 1 orders",
        "partitions move | orders --to 2",
    ]);
    observer.ask(&["partitions list | orders", "health"]);
    observer.run_all(&["brokers remove 2", "remove 2", "brokers drain | 2", "remove | 2"]);
    let added = observer.run("add | broker --rack south")["id"].to_string();
    observer.run_with("kill --stay-down", &added);
    let is_unhealthy = |observer: &mut Observer| {
        let health = observer.local.output(&["health"]);
        (health.status.code() == Some(3)).then_some(())
    };
    eventually("the broker is missed", || is_unhealthy(observer));
    observer.run("health --output json");
    observer.run_with("brokers remove", &added);
}

fn application(observer: &mut Observer) {
    observer.run("topics create | prices --replication-factor 1 --config cleanup.policy=compact");
    observer.local.feed(&words("produce prices -K : --acks 1"), b"apple:1\napple:2\n");
    observer.run_all(&[
        "topics compact | prices",
        "topics trim | orders --before 1",
        "fixture save | saved.tar --topic orders",
        "fixture load saved.tar",
        "topics delete | orders",
        "fixture load | saved.tar --keep-retention",
        "clock advance | 1m",
    ]);
    observer.ask(&["report", "report --strict"]);
    let mut consume = observer.local.command(&words("consume orders"));
    let mut consumer = consume.stdout(Stdio::null()).spawn().expect("kraft starts");
    observer.run("watch | --api fetch --client kraft -n 1");
    consumer.kill().and_then(|()| consumer.wait()).expect("it is ours");
}
