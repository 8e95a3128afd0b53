//! Sequences of faults within the theorem's assumptions, after which a wrong election would lose the acknowledged record A.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use kraft_tests::eventually;
use kraft_tests::local::Local;
use kraft_tests::producer::{Producer, batch};
use kraft_tests::wire::{self, Connection, PRODUCE_VERSION};
use proto_kafka::error::ResponseError::{NotEnoughReplicas, NotLeaderOrFollower, RequestTimedOut};
use serde_json::Value;

use crate::damage::operator::Operator;

/// A partition with `min.insync.replicas=2` on the brokers from 2 on, which lead in that order.
struct Story {
    kafka: Operator,
    addresses: BTreeMap<i64, SocketAddr>,
    /// The idempotent producer of A, which repeats it until it is acknowledged.
    producer: Producer,
}

impl Story {
    fn begin(replicas: i32, flush: &str) -> Story {
        let (count, flush) = (replicas.to_string(), format!("log.flush={flush}"));
        // With a timeout of its own, the cluster suspects nobody: only the story changes the ISR.
        let lag = "replica.lag.time.max.ms=30000";
        let shape = ["--controllers", "1", "--brokers", &count, "--set", &flush, "--set", lag];
        let kafka = Operator(Local::plaintext(&shape, "the test writes to each broker's own port"));
        let brokers = Vec::from_iter((2..2 + replicas).map(|id| id.to_string()));
        kafka.create(&brokers.join(","), "--partitions 1 --config min.insync.replicas=2");
        let listed = kafka.json("brokers list")["brokers"].take();
        let address = |it: &Value| {
            let address = format!("{}:{}", it["host"].as_str()?, it["port"]).parse().ok()?;
            Some((it["id"].as_i64()?, address))
        };
        let addresses =
            BTreeMap::from_iter(listed.as_array().into_iter().flatten().filter_map(address));
        let id = eventually("a producer id", || wire::producer_id(addresses[&2]).ok());
        let story = Story { kafka, addresses, producer: Producer { id, epoch: 0, sequence: 0 } };
        story.leads(2, Some(replicas as usize));
        story
    }

    #[track_caller]
    fn run(&self, commands: &str) {
        commands.split(';').for_each(|command| drop(self.kafka.run(command)));
    }

    fn partition(&self) -> Option<Value> {
        let listed = self.kafka.attempt("partitions list t --output json --timeout-ms 3000");
        Some(serde_json::from_slice::<Value>(&listed.stdout).ok()?["partitions"][0].take())
    }

    #[track_caller]
    fn leads(&self, leader: i64, isr: Option<usize>) {
        eventually(&format!("broker {leader} leads an ISR of {isr:?}"), || {
            let partition = self.partition()?;
            let size = partition["isr"].as_array()?.len();
            (partition["leader"] == leader && isr.is_none_or(|isr| isr == size)).then_some(())
        });
    }

    /// The error code, once the broker knows that it leads.
    #[track_caller]
    fn send(&self, broker: i64, value: &str, timeout_ms: i32) -> i16 {
        let producer = if value == "A" { self.producer } else { Producer::NONE };
        let request = wire::produce_request("t", 0, -1, batch(&[value.as_bytes()], producer))
            .with_timeout_ms(timeout_ms);
        eventually("the leader takes the record", || {
            let mut connection = Connection::open(self.addresses[&broker]).ok()?;
            let (error, _) =
                wire::produced(&connection.call(PRODUCE_VERSION, &request).ok()?).ok()?;
            (![NotLeaderOrFollower.code(), NotEnoughReplicas.code()].contains(&error))
                .then_some(error)
        })
    }

    #[track_caller]
    fn append_uncommitted(&self, broker: i64, value: &str) {
        assert_eq!(self.send(broker, value, 200), RequestTimedOut.code());
    }

    #[track_caller]
    fn acknowledge_a(&self, broker: i64) {
        eventually("A is acknowledged", || (self.send(broker, "A", 3_000) == 0).then_some(()));
    }

    /// Broker 2 replicates A to the `others` only, appends B if asked to, and is killed. Broker 3 appends X, and is killed.
    fn diverge(&self, others: &[i64], has_b: bool) {
        others.iter().chain(&[2]).for_each(|other| self.run(&format!("cut 3 {other}")));
        self.append_uncommitted(2, "A");
        for &other in others {
            let has_a = |file| std::fs::metadata(file).is_ok_and(|it| it.len() > 0);
            let segments = || self.kafka.segments(other as i32, "t-0");
            eventually("A is replicated", || segments().into_iter().any(has_a).then_some(()));
        }
        if has_b {
            others.iter().for_each(|other| self.run(&format!("cut 2 {other}")));
            self.append_uncommitted(2, "B");
        }
        self.run("kill 2 --stay-down");
        self.leads(3, None);
        self.append_uncommitted(3, "X");
        self.run("kill 3 --stay-down");
        self.leads(others[0], Some(others.len()));
        self.run("heal");
    }

    /// The leader resigns for a broker that returns with a longer log. Their link breaks before it can follow that one.
    fn hand_over(&self, leader: i64, successor: i64) {
        self.run("slow --controller 1s");
        std::thread::scope(|scope| {
            scope.spawn(|| self.run(&format!("restart {successor}")));
            eventually("the leader resigns", || {
                let mut connection = Connection::open(self.addresses[&leader]).ok()?;
                let (error, _) = wire::latest_offset(&mut connection, "t", 0).ok()?;
                (error == NotLeaderOrFollower.code()).then_some(())
            });
            self.run(&format!("cut {leader} {successor}"));
        });
        self.leads(successor, None);
    }

    /// Waits until the broker, which has returned with the diverged log, has had its say.
    fn commit_beside(&self, broker: i64) {
        let leader = eventually("the ISR has two members", || {
            let partition = self.partition()?;
            let isr = partition["isr"].as_array()?;
            partition["leader"].as_i64().filter(|_| isr.len() >= 2 && isr.contains(&broker.into()))
        });
        eventually("C is acknowledged", || (self.send(leader, "C", 3_000) == 0).then_some(()));
    }

    #[track_caller]
    fn first_record(&self) -> String {
        let read = self.kafka.run("consume t --from-beginning --exit-at-end");
        read.lines().next().unwrap_or_default().to_owned()
    }

    #[track_caller]
    fn ends_with_a(&self) {
        self.run("heal --all; wait");
        assert_eq!(self.first_record(), "A");
    }
}

#[test]
fn a_successor_does_not_give_way_to_a_diverged_log() {
    let story = Story::begin(4, "page-cache");
    story.diverge(&[4, 5], true);
    story.acknowledge_a(4);
    story.run("kill 5 --stay-down; kill 4 --stay-down; restart 4");
    story.leads(4, None);
    story.hand_over(4, 2);
    story.run("kill 4 --stay-down; heal; restart 3");
    story.commit_beside(3);
    story.ends_with_a();
}

#[test]
fn a_handover_leaves_a_replica_eligible_for_the_loss_of_the_successors_disk() {
    let story = Story::begin(3, "page-cache");
    story.diverge(&[4], false);
    story.run("restart 2");
    story.leads(4, Some(2));
    story.acknowledge_a(4);
    story.run("cut 2 4");
    story.append_uncommitted(4, "B");
    story.run("kill 4 --stay-down");
    story.leads(2, None);
    story.run("kill 2 --stay-down; heal; restart 2");
    story.leads(2, None);
    story.hand_over(2, 4);
    story.run("kill 4 --stay-down --lose-disk; heal; cut 2 3; restart 3 4");
    story.commit_beside(4);
    story.ends_with_a();
}

#[test]
fn a_record_on_two_disks_outlasts_two_power_failures_beside_a_diverged_log() {
    let story = Story::begin(3, "before-ack");
    story.diverge(&[4], false);
    story.run("restart 2");
    story.leads(4, Some(2));
    story.acknowledge_a(4);
    story.run("kill 2 4 --stay-down --power-failure; restart 3; restart 2 4");
    story.ends_with_a();
}

#[test]
fn two_of_three_brokers_that_flush_serve_after_a_power_failure_of_all() {
    let story = Story::begin(3, "before-ack");
    story.acknowledge_a(2);
    story.run("kill 3 4 --stay-down --power-failure");
    story.leads(2, Some(1));
    story.run("kill 2 --stay-down --power-failure; restart 3 4");
    story.commit_beside(3);
    assert_eq!(story.first_record(), "A");
}
