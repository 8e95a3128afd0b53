//! The state of the model.

use kraft_model::Offset;
use kraft_model::replica::Event;

use super::config::MirrorModel;
use super::partition::{Produced, Replicas};

/// The ids of requests.
pub(super) const OF_SENDER: u64 = 0;
pub(super) const OF_PRODUCER: u64 = 1;
pub(super) const UNHEARD: u64 = 2;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct State {
    pub replicas: Replicas,
    /// The end that the sender has last learned.
    pub position: Offset,
    pub is_sending: bool,
    pub is_producing: bool,
    /// The offset of the new producer's record, by its acknowledgement.
    pub acknowledged: Option<Offset>,
    /// The group's offset. The sender commits it when it is done, and promotes the topic.
    pub group: Option<Offset>,
    pub elections: u8,
    pub late_requests: u8,
}

impl MirrorModel {
    pub(super) fn initial(&self) -> State {
        let mut state = State {
            replicas: Replicas::new(self.rules),
            position: Offset::ZERO,
            is_sending: false,
            is_producing: false,
            acknowledged: None,
            group: None,
            elections: self.elections,
            late_requests: self.late_requests,
        };
        state.set_mirror(true);
        state
    }
}

impl State {
    /// A follower has replayed this before it replays a later election, so both learn it at once.
    pub(super) fn set_mirror(&mut self, is_mirror: bool) {
        self.replicas.leader.step(Event::Mirrors(is_mirror));
        self.replicas.follower.step(Event::Mirrors(is_mirror));
    }

    pub(super) fn receive(&mut self, responses: Produced) {
        for (request, result) in responses {
            let offset = result.ok().map(|appended| appended.base);
            match request {
                OF_SENDER => {
                    (self.is_sending, self.position) = (false, offset.unwrap_or(self.position))
                }
                OF_PRODUCER => (self.is_producing, self.acknowledged) = (false, offset),
                _ => {}
            }
        }
    }
}
