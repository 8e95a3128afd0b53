//! The coordinator in a trace.

use super::*;
use crate::round_trip::assert_replays;
use kraft_model::transaction::TransactionService;

/// A producer gets its id, and another broker takes over.
#[test]
fn a_replay_has_the_same_effects_and_states() {
    let service = TransactionService::new(TransactionConfig::default(), 1_000);
    let init = Init {
        id: "payments".to_owned(),
        timeout_ms: 60_000,
        expected: None,
        fresh: Some(ProducerId(5)),
    };
    let events = [
        Event::Lead { epoch: Epoch(1), next: Offset(0) },
        Event::Request { id: 1, request: Request::Init(init), entropy: 0 },
        Event::Notice(Notice::Clock(2_000)),
        Event::LostLeadership,
    ];
    assert_replays(service.start(7), TransactionCoordinator::of(service, Shipped), events);
}
