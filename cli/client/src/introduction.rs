//! What a cluster tells every client about itself.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use kraft_model::collect::CollectByInsert;
use proto_kafka::messages::ApiVersionsResponse;

/// The cluster's id, and what one of its brokers offers. During an upgrade the others may differ.
#[derive(Clone, Debug, Default)]
pub struct Introduction {
    pub cluster_id: Option<String>,
    /// The last version of each API, by its key.
    pub apis: BTreeMap<i16, i16>,
    pub features: Features,
}

/// The features according to one broker.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Features {
    /// The levels that its release supports.
    pub supported: BTreeMap<String, RangeInclusive<i16>>,
    /// The levels of the cluster. A feature that is missing is at level 0.
    pub finalized: BTreeMap<String, i16>,
    /// Grows with the broker's metadata.
    pub epoch: i64,
}

impl From<ApiVersionsResponse> for Features {
    fn from(response: ApiVersionsResponse) -> Features {
        let supported = response.supported_features.iter();
        let supported = supported.map(|it| (it.name.to_string(), it.min_version..=it.max_version));
        let finalized = response.finalized_features.iter();
        let finalized = finalized.map(|it| (it.name.to_string(), it.max_version_level));
        Features {
            supported: supported.collect_by_insert(),
            finalized: finalized.collect_by_insert(),
            epoch: response.finalized_features_epoch,
        }
    }
}
