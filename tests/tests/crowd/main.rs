//! Thousands of greedy clients of one broker must not block the others, among them one that only
//! produces. `KRAFT_TEST_SECONDS` sets the duration. These tests need the machine for themselves.
//!
//! They count the other client's records. Times are judged only with `KRAFT_TEST_LATENCY=1`, which
//! is for a release build.

mod attacks;
mod intruder;
mod threads;

use std::fs;
use std::net::SocketAddr;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use kraft_tests::crowd::{Crowd, Size};
use kraft_tests::load::{Load, assert_nothing_lost, read_all, slowest};
use kraft_tests::node::Limits;
use kraft_tests::producer::{Producer, batch};
use kraft_tests::wait::judges_times;
use kraft_tests::wire::{self, Connection};
use kraft_tests::{Cluster, Layout, eventually};

/// The maximum latency of another client's record, on a machine that does nothing else.
const SLOWEST: Duration = Duration::from_secs(1);

/// The maximum memory of the attacked broker: the budgets for requests, responses and waiting
/// fetches (`node/base/src/limits/values/budgets.rs`), and 256 MiB for everything else.
const MEMORY_MIB: u64 = 512 + 512 + 256 + 256;

/// The broker has to return to normal within this time after the attack.
const RECOVERY: Duration = Duration::from_secs(10);

/// The pause between two records of the client that only produces.
const PAUSE: Duration = Duration::from_millis(10);

/// So many of its records are acknowledged at the end of the attack, while the crowd stays.
const RECORDS_DURING_ATTACK: usize = 10;

/// The size of the log that the greedy clients fetch, in MiB.
const PRELOADED: usize = 24;

/// One attack at a time, because the machine has to run all clients.
static ALONE: Mutex<()> = Mutex::new(());

fn seconds() -> Duration {
    let given = std::env::var("KRAFT_TEST_SECONDS").ok().and_then(|text| text.parse().ok());
    Duration::from_secs(given.unwrap_or(2))
}

/// Three brokers, one of which leads partition 0 of topic `t`.
struct Scene {
    cluster: Cluster,
    leader: i32,
    /// The addresses of the other brokers.
    others: Vec<SocketAddr>,
}

impl Scene {
    fn new(limits: Limits) -> Scene {
        let mut cluster = Cluster::format(&Layout::split(1, 3));
        for id in 1..=4 {
            cluster.node_mut(id).limits = limits;
            cluster.node_mut(id).start();
        }
        cluster.wait_until_ready();
        let any = cluster.node(2).address();
        assert_eq!(wire::create_topic(any, "t", 1, 3, &[]).expect("an answer"), 0);
        let leader = eventually("every broker is in the ISR", || {
            let found = wire::describe(any, "t").ok()?.into_iter().next()?;
            (found.isr.len() == 3 && found.leader >= 0).then_some(found.leader)
        });
        let mut connection = Connection::open(cluster.node(leader).address()).expect("it listens");
        let mebibyte = vec![b'x'; 1_000_000];
        for _ in 0..PRELOADED {
            let records = batch(&[&mebibyte], Producer::NONE);
            eventually("the leader takes records", || {
                let produced = wire::produce(&mut connection, "t", 0, -1, records.clone()).ok()?;
                (produced.0 == 0).then_some(())
            });
        }
        let others = cluster.brokers().into_iter().filter(|&id| id != leader);
        let others = others.map(|id| cluster.node(id).address()).collect();
        Scene { cluster, leader, others }
    }

    fn attacked(&self) -> SocketAddr {
        self.cluster.node(self.leader).address()
    }

    fn partition(&self) -> wire::Partition {
        let found = wire::describe(self.others[0], "t").expect("a broker that is not attacked");
        found.into_iter().next().expect("its partition")
    }

    fn load(&self) -> Load {
        let brokers = self.cluster.brokers();
        let brokers = brokers.into_iter().map(|id| self.cluster.node(id).address()).collect();
        let producer = wire::producer_id(self.others[0]).expect("an id");
        Load::paced("t", brokers, producer, PAUSE)
    }

    fn pid(&self) -> u32 {
        self.cluster.node(self.leader).pid().expect("it runs")
    }

    fn descriptors(&self) -> usize {
        let pid = self.pid();
        fs::read_dir(format!("/proc/{pid}/fd")).expect("it runs").count()
    }
}

/// The memory of the attacked process according to `/proc`, in MiB.
fn memory(pid: u32, field: &str) -> u64 {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).expect("it runs");
    let line = status.lines().find_map(|line| line.strip_prefix(field)).expect("a field");
    let kib: u64 = line.trim_matches([':', '\t', ' ', 'k', 'B']).parse().expect("a number");
    kib / 1024
}

/// How long the attacked process has run, and how long its threads have waited for a processor,
/// in ns.
fn processor_time(pid: u32) -> [f64; 2] {
    let threads = fs::read_dir(format!("/proc/{pid}/task")).expect("it runs").flatten();
    let times = threads.filter_map(|thread| {
        let text = fs::read_to_string(thread.path().join("schedstat")).ok()?;
        let mut fields = text.split_whitespace().filter_map(|field| field.parse::<f64>().ok());
        Some([fields.next()?, fields.next()?])
    });
    times.fold([0.0, 0.0], |sum, time| [sum[0] + time[0], sum[1] + time[1]])
}

/// The limit for a record's latency. Delays by other processes of the machine are not the broker's fault.
fn allowed(pid: u32, time_before: [f64; 2]) -> Duration {
    let time = processor_time(pid);
    let [ran, waited] = [time[0] - time_before[0], time[1] - time_before[1]];
    SLOWEST.mul_f64(1.0 + waited / ran)
}

/// Fills the disk of a broker that is not attacked, which then stops.
fn lose_a_follower(scene: &mut Scene) -> i32 {
    let follower = scene.cluster.brokers().into_iter().rfind(|&id| id != scene.leader);
    let follower = follower.expect("there are three");
    scene.cluster.node(follower).fill_disk(1 << 20);
    assert_eq!(scene.cluster.node_mut(follower).wait_for_end().code(), Some(1));
    eventually("it leaves the ISR", || (scene.partition().isr.len() == 2).then_some(()));
    follower
}

/// Attacks one broker with many clients, and checks the effect on others.
fn withstands_a_crowd(limits: Limits, fills_a_disk: bool) {
    let _alone = ALONE.lock().unwrap_or_else(PoisonError::into_inner);
    let mut scene = Scene::new(limits);
    let (before, open_before) = (scene.partition(), scene.descriptors());
    let time_before = processor_time(scene.pid());
    let load = scene.load();
    load.wait_for_more(10);
    let mut to_leader = Connection::open(scene.attacked()).expect("it listens");
    let (_, end) = wire::latest_offset(&mut to_leader, "t", 0).expect("an answer");
    let crowd = Crowd::gather(scene.attacked(), "t", end, Size::FULL);
    let lost = fills_a_disk.then(|| lose_a_follower(&mut scene));
    let during = scene.partition();
    let until = Instant::now() + seconds();
    while Instant::now() < until {
        assert_eq!(scene.partition(), during, "the ISR changes");
        std::thread::sleep(Duration::from_millis(200));
    }
    load.wait_for_more(RECORDS_DURING_ATTACK);
    let allowed = allowed(scene.pid(), time_before);
    let (connected, turned_away) = crowd.counts();
    let open = scene.descriptors();
    drop(crowd);
    let gone = Instant::now();
    let most = memory(scene.pid(), "VmHWM");

    if let Some(lost) = lost {
        scene.cluster.node_mut(lost).start();
    }
    // Everything is as before: a new client is served, and no connection is left open.
    eventually("the broker is as it was before", || {
        let is_served = wire::brokers(scene.attacked()).is_ok_and(|brokers| brokers.len() == 3);
        let is_whole = scene.partition().isr.len() == 3;
        (is_served && is_whole && scene.descriptors() < open_before + 50).then_some(())
    });
    let recovered = gone.elapsed();
    let acked = load.finish();
    let slowest = slowest(&acked);
    println!(
        "slowest acks=all {slowest:?} of {} (allowed {allowed:?}); memory {most} MiB at most (allowed {MEMORY_MIB}), \
         {} after; {connected} connections, {open} descriptors at once, {turned_away} turned away; recovered in {recovered:?}",
        acked.len(),
        memory(scene.pid(), "VmRSS"),
    );
    if judges_times() {
        assert!(slowest < allowed, "a record took {slowest:?}");
        assert!(recovered < RECOVERY, "it took {recovered:?} until all was as before");
    }
    assert!(most < MEMORY_MIB, "the broker took {most} MiB");
    assert_eq!(scene.partition().leader_epoch, before.leader_epoch, "it has remained the leader");
    let brokers: Vec<SocketAddr> = scene.others.iter().copied().chain([scene.attacked()]).collect();
    let log = read_all("t", &brokers);
    assert_nothing_lost(&acked, &log[log.len() - acked.len()..]);
}

#[test]
fn many_greedy_clients_do_not_block_others() {
    withstands_a_crowd(Limits::default(), false);
}

#[test]
fn many_clients_do_not_block_others_with_few_file_descriptors() {
    withstands_a_crowd(Limits { descriptors: Some(1_024), file_size: None }, false);
}

#[test]
fn many_clients_do_not_block_others_while_a_disk_is_full() {
    withstands_a_crowd(Limits::default(), true);
}
