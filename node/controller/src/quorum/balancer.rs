//! The clock of the controller's balancer, and its lines in the log (P9).

use actix::Context;
use kraft_config::balancer::BalancerConfig;
use kraft_model::metadata::config::BALANCER_MOVES;
use kraft_model::metadata::{Event, Notice, Record};
use tracing::info;

use super::timers::TimerKey;
use super::{QuorumActor, Work};

impl QuorumActor {
    pub(super) fn check_balance(&mut self, context: &mut Context<Self>) {
        let image = self.controller.latest();
        let BalancerConfig { settings, interval, .. } = BalancerConfig::of(image, &self.config);
        if self.controller.is_active() && (settings.is_on || image.known_brokers().is_some()) {
            self.run(Work::Controller(Event::Notice(Notice::CheckBalance(settings))), context);
        }
        self.timers.set(context, TimerKey::Balancer, interval, |actor, context| {
            actor.timers.fired(TimerKey::Balancer);
            actor.check_balance(context);
        });
    }

    /// One line for a batch, because a log statement has a rate limit.
    pub(super) fn log_moves(&self, appended: &[Record]) {
        if !appended
            .iter()
            .any(|it| matches!(it, Record::Config(set) if set.name == BALANCER_MOVES))
        {
            return;
        }
        let image = self.controller.latest();
        let moves = image.auto_moves();
        let changes = appended.iter().filter_map(|record| {
            let Record::PartitionChange(change) = record else { return None };
            let (topic, target) =
                (&image.topic(change.id.topic)?.name, image.partition(change.id)?.target());
            let reason = moves
                .get(&change.id)
                .map_or_else(|| "cancelled or reassigned".to_owned(), |it| it.reason.to_string());
            Some(format!(
                "{topic}/{} to {:?} ({reason})",
                change.id.partition,
                Vec::from_iter(target.iter().map(|it| it.0))
            ))
        });
        match Vec::from_iter(changes).join(", ") {
            changes if changes.is_empty() => {
                info!(running = moves.len(), "moves of the balancer have ended")
            }
            changes => info!(running = moves.len(), "the balancer moves {changes}"),
        }
    }
}
