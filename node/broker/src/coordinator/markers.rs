//! Writes the markers that the coordinators of one thread order.

use std::collections::BTreeMap;

use kraft_base::limits::MESSAGE_PARTITIONS;
use kraft_model::transaction::{Marker, Notice, Outcome, destination};
use kraft_model::{ErrorCode, NodeId, TopicPartition, replica};
use kraft_peer::{BrokerAnswer, BrokerQuestion, MarkerOrder};
use tokio::sync::mpsc;

use super::Coordinators;
use super::brokers::Brokers;
use super::transaction_kind::{Ordered, Transactions};

#[derive(Clone)]
pub(super) struct MarkerWriter {
    /// They get the answers.
    pub coordinators: Coordinators<Transactions>,
    pub brokers: Brokers,
}

impl MarkerWriter {
    /// T17: all markers that are ordered at a time go to each leader in as few messages as possible.
    pub(super) async fn run(self, mut ordered: mpsc::UnboundedReceiver<Ordered>) {
        let mut orders = Vec::new();
        while ordered.recv_many(&mut orders, 1_000).await > 0 {
            let mut by_leader: BTreeMap<Option<NodeId>, Batches> = BTreeMap::new();
            for (coordinator, marker, names) in orders.drain(..) {
                for name in names {
                    match destination(&self.brokers.images.borrow(), &name) {
                        // The topic was deleted.
                        None => self.note(coordinator, &marker, name, Ok(())),
                        Some((partition, leader)) => by_leader.entry(leader).or_default().add(
                            coordinator,
                            &marker,
                            name,
                            partition,
                        ),
                    }
                }
            }
            for (leader, Batches(batches)) in by_leader {
                for batch in batches {
                    // One slow leader does not delay the others.
                    tokio::spawn(self.clone().write_on(leader, batch));
                }
            }
        }
    }

    async fn write_on(self, leader: Option<NodeId>, batch: Batch) {
        let Batch { orders, receivers } = batch;
        let results = match leader {
            None => None,
            Some(leader) if leader == self.brokers.me => Some(self.brokers.write(&orders).await),
            Some(leader) => {
                match self.brokers.ask(leader, BrokerQuestion::WriteMarkers(orders)).await {
                    Some(BrokerAnswer::MarkersWritten(results)) => Some(results),
                    _ => None,
                }
            }
        };
        let mut results = results.unwrap_or_default().into_iter();
        for (coordinator, marker, name) in receivers {
            let result = results.next().unwrap_or(Err(ErrorCode::LeaderNotAvailable));
            self.note(coordinator, &marker, name, result);
        }
    }

    fn note(
        &self,
        coordinator: TopicPartition,
        marker: &Marker,
        partition: (String, i32),
        result: Result<(), ErrorCode>,
    ) {
        let marked = Notice::Marked {
            id: marker.id.clone(),
            log_end: marker.log_end,
            coordinator: marker.coordinator,
            partition,
            result,
        };
        self.coordinators.note(&self.brokers.requester, coordinator, marked);
    }
}

/// The markers of one message, and for each partition the coordinator that waits for the result.
#[derive(Default)]
struct Batch {
    orders: Vec<MarkerOrder>,
    receivers: Vec<(TopicPartition, Marker, (String, i32))>,
}

/// The markers for one leader.
#[derive(Default)]
struct Batches(Vec<Batch>);

impl Batches {
    fn add(
        &mut self,
        coordinator: TopicPartition,
        marker: &Marker,
        name: (String, i32),
        partition: TopicPartition,
    ) {
        let last = self.0.pop_if(|last| last.orders.len() < MESSAGE_PARTITIONS);
        let mut batch = last.unwrap_or_default();
        batch.orders.push(MarkerOrder {
            producer: marker.producer,
            marker: replica::Marker {
                commits: marker.outcome == Outcome::Commit,
                coordinator_epoch: marker.coordinator.0,
            },
            version: marker.version,
            partition,
        });
        batch.receivers.push((coordinator, marker.clone(), name));
        self.0.push(batch);
    }
}

#[cfg(test)]
mod tests {
    use kraft_model::transaction::{Producer, TransactionVersion};
    use kraft_model::{Epoch, Offset, ProducerEpoch, ProducerId, TopicId};

    use super::*;
    use kraft_peer::cbor;

    #[test]
    fn a_leader_can_decode_the_messages_with_very_many_markers() {
        let marker = Marker {
            id: "writer".to_owned(),
            log_end: Offset(1),
            producer: Producer { id: ProducerId(1), epoch: ProducerEpoch(1) },
            coordinator: Epoch(1),
            outcome: Outcome::Commit,
            version: TransactionVersion::Two,
        };
        let mut batches = Batches::default();
        for index in 0..14_000 {
            let partition = TopicPartition { topic: TopicId(1), partition: index };
            batches.add(partition, &marker, ("t".to_owned(), index), partition);
        }
        let mut sent = 0;
        for Batch { orders, receivers } in batches.0 {
            assert_eq!(orders.len(), receivers.len());
            sent += orders.len();
            let bytes = cbor::encode(&BrokerQuestion::WriteMarkers(orders)).expect("a message");
            cbor::decode::<BrokerQuestion>(&bytes).expect("it is within the limits");
        }
        assert_eq!(sent, 14_000);
    }
}
