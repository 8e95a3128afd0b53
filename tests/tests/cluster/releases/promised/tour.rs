//! Each command once, most of them on a real cluster. The promised items contain the words of these steps.

use kraft_tests::binary::simulation_dir;
use kraft_tests::cluster::free_ports;
use kraft_tests::eventually;

use super::Items;
use super::administration::with_declared_cluster;
use super::containers::with_containers;
use super::crash_test::with_application;
use super::observer::Observer;
use super::operations::with_changing_cluster;
use super::schemas::with_registry;
use super::variables::with_variables;
use crate::releases::program::{append, files, has_extension, words, write};
use crate::releases::requests::Brokers;

const CLUSTER: &str = "TWtVM09FVkJOVGN3TlRKRQ";
const NODE: &str = "\
process.roles=controller
node.id=1
log.dirs=data
listeners=CONTROLLER://127.0.0.1:19093
controller.listener.names=CONTROLLER
controller.quorum.bootstrap.servers=127.0.0.1:19093
";

/// Returns all items that the program has.
pub fn visit(wanted: &Items) -> Items {
    let parts = [
        without_cluster,
        simulations,
        with_cluster,
        with_secure_cluster,
        with_changing_cluster,
        with_registry,
        with_application,
        with_declared_cluster,
        with_containers,
        with_variables,
    ];
    std::thread::scope(|scope| {
        let visit = |part: fn(&mut Observer)| {
            scope.spawn(move || {
                let mut observer = Observer::new(wanted);
                part(&mut observer);
                observer.items
            })
        };
        parts.map(visit).into_iter().flat_map(|part| part.join().expect("a part ends")).collect()
    })
}

fn without_cluster(observer: &mut Observer) {
    let dir = observer.local.dir.path().to_owned();
    write(&dir.join("node.properties"), NODE);
    observer.run_all(&[
        "--version",
        "version",
        "completion bash",
        "status --dir nowhere",
        "topics list --dir nowhere",
        "storage random-uuid",
        &format!("storage format | --cluster-id {CLUSTER} --config node.properties --standalone"),
        "storage info | --config node.properties",
        "storage set-epoch | --config node.properties --epoch 5",
        "check --states 100 | quorum",
        "check --mutate majority-is-half | --report found.json",
        "check --replay | found.json",
        "check no-such-model",
        "run --docker-api -- false",
        "run --docker-api -- ./missing",
    ]);
    observer.run("check --guarantees");
    let models = observer.run("check --list");
    observer.note_names("model", &models);
}

fn simulations(observer: &mut Observer) {
    observer.environment.push(("PATH", simulation_dir().into()));
    observer.run_all(&[
        "sim | --seeds 1 --steps 2000",
        "sim --seed 5 | --steps 5000 --mutate majority-is-half",
        "sim --mutate majority-is-half | --steps 5000 --threads 1",
        "sim --mutate no-such-bug",
    ]);
}

/// Three controllers, and the broker 4.
fn with_cluster(observer: &mut Observer) {
    let metrics = address();
    let page = format!("--ui-port {}", free_ports(1)[0]);
    observer.run_with("up | --detach --port 0 --controllers 3 --brokers 1", &page);
    let settings = format!(
        "metrics.listener={metrics}\ntrace.dir=traces\ngroup.initial.rebalance.delay.ms=0\n\
         offsets.topic.num.partitions=1\nbroker.rack=north\n"
    );
    append(&observer.local.cluster_dir().join("node-4/node.properties"), &settings);
    observer.run("restart 4");
    eventually("the broker is back", || {
        let brokers = observer.local.json(&["brokers", "list"]);
        (brokers["brokers"][0]["rack"] == "north" && brokers["brokers"][0]["fenced"] == false)
            .then_some(())
    });
    topics(observer);
    groups(observer);
    transactions(observer, &metrics);
    quorum(observer);
    faults(observer);
    observer.run("down");
    stored_files(observer);
}

fn address() -> String {
    format!("127.0.0.1:{}", free_ports(1)[0])
}

fn topics(observer: &mut Observer) {
    observer.run_all(&[
        "topics create | orders --config index.interval.bytes=1",
        "topics create | orders",
        "topics alter | orders --partitions 2",
        "topics create | other",
        "topics delete | other",
        "configs alter | topic orders --set retention.ms=100000000",
        "produce orders",
        "bench produce | load --records 100",
        "bench consume | load --records 100",
        "bench latency | load --rate 100 --seconds 1 --warmup 0",
    ]);
    for _ in 0..3 {
        observer.local.feed(&words("produce orders --partition 0 --key-separator :"), b"k:v\n");
    }
    observer.ask(&[
        "topics list",
        "topics describe | orders",
        "topics describe no-such-topic",
        "brokers list",
        "brokers describe | 4",
        "logs 4 --lines 1",
        "status",
        "status --verify",
    ]);
    observer.local.feed(&words("produce orders -p 0 -K : -H source=tour"), b"\xff:\xff\n");
    observer.ask(&[
        "consume | orders --from-beginning --exit-at-end",
        "configs describe | topic orders --all",
        "copy | orders copied --create",
    ]);
}

fn groups(observer: &mut Observer) {
    let brokers = Brokers::of(&observer.local);
    brokers.commit(&brokers.join_classic("classic"), 1);
    observer.run("consume --group finished | orders --from-beginning --exit-at-end");
    observer.ask(&["groups list --output json", "groups describe | classic"]);
    observer.run_all(&[
        "groups reset-offsets | finished --topic orders --to-earliest",
        "groups delete-offsets | finished --topic orders/0",
        "groups delete | finished",
        "groups delete classic",
        "quotas set | producer_byte_rate=1000000 --client-id other",
        "quotas set | connection_creation_rate=100 --ip 192.0.2.1",
        "quotas set | consumer_byte_rate=1000000 --user ann",
    ]);
    observer.ask(&["quotas list"]);
    observer.run("consume --share workers | orders --from-beginning --exit-at-end");
    observer.ask(&["groups describe workers"]);
    observer.run_all(&[
        "configs alter | group workers --set share.delivery.count.limit=3",
        "features describe",
        "features upgrade",
        "features downgrade | transaction.version=1 --dry-run",
    ]);
}

fn transactions(observer: &mut Observer, metrics: &str) {
    observer.run("topics create | transfers");
    Brokers::of(&observer.local).begin("writer", "transfers");
    observer.ask(&["transactions list", "transactions describe | writer"]);
    // Labels appear only with values.
    let has_labels = |observer: &mut Observer, name: &str| {
        observer.note_metrics(metrics);
        observer.items.iter().any(|item| item.contains(name) && item.contains('{')).then_some(())
    };
    observer.run("quotas set | producer_byte_rate=1000 --client-id kraft");
    eventually("a client is throttled", || {
        observer.local.feed(&words("produce load"), &[b'x'; 4_000]);
        has_labels(observer, "_quota_")
    });
    observer.run("quotas remove | --client-id kraft");
    eventually("a group lags", || has_labels(observer, "_consumergroup_"));
    let is_own = |item: &str| item.starts_with("metric ") && !item.contains("certificate");
    observer.repeat(is_own, |observer| observer.note_metrics(metrics));
    // Without its coordinator the transaction hangs.
    observer.run("topics delete | __transaction_state");
    let find = "transactions find-hanging | transfers --max-transaction-timeout 0s";
    eventually("the transaction hangs", || observer.run(find).get(0).map(drop));
    observer.run("transactions abort | transfers/0 --start-offset 0");
}

fn quorum(observer: &mut Observer) {
    observer.ask(&["quorum status", "quorum replicas"]);
    let leader = observer.local.json(&["quorum", "status"])["leader"].take();
    let follower = if leader == 3 { "2" } else { "3" };
    observer.run_with("quorum remove-voter", follower);
    eventually("the controller is a voter again", || {
        let answer =
            observer.local.output(&words(&format!("quorum add-voter {follower} --output json")));
        let added = serde_json::from_slice(&answer.stdout).ok()?;
        observer.note_json("quorum add-voter", "", &added);
        Some(())
    });
    observer.run("quorum add-voter 9");
}

fn faults(observer: &mut Observer) {
    observer.run_all(&[
        "cut 3",
        "slow 2 10ms",
        "answer produce orders/0 NOT_LEADER_OR_FOLLOWER",
        "pause 3",
        "resume 3",
        "heal",
        "kill 3 --stay-down",
        "kill 9",
        "restart 3",
        "wait orders",
    ]);
}

fn stored_files(observer: &mut Observer) {
    let log = observer.local.cluster_dir().join("node-4/data/orders-0");
    for extension in ["log", "index", "timeindex"] {
        let file = files(&log).into_iter().find(|file| has_extension(file, extension));
        let copy = format!("{:020}.{extension}", 0);
        std::fs::copy(file.expect("a segment"), observer.local.dir.path().join(&copy))
            .expect("a copy");
        observer.run(&format!("log dump | {copy} --records"));
    }
    observer
        .run_all(&["trace replay | traces --until 50", "trace show | traces --until 50 --effects"]);
}

fn with_secure_cluster(observer: &mut Observer) {
    let metrics = address();
    let up = "up --secure | --detach --port 0 --combined 1";
    observer.run_with(up, &format!("--set metrics.listener={metrics}"));
    write(&observer.local.dir.path().join("password"), "the-password-of-a-test");
    observer.run_all(&[
        "users add | ann --password-file password",
        "users certificate | ann",
        "acls allow | ann read --topic orders",
        "acls deny | ann write --topic orders",
    ]);
    observer.ask(&["users list", "acls list"]);
    observer.run_all(&["acls remove | --user ann", "users remove | ann", "roll"]);
    let is_own = |item: &str| item.starts_with("metric kraft_certificate");
    observer.repeat(is_own, |observer| observer.note_metrics(&metrics));

    let config = "--config controller.properties";
    let tls =
        "peer.tls.ca=tls/ca.pem\npeer.tls.certificate=tls/node.pem\npeer.tls.key=tls/node.key\n";
    write(&observer.local.dir.path().join("controller.properties"), [NODE, tls].concat());
    observer.run(&format!("storage format | -t {CLUSTER} {config} --standalone --new-authority"));
    observer.run(&format!("storage token | {config} --node-id 2"));
}
