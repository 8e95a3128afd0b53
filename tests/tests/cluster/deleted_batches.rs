//! An idempotent producer repeats a batch that was read and deleted in the meantime. It is not stored again.

use std::net::SocketAddr;

use kraft_tests::eventually;
use kraft_tests::local::Local;
use kraft_tests::producer::{Producer, batch};
use kraft_tests::wire::{self, Connection, PRODUCE_VERSION};
use serde_json::Value;

use crate::damage::operator::Operator;

/// A partition on the brokers 2, 3 and 4, which lead in that order.
struct Story {
    kafka: Operator,
    producer: Producer,
}

impl Story {
    fn begin() -> Story {
        let shape = ["--controllers", "1", "--brokers", "3"];
        let kafka = Operator(Local::plaintext(&shape, "the test writes to each broker's own port"));
        kafka.create("2,3,4", "--partitions 1 --config min.insync.replicas=2");
        let id = eventually("a producer id", || wire::producer_id(address(&kafka, 2)?).ok());
        let story = Story { kafka, producer: Producer { id, epoch: 0, sequence: 0 } };
        story.await_leader(2, 3);
        story
    }

    #[track_caller]
    fn await_leader(&self, leader: i64, isr_size: usize) {
        eventually(&format!("broker {leader} leads an ISR of {isr_size}"), || {
            let listed = self.kafka.attempt("partitions list t --output json --timeout-ms 3000");
            let listed: Value = serde_json::from_slice(&listed.stdout).ok()?;
            let partition = &listed["partitions"][0];
            let is_reached =
                partition["leader"] == leader && partition["isr"].as_array()?.len() == isr_size;
            is_reached.then_some(())
        });
    }

    /// The offset at which the leader acknowledges the producer's first batch.
    #[track_caller]
    fn send(&self, leader: i64) -> i64 {
        let request = wire::produce_request("t", 0, -1, batch(&[b"A".as_slice()], self.producer));
        eventually("the batch is acknowledged", || {
            let mut connection = Connection::open(address(&self.kafka, leader)?).ok()?;
            let response = connection.call(PRODUCE_VERSION, &request).ok()?;
            let (error, offset) = wire::produced(&response).ok()?;
            (error == 0).then_some(offset)
        })
    }

    /// Broker 3 is down while the batch is written and deleted. Then it joins the ISR with a log that begins behind it.
    fn write_and_delete_without_broker_3(&self) {
        self.kafka.run("kill 3 --stay-down");
        self.await_leader(2, 2);
        assert_eq!(self.send(2), 0);
        self.kafka.run("topics trim t --before end --yes");
        self.kafka.run("restart 3");
        self.await_leader(2, 3);
    }
}

fn address(kafka: &Operator, broker: i64) -> Option<SocketAddr> {
    let listed = kafka.json("brokers list");
    let found = listed["brokers"].as_array()?.iter().find(|other| other["id"] == broker)?;
    format!("{}:{}", found["host"].as_str()?, found["port"]).parse().ok()
}

#[test]
fn a_follower_that_has_never_had_the_batch_recognises_it_as_the_leader() {
    let story = Story::begin();
    story.write_and_delete_without_broker_3();
    story.kafka.run("kill 2 --stay-down");
    story.await_leader(3, 2);
    assert_eq!(story.send(3), 0);
    assert_eq!(story.kafka.offsets(), Some(Vec::new()));
}

#[test]
fn each_replica_recognises_the_batch_after_its_restart() {
    let story = Story::begin();
    story.write_and_delete_without_broker_3();
    story.kafka.run("kill 2 3 4 --stay-down");
    story.kafka.run("restart 2 3 4");
    for (leader, order) in [(3, "3,4,2"), (4, "4,2,3"), (2, "2,3,4")] {
        story.kafka.lead(order);
        story.await_leader(leader, 3);
        assert_eq!(story.send(leader), 0, "at broker {leader}");
    }
}
