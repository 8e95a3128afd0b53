//! The quorum actor: this node's replica of the metadata log.
//!
//! ```text
//!   links, timers, flushes ──▶ Quorum::step ──▶ effects ──▶ disk, links, timers
//!                                  │  ▲ Propose
//!                        Committed ▼  │ Append
//!   requests of brokers ──▶ Controller::step ──▶ replies;   image ──▶ published to the broker
//! ```
//!
//! A node without the controller role runs both machines too. Its quorum machine is an observer,
//! and its controller machine only replays the log.
//!
//! The shell is [`kraft_model::shell::quorum`]: it orders the work, parks fetches, and delays messages until the
//! writes before them are complete. This file has the actor
//! and its loop, `platform.rs` the interface that the shell needs.

mod answer_links;
mod balancer;
mod clocks;
mod continuity;
mod controller_effects;
mod damage;
mod describe;
mod discovery;
mod input;
mod invariants;
mod levels;
mod local;
mod pause;
mod platform;
mod raft_effects;
pub(crate) mod replay;
mod replies;
mod skipped;
mod timers;
mod voters;

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

use actix::{Actor, Context};
use kraft_model::log::Log;
use kraft_model::metadata::{self, Controller, FormatLevel, Image};
use kraft_model::raft::{self, Quorum, RaftLog, Voters};
use kraft_model::shell::quorum::QuorumShell;
use kraft_model::shell::{self, Replies};
use kraft_model::trace::Track;
use kraft_model::{ClusterId, Epoch, Incarnation, NodeId, Offset, ReplicaKey, Shipped, TopicId};
use tracing::{error, info};

use answer_links::AnswerLinks;
use discovery::VoterDiscovery;
use invariants::QuorumMark;
use kraft_base::cluster_clock::ClusterClock;
use kraft_base::disk_jobs::DiskJobs;
use kraft_base::limits;
use kraft_base::timers::Timers;
use kraft_base::trace::Recorder;
use kraft_config::NodeConfig;
use kraft_peer::{LinkId, Links, witness};
use kraft_records::Records;
use kraft_storage::{MetaProperties, MetadataLog, VoterEndpoint, explain};
use replies::Sender;
use timers::TimerKey;
use voters::Changes;

pub use discovery::DISCOVERY_ID;
pub use input::Input;
pub use voters::Requester;

/// The reports of the quorum actor to the rest of the process.
pub trait Listener: 'static {
    /// The committed metadata was replayed up to `image.end`.
    fn published(&mut self, image: Arc<Image>);

    /// The same at once, also if the image is not on the disk yet, and on a node that is no broker.
    fn committed(&mut self, _: Arc<Image>) {}

    /// The next image is from a snapshot. The records between the last image and this one are
    /// unknown.
    fn skipped(&mut self);

    /// Users have deleted these topics. `is_skipped`: in the unknown records before the next image.
    fn topics_deleted(&mut self, _topics: &[TopicId], _is_skipped: bool) {}

    /// The active controller in this epoch, if it is known.
    fn controller(&mut self, leader: Option<NodeId>, epoch: Epoch);

    /// The cluster is at this level, which this node supports. Nothing of the level is published before this returns.
    ///
    /// # Errors
    /// Why the node cannot continue.
    fn level(&mut self, _: FormatLevel) -> Result<(), String> {
        Ok(())
    }

    /// By how much this host's clock is ahead of the cluster's time, and whether a majority has agreed on that.
    fn clock(&mut self, _ahead_ms: i64, _is_confirmed: bool) {}

    /// Q15: this leader's log does not continue this node's copy. `None`: a leader serves this node again.
    fn refused_by(&mut self, _leader: Option<NodeId>) {}

    /// A damaged file was found, and is being written again.
    fn damaged(&mut self) {}

    /// An invariant is violated or the disk has failed, so the process must stop.
    fn fatal(&mut self, reason: String);
}

/// The arguments of a new quorum actor.
pub struct Parts {
    pub config: Arc<NodeConfig>,
    pub cluster: ClusterId,
    pub me: ReplicaKey,
    pub log: MetadataLog,
    pub stored: raft::StoredState,
    /// The endpoints of this controller. Empty on a node without the controller role.
    pub endpoints: Vec<VoterEndpoint>,
    pub links: Links,
    pub listener: Box<dyn Listener>,
    pub recorder: Recorder,
    pub clock: ClusterClock,
    pub disk_jobs: DiskJobs,
}

pub struct QuorumActor {
    config: Arc<NodeConfig>,
    me: ReplicaKey,
    quorum: Quorum<Shipped>,
    shell: QuorumShell<Shipped, Records, LinkId>,
    log: MetadataLog,
    /// Nodes without the controller role have it too. There it only keeps the image, and is never
    /// active.
    controller: Controller<Shipped>,
    invariants: invariants::Metadata,
    recorder: Recorder,
    tracks: Tracks,
    /// The end of the replayed records.
    replayed: Offset,
    replayed_epoch: Epoch,
    /// Replayed images that wait for a flush of the log.
    unpublished: VecDeque<Arc<Image>>,
    /// Bytes replayed since the last snapshot.
    unsnapshotted: u64,
    /// The format level that was last replayed, if a cluster can run at it.
    level: Option<FormatLevel>,
    links: Links,
    answer_links: AnswerLinks,
    listener: Box<dyn Listener>,
    /// It has set no election timer yet.
    is_starting: bool,
    timers: Timers<TimerKey>,
    controller_timers: Timers<metadata::Timer>,
    replies: Replies<Sender>,
    progress: describe::Progress,
    /// The links that are up.
    up: HashMap<LinkId, Up>,
    /// The link of the message that the quorum's machine is handling.
    received_on: Option<LinkId>,
    discovery: VoterDiscovery,
    changes: Changes,
    continuity: continuity::Continuity,
    clocks: clocks::Clocks,
    files: damage::Files,
    disk_jobs: DiskJobs,
    /// The endpoints of this controller.
    endpoints: Vec<VoterEndpoint>,
    snapshot_in_progress: bool,
    /// The snapshot on disk, until the actor has started.
    first_snapshot: Option<Result<(raft::SnapshotId, Image), String>>,
    /// During a pause: the effects that follow the interrupted one.
    postponed: Option<Vec<raft::Effect<Records>>>,
    stopped: bool,
}

/// A link that is up.
#[derive(Clone, Copy)]
struct Up {
    pub peer: NodeId,
    pub incarnation: Incarnation,
    /// It is proved to be with `peer`.
    pub is_proved: bool,
}

/// The two machines in the trace, if there is one.
struct Tracks {
    quorum: Option<Track>,
    controller: Option<Track>,
}

/// An event for one of the two machines.
type Work = shell::quorum::Work<Records, LinkId>;

impl QuorumActor {
    pub fn new(parts: Parts) -> QuorumActor {
        let Parts { config, cluster, me, log, stored, endpoints, links, listener, .. } = parts;
        let mut recorder = parts.recorder;
        let voters: Voters = config
            .voters
            .iter()
            .map(|voter| ReplicaKey {
                id: voter.id,
                directory: voter.directory.unwrap_or_default(),
            })
            .collect();
        let quorum = Quorum::new(Shipped, me, &voters, stored, &log);
        let defaults = controller_effects::defaults(&config);
        let controller = Controller::new(me.id, cluster, defaults);
        let tracks = Tracks {
            quorum: recorder.begin(&log, || {
                let record = log.voters_below(log.end());
                raft::Start { me, voters, stored, record }
            }),
            controller: recorder.begin(&(), || metadata::Start { me: me.id, cluster, defaults }),
        };
        // A large one takes long, and the watchdog does not watch this thread yet.
        let first_snapshot =
            log.snapshot().map(|id| Ok((id, replay::read_snapshot(&log.snapshots(), id)?)));
        let properties = MetaProperties { cluster, node: me.id, directory: me.directory };
        QuorumActor {
            me,
            quorum,
            shell: QuorumShell::new(Shipped),
            log,
            controller,
            invariants: invariants::Metadata::default(),
            recorder,
            tracks,
            replayed: Offset::ZERO,
            replayed_epoch: Epoch::default(),
            unpublished: VecDeque::new(),
            unsnapshotted: 0,
            level: None,
            links,
            answer_links: AnswerLinks::default(),
            listener,
            is_starting: true,
            timers: Timers::default(),
            controller_timers: Timers::default(),
            replies: Replies::default(),
            progress: describe::Progress::default(),
            up: HashMap::new(),
            received_on: None,
            discovery: VoterDiscovery::default(),
            changes: Changes::default(),
            continuity: continuity::Continuity::default(),
            clocks: clocks::Clocks::new(parts.clock),
            files: damage::Files::new(properties, stored),
            disk_jobs: parts.disk_jobs,
            endpoints,
            snapshot_in_progress: false,
            first_snapshot,
            postponed: None,
            stopped: false,
            config,
        }
    }

    /// Steps the machines until there is no more work.
    fn run(&mut self, first: Work, context: &mut Context<Self>) {
        if !self.stopped {
            self.shell.add_work(first);
            self.work(context);
        }
    }

    fn work(&mut self, context: &mut Context<Self>) {
        loop {
            if let Some(failure) = self.log.failure() {
                let reason = format!("the metadata log cannot be written: {}", explain(failure));
                return self.fatal(reason);
            }
            if self.postponed.is_some() {
                return;
            }
            let Some(work) = self.shell.next_work() else { break };
            match work {
                Work::Quorum(event, link) => {
                    self.received_on = link;
                    self.step_quorum(event, context);
                }
                Work::Controller(event) => self.step_controller(event, context),
            }
        }
        // A fetched snapshot is on disk without a flush, but the log continues at it only after it was loaded.
        self.publish_flushed();
        self.start_writes(context);
        if let Some(damage) = self.log.take_failed_read() {
            self.found_damage(&damage, context);
        }
    }

    fn step_quorum(&mut self, event: raft::Event<Records>, context: &mut Context<Self>) {
        let mut effects = Vec::new();
        let before = QuorumMark::of(&self.quorum);
        witness::with(|witness| witness.quorum_event(&self.quorum, &event));
        let log = &mut self.log;
        self.recorder.step(&mut self.tracks.quorum, &mut self.quorum, log, event, &mut effects);
        if !self.write_trace() {
            return;
        }
        witness::with(|witness| witness.quorum(&self.quorum, &self.log));
        // If the log has failed, it may lack appended records. The process then stops for this
        // reason.
        let violated = before.violated(QuorumMark::of(&self.quorum), self.log.end());
        if let Some(invariant) = violated.filter(|_| self.log.failure().is_none()) {
            return self.fatal(format!("the quorum violates an invariant: {invariant}"));
        }
        self.run_quorum_effects(effects, context);
        let runs = |timer: raft::Timer| self.timers.runs(timer.into());
        if let Some(invariant) = invariants::without_timer(&self.quorum, runs)
            && !self.stopped
            && self.postponed.is_none()
        {
            self.fatal(format!("the quorum violates an invariant: {invariant}"));
        }
    }

    fn step_controller(&mut self, event: metadata::Event, context: &mut Context<Self>) {
        let mut effects = Vec::new();
        self.invariants.expect(&event);
        if let metadata::Event::Committed { base, records, .. } = &event {
            witness::with(|witness| witness.committed(self.me.id, *base, records));
        }
        let (track, controller) = (&mut self.tracks.controller, &mut self.controller);
        self.recorder.step(track, controller, &mut (), event, &mut effects);
        if !self.write_trace() {
            return;
        }
        if let Some(invariant) = self.invariants.violated(self.controller.committed()) {
            return self.fatal(format!("the metadata violates an invariant: {invariant}"));
        }
        witness::with(|witness| witness.controller(self.me.id, &self.controller));
        for effect in effects {
            self.run_controller_effect(effect, context);
        }
    }

    /// Writes the step to the trace before its effects run. Returns whether that succeeded.
    fn write_trace(&mut self) -> bool {
        match self.recorder.write() {
            Ok(()) => true,
            Err(error) => {
                self.fatal(format!("the trace cannot be written: {error}"));
                false
            }
        }
    }

    fn fatal(&mut self, reason: String) {
        error!("{reason}");
        self.stopped = true;
        self.shell.drop_work();
        self.listener.fatal(reason);
    }
}

impl Actor for QuorumActor {
    type Context = Context<Self>;

    fn started(&mut self, context: &mut Self::Context) {
        context.set_mailbox_capacity(limits::QUORUM_MAILBOX);
        self.note_own_release(context);
        self.note_voters(context);
        match self.first_snapshot.take() {
            Some(Ok((id, image))) => self.load_snapshot(id, image, context),
            Some(Err(failure)) => {
                return self.fatal(format!("the metadata snapshot cannot be loaded: {failure}"));
            }
            None => {}
        }
        info!(node = %self.me.id, end = %self.log.end(), "quorum starts");
        for voter in &self.config.voters.clone() {
            self.add_controller(voter.id, (voter.host.clone(), voter.port));
        }
        self.warn_of_other_disk();
        self.connect_to_voters();
        self.run(Work::Quorum(raft::Event::Started, None), context);
        self.find_voters(context);
        self.join_voters(context);
        self.compare_clocks(context);
        self.check_files_later(context);
        self.check_balance(context);
    }
}
