//! The state that only an active controller has: the sessions of the brokers (B3).

use std::collections::BTreeMap;

use crate::collect::CollectByInsert;
use crate::metadata::{Fenced, Response, ShrinkReason, Timer};
use crate::{Bug, NodeId, Offset, Rules};

use super::balancer::Balancer;
use super::defaults::ControllerDefaults;
use super::reports::LogEnds;
use super::scope::{ControllerResult, DecisionContext};
use super::service::Step;
use super::suspicion::Suspicion;

/// Dropped when the controller loses the leadership (K2).
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Active {
    /// Brokers that sent a heartbeat within the session timeout (B3).
    pub(super) sessions: BTreeMap<NodeId, Session>,
    pub(super) suspicion: Suspicion,
    pub(super) log_ends: LogEnds,
    /// D1: how far the last process of each broker has replayed the metadata. This outlasts its session.
    pub(super) replayed: BTreeMap<NodeId, Offset>,
    pub(super) balancer: Balancer,
    /// H3: the end of the metadata after each suspect has last left ISRs.
    pub(super) spared_at: BTreeMap<NodeId, Offset>,
}

/// The data from a broker's heartbeats.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Session {
    /// The end of the metadata that the broker has replayed.
    pub metadata_offset: Offset,
    /// The end of the metadata when its controlled shutdown began.
    pub shutdown_offset: Option<Offset>,
}

impl Active {
    /// Starts the timers of a new controller: it gives every broker a full session.
    pub fn begin<R: Rules>(defaults: &ControllerDefaults, step: &mut Step<'_, R>) -> Active {
        let end = step.latest().end;
        let unfenced = step.latest().brokers.values().filter(|broker| !broker.fenced);
        let session = |is_stopping: bool| {
            let shutdown_offset = is_stopping.then_some(end);
            Session { shutdown_offset, ..Session::default() }
        };
        let sessions: BTreeMap<_, _> =
            unfenced.map(|it| (it.id, session(it.in_controlled_shutdown))).collect_by_insert();
        if !step.rules().injects(Bug::NoSessionAfterFailover) {
            sessions.keys().for_each(|&broker| step.set_timer(Timer::Session(broker)));
        }
        if defaults.auto_leader_rebalance {
            step.set_timer(Timer::Balance);
        }
        step.set_timer(Timer::UncleanSweep);
        Active { sessions, balancer: Balancer::new(step.latest()), ..Active::default() }
    }

    /// The timers that may be running.
    pub fn timers(&self) -> Vec<Timer> {
        let sessions = self.sessions.keys().copied().map(Timer::Session);
        let timers = sessions.chain(self.suspicion.timers());
        timers.chain([Timer::Balance, Timer::UncleanSweep]).collect()
    }

    /// Renews the broker's session, because its process is alive.
    pub(crate) fn touch<R: Rules>(
        &mut self,
        broker: NodeId,
        step: &mut Step<'_, R>,
    ) -> &mut Session {
        step.set_timer(Timer::Session(broker));
        self.balancer.heard(broker);
        self.sessions.entry(broker).or_default()
    }

    pub fn end_session<R: Rules>(&mut self, broker: NodeId, step: &mut Step<'_, R>) {
        if self.sessions.remove(&broker).is_some() {
            step.cancel_timer(Timer::Session(broker));
        }
    }

    pub fn unregister<R: Rules>(
        &mut self,
        scope: &DecisionContext<R>,
        broker: NodeId,
        step: &mut Step<'_, R>,
    ) -> Response {
        let ControllerResult { records, response } = scope.unregister(step.latest(), broker);
        step.append(records);
        if let Response::UnregisterBroker(Ok(())) = response {
            self.end_session(broker, step);
            self.replayed.remove(&broker);
            step.append(Balancer::forget_unregistered(step.latest()));
            step.append(step.latest().records_that_unlist(broker));
            step.report(Fenced { broker, reason: ShrinkReason::Unregistered });
        }
        response
    }

    pub fn timeout<R: Rules>(
        &mut self,
        scope: &DecisionContext<R>,
        timer: Timer,
        step: &mut Step<'_, R>,
    ) {
        match timer {
            Timer::Session(broker) => self.session_expired(scope, broker, step),
            Timer::Balance => {
                let records = scope.balance(step.latest());
                step.append(records);
                step.set_timer(Timer::Balance);
            }
            Timer::UncleanSweep => {
                self.log_ends.forget_past(step.latest());
                let records = scope.sweep(step.latest());
                step.append(records);
                step.set_timer(Timer::UncleanSweep);
            }
            Timer::SuspicionWindow => self.suspicion.close_window(),
            Timer::Distrust(broker) => self.suspicion.trust_again(broker),
        }
    }

    /// B3: one broker per event, so that each decision reads what the one before it has changed (KAFKA-13173).
    fn session_expired<R: Rules>(
        &mut self,
        scope: &DecisionContext<R>,
        broker: NodeId,
        step: &mut Step<'_, R>,
    ) {
        self.sessions.remove(&broker);
        if scope.rules.injects(Bug::FenceTwoAtOnce) {
            return scope.fence_two(broker, step);
        }
        scope.fence_broker(broker, ShrinkReason::SessionTimeout, step);
    }
}
