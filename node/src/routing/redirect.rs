//! Sends the clients of a replaced leader on (H6).

use std::sync::Arc;

use kraft_model::coordinator::{TRANSACTIONS_TOPIC, partition_of};
use kraft_model::metadata::Image;
use kraft_model::monitor::without_leaderships;
use kraft_model::{NodeId, Offset, TopicPartition};
use kraft_protocol::Connections;
use tokio::sync::watch;
use tracing::warn;

use crate::monitoring::metrics::Metrics;

/// The side of the monitor.
pub(crate) struct Redirect {
    me: NodeId,
    /// The metadata by which the broker serves.
    served: watch::Receiver<Arc<Image>>,
    shown: watch::Sender<Option<Arc<Image>>>,
    /// The end of the metadata from which `shown` was made, while the broker is replaced.
    replaced_at: Option<Offset>,
    connections: Connections,
    metrics: Arc<Metrics>,
}

/// The side of the clients.
#[derive(Clone)]
pub(crate) struct Redirection {
    served: watch::Receiver<Arc<Image>>,
    shown: watch::Receiver<Option<Arc<Image>>>,
}

impl Redirect {
    pub(crate) fn new(
        me: NodeId,
        served: watch::Receiver<Arc<Image>>,
        connections: Connections,
        metrics: Arc<Metrics>,
    ) -> Redirect {
        let shown = watch::Sender::new(None);
        Redirect { me, served, shown, replaced_at: None, connections, metrics }
    }

    pub(crate) fn for_clients(&self) -> Redirection {
        Redirection { served: self.served.clone(), shown: self.shown.subscribe() }
    }

    pub(crate) fn served_end(&self) -> Offset {
        self.served.borrow().end
    }

    pub(crate) fn follow(&mut self, is_replaced: bool) {
        let served = Arc::clone(&self.served.borrow());
        // A broker that starts, or knows that it is fenced, leads nothing.
        let replaced_at = (is_replaced && self.metrics.is_serving()).then_some(served.end);
        if std::mem::replace(&mut self.replaced_at, replaced_at) == replaced_at {
            return;
        }
        self.metrics.replaced(replaced_at.is_some());
        let shown = replaced_at.and_then(|_| without_leaderships(&served, self.me));
        let has_clients_to_send = shown.is_some();
        let before = self.shown.send_replace(shown.map(Arc::new));
        if has_clients_to_send && before.is_none() {
            warn!(
                "this broker sends its clients to the others: it reaches no node, or lacks the metadata by which \
                 they have replaced it"
            );
            // Their requests would wait until they time out, and hold up the ones behind them.
            self.connections.close_clients();
        }
    }
}

impl Redirection {
    /// The metadata without this broker's leaderships, while it is replaced. Newer metadata ends that at once.
    pub(crate) fn image(&self) -> Option<Arc<Image>> {
        let shown = self.shown.borrow().clone();
        shown.filter(|shown| shown.end == self.served.borrow().end)
    }

    pub(crate) fn covers(&self, id: TopicPartition) -> bool {
        let has_no_leader =
            |image: Arc<Image>| image.partition(id).is_some_and(|it| it.leader.is_none());
        self.image().is_some_and(has_no_leader)
    }

    pub(crate) fn covers_transactions_of(&self, transactional_id: &str) -> bool {
        let Some(image) = self.image() else { return false };
        let Some(topic) = image.topic_named(TRANSACTIONS_TOPIC) else { return false };
        let partition = partition_of(transactional_id, topic.partitions.len());
        self.covers(TopicPartition { topic: topic.id, partition })
    }
}
