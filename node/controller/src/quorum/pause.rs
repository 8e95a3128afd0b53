//! Interrupts long work of the quorum actor, so that the main thread serves the broker, the probes and the watchdog.
//!
//! The actor itself does nothing else meanwhile. So its machines get their events, and their effects run, in the same
//! order as without a pause.

use actix::{ActorFutureExt, AsyncContext, Context};
use kraft_model::raft::Effect;

use super::QuorumActor;
use kraft_records::Records;

impl QuorumActor {
    /// Interrupts the present effect until `until` is ready. `then` does its rest, and may pause again.
    pub(super) fn pause<T>(
        &mut self,
        context: &mut Context<Self>,
        until: impl Future<Output = T> + 'static,
        then: impl FnOnce(&mut Self, T, &mut Context<Self>) + 'static,
    ) {
        self.postponed = Some(Vec::new());
        context.wait(actix::fut::wrap_future::<_, Self>(until).map(|done, actor, context| {
            let effects = actor.postponed.take().unwrap_or_default();
            if !actor.stopped {
                then(actor, done, context);
                actor.run_quorum_effects(effects, context);
                actor.work(context);
            }
        }));
    }

    /// Runs effects until one of them pauses.
    pub(super) fn run_quorum_effects(
        &mut self,
        effects: Vec<Effect<Records>>,
        context: &mut Context<Self>,
    ) {
        for effect in effects {
            match &mut self.postponed {
                Some(postponed) => postponed.push(effect),
                None => self.run_quorum_effect(effect, context),
            }
        }
    }
}
