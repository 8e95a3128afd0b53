//! The broker supervisor: shards, coordinators, client listeners and the broker's lifecycle.

use std::sync::Arc;
use std::time::Instant;

use actix::{Actor, ActorFutureExt, Addr, AsyncContext, Context, Handler, Message};
use kraft_base::mailbox::post;
use kraft_broker::lifecycle::{self, Lifecycle, Report};
use kraft_broker::shard::{Durability, Partitions};
use kraft_config::NodeConfig;
use kraft_config::effective::Effective;
use kraft_model::metadata::Image;
use kraft_model::{BrokerEpoch, NodeId};
use kraft_protocol::{Connections, RecentlyFenced};
use tokio::sync::{mpsc, watch};
use tracing::{error, info, warn};

use super::Stop;
use super::children::Children;
use super::failures::StorageFailed;
use super::identity::Identity;
use crate::monitoring::hosts::racks;
use crate::monitoring::metrics::Metrics;

pub struct BrokerSupervisor {
    pub config: Arc<NodeConfig>,
    pub children: Children,
    pub identity: Option<Identity>,
    pub partitions: Partitions,
    pub lifecycle: Addr<Lifecycle>,
    /// Dropping it closes the listeners and the clients' connections.
    pub listening: Option<watch::Sender<()>>,
    /// Whether clients can be served.
    pub serves: watch::Sender<bool>,
    pub image: watch::Sender<Arc<Image>>,
    pub recently_fenced: RecentlyFenced,
    pub broker_epoch: watch::Sender<BrokerEpoch>,
    pub connections: Connections,
    pub metrics: Arc<Metrics>,
    pub stop: mpsc::UnboundedSender<Stop>,
}

impl Actor for BrokerSupervisor {
    type Context = Context<Self>;
}

pub(super) fn note_registering(identity: &Identity, previous: BrokerEpoch) {
    if let Err(error) = identity.registers(previous) {
        warn!(%error, "a kill during the registration will count as a power failure");
    }
}

impl BrokerSupervisor {
    fn note_registration(&self, epoch: BrokerEpoch) {
        if let Some(identity) = &self.identity
            && let Err(error) = identity.registered(epoch)
        {
            warn!(%error, "the registration could not be stored: a kill will count as a power failure");
        }
    }

    fn note_failure(&mut self) {
        if let Some(identity) = &mut self.identity
            && let Err(error) = identity.storage_failed()
        {
            warn!(%error, "the write failure could not be stored: after a kill, lost records may go unnoticed");
        }
    }

    /// L6: stores what the next process may report. `clean` is the broker epoch of a clean stop.
    fn note_stop(&mut self, logs: Durability, clean: Option<BrokerEpoch>) {
        match (logs, clean) {
            (Durability::OnDisk, Some(epoch)) => self.close(epoch),
            (Durability::OnDisk, None) => {}
            (Durability::InCache, _) => warn!(
                "the disk is full, so not every log is flushed: no record is lost while this machine stays up"
            ),
            (Durability::Unknown, _) => {
                error!("not every log is on disk: this stop counts as a power failure");
                self.note_failure();
            }
        }
    }

    fn close(&mut self, epoch: BrokerEpoch) {
        if let Some(identity) = self.identity.take()
            && let Err(error) = identity.close(epoch)
        {
            warn!(%error, "the clean stop could not be stored: the next start checks the logs");
        }
    }
}

/// The metadata has been replayed up to the image's end.
#[derive(Message)]
#[rtype(result = "()")]
pub struct Published {
    pub image: Arc<Image>,
}

impl Handler<Published> for BrokerSupervisor {
    type Result = ();

    fn handle(&mut self, published: Published, _: &mut Self::Context) {
        self.published(published.image);
    }
}

impl BrokerSupervisor {
    fn published(&mut self, image: Arc<Image>) {
        self.partitions.publish(image.clone());
        let me = image.brokers.get(&self.config.node_id);
        let epoch = *self.broker_epoch.borrow();
        let fenced = me.filter(|broker| broker.epoch == epoch).map(|broker| broker.fenced);
        let end = image.end;
        self.metrics.topics.set(image.topics.len() as i64);
        self.metrics.brokers_registered.set(image.brokers.len() as i64);
        let active = image.brokers.values().filter(|broker| broker.is_active()).count();
        self.metrics.brokers_active.set(active as i64);
        // Brokers that were fenced before this one served clients do not count.
        if fenced == Some(false) {
            self.recently_fenced.compare(&self.image.borrow(), &image, Instant::now());
            racks::compare(self.config.node_id, &self.image.borrow(), &image);
        }
        let effective = Effective { image: &image, config: &self.config };
        let most = |name| effective.broker_value(name).parse().unwrap_or(usize::MAX);
        self.connections.allow(most("max.connections"), most("max.connections.per.ip"));
        self.image.send_replace(image);
        // From now on this broker's responses contain the broker itself.
        if fenced == Some(false)
            && self.serves.send_if_modified(|serves| !std::mem::replace(serves, true))
        {
            info!("this broker serves clients");
        }
        self.metrics.serving(fenced == Some(false));
        post(&self.lifecycle, lifecycle::Input::Metadata { end, fenced });
    }
}

/// The next metadata comes from a fetched snapshot, not from single records.
#[derive(Message)]
#[rtype(result = "()")]
pub struct Skipped;

impl Handler<Skipped> for BrokerSupervisor {
    type Result = ();

    fn handle(&mut self, _: Skipped, _: &mut Self::Context) {
        self.partitions.skipped();
    }
}

/// The active controller, as far as the quorum actor knows.
#[derive(Message)]
#[rtype(result = "()")]
pub struct ControllerKnown(pub Option<NodeId>);

impl Handler<ControllerKnown> for BrokerSupervisor {
    type Result = ();

    fn handle(&mut self, known: ControllerKnown, _: &mut Self::Context) {
        post(&self.lifecycle, lifecycle::Input::Controller(known.0));
    }
}

impl Handler<StorageFailed> for BrokerSupervisor {
    type Result = ();

    fn handle(&mut self, failed: StorageFailed, _: &mut Self::Context) {
        if !failed.is_full {
            self.note_failure();
        }
        // The receiver is the loop that ends the process.
        let _ = self.stop.send(Stop::Fatal(failed.reason));
    }
}

/// An orderly stop was requested: leaderships are moved first.
#[derive(Message)]
#[rtype(result = "()")]
pub struct ShutDown;

impl Handler<ShutDown> for BrokerSupervisor {
    type Result = ();

    fn handle(&mut self, _: ShutDown, _: &mut Self::Context) {
        post(&self.lifecycle, lifecycle::Input::Stop);
    }
}

impl BrokerSupervisor {
    fn registered(&mut self, epoch: BrokerEpoch) {
        self.note_registration(epoch);
        self.broker_epoch.send_replace(epoch);
        self.partitions.registered(epoch);
        // Published at once: shards without metadata would take all their logs for strays.
        let image = self.image.borrow().clone();
        self.published(image);
    }
}

impl Handler<Report> for BrokerSupervisor {
    type Result = ();

    fn handle(&mut self, report: Report, context: &mut Self::Context) {
        match report {
            Report::Registered(epoch) => {
                let partitions = self.partitions.clone();
                let known = kraft_platform::spawn_blocking(move || partitions.losses_are_known());
                let known = actix::fut::wrap_future::<_, Self>(known);
                // All other messages wait, because they may depend on the registration.
                context.wait(known.map(move |known, actor, _| {
                    // Otherwise the process is about to end.
                    if matches!(known, Ok(true)) {
                        actor.registered(epoch);
                    }
                }));
            }
            Report::PreviousEpoch(epoch) => {
                self.identity.iter().for_each(|identity| note_registering(identity, epoch));
                post(&self.lifecycle, lifecycle::Input::PreviousEpochStored);
            }
            Report::Unfenced => self.partitions.look_at_strays(),
            Report::Exit(clean) => {
                self.children.dismiss();
                self.metrics.serving(false);
                let partitions = self.partitions.clone();
                let flushed = async move { partitions.shutdown().await };
                let flushed = actix::fut::wrap_future::<_, Self>(flushed);
                context.spawn(flushed.map(move |flushed, actor, _| {
                    // Clients continue with the other brokers. Links stay open, because a
                    // controller in this process still needs them.
                    actor.listening = None;
                    actor.note_stop(flushed, clean);
                    // The receiver is the loop that ends the process.
                    let _ = actor.stop.send(Stop::Orderly);
                }));
            }
            Report::Refused(reason) => {
                let _ = self
                    .stop
                    .send(Stop::Fatal(format!("the controller has refused the request: {reason}")));
            }
            Report::Fatal(reason) => {
                let _ = self.stop.send(Stop::Fatal(reason));
            }
        }
    }
}
