//! B1 to B5: registration, heartbeats, sessions, controlled shutdown.

use kraft_model::metadata::{
    BrokerHeartbeat, ConfigChange, ConfigOp, ElectLeaders, ElectionType, Event, HeartbeatReply,
    Notice, Record, Request, ResourceKind, Response, ShrinkReason, Timer,
};
use kraft_model::{BrokerEpoch, ClusterId, DirectoryId, ErrorCode, NodeId, Offset};

use super::cluster::{Cluster, incarnation};

#[test]
fn a_broker_is_registered_fenced_under_the_offset_of_its_record() {
    let mut cluster = Cluster::new();
    let offset = cluster.end().0;
    let epoch = cluster.register(cluster.registration(1, 1)).expect("it is registered");
    assert_eq!(epoch, BrokerEpoch(offset));
    assert!(cluster.image().broker(NodeId(1)).is_some_and(|broker| broker.fenced));
    assert!(cluster.timers.contains(&Timer::Session(NodeId(1))));
}

#[test]
fn a_registration_that_does_not_fit_the_cluster_is_refused() {
    let mut cluster = Cluster::new();
    cluster.start(1);
    let good = cluster.registration(2, 1);
    let mut refused = |edit: &dyn Fn(&mut kraft_model::metadata::BrokerRegistration)| {
        let mut asked = good.clone();
        edit(&mut asked);
        cluster.register(asked).map_err(|refusal| refusal.code)
    };
    let invalid = Err(ErrorCode::InvalidRegistration);
    assert_eq!(refused(&|it| it.cluster = ClusterId(8)), Err(ErrorCode::InconsistentClusterId));
    assert_eq!(refused(&|it| it.directories.clear()), invalid);
    assert_eq!(refused(&|it| it.directories.push(DirectoryId(3))), invalid);
    assert_eq!(refused(&|it| it.directories = vec![DirectoryId(2)]), invalid, "1 owns it");
    assert_eq!(refused(&|it| it.endpoints.clear()), invalid);
    assert_eq!(refused(&|it| it.features.clear()), Err(ErrorCode::UnsupportedVersion));
    assert_eq!(refused(&|it| it.features[0].2 = 24), Err(ErrorCode::UnsupportedVersion));
    assert!(refused(&|_| {}).is_ok());
}

#[test]
fn a_broker_must_support_only_the_features_that_are_enabled() {
    for (level, refused) in [(0, None), (1, Some(ErrorCode::UnsupportedVersion))] {
        let mut cluster = Cluster::new();
        cluster.lose_leadership();
        let name = "group.version".to_owned();
        cluster.log.push(Some(Record::FeatureLevel { name, level }));
        cluster.lead();
        let mut asked = cluster.registration(1, 1);
        asked.features.retain(|(name, ..)| name != "group.version");
        assert_eq!(cluster.register(asked).err().map(|refusal| refusal.code), refused);
    }
}

#[test]
fn a_second_process_is_refused_while_the_first_has_a_link_or_if_its_disk_differs() {
    let mut cluster = Cluster::with_topic(3);
    cluster.step(Event::Notice(Notice::Connected {
        broker: NodeId(1),
        incarnation: incarnation(1, 1),
    }));
    let duplicate = Some(ErrorCode::DuplicateBrokerRegistration);
    let code = |result: Result<_, kraft_model::metadata::Refusal>| result.err().map(|it| it.code);
    let second = cluster.registration(1, 2);
    assert_eq!(code(cluster.register(second.clone())), duplicate);

    cluster.step(Event::Notice(Notice::Disconnected { broker: NodeId(1) }));
    let mut elsewhere = second.clone();
    elsewhere.directories = vec![DirectoryId(77)];
    assert_eq!(code(cluster.register(elsewhere.clone())), duplicate);
    assert_eq!(code(cluster.register(second)), None, "the same disk, and no link");

    cluster.expire(1);
    assert_eq!(code(cluster.register(elsewhere)), None, "its session is over");
}

#[test]
fn the_same_process_registers_again_under_its_epoch() {
    let mut cluster = Cluster::with_topic(2);
    let epoch = cluster.epoch_of(1);
    let mut again = cluster.registration(1, 1);
    again.endpoints[0].port = 9999;
    assert_eq!(cluster.register(again), Ok(epoch));
    assert!(cluster.is_active(1));
    let endpoint = cluster.image().endpoint(NodeId(1), "PLAINTEXT").expect("it has a listener");
    assert_eq!(endpoint.port, 9999);
    cluster.assert_partition(Some(1), &[1, 2], &[], &[]);
}

#[test]
fn a_broker_stays_in_the_elr_after_an_orderly_restart_but_not_after_an_unclean_one() {
    for (is_clean, elr) in [(true, vec![2]), (false, vec![])] {
        let mut cluster = Cluster::with_topic(2);
        cluster.expire(2);
        cluster.assert_partition(Some(1), &[1], &[2], &[]);
        let mut next = cluster.registration(2, 2);
        if is_clean {
            next.previous_epoch = cluster.epoch_of(2);
        }
        cluster.register(next).expect("it is registered");
        cluster.assert_partition(Some(1), &[1], &elr, &[]);
    }
}

#[test]
fn an_unclean_restart_is_reported_if_it_removes_a_broker_from_an_isr() {
    let unclean = vec![(NodeId(2), ShrinkReason::UncleanRestart)];
    for (is_clean, reported) in [(false, unclean), (true, vec![])] {
        let mut cluster = Cluster::with_topic(2);
        let mut next = cluster.registration(2, 2);
        if is_clean {
            next.previous_epoch = cluster.epoch_of(2);
        }
        cluster.register(next).expect("it is registered");
        assert!(!cluster.partition().isr.contains(&NodeId(2)));
        assert_eq!(cluster.fenced, reported);
    }
    let mut cluster = Cluster::with_topic(2);
    cluster.start(3);
    cluster.restart(3, 2);
    assert_eq!(cluster.fenced, [], "3 has no replicas");
}

#[test]
fn a_damaged_or_wiped_broker_is_not_even_the_last_known_leader() {
    for is_wiped in [true, false] {
        let mut cluster = Cluster::with_topic(1);
        cluster.expire(1);
        cluster.assert_partition(None, &[], &[1], &[1]);
        let mut next = cluster.registration(1, 2);
        next.previous_epoch = cluster.epoch_of(1);
        if is_wiped {
            next.directories = vec![DirectoryId(77)];
        } else {
            next.damaged = true;
        }
        cluster.register(next).expect("it is registered");
        cluster.heartbeat(1, false, false);
        assert!(cluster.is_active(1));
        cluster.assert_partition(None, &[], &[], &[]);
    }
}

#[test]
fn a_repeated_registration_does_not_hide_a_lost_disk() {
    let mut cluster = Cluster::with_topic(1);
    cluster.expire(1);
    let epoch = cluster.epoch_of(1);
    let mut repeated = cluster.registration(1, 1);
    repeated.directories = vec![DirectoryId(77)];
    assert!(cluster.register(repeated).expect("it is registered") > epoch);
    cluster.assert_partition(None, &[], &[], &[]);
}

#[test]
fn a_broker_is_unfenced_once_it_has_replayed_its_registration() {
    let mut cluster = Cluster::new();
    let epoch = cluster.register(cluster.registration(1, 1)).expect("it is registered");
    let mut heartbeat = BrokerHeartbeat {
        broker: NodeId(1),
        epoch,
        metadata_offset: Offset(epoch.0),
        want_fence: false,
        want_shutdown: false,
    };
    let early = cluster.ask(Request::Heartbeat(heartbeat));
    let waiting = HeartbeatReply { is_caught_up: false, fenced: true, should_shut_down: false };
    assert_eq!(early, Response::Heartbeat(Ok(waiting)));
    heartbeat.metadata_offset = Offset(epoch.0 + 1);
    let caught_up = cluster.ask(Request::Heartbeat(heartbeat));
    let active = HeartbeatReply { is_caught_up: true, fenced: false, should_shut_down: false };
    assert_eq!(caught_up, Response::Heartbeat(Ok(active)));

    heartbeat.epoch = BrokerEpoch(epoch.0 - 1);
    let Response::Heartbeat(Err(stale)) = cluster.ask(Request::Heartbeat(heartbeat)) else {
        panic!("another epoch is refused")
    };
    assert_eq!(stale.code, ErrorCode::StaleBrokerEpoch);
}

#[test]
fn heartbeats_get_kafkas_answers() {
    let reply =
        |fenced, should_shut_down| HeartbeatReply { is_caught_up: true, fenced, should_shut_down };
    let mut cluster = Cluster::with_topic(2);
    assert_eq!(cluster.heartbeat(2, true, false), reply(true, false), "unfenced, wants a fence");
    assert_eq!(cluster.heartbeat(2, true, false), reply(true, false), "fenced, stays fenced");
    assert_eq!(cluster.heartbeat(2, false, true), reply(true, true), "fenced: may stop at once");
    assert_eq!(
        cluster.heartbeat(2, false, false),
        reply(false, false),
        "fenced, wants to be unfenced"
    );
    assert_eq!(
        cluster.heartbeat(2, false, true),
        reply(true, true),
        "it leads no partition: may stop"
    );
    assert_eq!(
        cluster.heartbeat(1, true, true),
        reply(true, true),
        "wants both: fenced, and may stop"
    );
    cluster.assert_partition(None, &[], &[2, 1], &[1]);
}

#[test]
fn an_expired_session_fences_one_broker() {
    let mut cluster = Cluster::with_topic(3);
    cluster.expire(1);
    assert!(!cluster.is_active(1) && cluster.is_active(2) && cluster.is_active(3));
    assert_eq!(cluster.fenced, [(NodeId(1), ShrinkReason::SessionTimeout)]);
    cluster.assert_partition(Some(2), &[2, 3], &[], &[]);
}

#[test]
fn a_controlled_shutdown_moves_leaders_and_waits_until_the_others_have_replayed_it() {
    let mut cluster = Cluster::with_topic(3);
    let first = cluster.heartbeat(1, false, true);
    assert!(!first.should_shut_down && !first.fenced);
    cluster.assert_partition(Some(2), &[2, 3], &[], &[]);
    assert!(!cluster.is_active(1), "a stopping broker leads nothing and joins no ISR");
    assert!(!cluster.heartbeat(1, false, true).should_shut_down, "2 and 3 have not replayed it");
    cluster.heartbeat(2, false, false);
    assert!(!cluster.heartbeat(1, false, true).should_shut_down, "3 has not replayed it");
    cluster.heartbeat(3, false, false);
    let last = cluster.heartbeat(1, false, true);
    assert!(last.should_shut_down && last.fenced);
}

/// A heartbeat from before the stop can arrive late, and unfence a broker that may already exit.
#[test]
fn a_broker_that_stops_a_second_time_waits_for_the_others_again() {
    let mut cluster = Cluster::with_topic(2);
    cluster.heartbeat(1, false, true);
    cluster.heartbeat(2, false, false);
    assert!(cluster.heartbeat(1, false, true).should_shut_down);

    assert!(!cluster.heartbeat(1, false, false).fenced);
    assert_eq!(cluster.propose(&[2, 1]), Ok(()));
    let preferred = ElectLeaders { kind: ElectionType::Preferred, partitions: None };
    cluster.ask(Request::ElectLeaders(preferred));
    cluster.assert_partition(Some(1), &[2, 1], &[], &[]);

    assert!(!cluster.heartbeat(1, false, true).should_shut_down);
    cluster.assert_partition(Some(2), &[2], &[1], &[]);
    assert!(
        !cluster.heartbeat(1, false, true).should_shut_down,
        "2 has not replayed that it leads"
    );
    cluster.heartbeat(2, false, false);
    assert!(cluster.heartbeat(1, false, true).should_shut_down);
}

/// If it also waited for later records, it could wait as long as anything is written.
#[test]
fn a_controlled_shutdown_does_not_wait_for_later_records() {
    let mut cluster = Cluster::with_topic(2);
    cluster.heartbeat(1, false, true);
    let after_shutdown = cluster.controller.committed().end;
    cluster.create("later", &[&[2]]).expect("the topic is created");
    assert!(!cluster.heartbeat(1, false, true).should_shut_down);
    let heartbeat = BrokerHeartbeat {
        broker: NodeId(2),
        epoch: cluster.epoch_of(2),
        metadata_offset: after_shutdown,
        want_fence: false,
        want_shutdown: false,
    };
    cluster.ask(Request::Heartbeat(heartbeat));
    assert!(cluster.heartbeat(1, false, true).should_shut_down);
}

/// P8: unclean elections that have become possible are left to the periodic sweep.
#[test]
fn events_of_a_broker_change_only_partitions_with_the_broker() {
    let mut cluster = Cluster::with_topic(3);
    cluster.start(4);
    (1..=3).for_each(|id| cluster.expire(id));
    cluster.heartbeat(1, false, false);
    let allowed = ("unclean.leader.election.enable".to_owned(), ConfigOp::Set("true".to_owned()));
    let (kind, resource) = (ResourceKind::Topic, "orders".to_owned());
    let change = ConfigChange { kind, resource, ops: vec![allowed], replace: false };
    cluster.ask(Request::AlterConfigs { changes: vec![change], validate_only: false });
    let is_unchanged = |cluster: &Cluster| cluster.assert_partition(None, &[], &[2, 3], &[3]);

    cluster.restart(4, 2);
    is_unchanged(&cluster);
    cluster.expire(4);
    is_unchanged(&cluster);
    cluster.ask(Request::UnregisterBroker { broker: NodeId(4) });
    is_unchanged(&cluster);
}

#[test]
fn an_unregistered_broker_has_no_session() {
    let mut cluster = Cluster::with_topic(2);
    cluster.ask(Request::UnregisterBroker { broker: NodeId(1) });
    cluster.assert_partition(Some(2), &[2], &[], &[]);
    assert!(!cluster.timers.contains(&Timer::Session(NodeId(1))), "its session is over");
    assert_eq!(cluster.fenced, [(NodeId(1), ShrinkReason::Unregistered)]);
}

#[test]
fn an_unregistered_broker_leaves_isr_and_elr_and_is_forgotten() {
    let mut cluster = Cluster::with_topic(2);
    cluster.expire(2);
    cluster.expire(1);
    cluster.assert_partition(None, &[], &[2, 1], &[1]);
    let unregister = |broker| Request::UnregisterBroker { broker: NodeId(broker) };
    assert_eq!(cluster.ask(unregister(1)), Response::UnregisterBroker(Ok(())));
    cluster.assert_partition(None, &[], &[2], &[]);
    let Response::UnregisterBroker(Err(refusal)) = cluster.ask(unregister(1)) else {
        panic!("it is no longer registered")
    };
    assert_eq!(refusal.code, ErrorCode::BrokerIdNotRegistered);
}

#[test]
fn producer_id_blocks_are_disjoint_and_checked_against_the_broker_epoch() {
    let mut cluster = Cluster::with_topic(1);
    let (broker, epoch) = (NodeId(1), cluster.epoch_of(1));
    let mut allocate = |broker, epoch| cluster.ask(Request::AllocateProducerIds { broker, epoch });
    assert_eq!(allocate(broker, epoch), Response::AllocateProducerIds(Ok(0)));
    assert_eq!(allocate(broker, epoch), Response::AllocateProducerIds(Ok(1_000)));
    let stale = Response::AllocateProducerIds(Err(ErrorCode::StaleBrokerEpoch));
    assert_eq!(allocate(broker, BrokerEpoch(epoch.0 - 1)), stale);
}
