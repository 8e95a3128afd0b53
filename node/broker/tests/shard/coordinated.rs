//! The functions of partitions that coordinators use.

use std::time::Duration;

use futures_util::{FutureExt, Stream, StreamExt};
use kraft_broker::shard::Leadership;
use kraft_model::replica::Acks;
use kraft_model::{ErrorCode, LeaderEpoch, Offset};
use kraft_records::Records;

use crate::shard_support::{Cluster, id, produce, run, values};

async fn next(leaderships: &mut (impl Stream<Item = Leadership> + Unpin)) -> Leadership {
    let next = tokio::time::timeout(Duration::from_secs(10), leaderships.next()).await;
    next.expect("a change within ten seconds").expect("the shards run")
}

#[test]
fn a_broker_reports_the_partitions_of_a_topic_that_it_leads_and_those_that_it_loses() {
    run(async {
        let cluster = Cluster::start(2, &[]).await;
        let broker = cluster.broker(1);
        let (mut orders, mut others) = (broker.leaderships("orders"), broker.leaderships("others"));
        cluster.create_topic(1, &[1, 2]);
        let partition = id(0);
        let led =
            |epoch, end| Leadership::Led { partition, epoch: LeaderEpoch(epoch), end: Offset(end) };
        assert_eq!(next(&mut orders).await, led(0, 0));
        produce(&broker, 0, "a", Acks::All).await.expect("both have it");
        cluster.elect(0, 2, &[1, 2]);
        assert_eq!(next(&mut orders).await, Leadership::Lost { partition });
        cluster.elect(0, 1, &[1, 2]);
        assert_eq!(next(&mut orders).await, led(2, 1));
        assert_eq!(next(&mut broker.leaderships("orders")).await, led(2, 1), "it leads already");
        cluster.delete_topic();
        assert_eq!(next(&mut orders).await, Leadership::Lost { partition });
        assert_eq!(others.next().now_or_never(), None);
    });
}

#[test]
fn a_coordinator_appends_only_in_the_leader_epoch_of_its_decision() {
    run(async {
        let cluster = Cluster::start(2, &[]).await;
        cluster.create_topic(1, &[1, 2]);
        let broker = cluster.broker(1);
        let append = |epoch, value: &'static str| {
            let batch =
                Records::build(Offset::ZERO, 0, 1_000, false, [value.as_bytes()].into_iter());
            broker.append_as(id(0), LeaderEpoch(epoch), batch.bytes)
        };
        assert_eq!(append(0, "a").await, Ok(Offset(0)));
        cluster.elect(0, 2, &[1, 2]);
        cluster.elect(0, 1, &[1, 2]);
        assert_eq!(append(0, "late").await, Err(ErrorCode::FencedLeaderEpoch));
        assert_eq!(append(2, "b").await, Ok(Offset(1)));
        assert_eq!(values(&broker, 0).await, ["a", "b"]);
    });
}
