//! Digests depend on the whole state: two states that differ have different digests.

use std::collections::BTreeSet;
use std::hash::Hasher;

use super::codec::{decode, encode};
use super::{Digest, Entry, Input, Outcome, RecordedLog};
use crate::coordinator::Fold;
use crate::inline::{InlineVec, Nodes};
use crate::metadata::{Event, FormatLevel, Image, Partition, Record};
use crate::raft::{self, Quorum, StoredState};
use crate::replica::small_log::{SmallBatch, SmallLog};
use crate::replica::{self, Acks, Origin, Producers, Replica, RequestId, View};
use crate::traced::ExtentLog;
use crate::{
    DirectoryId, Epoch, LeaderEpoch, NodeId, Offset, ReplicaKey, Shipped, TopicId, TopicPartition,
};

fn digest(hash: impl FnOnce(&mut Digest)) -> u64 {
    let mut digest = Digest::default();
    hash(&mut digest);
    digest.finish()
}

#[track_caller]
fn all_differ(digests: &[u64]) {
    let different: BTreeSet<_> = digests.iter().collect();
    assert_eq!(different.len(), digests.len(), "{digests:?}");
}

fn key(id: i32) -> ReplicaKey {
    ReplicaKey { id: NodeId(id), directory: DirectoryId(id as u128) }
}

#[test]
fn quorum_machines_that_differ_have_different_digests() {
    let of = |me: i32, stored: StoredState, link: Option<i32>| {
        let mut log = ExtentLog::default();
        let mut machine = Quorum::new(Shipped, key(me), &[1, 2, 3].map(key), stored, &log);
        if let Some(node) = link {
            machine.step(&mut log, raft::Event::Connected(NodeId(node)), &mut Vec::new());
        }
        digest(|digest| machine.hash_state(digest))
    };
    let fresh = StoredState::default();
    let later = StoredState { epoch: Epoch(2), ..fresh };
    let voted = StoredState { vote: Some(key(2)), ..later };
    let follows = StoredState { leader: Some(NodeId(3)), ..later };
    let states = [fresh, later, voted, follows].map(|stored| of(1, stored, None));
    let others = [of(2, fresh, None), of(1, fresh, Some(2)), of(1, fresh, Some(3))];
    all_differ(&[&states[..], &others].concat());
}

#[test]
fn replicas_that_differ_have_different_digests() {
    let of = |partition: i32, me: i32, high_watermark: i64, thorough: bool| {
        let id = TopicPartition { topic: TopicId(1), partition };
        let (me, high_watermark) = (NodeId(me), Offset(high_watermark));
        let machine: Replica<Shipped> =
            replica::Replica::new(Shipped, id, me, high_watermark, Producers::default());
        digest(|digest| machine.hash_state(thorough, digest))
    };
    all_differ(&[of(0, 1, 0, false), of(1, 1, 0, false), of(0, 2, 0, false), of(0, 1, 5, false)]);
    all_differ(&[of(0, 1, 0, true), of(1, 1, 0, true), of(0, 2, 0, true), of(0, 1, 5, true)]);
}

#[test]
fn leaders_with_different_waiting_requests_have_different_digests() {
    let replicas: Nodes = [1, 2].into_iter().map(NodeId).collect();
    let (leader, leader_epoch) = (Some(NodeId(1)), LeaderEpoch(1));
    let partition =
        Partition { replicas, isr: replicas, leader, leader_epoch, ..Partition::default() };
    let view = View { partition, min_isr: 1, brokers: InlineVec::new(), flush_before_ack: false };
    let of = |requests: &[RequestId], thorough: bool| {
        let (id, log) = (TopicPartition::default(), &mut SmallLog::default());
        let mut machine: Replica<Shipped> =
            Replica::new(Shipped, id, NodeId(1), Offset(0), Producers::default());
        machine.step(log, replica::Event::View(view.into()), &mut Vec::new());
        for &request in requests {
            let (batch, acks) = (SmallBatch::new(0, None), Acks::All);
            machine.step(
                log,
                replica::Event::Append { request, batch, acks, origin: Origin::Client },
                &mut Vec::new(),
            );
        }
        digest(|digest| machine.hash_state(thorough, digest))
    };
    all_differ(&[of(&[], false), of(&[1], false), of(&[1, 2], false)]);
    // Only thorough digests cover the requests themselves, since there may be many.
    all_differ(&[of(&[], true), of(&[1], true), of(&[2], true), of(&[1, 2], true)]);
}

/// An entry with a valid checksum may still be hostile. Decoding returns an error or another entry,
/// and neither panics nor reserves more memory than the input is long.
#[test]
fn an_entry_with_any_byte_changed_is_refused_or_is_another_entry() {
    let mut image = Image::default();
    let topic = Record::Topic { id: TopicId(1), name: "orders".to_owned() };
    for (offset, record) in (0..).zip([FormatLevel::NEWEST.record(), topic]) {
        Fold::replay(&mut image, Offset(offset), &record).expect("a valid record");
    }
    let batch = SmallLog::extents(&SmallBatch::new(1, Some((5, 0))));
    let inputs = [
        Input::Controller(Event::Loaded(image.into())),
        Input::Quorum(raft::Event::Propose(batch.clone())),
        Input::Replica(replica::Event::Append {
            request: 1,
            batch,
            acks: Acks::All,
            origin: Origin::Client,
        }),
    ];
    for input in inputs {
        let outcome =
            Outcome::Done { answers: Vec::new(), effects: 1, state: 2, is_thorough: true };
        let entry = Entry::Step { after: 1, machine: 0, moved: None, input, outcome };
        let mut whole = Vec::new();
        encode(&mut whole, &entry).expect("an entry");
        assert_eq!(decode::<Entry>(&whole).as_ref(), Ok(&entry));
        for at in 0..whole.len() {
            assert!(decode::<Entry>(&whole[..at]).is_err(), "{at} bytes of {entry:?}");
            for byte in 0..=u8::MAX {
                let mut changed = whole.clone();
                changed[at] = byte;
                if let Ok(other) = decode::<Entry>(&changed) {
                    assert_eq!(other == entry, byte == whole[at], "byte {at} is {byte}");
                }
            }
        }
    }
}
