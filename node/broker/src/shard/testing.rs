//! Record batches for tests, and a shard without an actor.

use std::future::Future;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use actix::ArbiterHandle;
use kraft_model::metadata::{Broker, Endpoint, Image, Request, Response};
use kraft_model::{BrokerEpoch, ClusterId, Incarnation, NodeId, Offset, TopicId, TopicPartition};
use tokio::sync::mpsc::UnboundedReceiver;

use super::Shard;
use super::builder::ShardBuilder;
use super::dependencies::{
    BrokerEvents, ControllerClient, Dependencies, DiskFailure, LinkFull, Peers,
};
use super::handle::{Envelope, ShardHandle};
use super::hosted::{HostedReplica, Settings};
use super::partitions::{Partitions, background};
use super::router::ReplicationRouter;
use super::threads::ShardThreads;
use kraft_base::trace::{Origin, Recorder};
use kraft_config::NodeConfig;
use kraft_peer::Message;
use kraft_records::Records;
use kraft_storage::{Checkpoint, DirectoryState, LogConfig, LogManager, write_empty_checkpoints};

/// A batch at `base` in `epoch` with a record for each value.
pub(crate) fn batch(base: i64, epoch: i32, values: &[&[u8]]) -> Records {
    Records::build(Offset(base), epoch, 1_000, false, values.iter().copied())
}

pub(super) const ID: TopicPartition = TopicPartition { topic: TopicId(7), partition: 0 };

/// Dependencies without peers and controller, which ignore all reports.
struct NoDependencies;

impl Peers for NoDependencies {
    fn ensure(&self, _: NodeId, _: &Endpoint) {}

    fn send(&self, _: NodeId, _: Message) -> Result<(), LinkFull> {
        Err(LinkFull)
    }
}

impl ControllerClient for NoDependencies {
    fn request(&self, _: Request) -> Pin<Box<dyn Future<Output = Response>>> {
        Box::pin(async { Response::NotController { leader: None } })
    }
}

impl BrokerEvents for NoDependencies {
    fn storage_failed(&self, _: &Path, _: &DiskFailure) {}

    fn violation(&self, _: &'static str) {}
}

/// The log directory as the next process finds it after a kill.
pub(super) fn disks(home: &Path, is_intact: bool) -> LogManager {
    if !home.join(Checkpoint::LogStart.file_name()).exists() {
        write_empty_checkpoints(home).expect("the directory is formatted");
    }
    let directory = DirectoryState { path: home.to_owned(), was_clean: false, is_intact };
    LogManager::new(vec![directory], 64, background).expect("the directory is usable")
}

/// A shard of broker 1 for the logs in `home`, and the commands that it sends to itself.
pub(super) fn shard(home: &Path) -> (Shard, UnboundedReceiver<Envelope>) {
    let config = NodeConfig::on_loopback(NodeId(1), home, &[]).expect("the configuration is right");
    let disks = disks(home, true);
    let opened = disks.open_all(LogConfig::default(), 1).expect("the logs are usable");
    disks.losses_are_known().expect("the directory is usable");
    let (handle, commands) = ShardHandle::new();
    let router = Arc::new(ReplicationRouter::new(vec![handle.clone()]));
    let found = opened.logs.into_iter().collect();
    let common = ShardBuilder::new(Arc::new(config), outside(), Arc::new(disks), router);
    let shard = common.shard(0, found, Recorder::default(), handle);
    (shard, commands)
}

/// A shard that handles one piece of work of each kind in a turn.
pub(super) fn shard_with_short_slices(home: &Path) -> Shard {
    let (mut shard, _) = shard(home);
    Arc::make_mut(&mut shard.config).time_slice = Duration::ZERO;
    shard
}

fn outside() -> Dependencies {
    let origin =
        Origin { node: NodeId(1), incarnation: Incarnation::ZERO, cluster: ClusterId::ZERO };
    Dependencies {
        peers: Arc::new(NoDependencies),
        controller: Arc::new(NoDependencies),
        broker: Arc::new(NoDependencies),
        origin,
        faults: Default::default(),
        clock: kraft_base::cluster_clock::ClusterClock::of_this_host(),
    }
}

/// All partitions of a broker without any, on one thread.
pub(super) async fn start(home: &Path, thread: ArbiterHandle) -> Partitions {
    let config = NodeConfig::on_loopback(NodeId(1), home, &[]).expect("the configuration is right");
    write_empty_checkpoints(home).expect("the directory is formatted");
    let directory = DirectoryState { path: home.to_owned(), was_clean: true, is_intact: true };
    let threads = ShardThreads::new(vec![thread]);
    let started = Partitions::start(Arc::new(config), vec![directory], outside(), threads).await;
    started.expect("the directory is usable")
}

/// The shard learns that a broker has registered in this epoch.
pub(super) fn register(shard: &mut Shard, id: NodeId, epoch: i64) {
    let broker = Broker {
        id,
        epoch: BrokerEpoch(epoch),
        incarnation: Incarnation::ZERO,
        endpoints: Vec::new(),
        features: Vec::new(),
        rack: None,
        directories: Vec::new(),
        fenced: false,
        in_controlled_shutdown: false,
    };
    Arc::make_mut(&mut shard.image).brokers.insert(id, Arc::new(broker));
}

/// Creates partition [`ID`] of topic `t`.
pub(super) fn create(shard: &mut Shard) -> &mut HostedReplica {
    let settings = Arc::new(Settings::of("t", &Image::default(), &shard.config));
    shard.create(ID, "t".into(), &settings).expect("it is created");
    shard.slots.get_mut(&ID).expect("it is there")
}
