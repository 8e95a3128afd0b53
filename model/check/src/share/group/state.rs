//! The state and the actions.

use std::collections::{BTreeMap, BTreeSet};

use kraft_model::collect::CollectByInsert;
use kraft_model::group::share::{ShareHeartbeat, ShareRequest, ShareResponse};
use kraft_model::group::{Beat, GroupConfig, Partitions, Request, Response};
use kraft_model::{ErrorCode, LeaderEpoch, Offset, TopicId, TopicPartition};

use crate::Mutated;
use crate::hosted::{GROUP, Hosted, ask, session};

pub(super) const NAMES: [&str; 3] = ["A", "B", "C"];
pub(super) const TOPICS: [&str; 2] = ["a", "b"];

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MembersModel {
    pub rules: Mutated,
    pub changes: u8,
}

pub const MEMBERS: MembersModel = MembersModel { rules: Mutated::SHIPPED, changes: 4 };

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct State {
    pub(super) coordinator: Hosted,
    pub(super) members: BTreeMap<&'static str, Client>,
    /// Of each topic; 0 if it does not exist.
    pub(super) partitions: [i32; 2],
    /// The topics in whose first partition the group must have a start offset.
    pub(super) begun: BTreeSet<usize>,
    pub(super) exists: bool,
    pub(super) has_wrong_answer: bool,
    pub(super) changes: u8,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Client {
    /// It subscribes to so many of the topics.
    pub topics: usize,
    pub epoch: i32,
    pub assigned: Partitions,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Action {
    Subscribe { member: &'static str, topics: usize },
    Beat(&'static str),
    Leave(&'static str),
    Expire(&'static str),
    SetTopic { topic: usize, partitions: i32 },
    Load(usize),
    Reset,
    Forget,
    Delete,
}

pub(super) fn partition(topic: usize, partition: i32) -> TopicPartition {
    TopicPartition { topic: TopicId(topic as u128 + 1), partition }
}

pub(super) fn heartbeat(
    coordinator: &mut Hosted,
    member: &str,
    epoch: i32,
    topics: Option<usize>,
) -> Result<Beat, ErrorCode> {
    let topics =
        topics.map(|count| TOPICS[..count].iter().map(|&it| it.to_owned()).collect_by_insert());
    let heartbeat =
        ShareHeartbeat { member: member.to_owned(), epoch, topics, ..Default::default() };
    match ask(coordinator, ShareRequest::Heartbeat(heartbeat))? {
        ShareResponse::Beat(beat) => Ok(beat),
        _ => Err(ErrorCode::UnknownServerError),
    }
}

impl State {
    pub(super) fn initial(model: &MembersModel) -> State {
        let mut config = GroupConfig::default();
        config.share.max_size = NAMES.len();
        let mut coordinator = Hosted::new(config, model.rules);
        coordinator.set_topic(TOPICS[0], partition(0, 0).topic, 2);
        let (members, begun, exists, has_wrong_answer) = Default::default();
        State {
            coordinator,
            members,
            partitions: [2, 0],
            begun,
            exists,
            has_wrong_answer,
            changes: model.changes,
        }
    }

    pub(super) fn list_actions(&self, actions: &mut Vec<Action>) {
        actions.extend(self.members.keys().copied().map(Action::Beat));
        if self.changes == 0 {
            return;
        }
        for member in NAMES {
            actions.extend([1, 2].map(|topics| Action::Subscribe { member, topics }));
        }
        actions.extend(self.members.keys().flat_map(|&it| [Action::Leave(it), Action::Expire(it)]));
        actions.extend(
            [(0, 3), (1, 1), (1, 0)]
                .map(|(topic, partitions)| Action::SetTopic { topic, partitions }),
        );
        actions.extend([
            Action::Load(0),
            Action::Load(1),
            Action::Reset,
            Action::Forget,
            Action::Delete,
        ]);
    }

    pub(super) fn apply(&mut self, action: Action) {
        let (coordinator, is_empty) = (&mut self.coordinator, self.members.is_empty());
        let (has_succeeded, must_succeed) = match action {
            Action::Subscribe { member, topics } => return self.beat(member, Some(topics)),
            Action::Beat(member) => return self.beat(member, None),
            Action::Leave(member) => (heartbeat(coordinator, member, -1, None).is_ok(), true),
            Action::Expire(member) => {
                coordinator.expire(session(member));
                (true, true)
            }
            Action::SetTopic { topic, partitions } => {
                self.partitions[topic] = partitions;
                self.begun.retain(|&it| self.partitions[it] > 0);
                return coordinator.set_topic(TOPICS[topic], partition(topic, 0).topic, partitions);
            }
            Action::Load(topic) => {
                let load = ShareRequest::Load {
                    partition: partition(topic, 0),
                    epoch: LeaderEpoch(0),
                    start: Offset(5),
                };
                (ask(coordinator, load).is_ok(), self.exists && self.partitions[topic] > 0)
            }
            Action::Reset => (
                ask(coordinator, ShareRequest::Reset(vec![(partition(0, 0), Offset(1))])).is_ok(),
                is_empty,
            ),
            Action::Forget => (
                ask(coordinator, ShareRequest::Forget([partition(0, 0).topic].into())).is_ok(),
                self.exists && is_empty,
            ),
            Action::Delete => {
                let response = coordinator.ask(Request::DeleteGroup { group: GROUP.to_owned() });
                (response == Response::DeleteGroup(Ok(())), self.exists && is_empty)
            }
        };
        self.has_wrong_answer |= has_succeeded != must_succeed;
        match action {
            _ if !must_succeed => {}
            Action::Leave(member) | Action::Expire(member) => _ = self.members.remove(member),
            Action::Load(topic) => _ = self.begun.insert(topic),
            Action::Reset => (self.exists, _) = (true, self.begun.insert(0)),
            Action::Forget => _ = self.begun.remove(&0),
            _ => (self.exists, self.begun) = (false, BTreeSet::new()),
        }
    }

    fn beat(&mut self, member: &'static str, topics: Option<usize>) {
        let client = self.members.entry(member).or_default();
        (client.topics, self.exists) = (topics.unwrap_or(client.topics), true);
        match heartbeat(&mut self.coordinator, member, client.epoch, topics) {
            Ok(beat) => {
                client.epoch = beat.epoch;
                beat.assignment.into_iter().for_each(|assigned| client.assigned = assigned);
            }
            Err(_) => self.has_wrong_answer = true,
        }
    }
}
