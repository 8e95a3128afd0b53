//! The events that are tried on a copy of each state.

use kraft_model::limits::PARKED_MILLISECONDS;
use kraft_model::time::TOLERANCE_MS;
use kraft_model::transaction::Outcome::{Abort, Commit};
use kraft_model::transaction::TransactionVersion::{One, Two};
use kraft_model::transaction::{Add, Init, Notice, Producer, Request};
use kraft_model::{ErrorCode, ProducerEpoch, ProducerId};

use super::super::parts::specification::{EXPIRATION, FENCING_EPOCH, MAX_TIMEOUT, Owned, Stage};
use super::actions::Event;
use super::config::{IdsModel, SHORT};
use super::requests::{add, end, init};
use super::state::State;

/// Later than every deadline.
const FAR_AHEAD: i64 = 1 << 40;

const STRANGER: Producer = Producer { id: ProducerId(99), epoch: ProducerEpoch(0) };

impl IdsModel {
    /// Requests are for the first id only. The second one goes through the same states.
    pub(super) fn probes(&self, state: &State) -> Vec<Event> {
        let mut requests = vec![init(0, SHORT, None)];
        requests.extend(callers(state).into_iter().flat_map(requests_of));
        let mut all = vec![Event::Failover, Event::Timer { id: 0 }];
        if let Some(producer) = state.clients[0].owner {
            all.extend([One, Two].map(|version| Event::Produce { id: 0, producer, version }));
            // The answers to these do not depend on a long history.
            if self.left.requests - state.left.requests <= 2
                && state.left.clocks == self.left.clocks
            {
                requests.extend(malformed(producer));
                all.push(Event::Flood { id: 0, request: Request::Add(add(0, producer, 0..1)) });
            }
            if state.left == self.left {
                all.push(Event::AddTooMuch { id: 0, producer });
            }
        }
        all.extend(requests.into_iter().map(|request| Event::Request { id: 0, request }));
        all.extend(self.answers(state));
        let mut clocks = vec![
            Notice::Clock(FAR_AHEAD),
            Notice::UnconfirmedClock { now: FAR_AHEAD, steady: state.steady },
        ];
        if let Some(owned) = state.coordinator.owned(0) {
            clocks.extend(around_deadlines(owned, state.coordinator.now));
        }
        all.extend(clocks.into_iter().map(Event::Clock));
        all
    }

    /// Every answer to the present marker, and answers that come again or late.
    fn answers(&self, state: &State) -> Vec<Event> {
        let ending = state.coordinator.owned(0).and_then(Owned::ending);
        let mut all = Vec::new();
        for partition in 0..self.partitions {
            let answer = |is_late, result| Event::Answer { id: 0, is_late, partition, result };
            let name = super::super::bounds::name(partition);
            all.push(answer(true, Ok(())));
            if ending.is_some_and(|ending| ending.sent.contains(&name)) {
                let errors = [
                    ErrorCode::UnsupportedVersion,
                    ErrorCode::UnsupportedForMessageFormat,
                    ErrorCode::InvalidProducerEpoch,
                    ErrorCode::TransactionCoordinatorFenced,
                    ErrorCode::NotEnoughReplicas,
                    ErrorCode::RequestTimedOut,
                    ErrorCode::UnknownTopicOrPartition,
                ];
                all.extend(errors.map(|error| answer(false, Err(error))));
            } else if ending.is_none_or(|ending| !ending.refused.contains(&name)) {
                all.extend([Ok(()), Err(ErrorCode::RequestTimedOut)].map(|it| answer(false, it)));
            }
        }
        all
    }
}

/// The present producer, those that it was or has replaced, the next one, and that of another id.
fn callers(state: &State) -> Vec<Producer> {
    let mut all = vec![state.clients[1].owner.unwrap_or(STRANGER)];
    all.extend([state.clients[0].owner, state.clients[0].replaced].into_iter().flatten());
    if let Some(&Owned { producer, before, .. }) = state.coordinator.owned(0) {
        let epochs = (-2..=1).filter_map(|by| producer.epoch.0.checked_add(by)).map(ProducerEpoch);
        let epochs = epochs.filter(|epoch| (ProducerEpoch(0)..FENCING_EPOCH).contains(epoch));
        all.extend(epochs.map(|epoch| Producer { epoch, ..producer }).chain(before));
    }
    all.sort();
    all.dedup();
    all
}

fn requests_of(producer: Producer) -> [Request; 7] {
    [
        init(0, SHORT, Some(producer)),
        Request::Add(add(0, producer, 0..2)),
        Request::Verify(add(0, producer, 0..2)),
        end(0, producer, Commit, One),
        end(0, producer, Abort, One),
        end(0, producer, Commit, Two),
        end(0, producer, Abort, Two),
    ]
}

/// Requests with a field at its limit, or beyond.
fn malformed(producer: Producer) -> Vec<Request> {
    let mut all = Vec::from([0, 1, MAX_TIMEOUT, MAX_TIMEOUT + 1].map(|it| init(0, it, None)));
    all.extend([
        Request::Init(Init { id: String::new(), timeout_ms: SHORT, expected: None, fresh: None }),
        Request::Add(Add { id: String::new(), ..add(0, producer, 0..1) }),
        Request::Add(add(0, producer, 0..0)),
    ]);
    all
}

/// The last moment before each deadline of the id, and the first one after it.
fn around_deadlines(owned: &Owned, now: i64) -> Vec<Notice> {
    let (timeout, future) = (i64::from(owned.timeout), owned.used - TOLERANCE_MS);
    let (deadlines, steady) = match &owned.stage {
        Stage::Open { since, seen, .. } => {
            (vec![since + timeout, future], seen.map(|at| at + timeout))
        }
        Stage::Ending(ending) => {
            (ending.waiting.iter().map(|(.., at)| at + PARKED_MILLISECONDS + 1).collect(), None)
        }
        Stage::Unused | Stage::Ended { .. } => (vec![owned.used + EXPIRATION, future], None),
    };
    let confirmed = deadlines.into_iter().flat_map(|at| [at - 1, at]).map(Notice::Clock);
    let steady = steady.into_iter().flat_map(|at| [at - 1, at]);
    confirmed.chain(steady.map(|steady| Notice::UnconfirmedClock { now, steady })).collect()
}
