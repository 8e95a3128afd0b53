//! OffsetCommit, OffsetFetch and OffsetDelete.

use super::*;

fn commit(topic: &str, partitions: &[i32]) -> offset_commit_request::OffsetCommitRequestTopic {
    let partitions = partitions.iter().map(|&index| {
        offset_commit_request::OffsetCommitRequestPartition::default()
            .with_partition_index(index)
            .with_committed_offset(40 + i64::from(index))
            .with_committed_leader_epoch(if index == 0 { -1 } else { 5 })
            .with_committed_metadata((index == 1).then(|| string("note")))
    });
    offset_commit_request::OffsetCommitRequestTopic::default()
        .with_name(name(topic))
        .with_partitions(partitions.collect())
}

#[test]
fn offsets_are_committed_where_the_partition_exists_and_each_gets_its_own_result() {
    run(async {
        let too_large = ErrorCode::OffsetMetadataTooLarge;
        let (backend, asked) =
            coordinated(move |_| Response::CommitOffsets(Ok(vec![Ok(()), Err(too_large), Ok(())])));
        let request = OffsetCommitRequest::default()
            .with_group_id(group_id())
            .with_generation_id_or_member_epoch(3)
            .with_member_id(string("m-1"))
            .with_group_instance_id(Some(string("first")))
            .with_topics(vec![
                commit("missing", &[0]),
                commit(TOPIC, &[0, 9, 1, 2]),
                commit(TOPIC, &[1]),
            ]);
        let answer = Client::connect(&backend).call(&request, 9).await;
        let errors = answer.topics.iter().map(|topic| {
            topic.partitions.iter().map(|partition| partition.error_code).collect::<Vec<_>>()
        });
        let unknown = ErrorCode::UnknownTopicOrPartition.code();
        assert_eq!(
            errors.collect::<Vec<_>>(),
            [vec![unknown], vec![0, unknown, too_large.code(), 0], vec![too_large.code()]]
        );
        let offset = |partition: i32, leader_epoch, metadata: &str| OffsetToCommit {
            topic: TOPIC.to_owned(),
            topic_id: backend.image().topic_ids[TOPIC],
            partition,
            offset: Offset(40 + i64::from(partition)),
            leader_epoch,
            metadata: metadata.to_owned(),
        };
        let epoch = Some(LeaderEpoch(5));
        let Request::CommitOffsets(asked) = only(&asked) else { panic!("not a commit") };
        let expected = CommitOffsets {
            accepted: asked.accepted,
            caller: caller(3),
            version: 9,
            retention: None,
            offsets: vec![offset(0, None, ""), offset(1, epoch, "note"), offset(2, epoch, "")],
        };
        assert_eq!(asked, expected);
        assert!(asked.accepted > 0, "connections have numbers from 1");
    });
}

#[test]
fn a_refused_commit_is_refused_for_each_partition() {
    run(async {
        let fenced = ErrorCode::FencedInstanceId;
        let (backend, asked) = coordinated(move |_| Response::CommitOffsets(Err(fenced)));
        let request = OffsetCommitRequest::default()
            .with_group_id(group_id())
            .with_retention_time_ms(5_000)
            .with_topics(vec![commit(TOPIC, &[0, 1])]);
        let answer = Client::connect(&backend).call(&request, 2).await;
        let partitions = &answer.topics[0].partitions;
        assert!(partitions.iter().all(|partition| partition.error_code == fenced.code()));
        let Request::CommitOffsets(asked) = only(&asked) else { panic!("not a commit") };
        assert_eq!((asked.version, asked.retention), (2, Some(5_000)));
    });
}

/// Offset 42 in partition 1 of each topic, and none in the others.
fn fetched(request: &Request) -> Response {
    let Request::FetchOffsets(fetch) = request else { panic!("{request:?}") };
    let named = |topics: &Vec<TopicToFetch>| {
        assert!(topics.iter().all(|it| it.id != TopicId::ZERO), "all of them exist");
        topics.iter().map(|it| (it.topic.clone(), it.partitions.clone())).collect()
    };
    let topics = fetch.topics.as_ref().map_or_else(
        || vec![(TOPIC.to_owned(), vec![0, 1]), ("secret".to_owned(), vec![1])],
        named,
    );
    let offset = |partition| FetchedOffset {
        partition,
        topic_id: TopicId::ZERO,
        committed: Ok((partition == 1).then(|| Committed {
            offset: Offset(42),
            leader_epoch: Some(LeaderEpoch(5)),
            metadata: "note".to_owned(),
        })),
    };
    let offsets = topics.into_iter().map(|(topic, partitions)| FetchedTopic {
        topic,
        partitions: partitions.into_iter().map(offset).collect(),
    });
    Response::FetchOffsets(Ok(offsets.collect()))
}

#[test]
fn offsets_are_fetched_for_one_group_or_for_several() {
    run(async {
        let (backend, asked) = coordinated(fetched);
        let mut client = Client::connect(&backend);
        let topic = offset_fetch_request::OffsetFetchRequestTopic::default()
            .with_name(name(TOPIC))
            .with_partition_indexes(vec![0, 1]);
        let request =
            OffsetFetchRequest::default().with_group_id(group_id()).with_topics(Some(vec![topic]));
        for version in 1..=7 {
            let answer = client.call(&request, version).await;
            let partitions = answer.topics[0].partitions.iter();
            let found: Vec<_> = partitions.map(|it| (it.committed_offset, it.error_code)).collect();
            assert_eq!((answer.error_code, found), (0, vec![(-1, 0), (42, 0)]));
            let epoch = if version >= 5 { 5 } else { -1 };
            assert_eq!(answer.topics[0].partitions[1].committed_leader_epoch, epoch);
            only(&asked);
        }
        let topic = offset_fetch_request::OffsetFetchRequestTopics::default()
            .with_name(name(TOPIC))
            .with_partition_indexes(vec![1]);
        let group = offset_fetch_request::OffsetFetchRequestGroup::default()
            .with_group_id(group_id())
            .with_topics(Some(vec![topic]));
        let other = group.clone().with_group_id(GroupId(string("others")));
        let request =
            OffsetFetchRequest::default().with_groups(vec![group, other]).with_require_stable(true);
        let answer = client.call(&request, 9).await;
        let offsets = answer.groups.iter().map(|group| {
            let partition = &group.topics[0].partitions[0];
            (group.group_id.as_str(), partition.committed_offset, partition.metadata.as_deref())
        });
        assert_eq!(
            offsets.collect::<Vec<_>>(),
            [(GROUP, 42, Some("note")), ("others", 42, Some("note"))]
        );
        let is_stable = |request: &Request| matches!(request, Request::FetchOffsets(fetch) if fetch.require_stable);
        assert!(asked.borrow().iter().all(|(_, request)| is_stable(request)));
    });
}

#[test]
fn offsets_of_topics_that_the_client_may_not_describe_stay_hidden() {
    run(async {
        let (backend, _) = coordinated(fetched);
        backend.authorize_by(|_, resource| resource != Resource::Topic("secret"));
        let mut client = Client::connect(&backend);
        let all = OffsetFetchRequest::default().with_group_id(group_id()).with_topics(None);
        let names = client.call(&all, 7).await.topics.into_iter().map(|topic| topic.name);
        assert_eq!(names.collect::<Vec<_>>(), [name(TOPIC)]);
        let topic = offset_fetch_request::OffsetFetchRequestTopic::default()
            .with_name(name("secret"))
            .with_partition_indexes(vec![1]);
        let answer = client.call(&all.with_topics(Some(vec![topic])), 7).await;
        let partition = &answer.topics[0].partitions[0];
        let denied = ErrorCode::TopicAuthorizationFailed.code();
        assert_eq!((partition.error_code, partition.committed_offset), (denied, -1));
    });
}

#[test]
fn offsets_of_a_deleted_topic_are_not_those_of_a_new_one_with_its_name() {
    run(async {
        let offset = |partition, topic_id| FetchedOffset {
            partition,
            topic_id,
            committed: Ok(Some(Committed {
                offset: Offset(1_000),
                leader_epoch: None,
                metadata: String::new(),
            })),
        };
        let (backend, _) = coordinated(move |_| {
            let partitions = vec![offset(0, TopicId(99)), offset(1, TopicId::ZERO)];
            Response::FetchOffsets(Ok(vec![FetchedTopic { topic: TOPIC.to_owned(), partitions }]))
        });
        let all = OffsetFetchRequest::default().with_group_id(group_id()).with_topics(None);
        let answer = Client::connect(&backend).call(&all, 7).await;
        let partitions = answer.topics[0].partitions.iter().map(|it| it.partition_index);
        assert_eq!(partitions.collect::<Vec<_>>(), [1]);
    });
}

#[test]
fn the_oldest_version_of_offset_fetch_has_errors_only_for_partitions() {
    run(async {
        let backend = refusing(ErrorCode::CoordinatorLoadInProgress);
        let topic = offset_fetch_request::OffsetFetchRequestTopic::default()
            .with_name(name(TOPIC))
            .with_partition_indexes(vec![1]);
        let request =
            OffsetFetchRequest::default().with_group_id(group_id()).with_topics(Some(vec![topic]));
        let loading = ErrorCode::CoordinatorLoadInProgress.code();
        let mut client = Client::connect(&backend);
        let answer = client.call(&request, 1).await;
        assert_eq!(answer.topics[0].partitions[0].error_code, loading);
        let answer = client.call(&request, 2).await;
        assert_eq!((answer.error_code, answer.topics.len()), (loading, 0));
    });
}

#[test]
fn deleted_offsets_get_a_result_each() {
    run(async {
        let subscribed = ErrorCode::GroupSubscribedToTopic;
        let (backend, asked) =
            coordinated(move |_| Response::DeleteOffsets(Ok(vec![Err(subscribed), Ok(())])));
        let partitions = [0, 9, 2, 0].map(|index| {
            offset_delete_request::OffsetDeleteRequestPartition::default()
                .with_partition_index(index)
        });
        let topic = offset_delete_request::OffsetDeleteRequestTopic::default()
            .with_name(name(TOPIC))
            .with_partitions(partitions.into());
        let request =
            OffsetDeleteRequest::default().with_group_id(group_id()).with_topics(vec![topic]);
        let answer = Client::connect(&backend).call(&request, 0).await;
        let errors: Vec<_> = answer.topics[0].partitions.iter().map(|it| it.error_code).collect();
        let unknown = ErrorCode::UnknownTopicOrPartition.code();
        assert_eq!(errors, [subscribed.code(), unknown, 0, subscribed.code()]);
        let partitions = vec![(TOPIC.to_owned(), 0), (TOPIC.to_owned(), 2)];
        assert_eq!(only(&asked), Request::DeleteOffsets { group: GROUP.to_owned(), partitions });
    });
}
