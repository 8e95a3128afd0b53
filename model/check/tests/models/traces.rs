//! Replaying a trace leads to the same digests, unless the trace or the rules have changed.

use kraft_check::Mutated;
use kraft_model::inline::{InlineVec, Nodes};
use kraft_model::metadata::{
    self, BrokerRegistration, Controller, ControllerDefaults, Endpoint, Partition, SecurityProtocol,
};
use kraft_model::replica::small_log::{SmallBatch, SmallLog};
use kraft_model::replica::{Acks, Event, Fetch, FetchPosition, Origin, Producers, Replica, View};
use kraft_model::trace::{
    self, AnyMachine, DivergenceKind, Header, ReadError, Recorded, RecordedLog, Recording, Replay,
    ReplayedEntry, RunError, StepRecorder, Track, WithLog,
};
use kraft_model::{
    BrokerEpoch, Bug, LeaderEpoch, NodeId, Offset, PartitionEpoch, Rules, Shipped, TopicPartition,
    replica,
};

fn header(file: u32, entries_before: u64) -> Header {
    Header {
        node: NodeId(4),
        incarnation: kraft_model::Incarnation(9),
        cluster: kraft_model::ClusterId(7),
        version: "0".to_owned(),
        thread: "shard-0".to_owned(),
        file,
        entries_before,
        at: 1_000,
        wall_clock_ms: 0,
    }
}

/// A replica that is recorded while it handles events.
struct Scene<R = Shipped> {
    recording: Recording,
    file: Vec<u8>,
    track: Track,
    replica: Replica<R>,
    log: SmallLog,
    at: u64,
}

impl Scene {
    fn new() -> Scene {
        Scene::with_rules(Shipped)
    }
}

impl<R: Rules> Scene<R> {
    fn with_rules(rules: R) -> Scene<R> {
        let mut file = Vec::new();
        trace::begin_file(&mut file, &header(0, 0)).expect("a header");
        let (id, me, log) = (TopicPartition::default(), NodeId(0), SmallLog::default());
        let mut recording = Recording::default();
        recording.file_began(1_000);
        let start = replica::Start {
            id,
            topic: "orders".into(),
            me,
            high_watermark: Offset::ZERO,
            producers: Producers::default(),
            ending: Vec::new(),
        };
        let track = recording.begin(1_001, &log, start).expect("a start");
        let replica = Replica::new(rules, id, me, Offset::ZERO, Producers::default());
        Scene { recording, file, track, replica, log, at: 1_001 }
    }

    fn step(&mut self, event: Event<SmallBatch>) {
        self.at += 10;
        let Scene { recording, track, replica, log, at, .. } = self;
        let step_recorder = StepRecorder { recording, track, at: *at };
        step_recorder.step(replica, log, event, &mut Vec::new());
    }

    fn view(&mut self, leader: i32, epoch: i32) {
        self.view_with_isr(leader, epoch, 3);
    }

    /// The ISR has the first brokers.
    fn view_with_isr(&mut self, leader: i32, epoch: i32, members: i32) {
        let nodes: Nodes = (0..3).map(NodeId).collect();
        let partition = Partition {
            replicas: nodes,
            isr: (0..members).map(NodeId).collect(),
            leader: Some(NodeId(leader)),
            leader_epoch: LeaderEpoch(epoch),
            partition_epoch: PartitionEpoch(epoch + 3 - members),
            ..Partition::default()
        };
        let brokers: InlineVec<_, _> =
            (0..3).map(|id| (NodeId(id), BrokerEpoch(100), true)).collect();
        let view = View { partition, min_isr: 2, brokers, flush_before_ack: false };
        self.step(Event::View(view.into()));
    }

    fn append(&mut self, request: u64, produced: Option<(u8, u8)>) {
        let batch = SmallBatch::new(request as u8, produced);
        self.step(Event::Append { request, batch, acks: Acks::All, origin: Origin::Client });
    }

    fn fetch(&mut self, follower: i32, offset: i64) {
        let position = FetchPosition {
            leader_epoch: self.replica.leader_epoch(),
            offset: Offset(offset),
            last_epoch: LeaderEpoch(if offset == 0 { -1 } else { 1 }),
            log_start: Offset::ZERO,
        };
        let follower = NodeId(follower);
        self.step(Event::Fetch(Fetch { follower, broker_epoch: BrokerEpoch(100), position }));
    }

    /// The replica becomes leader, appends, gets a duplicate, commits, and then follows another
    /// leader.
    fn play(&mut self) {
        self.view(0, 1);
        self.append(1, Some((5, 0)));
        self.append(2, Some((5, 1)));
        self.append(3, Some((5, 1)));
        self.fetch(1, 1);
        self.fetch(2, 2);
        self.log.flush();
        self.step(Event::Flushed(Offset(2)));
        self.fetch(1, 2);
        self.view(1, 2);
    }

    fn recorded(mut self) -> Vec<u8> {
        self.file.extend_from_slice(self.recording.bytes());
        self.file
    }
}

fn recorded_scene() -> Vec<u8> {
    let mut scene = Scene::new();
    scene.play();
    scene.recorded()
}

fn replay(files: &[Vec<u8>]) -> Replay {
    Replay::new(Recorded::new(files.to_vec()).expect("a recording"))
}

/// The first entry whose replay differs from the recording.
fn first_divergence(
    replay: impl Iterator<Item = Result<trace::Replayed<Mutated>, RunError>>,
) -> Option<(u64, DivergenceKind)> {
    replay.map(|it| it.expect("an undamaged entry")).find_map(|it| match it.what {
        ReplayedEntry::Stepped { divergence: Some(found), .. } => Some((it.entry, found.kind)),
        _ => None,
    })
}

#[test]
fn replaying_a_replica_leads_to_the_same_digests_and_the_same_log() {
    let mut scene = Scene::new();
    scene.play();
    let (replica, log) = (scene.replica.clone(), scene.log.state());
    let mut replay = replay(&[scene.recorded()]);
    let mut steps = 0;
    let mut times = Vec::new();
    for replayed in &mut replay {
        let replayed = replayed.expect("an undamaged entry");
        times.push(replayed.at);
        if let ReplayedEntry::Stepped { divergence, .. } = replayed.what {
            assert_eq!(divergence, None, "entry {}", replayed.entry);
            steps += 1;
        }
    }
    assert_eq!((steps, times[0], times[9]), (9, 1_001, 1_091));
    let Some(AnyMachine::Replica(replayed)) = replay.machine("orders-0") else {
        panic!("a replica is replayed as one");
    };
    assert_eq!(*replayed, WithLog { machine: replica, log, voters: None });
}

#[test]
fn a_missing_rule_is_detected_at_the_step_that_needs_it() {
    let recorded = Recorded::new(vec![recorded_scene()]).expect("a recording");
    let without = |bug| Replay::with_rules(recorded.clone(), Mutated::with(bug));
    // The duplicate is the fourth event. Entry 1 is the start of the machine.
    let detected = first_divergence(without(Bug::SkipSequenceCheck));
    assert_eq!(detected, Some((5, DivergenceKind::Effects)));
    // This recording never reaches the rule.
    assert_eq!(first_divergence(without(Bug::FencedJoinsIsr)), None);
}

#[test]
fn a_recorded_step_that_the_proof_does_not_allow_is_detected() {
    let rules = Mutated::with(Bug::HwUnderMinIsr);
    let mut scene = Scene::with_rules(rules);
    scene.view(0, 1);
    scene.append(1, None);
    scene.view_with_isr(0, 1, 1);
    let recorded = Recorded::new(vec![scene.recorded()]).expect("a recording");
    let broken = DivergenceKind::Proof("a leader commits only with min.insync.replicas in the isr");
    assert_eq!(first_divergence(Replay::with_rules(recorded, rules)), Some((4, broken)));
}

#[test]
fn every_flipped_bit_of_a_trace_is_detected() {
    let whole = recorded_scene();
    let mut places = 0;
    for at in 0..whole.len() {
        let mut bytes = whole.clone();
        bytes[at] ^= 4;
        let is_whole = Recorded::new(vec![bytes]).is_ok_and(|recorded| {
            let replay = Replay::new(recorded);
            let torn = |replay: &Replay| replay.torn().is_some();
            let mut replay = replay;
            let all = replay.by_ref().all(|entry| entry.is_ok());
            all && !torn(&replay)
        });
        assert!(!is_whole, "byte {at}");
        places += 1;
    }
    assert!(places > 500, "a trace of {places} bytes");
}

#[test]
fn a_damaged_entry_is_reported_with_its_number() {
    let mut bytes = recorded_scene();
    let last = bytes.len() - 1;
    bytes[last] ^= 1;
    let damage = replay(&[bytes]).find_map(Result::err);
    assert!(
        matches!(damage, Some(RunError::Read(ReadError::Damaged { entry: 10, .. }))),
        "{damage:?}"
    );
}

#[test]
fn a_missing_event_is_detected_at_the_next_one_that_depends_on_it() {
    let mut scene = Scene::new();
    scene.view(0, 1);
    scene.append(1, None);
    let before = scene.recording.bytes().len();
    scene.fetch(1, 1);
    let after = scene.recording.bytes().len();
    scene.fetch(2, 1);
    let prefix = scene.file.len();
    let mut bytes = scene.recorded();
    bytes.drain(prefix + before..prefix + after);
    let recorded = Recorded::new(vec![bytes]).expect("a recording");
    let detected = replay_all(recorded);
    assert_eq!(detected, Some((4, DivergenceKind::Effects)), "the high watermark does not move");
}

fn replay_all(recorded: Recorded) -> Option<(u64, DivergenceKind)> {
    Replay::new(recorded).map(|it| it.expect("undamaged")).find_map(|it| match it.what {
        ReplayedEntry::Stepped { divergence: Some(found), .. } => Some((it.entry, found.kind)),
        _ => None,
    })
}

#[test]
fn a_torn_tail_is_ignored_and_reported() {
    let mut bytes = recorded_scene();
    bytes.truncate(bytes.len() - 3);
    let mut torn = replay(&[bytes]);
    assert_eq!(torn.by_ref().filter(|it| it.is_ok()).count(), 9);
    assert!(torn.torn().is_some());
    let mut whole = replay(&[recorded_scene()]);
    assert_eq!(whole.by_ref().count(), 10);
    assert_eq!(whole.torn(), None);
}

#[test]
fn a_recording_continues_in_another_file_and_a_missing_file_is_detected() {
    let mut scene = Scene::new();
    scene.view(0, 1);
    let mut first = scene.file.clone();
    first.extend_from_slice(scene.recording.bytes());
    scene.recording.clear();
    let entries = scene.recording.entries();
    let mut second = Vec::new();
    trace::begin_file(&mut second, &Header { at: 5_000, ..header(1, entries) }).expect("a header");
    scene.recording.file_began(5_000);
    scene.at = 5_000;
    scene.append(1, None);
    second.extend_from_slice(scene.recording.bytes());
    let all: Vec<_> = replay(&[first.clone(), second.clone()])
        .map(|it| it.expect("undamaged"))
        .map(|it| (it.entry, it.at))
        .collect();
    assert_eq!(all, [(1, 1_001), (2, 1_011), (3, 5_010)]);
    let missing = Recorded::new(vec![second]);
    assert!(matches!(missing, Err(RunError::Missing { wanted: 0, found: 1 })));
}

/// A controller that becomes active, registers a broker, commits the records, loses the leadership,
/// and loads its own image as a snapshot.
fn recorded_controller() -> (Vec<u8>, Controller) {
    let mut bytes = Vec::new();
    trace::begin_file(&mut bytes, &header(0, 0)).expect("a header");
    let mut recording = Recording::default();
    let (me, cluster) = (NodeId(1), kraft_model::ClusterId(7));
    let defaults = ControllerDefaults::default();
    let start = metadata::Start { me, cluster, defaults };
    let mut track = recording.begin(1, &(), start).expect("a start");
    let mut controller = Controller::new(me, cluster, defaults);
    let mut step = |controller: &mut Controller, event| {
        let mut fx = Vec::new();
        let step_recorder = StepRecorder { recording: &mut recording, track: &mut track, at: 2 };
        step_recorder.step(controller, &mut (), event, &mut fx);
        fx
    };
    let registration = BrokerRegistration {
        cluster,
        broker: NodeId(4),
        incarnation: kraft_model::Incarnation(9),
        endpoints: vec![Endpoint {
            listener: "PLAINTEXT".to_owned(),
            host: "localhost".to_owned(),
            port: 9092,
            protocol: SecurityProtocol::Plaintext,
        }],
        features: metadata::Feature::registered(metadata::FormatLevel::NEWEST),
        rack: Some("a".to_owned()),
        directories: vec![kraft_model::DirectoryId(3)],
        previous_epoch: BrokerEpoch::NONE,
        damaged: false,
    };
    let request = metadata::Request::RegisterBroker(registration);
    let lead_event = metadata::Event::Lead { epoch: kraft_model::Epoch(1), next: Offset(1) };
    let request_event = metadata::Event::Request { id: 1, request, entropy: 5 };
    for event in [lead_event, request_event] {
        for effect in step(&mut controller, event) {
            if let metadata::Effect::Append { base, records } = effect {
                let end = base.plus(records.len() as i64);
                step(&mut controller, metadata::Event::Committed { base, records, end });
            }
        }
    }
    step(&mut controller, metadata::Event::LostLeadership);
    let image = controller.committed().clone();
    assert!(image.broker(NodeId(4)).is_some(), "the broker is registered");
    step(&mut controller, metadata::Event::Loaded(image.into()));
    bytes.extend_from_slice(recording.bytes());
    (bytes, controller)
}

#[test]
fn replaying_a_controller_leads_to_the_same_image() {
    let (bytes, controller) = recorded_controller();
    let mut replay = replay(&[bytes]);
    let mut steps = 0;
    for replayed in &mut replay {
        if let ReplayedEntry::Stepped { divergence, .. } = replayed.expect("undamaged").what {
            assert_eq!(divergence, None);
            steps += 1;
        }
    }
    assert!(steps >= 6, "{steps} steps");
    let Some(AnyMachine::Controller(replayed)) = replay.machine("controller") else {
        panic!("a controller is replayed as one");
    };
    assert_eq!(replayed.machine, controller);
}
