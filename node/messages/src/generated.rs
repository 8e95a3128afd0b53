//! Made by node/kafka/shapes.py from the message definitions of Apache Kafka 4.3.1. Do not edit.

use bytes::BytesMut;
use proto_kafka::protocol::{Decodable, Encodable, HeaderVersion, Message, Request, VersionRange};

use super::*;

api!(2, ListOffsetsRequest, ListOffsetsResponse, 1..=11, 6);
structure!(ListOffsetsRequest {
    replica_id with_replica_id: BrokerId = Default::default(), 0..;
    isolation_level with_isolation_level: i8 = Default::default(), 2..;
    topics with_topics: Vec<ListOffsetsTopic> = Default::default(), 0..;
    timeout_ms with_timeout_ms: i32 = Default::default(), 10..;
});
structure!(ListOffsetsTopic {
    name with_name: TopicName = Default::default(), 0..;
    partitions with_partitions: Vec<ListOffsetsPartition> = Default::default(), 0..;
});
structure!(ListOffsetsPartition {
    partition_index with_partition_index: i32 = Default::default(), 0..;
    current_leader_epoch with_current_leader_epoch: i32 = -1, 4..;
    timestamp with_timestamp: i64 = Default::default(), 0..;
    max_num_offsets with_max_num_offsets: i32 = 1, 0..=0;
});
structure!(ListOffsetsResponse {
    throttle_time_ms with_throttle_time_ms: i32 = Default::default(), 2..;
    topics with_topics: Vec<ListOffsetsTopicResponse> = Default::default(), 0..;
});
structure!(ListOffsetsTopicResponse {
    name with_name: TopicName = Default::default(), 0..;
    partitions with_partitions: Vec<ListOffsetsPartitionResponse> = Default::default(), 0..;
});
structure!(ListOffsetsPartitionResponse {
    partition_index with_partition_index: i32 = Default::default(), 0..;
    error_code with_error_code: i16 = Default::default(), 0..;
    old_style_offsets with_old_style_offsets: Vec<i64> = Default::default(), 0..=0;
    timestamp with_timestamp: i64 = -1, 1..;
    offset with_offset: i64 = -1, 1..;
    leader_epoch with_leader_epoch: i32 = -1, 4..;
});

api!(8, OffsetCommitRequest, OffsetCommitResponse, 2..=10, 8);
structure!(OffsetCommitRequest {
    group_id with_group_id: GroupId = Default::default(), 0..;
    generation_id_or_member_epoch with_generation_id_or_member_epoch: i32 = -1, 1..;
    member_id with_member_id: StrBytes = Default::default(), 1..;
    group_instance_id with_group_instance_id: Option<StrBytes> = None, 7..;
    retention_time_ms with_retention_time_ms: i64 = -1, 2..=4;
    topics with_topics: Vec<OffsetCommitRequestTopic> = Default::default(), 0..;
});
structure!(OffsetCommitRequestTopic {
    name with_name: TopicName = Default::default(), 0..=9;
    topic_id with_topic_id: Uuid = Default::default(), 10..;
    partitions with_partitions: Vec<OffsetCommitRequestPartition> = Default::default(), 0..;
});
structure!(OffsetCommitRequestPartition {
    partition_index with_partition_index: i32 = Default::default(), 0..;
    committed_offset with_committed_offset: i64 = Default::default(), 0..;
    committed_leader_epoch with_committed_leader_epoch: i32 = -1, 6..;
    commit_timestamp with_commit_timestamp: i64 = -1, 1..=1;
    committed_metadata with_committed_metadata: Option<StrBytes> = Some(Default::default()), 0..;
});
structure!(OffsetCommitResponse {
    throttle_time_ms with_throttle_time_ms: i32 = Default::default(), 3..;
    topics with_topics: Vec<OffsetCommitResponseTopic> = Default::default(), 0..;
});
structure!(OffsetCommitResponseTopic {
    name with_name: TopicName = Default::default(), 0..=9;
    topic_id with_topic_id: Uuid = Default::default(), 10..;
    partitions with_partitions: Vec<OffsetCommitResponsePartition> = Default::default(), 0..;
});
structure!(OffsetCommitResponsePartition {
    partition_index with_partition_index: i32 = Default::default(), 0..;
    error_code with_error_code: i16 = Default::default(), 0..;
});

api!(9, OffsetFetchRequest, OffsetFetchResponse, 1..=10, 6);
structure!(OffsetFetchRequest {
    group_id with_group_id: GroupId = Default::default(), 0..=7;
    topics with_topics: Option<Vec<OffsetFetchRequestTopic>> = Some(Default::default()), 0..=7;
    groups with_groups: Vec<OffsetFetchRequestGroup> = Default::default(), 8..;
    require_stable with_require_stable: bool = false, 7..;
});
structure!(OffsetFetchRequestTopic {
    name with_name: TopicName = Default::default(), 0..=7;
    partition_indexes with_partition_indexes: Vec<i32> = Default::default(), 0..=7;
});
structure!(OffsetFetchRequestGroup {
    group_id with_group_id: GroupId = Default::default(), 8..;
    member_id with_member_id: Option<StrBytes> = None, 9..;
    member_epoch with_member_epoch: i32 = -1, 9..;
    topics with_topics: Option<Vec<OffsetFetchRequestTopics>> = Some(Default::default()), 8..;
});
structure!(OffsetFetchRequestTopics {
    name with_name: TopicName = Default::default(), 8..=9;
    topic_id with_topic_id: Uuid = Default::default(), 10..;
    partition_indexes with_partition_indexes: Vec<i32> = Default::default(), 8..;
});
structure!(OffsetFetchResponse {
    throttle_time_ms with_throttle_time_ms: i32 = Default::default(), 3..;
    topics with_topics: Vec<OffsetFetchResponseTopic> = Default::default(), 0..=7;
    error_code with_error_code: i16 = 0, 2..=7;
    groups with_groups: Vec<OffsetFetchResponseGroup> = Default::default(), 8..;
});
structure!(OffsetFetchResponseTopic {
    name with_name: TopicName = Default::default(), 0..=7;
    partitions with_partitions: Vec<OffsetFetchResponsePartition> = Default::default(), 0..=7;
});
structure!(OffsetFetchResponsePartition {
    partition_index with_partition_index: i32 = Default::default(), 0..=7;
    committed_offset with_committed_offset: i64 = Default::default(), 0..=7;
    committed_leader_epoch with_committed_leader_epoch: i32 = -1, 5..=7;
    metadata with_metadata: Option<StrBytes> = Some(Default::default()), 0..=7;
    error_code with_error_code: i16 = Default::default(), 0..=7;
});
structure!(OffsetFetchResponseGroup {
    group_id with_group_id: GroupId = Default::default(), 8..;
    topics with_topics: Vec<OffsetFetchResponseTopics> = Default::default(), 8..;
    error_code with_error_code: i16 = 0, 8..;
});
structure!(OffsetFetchResponseTopics {
    name with_name: TopicName = Default::default(), 8..=9;
    topic_id with_topic_id: Uuid = Default::default(), 10..;
    partitions with_partitions: Vec<OffsetFetchResponsePartitions> = Default::default(), 8..;
});
structure!(OffsetFetchResponsePartitions {
    partition_index with_partition_index: i32 = Default::default(), 8..;
    committed_offset with_committed_offset: i64 = Default::default(), 8..;
    committed_leader_epoch with_committed_leader_epoch: i32 = -1, 8..;
    metadata with_metadata: Option<StrBytes> = Some(Default::default()), 8..;
    error_code with_error_code: i16 = Default::default(), 8..;
});

api!(27, WriteTxnMarkersRequest, WriteTxnMarkersResponse, 1..=2, 1);
structure!(WriteTxnMarkersRequest {
    markers with_markers: Vec<WritableTxnMarker> = Default::default(), 0..;
});
structure!(WritableTxnMarker {
    producer_id with_producer_id: ProducerId = Default::default(), 0..;
    producer_epoch with_producer_epoch: i16 = Default::default(), 0..;
    transaction_result with_transaction_result: bool = Default::default(), 0..;
    topics with_topics: Vec<WritableTxnMarkerTopic> = Default::default(), 0..;
    coordinator_epoch with_coordinator_epoch: i32 = Default::default(), 0..;
    transaction_version with_transaction_version: i8 = 0, 2..;
});
structure!(WritableTxnMarkerTopic {
    name with_name: TopicName = Default::default(), 0..;
    partition_indexes with_partition_indexes: Vec<i32> = Default::default(), 0..;
});
structure!(WriteTxnMarkersResponse {
    markers with_markers: Vec<WritableTxnMarkerResult> = Default::default(), 0..;
});
structure!(WritableTxnMarkerResult {
    producer_id with_producer_id: ProducerId = Default::default(), 0..;
    topics with_topics: Vec<WritableTxnMarkerTopicResult> = Default::default(), 0..;
});
structure!(WritableTxnMarkerTopicResult {
    name with_name: TopicName = Default::default(), 0..;
    partitions with_partitions: Vec<WritableTxnMarkerPartitionResult> = Default::default(), 0..;
});
structure!(WritableTxnMarkerPartitionResult {
    partition_index with_partition_index: i32 = Default::default(), 0..;
    error_code with_error_code: i16 = Default::default(), 0..;
});

api!(35, DescribeLogDirsRequest, DescribeLogDirsResponse, 1..=5, 2);
structure!(DescribeLogDirsRequest + extension {
    topics with_topics: Option<Vec<DescribableLogDirTopic>> = Some(Default::default()), 0..;
});
structure!(DescribableLogDirTopic {
    topic with_topic: TopicName = Default::default(), 0..;
    partitions with_partitions: Vec<i32> = Default::default(), 0..;
});
structure!(DescribeLogDirsResponse + extension {
    throttle_time_ms with_throttle_time_ms: i32 = Default::default(), 0..;
    error_code with_error_code: i16 = Default::default(), 3..;
    results with_results: Vec<DescribeLogDirsResult> = Default::default(), 0..;
});
structure!(DescribeLogDirsResult {
    error_code with_error_code: i16 = Default::default(), 0..;
    log_dir with_log_dir: StrBytes = Default::default(), 0..;
    topics with_topics: Vec<DescribeLogDirsTopic> = Default::default(), 0..;
    total_bytes with_total_bytes: i64 = -1, 4..;
    usable_bytes with_usable_bytes: i64 = -1, 4..;
    is_cordoned with_is_cordoned: bool = false, 5..;
});
structure!(DescribeLogDirsTopic {
    name with_name: TopicName = Default::default(), 0..;
    partitions with_partitions: Vec<DescribeLogDirsPartition> = Default::default(), 0..;
});
structure!(DescribeLogDirsPartition {
    partition_index with_partition_index: i32 = Default::default(), 0..;
    partition_size with_partition_size: i64 = Default::default(), 0..;
    offset_lag with_offset_lag: i64 = Default::default(), 0..;
    is_future_key with_is_future_key: bool = Default::default(), 0..;
});

api!(80, AddRaftVoterRequest, AddRaftVoterResponse, 0..=1, 0);
structure!(AddRaftVoterRequest {
    cluster_id with_cluster_id: Option<StrBytes> = Some(Default::default()), 0..;
    timeout_ms with_timeout_ms: i32 = Default::default(), 0..;
    voter_id with_voter_id: i32 = Default::default(), 0..;
    voter_directory_id with_voter_directory_id: Uuid = Default::default(), 0..;
    listeners with_listeners: Vec<Listener> = Default::default(), 0..;
    ack_when_committed with_ack_when_committed: bool = true, 1..;
});
structure!(Listener {
    name with_name: StrBytes = Default::default(), 0..;
    host with_host: StrBytes = Default::default(), 0..;
    port with_port: u16 = Default::default(), 0..;
});
structure!(AddRaftVoterResponse {
    throttle_time_ms with_throttle_time_ms: i32 = Default::default(), 0..;
    error_code with_error_code: i16 = Default::default(), 0..;
    error_message with_error_message: Option<StrBytes> = Some(Default::default()), 0..;
});

api!(78, ShareFetchRequest, ShareFetchResponse, 1..=2, 0);
pub use share_fetch_request::ShareFetchRequest;
pub mod share_fetch_request {
    use super::*;
    structure!(ShareFetchRequest {
        group_id with_group_id: Option<GroupId> = None, 0..;
        member_id with_member_id: Option<StrBytes> = Some(Default::default()), 0..;
        share_session_epoch with_share_session_epoch: i32 = Default::default(), 0..;
        max_wait_ms with_max_wait_ms: i32 = Default::default(), 0..;
        min_bytes with_min_bytes: i32 = Default::default(), 0..;
        max_bytes with_max_bytes: i32 = 0x7fffffff, 0..;
        max_records with_max_records: i32 = Default::default(), 1..;
        batch_size with_batch_size: i32 = Default::default(), 1..;
        share_acquire_mode with_share_acquire_mode: i8 = 0, 2..;
        is_renew_ack with_is_renew_ack: bool = false, 2..;
        topics with_topics: Vec<FetchTopic> = Default::default(), 0..;
        forgotten_topics_data with_forgotten_topics_data: Vec<ForgottenTopic> = Default::default(), 0..;
    });
    structure!(FetchTopic {
        topic_id with_topic_id: Uuid = Default::default(), 0..;
        partitions with_partitions: Vec<FetchPartition> = Default::default(), 0..;
    });
    structure!(FetchPartition {
        partition_index with_partition_index: i32 = Default::default(), 0..;
        partition_max_bytes with_partition_max_bytes: i32 = Default::default(), 0..=0;
        acknowledgement_batches with_acknowledgement_batches: Vec<AcknowledgementBatch> = Default::default(), 0..;
    });
    structure!(AcknowledgementBatch {
        first_offset with_first_offset: i64 = Default::default(), 0..;
        last_offset with_last_offset: i64 = Default::default(), 0..;
        acknowledge_types with_acknowledge_types: Vec<i8> = Default::default(), 0..;
    });
    structure!(ForgottenTopic {
        topic_id with_topic_id: Uuid = Default::default(), 0..;
        partitions with_partitions: Vec<i32> = Default::default(), 0..;
    });
}
pub use share_fetch_response::ShareFetchResponse;
pub mod share_fetch_response {
    use super::*;
    structure!(ShareFetchResponse {
        throttle_time_ms with_throttle_time_ms: i32 = Default::default(), 0..;
        error_code with_error_code: i16 = Default::default(), 0..;
        error_message with_error_message: Option<StrBytes> = None, 0..;
        acquisition_lock_timeout_ms with_acquisition_lock_timeout_ms: i32 = Default::default(), 1..;
        responses with_responses: Vec<ShareFetchableTopicResponse> = Default::default(), 0..;
        node_endpoints with_node_endpoints: Vec<NodeEndpoint> = Default::default(), 0..;
    });
    structure!(ShareFetchableTopicResponse {
        topic_id with_topic_id: Uuid = Default::default(), 0..;
        partitions with_partitions: Vec<PartitionData> = Default::default(), 0..;
    });
    structure!(PartitionData {
        partition_index with_partition_index: i32 = Default::default(), 0..;
        error_code with_error_code: i16 = Default::default(), 0..;
        error_message with_error_message: Option<StrBytes> = None, 0..;
        acknowledge_error_code with_acknowledge_error_code: i16 = Default::default(), 0..;
        acknowledge_error_message with_acknowledge_error_message: Option<StrBytes> = None, 0..;
        current_leader with_current_leader: LeaderIdAndEpoch = Default::default(), 0..;
        records with_records: Option<Bytes> = Some(Default::default()), 0..;
        acquired_records with_acquired_records: Vec<AcquiredRecords> = Default::default(), 0..;
    });
    structure!(LeaderIdAndEpoch {
        leader_id with_leader_id: i32 = Default::default(), 0..;
        leader_epoch with_leader_epoch: i32 = Default::default(), 0..;
    });
    structure!(AcquiredRecords {
        first_offset with_first_offset: i64 = Default::default(), 0..;
        last_offset with_last_offset: i64 = Default::default(), 0..;
        delivery_count with_delivery_count: i16 = Default::default(), 0..;
    });
    structure!(NodeEndpoint {
        node_id with_node_id: BrokerId = Default::default(), 0..;
        host with_host: StrBytes = Default::default(), 0..;
        port with_port: i32 = Default::default(), 0..;
        rack with_rack: Option<StrBytes> = None, 0..;
    });
}

api!(79, ShareAcknowledgeRequest, ShareAcknowledgeResponse, 1..=2, 0);
pub use share_acknowledge_request::ShareAcknowledgeRequest;
pub mod share_acknowledge_request {
    use super::*;
    structure!(ShareAcknowledgeRequest {
        group_id with_group_id: Option<GroupId> = None, 0..;
        member_id with_member_id: Option<StrBytes> = Some(Default::default()), 0..;
        share_session_epoch with_share_session_epoch: i32 = Default::default(), 0..;
        is_renew_ack with_is_renew_ack: bool = false, 2..;
        topics with_topics: Vec<AcknowledgeTopic> = Default::default(), 0..;
    });
    structure!(AcknowledgeTopic {
        topic_id with_topic_id: Uuid = Default::default(), 0..;
        partitions with_partitions: Vec<AcknowledgePartition> = Default::default(), 0..;
    });
    structure!(AcknowledgePartition {
        partition_index with_partition_index: i32 = Default::default(), 0..;
        acknowledgement_batches with_acknowledgement_batches: Vec<AcknowledgementBatch> = Default::default(), 0..;
    });
    structure!(AcknowledgementBatch {
        first_offset with_first_offset: i64 = Default::default(), 0..;
        last_offset with_last_offset: i64 = Default::default(), 0..;
        acknowledge_types with_acknowledge_types: Vec<i8> = Default::default(), 0..;
    });
}
pub use share_acknowledge_response::ShareAcknowledgeResponse;
pub mod share_acknowledge_response {
    use super::*;
    structure!(ShareAcknowledgeResponse {
        throttle_time_ms with_throttle_time_ms: i32 = Default::default(), 0..;
        error_code with_error_code: i16 = Default::default(), 0..;
        error_message with_error_message: Option<StrBytes> = None, 0..;
        acquisition_lock_timeout_ms with_acquisition_lock_timeout_ms: i32 = Default::default(), 2..;
        responses with_responses: Vec<ShareAcknowledgeTopicResponse> = Default::default(), 0..;
        node_endpoints with_node_endpoints: Vec<NodeEndpoint> = Default::default(), 0..;
    });
    structure!(ShareAcknowledgeTopicResponse {
        topic_id with_topic_id: Uuid = Default::default(), 0..;
        partitions with_partitions: Vec<PartitionData> = Default::default(), 0..;
    });
    structure!(PartitionData {
        partition_index with_partition_index: i32 = Default::default(), 0..;
        error_code with_error_code: i16 = Default::default(), 0..;
        error_message with_error_message: Option<StrBytes> = None, 0..;
        current_leader with_current_leader: LeaderIdAndEpoch = Default::default(), 0..;
    });
    structure!(LeaderIdAndEpoch {
        leader_id with_leader_id: i32 = Default::default(), 0..;
        leader_epoch with_leader_epoch: i32 = Default::default(), 0..;
    });
    structure!(NodeEndpoint {
        node_id with_node_id: BrokerId = Default::default(), 0..;
        host with_host: StrBytes = Default::default(), 0..;
        port with_port: i32 = Default::default(), 0..;
        rack with_rack: Option<StrBytes> = None, 0..;
    });
}

api!(90, DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse, 0..=1, 0);
structure!(DescribeShareGroupOffsetsRequest {
    groups with_groups: Vec<DescribeShareGroupOffsetsRequestGroup> = Default::default(), 0..;
});
structure!(DescribeShareGroupOffsetsRequestGroup {
    group_id with_group_id: GroupId = Default::default(), 0..;
    topics with_topics: Option<Vec<DescribeShareGroupOffsetsRequestTopic>> = Some(Default::default()), 0..;
});
structure!(DescribeShareGroupOffsetsRequestTopic {
    topic_name with_topic_name: TopicName = Default::default(), 0..;
    partitions with_partitions: Vec<i32> = Default::default(), 0..;
});
structure!(DescribeShareGroupOffsetsResponse {
    throttle_time_ms with_throttle_time_ms: i32 = Default::default(), 0..;
    groups with_groups: Vec<DescribeShareGroupOffsetsResponseGroup> = Default::default(), 0..;
});
structure!(DescribeShareGroupOffsetsResponseGroup {
    group_id with_group_id: GroupId = Default::default(), 0..;
    topics with_topics: Vec<DescribeShareGroupOffsetsResponseTopic> = Default::default(), 0..;
    error_code with_error_code: i16 = Default::default(), 0..;
    error_message with_error_message: Option<StrBytes> = None, 0..;
});
structure!(DescribeShareGroupOffsetsResponseTopic {
    topic_name with_topic_name: TopicName = Default::default(), 0..;
    topic_id with_topic_id: Uuid = Default::default(), 0..;
    partitions with_partitions: Vec<DescribeShareGroupOffsetsResponsePartition> = Default::default(), 0..;
});
structure!(DescribeShareGroupOffsetsResponsePartition + extension {
    partition_index with_partition_index: i32 = Default::default(), 0..;
    start_offset with_start_offset: i64 = Default::default(), 0..;
    leader_epoch with_leader_epoch: i32 = Default::default(), 0..;
    lag with_lag: i64 = -1, 1..;
    error_code with_error_code: i16 = Default::default(), 0..;
    error_message with_error_message: Option<StrBytes> = None, 0..;
});

api!(88, StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse, 0..=0, 0);
pub use streams_group_heartbeat_request::StreamsGroupHeartbeatRequest;
pub mod streams_group_heartbeat_request {
    use super::*;
    structure!(StreamsGroupHeartbeatRequest {
        group_id with_group_id: GroupId = Default::default(), 0..;
        member_id with_member_id: StrBytes = Default::default(), 0..;
        member_epoch with_member_epoch: i32 = Default::default(), 0..;
        endpoint_information_epoch with_endpoint_information_epoch: i32 = Default::default(), 0..;
        instance_id with_instance_id: Option<StrBytes> = None, 0..;
        rack_id with_rack_id: Option<StrBytes> = None, 0..;
        rebalance_timeout_ms with_rebalance_timeout_ms: i32 = -1, 0..;
        topology with_topology: Option<Topology> = None, 0..;
        active_tasks with_active_tasks: Option<Vec<TaskIds>> = None, 0..;
        standby_tasks with_standby_tasks: Option<Vec<TaskIds>> = None, 0..;
        warmup_tasks with_warmup_tasks: Option<Vec<TaskIds>> = None, 0..;
        process_id with_process_id: Option<StrBytes> = None, 0..;
        user_endpoint with_user_endpoint: Option<Endpoint> = None, 0..;
        client_tags with_client_tags: Option<Vec<KeyValue>> = None, 0..;
        task_offsets with_task_offsets: Option<Vec<TaskOffset>> = None, 0..;
        task_end_offsets with_task_end_offsets: Option<Vec<TaskOffset>> = None, 0..;
        shutdown_application with_shutdown_application: bool = false, 0..;
    });
    structure!(Topology {
        epoch with_epoch: i32 = Default::default(), 0..;
        subtopologies with_subtopologies: Vec<Subtopology> = Default::default(), 0..;
    });
    structure!(Subtopology {
        subtopology_id with_subtopology_id: StrBytes = Default::default(), 0..;
        source_topics with_source_topics: Vec<TopicName> = Default::default(), 0..;
        source_topic_regex with_source_topic_regex: Vec<StrBytes> = Default::default(), 0..;
        state_changelog_topics with_state_changelog_topics: Vec<TopicInfo> = Default::default(), 0..;
        repartition_sink_topics with_repartition_sink_topics: Vec<TopicName> = Default::default(), 0..;
        repartition_source_topics with_repartition_source_topics: Vec<TopicInfo> = Default::default(), 0..;
        copartition_groups with_copartition_groups: Vec<CopartitionGroup> = Default::default(), 0..;
    });
    structure!(CopartitionGroup {
        source_topics with_source_topics: Vec<i16> = Default::default(), 0..;
        source_topic_regex with_source_topic_regex: Vec<i16> = Default::default(), 0..;
        repartition_source_topics with_repartition_source_topics: Vec<i16> = Default::default(), 0..;
    });
    structure!(KeyValue {
        key with_key: StrBytes = Default::default(), 0..;
        value with_value: StrBytes = Default::default(), 0..;
    });
    structure!(TopicInfo {
        name with_name: TopicName = Default::default(), 0..;
        partitions with_partitions: i32 = Default::default(), 0..;
        replication_factor with_replication_factor: i16 = Default::default(), 0..;
        topic_configs with_topic_configs: Vec<KeyValue> = Default::default(), 0..;
    });
    structure!(Endpoint {
        host with_host: StrBytes = Default::default(), 0..;
        port with_port: u16 = Default::default(), 0..;
    });
    structure!(TaskOffset {
        subtopology_id with_subtopology_id: StrBytes = Default::default(), 0..;
        partition with_partition: i32 = Default::default(), 0..;
        offset with_offset: i64 = Default::default(), 0..;
    });
    structure!(TaskIds {
        subtopology_id with_subtopology_id: StrBytes = Default::default(), 0..;
        partitions with_partitions: Vec<i32> = Default::default(), 0..;
    });
}
pub use streams_group_heartbeat_response::StreamsGroupHeartbeatResponse;
pub mod streams_group_heartbeat_response {
    use super::*;
    structure!(StreamsGroupHeartbeatResponse {
        throttle_time_ms with_throttle_time_ms: i32 = Default::default(), 0..;
        error_code with_error_code: i16 = Default::default(), 0..;
        error_message with_error_message: Option<StrBytes> = None, 0..;
        member_id with_member_id: StrBytes = Default::default(), 0..;
        member_epoch with_member_epoch: i32 = Default::default(), 0..;
        heartbeat_interval_ms with_heartbeat_interval_ms: i32 = Default::default(), 0..;
        acceptable_recovery_lag with_acceptable_recovery_lag: i32 = Default::default(), 0..;
        task_offset_interval_ms with_task_offset_interval_ms: i32 = Default::default(), 0..;
        status with_status: Option<Vec<Status>> = Some(Default::default()), 0..;
        active_tasks with_active_tasks: Option<Vec<TaskIds>> = None, 0..;
        standby_tasks with_standby_tasks: Option<Vec<TaskIds>> = None, 0..;
        warmup_tasks with_warmup_tasks: Option<Vec<TaskIds>> = None, 0..;
        endpoint_information_epoch with_endpoint_information_epoch: i32 = Default::default(), 0..;
        partitions_by_user_endpoint with_partitions_by_user_endpoint: Option<Vec<EndpointToPartitions>> = None, 0..;
    });
    structure!(EndpointToPartitions {
        user_endpoint with_user_endpoint: Endpoint = Default::default(), 0..;
        active_partitions with_active_partitions: Vec<TopicPartition> = Default::default(), 0..;
        standby_partitions with_standby_partitions: Vec<TopicPartition> = Default::default(), 0..;
    });
    structure!(Status {
        status_code with_status_code: i8 = Default::default(), 0..;
        status_detail with_status_detail: StrBytes = Default::default(), 0..;
    });
    structure!(TopicPartition {
        topic with_topic: TopicName = Default::default(), 0..;
        partitions with_partitions: Vec<i32> = Default::default(), 0..;
    });
    structure!(TaskIds {
        subtopology_id with_subtopology_id: StrBytes = Default::default(), 0..;
        partitions with_partitions: Vec<i32> = Default::default(), 0..;
    });
    structure!(Endpoint {
        host with_host: StrBytes = Default::default(), 0..;
        port with_port: u16 = Default::default(), 0..;
    });
}

api!(89, StreamsGroupDescribeRequest, StreamsGroupDescribeResponse, 0..=0, 0);
pub use streams_group_describe_request::StreamsGroupDescribeRequest;
pub(crate) mod streams_group_describe_request {
    use super::*;
    structure!(StreamsGroupDescribeRequest {
        group_ids with_group_ids: Vec<GroupId> = Default::default(), 0..;
        include_authorized_operations with_include_authorized_operations: bool = Default::default(), 0..;
    });
}
pub use streams_group_describe_response::StreamsGroupDescribeResponse;
pub mod streams_group_describe_response {
    use super::*;
    structure!(StreamsGroupDescribeResponse {
        throttle_time_ms with_throttle_time_ms: i32 = Default::default(), 0..;
        groups with_groups: Vec<DescribedGroup> = Default::default(), 0..;
    });
    structure!(DescribedGroup {
        error_code with_error_code: i16 = Default::default(), 0..;
        error_message with_error_message: Option<StrBytes> = None, 0..;
        group_id with_group_id: GroupId = Default::default(), 0..;
        group_state with_group_state: StrBytes = Default::default(), 0..;
        group_epoch with_group_epoch: i32 = Default::default(), 0..;
        assignment_epoch with_assignment_epoch: i32 = Default::default(), 0..;
        topology with_topology: Option<Topology> = None, 0..;
        members with_members: Vec<Member> = Default::default(), 0..;
        authorized_operations with_authorized_operations: i32 = -2147483648, 0..;
    });
    structure!(Topology {
        epoch with_epoch: i32 = Default::default(), 0..;
        subtopologies with_subtopologies: Option<Vec<Subtopology>> = None, 0..;
    });
    structure!(Subtopology {
        subtopology_id with_subtopology_id: StrBytes = Default::default(), 0..;
        source_topics with_source_topics: Vec<TopicName> = Default::default(), 0..;
        repartition_sink_topics with_repartition_sink_topics: Vec<TopicName> = Default::default(), 0..;
        state_changelog_topics with_state_changelog_topics: Vec<TopicInfo> = Default::default(), 0..;
        repartition_source_topics with_repartition_source_topics: Vec<TopicInfo> = Default::default(), 0..;
    });
    structure!(Member {
        member_id with_member_id: StrBytes = Default::default(), 0..;
        member_epoch with_member_epoch: i32 = Default::default(), 0..;
        instance_id with_instance_id: Option<StrBytes> = None, 0..;
        rack_id with_rack_id: Option<StrBytes> = None, 0..;
        client_id with_client_id: StrBytes = Default::default(), 0..;
        client_host with_client_host: StrBytes = Default::default(), 0..;
        topology_epoch with_topology_epoch: i32 = Default::default(), 0..;
        process_id with_process_id: StrBytes = Default::default(), 0..;
        user_endpoint with_user_endpoint: Option<Endpoint> = None, 0..;
        client_tags with_client_tags: Vec<KeyValue> = Default::default(), 0..;
        task_offsets with_task_offsets: Vec<TaskOffset> = Default::default(), 0..;
        task_end_offsets with_task_end_offsets: Vec<TaskOffset> = Default::default(), 0..;
        assignment with_assignment: Assignment = Default::default(), 0..;
        target_assignment with_target_assignment: Assignment = Default::default(), 0..;
        is_classic with_is_classic: bool = Default::default(), 0..;
    });
    structure!(Endpoint {
        host with_host: StrBytes = Default::default(), 0..;
        port with_port: u16 = Default::default(), 0..;
    });
    structure!(TaskOffset {
        subtopology_id with_subtopology_id: StrBytes = Default::default(), 0..;
        partition with_partition: i32 = Default::default(), 0..;
        offset with_offset: i64 = Default::default(), 0..;
    });
    structure!(Assignment {
        active_tasks with_active_tasks: Vec<TaskIds> = Default::default(), 0..;
        standby_tasks with_standby_tasks: Vec<TaskIds> = Default::default(), 0..;
        warmup_tasks with_warmup_tasks: Vec<TaskIds> = Default::default(), 0..;
    });
    structure!(TaskIds {
        subtopology_id with_subtopology_id: StrBytes = Default::default(), 0..;
        partitions with_partitions: Vec<i32> = Default::default(), 0..;
    });
    structure!(KeyValue {
        key with_key: StrBytes = Default::default(), 0..;
        value with_value: StrBytes = Default::default(), 0..;
    });
    structure!(TopicInfo {
        name with_name: TopicName = Default::default(), 0..;
        partitions with_partitions: i32 = Default::default(), 0..;
        replication_factor with_replication_factor: i16 = Default::default(), 0..;
        topic_configs with_topic_configs: Vec<KeyValue> = Default::default(), 0..;
    });
}

api!(19, CreateTopicsRequest, CreateTopicsResponse, 2..=7, 5);
structure!(CreateTopicsRequest {
    topics with_topics: Vec<CreatableTopic> = Default::default(), 0..;
    timeout_ms with_timeout_ms: i32 = 60000, 0..;
    validate_only with_validate_only: bool = false, 1..;
});
structure!(CreatableTopic {
    name with_name: TopicName = Default::default(), 0..;
    num_partitions with_num_partitions: i32 = Default::default(), 0..;
    replication_factor with_replication_factor: i16 = Default::default(), 0..;
    assignments with_assignments: Vec<CreatableReplicaAssignment> = Default::default(), 0..;
    configs with_configs: Vec<CreatableTopicConfig> = Default::default(), 0..;
});
structure!(CreatableReplicaAssignment {
    partition_index with_partition_index: i32 = Default::default(), 0..;
    broker_ids with_broker_ids: Vec<BrokerId> = Default::default(), 0..;
});
structure!(CreatableTopicConfig {
    name with_name: StrBytes = Default::default(), 0..;
    value with_value: Option<StrBytes> = Some(Default::default()), 0..;
});
structure!(CreateTopicsResponse {
    throttle_time_ms with_throttle_time_ms: i32 = Default::default(), 2..;
    topics with_topics: Vec<CreatableTopicResult> = Default::default(), 0..;
});
structure!(CreatableTopicResult + extension {
    name with_name: TopicName = Default::default(), 0..;
    topic_id with_topic_id: Uuid = Default::default(), 7..;
    error_code with_error_code: i16 = Default::default(), 0..;
    error_message with_error_message: Option<StrBytes> = Some(Default::default()), 1..;
    num_partitions with_num_partitions: i32 = -1, 5..;
    replication_factor with_replication_factor: i16 = -1, 5..;
    configs with_configs: Option<Vec<CreatableTopicConfigs>> = Some(Default::default()), 5..;
});
structure!(CreatableTopicConfigs {
    name with_name: StrBytes = Default::default(), 5..;
    value with_value: Option<StrBytes> = Some(Default::default()), 5..;
    read_only with_read_only: bool = Default::default(), 5..;
    config_source with_config_source: i8 = -1, 5..;
    is_sensitive with_is_sensitive: bool = Default::default(), 5..;
});

api!(20, DeleteTopicsRequest, DeleteTopicsResponse, 1..=6, 4);
structure!(DeleteTopicsRequest {
    topics with_topics: Vec<DeleteTopicState> = Default::default(), 6..;
    topic_names with_topic_names: Vec<TopicName> = Default::default(), 0..=5;
    timeout_ms with_timeout_ms: i32 = Default::default(), 0..;
});
structure!(DeleteTopicState {
    name with_name: Option<TopicName> = None, 6..;
    topic_id with_topic_id: Uuid = Default::default(), 6..;
});
structure!(DeleteTopicsResponse {
    throttle_time_ms with_throttle_time_ms: i32 = Default::default(), 1..;
    responses with_responses: Vec<DeletableTopicResult> = Default::default(), 0..;
});
structure!(DeletableTopicResult {
    name with_name: Option<TopicName> = Some(Default::default()), 0..;
    topic_id with_topic_id: Uuid = Default::default(), 6..;
    error_code with_error_code: i16 = Default::default(), 0..;
    error_message with_error_message: Option<StrBytes> = None, 5..;
});

api!(23, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse, 2..=4, 4);
structure!(OffsetForLeaderEpochRequest {
    replica_id with_replica_id: BrokerId = BrokerId(-2), 3..;
    topics with_topics: Vec<OffsetForLeaderTopic> = Default::default(), 0..;
});
structure!(OffsetForLeaderTopic {
    topic with_topic: TopicName = Default::default(), 0..;
    partitions with_partitions: Vec<OffsetForLeaderPartition> = Default::default(), 0..;
});
structure!(OffsetForLeaderPartition {
    partition with_partition: i32 = Default::default(), 0..;
    current_leader_epoch with_current_leader_epoch: i32 = -1, 2..;
    leader_epoch with_leader_epoch: i32 = Default::default(), 0..;
});
structure!(OffsetForLeaderEpochResponse {
    throttle_time_ms with_throttle_time_ms: i32 = Default::default(), 2..;
    topics with_topics: Vec<OffsetForLeaderTopicResult> = Default::default(), 0..;
});
structure!(OffsetForLeaderTopicResult {
    topic with_topic: TopicName = Default::default(), 0..;
    partitions with_partitions: Vec<EpochEndOffset> = Default::default(), 0..;
});
structure!(EpochEndOffset {
    error_code with_error_code: i16 = Default::default(), 0..;
    partition with_partition: i32 = Default::default(), 0..;
    leader_epoch with_leader_epoch: i32 = -1, 1..;
    end_offset with_end_offset: i64 = -1, 0..;
});

api!(29, DescribeAclsRequest, DescribeAclsResponse, 1..=3, 2);
structure!(DescribeAclsRequest {
    resource_type_filter with_resource_type_filter: i8 = Default::default(), 0..;
    resource_name_filter with_resource_name_filter: Option<StrBytes> = Some(Default::default()), 0..;
    pattern_type_filter with_pattern_type_filter: i8 = 3, 1..;
    principal_filter with_principal_filter: Option<StrBytes> = Some(Default::default()), 0..;
    host_filter with_host_filter: Option<StrBytes> = Some(Default::default()), 0..;
    operation with_operation: i8 = Default::default(), 0..;
    permission_type with_permission_type: i8 = Default::default(), 0..;
});
structure!(DescribeAclsResponse {
    throttle_time_ms with_throttle_time_ms: i32 = Default::default(), 0..;
    error_code with_error_code: i16 = Default::default(), 0..;
    error_message with_error_message: Option<StrBytes> = Some(Default::default()), 0..;
    resources with_resources: Vec<DescribeAclsResource> = Default::default(), 0..;
});
structure!(DescribeAclsResource {
    resource_type with_resource_type: i8 = Default::default(), 0..;
    resource_name with_resource_name: StrBytes = Default::default(), 0..;
    pattern_type with_pattern_type: i8 = 3, 1..;
    acls with_acls: Vec<AclDescription> = Default::default(), 0..;
});
structure!(AclDescription {
    principal with_principal: StrBytes = Default::default(), 0..;
    host with_host: StrBytes = Default::default(), 0..;
    operation with_operation: i8 = Default::default(), 0..;
    permission_type with_permission_type: i8 = Default::default(), 0..;
});

api!(30, CreateAclsRequest, CreateAclsResponse, 1..=3, 2);
structure!(CreateAclsRequest {
    creations with_creations: Vec<AclCreation> = Default::default(), 0..;
});
structure!(AclCreation {
    resource_type with_resource_type: i8 = Default::default(), 0..;
    resource_name with_resource_name: StrBytes = Default::default(), 0..;
    resource_pattern_type with_resource_pattern_type: i8 = 3, 1..;
    principal with_principal: StrBytes = Default::default(), 0..;
    host with_host: StrBytes = Default::default(), 0..;
    operation with_operation: i8 = Default::default(), 0..;
    permission_type with_permission_type: i8 = Default::default(), 0..;
});
structure!(CreateAclsResponse {
    throttle_time_ms with_throttle_time_ms: i32 = Default::default(), 0..;
    results with_results: Vec<AclCreationResult> = Default::default(), 0..;
});
structure!(AclCreationResult {
    error_code with_error_code: i16 = Default::default(), 0..;
    error_message with_error_message: Option<StrBytes> = Some(Default::default()), 0..;
});

api!(31, DeleteAclsRequest, DeleteAclsResponse, 1..=3, 2);
structure!(DeleteAclsRequest {
    filters with_filters: Vec<DeleteAclsFilter> = Default::default(), 0..;
});
structure!(DeleteAclsFilter {
    resource_type_filter with_resource_type_filter: i8 = Default::default(), 0..;
    resource_name_filter with_resource_name_filter: Option<StrBytes> = Some(Default::default()), 0..;
    pattern_type_filter with_pattern_type_filter: i8 = 3, 1..;
    principal_filter with_principal_filter: Option<StrBytes> = Some(Default::default()), 0..;
    host_filter with_host_filter: Option<StrBytes> = Some(Default::default()), 0..;
    operation with_operation: i8 = Default::default(), 0..;
    permission_type with_permission_type: i8 = Default::default(), 0..;
});
structure!(DeleteAclsResponse {
    throttle_time_ms with_throttle_time_ms: i32 = Default::default(), 0..;
    filter_results with_filter_results: Vec<DeleteAclsFilterResult> = Default::default(), 0..;
});
structure!(DeleteAclsFilterResult {
    error_code with_error_code: i16 = Default::default(), 0..;
    error_message with_error_message: Option<StrBytes> = Some(Default::default()), 0..;
    matching_acls with_matching_acls: Vec<DeleteAclsMatchingAcl> = Default::default(), 0..;
});
structure!(DeleteAclsMatchingAcl {
    error_code with_error_code: i16 = Default::default(), 0..;
    error_message with_error_message: Option<StrBytes> = Some(Default::default()), 0..;
    resource_type with_resource_type: i8 = Default::default(), 0..;
    resource_name with_resource_name: StrBytes = Default::default(), 0..;
    pattern_type with_pattern_type: i8 = 3, 1..;
    principal with_principal: StrBytes = Default::default(), 0..;
    host with_host: StrBytes = Default::default(), 0..;
    operation with_operation: i8 = Default::default(), 0..;
    permission_type with_permission_type: i8 = Default::default(), 0..;
});

api!(32, DescribeConfigsRequest, DescribeConfigsResponse, 1..=4, 4);
structure!(DescribeConfigsRequest {
    resources with_resources: Vec<DescribeConfigsResource> = Default::default(), 0..;
    include_synonyms with_include_synonyms: bool = false, 1..;
    include_documentation with_include_documentation: bool = false, 3..;
});
structure!(DescribeConfigsResource {
    resource_type with_resource_type: i8 = Default::default(), 0..;
    resource_name with_resource_name: StrBytes = Default::default(), 0..;
    configuration_keys with_configuration_keys: Option<Vec<StrBytes>> = Some(Default::default()), 0..;
});
structure!(DescribeConfigsResponse {
    throttle_time_ms with_throttle_time_ms: i32 = Default::default(), 0..;
    results with_results: Vec<DescribeConfigsResult> = Default::default(), 0..;
});
structure!(DescribeConfigsResult {
    error_code with_error_code: i16 = Default::default(), 0..;
    error_message with_error_message: Option<StrBytes> = Some(Default::default()), 0..;
    resource_type with_resource_type: i8 = Default::default(), 0..;
    resource_name with_resource_name: StrBytes = Default::default(), 0..;
    configs with_configs: Vec<DescribeConfigsResourceResult> = Default::default(), 0..;
});
structure!(DescribeConfigsResourceResult {
    name with_name: StrBytes = Default::default(), 0..;
    value with_value: Option<StrBytes> = Some(Default::default()), 0..;
    read_only with_read_only: bool = Default::default(), 0..;
    is_default with_is_default: bool = Default::default(), 0..=0;
    config_source with_config_source: i8 = -1, 1..;
    is_sensitive with_is_sensitive: bool = Default::default(), 0..;
    synonyms with_synonyms: Vec<DescribeConfigsSynonym> = Default::default(), 1..;
    config_type with_config_type: i8 = 0, 3..;
    documentation with_documentation: Option<StrBytes> = Some(Default::default()), 3..;
});
structure!(DescribeConfigsSynonym {
    name with_name: StrBytes = Default::default(), 1..;
    value with_value: Option<StrBytes> = Some(Default::default()), 1..;
    source with_source: i8 = Default::default(), 1..;
});

api!(34, AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse, 1..=2, 2);
structure!(AlterReplicaLogDirsRequest {
    dirs with_dirs: Vec<AlterReplicaLogDir> = Default::default(), 0..;
});
structure!(AlterReplicaLogDir {
    path with_path: StrBytes = Default::default(), 0..;
    topics with_topics: Vec<AlterReplicaLogDirTopic> = Default::default(), 0..;
});
structure!(AlterReplicaLogDirTopic {
    name with_name: TopicName = Default::default(), 0..;
    partitions with_partitions: Vec<i32> = Default::default(), 0..;
});
structure!(AlterReplicaLogDirsResponse {
    throttle_time_ms with_throttle_time_ms: i32 = Default::default(), 0..;
    results with_results: Vec<AlterReplicaLogDirTopicResult> = Default::default(), 0..;
});
structure!(AlterReplicaLogDirTopicResult {
    topic_name with_topic_name: TopicName = Default::default(), 0..;
    partitions with_partitions: Vec<AlterReplicaLogDirPartitionResult> = Default::default(), 0..;
});
structure!(AlterReplicaLogDirPartitionResult {
    partition_index with_partition_index: i32 = Default::default(), 0..;
    error_code with_error_code: i16 = Default::default(), 0..;
});

api!(38, CreateDelegationTokenRequest, CreateDelegationTokenResponse, 1..=3, 2);
structure!(CreateDelegationTokenRequest {
    owner_principal_type with_owner_principal_type: Option<StrBytes> = Some(Default::default()), 3..;
    owner_principal_name with_owner_principal_name: Option<StrBytes> = Some(Default::default()), 3..;
    renewers with_renewers: Vec<CreatableRenewers> = Default::default(), 0..;
    max_lifetime_ms with_max_lifetime_ms: i64 = Default::default(), 0..;
});
structure!(CreatableRenewers {
    principal_type with_principal_type: StrBytes = Default::default(), 0..;
    principal_name with_principal_name: StrBytes = Default::default(), 0..;
});
structure!(CreateDelegationTokenResponse {
    error_code with_error_code: i16 = Default::default(), 0..;
    principal_type with_principal_type: StrBytes = Default::default(), 0..;
    principal_name with_principal_name: StrBytes = Default::default(), 0..;
    token_requester_principal_type with_token_requester_principal_type: StrBytes = Default::default(), 3..;
    token_requester_principal_name with_token_requester_principal_name: StrBytes = Default::default(), 3..;
    issue_timestamp_ms with_issue_timestamp_ms: i64 = Default::default(), 0..;
    expiry_timestamp_ms with_expiry_timestamp_ms: i64 = Default::default(), 0..;
    max_timestamp_ms with_max_timestamp_ms: i64 = Default::default(), 0..;
    token_id with_token_id: StrBytes = Default::default(), 0..;
    hmac with_hmac: Bytes = Default::default(), 0..;
    throttle_time_ms with_throttle_time_ms: i32 = Default::default(), 0..;
});

api!(39, RenewDelegationTokenRequest, RenewDelegationTokenResponse, 1..=2, 2);
structure!(RenewDelegationTokenRequest {
    hmac with_hmac: Bytes = Default::default(), 0..;
    renew_period_ms with_renew_period_ms: i64 = Default::default(), 0..;
});
structure!(RenewDelegationTokenResponse {
    error_code with_error_code: i16 = Default::default(), 0..;
    expiry_timestamp_ms with_expiry_timestamp_ms: i64 = Default::default(), 0..;
    throttle_time_ms with_throttle_time_ms: i32 = Default::default(), 0..;
});

api!(40, ExpireDelegationTokenRequest, ExpireDelegationTokenResponse, 1..=2, 2);
structure!(ExpireDelegationTokenRequest {
    hmac with_hmac: Bytes = Default::default(), 0..;
    expiry_time_period_ms with_expiry_time_period_ms: i64 = Default::default(), 0..;
});
structure!(ExpireDelegationTokenResponse {
    error_code with_error_code: i16 = Default::default(), 0..;
    expiry_timestamp_ms with_expiry_timestamp_ms: i64 = Default::default(), 0..;
    throttle_time_ms with_throttle_time_ms: i32 = Default::default(), 0..;
});

api!(41, DescribeDelegationTokenRequest, DescribeDelegationTokenResponse, 1..=3, 2);
structure!(DescribeDelegationTokenRequest {
    owners with_owners: Option<Vec<DescribeDelegationTokenOwner>> = Some(Default::default()), 0..;
});
structure!(DescribeDelegationTokenOwner {
    principal_type with_principal_type: StrBytes = Default::default(), 0..;
    principal_name with_principal_name: StrBytes = Default::default(), 0..;
});
structure!(DescribeDelegationTokenResponse {
    error_code with_error_code: i16 = Default::default(), 0..;
    tokens with_tokens: Vec<DescribedDelegationToken> = Default::default(), 0..;
    throttle_time_ms with_throttle_time_ms: i32 = Default::default(), 0..;
});
structure!(DescribedDelegationToken {
    principal_type with_principal_type: StrBytes = Default::default(), 0..;
    principal_name with_principal_name: StrBytes = Default::default(), 0..;
    token_requester_principal_type with_token_requester_principal_type: StrBytes = Default::default(), 3..;
    token_requester_principal_name with_token_requester_principal_name: StrBytes = Default::default(), 3..;
    issue_timestamp with_issue_timestamp: i64 = Default::default(), 0..;
    expiry_timestamp with_expiry_timestamp: i64 = Default::default(), 0..;
    max_timestamp with_max_timestamp: i64 = Default::default(), 0..;
    token_id with_token_id: StrBytes = Default::default(), 0..;
    hmac with_hmac: Bytes = Default::default(), 0..;
    renewers with_renewers: Vec<DescribedDelegationTokenRenewer> = Default::default(), 0..;
});
structure!(DescribedDelegationTokenRenewer {
    principal_type with_principal_type: StrBytes = Default::default(), 0..;
    principal_name with_principal_name: StrBytes = Default::default(), 0..;
});
