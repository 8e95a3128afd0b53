//! Passes the maintenance requests of `kraft clock advance` and `kraft topics compact` to the parts of the node (W3).

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use actix::Recipient;
use kraft_base::faults::{Done, Faults, MaintenanceRequest};
use kraft_controller::quorum::Input;
use kraft_model::collect::CollectByInsert;
use kraft_model::metadata::Image;
use kraft_model::{NodeId, Offset};
use kraft_protocol::Backend;
use tokio::sync::{oneshot, watch};

use crate::routing::clients::BrokerBackend;

const LOOK: Duration = Duration::from_millis(5);

pub(crate) struct Maintenance {
    pub me: NodeId,
    pub faults: Faults,
    pub quorum: Recipient<Input>,
    pub images: watch::Receiver<Arc<Image>>,
    /// Empty until the broker has started. Closed on a node without one.
    pub broker: watch::Receiver<Option<BrokerBackend>>,
}

impl Maintenance {
    pub(crate) async fn run(self) {
        self.faults
            .do_maintenance(async |request| self.work(request).await.unwrap_or_default())
            .await;
    }

    async fn work(&self, request: &MaintenanceRequest) -> Option<Done> {
        let mut done = Done::default();
        match request {
            MaintenanceRequest::Brokers { by_ms, silent, controllers } => {
                controllers.get(&self.me.0)?;
                done.controller = self.fence(silent, Duration::from_millis(*by_ms)).await;
            }
            MaintenanceRequest::Replay(end) => {
                self.broker().await?.image_changed(end.plus(-1)).await
            }
            MaintenanceRequest::Members { by_ms } | MaintenanceRequest::SilentMembers { by_ms } => {
                if matches!(request, MaintenanceRequest::SilentMembers { .. }) {
                    self.faults.count_members_as_gone();
                }
                self.broker()
                    .await?
                    .transactions
                    .shorten_sessions(Duration::from_millis(*by_ms))
                    .await
            }
            MaintenanceRequest::Transactions => {
                self.broker().await?.transactions.expire_transactions().await
            }
            MaintenanceRequest::Offsets => self.broker().await?.transactions.expire_offsets().await,
            MaintenanceRequest::Logs => {
                let partitions = self.broker().await?.partitions.clone();
                partitions.hasten(None).await;
                done.ends = partitions.log_ends().await;
            }
            MaintenanceRequest::Compact(topic) => {
                done.compacted = self.broker().await?.partitions.hasten(Some(topic)).await
            }
        }
        Some(done)
    }

    /// The broker, as soon as it serves and knows the time (W1).
    async fn broker(&self) -> Option<BrokerBackend> {
        let broker = self.broker.clone().wait_for(Option::is_some).await.ok()?.clone()?;
        broker.ready().await;
        while !broker.partitions.clock().now().is_confirmed {
            tokio::time::sleep(LOOK).await;
        }
        Some(broker)
    }

    async fn fence(&self, silent: &BTreeSet<i32>, by: Duration) -> Option<(Offset, BTreeSet<i32>)> {
        let is_unheard = |id: &NodeId| silent.contains(&id.0) || self.faults.is_cut(*id);
        let brokers: Vec<_> =
            self.images.borrow().brokers.keys().copied().filter(is_unheard).collect();
        let (unheard, (answer, answered)) =
            (brokers.iter().map(|id| id.0).collect_by_insert(), oneshot::channel());
        let before = self.images.borrow().clone();
        self.quorum.send(Input::Skip { brokers, by, answer }).await.ok()?;
        let ending = answered.await.ok()??;
        // A killed broker may be back before its fence is seen here.
        let is_over = |image: &Image, id| {
            image.broker(id).is_none_or(|it| it.fenced || Some(it) != before.broker(id))
        };
        let end = self
            .images
            .clone()
            .wait_for(|image| ending.iter().all(|&id| is_over(image, id)))
            .await
            .ok()?
            .end;
        Some((end, unheard))
    }
}
