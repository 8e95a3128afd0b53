//! The test that each machine has for its trace.

use kraft_model::trace::{
    Header, OptionalLog, Recordable, Recorded, Recording, Replay, ReplayedEntry, Start,
    StepRecorder, begin_file,
};
use kraft_model::{ClusterId, Incarnation, NodeId};

/// Records how a machine without a log handles these events, and checks that the replay has the same effects and
/// states. Returns the machine after the events.
#[track_caller]
pub fn assert_replays<M: Recordable<()>>(
    start: impl Into<Start>,
    machine: M,
    events: impl IntoIterator<Item = M::Event>,
) -> M {
    assert_replays_with_log(start, machine, (), events)
}

#[track_caller]
pub fn assert_replays_with_log<M: Recordable<L>, L: OptionalLog>(
    start: impl Into<Start>,
    mut machine: M,
    mut log: L,
    events: impl IntoIterator<Item = M::Event>,
) -> M {
    let (mut recording, mut steps) = (Recording::default(), 0);
    let mut track = recording.begin(1, &log, start).expect("the start can be encoded");
    for event in events {
        let recorder = StepRecorder { recording: &mut recording, track: &mut track, at: 2 };
        recorder.step(&mut machine, &mut log, event, &mut Vec::new());
        steps += 1;
    }
    let mut file = Vec::new();
    begin_file(&mut file, &header()).expect("the header can be encoded");
    file.extend_from_slice(recording.bytes());
    let replay = Replay::new(Recorded::new(vec![file]).expect("a recording"));
    let divergences = replay.filter_map(|entry| match entry.expect("an undamaged entry").what {
        ReplayedEntry::Stepped { divergence, .. } => Some(divergence.map(|it| it.kind)),
        _ => None,
    });
    assert_eq!(divergences.collect::<Vec<_>>(), vec![None; steps], "the divergence of each step");
    machine
}

fn header() -> Header {
    Header {
        node: NodeId(1),
        incarnation: Incarnation(1),
        cluster: ClusterId(1),
        version: String::new(),
        thread: "test".to_owned(),
        file: 0,
        entries_before: 0,
        at: 0,
        wall_clock_ms: 0,
    }
}
