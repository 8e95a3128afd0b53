//! This module knows which member owns each partition, and finds other members that move its offset
//! back. A coordinator accepts such a commit, because it checks only the member's generation.

use std::collections::BTreeMap;

use kraft_model::group::{Caller, OffsetToCommit, Request, Response, read_assignment};
use kraft_model::{Offset, TopicId};

use crate::findings::{Culprit, Evidence, Findings, Tally};
use crate::kinds::Kind;
use crate::report::Subject;
use crate::room::Room;

#[derive(Default)]
pub(crate) struct Owners {
    owners: BTreeMap<GroupPartition, Owner>,
    foreign_commits: BTreeMap<Committer, Tally>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct GroupPartition {
    group: String,
    topic: Topic,
    index: i32,
}

/// The assignments of the classic protocol name topics, and those of the newer one have their ids.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Topic {
    Named(String),
    Identified(TopicId),
}

#[derive(Default)]
struct Owner {
    member: String,
    /// In a classic group, the member owns the partition only in this generation.
    generation: Option<i32>,
    /// The last offset that this member has committed.
    committed: Option<Offset>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Committer {
    client: String,
    group: String,
}

impl Owners {
    /// Notes a request that has succeeded.
    pub(crate) fn request(
        &mut self,
        client: &str,
        request: &Request,
        response: &Response,
        room: &mut Room,
    ) {
        match (request, response) {
            (Request::Sync(sync), Response::Sync(Ok(synced)))
                if synced.protocol_type == "consumer" =>
            {
                let Ok(Some(assignment)) = read_assignment(&synced.assignment) else { return };
                let Caller { group, member, generation, .. } = &sync.caller;
                for (name, indexes) in assignment {
                    for index in indexes {
                        let topic = Topic::Named(name.clone());
                        let partition = GroupPartition { group: group.clone(), topic, index };
                        self.assigned(&partition, member, Some(*generation), room);
                    }
                }
            }
            (Request::ConsumerHeartbeat(asked), Response::ConsumerHeartbeat(Ok(beat))) => {
                for assigned in beat.assignment.iter().flatten() {
                    let partition = GroupPartition {
                        group: asked.group.clone(),
                        topic: Topic::Identified(assigned.topic),
                        index: assigned.partition,
                    };
                    self.assigned(&partition, &beat.member, None, room);
                }
            }
            (Request::CommitOffsets(commit), Response::CommitOffsets(Ok(results))) => {
                for (offset, result) in commit.offsets.iter().zip(results) {
                    if result.is_ok() && !commit.caller.member.is_empty() {
                        self.committed(client, &commit.caller, offset, room);
                    }
                }
            }
            _ => {}
        }
    }

    fn assigned(
        &mut self,
        partition: &GroupPartition,
        member: &str,
        generation: Option<i32>,
        room: &mut Room,
    ) {
        let Some(owner) = room.entry(&mut self.owners, partition) else { return };
        if owner.member != member {
            member.clone_into(&mut owner.member);
            owner.committed = None;
        }
        owner.generation = generation;
    }

    /// Notes the commit of a member.
    fn committed(
        &mut self,
        client: &str,
        caller: &Caller,
        commit: &OffsetToCommit,
        room: &mut Room,
    ) {
        let Some(owner) = self.current_owner(caller, commit) else { return };
        if owner.member == caller.member {
            owner.committed = Some(commit.offset);
            return;
        }
        // A foreign commit is harmless unless it undoes one of the owner.
        let Some(before) = owner.committed else { return };
        if commit.offset >= before {
            return;
        }
        let committer = Committer { client: client.to_owned(), group: caller.group.clone() };
        if let Some(tally) = room.entry(&mut self.foreign_commits, &committer) {
            let (topic, index) = (commit.topic.clone(), commit.partition);
            let text = format!("{topic}/{index}: from {} to {}", before.0, commit.offset.0);
            tally.add(1, Evidence { subject: Subject::Partition { topic, index }, text });
        }
    }

    /// Returns the owner of a commit's partition, if one is known in the caller's generation.
    fn current_owner(&mut self, caller: &Caller, commit: &OffsetToCommit) -> Option<&mut Owner> {
        for topic in [Topic::Named(commit.topic.clone()), Topic::Identified(commit.topic_id)] {
            let partition =
                GroupPartition { group: caller.group.clone(), topic, index: commit.partition };
            let Some(owner) = self.owners.get(&partition) else { continue };
            if owner.generation.is_none_or(|generation| generation == caller.generation) {
                return self.owners.get_mut(&partition);
            }
        }
        None
    }

    pub(crate) fn judge(&self, findings: &mut Findings) {
        for (Committer { client, group }, tally) in &self.foreign_commits {
            findings.add_tally(Kind::ForeignCommit, Culprit { client, group }, tally);
        }
    }
}
