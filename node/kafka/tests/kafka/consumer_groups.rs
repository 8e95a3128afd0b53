//! Groups of the consumer protocol: what the APIs ask their coordinator, and how they pass the
//! answer on.

use std::time::Duration;

use kraft_model::group::*;
use kraft_model::{ErrorCode, TopicId, TopicPartition};
use kraft_protocol::{Backend, Resource};
use proto_kafka::messages::consumer_group_heartbeat_request::TopicPartitions;
use proto_kafka::messages::*;
use uuid::Uuid;

use crate::client::{Client, run};
use crate::fake::FakeBackend;
use crate::groups::{GROUP, coordinated, group_id, only};
use crate::samples::{TOPIC, name, string};

fn join() -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest::default()
        .with_group_id(group_id())
        .with_member_id(string("m-1"))
        .with_rebalance_timeout_ms(60_000)
        .with_subscribed_topic_names(Some(vec![name(TOPIC)]))
        .with_topic_partitions(Some(Vec::new()))
}

fn partitions(topic: TopicId, partitions: &[i32]) -> Partitions {
    partitions.iter().map(|&partition| TopicPartition { topic, partition }).collect()
}

fn beat(assignment: Option<Partitions>, unresolved: Option<Unresolved>) -> Response {
    let member = "m-1".to_owned();
    Response::ConsumerHeartbeat(Ok(Beat {
        member,
        epoch: 3,
        interval: 500,
        assignment,
        unresolved,
    }))
}

#[test]
fn a_consumers_heartbeat_is_passed_on_with_its_answer() {
    run(async {
        let (backend, asked) = coordinated(|_| beat(Some(partitions(TopicId(9), &[0, 2])), None));
        let owned =
            TopicPartitions::default().with_topic_id(Uuid::from_u128(7)).with_partitions(vec![1]);
        let request = join()
            .with_member_epoch(2)
            .with_instance_id(Some(string("first")))
            .with_server_assignor(Some(string("range")))
            .with_topic_partitions(Some(vec![owned]));
        let mut client = Client::connect(&backend);
        let answer = client.call(&request, 1).await;
        assert_eq!((answer.error_code, answer.member_epoch), (0, 3));
        assert_eq!((answer.heartbeat_interval_ms, answer.member_id), (500, Some(string("m-1"))));
        let assigned = &answer.assignment.expect("an assignment").topic_partitions;
        assert_eq!((assigned.len(), &assigned[0].partitions), (1, &vec![0, 2]));
        assert_eq!(assigned[0].topic_id, Uuid::from_u128(9));
        let Request::ConsumerHeartbeat(heartbeat) = only(&asked) else { panic!("a heartbeat") };
        let expected = ConsumerHeartbeat {
            accepted: heartbeat.accepted,
            group: GROUP.to_owned(),
            member: "m-1".to_owned(),
            epoch: 2,
            client_id: "test".to_owned(),
            client_host: "/10.0.0.7".to_owned(),
            instance: Some("first".to_owned()),
            rack: None,
            rebalance_timeout: Some(60_000),
            topics: Some(vec![TOPIC.to_owned()]),
            pattern: None,
            assignor: Some("range".to_owned()),
            owned: Some(partitions(TopicId(7), &[1])),
            classic: None,
        };
        assert_eq!(heartbeat, expected);
        assert!(heartbeat.accepted > 0);
        let short = ConsumerGroupHeartbeatRequest::default()
            .with_group_id(group_id())
            .with_member_id(string("m-1"))
            .with_member_epoch(2);
        client.call(&short, 1).await;
        let Request::ConsumerHeartbeat(heartbeat) = only(&asked) else { panic!("a heartbeat") };
        assert_eq!(
            (heartbeat.rebalance_timeout, heartbeat.owned, heartbeat.topics),
            (None, None, None)
        );
    });
}

#[test]
fn a_heartbeat_that_says_too_little_does_not_reach_the_coordinator() {
    run(async {
        let (backend, asked) = coordinated(|_| beat(None, None));
        let mut client = Client::connect(&backend);
        let requests = [
            join().with_group_id(GroupId(string(""))),
            join().with_member_id(string("")),
            join().with_rebalance_timeout_ms(-1),
            join().with_topic_partitions(None),
            join().with_subscribed_topic_names(None),
            join().with_instance_id(Some(string(""))),
            join().with_member_epoch(-2),
            join().with_member_epoch(-3),
        ];
        for request in requests {
            let answer = client.call(&request, 1).await;
            assert_eq!(answer.error_code, ErrorCode::InvalidRequest.code(), "{request:?}");
            assert!(answer.error_message.is_some_and(|message| !message.is_empty()));
        }
        let invalid = join().with_subscribed_topic_regex(Some(string("(")));
        let answer = client.call(&invalid, 1).await;
        assert_eq!(answer.error_code, ErrorCode::InvalidRegularExpression.code());
        assert!(asked.borrow().is_empty());
        let nameless = join().with_member_id(string(""));
        assert_eq!(client.call(&nameless, 0).await.error_code, 0, "version 0 gets an id");
    });
}

#[test]
fn a_heartbeat_that_is_not_committed_in_time_closes_its_connection() {
    run(async {
        let (backend, _) = coordinated(|_| Response::NotCoordinator);
        backend.coordinate_by(|_, _| Some(Err(ErrorCode::RequestTimedOut)));
        let mut client = Client::connect(&backend);
        client.send(&join(), 1).await;
        assert_eq!(
            client.frame().await,
            None,
            "the client would wait for an assignment that was lost"
        );
    });
}

#[test]
fn a_pattern_matches_only_topics_that_the_client_may_see() {
    run(async {
        let topic =
            |name: &str| KnownTopic { name: name.to_owned(), id: TopicId(1), partitions: 1 };
        let among = Topics::from(vec![topic(TOPIC), topic("order-secret"), topic("others")]);
        let version = among.version();
        let (backend, asked) = coordinated(move |request| match request {
            Request::ConsumerHeartbeat(_) => {
                let unresolved = Unresolved { pattern: "order.*".to_owned(), among: among.clone() };
                beat(None, Some(unresolved))
            }
            _ => Response::ResolvePattern,
        });
        backend.authorize_by(|_, resource| resource != Resource::Topic("order-secret"));
        let request = join().with_subscribed_topic_regex(Some(string("order.*")));
        assert_eq!(Client::connect(&backend).call(&request, 1).await.error_code, 0);
        let (_, resolved) = asked.take().pop().expect("two requests");
        let (group, pattern) = (GROUP.to_owned(), "order.*".to_owned());
        let topics = [TOPIC.to_owned()].into();
        assert_eq!(resolved, Request::ResolvePattern { group, pattern, topics, version });
    });
}

#[test]
fn a_pattern_waits_for_the_turn_of_its_user_while_other_requests_are_served() {
    run(async {
        let (backend, asked) = coordinated(|_| beat(None, None));
        let limits = kraft_protocol::ConnectionLimits::default();
        let turn = limits.memory.turns.slow_work.clone().lock_owned().await;
        let mut client = Client::connect_with(&backend, limits.clone());
        let request = join().with_subscribed_topic_regex(Some(string("order.*")));
        let id = client.send(&request, 1).await;
        assert_eq!(Client::connect_with(&backend, limits).call(&join(), 1).await.error_code, 0);
        assert_eq!(asked.borrow().len(), 1);
        drop(turn);
        assert_eq!(client.receive::<ConsumerGroupHeartbeatRequest>(id, 1).await.error_code, 0);
    });
}

#[test]
fn a_consumer_group_is_described_with_the_names_of_its_topics() {
    run(async {
        let (backend, _) = coordinated(|_| Response::NotCoordinator);
        let topic = backend.image().topic_ids[TOPIC];
        backend.coordinate_by(move |_, request| {
            Some(Ok(Response::DescribeConsumerGroup(match request {
                Request::DescribeConsumerGroup { group } if group == GROUP => {
                    Ok(ConsumerGroupDescription {
                        phase: GroupPhase::Reconciling,
                        epoch: 4,
                        assignment_epoch: 3,
                        assignor: "uniform".to_owned(),
                        members: [None, Some(ClassicMember::default())]
                            .map(|classic| DescribedConsumer {
                                member: "m-1".to_owned(),
                                epoch: 2,
                                subscriber: Subscriber {
                                    client_id: "test".to_owned(),
                                    topics: [TOPIC.to_owned()].into(),
                                    classic,
                                    ..Subscriber::default()
                                },
                                assigned: partitions(topic, &[0, 1]),
                                target: partitions(TopicId(99), &[0]),
                            })
                            .into(),
                    })
                }
                _ => Err(ErrorCode::GroupIdNotFound),
            })))
        });
        let request = ConsumerGroupDescribeRequest::default()
            .with_group_ids(vec![group_id(), GroupId(string("nobody"))])
            .with_include_authorized_operations(true);
        let mut client = Client::connect(&backend);
        for (version, types) in [(0, [-1, -1]), (1, [1, 0])] {
            let groups = client.call(&request, version).await.groups;
            let group = &groups[0];
            assert_eq!((&*group.group_state, &*group.assignor_name), ("Reconciling", "uniform"));
            assert_eq!((group.group_epoch, group.assignment_epoch), (4, 3));
            // Read, delete, describe, describe and alter the configuration.
            assert_eq!(group.authorized_operations, 0b1101_0100_1000);
            let member = &group.members[0];
            assert_eq!(member.member_epoch, 2);
            assert_eq!([0, 1].map(|at| group.members[at].member_type), types);
            let assigned = &member.assignment.topic_partitions[0];
            assert_eq!((&assigned.topic_name, &assigned.partitions), (&name(TOPIC), &vec![0, 1]));
            assert!(member.target_assignment.topic_partitions.is_empty(), "there is no such topic");
            assert_eq!(groups[1].error_code, ErrorCode::GroupIdNotFound.code());
        }
    });
}

/// The interval in the response to a heartbeat that arrives `late` after the last response.
async fn interval_after(client: &mut Client, late: Duration) -> i32 {
    tokio::time::advance(late).await;
    client.call(&join(), 1).await.heartbeat_interval_ms
}

#[test]
fn a_slow_connection_gets_more_time_between_heartbeats() {
    run(async {
        tokio::time::pause();
        let (backend, _) = coordinated(|_| beat(None, None));
        for (round_trip, interval) in [(10, 500), (1_500, 4_500), (3_000, 5_000)] {
            let mut client = Client::connect(&backend);
            client.call(&ApiVersionsRequest::default(), 0).await;
            let round_trip = Duration::from_millis(round_trip);
            assert_eq!(interval_after(&mut client, round_trip).await, interval);
            let later = round_trip + Duration::from_secs(1);
            assert_eq!(interval_after(&mut client, later).await, interval, "it does not grow");
            assert_eq!(interval_after(&mut client, Duration::ZERO).await, 500, "it is quick now");
        }
    });
}

#[test]
fn an_operator_can_lengthen_the_time_between_heartbeats() {
    run(async {
        let backend =
            FakeBackend::with_settings(&[("group.consumer.min.heartbeat.interval.ms", "5000")]);
        backend.add_topic(OFFSETS_TOPIC, 1);
        backend.coordinate_by(|_, _| Some(Ok(beat(None, None))));
        let answer = Client::connect(&backend).call(&join(), 1).await;
        assert_eq!(answer.heartbeat_interval_ms, 5_000);
    });
}
