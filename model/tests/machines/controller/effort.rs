//! No request blocks the controller: one that fits a client's frame of 64 KiB is not much more work
//! than the largest valid request. Work is counted in allocated bytes. With `KRAFT_TEST_LATENCY=1`
//! the processor time of this thread is judged, too.

use std::fs;
use std::sync::Arc;

use kraft_model::inline::Nodes;
use kraft_model::limits::{MAX_CONFIG_VALUE, MAX_RECORDS_PER_BATCH};
use kraft_model::metadata::{
    ConfigChange, ConfigOp, Controller, ControllerDefaults, CreatePartitions, ElectLeaders,
    ElectionType, Event, Image, NewTopic, Partition, ReassignPartition, Record, RegisterBroker,
    Request, ResourceKind, Topic, TopicRef,
};
use kraft_model::{ClusterId, Epoch, Incarnation, NodeId, Offset, TopicId, TopicPartition};

const TOPICS: u128 = 10_000;
const BROKERS: i32 = 50;
/// A request may cost this many times as much as the largest valid one.
const MAX_RATIO: u64 = 5;

const LIST: &str = "follower.replication.throttled.replicas";

/// The CPU time of this thread, in nanoseconds.
fn used() -> u64 {
    let text = fs::read_to_string("/proc/thread-self/schedstat").expect("Linux counts it");
    text.split_whitespace().next().and_then(|it| it.parse().ok()).expect("a number")
}

fn name(number: u128) -> String {
    format!("topic.{number}")
}

/// A list with the largest possible length of a value.
fn long_list() -> String {
    let mut list: String = (0..4_000).map(|number| format!("{number}:1,")).collect();
    list.truncate(MAX_CONFIG_VALUE);
    list.truncate(list.rfind(',').expect("several items"));
    list
}

/// A large cluster. Each topic has two partitions, which another broker than the preferred one
/// leads, and a long configuration value.
fn image() -> Image {
    let mut image = Image::default();
    for id in 1..=BROKERS {
        let broker = Record::RegisterBroker(RegisterBroker {
            broker: NodeId(id),
            epoch: None,
            incarnation: Incarnation(1),
            endpoints: Vec::new(),
            features: Vec::new(),
            rack: Some(format!("rack {}", id % 3)),
            directories: Vec::new(),
            fenced: false,
            in_controlled_shutdown: false,
        });
        image.replay(image.end, &broker).expect("it fits");
    }
    let replicas: Nodes = [1, 2, 3].map(NodeId).into_iter().collect();
    let leader = Some(NodeId(2));
    let partition = Partition { replicas, isr: replicas, leader, ..Partition::default() };
    let configs = Arc::new([(LIST.to_owned(), long_list())].into());
    for number in 1..=TOPICS {
        let (id, name): (_, Arc<str>) = (TopicId(number), name(number).into());
        let record = Record::Topic { id, name: name.to_string() };
        image.replay(image.end, &record).expect("it fits");
        let partitions = [(0, partition), (1, partition)].into();
        image.topics.insert(id, Arc::new(Topic { id, name: name.clone(), partitions }));
        image.configs.insert((ResourceKind::Topic, name.to_string()), Arc::clone(&configs));
    }
    image.features.insert("metadata.version".to_owned(), 25);
    image
}

#[derive(Debug)]
struct Cost {
    allocated_bytes: u64,
    nanoseconds: u64,
}

struct LoadedController {
    controller: Controller,
    next: u64,
}

impl LoadedController {
    fn new() -> LoadedController {
        let mut controller =
            Controller::new(NodeId(1), ClusterId(1), ControllerDefaults::default());
        let (image, mut fx) = (image(), Vec::new());
        let next = image.end;
        controller.step(Event::Loaded(Box::new(image)), &mut fx);
        controller.step(Event::Lead { epoch: Epoch(1), next }, &mut fx);
        LoadedController { controller, next: 0 }
    }

    fn cost(&mut self, request: Request) -> Cost {
        self.next += 1;
        let event = Event::Request { id: self.next, request, entropy: self.next };
        let (before, mut fx) = (used(), Vec::new());
        let allocations = allocation_counter::measure(|| self.controller.step(event, &mut fx));
        Cost { allocated_bytes: allocations.bytes_total, nanoseconds: used() - before }
    }
}

fn new_topic(name: String, partitions: i32, factor: i16) -> NewTopic {
    NewTopic {
        name,
        partitions: Some(partitions),
        replication_factor: Some(factor),
        assignments: Vec::new(),
        configs: Vec::new(),
    }
}

fn create(topics: impl Iterator<Item = NewTopic>, validate_only: bool) -> Request {
    Request::CreateTopics { topics: topics.collect(), validate_only }
}

fn alter(resources: u128, op: &ConfigOp) -> Request {
    let change = |number| ConfigChange {
        kind: ResourceKind::Topic,
        resource: name(number),
        ops: vec![(LIST.to_owned(), op.clone())],
        replace: false,
    };
    Request::AlterConfigs { changes: (1..=resources).map(change).collect(), validate_only: false }
}

/// Requests that fill a frame of 64 KiB.
fn hostile() -> Vec<(&'static str, Request)> {
    let id = |number: u128| TopicPartition {
        topic: TopicId(1 + number / 2),
        partition: (number % 2) as i32,
    };
    let items: String = (0..10_000).map(|number| format!("{number}:9,")).collect();
    let more = |number| CreatePartitions { topic: name(number), total: 9_000, assignments: vec![] };
    let target: Nodes = [4, 5, 6].map(NodeId).into_iter().collect();
    let move_away = |number| ReassignPartition { id: id(number), replicas: Some(target) };
    let elect = |partitions| {
        Request::ElectLeaders(ElectLeaders { kind: ElectionType::Preferred, partitions })
    };
    let all_brokers = (0..16_000).map(|number| NodeId(1 + number % BROKERS)).collect();
    let assigned = NewTopic {
        assignments: vec![all_brokers],
        partitions: None,
        replication_factor: None,
        ..new_topic("assigned".to_owned(), 1, 1)
    };
    vec![
        (
            "topics of 9,000 partitions",
            create((0..3_000).map(|n| new_topic(format!("m{n}"), 9_000, 3)), true),
        ),
        (
            "names that could collide",
            create((0..3_000).map(|n| new_topic(format!("a.{n}_"), 1, 1)), true),
        ),
        ("one partition with all brokers", create([assigned].into_iter(), true)),
        (
            "9,000 partitions for each topic",
            Request::CreatePartitions {
                topics: (1..=2_500).map(more).collect(),
                validate_only: true,
            },
        ),
        ("a long list, appended to a long list", alter(1, &ConfigOp::Append(items.clone()))),
        ("a long list, taken from a long list", alter(1, &ConfigOp::Subtract(items))),
        ("an item for the lists of many topics", alter(1_000, &ConfigOp::Append("9:9".to_owned()))),
        ("elections everywhere", elect(None)),
        ("elections of partitions by name", elect(Some((0..15_000_u128).map(id).collect()))),
        (
            "reassignments",
            Request::ReassignPartitions { partitions: (0..10_000).map(move_away).collect() },
        ),
        (
            "deletions",
            Request::DeleteTopics {
                topics: (1..=6_000).map(|n| TopicRef::Name(name(n))).collect(),
            },
        ),
    ]
}

#[test]
fn no_request_of_64_kib_costs_much_more_than_the_largest_valid_one() {
    let judges_times = std::env::var("KRAFT_TEST_LATENCY").is_ok_and(|value| value == "1");
    let mut loaded = LoadedController::new();
    let topics = (0..2).map(|n| new_topic(format!("largest{n}"), 4_990, 3));
    let largest = loaded.cost(create(topics, false));
    assert!(loaded.controller.latest().end > Offset(MAX_RECORDS_PER_BATCH as i64), "it is done");
    for (what, request) in hostile() {
        let cost = loaded.cost(request);
        let figures = format!("{what}: {cost:?}, the largest: {largest:?}");
        println!("{figures}");
        assert!(cost.allocated_bytes < MAX_RATIO * largest.allocated_bytes, "{figures}");
        if judges_times {
            assert!(cost.nanoseconds < MAX_RATIO * largest.nanoseconds, "{figures}");
        }
    }
}
