//! The limits on the coordinator's resources that members may use.

use super::*;
use kraft_model::coordinator::Service;
use kraft_model::group::GroupService;

/// Clients that join without asking for a member id first, each with its own metadata.
fn large(client: &str, group: &str, names: &[&str], bytes: usize) -> Join {
    let protocol = |name: &&str| Protocol { name: (*name).to_owned(), metadata: vec![0; bytes] };
    let protocols = names.iter().map(protocol).collect();
    let group = group.to_owned();
    Join { group, protocols, knows_member_id_required: false, ..join(client, "") }
}

#[test]
fn a_group_whose_members_have_long_subscriptions_becomes_stable() {
    let mut broker = Broker::new();
    let clients: Vec<String> = (0..150).map(|number| format!("client{number}")).collect();
    let requests: Vec<RequestId> = clients
        .iter()
        .map(|client| broker.send(Request::Join(large(client, GROUP, &["range"], 5_000))))
        .collect();
    broker.time_out(quiet());
    assert_eq!(broker.assigned(&requests).len(), 150);
}

#[test]
fn members_wait_while_those_of_other_groups_use_all_memory() {
    let mut broker = Broker::new();
    let names: Vec<String> = (0..16).map(|number| format!("protocol{number}")).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let mut groups = (0..).map(|number| format!("group{number}"));
    let refused_group = groups.find(|group| {
        let request = broker.send(Request::Join(large("greedy", group, &names, 500_000)));
        broker.responses.contains_key(&request)
    });
    assert_eq!(refused_group.as_deref(), Some("group8"), "8 MB each, and a limit of 64 MB");
    let request = broker.send(Request::Join(large("modest", GROUP, &["range"], 5_000_000)));
    assert_eq!(refused(broker.response(request)), ErrorCode::CoordinatorNotAvailable);
    let request = broker.send(Request::Join(large("modest", GROUP, &["range"], 50)));
    assert_eq!(broker.response(request), None, "it waits for other members");
}

#[test]
fn one_group_leaves_memory_for_the_members_of_others() {
    let mut broker = Broker::new();
    let mut beat = |group: &str, member: String| {
        let heartbeat = kraft_model::group::ConsumerHeartbeat {
            group: group.to_owned(),
            member,
            rebalance_timeout: Some(300_000),
            topics: Some(Vec::new()),
            owned: Some(Default::default()),
            ..Default::default()
        };
        matches!(
            broker.ask(Request::ConsumerHeartbeat(heartbeat)),
            Response::ConsumerHeartbeat(Ok(_))
        )
    };
    let long_id = |number: usize| format!("{number}{}", "x".repeat(30_000));
    let joined = (0..400).take_while(|&number| beat("greedy", long_id(number))).count();
    assert!((100..400).contains(&joined), "{joined} members have joined");
    assert!(beat(GROUP, long_id(0)));
}

#[test]
fn a_static_member_whose_subscription_does_not_fit_beside_the_assignments_begins_a_rebalance() {
    let mut broker = Broker::new();
    let of_size =
        |bytes| Join { instance: Some("a".to_owned()), ..large("a", GROUP, &["range"], bytes) };
    let request = broker.send(Request::Join(of_size(10)));
    broker.time_out(quiet());
    let joined = broker.joined(request);
    let Request::Sync(mut sync) = sync(&joined) else { panic!("a SyncGroup request") };
    sync.assignments[0].assignment = vec![0; 1_700_000];
    assert!(matches!(broker.ask(Request::Sync(sync)), Response::Sync(Ok(_))));
    let request = broker.send(Request::Join(of_size(800_000)));
    assert!(broker.log.iter().all(|record| record.size() <= kraft_model::limits::MAX_GROUP_BYTES));
    assert_eq!(broker.joined(request).generation, joined.generation + 1);
}

#[test]
fn a_member_id_that_is_given_back_makes_room_for_one_other() {
    let (mut broker, client) = (Broker::new(), "x".repeat(30_000));
    let take_all_ids = |broker: &mut Broker| {
        let id = || match broker.ask(Request::Join(join(&client, ""))) {
            Response::Join(Err(refused)) => {
                (refused.code == ErrorCode::MemberIdRequired).then_some(refused.member)
            }
            other => panic!("{other:?}"),
        };
        Vec::from_iter(std::iter::from_fn(id).take(10_000))
    };
    let members = vec![(take_all_ids(&mut broker).remove(0), None)];
    let left = broker.ask(Request::Leave(Leave { group: GROUP.to_owned(), members }));
    assert_eq!(left, Response::Leave(Ok(vec![Ok(())])));
    assert_eq!(take_all_ids(&mut broker).len(), 1);
}

/// The memory of the responses to JoinGroup, SyncGroup, DescribeGroups and OffsetFetch, if a subscription, an assignment and
/// the metadata of an offset have this size.
fn memory_of_responses(bytes: usize) -> [usize; 4] {
    let mut broker = Broker::new();
    let request = broker.send(Request::Join(large("alice", GROUP, &["range"], bytes)));
    broker.time_out(quiet());
    let alice = broker.joined(request);
    let Request::Sync(mut sync) = sync(&alice) else { panic!("a SyncGroup request") };
    sync.assignments[0].assignment = vec![0; bytes];
    let synced = broker.ask(Request::Sync(sync));
    let mut offsets = commit(caller(&alice), 1);
    offsets.offsets[0].metadata = "m".repeat(bytes);
    broker.ask(Request::CommitOffsets(offsets));
    let described = broker.ask(Request::DescribeGroup { group: GROUP.to_owned() });
    let fetched = broker.ask(Request::FetchOffsets(FetchOffsets {
        caller: nobody(),
        topics: None,
        require_stable: false,
    }));
    [Response::Join(Ok(alice)), synced, described, fetched]
        .map(|response| GroupService::response_bytes(&response))
}

#[test]
fn a_response_is_charged_for_all_that_it_copies() {
    let [join, sync, description, offsets] = memory_of_responses(1_000);
    assert_eq!(
        memory_of_responses(3_000),
        [join + 2_000, sync + 2_000, description + 4_000, offsets + 2_000]
    );
}

#[test]
fn the_description_of_a_consumer_group_is_charged_for_its_names_and_partitions() {
    let memory = |rack: usize, partitions| {
        let mut broker = Broker::new();
        broker.know("orders", 7, partitions);
        broker.ask(Request::ConsumerHeartbeat(kraft_model::group::ConsumerHeartbeat {
            group: GROUP.to_owned(),
            rack: Some("r".repeat(rack)),
            topics: Some(vec!["orders".to_owned()]),
            ..Default::default()
        }));
        let described = broker.ask(Request::DescribeConsumerGroup { group: GROUP.to_owned() });
        GroupService::response_bytes(&described)
    };
    let least = memory(0, 1);
    assert_eq!([memory(1_000, 1), memory(0, 101)], [least + 1_000, least + 2 * 400]);
}

#[test]
fn each_request_and_each_record_is_charged_to_its_group() {
    assert_eq!(GroupService::owner(&Request::CommitOffsets(commit(nobody(), 1))), Some(GROUP));
    let mut broker = Broker::new();
    let alice = broker.stable(&["alice"]).remove(0);
    broker.commit_offset(&alice, 1).expect("a member commits");
    assert_eq!(Vec::from_iter(broker.log.iter().map(GroupService::record_owner)), [Some(GROUP); 2]);
}

#[test]
fn a_group_whose_members_have_long_names_becomes_stable() {
    let clients = Vec::from_iter(('a'..='h').map(|letter| letter.to_string().repeat(30_000)));
    let clients = Vec::from_iter(clients.iter().map(String::as_str));
    assert_eq!(Broker::new().stable(&clients).len(), 8);
}
