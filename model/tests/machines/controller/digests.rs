//! Digests depend on the whole state: two states that differ have different digests.

use std::collections::BTreeSet;
use std::hash::Hasher;

use kraft_model::metadata::{self, Controller, Event, Record, Request};
use kraft_model::trace::{Digest, Traced};
use kraft_model::{ClusterId, Epoch, NodeId, Offset, TopicId};

#[track_caller]
fn all_differ(digests: &[u64]) {
    assert_eq!(BTreeSet::from_iter(digests).len(), digests.len(), "{digests:?}");
}

#[test]
fn controllers_that_differ_have_different_digests() {
    let of = |events: Vec<Event>, thorough: bool| {
        let mut machine = Controller::new(NodeId(1), ClusterId(7), Default::default());
        for event in events {
            machine.step(event, &mut metadata::Effects::new());
        }
        let mut digest = Digest::default();
        Traced::<()>::hash_state(&machine, thorough, &mut digest);
        digest.finish()
    };
    let committed = |name: &str| {
        let records = vec![Record::Topic { id: TopicId(1), name: name.to_owned() }];
        vec![Event::Committed { base: Offset(0), records, end: Offset(1) }]
    };
    let leads = |next: i64| vec![Event::Lead { epoch: Epoch(1), next: Offset(next) }];
    all_differ(&[
        of(vec![], false),
        of(committed("a"), false),
        of(leads(0), false),
        of([committed("a"), leads(1)].concat(), false),
    ]);
    // Two active controllers with different waiting requests differ.
    let asked = |id| {
        let request = Request::DeleteTopics { topics: Vec::new() };
        [leads(0), vec![Event::Request { id, request, entropy: 0 }]].concat()
    };
    all_differ(&[of(leads(0), false), of(asked(1), false), of(asked(2), false)]);
    // Only thorough digests cover the whole image, since it may be large.
    all_differ(&[of(committed("a"), true), of(committed("b"), true)]);
}
