//! A group coordinator whose records are committed at once. The models `group` and `consumers` have the time in between.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use kraft_model::coordinator::Fold;
use kraft_model::group::codec::{self, Encoded};
use kraft_model::group::share::{ShareRequest, ShareResponse};
use kraft_model::group::{
    Effect, Event, GroupConfig, GroupCoordinator, GroupState, KnownTopic, Notice, Request,
    Response, Timer, TimerKey,
};
use kraft_model::{Epoch, ErrorCode, Offset, TopicId};

use crate::{Mutated, charges};

pub const GROUP: &str = "g";

pub const SOUND: &str = "the coordinator charges fairly, and its compacted log has its state";
pub const SOUND_RULE: &str = "G15: each record sets one value";

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Hosted {
    machine: GroupCoordinator<Mutated>,
    /// The last value of each key. It follows from the machine's state.
    compacted: Arc<BTreeMap<Vec<u8>, Vec<u8>>>,
    pub timers: BTreeSet<TimerKey>,
    pub is_sound: bool,
}

impl Hash for Hosted {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (&self.machine, &self.timers, self.is_sound).hash(hasher);
    }
}

pub fn session(member: &str) -> TimerKey {
    TimerKey::Session { group: GROUP.to_owned(), member: member.to_owned() }
}

/// A request about the share group.
pub fn ask(coordinator: &mut Hosted, request: ShareRequest) -> Result<ShareResponse, ErrorCode> {
    match coordinator.ask(Request::Share { group: GROUP.to_owned(), request }) {
        Response::Share(response) => response,
        _ => Err(ErrorCode::UnknownServerError),
    }
}

impl Hosted {
    pub fn new(config: GroupConfig, rules: Mutated) -> Hosted {
        let machine = GroupCoordinator::with_rules(config, 0, rules);
        let mut hosted =
            Hosted { machine, compacted: Arc::default(), timers: BTreeSet::new(), is_sound: true };
        hosted.fail_over();
        hosted
    }

    pub fn state(&self) -> &GroupState {
        self.machine.committed()
    }

    pub fn ask(&mut self, request: Request) -> Response {
        self.step(Event::Request { id: 0, request, entropy: 0 }).unwrap_or(Response::NotCoordinator)
    }

    pub fn notice(&mut self, notice: Notice) {
        self.step(Event::Notice(notice));
    }

    pub fn set_topic(&mut self, name: &str, id: TopicId, partitions: i32) {
        let name = name.to_owned();
        self.notice(match partitions {
            0 => Notice::TopicsDeleted([(name, id)].into()),
            _ => Notice::TopicsChanged(vec![KnownTopic { name, id, partitions }]),
        });
    }

    pub fn expire(&mut self, key: TimerKey) {
        self.timers.remove(&key);
        self.step(Event::Timeout(Timer { key, after: 0 }));
    }

    /// The next coordinator reads the compacted log.
    pub fn fail_over(&mut self) {
        let (mut state, next) = (GroupState::default(), self.state().end());
        for record in self.compacted.iter().flat_map(|(key, value)| codec::decode(key, Some(value)))
        {
            let Ok(()) = state.replay(Offset::ZERO, &record);
        }
        state.skip_to(next);
        self.is_sound &= state == *self.state();
        self.step(Event::LostLeadership);
        self.is_sound &= self.timers.is_empty();
        self.step(Event::Lead { epoch: Epoch(1), next });
    }

    /// For models in which no offset of the log has a meaning: equal groups are then equal states.
    pub fn forget_offsets(&mut self) {
        self.machine.states_mut().for_each(|state| state.skip_to(Offset::ZERO));
    }

    fn step(&mut self, event: Event) -> Option<Response> {
        let (mut effects, mut reply) = (Vec::new(), None);
        self.is_sound &= charges::step(&mut self.machine, event, &mut effects).is_ok();
        for effect in effects {
            match effect {
                Effect::Append { base, records } => {
                    let compacted = Arc::make_mut(&mut self.compacted);
                    for Encoded { key, value } in records.iter().filter_map(codec::encode) {
                        compacted.remove(&key);
                        compacted.extend(value.map(|value| (key, value)));
                    }
                    let end = base.plus(records.len() as i64);
                    reply = self.step(Event::Committed { base, records, end }).or(reply);
                }
                Effect::Reply { response, .. } => reply = Some(response),
                Effect::SetTimer(timer) => drop(self.timers.insert(timer.key)),
                Effect::CancelTimer(timer) => drop(self.timers.remove(&timer.key)),
                Effect::Service(_) => {}
                Effect::Violation(_) => self.is_sound = false,
            }
        }
        reply
    }
}
