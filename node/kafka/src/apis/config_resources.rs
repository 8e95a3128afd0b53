//! ListConfigResources (KIP-1142): what has a configuration that DescribeConfigs returns.

use kraft_model::ErrorCode;
use proto_kafka::messages::list_config_resources_response::ConfigResource;
use proto_kafka::messages::{ListConfigResourcesRequest, ListConfigResourcesResponse};

use super::configs::{self, BROKER, CLIENT_METRICS, GROUP, LOGGERS, TOPIC};
use super::wire::string;
use super::{Api, Call, Operation, Versions};

/// The first version that lists more than the subscriptions to client metrics.
const ALL_TYPES_VERSION: i16 = 1;
const TYPES: [i8; 5] = [TOPIC, BROKER, LOGGERS, CLIENT_METRICS, GROUP];
/// The memory for a resource, in addition to its name.
const RESOURCE_BYTES: usize = 100;

impl Api for ListConfigResourcesRequest {
    const SERVED: Versions = 0..=1;

    fn answer_bytes(&self, call: &Call) -> usize {
        call.cluster().resource_bytes(RESOURCE_BYTES)
    }

    async fn answer(self, call: &Call) -> ListConfigResourcesResponse {
        let granted = match call.authorize_cluster(Operation::DescribeConfigs) {
            Ok(granted) => granted,
            Err(denied) => {
                return ListConfigResourcesResponse::default().with_error_code(denied.code());
            }
        };
        let types = &self.resource_types;
        if types.iter().any(|kind| !TYPES.contains(kind)) {
            return ListConfigResourcesResponse::default()
                .with_error_code(ErrorCode::UnsupportedVersion.code());
        }
        let is_wanted = |kind| match call.version >= ALL_TYPES_VERSION {
            true => types.is_empty() || types.contains(&kind),
            false => kind == CLIENT_METRICS,
        };
        let resource = |kind, name: &str| {
            ConfigResource::default().with_resource_type(kind).with_resource_name(string(name))
        };
        let cluster = call.cluster();
        let mut resources = Vec::new();
        if is_wanted(TOPIC) {
            let topics = cluster.every_topic(granted);
            resources.extend(topics.map(|topic| resource(TOPIC, &topic.name)));
        }
        for kind in [LOGGERS, BROKER].into_iter().filter(|&kind| is_wanted(kind)) {
            resources
                .extend(cluster.brokers().map(|broker| resource(kind, &broker.id.to_string())));
        }
        for kind in [CLIENT_METRICS, GROUP].into_iter().filter(|&kind| is_wanted(kind)) {
            let (all, wanted) =
                (cluster.configs(&granted).image.configs.keys(), configs::kind(kind).ok());
            resources.extend(all.filter(|it| Some(it.0) == wanted).map(|it| resource(kind, &it.1)));
        }
        ListConfigResourcesResponse::default().with_config_resources(resources)
    }
}
