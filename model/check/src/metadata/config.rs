//! The configurations of the model.

use super::mixed::{brokers, cluster, settings};
use super::{
    Actions, MetadataModel, State, of_brokers, of_clients, of_defaults, of_history, of_limits,
    of_operators, of_partitions,
};
use crate::{Configuration, Mutated, Tier, configuration};

const fn of(name: &'static str, about: &'static str, actions: Actions, steps: u8) -> MetadataModel {
    MetadataModel {
        name,
        rules: Mutated::SHIPPED,
        brokers: "3 brokers in 2 racks",
        about,
        start: of_brokers::running,
        actions,
        probes: |_| Vec::new(),
        has_timeouts: true,
        steps,
    }
}

impl MetadataModel {
    const fn from(self, start: fn() -> State) -> MetadataModel {
        MetadataModel { start, ..self }
    }

    const fn probed(self, probes: Actions) -> MetadataModel {
        MetadataModel { probes, ..self }
    }

    const fn without_timeouts(self) -> MetadataModel {
        MetadataModel { has_timeouts: false, ..self }
    }
}

pub(super) const TOPICS: MetadataModel = of("metadata-topics", "topics", of_operators::topics, 3);
const CONFIGS: MetadataModel = of("metadata-configs", "configurations", of_operators::configs, 3);
const ACCESS: MetadataModel =
    of("metadata-access", "ACLs, users and quotas", of_operators::access, 2)
        .probed(of_clients::guarded);
const FEATURES: MetadataModel = of("metadata-features", "features", of_operators::features, 3);
const DEFAULTS: MetadataModel =
    of("metadata-defaults", "other defaults than Kafka's", of_defaults::by_default, 4)
        .from(of_defaults::with_other_defaults);

const BROKERS: MetadataModel =
    of("metadata-brokers", "two processes of a broker", of_brokers::processes, 3);
const RESTARTS: MetadataModel =
    of("metadata-restarts", "stops, and restarts after losses", of_brokers::stops, 3)
        .from(of_brokers::with_a_single_replica)
        .probed(of_brokers::restarts);
const LINKS: MetadataModel = of("metadata-links", "links", of_brokers::links, 4);

const LEADERS: MetadataModel =
    of("metadata-leaders", "ISRs, elections and reports of logs", of_partitions::leaders, 4)
        .probed(of_partitions::mistakes);
const ELECTIONS: MetadataModel =
    of("metadata-elections", "elections by the longest log", of_partitions::reports, 5)
        .from(of_partitions::leaderless)
        .probed(of_partitions::elections);
const MOVES: MetadataModel = of("metadata-moves", "a reassignment", of_partitions::moves, 5)
    .from(of_partitions::moving)
    .probed(of_partitions::retargets);

const RECORDS: MetadataModel =
    of("metadata-records", "damaged logs and records of other controllers", of_history::changes, 3)
        .from(of_history::with_two_topics)
        .probed(of_history::records);
const ENDS: MetadataModel =
    of("metadata-ends", "the last epochs and producer ids, and restores", of_history::ends, 3)
        .from(of_history::with_two_topics)
        .probed(of_history::restores);
const LIMITS: MetadataModel =
    of("metadata-limits", "huge requests and metadata", of_limits::growth, 1)
        .probed(of_limits::at_limits)
        .without_timeouts();
const WIDE: MetadataModel = MetadataModel {
    brokers: "11 brokers in 3 racks",
    ..of("metadata-wide", "partitions with many replicas", |_| Vec::new(), 2)
        .from(of_limits::with_many_brokers)
        .probed(of_limits::wide)
};

pub(super) const MIXED: MetadataModel = MetadataModel {
    brokers: "4 brokers in 2 racks",
    ..of(
        "metadata-mixed",
        "every form of request for 16 partitions in all conditions",
        cluster::events,
        1,
    )
    .from(cluster::newest)
    .probed(cluster::probes)
};
pub(super) const SETTINGS: MetadataModel =
    of("metadata-settings", "every form of request for existing settings", settings::events, 1)
        .from(settings::furnished)
        .probed(settings::probes)
        .without_timeouts();
pub(super) const STOPS: MetadataModel = of(
    "metadata-stops",
    "late heartbeats, deaths and restarts during a stop",
    brokers::interruptions,
    3,
)
.from(brokers::stopping)
.probed(brokers::consequences);

/// The configurations that must hold.
pub fn configurations() -> Vec<Configuration> {
    vec![
        configuration!(TOPICS, Tier::Quick),
        configuration!(CONFIGS, Tier::Quick),
        configuration!(ACCESS, Tier::Quick),
        configuration!(FEATURES, Tier::Quick),
        configuration!(DEFAULTS, Tier::Quick),
        configuration!(BROKERS, Tier::Quick),
        configuration!(RESTARTS, Tier::Quick),
        configuration!(LINKS, Tier::Quick),
        configuration!(LEADERS, Tier::Quick),
        configuration!(ELECTIONS, Tier::Quick),
        configuration!(MOVES, Tier::Quick),
        configuration!(RECORDS, Tier::Quick),
        configuration!(ENDS, Tier::Quick),
        configuration!(LIMITS, Tier::Quick),
        configuration!(WIDE, Tier::Quick),
        configuration!(MIXED, Tier::Quick),
        configuration!(SETTINGS, Tier::Quick),
        configuration!(STOPS, Tier::Quick),
    ]
}
