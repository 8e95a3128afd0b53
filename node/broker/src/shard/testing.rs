//! Record batches for tests, and a core with which a part is tested alone.

use std::collections::HashMap;
use std::future::Future;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use actix::ArbiterHandle;
use kraft_base::trace::{Origin, Recorder};
use kraft_config::NodeConfig;
use kraft_model::metadata::{Broker, Endpoint, Image, Request, Response};
use kraft_model::{BrokerEpoch, ClusterId, Incarnation, NodeId, Offset, TopicId, TopicPartition};
use kraft_peer::Message;
use kraft_records::Records;
use kraft_storage::{
    Checkpoint, DirectoryState, FoundLog, LogConfig, LogManager, write_empty_checkpoints,
};
use tokio::sync::mpsc::UnboundedReceiver;

use super::common::Common;
use super::core::{Core, HostedReplica, Settings};
use super::dependencies::{
    BrokerEvents, ControllerClient, Dependencies, DiskFailure, LinkFull, Peers,
};
use super::handle::{Envelope, ShardHandle};
use super::partitions::{Partitions, background};
use super::router::ReplicationRouter;
use super::threads::ShardThreads;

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

/// What the shards of broker 1 share, and the logs in `home`.
pub(super) fn common(home: &Path) -> (Common, HashMap<TopicPartition, FoundLog>) {
    let config = NodeConfig::on_loopback(NodeId(1), home, &[]).expect("the configuration is right");
    let disks = disks(home, true);
    let opened = disks.open_all(LogConfig::default(), 1).expect("the logs are usable");
    disks.losses_are_known().expect("the directory is usable");
    let router = Arc::new(ReplicationRouter::new(vec![ShardHandle::new().0]));
    (
        Common::new(Arc::new(config), outside(), Arc::new(disks), router),
        opened.logs.into_iter().collect(),
    )
}

/// The core of the first shard, and the commands that it sends to itself.
pub(super) fn open(common: &Common) -> (Core, UnboundedReceiver<Envelope>) {
    let (handle, commands) = ShardHandle::new();
    (Core::new(0, common, Recorder::default(), handle), commands)
}

/// The same for an empty `home`.
pub(super) fn core(home: &Path) -> (Core, UnboundedReceiver<Envelope>) {
    open(&common(home).0)
}

/// The core of the next process, and the logs that it finds.
pub(super) fn reopened(home: &Path) -> (Core, HashMap<TopicPartition, FoundLog>) {
    let (common, found) = common(home);
    (open(&common).0, found)
}

/// With it, a part handles one piece of work of each kind in a turn.
pub(super) fn core_with_short_slices(home: &Path) -> Core {
    let (mut core, _) = core(home);
    Arc::make_mut(&mut core.config).time_slice = Duration::ZERO;
    core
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
        disk_jobs: Default::default(),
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
pub(super) fn register(core: &mut Core, id: NodeId, epoch: i64) {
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
    Arc::make_mut(&mut core.image).brokers.insert(id, Arc::new(broker));
}

/// Creates partition [`ID`] of topic `t`.
pub(super) fn create(core: &mut Core) -> &mut HostedReplica {
    let settings = Arc::new(Settings::of("t", &Image::default(), &core.config));
    core.create(ID, "t".into(), &settings, None).expect("it is created");
    core.slots.get_mut(&ID).expect("it is there")
}
