//! The API versions that the client and a broker have in common.

use std::collections::BTreeMap;

use kraft_messages::{DescribeShareGroupOffsetsRequest, ShareFetchRequest};
use kraft_model::collect::CollectByInsert;
use proto_kafka::messages::{ApiKey, ApiVersionsResponse};
use proto_kafka::protocol::{Message, VersionRange};

/// Later versions identify topics by id only (KIP-516); this client uses names.
const LAST_FETCH_BY_NAME: i16 = 12;
const LAST_PRODUCE_BY_NAME: i16 = 12;
const LAST_OFFSETS_BY_NAME: i16 = 9;

/// The versions that a broker supports.
#[derive(Clone, Debug, Default)]
pub(crate) struct Versions {
    ranges: BTreeMap<i16, VersionRange>,
}

impl Versions {
    pub(crate) fn new(response: &ApiVersionsResponse) -> Versions {
        let range = |min, max| VersionRange { min, max };
        let keys = response.api_keys.iter();
        Versions {
            ranges: keys
                .map(|key| (key.api_key, range(key.min_version, key.max_version)))
                .collect_by_insert(),
        }
    }

    /// Key, first and last version.
    pub(crate) fn ranges(&self) -> impl Iterator<Item = (i16, i16, i16)> + '_ {
        self.ranges.iter().map(|(key, range)| (*key, range.min, range.max))
    }

    /// The highest common version.
    pub(crate) fn negotiate(&self, api: ApiKey) -> Option<i16> {
        let theirs = self.ranges.get(&(api as i16))?;
        let common = theirs.intersect(&ours(api));
        (!common.is_empty()).then_some(common.max)
    }
}

fn ours(api: ApiKey) -> VersionRange {
    let VersionRange { min, max } = api.valid_versions();
    let max = match api {
        ApiKey::Fetch => LAST_FETCH_BY_NAME,
        ApiKey::Produce => LAST_PRODUCE_BY_NAME,
        ApiKey::OffsetFetch | ApiKey::OffsetCommit => LAST_OFFSETS_BY_NAME,
        ApiKey::ShareFetch | ApiKey::ShareAcknowledge => ShareFetchRequest::VERSIONS.max,
        ApiKey::DescribeShareGroupOffsets => DescribeShareGroupOffsetsRequest::VERSIONS.max,
        _ => max,
    };
    VersionRange { min, max }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proto_kafka::messages::api_versions_response::ApiVersion;

    fn supporting(api: ApiKey, min: i16, max: i16) -> Versions {
        let key = ApiVersion::default()
            .with_api_key(api as i16)
            .with_min_version(min)
            .with_max_version(max);
        Versions::new(&ApiVersionsResponse::default().with_api_keys(vec![key]))
    }

    #[test]
    fn the_highest_common_version_is_used() {
        assert_eq!(supporting(ApiKey::Metadata, 0, 7).negotiate(ApiKey::Metadata), Some(7));
        assert_eq!(supporting(ApiKey::Produce, 0, 13).negotiate(ApiKey::Produce), Some(12));
        assert_eq!(supporting(ApiKey::Fetch, 4, 18).negotiate(ApiKey::Fetch), Some(12));
        assert_eq!(supporting(ApiKey::OffsetFetch, 1, 10).negotiate(ApiKey::OffsetFetch), Some(9));
    }

    #[test]
    fn no_common_version_is_no_version() {
        assert_eq!(supporting(ApiKey::Produce, 0, 2).negotiate(ApiKey::Produce), None);
        assert_eq!(supporting(ApiKey::Produce, 0, 13).negotiate(ApiKey::Fetch), None);
    }
}
