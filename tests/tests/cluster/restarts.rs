//! All processes are killed at once, while records are produced and topics created. All
//! acknowledged changes survive, in any order of restarts.
//!
//! After a kill the brokers know that nothing is lost, and any of them may lead. After a power
//! failure they do not know this. A test cannot cause a power failure, but it can remove the file
//! by which a node distinguishes the two.

use std::fs;
use std::net::SocketAddr;

use kraft_tests::load::{Load, assert_nothing_lost, read_all};
use kraft_tests::{Cluster, Layout, eventually, wire};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Death {
    Kill,
    PowerFailure,
}

use Death::{Kill, PowerFailure};

/// A cluster under load, its acknowledged topics, and the number of kills so far.
struct Stage {
    cluster: Cluster,
    brokers: Vec<SocketAddr>,
    load: Load,
    topics: Vec<String>,
}

impl Stage {
    fn new() -> Stage {
        let cluster = Cluster::start(&Layout::split(3, 3).traced().set("log.flush", "page-cache"));
        let brokers: Vec<SocketAddr> =
            cluster.brokers().iter().map(|id| cluster.node(*id).address()).collect();
        let code = wire::create_topic(brokers[0], "t", 1, 3, &[("min.insync.replicas", "2")]);
        assert_eq!(code.expect("an answer"), 0);
        let load = Load::start("t", brokers.clone(), 1);
        let stage = Stage { cluster, brokers, load, topics: Vec::new() };
        stage.wait_for_isr(3);
        stage
    }

    fn wait_for_isr(&self, size: usize) {
        eventually(&format!("the ISR has {size} members"), || {
            self.brokers.iter().find(|address| {
                wire::describe(**address, "t").is_ok_and(|found| {
                    found.first().is_some_and(|p| p.isr.len() == size && p.leader >= 0)
                })
            })
        });
    }

    /// Kills every process (`kill -9`), after one more topic was acknowledged.
    fn end_everything(&mut self, death: Death) {
        self.load.wait_for_more(100);
        let topic = format!("topic-{}", self.topics.len());
        assert_eq!(wire::create_topic(self.brokers[0], &topic, 1, 3, &[]).expect("an answer"), 0);
        self.topics.push(topic);
        let ids: Vec<i32> = self.cluster.nodes().map(|node| node.id).collect();
        ids.iter().for_each(|id| self.cluster.node_mut(*id).kill_now());
        ids.iter().for_each(|id| self.cluster.node_mut(*id).kill());
        if death == PowerFailure {
            for id in self.cluster.brokers() {
                let session = self.cluster.node(id).data_dir().join(".kraft_session");
                fs::remove_file(session).expect("a broker notes its registration");
            }
        }
    }

    fn start_controllers(&mut self) {
        for id in self.cluster.controllers() {
            self.cluster.node_mut(id).start();
        }
    }

    /// Starts a broker and waits until it serves clients, which means that it is registered and
    /// unfenced.
    fn start_broker(&mut self, id: i32) {
        self.cluster.node_mut(id).start();
        let address = self.cluster.node(id).address();
        eventually(&format!("broker {id} lists itself"), || {
            wire::brokers(address).ok()?.iter().find(|broker| broker.0 == id).map(drop)
        });
    }

    /// Starts all brokers except one, one after the other.
    fn start_brokers_without(&mut self, missing: i32) {
        for id in self.cluster.brokers().into_iter().filter(|id| *id != missing) {
            self.start_broker(id);
        }
    }

    fn judge(self) {
        let Stage { load, brokers, topics, cluster } = self;
        load.wait_for_more(100);
        let acked = load.finish();
        cluster.assert_traces_replay();
        assert_nothing_lost(&acked, &read_all("t", &brokers));
        let running: Vec<SocketAddr> = cluster
            .brokers()
            .into_iter()
            .filter(|id| cluster.node(*id).is_running())
            .map(|id| cluster.node(id).address())
            .collect();
        for topic in &topics {
            let partitions = wire::describe(running[0], topic).expect("an answer");
            assert_eq!(partitions.len(), 1, "{topic} was acknowledged and is missing");
        }
    }
}

fn in_every_order(death: Death) {
    let mut stage = Stage::new();
    for order in [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
        let brokers = stage.cluster.brokers();
        stage.end_everything(death);
        stage.start_controllers();
        for place in order {
            stage.start_broker(brokers[place]);
        }
        stage.wait_for_isr(3);
    }
    stage.judge();
}

#[test]
fn killed_brokers_that_return_in_any_order_lose_nothing() {
    in_every_order(Kill);
}

#[test]
fn brokers_that_return_in_any_order_after_a_power_failure_lose_nothing() {
    in_every_order(PowerFailure);
}

#[test]
fn all_processes_that_return_at_once_lose_nothing() {
    let mut stage = Stage::new();
    for death in [Kill, PowerFailure] {
        stage.end_everything(death);
        let ids: Vec<i32> = stage.cluster.nodes().map(|node| node.id).collect();
        ids.iter().for_each(|id| stage.cluster.node_mut(*id).start());
        stage.cluster.wait_until_ready();
        stage.wait_for_isr(3);
    }
    stage.judge();
}

#[test]
fn brokers_that_return_before_any_controller_lose_nothing() {
    let mut stage = Stage::new();
    stage.end_everything(Kill);
    for id in stage.cluster.brokers() {
        stage.cluster.node_mut(id).start();
    }
    stage.start_controllers();
    stage.cluster.wait_until_ready();
    stage.wait_for_isr(3);
    stage.judge();
}

#[test]
fn a_topic_whose_logs_no_broker_had_created_gets_a_leader_and_a_replay_knows_why() {
    let mut stage = Stage::new();
    stage.end_everything(Kill);
    for id in stage.cluster.brokers() {
        let log = stage.cluster.node(id).data_dir().join("topic-0-0");
        if log.exists() {
            fs::remove_dir_all(log).expect("it is ours");
        }
        stage.cluster.node_mut(id).start();
    }
    stage.start_controllers();
    stage.cluster.wait_until_ready();
    eventually("the new topic has a leader", || {
        let partitions = wire::describe(stage.brokers[0], "topic-0").ok()?;
        (partitions.first()?.leader >= 0).then_some(())
    });
    stage.judge();
}

#[test]
fn after_a_kill_any_two_brokers_of_three_serve_everything() {
    let mut stage = Stage::new();
    for missing in stage.cluster.brokers() {
        stage.end_everything(Kill);
        stage.start_controllers();
        stage.start_brokers_without(missing);
        stage.wait_for_isr(2);
        stage.load.wait_for_more(100);
        stage.start_broker(missing);
        stage.wait_for_isr(3);
    }
    stage.judge();
}

#[test]
fn after_a_power_failure_a_late_broker_restores_all_records() {
    let mut stage = Stage::new();
    for missing in stage.cluster.brokers() {
        stage.end_everything(PowerFailure);
        stage.start_controllers();
        stage.start_brokers_without(missing);
        stage.start_broker(missing);
        stage.wait_for_isr(3);
    }
    stage.judge();
}

/// If a broker's metadata does not contain a topic, librdkafka treats it as deleted, and fails the
/// records that wait for it.
#[test]
fn a_starting_broker_answers_no_client_before_it_has_the_metadata() {
    let mut cluster = Cluster::start(&Layout::combined(1));
    let broker = cluster.node(1).address();
    assert_eq!(wire::create_topic(broker, "t", 1, 1, &[]).expect("an answer"), 0);
    for _ in 0..3 {
        cluster.node_mut(1).kill();
        cluster.node_mut(1).start();
        let first = eventually("it answers", || wire::brokers(broker).ok());
        assert_eq!(first.len(), 1, "the first answer names the broker");
        assert_eq!(wire::describe(broker, "t").expect("an answer").len(), 1);
    }
}

/// Scripts wait for this line.
#[test]
fn a_broker_that_logs_that_it_serves_clients_is_in_its_own_metadata() {
    let mut cluster = Cluster::start(&Layout::split(1, 1));
    for starts in 1..5 {
        let broker = cluster.node(2);
        eventually("it serves clients", || {
            (broker.log().matches("serves clients").count() == starts).then_some(())
        });
        assert_eq!(wire::brokers(broker.address()).expect("an answer").len(), 1);
        cluster.node_mut(2).kill();
        cluster.node_mut(2).start();
    }
}

#[test]
fn wait_outlasts_the_restart_of_the_only_broker() {
    let local = kraft_tests::local::Local::up(&["--combined=1"]);
    local.run(&["kill", "1", "--stay-down"]);
    let mut wait = local.command(&["wait"]).spawn().expect("kraft starts");
    // When a later one has reached its timeout, the first has been refused, too.
    let began = std::time::Instant::now();
    let (_, error) = local.failure(&["wait", "--timeout-ms=2000"]);
    assert!(began.elapsed().as_millis() >= 2000, "it gives up before its timeout: {error}");
    local.run(&["restart", "1"]);
    assert!(wait.wait().expect("it ends").success());
}
