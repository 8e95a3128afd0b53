//! Format levels (K7): what a release must know to read a record, a message or a directory.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::{Image, Record};

/// The name of the feature whose level is the metadata.version.
pub const METADATA_VERSION_FEATURE: &str = "metadata.version";

/// The name of the feature whose level is the [`FormatLevel`].
pub const FORMAT_FEATURE: &str = "kraft.format";

/// A set of metadata records, messages between nodes, and files. Each level contains those below it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct FormatLevel(pub i16);

impl FormatLevel {
    /// The lowest level at which a cluster runs. The data of lower ones is read, and raised to it.
    pub const OLDEST: FormatLevel = FormatLevel(10);
    /// The highest level that this release supports.
    pub const NEWEST: FormatLevel = FormatLevel(11);
    /// From this level on, nodes exchange pulses (H1).
    pub const PULSES: FormatLevel = FormatLevel(11);
    /// From this level on, all controllers obey the lists of brokers in maintenance and of drained ones (P14).
    pub const STANDINGS: FormatLevel = FormatLevel(11);
    /// The level of stored metadata or of a registration that names none.
    pub const UNRECORDED: FormatLevel = FormatLevel(2);

    /// The highest level of a broker that has registered with these features.
    pub fn supported_by(features: &[(String, i16, i16)]) -> FormatLevel {
        let format = features.iter().find(|(name, ..)| name == FORMAT_FEATURE);
        format.map_or(FormatLevel::UNRECORDED, |&(_, _, highest)| FormatLevel(highest))
    }

    /// The record that raises a cluster to this level.
    pub fn record(self) -> Record {
        Record::FeatureLevel { name: FORMAT_FEATURE.to_owned(), level: self.0 }
    }
}

impl fmt::Display for FormatLevel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl Image {
    /// The highest level that the cluster may use.
    pub fn format_level(&self) -> FormatLevel {
        self.features.get(FORMAT_FEATURE).map_or(FormatLevel::UNRECORDED, |&it| FormatLevel(it))
    }
}
