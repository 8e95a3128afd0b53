//! The facts about the whole trace that every line of the module needs: the nodes that were voters
//! at some time, the Voters records of the log, and the directories of each node.

use std::collections::{BTreeMap, BTreeSet};

use kraft_model::raft::{self, Event, Quorum, VoterChange, VotersRecord};
use kraft_model::trace::{
    AnyMachine, BatchSummary, Input, LogState, Merged, Recorded, Replayed, ReplayedEntry, WithLog,
};
use kraft_model::{DirectoryId, NodeId, Offset, ReplicaKey, Shipped};

use super::set;

/// One entry of one node, with the machine after it.
pub struct Step {
    pub node: NodeId,
    pub entry: u64,
    pub what: ReplayedEntry,
    pub machine: Quorum<Shipped>,
    pub log: LogState,
}

/// The nodes of the trace and their steps.
#[derive(Default)]
pub struct History {
    pub nodes: BTreeSet<NodeId>,
    /// The nodes that were voters at some time.
    pub voted: BTreeSet<NodeId>,
    /// The quorum is dynamic: the voters are in the log (Q12).
    pub is_dynamic: bool,
    pub steps: Vec<Step>,
    /// The Voters records by offset and epoch. If two logs have the same ones at an offset, they
    /// are equal up to there.
    records: BTreeMap<(Offset, i32), Vec<ReplicaKey>>,
    /// The directories of each node, in the order in which they first appear.
    directories: BTreeMap<NodeId, Vec<DirectoryId>>,
}

impl History {
    pub fn of(recordings: Vec<Recorded>) -> Result<History, String> {
        let mut history = History::default();
        let mut ends = BTreeMap::new();
        for replayed in Merged::new(recordings) {
            let Replayed { node, entry, what, after, .. } =
                replayed.map_err(|error| error.to_string())?;
            let AnyMachine::Quorum(WithLog { machine, log, .. }) = after else { continue };
            let step = Step { node, entry, what, machine, log };
            let end = ends.insert(node, step.log.end).unwrap_or_default();
            history.note_voters(&step);
            history.note_record(&step, end);
            history.steps.push(step);
        }
        Ok(history)
    }

    fn note_voters(&mut self, step: &Step) {
        let machine = &step.machine;
        self.nodes.insert(step.node);
        self.nodes.extend(machine.voters().iter().map(|voter| voter.id));
        if machine.is_voter() {
            self.voted.insert(step.node);
        }
        self.is_dynamic |= machine.voters_at().is_some();
        self.note_directory(machine.me());
        machine.voters().iter().for_each(|&voter| self.note_directory(voter));
        if let ReplayedEntry::Stepped {
            input: Input::Quorum(Event::ChangeVoters { change, .. }),
            ..
        } = &step.what
        {
            let (VoterChange::Add(key) | VoterChange::Remove(key) | VoterChange::Update(key)) =
                *change;
            self.note_directory(key);
        }
    }

    fn note_directory(&mut self, key: ReplicaKey) {
        let known = self.directories.entry(key.id).or_default();
        if !key.directory.is_zero() && !known.contains(&key.directory) {
            known.push(key.directory);
        }
    }

    /// Finds a Voters record by the voter set that is in force after the step. `end` is the end of
    /// the log before the step. If a follower appends several such records at once, only the last
    /// one is found, but the leader has appended them one by one. The voter set of a snapshot is at
    /// the end of the snapshot, and is no record of the log.
    fn note_record(&mut self, step: &Step, end: Offset) {
        let ReplayedEntry::Stepped { input: Input::Quorum(event), .. } = &step.what else { return };
        let Some(at) = step.machine.voters_at() else { return };
        if at < end || at >= step.log.end || matches!(event, Event::SnapshotInstalled(_)) {
            return;
        }
        if let Some(epoch) = step.log.epochs.epoch_at(at) {
            self.records.insert((at, epoch), step.machine.voters().to_vec());
        }
    }

    /// The voters with which a new disk was formatted, or those of the configuration.
    pub fn first_voters(&self, start: &raft::Start, log: &LogState) -> Result<String, String> {
        let raft::Start { voters, record, me, .. } = start;
        match record {
            Some(VotersRecord { offset, voters }) if *offset == VotersRecord::BOOTSTRAP => {
                Ok(self.keys(voters))
            }
            None => Ok(self.keys(voters)),
            // The disk is not new.
            _ if log.end > Offset::ZERO => Ok(self.keys(&[])),
            _ => Err(format!("node {} has voters and no log", me.id)),
        }
    }

    /// A node and the number of its directory among those that it has had. The number is 0 without
    /// a directory, and in a static quorum.
    pub fn key(&self, key: ReplicaKey) -> String {
        let ReplicaKey { id, directory } = key;
        let known = self.directories.get(&id).filter(|_| self.is_dynamic);
        let place = known.and_then(|all| all.iter().position(|one| *one == directory));
        format!("<<{id}, {}>>", place.map_or(0, |place| place + 1))
    }

    pub fn keys(&self, keys: &[ReplicaKey]) -> String {
        set(keys.iter().map(|&key| self.key(key)))
    }

    /// The epochs of the records, and the voter sets among them.
    pub fn records(&self, records: &BatchSummary) -> String {
        let each = records.batches.iter().flat_map(|batch| {
            let offsets = batch.base.0..batch.end.0;
            offsets.map(move |offset| (Offset(offset), batch.epoch.0))
        });
        let (mut epochs, mut sets) = (Vec::new(), Vec::new());
        for (place, (offset, epoch)) in (1..).zip(each) {
            epochs.push(epoch.to_string());
            if let Some(voters) = self.records.get(&(offset, epoch)) {
                sets.push(format!("<<{place}, {}>>", self.keys(voters)));
            }
        }
        format!("<<<<{}>>, {}>>", epochs.join(", "), set(sets))
    }
}
