//! More of the brokers' shells, for the small configurations that can afford it: open requests, timers and deletions.
//!
//! The other configurations read from a replica what it waits for. Here a shell knows only the effects: a fetch is sent
//! and a lag timer runs out only if the replica has asked for it.

mod actions;
pub(super) mod config;
pub(super) mod invariants;
mod progress;
mod state;

pub use state::ShellBudget;
pub(crate) use state::{Produce, Shell, Shells};

use kraft_model::ErrorCode;
use kraft_model::log::Log;
use kraft_model::replica::{Acks, Appended, Effect, Timer};

use super::config::ReplicaModel;
use super::state::{Broker, State};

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
            // The original of a duplicate may be deleted.
            Ok(Appended { base, duplicate: true, .. }) if base < log.start() => true,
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
