//! Made by node/kafka/shapes.py from the message definitions of Apache Kafka 4.3.1. Do not edit.

use bytes::BytesMut;
use proto_kafka::protocol::buf::ByteBufMut;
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
structure!(DescribeLogDirsRequest {
    topics with_topics: Option<Vec<DescribableLogDirTopic>> = Some(Default::default()), 0..;
});
structure!(DescribableLogDirTopic {
    topic with_topic: TopicName = Default::default(), 0..;
    partitions with_partitions: Vec<i32> = Default::default(), 0..;
});
structure!(DescribeLogDirsResponse {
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
