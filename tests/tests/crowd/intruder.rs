//! A user with permissions for one topic attacks a cluster of `kraft up --secure`, while another user writes
//! to another topic on the same broker.

use std::fs;
use std::net::SocketAddr;
use std::sync::PoisonError;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

use kraft_tests::crowd::{Crowd, Size};
use kraft_tests::eventually;
use kraft_tests::load::{Acked, assert_nothing_lost, slowest};
use kraft_tests::local::Local;
use kraft_tests::producer::{Producer, batch, values};
use kraft_tests::tunnel::Tunnel;
use kraft_tests::wait::judges_times;
use kraft_tests::wire::{self, Connection};
use serde_json::Value;

use super::attacks::{self, FOREIGN, OWN, connect};
use super::{ALONE, MEMORY_MIB, PAUSE, PRELOADED, allowed, memory, processor_time};

const USERS: &str = "--set=listener.name.sasl_ssl.plain.sasl.jaas.config=\
                     org.apache.kafka.common.security.plain.PlainLoginModule required \
                     user_intruder=\"password\" user_victim=\"password\";";

/// Fewer clients than without TLS, because this process pays for the handshakes, too.
const CROWD: Size =
    Size { silent: 50, waiting: 50, repeating: 4, visitors_a_second: 20, ..Size::FULL };

/// So many records of the victim are acknowledged after each step, while the crowd stays.
const RECORDS_PER_STEP: usize = 5;

/// Three combined nodes. One of them leads partition 0 of both topics.
struct Scene {
    local: Local,
    /// The output of `kraft up`.
    started: Value,
    /// The index of the attacked node.
    leader: usize,
}

impl Scene {
    fn new() -> Scene {
        let local = Local::empty();
        let started = local.json(&["up", "-d", "--port=0", "--secure", "--combined=3", USERS]);
        let create = |topic| {
            local.run(&["topics", "create", topic]);
            local.json(&["topics", "describe", topic])[0]["partitions"][0]["leader"].as_u64()
        };
        let leader = create(FOREIGN).expect("a leader");
        // The controller places replicas at random.
        while create(OWN) != Some(leader) {
            local.run(&["topics", "delete", OWN]);
        }
        for (user, topic) in [("victim", FOREIGN), ("intruder", OWN)] {
            local.run(&["acls", "allow", user, "read", "write", "--topic", topic]);
        }
        Scene { local, started, leader: leader as usize - 1 }
    }

    /// The attacked node's address in one of the lists of `kraft up`.
    fn address(&self, list: &str) -> SocketAddr {
        self.started[list][self.leader].as_str().and_then(|it| it.parse().ok()).expect("an address")
    }

    fn log_in(&self, user: &str) -> Tunnel {
        let authority = self.local.cluster_dir().join("secure/clients-ca.pem");
        Tunnel::open(self.address("login_bootstrap"), &authority, user, "password")
    }

    fn pids(&self) -> [u32; 3] {
        let status = self.local.json(&["status"]);
        [0, 1, 2].map(|node| status["nodes"][node]["pid"].as_u64().expect("it runs") as u32)
    }

    /// `acknowledged` counts the victim's records.
    fn attack(&self, broker: SocketAddr, acknowledged: &AtomicUsize) {
        let victim_goes_on = || {
            let wanted = acknowledged.load(Ordering::Relaxed) + RECORDS_PER_STEP;
            eventually("the victim's records are acknowledged during the attack", || {
                (acknowledged.load(Ordering::Relaxed) >= wanted).then_some(())
            });
        };
        let listeners = ["bootstrap", "login_bootstrap", "controllers"].map(|it| self.address(it));
        let _crowd = Crowd::gather(broker, OWN, PRELOADED as i64, CROWD);
        let _held = listeners.map(attacks::hold_handshakes);
        let _unread = attacks::pipeline_without_reading(broker);
        victim_goes_on();
        for step in [
            attacks::send_garbage,
            attacks::use_other_topics,
            attacks::pose_as_follower,
            attacks::administer,
            attacks::send_expensive_pattern,
            attacks::produce_false_batches,
        ] {
            step(broker);
            victim_goes_on();
        }
        listeners.into_iter().chain([broker]).for_each(attacks::pose_as_node);
        victim_goes_on();
        let newcomer = self.log_in("victim");
        let served = wire::latest_offset(&mut connect(newcomer.address), FOREIGN, 0);
        assert_eq!(served.expect("another user can log in meanwhile").0, 0);
        let log = self.local.cluster_dir().join(format!("node-{}/node.log", self.leader + 1));
        eventually("the node has refused a peer for its lack of a certificate", || {
            fs::read_to_string(&log).ok()?.contains("it needs peer.tls.*").then_some(())
        });
    }
}

fn preload(broker: SocketAddr) {
    let (mut connection, records) =
        (connect(broker), batch(&[&vec![0; 1_000_000]], Producer::NONE));
    eventually("the intruder fills its own topic", || {
        let (_, offset) = wire::produce(&mut connection, OWN, 0, -1, records.clone()).ok()?;
        (offset + 1 >= PRELOADED as i64).then_some(())
    });
}

/// Writes with acks=all and without retries.
fn write_until(
    connection: &mut Connection,
    count: &AtomicUsize,
    is_over: impl Fn() -> bool,
) -> Vec<Acked> {
    let mut acked = Vec::new();
    while !is_over() {
        let value = format!("record {}", acked.len()).into_bytes();
        let records = batch(&[&value], Producer::NONE);
        let produced = wire::produce(connection, FOREIGN, 0, -1, records);
        let (code, offset) = produced.expect("the victim is served");
        assert_eq!(code, 0);
        acked.push(Acked { value, offset, at: Instant::now() });
        count.store(acked.len(), Ordering::Relaxed);
        std::thread::sleep(PAUSE);
    }
    acked
}

#[test]
fn a_login_for_one_topic_can_neither_read_nor_stop_anything_else() {
    let _alone = ALONE.lock().unwrap_or_else(PoisonError::into_inner);
    let scene = Scene::new();
    let (intruder, victim) = (scene.log_in("intruder"), scene.log_in("victim"));
    preload(intruder.address);
    let state = || {
        let partition = wire::describe(victim.address, FOREIGN).expect("a response");
        (scene.pids(), scene.local.run(&["topics", "list"]), partition)
    };
    let (before, pid) = (state(), scene.pids()[scene.leader]);
    let mut connection = connect(victim.address);
    assert_eq!(wire::latest_offset(&mut connection, FOREIGN, 0).expect("a response"), (0, 0));
    let time_before = processor_time(pid);
    let count = AtomicUsize::new(0);
    let acked = std::thread::scope(|threads| {
        let attack = threads.spawn(|| scene.attack(intruder.address, &count));
        write_until(&mut connection, &count, || attack.is_finished())
    });
    let (slowest, allowed, memory) =
        (slowest(&acked), allowed(pid, time_before), memory(pid, "VmHWM"));
    println!(
        "slowest acks=all {slowest:?} of {} (allowed {allowed:?}); memory {memory} MiB",
        acked.len()
    );
    if judges_times() {
        assert!(slowest < allowed, "a record took {slowest:?}");
    }
    assert!(memory < MEMORY_MIB, "the broker took {memory} MiB");
    assert_eq!(state(), before);
    let (_, end, log) = wire::fetch(&mut connection, FOREIGN, 0, 0).expect("a response");
    assert_eq!(end, acked.len() as i64);
    assert_nothing_lost(&acked, &values(&log));
}
