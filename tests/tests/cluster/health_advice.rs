//! `kraft health` sees what brokers refuse or hold, and what the controllers do. Each test follows its advice.

use kraft_tests::local::Local;
use kraft_tests::quorum::quorum;
use kraft_tests::wire::Connection;
use kraft_tests::{Cluster, Layout, eventually};
use proto_kafka::messages::FindCoordinatorRequest;
use serde_json::{Value, json};

use crate::damage::operator::Operator;

fn up(shape: &str) -> Operator {
    let shape = Vec::from_iter(shape.split_whitespace());
    Operator(Local::plaintext(&shape, "the advice does not depend on it"))
}

fn health(kafka: &Operator) -> Value {
    serde_json::from_slice(&kafka.attempt("health --output json").stdout).unwrap_or_default()
}

fn of_kind<'a>(health: &'a Value, kind: &str) -> Vec<&'a Value> {
    let problems = health["problems"].as_array().into_iter().flatten();
    problems.filter(|problem| problem["kind"] == kind).collect()
}

fn problem(kafka: &Operator, kind: &str) -> Value {
    eventually(&format!("kraft health reports {kind}"), || {
        of_kind(&health(kafka), kind).pop().cloned()
    })
}

fn text<'a>(problem: &'a Value, field: &str) -> &'a str {
    problem[field].as_str().expect("a text")
}

/// The commands in a remedy, without `kraft`.
fn commands(problem: &Value) -> Vec<&str> {
    let starts = text(problem, "next").split("kraft ").skip(1);
    starts.filter_map(|rest| rest.split([',', '\'']).next()).collect()
}

fn follow(kafka: &Operator, problem: &Value) {
    kafka.run(commands(problem)[0]);
    eventually("the cluster is healthy", || kafka.attempt("health").status.success().then_some(()));
}

#[test]
fn each_internal_topic_that_clients_need_in_vain_is_reported_until_it_can_be_created() {
    let kafka = up(
        "--combined 1 --set offsets.topic.replication.factor=2 --set transaction.state.log.replication.factor=2 \
         --set offsets.topic.num.partitions=1 --set transaction.state.log.num.partitions=1",
    );
    kafka.run("health");
    let mut connection = Connection::open(kafka.0.first_broker()).expect("it accepts clients");
    let mut find = |key_type| {
        let request =
            FindCoordinatorRequest::default().with_key_type(key_type).with_key("a".into());
        connection.call(3, &request).expect("a response").error_code
    };
    std::fs::write(kafka.0.dir.path().join("a.avsc"), r#""int""#).expect("the directory is ours");
    let register = || kafka.attempt("schemas register a a.avsc").status.success();
    assert!(find(0) != 0 && find(1) != 0 && !register());

    let found = health(&kafka);
    let refused = of_kind(&found, "topic-refused");
    let topics = ["__consumer_offsets", "__transaction_state", "_schemas"];
    assert_eq!((refused.len(), &found["healthy"]), (3, &json!(false)), "{found}");
    for (problem, topic) in refused.iter().zip(topics) {
        assert!(text(problem, "what").contains(&format!("{topic} cannot be created")), "{problem}");
        assert!(text(problem, "next").starts_with("add 1 broker"), "{problem}");
    }
    assert!(text(refused[1], "next").contains("transaction.state.log.replication.factor"));
    follow(&kafka, refused[0]);
    eventually("all clients can work", || {
        (find(0) == 0 && find(1) == 0 && register()).then_some(())
    });
}

#[test]
fn writes_that_wait_behind_a_cut_link_are_reported_with_the_follower() {
    let kafka = up("--controllers 1 --brokers 2 --set replica.lag.time.max.ms=600000");
    kafka.create("2,3", "");
    kafka.0.feed(&["produce", "t"], b"committed\n");
    kafka.run("cut 2 3");
    kafka.0.feed(&["produce", "t", "--acks", "1"], b"held\n");
    let found = problem(&kafka, "writes-held");
    assert!(text(&found, "what").contains("broker 3 has not stored them"), "{found}");
    assert_eq!(found["offsets"], json!([{"partition": "t/0", "broker": 2, "first": 1, "last": 1}]));
    follow(&kafka, &found);
    assert_eq!(kafka.offsets(), Some(vec![0, 1]));
}

#[test]
fn a_topic_of_schemas_that_retention_would_empty_is_reported() {
    let kafka = up("--combined 1");
    kafka.run("topics create _schemas -c cleanup.policy=delete");
    follow(&kafka, &problem(&kafka, "schemas-expire"));
}

#[test]
fn without_a_quorum_only_brokers_that_respond_count_and_only_dead_controllers_are_to_be_started() {
    let kafka = up("--combined 3");
    kafka.run("kill 2 3 --stay-down");
    let found = eventually("the quorum is missed", || {
        Some(health(&kafka)).filter(|found| !of_kind(found, "no-controller").is_empty())
    });
    assert_eq!((&found["brokers"], &found["brokers_alive"]), (&json!(3), &json!(1)), "{found}");
    assert_eq!(found["hints"][0]["kind"], "outdated");
    let problem = of_kind(&found, "no-controller")[0];
    assert_eq!(commands(problem), ["restart 2 3"], "{problem}");
    follow(&kafka, problem);
}

#[test]
fn controllers_that_run_and_cannot_reach_each_other_are_not_to_be_started() {
    let kafka = up("--controllers 2 --brokers 1 --set controller.quorum.fetch.timeout.ms=1000");
    kafka.run("cut 1 2");
    let found = problem(&kafka, "no-controller");
    assert!(
        text(&found, "next")
            .starts_with("a majority runs: check the links between controllers 1,2"),
        "{found}"
    );
    follow(&kafka, &found);
}

#[test]
fn a_controller_with_another_directory_is_to_be_removed_and_added() {
    let mut cluster = Cluster::start(&Layout::dynamic(3, 1, 0));
    let leader = eventually("a leader is known", || cluster.active_controller());
    let wiped = leader % 3 + 1;
    cluster.node_mut(wiped).kill();
    let cluster_id = cluster.cluster_id.clone();
    cluster.node(wiped).replace_disk(&cluster_id, &["--no-initial-controllers"]);
    cluster.node_mut(wiped).start();
    let health = || {
        let arguments = ["health", "--output", "json", "--bootstrap-server", &cluster.bootstrap()];
        let output = cluster.kraft(&arguments).output().expect("kraft runs");
        serde_json::from_slice::<Value>(&output.stdout).unwrap_or_default()
    };
    let found = eventually("the other directory is reported", || {
        of_kind(&health(), "controller-replaced").pop().cloned()
    });
    assert_eq!(commands(&found).len(), 2, "{found}");
    for command in commands(&found) {
        let words = Vec::from_iter(command.split(' ').skip(1));
        quorum(&cluster, &words).expect("the advice works");
    }
    eventually("the cluster is healthy", || (health()["healthy"] == true).then_some(()));
}
