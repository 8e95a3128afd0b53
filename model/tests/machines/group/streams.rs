//! Streams groups with two subtopologies: `clicks` is repartitioned, and joined with `users`.

use kraft_model::group::ConsumerHeartbeat;
use kraft_model::group::streams::*;

use super::shares::assert_stored_as;
use super::*;

fn internal(name: &str, partitions: i32) -> InternalTopic {
    InternalTopic { name: name.to_owned(), partitions, ..Default::default() }
}

fn topology() -> Topology {
    let names = |all: &[&str]| all.iter().map(|&it| it.to_owned()).collect();
    let first = Subtopology {
        id: "0".to_owned(),
        sources: names(&["clicks"]),
        repartition_sinks: names(&["keyed"]),
        ..Default::default()
    };
    let second = Subtopology {
        id: "1".to_owned(),
        sources: names(&["users"]),
        repartition_sources: vec![internal("keyed", 0)],
        changelogs: vec![internal("log", 0)],
        copartitioned: vec![names(&["keyed", "users"])],
        ..Default::default()
    };
    Topology { epoch: 0, subtopologies: vec![first, second] }
}

fn heartbeat(member: &str, epoch: i32) -> StreamsHeartbeat {
    let (group, member) = (GROUP.to_owned(), member.to_owned());
    let joining =
        (epoch == 0).then(|| (topology(), Process { id: member.clone(), ..Default::default() }));
    let common = ConsumerHeartbeat {
        group,
        member,
        epoch,
        rebalance_timeout: Some(9),
        ..Default::default()
    };
    StreamsHeartbeat { common, joining, owned: Some(Tasks::default()), ..Default::default() }
}

fn joining_with(change: fn(&mut Subtopology)) -> StreamsHeartbeat {
    let mut heartbeat = heartbeat("other", 0);
    heartbeat.joining.iter_mut().for_each(|(topology, _)| change(&mut topology.subtopologies[1]));
    heartbeat
}

fn send(broker: &mut Broker, heartbeat: StreamsHeartbeat) -> Result<StreamsBeat, ErrorCode> {
    match broker.ask(Request::StreamsHeartbeat(Box::new(heartbeat))) {
        Response::StreamsHeartbeat(beat) => beat.map(|it| *it).map_err(|it| it.code),
        other => panic!("{other:?}"),
    }
}

fn with_sources() -> Broker {
    let mut broker = Broker::new();
    broker.know("clicks", 1, 3);
    broker.know("users", 2, 2);
    broker
}

#[test]
fn a_repartition_topic_follows_the_topic_that_it_is_joined_with() {
    let obstacle = |heartbeat| send(&mut with_sources(), heartbeat).expect("it joins").obstacle;
    let missing = vec![internal("keyed", 2), internal("log", 2)];
    assert_eq!(obstacle(heartbeat("a", 0)), Some(Obstacle::MissingInternal(missing)));
    let missing = vec![internal("keyed", 3), internal("log", 3)];
    assert_eq!(
        obstacle(joining_with(|it| it.copartitioned.clear())),
        Some(Obstacle::MissingInternal(missing))
    );
    let fixed = joining_with(|it| it.repartition_sources[0].partitions = 5);
    assert!(matches!(obstacle(fixed), Some(Obstacle::WrongPartitions(_))));
}

#[test]
fn an_impossible_topology_creates_no_group() {
    let changes: [fn(&mut Subtopology); 4] = [
        |it| it.id = "0".to_owned(),
        |it| it.id = "1".repeat(1 << 20),
        |it| it.changelogs[0].partitions = 1,
        |it| it.repartition_sources[0].name = "unwritten".to_owned(),
    ];
    for change in changes {
        let mut broker = with_sources();
        assert_eq!(send(&mut broker, joining_with(change)), Err(ErrorCode::StreamsInvalidTopology));
        assert_eq!(broker.log, []);
    }
}

#[test]
fn a_streams_group_creates_its_tasks_and_refuses_others() {
    let mut broker = with_sources();
    broker.know("keyed", 3, 2);
    broker.know("log", 4, 2);
    let beat = send(&mut broker, heartbeat("a", 0)).expect("it joins");
    let active =
        TaskIds::from([("0".to_owned(), [0, 1, 2].into()), ("1".to_owned(), [0, 1].into())]);
    assert_eq!(beat.tasks, Some(Tasks { active, ..Default::default() }));
    let before = broker.log.len();
    for id in ["1", "2"] {
        let owned =
            Some(Tasks { active: [(id.to_owned(), [2].into())].into(), ..Default::default() });
        assert_eq!(
            send(&mut broker, StreamsHeartbeat { owned, ..heartbeat("a", beat.epoch) }),
            Err(ErrorCode::InvalidRequest)
        );
    }
    assert_eq!(
        send(&mut broker, joining_with(|it| it.changelogs.clear())),
        Err(ErrorCode::InvalidRequest)
    );
    assert_eq!(broker.log.len(), before);
}

#[test]
fn a_member_with_an_earlier_topology_is_told_so() {
    let (mut broker, mut later) = (with_sources(), joining_with(|it| it.changelogs.clear()));
    later
        .joining
        .iter_mut()
        .for_each(|(topology, process)| (topology.epoch, process.topology_epoch) = (1, 1));
    let are_stale =
        [later, heartbeat("a", 0)].map(|it| send(&mut broker, it).map(|beat| beat.is_stale));
    assert_eq!(are_stale, [Ok(false), Ok(true)]);
}

#[test]
fn a_stop_lasts_until_the_streams_group_is_empty() {
    let mut broker = with_sources();
    let mut stopper = |heartbeat| send(&mut broker, heartbeat).expect("it is served").stopped_by;
    stopper(StreamsHeartbeat { stops_application: true, ..heartbeat("a", 0) });
    assert_eq!(stopper(heartbeat("b", 0)).as_deref(), Some("a"));
    stopper(heartbeat("a", -1));
    stopper(heartbeat("b", -1));
    assert_eq!(stopper(heartbeat("b", 0)), None);
}

#[test]
fn the_records_of_streams_groups_keep_their_bytes() {
    let mut broker = with_sources();
    send(&mut broker, heartbeat("a", 0)).expect("it joins");
    assert_stored_as(
        &broker.log[0],
        "03ea 000772656164657273",
        "0000 00000000 03 000130 0207636c69636b73 02066b65796564 01 01 01 \
         000131 02067573657273 01 02 00056b65796564 00000000 0000 01 02 00036c6f67 00000000 0000 01 \
         02 03066b65796564067573657273 00000000 ffff 00",
    );
    assert_stored_as(
        &broker.log[1],
        "03eb 000772656164657273 000161",
        "0000 000161 00000000 ffff 0000 01 00",
    );
}
