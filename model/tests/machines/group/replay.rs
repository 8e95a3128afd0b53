//! The coordinator in a trace.

use super::*;
use crate::round_trip::assert_replays;
use kraft_model::group::{GroupService, Timer};

/// One consumer joins a group, commits an offset, and its coordinator resigns.
#[test]
fn a_replay_has_the_same_effects_and_states() {
    let service = GroupService::new(GroupConfig::default(), 1_000);
    let caller = Caller {
        group: "readers".to_owned(),
        member: String::new(),
        instance: None,
        generation: -1,
    };
    let offset = OffsetToCommit {
        topic: "orders".to_owned(),
        topic_id: TopicId(3),
        partition: 0,
        offset: Offset(42),
        leader_epoch: None,
        metadata: String::new(),
    };
    let commit =
        CommitOffsets { accepted: 1, caller, version: 9, retention: None, offsets: vec![offset] };
    let join = Join {
        connection: 1,
        accepted: 1,
        group: "writers".to_owned(),
        member: String::new(),
        instance: None,
        client_id: "alice".to_owned(),
        client_host: "/127.0.0.1".to_owned(),
        session_timeout: 10_000,
        rebalance_timeout: 10_000,
        protocol_type: "consumer".to_owned(),
        protocols: vec![Protocol { name: "range".to_owned(), metadata: vec![1] }],
        knows_member_id_required: false,
        knows_skip_assignment: false,
    };
    let ask = |id, request| Event::Request { id, request, entropy: id };
    let quiet = TimerKey::Quiet { group: "writers".to_owned() };
    let events = [
        Event::Lead { epoch: Epoch(1), next: Offset(0) },
        ask(1, Request::CommitOffsets(commit)),
        ask(2, Request::Join(join)),
        Event::Notice(Notice::Clock(2_000)),
        Event::Timeout(Timer { key: quiet, after: 100 }),
        Event::LostLeadership,
    ];
    assert_replays(service.start(7), GroupCoordinator::of(service, Shipped), events);
}
