//! WriteTxnMarkers: an administrator ends a transaction that its coordinator does not know (KIP-664). Brokers
//! have a message of their own for the markers of coordinators.

use futures_util::future::join_all;
use kraft_model::replica::Marker;
use kraft_model::transaction::Producer;
use kraft_model::{ErrorCode, ProducerEpoch, ProducerId};

use super::{Api, Call, Granted, Operation, Resource, Versions, WholeCluster};
use kraft_messages::{
    WritableTxnMarker, WritableTxnMarkerPartitionResult, WritableTxnMarkerResult,
    WritableTxnMarkerTopic, WritableTxnMarkerTopicResult, WriteTxnMarkersRequest,
    WriteTxnMarkersResponse,
};

impl Api for WriteTxnMarkersRequest {
    const SERVED: Versions = 1..=2;
    const LEGACY_FROM: i16 = 0;

    /// T19: the response comes when each partition has its result.
    async fn answer(self, call: &Call) -> WriteTxnMarkersResponse {
        let granted = match call.may(Operation::ClusterAction, Resource::Cluster) {
            true => call.authorize_cluster(Operation::ClusterAction),
            false => call.authorize_cluster(Operation::Alter),
        };
        let markers = self.markers.iter().map(|marker| async move {
            let topics = marker.topics.iter().map(|topic| write(call, granted, marker, topic));
            WritableTxnMarkerResult::default()
                .with_producer_id(marker.producer_id)
                .with_topics(join_all(topics).await)
        });
        WriteTxnMarkersResponse::default().with_markers(join_all(markers).await)
    }
}

async fn write(
    call: &Call,
    granted: Result<Granted<WholeCluster>, ErrorCode>,
    marker: &WritableTxnMarker,
    topic: &WritableTxnMarkerTopic,
) -> WritableTxnMarkerTopicResult {
    let producer = Producer {
        id: ProducerId(marker.producer_id.0),
        epoch: ProducerEpoch(marker.producer_epoch),
    };
    let end =
        Marker { commits: marker.transaction_result, coordinator_epoch: marker.coordinator_epoch };
    let partitions = topic.partition_indexes.iter().map(|&index| async move {
        let written = match granted {
            Ok(granted) => {
                call.write_marker(granted.with((&*topic.name, index)), producer, end).await
            }
            Err(error) => Err(error),
        };
        WritableTxnMarkerPartitionResult::default()
            .with_partition_index(index)
            .with_error_code(written.err().map_or(0, ErrorCode::code))
    });
    WritableTxnMarkerTopicResult::default()
        .with_name(topic.name.clone())
        .with_partitions(join_all(partitions).await)
}
