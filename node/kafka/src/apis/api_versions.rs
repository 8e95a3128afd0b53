//! ApiVersions: what is served, and the features of broker and cluster (KIP-35, KIP-511, KIP-584).

use kraft_model::ErrorCode;
use kraft_model::metadata::{Feature, FormatLevel};
use proto_kafka::messages::api_versions_response::{
    ApiVersion, FinalizedFeatureKey, SupportedFeatureKey,
};
use proto_kafka::messages::{ApiVersionsRequest, ApiVersionsResponse};

use super::wire::string;
use super::{Api, Call, TABLE, Versions};

impl Api for ApiVersionsRequest {
    const SERVED: Versions = 0..=4;

    async fn answer(self, call: &Call) -> ApiVersionsResponse {
        if call.is_newer {
            return listed(call, ErrorCode::UnsupportedVersion.code());
        }
        if call.version >= 3
            && !(is_software(&self.client_software_name)
                && is_software(&self.client_software_version))
        {
            return ApiVersionsResponse::default()
                .with_error_code(ErrorCode::InvalidRequest.code());
        }
        call.context.round_trip.versions_answered();
        let name = &*self.client_software_name;
        call.context
            .is_bootstrapping
            .set(name.contains("rdkafka") || name.starts_with("confluent-kafka"));
        let cluster = call.cluster();
        let features = Feature::all(FormatLevel::NEWEST);
        let levels = features.iter().map(|feature| (feature.name, cluster.level_of(feature)));
        // Level 0 means that the feature is off.
        let finalized = levels.filter(|(_, level)| *level > 0).map(|(name, level)| {
            FinalizedFeatureKey::default()
                .with_name(string(name))
                .with_min_version_level(level)
                .with_max_version_level(level)
        });
        // Before version 4 clients choke on a feature whose range begins at 0 (KIP-1022).
        let supported = features.iter().filter(|it| call.version >= 4 || it.lowest > 0).map(|it| {
            SupportedFeatureKey::default()
                .with_name(string(it.name))
                .with_min_version(it.lowest)
                .with_max_version(it.highest)
        });
        listed(call, super::wire::NONE)
            .with_supported_features(supported.collect())
            .with_finalized_features(finalized.collect())
            .with_finalized_features_epoch(cluster.end().0)
    }
}

fn listed(call: &Call, error: i16) -> ApiVersionsResponse {
    let keys = TABLE.iter().map(|api| {
        let first = *api.versions(call.config().legacy_clients).start();
        ApiVersion::default()
            .with_api_key(api.key)
            .with_min_version(first.min(api.advertised_from))
            .with_max_version(api.max)
    });
    ApiVersionsResponse::default().with_error_code(error).with_api_keys(keys.collect())
}

/// A client's name or version by KIP-511: letters, digits, dots and dashes, a letter or digit at
/// both ends.
fn is_software(text: &str) -> bool {
    let plain = |b: u8| b.is_ascii_alphanumeric();
    let bytes = text.as_bytes();
    bytes.first().is_some_and(|&b| plain(b))
        && bytes.last().is_some_and(|&b| plain(b))
        && bytes.iter().all(|&b| plain(b) || b == b'.' || b == b'-')
}
