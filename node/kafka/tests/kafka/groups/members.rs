//! Members of the classic protocol: JoinGroup, SyncGroup, Heartbeat, LeaveGroup.

use super::*;

fn joined(request: &Request) -> Response {
    let Request::Join(join) = request else { panic!("{request:?}") };
    Response::Join(Ok(Joined {
        member: "m-1".to_owned(),
        generation: 3,
        protocol_type: join.protocol_type.clone(),
        protocol: "range".to_owned(),
        leader: "m-1".to_owned(),
        skip_assignment: join.knows_skip_assignment,
        members: vec![JoinedMember {
            member: "m-1".to_owned(),
            instance: join.instance.clone(),
            metadata: join.protocols[0].metadata.clone(),
        }],
    }))
}

#[test]
fn the_defaults_of_a_join_depend_on_its_version() {
    run(async {
        let (backend, asked) = coordinated(joined);
        let mut last = 0;
        for version in 0..=9 {
            let request = JoinGroupRequest::sample(version);
            let answer = Client::connect(&backend).call(&request, version).await;
            assert_eq!((answer.error_code, answer.generation_id), (0, 3));
            assert_eq!((&*answer.member_id, &*answer.leader), ("m-1", "m-1"));
            assert_eq!(answer.protocol_name.as_deref(), Some("range"));
            assert_eq!(answer.skip_assignment, version == 9);
            assert_eq!(&answer.members[0].metadata[..], b"subscription");
            let Request::Join(join) = only(&asked) else { panic!("not a join") };
            assert!(join.accepted > last, "each connection has a higher number");
            last = join.accepted;
            let expected = Join {
                connection: 0,
                accepted: last,
                group: GROUP.to_owned(),
                member: String::new(),
                instance: (version >= 5).then(|| "first".to_owned()),
                client_id: "test".to_owned(),
                client_host: "/10.0.0.7".to_owned(),
                session_timeout: 10_000,
                rebalance_timeout: if version == 0 { 10_000 } else { 60_000 },
                protocol_type: "consumer".to_owned(),
                protocols: vec![Protocol {
                    name: "range".to_owned(),
                    metadata: b"subscription".to_vec(),
                }],
                knows_member_id_required: version >= 4,
                knows_skip_assignment: version == 9,
            };
            assert_eq!(join, expected, "version {version}");
        }
    });
}

#[test]
fn a_refused_join_returns_the_member_id_for_the_next_one() {
    run(async {
        let (backend, _) = coordinated(|_| {
            let member = "m-2".to_owned();
            Response::Join(Err(JoinError { code: ErrorCode::MemberIdRequired, member }))
        });
        for version in [4, 9] {
            let request = JoinGroupRequest::sample(version);
            let answer = Client::connect(&backend).call(&request, version).await;
            let expected = (ErrorCode::MemberIdRequired.code(), "m-2");
            assert_eq!((answer.error_code, &*answer.member_id), expected);
            let name = (version < 7).then(|| string(""));
            assert_eq!((answer.generation_id, answer.protocol_name), (-1, name));
        }
    });
}

/// A group that waits for its other members.
fn rebalancing() -> FakeBackend {
    let (backend, _) = coordinated(joined);
    backend.coordinate_by(|_, _| None);
    backend
}

async fn until(is_so: impl Fn() -> bool) {
    while !is_so() {
        yield_now().await;
    }
}

#[test]
fn a_waiting_member_delays_no_other_request_and_frees_its_memory() {
    run(async {
        let backend = rebalancing();
        let limits = ConnectionLimits::default();
        let mut waiting = Client::connect_with(&backend, limits.clone());
        let mut request = JoinGroupRequest::sample(9);
        request.unknown_tagged_fields.insert(99, vec![0; 900_000].into());
        waiting.send(&request, 9).await;
        until(|| backend.waiting_members.get() == 1).await;
        assert_eq!(limits.memory.requests.free(), limits.memory.requests.all());
        assert!(limits.memory.waiting.free() < limits.memory.waiting.all());
        let mut other = Client::connect_with(&backend, limits.clone());
        other.call(&ApiVersionsRequest::sample(3), 3).await;
        drop(waiting.stream);
        until(|| backend.waiting_members.get() == 0).await;
        until(|| limits.memory.waiting.free() == limits.memory.waiting.all()).await;
    });
}

#[test]
fn a_disconnect_cancels_the_clients_waiting_requests() {
    run(async {
        let backend = rebalancing();
        let mut client = Client::connect(&backend);
        client.send(&JoinGroupRequest::sample(5), 5).await;
        client.send(&SyncGroupRequest::default().with_group_id(group_id()), 3).await;
        until(|| backend.waiting_members.get() == 2).await;
        // The client may still read. Then it learns that it has to join again.
        client.stream.shutdown().await.expect("half closed");
        let joined = client.receive::<JoinGroupRequest>(1, 5).await;
        let synced = client.receive::<SyncGroupRequest>(2, 3).await;
        let rebalance = ErrorCode::RebalanceInProgress.code();
        assert_eq!((joined.error_code, synced.error_code), (rebalance, rebalance));
        assert_eq!(backend.waiting_members.get(), 0);
    });
}

#[test]
fn the_wait_of_a_member_ends_when_memory_is_short_and_responses_wait_behind_it() {
    run(async {
        let backend = rebalancing();
        let limits = ConnectionLimits::default();
        let mut client = Client::connect_with(&backend, limits.clone());
        client.send(&JoinGroupRequest::sample(5), 5).await;
        client.send(&ApiVersionsRequest::sample(3), 3).await;
        until(|| backend.waiting_members.get() == 1).await;
        let others = async {
            while limits.memory.answers.try_take(usize::MAX).is_none() {
                yield_now().await;
            }
        };
        let joined = tokio::select! {
            joined = client.receive::<JoinGroupRequest>(1, 5) => joined,
            () = others => panic!("there is not so much memory"),
        };
        assert_eq!(joined.error_code, ErrorCode::RebalanceInProgress.code());
        client.receive::<ApiVersionsRequest>(2, 3).await;
    });
}

#[test]
fn a_sync_request_reaches_the_coordinator_with_its_assignments() {
    run(async {
        let (backend, asked) = coordinated(|_| {
            Response::Sync(Ok(Synced {
                protocol_type: "consumer".to_owned(),
                protocol: "range".to_owned(),
                assignment: b"mine".to_vec(),
            }))
        });
        let assignment = sync_group_request::SyncGroupRequestAssignment::default()
            .with_member_id(string("m-2"))
            .with_assignment(b"yours"[..].into());
        let request = SyncGroupRequest::default()
            .with_group_id(group_id())
            .with_generation_id(3)
            .with_member_id(string("m-1"))
            .with_group_instance_id(Some(string("first")))
            .with_assignments(vec![assignment]);
        let mut client = Client::connect(&backend);
        // From version 5 on the request must contain the protocol.
        let nameless = client.call(&request, 5).await;
        assert_eq!(nameless.error_code, ErrorCode::InconsistentGroupProtocol.code());
        let request = request
            .with_protocol_type(Some(string("consumer")))
            .with_protocol_name(Some(string("range")));
        let answer = client.call(&request, 5).await;
        assert_eq!((answer.error_code, &answer.assignment[..]), (0, &b"mine"[..]));
        assert_eq!(answer.protocol_name.as_deref(), Some("range"));
        let expected = Sync {
            connection: 0,
            caller: caller(3),
            protocol_type: Some("consumer".to_owned()),
            protocol: Some("range".to_owned()),
            assignments: vec![Assignment {
                member: "m-2".to_owned(),
                assignment: b"yours".to_vec(),
            }],
        };
        assert_eq!(only(&asked), Request::Sync(expected));
    });
}

#[test]
fn a_heartbeat_gets_the_coordinators_response() {
    run(async {
        let illegal = ErrorCode::IllegalGeneration;
        let (backend, asked) = coordinated(move |_| Response::Heartbeat(Err(illegal)));
        let request = HeartbeatRequest::default()
            .with_group_id(group_id())
            .with_generation_id(8)
            .with_member_id(string("m-1"))
            .with_group_instance_id(Some(string("first")));
        let answer = Client::connect(&backend).call(&request, 4).await;
        assert_eq!(answer.error_code, illegal.code());
        assert_eq!(only(&asked), Request::Heartbeat(caller(8)));
    });
}

#[test]
fn members_leave_alone_or_together() {
    run(async {
        let unknown = ErrorCode::UnknownMemberId;
        let (backend, asked) = coordinated(move |request| match request {
            Request::Leave(leave) if leave.members.len() == 2 => {
                Response::Leave(Ok(vec![Ok(()), Err(unknown)]))
            }
            _ => Response::Leave(Ok(vec![Err(unknown)])),
        });
        let mut client = Client::connect(&backend);
        let request = LeaveGroupRequest::default().with_group_id(group_id());
        let answer = client.call(&request.clone().with_member_id(string("m-1")), 1).await;
        assert_eq!(answer.error_code, unknown.code());
        let leave = |members| Request::Leave(Leave { group: GROUP.to_owned(), members });
        assert_eq!(only(&asked), leave(vec![("m-1".to_owned(), None)]));
        let member = leave_group_request::MemberIdentity::default;
        let members = vec![
            member().with_member_id(string("m-1")),
            member().with_group_instance_id(Some(string("first"))),
        ];
        let answer = client.call(&request.with_members(members), 5).await;
        let errors: Vec<_> = answer.members.iter().map(|member| member.error_code).collect();
        assert_eq!((answer.error_code, errors), (0, vec![0, unknown.code()]));
        assert_eq!(answer.members[1].group_instance_id, Some(string("first")));
        let expected = vec![("m-1".to_owned(), None), (String::new(), Some("first".to_owned()))];
        assert_eq!(only(&asked), leave(expected));
    });
}

#[test]
fn errors_of_a_loading_coordinator_are_replaced_by_ones_that_clients_expect() {
    run(async {
        let backend = refusing(ErrorCode::CoordinatorLoadInProgress);
        let mut client = Client::connect(&backend);
        let joined = client.call(&JoinGroupRequest::sample(5), 5).await;
        assert_eq!(joined.error_code, ErrorCode::CoordinatorLoadInProgress.code());
        let sync = SyncGroupRequest::default().with_group_id(group_id());
        let synced = client.call(&sync, 3).await;
        assert_eq!(synced.error_code, ErrorCode::RebalanceInProgress.code());
        let heartbeat = HeartbeatRequest::default().with_group_id(group_id());
        assert_eq!(client.call(&heartbeat, 4).await.error_code, 0);
        let mut client = Client::connect(&refusing(ErrorCode::CoordinatorNotAvailable));
        let fetch = OffsetFetchRequest::default().with_group_id(group_id());
        let fetched = client.call(&fetch, 7).await;
        assert_eq!(fetched.error_code, ErrorCode::NotCoordinator.code());
    });
}
