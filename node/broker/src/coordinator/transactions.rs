//! The coordinators of transactions, over `__transaction_state`.

use std::sync::Arc;

use futures_util::FutureExt;
use kraft_base::limits::fair_queue::Requester;
use kraft_base::shares::Shares;
use kraft_base::trace::TraceError;
use kraft_model::transaction::{
    Request, Response, TransactionConfig, TransactionService, TransactionState, check_partitions,
};
use kraft_model::{ErrorCode, NodeId, Shipped, TopicPartition};
use kraft_peer::{BrokerAnswer, BrokerQuestion};
use tokio::sync::mpsc;

use super::brokers::Brokers;
use super::markers::MarkerWriter;
use super::shares::Leader;
use super::transaction_kind::{Ordered, Transactions};
use super::{Coordinators, GroupCoordinators, Surroundings};

/// Sends requests to the coordinators of transactions, here and on other brokers.
#[derive(Clone)]
pub struct TransactionCoordinators {
    pub(super) all: Coordinators<Transactions>,
    /// The queue to each thread's writer of markers.
    writers: Arc<[mpsc::UnboundedSender<Ordered>]>,
    pub(super) brokers: Brokers,
}

impl TransactionCoordinators {
    pub fn start(
        config: TransactionConfig,
        groups: GroupCoordinators,
        surroundings: &Surroundings,
        threads: &[actix::ArbiterHandle],
    ) -> Result<TransactionCoordinators, TraceError> {
        let service = TransactionService::new(config, surroundings.partitions.clock().now().ms);
        let channels = threads.iter().map(|_| mpsc::unbounded_channel());
        let (queues, ordered): (Vec<_>, Vec<_>) = channels.unzip();
        let queue = |shard: usize| queues[shard].clone();
        let all = Coordinators::start(&service, queue, surroundings, threads)?;
        let brokers = Brokers {
            me: surroundings.config.node_id,
            listener: surroundings.config.inter_broker_listener.as_str().into(),
            groups,
            requester: Requester::default(),
            images: surroundings.images.clone(),
            partitions: surroundings.partitions.clone(),
        };
        let coordinators = TransactionCoordinators { all, writers: queues.into(), brokers };
        // On the thread of the coordinator, an answer needs to wake no other thread.
        for (thread, ordered) in threads.iter().zip(ordered) {
            let writer = MarkerWriter {
                coordinators: coordinators.all.clone(),
                brokers: coordinators.brokers.clone(),
            };
            // The thread only ends while the process stops.
            let _ = thread.spawn_fn(move || drop(actix_rt::spawn(writer.run(ordered))));
        }
        let answering = coordinators.clone();
        coordinators.brokers.partitions.answer_with(Arc::new(move |question| {
            let answering = answering.clone();
            async move { answering.answer(question).await }.boxed()
        }));
        Ok(coordinators)
    }

    /// For each thread, a future that is ready when its coordinators have ended.
    pub fn ends(&self) -> Vec<impl Future<Output = ()> + use<>> {
        self.all.ends()
    }

    /// This broker's share partitions, which reach their coordinators as transactions do.
    pub fn shares(&self) -> Shares {
        Shares::new(Leader::new(self.brokers.clone()))
    }

    /// The same for the writers of markers.
    pub fn ends_of_writers(&self) -> Vec<impl Future<Output = ()> + use<>> {
        self.writers.iter().cloned().map(|queue| async move { queue.closed().await }).collect()
    }

    /// Sends a request to the coordinator of a transactional id on this broker.
    ///
    /// # Errors
    ///
    /// Those of [`Coordinators::ask`].
    pub async fn ask(
        &self,
        from: &Requester,
        id: &str,
        request: Request,
    ) -> Result<Response, ErrorCode> {
        let (partition, _) = self.brokers.place(id).ok_or(ErrorCode::NotCoordinator)?;
        self.ask_partition(from, partition, request).await
    }

    async fn ask_partition(
        &self,
        from: &Requester,
        partition: TopicPartition,
        request: Request,
    ) -> Result<Response, ErrorCode> {
        let image = self.brokers.images.borrow().clone();
        check_partitions(Shipped, &image, self.brokers.me, partition, &request)?;
        self.all.ask(from.place().await, partition, request).await
    }

    /// T20: sends a request to the coordinator of a transactional id, on whichever broker it is.
    ///
    /// # Errors
    ///
    /// As [`TransactionCoordinators::ask`], and COORDINATOR_NOT_AVAILABLE if the broker does not answer.
    pub async fn ask_anywhere(
        &self,
        from: &Requester,
        id: &str,
        request: Request,
    ) -> Result<Response, ErrorCode> {
        let (partition, leader) = self.brokers.place(id).ok_or(ErrorCode::NotCoordinator)?;
        self.ask_leader(from, partition, leader, request).await
    }

    pub(super) async fn ask_leader(
        &self,
        from: &Requester,
        partition: TopicPartition,
        leader: Option<NodeId>,
        request: Request,
    ) -> Result<Response, ErrorCode> {
        if leader == Some(self.brokers.me) {
            return self.ask_partition(from, partition, request).await;
        }
        let leader = leader.ok_or(ErrorCode::CoordinatorNotAvailable)?;
        let question = BrokerQuestion::Transaction { partition, request };
        match self.brokers.ask(leader, question).await {
            Some(BrokerAnswer::Transaction(response)) => response,
            _ => Err(ErrorCode::CoordinatorNotAvailable),
        }
    }

    /// The committed state of all transactional ids that this broker coordinates.
    ///
    /// # Errors
    ///
    /// COORDINATOR_LOAD_IN_PROGRESS if a part of them is not loaded yet.
    pub async fn committed(&self) -> Result<Vec<TransactionState>, ErrorCode> {
        let known = self.all.committed().await;
        match known.len() < self.brokers.coordinated() {
            true => Err(ErrorCode::CoordinatorLoadInProgress),
            false => Ok(known),
        }
    }

    /// Answers another broker.
    async fn answer(&self, question: BrokerQuestion) -> BrokerAnswer {
        match question {
            BrokerQuestion::Transaction { partition, request } => {
                let from = &self.brokers.requester;
                BrokerAnswer::Transaction(self.ask_partition(from, partition, request).await)
            }
            BrokerQuestion::Share { group, question } => {
                self.brokers.answer_share(group, question).await
            }
            // The router has passed these elsewhere.
            BrokerQuestion::Registry(_) => {
                BrokerAnswer::Transaction(Err(ErrorCode::NotCoordinator))
            }
            BrokerQuestion::WriteMarkers(orders) => {
                BrokerAnswer::MarkersWritten(self.brokers.write(&orders).await)
            }
        }
    }
}
