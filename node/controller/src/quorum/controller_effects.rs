//! Running the controller machine's effects.

use std::time::Duration;

use actix::Context;

use kraft_model::collect::CollectByInsert;
use kraft_model::metadata::config::{MIN_INSYNC_REPLICAS, UNCLEAN_LEADER_ELECTION, parse_bool};
use kraft_model::metadata::{
    ControllerDefaults, Effect, Endpoint, Event, Fenced, Image, Request, RequestId, Timer,
};
use tracing::warn;

use super::{QuorumActor, Work};
use kraft_config::NodeConfig;
use kraft_peer::record;
use kraft_records::Records;

/// If a controller loses the links to a majority of the brokers in this time, it suspects its own
/// network.
const SUSPICION_WINDOW: Duration = Duration::from_secs(1);
/// After a wrong `PeerGone` the controller ignores further ones about this broker for so long.
const DISTRUST: Duration = Duration::from_secs(60);

/// The part of the configuration that the controller machine uses.
pub(super) fn defaults(config: &NodeConfig) -> ControllerDefaults {
    let topic = |key: &str| config.topic_defaults.get(key).map(String::as_str).unwrap_or_default();
    ControllerDefaults {
        auto_leader_rebalance: config.auto_leader_rebalance,
        delete_topics: config.delete_topics,
        legacy_clients: config.legacy_clients,
        num_partitions: config.num_partitions,
        default_replication_factor: config.default_replication_factor,
        raises_min_isr: config.raises_min_isr,
        min_insync_replicas: topic(MIN_INSYNC_REPLICAS).parse().unwrap_or(1),
        unclean_leader_election: parse_bool(topic(UNCLEAN_LEADER_ELECTION)).unwrap_or_default(),
    }
}

impl QuorumActor {
    pub(super) fn request(&mut self, id: RequestId, request: Request, context: &mut Context<Self>) {
        let event = Event::Request { id, request, entropy: fastrand::u64(..) };
        self.run(Work::Controller(event), context);
    }

    pub(super) fn run_controller_effect(&mut self, effect: Effect, context: &mut Context<Self>) {
        match effect {
            Effect::Append { base, records } => {
                self.log_moves(&records);
                self.propose(base, &records);
            }
            Effect::Reply { id, response } => {
                if let Some(sender) = self.replies.take(id) {
                    sender.answer(response, &self.links);
                }
            }
            Effect::SetTimer(timer) => self.set_controller_timer(timer, context),
            Effect::CancelTimer(timer) => self.controller_timers.cancel(context, timer),
            Effect::Service(Fenced { broker, reason }) => {
                warn!(%broker, ?reason, "broker is fenced or leaves its ISRs");
            }
            Effect::Violation(invariant) => {
                self.fatal(format!("the controller violates an invariant: {invariant}"));
            }
        }
    }

    fn propose(&mut self, base: kraft_model::Offset, records: &[kraft_model::metadata::Record]) {
        let values: Result<Vec<_>, _> = records.iter().map(record::encode).collect();
        match values {
            Ok(values) => {
                let epoch = self.quorum.epoch();
                let now = kraft_storage::clock::now_ms();
                let values = values.iter().map(|value: &bytes::Bytes| &value[..]);
                let batch = Records::build(base, epoch.0, now, false, values);
                self.shell.propose(batch);
            }
            Err(error) => self.fatal(format!("a metadata record cannot be encoded: {error}")),
        }
    }

    fn set_controller_timer(&mut self, timer: Timer, context: &mut Context<Self>) {
        let after = match timer {
            Timer::Session(_) => self.config.broker_session_timeout,
            Timer::Balance => self.config.leader_imbalance_check_interval,
            Timer::UncleanSweep => self.config.unclean_leader_election_interval,
            Timer::SuspicionWindow => SUSPICION_WINDOW,
            Timer::Distrust(_) => DISTRUST,
        };
        self.start_controller_timer(timer, after, context);
    }

    pub(super) fn start_controller_timer(
        &mut self,
        timer: Timer,
        after: Duration,
        context: &mut Context<Self>,
    ) {
        let fire = move |actor: &mut Self, context: &mut Context<Self>| {
            let grace = actor.controller_timers.grace(timer);
            if let (Timer::Session(_), Some(grace)) = (timer, grace) {
                return actor.start_controller_timer(timer, grace, context);
            }
            actor.controller_timers.fired(timer);
            actor.run(Work::Controller(Event::Timeout(timer)), context);
        };
        match timer {
            Timer::Session(_) => self.controller_timers.set_for_peer(context, timer, after, fire),
            _ => self.controller_timers.set(context, timer, after, fire),
        }
    }

    /// The image that this node has replayed.
    pub(super) fn committed(&self) -> &Image {
        self.controller.committed()
    }

    /// Passes the endpoints of the registered brokers to the links.
    pub(super) fn know_brokers(&self) {
        let brokers = self.committed().brokers.values();
        let reached =
            brokers.filter_map(|broker| Some((broker.id, self.address_among(&broker.endpoints)?)));
        self.links.know_brokers(reached.collect_by_insert());
    }

    /// Where this node reaches the broker with these endpoints. A node that is only a controller seldom has
    /// `inter.broker.listener.name`, so each broker registers that listener first.
    fn address_among(&self, endpoints: &[Endpoint]) -> Option<(String, u16)> {
        let named = endpoints.iter().find(|at| at.listener == self.config.inter_broker_listener);
        named.or(endpoints.first()).map(|at| (at.host.clone(), at.port))
    }

    /// Connects to every unfenced broker without a link to this node. So a new controller finds
    /// brokers that have died before its election, without waiting for their session timeouts.
    pub(super) fn connect_to_brokers(&mut self) {
        let me = self.me.id;
        let brokers: Vec<_> = self
            .committed()
            .brokers
            .values()
            .filter(|broker| broker.id != me && !broker.fenced && !self.is_up(broker.id))
            .cloned()
            .collect();
        for broker in brokers {
            if let Some(address) = self.address_among(&broker.endpoints) {
                self.links.probe(broker.id, address, broker.incarnation);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use kraft_model::NodeId;

    use super::*;

    #[test]
    fn the_controller_uses_the_nodes_configuration() {
        let home = tempfile::tempdir().expect("a directory for the test");
        let settings = [
            ("num.partitions", "7"),
            ("default.replication.factor", "3"),
            ("min.insync.replicas", "2"),
            ("unclean.leader.election.enable", "TRUE"),
            ("auto.leader.rebalance.enable", "false"),
            ("delete.topic.enable", "false"),
            ("legacy.clients.enable", "true"),
        ];
        let config = NodeConfig::on_loopback(NodeId(1), home.path(), &settings);
        let expected = ControllerDefaults {
            num_partitions: 7,
            default_replication_factor: Some(3),
            raises_min_isr: false,
            min_insync_replicas: 2,
            unclean_leader_election: true,
            auto_leader_rebalance: false,
            delete_topics: false,
            legacy_clients: true,
        };
        assert_eq!(defaults(&config.expect("a valid configuration")), expected);
        let config = NodeConfig::on_loopback(NodeId(1), home.path(), &[]);
        assert_eq!(
            defaults(&config.expect("a valid configuration")),
            ControllerDefaults {
                default_replication_factor: None,
                raises_min_isr: true,
                ..Default::default()
            }
        );
    }
}
