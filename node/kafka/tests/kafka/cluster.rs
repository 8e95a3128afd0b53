//! The cluster: replicas, elections, the quorum, log directories and what is not served.

use kraft_model::access::{
    self, Acl, Entry, Pattern, PatternType, Permission, Principal, ResourceType,
};
use kraft_model::{ErrorCode, NodeId, TopicPartition};
use kraft_protocol::Backend;
use proto_kafka::messages::*;

use crate::client::{Client, run};
use crate::fake::FakeBackend;
use crate::samples::{Sample, TOPIC, name, string};

#[test]
fn a_running_reassignment_is_listed_and_a_changed_replication_factor_can_be_refused() {
    run(async {
        let backend = FakeBackend::new();
        let topic = backend.add_topic(TOPIC, 2);
        backend.edit_partition(TopicPartition { topic, partition: 1 }, |partition| {
            partition.replicas.push(NodeId(2));
            partition.adding.push(NodeId(2));
        });
        let mut client = Client::connect(&backend);
        let all = ListPartitionReassignmentsRequest::default().with_topics(None);
        let response = client.call(&all, 0).await;
        let partitions = &response.topics[0].partitions;
        assert_eq!(partitions.len(), 1);
        assert_eq!(
            (partitions[0].partition_index, &*partitions[0].adding_replicas),
            (1, &[BrokerId(2)][..])
        );

        let mut request = AlterPartitionReassignmentsRequest::sample(1);
        request.topics[0].partitions[0].replicas = Some(vec![BrokerId(1), BrokerId(2)]);
        let response = client.call(&request, 1).await;
        assert_eq!(response.responses[0].partitions[0].error_code, 0);
        request.allow_replication_factor_change = false;
        let response = client.call(&request, 1).await;
        let error = ErrorCode::InvalidReplicationFactor.code();
        assert_eq!(response.responses[0].partitions[0].error_code, error);
    });
}

#[test]
fn elections_are_answered_partition_by_partition_in_every_version() {
    run(async {
        let backend = FakeBackend::new();
        backend.add_topic(TOPIC, 1);
        let mut client = Client::connect(&backend);
        let unknown = ErrorCode::UnknownTopicOrPartition.code();
        for version in 0..=2 {
            let response = client.call(&ElectLeadersRequest::sample(version), version).await;
            let results = &response.replica_election_results[0].partition_result;
            let mut results: Vec<_> =
                results.iter().map(|r| (r.partition_id, r.error_code)).collect();
            results.sort();
            assert_eq!(results, [(0, ErrorCode::ElectionNotNeeded.code()), (99, unknown)]);
        }
    });
}

#[test]
fn the_cluster_is_described_with_fenced_brokers_only_on_request_and_never_by_controllers() {
    run(async {
        let mut client = Client::connect(&FakeBackend::new());
        let request = DescribeClusterRequest::default();
        assert_eq!(client.call(&request, 2).await.brokers.len(), 1);
        let with_fenced = request.clone().with_include_fenced_brokers(true);
        let brokers = client.call(&with_fenced, 2).await.brokers;
        assert_eq!(brokers.iter().filter(|broker| broker.is_fenced).count(), 2);
        let controllers = request.with_endpoint_type(2);
        assert_eq!(client.call(&controllers, 1).await.error_code, 114);
    });
}

#[test]
fn the_quorum_is_described_for_the_metadata_topic_only() {
    run(async {
        let mut client = Client::connect(&FakeBackend::new());
        let mut request = DescribeQuorumRequest::sample(2);
        let response = client.call(&request, 2).await;
        let partition = &response.topics[0].partitions[0];
        assert_eq!((partition.error_code, partition.leader_id), (0, BrokerId(3000)));
        assert_eq!(partition.current_voters[0].log_end_offset, 12);
        request.topics[0].topic_name = name(TOPIC);
        let response = client.call(&request, 2).await;
        let error = ErrorCode::UnknownTopicOrPartition.code();
        assert_eq!(response.topics[0].partitions[0].error_code, error);
    });
}

#[test]
fn a_log_directory_is_described_with_the_sizes_of_the_requested_partitions() {
    run(async {
        let backend = FakeBackend::new();
        backend.add_topic(TOPIC, 1);
        let mut client = Client::connect(&backend);
        client.call(&ProduceRequest::sample(9), 9).await;
        let response = client.call(&DescribeLogDirsRequest::sample(4), 4).await;
        let dir = &response.results[0];
        assert_eq!((&*dir.log_dir, dir.total_bytes), ("/data", 1000));
        assert!(dir.topics[0].partitions[0].partition_size > 61);
    });
}

#[test]
fn topics_and_brokers_have_configurations_and_clients_have_no_quotas() {
    run(async {
        let backend = FakeBackend::new();
        backend.add_topic(TOPIC, 1);
        let mut client = Client::connect(&backend);
        let mut listed = async |types: &[i8], version| {
            let request = ListConfigResourcesRequest::default().with_resource_types(types.to_vec());
            let resources = client.call(&request, version).await.config_resources.into_iter();
            let names = resources.map(|it| (it.resource_type, it.resource_name.to_string()));
            names.collect::<Vec<_>>()
        };
        assert_eq!(listed(&[], 0).await, [], "version 0 lists subscriptions to client metrics");
        assert_eq!(listed(&[2], 1).await, [(2, TOPIC.to_owned())]);
        let brokers = ["1", "2", "3"].map(|id| (4, id.to_owned()));
        assert_eq!(listed(&[4], 1).await, brokers);
        assert_eq!(listed(&[], 1).await.len(), 7, "with the loggers of each broker");
        let quotas = client.call(&DescribeClientQuotasRequest::default(), 1).await;
        assert_eq!((quotas.error_code, quotas.entries), (0, Some(Vec::new())));
    });
}

#[test]
fn requests_for_acls_are_refused_as_by_a_broker_without_an_authorizer() {
    run(async {
        let mut client = Client::connect(&FakeBackend::new());
        let disabled = ErrorCode::SecurityDisabled.code();
        let described = client.call(&DescribeAclsRequest::default(), 3).await;
        assert_eq!(described.error_code, disabled);
        let create = CreateAclsRequest::default().with_creations(vec![Default::default(); 2]);
        let created = client.call(&create, 3).await.results;
        assert_eq!(created.iter().map(|it| it.error_code).collect::<Vec<_>>(), [disabled; 2]);
        let delete = DeleteAclsRequest::default().with_filters(vec![Default::default(); 2]);
        let deleted = client.call(&delete, 3).await.filter_results;
        assert_eq!(deleted.iter().map(|it| it.error_code).collect::<Vec<_>>(), [disabled; 2]);
    });
}

/// The filter of Kafka's tool for all ACLs.
fn all_acls() -> DescribeAclsRequest {
    DescribeAclsRequest::default()
        .with_resource_type_filter(1)
        .with_resource_name_filter(None)
        .with_principal_filter(None)
        .with_host_filter(None)
        .with_pattern_type_filter(1)
        .with_operation(1)
        .with_permission_type(1)
}

#[test]
fn acls_are_described_by_resource() {
    run(async {
        let authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
        let backend = FakeBackend::with_settings(&[("authorizer.class.name", authorizer)]);
        let on = |name: &str| Pattern {
            resource: ResourceType::Topic,
            pattern: PatternType::Literal,
            name: name.to_owned(),
        };
        let entry = |user| Entry {
            principal: Principal::user(user),
            host: "*".to_owned(),
            operation: access::Operation::Read,
            permission: Permission::Allow,
        };
        backend.edit(|image| {
            for (name, user) in [("a", "ann"), ("b", "ann"), ("a", "bob")] {
                image.acls.insert(Acl { on: on(name), entry: entry(user) });
            }
        });
        let mut client = Client::connect(&backend);
        let described = client.call(&all_acls(), 3).await;
        let users = |nth: usize| described.resources[nth].acls.iter().map(|acl| &*acl.principal);
        assert_eq!((described.error_code, described.resources.len()), (0, 2));
        assert_eq!(users(0).collect::<Vec<_>>(), ["User:ann", "User:bob"]);
        assert_eq!(users(1).collect::<Vec<_>>(), ["User:ann"]);
        let wrong = client.call(&all_acls().with_operation(99), 3).await;
        assert_eq!(wrong.error_code, ErrorCode::InvalidRequest.code());
    });
}

/// Kafka accepts a name, which never matches.
#[test]
fn an_acl_needs_the_address_of_a_host() {
    run(async {
        let authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
        let backend = FakeBackend::with_settings(&[("authorizer.class.name", authorizer)]);
        let creation = create_acls_request::AclCreation::default()
            .with_resource_type(2)
            .with_resource_name(string(TOPIC))
            .with_resource_pattern_type(3)
            .with_principal(string("User:ann"))
            .with_host(string("localhost"))
            .with_operation(3)
            .with_permission_type(3);
        let create = CreateAclsRequest::default().with_creations(vec![creation]);
        let created = Client::connect(&backend).call(&create, 3).await.results.remove(0);
        assert_eq!(created.error_code, ErrorCode::InvalidRequest.code());
        assert!(created.error_message.is_some_and(|it| it.contains("is not an IP address")));
    });
}

/// Its logs would no longer count, and it may have the only complete ones.
#[test]
fn a_running_broker_is_not_unregistered() {
    run(async {
        let backend = FakeBackend::new();
        let running = backend.image().brokers.keys().next().copied().expect("there is one");
        let request = UnregisterBrokerRequest::default().with_broker_id(BrokerId(running.0));
        let response = Client::connect(&backend).call(&request, 0).await;
        assert_eq!(response.error_code, ErrorCode::InvalidRequest.code());
    });
}
