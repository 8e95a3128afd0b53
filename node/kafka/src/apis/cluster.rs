//! DescribeCluster and UnregisterBroker.

use kraft_model::{ErrorCode, NodeId};
use proto_kafka::messages::describe_cluster_response::DescribeClusterBroker;
use proto_kafka::messages::{
    BrokerId, DescribeClusterRequest, DescribeClusterResponse, UnregisterBrokerRequest,
    UnregisterBrokerResponse,
};

use super::wire::{NO_OPERATIONS, outcome, string};
use super::{Api, Call, Operation, Versions};

const BROKERS: i8 = 1;
const CONTROLLERS: i8 = 2;

impl Api for DescribeClusterRequest {
    const SERVED: Versions = 0..=2;

    async fn answer(self, call: &Call) -> DescribeClusterResponse {
        if self.endpoint_type != BROKERS {
            let error = match self.endpoint_type {
                CONTROLLERS => ErrorCode::MismatchedEndpointType,
                _ => ErrorCode::UnsupportedEndpointType,
            };
            let message =
                "this listener is a broker's; it describes brokers (endpoint type 1) only";
            return DescribeClusterResponse::default()
                .with_error_code(error.code())
                .with_error_message(Some(string(message)));
        }
        let cluster = call.cluster();
        let wanted =
            cluster.brokers().filter(|broker| self.include_fenced_brokers || !broker.fenced);
        let brokers = wanted.filter_map(|broker| {
            let (host, port) = cluster.endpoint(broker)?;
            Some(
                DescribeClusterBroker::default()
                    .with_broker_id(BrokerId(broker.id.0))
                    .with_host(string(host))
                    .with_port(port)
                    .with_rack(broker.rack.as_deref().map(string))
                    .with_is_fenced(broker.fenced),
            )
        });
        let brokers: Vec<_> = brokers.collect();
        // Every broker forwards requests to the controller, so clients can send them to any that is up.
        let first = brokers.iter().find(|broker| !broker.is_fenced);
        let operations = match self.include_cluster_authorized_operations {
            true => call.cluster_operations(),
            false => NO_OPERATIONS,
        };
        DescribeClusterResponse::default()
            .with_cluster_id(string(&call.cluster_name()))
            .with_controller_id(first.map_or(BrokerId(-1), |broker| broker.broker_id))
            .with_brokers(brokers)
            .with_cluster_authorized_operations(operations)
    }
}

impl Api for UnregisterBrokerRequest {
    const SERVED: Versions = 0..=0;
    const FOR_CONTROLLER: bool = true;

    async fn answer(self, call: &Call) -> UnregisterBrokerResponse {
        let broker = NodeId(self.broker_id.0);
        let result = match call.authorize_cluster(Operation::Alter) {
            Ok(granted) => call.unregister_broker(granted.with(broker)).await,
            Err(denied) => Err(denied.into()),
        };
        let (error, message) = outcome(&result);
        UnregisterBrokerResponse::default().with_error_code(error).with_error_message(message)
    }
}
