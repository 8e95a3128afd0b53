//! Replaying the log of a group's partition.

use super::*;
use kraft_model::coordinator::Fold;
use kraft_model::group::GroupState;
use kraft_model::group::codec::{decode, encode};

/// Identifies the subject of a record. A later record with the same key replaces it.
fn key(record: &Record) -> Vec<u8> {
    encode(record).expect("a record of a group").key
}

fn replay(records: &[Record]) -> GroupState {
    let mut state = GroupState::default();
    for record in records {
        let Ok(()) = state.replay(state.end(), record);
    }
    state.skip_to(Offset::ZERO);
    state
}

/// A log with records of all kinds: members, offsets, and the deletion of both.
fn busy_log() -> Vec<Record> {
    let mut broker = Broker::new();
    let anybody = Request::CommitOffsets(commit(nobody(), 1));
    broker.ask(anybody.clone());
    let members = broker.stable(&["alice", "bob"]);
    broker.commit_offset(&members[0], 2).expect("a member commits");
    members.iter().for_each(|member| drop(broker.ask(leave(member))));
    broker.ask(Request::DeleteGroup { group: GROUP.to_owned() });
    broker.ask(anybody);
    broker.stable(&["carol"]);
    broker.log
}

/// Compaction may have removed any record with a later one of the same key, and any tombstone.
#[test]
fn compaction_does_not_change_the_state_of_a_group() {
    let log = busy_log();
    let whole = replay(&log);
    assert_eq!(whole.group(GROUP).map(|group| group.members.len()), Some(1));
    let is_shadowed = |at: usize| log[at + 1..].iter().any(|later| key(later) == key(&log[at]));
    let removable: Vec<usize> = (0..log.len()).filter(|&at| is_shadowed(at)).collect();
    assert!((4..16).contains(&removable.len()), "{removable:?}");
    for removed in 0..1_u32 << removable.len() {
        let is_removed = |at: usize| {
            removable.iter().position(|&it| it == at).is_some_and(|bit| removed >> bit & 1 == 1)
        };
        let left = log.iter().enumerate().filter(|(at, _)| !is_removed(*at));
        let left: Vec<Record> = left.map(|(_, record)| record.clone()).collect();
        assert_eq!(replay(&left), whole);
    }
}

#[test]
fn encoding_and_decoding_changes_neither_records_nor_state() {
    let log = busy_log();
    for record in &log {
        let encoded = encode(record).expect("a record of a group");
        assert_eq!(decode(&encoded.key, encoded.value.as_deref()).as_ref(), Ok(record));
    }
    let state = replay(&log);
    let bytes = postcard::to_allocvec(&state).expect("bytes");
    assert_eq!(postcard::from_bytes::<GroupState>(&bytes), Ok(state));
}
