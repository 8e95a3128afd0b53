//! Questions between brokers: about transactions, share groups, schemas and high watermarks.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use futures_util::future::BoxFuture;
use kraft_model::{ErrorCode, NodeId, TopicPartition};
use kraft_peer::{BrokerAnswer, BrokerQuestion};
use tokio::sync::oneshot;

use super::ReplicationRouter;
use crate::shard::command::{Command, HighWatermarks, Query};
use crate::shard::handle::shard_of;

/// Requests to other brokers that wait for a response.
pub(crate) struct PeerRequests<T>(Mutex<HashMap<u64, (NodeId, oneshot::Sender<T>)>>);

impl<T> Default for PeerRequests<T> {
    fn default() -> Self {
        PeerRequests(Mutex::default())
    }
}

impl<T> PeerRequests<T> {
    /// The id of a new request to this broker, and its response.
    pub(crate) fn expect(&self, peer: NodeId) -> (u64, oneshot::Receiver<T>) {
        let (id, (answer, answered)) = (fastrand::u64(..), oneshot::channel());
        let mut waiting = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        // Requests whose sender no longer waits never get a response.
        waiting.retain(|_, (_, answer)| !answer.is_closed());
        waiting.insert(id, (peer, answer));
        (id, answered)
    }

    pub(crate) fn take(&self, id: u64) -> Option<oneshot::Sender<T>> {
        let mut waiting = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        waiting.remove(&id).map(|(_, answer)| answer)
    }

    /// A link to this broker has closed, so some responses are lost. The senders repeat their requests.
    pub(crate) fn forget(&self, peer: NodeId) {
        let mut waiting = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        waiting.retain(|_, (asked, _)| *asked != peer);
    }
}

/// Answers the questions of other brokers.
pub type Answering = Arc<dyn Fn(BrokerQuestion) -> BoxFuture<'static, BrokerAnswer> + Send + Sync>;

#[derive(Default)]
pub(crate) struct BrokerQuestions {
    pub waiting: PeerRequests<BrokerAnswer>,
    /// There is none until the broker has opened its logs.
    pub answering: OnceLock<Answering>,
    pub for_registry: OnceLock<Answering>,
}

impl ReplicationRouter {
    /// Answers another broker.
    pub async fn answer(&self, question: BrokerQuestion) -> BrokerAnswer {
        let answering = match question {
            BrokerQuestion::Registry(_) => &self.questions.for_registry,
            _ => &self.questions.answering,
        };
        match answering.get() {
            Some(answering) => answering(question).await,
            // This broker starts, and leads nothing yet.
            None => BrokerAnswer::Transaction(Err(ErrorCode::NotCoordinator)),
        }
    }

    /// Another broker has answered.
    pub fn answered(&self, id: u64, answer: BrokerAnswer) {
        if let Some(asked) = self.questions.waiting.take(id) {
            // The question may have timed out.
            let _ = asked.send(answer);
        }
    }

    /// The high watermarks of those partitions that this broker leads.
    pub async fn high_watermarks(&self, wanted: &[TopicPartition]) -> HighWatermarks {
        let (count, mut parts) = (self.shards.len(), Vec::new());
        for (index, shard) in self.shards.iter().enumerate() {
            let own = wanted.iter().filter(|id| shard_of(**id, count) == index);
            let own: Vec<TopicPartition> = own.copied().collect();
            let (bytes, (answer, answered)) = (size_of_val(&*own), oneshot::channel());
            if !own.is_empty()
                && shard.try_send(Command::Query(Query::HighWatermarks(own, answer)), bytes).is_ok()
            {
                parts.push(answered);
            }
        }
        let mut found = Vec::new();
        for part in parts {
            found.extend(part.await.unwrap_or_default());
        }
        found
    }

    /// Another leader has responded.
    pub fn high_watermarks_found(&self, id: u64, found: HighWatermarks) {
        if let Some(answer) = self.watermarks.take(id) {
            // The request may have timed out.
            let _ = answer.send(found);
        }
    }
}
