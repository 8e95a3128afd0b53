//! Share partitions that always have a record, and take every acknowledgement.

use std::sync::Arc;

use futures_util::future::LocalBoxFuture;
use kraft_base::shares::{AtLeader, Delivery, Demand, ShareLeader, Sharer};
use kraft_model::share::{Acknowledgement, Acquired, Settings};
use kraft_model::{ErrorCode, Offset, TopicPartition};
use tokio::sync::oneshot;

pub struct Endless;

impl ShareLeader for Endless {
    fn acknowledge(
        &self,
        _: &Sharer,
        _: Settings,
        _: TopicPartition,
        _: Vec<Acknowledgement>,
    ) -> oneshot::Receiver<Result<(), ErrorCode>> {
        let (answer, answered) = oneshot::channel();
        answer.send(Ok(())).expect("the receiver is here");
        answered
    }

    fn offer<'a>(
        &'a self,
        demand: &'a Arc<Demand>,
        partitions: Vec<(TopicPartition, u64)>,
    ) -> LocalBoxFuture<'a, ()> {
        for (partition, _) in partitions {
            let records = vec![Acquired { offsets: Offset(0)..Offset(1), count: 1 }];
            let delivery =
                Delivery { bytes: vec![0; 1000].into(), records, memory: demand.memory.nothing() };
            demand.lock().add(partition, delivery, false);
        }
        Box::pin(async { demand.end_wait() })
    }

    fn leave(&self, _: &Sharer) {}

    fn standings<'a>(
        &'a self,
        _: &'a str,
        _: Vec<TopicPartition>,
    ) -> LocalBoxFuture<'a, Vec<AtLeader>> {
        Box::pin(async { Vec::new() })
    }
}
