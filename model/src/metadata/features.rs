//! The features that a cluster announces, and their levels (K5, KIP-584).

use super::Image;
use super::level::{FORMAT_FEATURE, FormatLevel, METADATA_VERSION_FEATURE};

/// The newest metadata.version (K5). New clusters use it.
pub const METADATA_VERSION: i16 = 25;

/// The oldest metadata.version that Kafka 4 supports (3.3-IV3), and so the lowest that brokers
/// report.
pub(crate) const OLDEST_METADATA_VERSION: i16 = 7;

/// At level 2 clients give each transaction an epoch of its own (T20). Brokers serve the requests of all levels.
pub const TRANSACTION_FEATURE: &str = "transaction.version";

/// At level 1 the voters are in the metadata log, and can change (Q12).
const QUORUM_FEATURE: &str = "kraft.version";

/// A feature, and the levels of it that this release supports.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Feature {
    pub name: &'static str,
    pub lowest: i16,
    pub highest: i16,
}

impl Feature {
    /// The features of a node whose newest format level is `newest`.
    pub fn all(newest: FormatLevel) -> [Feature; 8] {
        let feature = |name, lowest, highest| Feature { name, lowest, highest };
        [
            feature(METADATA_VERSION_FEATURE, OLDEST_METADATA_VERSION, METADATA_VERSION),
            feature(FORMAT_FEATURE, FormatLevel::OLDEST.0, newest.0),
            feature(QUORUM_FEATURE, 0, 1),
            feature(TRANSACTION_FEATURE, 0, 2),
            feature("group.version", 1, 1),
            feature("eligible.leader.replicas.version", 1, 1),
            feature("share.version", 0, 1),
            feature("streams.version", 0, 1),
        ]
    }

    /// The features in the registration of such a node.
    pub fn registered(newest: FormatLevel) -> Vec<(String, i16, i16)> {
        Feature::all(newest).map(|it| (it.name.to_owned(), it.lowest, it.highest)).into()
    }

    /// The level that is in force. `is_dynamic`: the voters are not in the configuration.
    pub fn finalized(&self, image: &Image, is_dynamic: bool) -> i16 {
        match self.name {
            FORMAT_FEATURE => image.format_level().0,
            QUORUM_FEATURE => is_dynamic.into(),
            name => image.features.get(name).copied().unwrap_or(self.highest),
        }
    }
}
