//! K1: if the records do not fit into one batch, they are several batches, and the controller can
//! fail over between them.

use kraft_model::invariant::metadata::violated;
use kraft_model::limits::MAX_RECORDS_PER_BATCH;
use kraft_model::metadata::{BrokerHeartbeat, NewTopic, Request};
use kraft_model::{BrokerEpoch, NodeId};

use super::cluster::{Cluster, new_topic};

/// Brokers 1 to 3 are in the ISRs of more partitions than a batch has records.
fn large() -> Cluster {
    let mut cluster = Cluster::new();
    (1..=3).for_each(|id| cluster.start(id));
    for name in ["orders", "payments"] {
        let (partitions, replication_factor) = (Some(5_500), Some(3));
        let topic = NewTopic { partitions, replication_factor, ..new_topic(name) };
        cluster.create_topic(topic).expect("the topic is created");
    }
    cluster
}

/// Sends the request from `ask`, commits only its first batch, and lets the controller fail over.
fn fail_over_after_first_batch(cluster: &mut Cluster, ask: impl Fn(&Cluster) -> Request) {
    let end = cluster.end();
    cluster.batches.clear();
    let request = ask(cluster);
    let id = cluster.send(request);
    assert_eq!(cluster.batches.first(), Some(&MAX_RECORDS_PER_BATCH));
    assert!(cluster.batches.len() > 1, "there are several batches");
    cluster.commit_some(MAX_RECORDS_PER_BATCH);
    assert_eq!(cluster.reply(id), None, "the response waits for all batches");
    cluster.lose_leadership();
    assert_eq!(cluster.end(), end.plus(MAX_RECORDS_PER_BATCH as i64));
    assert_eq!(violated(cluster.controller.committed()), None);
    cluster.lead();
}

fn isr_count(cluster: &Cluster, id: i32) -> usize {
    cluster.image().partitions().filter(|(_, it)| it.isr.contains(&NodeId(id))).count()
}

#[test]
fn a_controlled_shutdown_continues_under_the_next_controller() {
    let mut cluster = large();
    let shutdown = |cluster: &Cluster| {
        let (broker, epoch) = (NodeId(1), cluster.epoch_of(1));
        let metadata_offset = cluster.end();
        Request::Heartbeat(BrokerHeartbeat {
            broker,
            epoch,
            metadata_offset,
            want_fence: false,
            want_shutdown: true,
        })
    };
    fail_over_after_first_batch(&mut cluster, shutdown);
    assert!(cluster.is_active(1) && isr_count(&cluster, 1) == 1_000);
    cluster.heartbeat(1, false, true);
    assert_eq!(isr_count(&cluster, 1), 0);
    assert!(!cluster.is_active(1));
}

#[test]
fn a_new_process_can_register_with_the_next_controller() {
    let mut cluster = large();
    let registration = |cluster: &Cluster| Request::RegisterBroker(cluster.registration(1, 2));
    let before = cluster.epoch_of(1);
    fail_over_after_first_batch(&mut cluster, registration);
    assert_eq!(cluster.epoch_of(1), before, "the old process is registered, and in fewer ISRs");
    let end = cluster.end();
    let epoch = cluster.register(cluster.registration(1, 2)).expect("it is registered");
    assert_eq!(epoch, BrokerEpoch(end.0 + 1_000), "after the rest of the changes");
    assert_eq!(isr_count(&cluster, 1), 0);
}

#[test]
fn a_broker_can_be_unregistered_by_the_next_controller() {
    let mut cluster = large();
    fail_over_after_first_batch(&mut cluster, |_| Request::UnregisterBroker { broker: NodeId(1) });
    assert!(cluster.is_active(1) && isr_count(&cluster, 1) == 1_000);
    cluster.ask(Request::UnregisterBroker { broker: NodeId(1) });
    assert_eq!(isr_count(&cluster, 1), 0);
    assert!(cluster.image().broker(NodeId(1)).is_none());
}

#[test]
fn an_expired_session_removes_the_broker_from_every_isr() {
    let mut cluster = large();
    cluster.batches.clear();
    cluster.expire(1);
    assert_eq!(cluster.batches, [MAX_RECORDS_PER_BATCH, 1_001]);
    assert_eq!(isr_count(&cluster, 1), 0);
    cluster.batches.clear();
    for id in [2, 3] {
        cluster.expire(id);
    }
    assert!(cluster.image().partitions().all(|(_, it)| it.leader.is_none()));
    cluster.batches.clear();
    cluster.heartbeat(3, false, false);
    assert_eq!(cluster.batches, [MAX_RECORDS_PER_BATCH, 1_001], "unfenced, then elected");
    assert!(cluster.image().partitions().all(|(_, it)| it.leader == Some(NodeId(3))));
}
