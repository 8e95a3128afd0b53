//! The configurations of the model.

use super::{Action, State, of_brokers, of_operators};
use crate::{Configuration, Mutated, Tier, configuration};

/// One configuration of the model.
#[derive(Clone, Debug)]
pub struct MetadataModel {
    pub name: &'static str,
    pub rules: Mutated,
    /// What `actions` are about, in words.
    pub about: &'static str,
    /// The requests and notices in a state. Timers and failovers occur in every model.
    pub actions: fn(&State) -> Vec<Action>,
    /// The number of steps that change something.
    pub steps: u8,
}

const fn of(
    name: &'static str,
    about: &'static str,
    actions: fn(&State) -> Vec<Action>,
    steps: u8,
) -> MetadataModel {
    MetadataModel { name, rules: Mutated(None), about, actions, steps }
}

pub(super) const TOPICS: MetadataModel = of("metadata-topics", "topics", of_operators::topics, 3);
const CONFIGS: MetadataModel = of("metadata-configs", "configurations", of_operators::configs, 2);
const ACCESS: MetadataModel =
    of("metadata-access", "ACLs, users and quotas", of_operators::access, 2);
const FEATURES: MetadataModel = of("metadata-features", "features", of_operators::features, 3);
const BROKERS: MetadataModel =
    of("metadata-brokers", "two processes of a broker", of_brokers::processes, 3);
const LINKS: MetadataModel = of("metadata-links", "links", of_brokers::links, 3);
const LEADERS: MetadataModel =
    of("metadata-leaders", "ISRs, elections and reports of logs", of_brokers::leaders, 3);

/// The configurations that must hold.
pub fn configurations() -> Vec<Configuration> {
    vec![
        configuration!(TOPICS, Tier::Quick),
        configuration!(CONFIGS, Tier::Quick),
        configuration!(ACCESS, Tier::Quick),
        configuration!(FEATURES, Tier::Quick),
        configuration!(BROKERS, Tier::Quick),
        configuration!(LINKS, Tier::Quick),
        configuration!(LEADERS, Tier::Quick),
    ]
}
