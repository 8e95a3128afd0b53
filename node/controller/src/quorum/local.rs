//! What the controller does only in a local cluster, whose time can be skipped.

use std::time::Duration;

use actix::Context;
use kraft_model::NodeId;
use kraft_model::metadata::Timer;

use super::QuorumActor;

impl QuorumActor {
    /// W3: a skip finds the brokers that it must fence in the active controller's published image, also if that is no broker.
    pub(super) fn needs_images_for_skips(&self) -> bool {
        self.config.faults.is_some()
    }

    /// W3: shortens the sessions of these brokers. Returns those that end now, or `None` if this is not the active controller.
    pub(super) fn shorten_sessions(
        &mut self,
        brokers: &[NodeId],
        by: Duration,
        context: &mut Context<Self>,
    ) -> Option<Vec<NodeId>> {
        let mut ending = self.controller.is_active().then(Vec::new)?;
        for &broker in brokers {
            if let Some(left) = self.controller_timers.left(Timer::Session(broker)) {
                self.start_controller_timer(
                    Timer::Session(broker),
                    left.saturating_sub(by),
                    context,
                );
                ending.extend((left <= by).then_some(broker));
            }
        }
        Some(ending)
    }
}
