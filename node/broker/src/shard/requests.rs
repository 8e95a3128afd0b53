//! Requests to other brokers.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use futures_util::future::BoxFuture;
use kraft_model::NodeId;
use kraft_peer::{TransactionAnswer, TransactionQuestion};
use tokio::sync::oneshot;

/// Requests to other brokers that wait for a response.
pub(super) struct PeerRequests<T>(Mutex<HashMap<u64, (NodeId, oneshot::Sender<T>)>>);

impl<T> Default for PeerRequests<T> {
    fn default() -> Self {
        PeerRequests(Mutex::default())
    }
}

impl<T> PeerRequests<T> {
    /// The id of a new request to this broker, and its response.
    pub fn expect(&self, peer: NodeId) -> (u64, oneshot::Receiver<T>) {
        let (id, (answer, answered)) = (fastrand::u64(..), oneshot::channel());
        let mut waiting = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        // Requests whose sender no longer waits never get a response.
        waiting.retain(|_, (_, answer)| !answer.is_closed());
        waiting.insert(id, (peer, answer));
        (id, answered)
    }

    pub fn take(&self, id: u64) -> Option<oneshot::Sender<T>> {
        let mut waiting = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        waiting.remove(&id).map(|(_, answer)| answer)
    }

    /// A link to this broker has closed, so some responses are lost. The senders repeat their requests.
    pub fn forget(&self, peer: NodeId) {
        let mut waiting = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        waiting.retain(|_, (asked, _)| *asked != peer);
    }
}

/// Answers the questions of other brokers.
pub type Answering =
    Arc<dyn Fn(TransactionQuestion) -> BoxFuture<'static, TransactionAnswer> + Send + Sync>;

#[derive(Default)]
pub(super) struct TransactionQuestions {
    pub waiting: PeerRequests<TransactionAnswer>,
    /// There is none until the broker has opened its logs.
    pub answering: OnceLock<Answering>,
}
