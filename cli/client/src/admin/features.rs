//! The features of a cluster, and their levels (KIP-584).

use std::collections::BTreeMap;
use std::sync::Arc;

use kraft_model::collect::CollectByInsert;
use kraft_model::metadata::FeatureUpdate;
use proto_kafka::messages::update_features_request::FeatureUpdateKey;
use proto_kafka::messages::{ApiKey, UpdateFeaturesRequest};

use crate::connection::{Connection, api_versions_request};
use crate::error::ClientError;
use crate::fields::text;
use crate::introduction::{Features, Introduction};
use crate::overlap::together;
use crate::retry::retrying;
use crate::routing::Client;

/// Older versions of ApiVersions have no features.
const VERSION_WITH_FEATURES: i16 = 3;
const UPGRADE: i8 = 1;
const SAFE_DOWNGRADE: i8 = 2;

impl Client {
    /// Asks a broker that responds, once for this client and its clones. It needs no permission.
    pub async fn introduction(&self) -> Result<&Introduction, ClientError> {
        self.known_introduction().get_or_try_init(|| self.ask_for_introduction()).await
    }

    async fn ask_for_introduction(&self) -> Result<Introduction, ClientError> {
        let cluster_id = self.metadata(Some(&[])).await?.cluster_id;
        let connection = self.any().await?;
        if !connection.version(ApiKey::ApiVersions).is_ok_and(|last| last >= VERSION_WITH_FEATURES)
        {
            let apis = connection.supported().map(|(key, _, last)| (key, last)).collect_by_insert();
            return Ok(Introduction { cluster_id, apis, features: Features::default() });
        }
        // A connection begins with version 3, in which Kafka omits the features that have a level 0.
        let response = self.call_any(&api_versions_request()).await?;
        ClientError::check(ApiKey::ApiVersions, response.error_code, None)?;
        let apis =
            response.api_keys.iter().map(|api| (api.api_key, api.max_version)).collect_by_insert();
        Ok(Introduction { cluster_id, apis, features: response.into() })
    }

    /// The features according to each unfenced broker that responds. There is at least one.
    pub async fn features(&self) -> Result<BTreeMap<i32, Features>, ClientError> {
        retrying(self.options(), async || {
            let (mut all, mut last) = (BTreeMap::new(), ClientError::UnknownBroker(-1));
            let brokers = self.unfenced_brokers().await?;
            let answers = together(brokers.iter().map(|&id| self.features_of(id)).collect()).await;
            for (id, answer) in brokers.into_iter().zip(answers) {
                match answer {
                    Ok(features) => drop(all.insert(id, features)),
                    Err(error) => last = error,
                }
            }
            if all.is_empty() { Err(last) } else { Ok(all) }
        })
        .await
    }

    async fn features_of(&self, broker: i32) -> Result<Features, ClientError> {
        let (request, timeout) = (api_versions_request(), self.options().request_timeout);
        let response = self.broker(broker).await?.call(&request, timeout).await?;
        ClientError::check(ApiKey::ApiVersions, response.error_code, None)?;
        Ok(response.into())
    }

    /// Makes all updates or none.
    pub async fn update_features(
        &self,
        updates: &[FeatureUpdate],
        validate_only: bool,
    ) -> Result<(), ClientError> {
        let api = ApiKey::UpdateFeatures;
        retrying(self.options(), async || {
            let connection = self.serving(api).await?;
            let request = request(&connection, updates, validate_only)?;
            let request = request.with_timeout_ms(self.operation_timeout_ms());
            let response = connection.call(&request, self.options().request_timeout).await?;
            ClientError::check(api, response.error_code, response.error_message.as_deref())?;
            let mut results = response.results.iter();
            results.try_for_each(|it| {
                ClientError::check(api, it.error_code, it.error_message.as_deref())
            })
        })
        .await
    }

    /// A connection to a broker that has the API, if there is one. During an upgrade only some do.
    async fn serving(&self, api: ApiKey) -> Result<Arc<Connection>, ClientError> {
        let any = self.controller().await?;
        if any.version(api).is_err() {
            for id in self.unfenced_brokers().await? {
                if let Ok(other) = self.broker(id).await
                    && other.version(api).is_ok()
                {
                    return Ok(other);
                }
            }
        }
        Ok(any)
    }
}

fn request(
    connection: &Connection,
    updates: &[FeatureUpdate],
    validate_only: bool,
) -> Result<UpdateFeaturesRequest, ClientError> {
    let version = connection.version(ApiKey::UpdateFeatures)?;
    let keys = updates.iter().map(|update| {
        let key = FeatureUpdateKey::default().with_feature(text(&update.name));
        let key = key.with_max_version_level(update.level);
        match version {
            0 => key.with_allow_downgrade(update.is_downgrade),
            _ => key.with_upgrade_type(if update.is_downgrade { SAFE_DOWNGRADE } else { UPGRADE }),
        }
    });
    let request = UpdateFeaturesRequest::default().with_feature_updates(keys.collect());
    Ok(request.with_validate_only(validate_only))
}
