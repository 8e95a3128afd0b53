//! UpdateFeatures (KIP-584, KIP-778).

use std::collections::BTreeMap;

use kraft_model::ErrorCode;
use kraft_model::collect::CollectByInsert;
use kraft_model::metadata::{FeatureUpdate, Refusal};
use proto_kafka::messages::update_features_request::FeatureUpdateKey;
use proto_kafka::messages::update_features_response::UpdatableFeatureResult;
use proto_kafka::messages::{UpdateFeaturesRequest, UpdateFeaturesResponse};

use super::wire::{outcome, string, timeout};
use super::{Api, Call, Operation, Versions};

const UPGRADE: i8 = 1;
const SAFE_DOWNGRADE: i8 = 2;
const UNSAFE_DOWNGRADE: i8 = 3;

/// From this version on a response has no results of single features.
const WITHOUT_RESULTS: i16 = 2;

impl Api for UpdateFeaturesRequest {
    const SERVED: Versions = 0..=2;
    const FOR_CONTROLLER: bool = true;

    async fn answer(self, call: &Call) -> UpdateFeaturesResponse {
        // As in Kafka, the last update of a feature counts.
        let last: BTreeMap<&str, _> =
            self.feature_updates.iter().map(|key| (&*key.feature, key)).collect_by_insert();
        // Unlike other changes, this one is made also with a timeout of 0.
        let timeout = timeout(self.timeout_ms.max(1));
        let updated = async {
            let granted = call.authorize_cluster(Operation::Alter)?;
            let updates = last.values().map(|key| update(key, call.version));
            let updates = updates.collect::<Result<_, _>>()?;
            call.update_features(granted.with(updates), self.validate_only, timeout).await
        };
        let result = updated.await;
        let listed = last.values().filter(|_| result.is_ok() && call.version < WITHOUT_RESULTS);
        let results = listed.map(|key| {
            let result = UpdatableFeatureResult::default().with_error_message(Some(string("NONE")));
            result.with_feature(key.feature.clone())
        });
        let (error, message) = outcome(&result);
        let answer = UpdateFeaturesResponse::default().with_results(results.collect());
        answer.with_error_code(error).with_error_message(message)
    }
}

fn update(key: &FeatureUpdateKey, version: i16) -> Result<FeatureUpdate, Refusal> {
    let is_downgrade = match key.upgrade_type {
        _ if version == 0 => key.allow_downgrade,
        UPGRADE => false,
        SAFE_DOWNGRADE | UNSAFE_DOWNGRADE => true,
        other => {
            let message = format!("Expected upgrade type 1, 2 or 3, but got {other}");
            return Err(Refusal::new(ErrorCode::InvalidUpdateVersion, message));
        }
    };
    Ok(FeatureUpdate { name: key.feature.to_string(), level: key.max_version_level, is_downgrade })
}
