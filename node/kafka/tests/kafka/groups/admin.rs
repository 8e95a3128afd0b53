//! ListGroups, DescribeGroups and DeleteGroups.

use super::*;

fn listed(group: &str, phase: GroupPhase) -> ListedGroup {
    let (group, protocol_type) = (group.to_owned(), "consumer".to_owned());
    ListedGroup { group, kind: GroupKind::Classic, protocol_type, phase }
}

#[test]
fn the_groups_of_all_partitions_that_this_broker_leads_are_listed() {
    run(async {
        let (backend, _) = coordinated(|_| Response::NotCoordinator);
        let topic = backend.image().topic_ids[OFFSETS_TOPIC];
        let moved = TopicPartition { topic, partition: 3 };
        backend.edit_partition(moved, |partition| partition.leader = Some(NodeId(2)));
        backend.coordinate_by(|partition, _| {
            Some(Ok(match partition {
                1 => Response::ListGroups(vec![
                    listed("busy", GroupPhase::Stable),
                    listed("secret", GroupPhase::Stable),
                ]),
                2 => Response::ListGroups(vec![listed("idle", GroupPhase::Empty)]),
                3 => panic!("another broker leads it"),
                _ => Response::NotCoordinator,
            }))
        });
        backend.authorize_by(|_, resource| {
            resource != Resource::Cluster && resource != Resource::Group("secret")
        });
        let mut client = Client::connect(&backend);
        let list = async |client: &mut Client, request: &ListGroupsRequest, version| {
            let groups = client.call(request, version).await.groups.into_iter();
            groups
                .map(|it| (it.group_id.to_string(), it.group_state.to_string()))
                .collect::<Vec<_>>()
        };
        let found = |group: &str, state: &str| (group.to_owned(), state.to_owned());
        let all = ListGroupsRequest::default();
        assert_eq!(list(&mut client, &all, 0).await, [found("busy", ""), found("idle", "")]);
        let empty = all.with_states_filter(vec![string("empty")]);
        assert_eq!(list(&mut client, &empty, 5).await, [found("idle", "Empty")]);
        let modern = ListGroupsRequest::default().with_types_filter(vec![string("consumer")]);
        assert_eq!(list(&mut client, &modern, 5).await, []);
    });
}

#[test]
fn a_group_is_described_with_its_members_or_as_dead() {
    run(async {
        let (backend, _) = coordinated(|request| match request {
            Request::DescribeGroup { group } if group == GROUP => {
                Response::DescribeGroup(Ok(GroupDescription {
                    phase: GroupPhase::Stable,
                    protocol_type: "consumer".to_owned(),
                    protocol: "range".to_owned(),
                    members: vec![DescribedMember {
                        member: "m-1".to_owned(),
                        instance: None,
                        client_id: "test".to_owned(),
                        client_host: "/10.0.0.7".to_owned(),
                        metadata: b"subscription".to_vec(),
                        assignment: b"mine".to_vec(),
                    }],
                }))
            }
            _ => Response::DescribeGroup(Err(ErrorCode::GroupIdNotFound)),
        });
        let groups = vec![group_id(), GroupId(string("nobody"))];
        let request = DescribeGroupsRequest::default()
            .with_groups(groups)
            .with_include_authorized_operations(true);
        let mut client = Client::connect(&backend);
        for (version, missing) in [(5, 0), (6, ErrorCode::GroupIdNotFound.code())] {
            let answer = client.call(&request, version).await;
            let found = &answer.groups[0];
            assert_eq!((&*found.group_state, &*found.protocol_data), ("Stable", "range"));
            assert_eq!(found.members[0].client_host, string("/10.0.0.7"));
            // Read, delete, describe, describe and alter the configuration.
            assert_eq!(found.authorized_operations, 0b1101_0100_1000);
            let found = &answer.groups[1];
            assert_eq!((&*found.group_state, found.error_code), ("Dead", missing));
        }
    });
}

#[test]
fn each_named_group_is_deleted_once() {
    run(async {
        let (backend, asked) =
            coordinated(|_| Response::DeleteGroup(Err(ErrorCode::NonEmptyGroup)));
        let request =
            DeleteGroupsRequest::default().with_groups_names(vec![group_id(), group_id()]);
        let answer = Client::connect(&backend).call(&request, 2).await;
        assert_eq!(answer.results.len(), 1);
        assert_eq!(answer.results[0].error_code, ErrorCode::NonEmptyGroup.code());
        assert_eq!(only(&asked), Request::DeleteGroup { group: GROUP.to_owned() });
    });
}
