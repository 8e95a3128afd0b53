//! More of the brokers' shells, for the small configurations that can afford it: open requests, timers and deletions.
//!
//! The other configurations read from a replica what it waits for. Here a shell knows only the effects: a fetch is sent
//! and a lag timer runs out only if the replica has asked for it.

mod actions;
pub(super) mod config;
pub(super) mod invariants;
mod progress;

use kraft_model::log::Log;
use kraft_model::replica::{Acks, Appended, Effect, FetchPosition, RequestId, Timer};
use kraft_model::{ErrorCode, NodeId, Offset};

use super::config::ReplicaModel;
use super::controller::BROKERS;
use super::state::{Broker, State};
use crate::observed::RECORDS;

/// The remaining part of each bound on the shells' events.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct ShellBudget {
    /// This many of the records can be sent with acks=0 or acks=1.
    pub weak_appends: u8,
    pub request_timeouts: u8,
    pub lag_timeouts: u8,
    pub alter_timeouts: u8,
    pub deletions: u8,
}

/// The shells of all brokers, and what they have told their clients.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Shells {
    pub(super) brokers: [Shell; BROKERS],
    pub(super) left: ShellBudget,
    /// DeleteRecords has confirmed that the records below this offset are gone.
    pub(super) deleted: Offset,
    /// Whether a producer has got a response that is not true, or that it did not wait for.
    pub(super) has_misinformed: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Shell {
    /// The produce requests that have no response yet.
    pub requests: Vec<Produce>,
    pub fetch: Option<(NodeId, FetchPosition)>,
    /// Whether the lag timer of each follower runs.
    pub lag_timers: [bool; BROKERS],
    pub has_retry_timer: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Produce {
    pub value: u8,
    pub acks: Acks,
}

impl Produce {
    /// Only ids below [`RECORDS`] count as acknowledged records that must survive.
    pub(super) fn id(self) -> RequestId {
        let first = if self.acks == Acks::All { 0 } else { RECORDS as RequestId };
        first + RequestId::from(self.value)
    }
}

impl State {
    pub(super) fn shell(&self, index: usize) -> Option<&Shell> {
        self.shells.as_ref().map(|shells| &shells.brokers[index])
    }

    /// Does nothing in a configuration without shells.
    pub(super) fn change_shells(&mut self, change: impl FnOnce(&mut Shells)) {
        if let Some(shells) = &mut self.shells {
            shells.change(change);
        }
    }
}

impl ReplicaModel {
    pub(super) fn has_lag_timers(&self) -> bool {
        self.shells.is_some_and(|bounds| bounds.lag_timeouts > 0)
    }

    /// The shell of a broker carries out the effects of a step.
    pub(super) fn run_effects(&self, state: &mut State, index: usize, effects: &[Effect]) {
        let (Some(shells), broker) = (&mut state.shells, &state.brokers[index]) else { return };
        shells.change(|shells| {
            let shell = &mut shells.brokers[index];
            for effect in effects {
                match *effect {
                    Effect::Fetch { leader, position } => shell.fetch = Some((leader, position)),
                    Effect::StopFetching => shell.fetch = None,
                    Effect::SetTimer(timer) => self.switch_timer(shell, timer, true),
                    Effect::CancelTimer(timer) => self.switch_timer(shell, timer, false),
                    Effect::ProduceResponse { request, result } => {
                        let place = shell.requests.iter().position(|open| open.id() == request);
                        let open = place.map(|place| shell.requests.remove(place));
                        shells.has_misinformed |=
                            !open.is_some_and(|open| self.is_true(broker, open, result));
                    }
                    _ => {}
                }
            }
            // A fetch is over when its records wait for their flush.
            shell.fetch = shell.fetch.filter(|_| broker.replica.fetching().is_some());
            if broker.replica.is_start_replicated() {
                shells.deleted = shells.deleted.max(broker.log.start());
            }
        });
    }

    fn switch_timer(&self, shell: &mut Shell, timer: Timer, runs: bool) {
        match timer {
            Timer::Lag(follower) => {
                shell.lag_timers[follower.0 as usize] = runs && self.has_lag_timers();
            }
            Timer::AlterRetry => shell.has_retry_timer = runs,
            Timer::FetchRetry | Timer::Report => {}
        }
    }

    /// Whether the broker's log is as a producer concludes from this response.
    fn is_true(&self, broker: &Broker, sent: Produce, result: Result<Appended, ErrorCode>) -> bool {
        let log = &broker.log;
        match result {
            Ok(Appended { base, .. }) => {
                let promises_flush = self.flush && sent.acks != Acks::None;
                log.at(base).is_some_and(|record| record.value == sent.value)
                    && (!promises_flush || base < log.flushed())
            }
            // This error says that the record is not written, except by an earlier attempt.
            Err(ErrorCode::NotEnoughReplicas) => {
                let is_written = log.records().iter().any(|record| record.value == sent.value);
                sent.acks == Acks::All && (!is_written || self.left.resends > 0)
            }
            Err(_) => true,
        }
    }
}
