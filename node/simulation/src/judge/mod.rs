//! Judges what the machines of all nodes do together, after each of their steps.
//!
//! The history of the clients shows a broken promise only when a client notices it. This judge sees
//! it when it happens.

mod changes;
mod data;
mod durable;
mod expiry;
mod groups;
mod layout;
mod leadership;
mod majorities;
mod metadata;
mod moment;
mod quorum;
mod readers;
mod replicas;
mod rollback;
mod turns;
mod verdict;
mod voters;
mod votes;
mod witness;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use kraft_model::metadata::{Image, Partition};
use kraft_model::proof::{Findings, REFINES, check_shipped_steps};
use kraft_model::{BrokerEpoch, Epoch, NodeId, Offset, ReplicaKey, raft};
use kraft_peer::Links;

use changes::{Since, VoterSets};
use data::Data;
use durable::Durable;
use groups::Groups;
use leadership::Leadership;
use majorities::Majorities;
use metadata::Metadata;
use quorum::Elections;
pub(crate) use readers::Reader;
use readers::Readers;
use replicas::Replicas;
use turns::Turns;
use verdict::{Verdict, Violation, ensure};

pub(crate) use durable::{Found, FoundLog};
pub(crate) use groups::{COPIERS, READERS};
pub(crate) use layout::Layout;
pub(crate) use moment::Moment;
pub(crate) use rollback::EXCUSE;

pub(crate) struct Judge {
    /// The longest time for which a leader of the quorum leads without a majority.
    resign_timeout: Duration,
    /// Whether acknowledgements wait for the disk.
    flushes: bool,
    state: RefCell<State>,
}

#[derive(Default)]
struct State {
    elections: Elections,
    majorities: Majorities,
    leadership: Leadership,
    voters: VoterSets,
    metadata: Metadata,
    data: Data,
    durable: Durable,
    replicas: Replicas,
    groups: Groups,
    expiry: expiry::Expiry,
    holders: rollback::Holders,
    readers: Readers,
    turns: Turns,
    /// Returns the bytes that the clients of each broker have reserved.
    memory: BTreeMap<NodeId, Box<dyn Fn() -> usize>>,
    broken: Option<Violation>,
    unproved: Option<String>,
    steps: u64,
    moments: Vec<Moment>,
    links: BTreeMap<NodeId, Links>,
}

impl Judge {
    /// `fetch_timeout`: that of the quorum.
    pub(crate) fn new(fetch_timeout: Duration, flushes: bool) -> Judge {
        // Q9: half of the voters may have fetched just after the leader's timer began, and its next timer is as
        // long. Each takes one and a half times the fetch timeout.
        let resign_timeout = 3 * fetch_timeout + Duration::from_millis(500);
        check_shipped_steps();
        Judge { resign_timeout, flushes, state: RefCell::default() }
    }

    /// The first broken promise. Some are broken when nothing happens for a while.
    pub(crate) fn broken(&self) -> Option<String> {
        self.judge(|state| state.leadership.find_lonely_leader(self.resign_timeout));
        self.state.borrow().broken.as_ref().map(ToString::to_string)
    }

    /// The first step that was no step of its proof. The run goes on, because it may show the harm.
    pub(crate) fn unproved(&self) -> Option<String> {
        let state = self.state.borrow();
        if state.unproved.is_some() {
            return state.unproved.clone();
        }
        let departure = state.metadata.departures.unexplained()?;
        Some(format!("{REFINES}: the run had no reason for this: {}", departure.describe()))
    }

    /// The steps that have left the proofs on purpose.
    pub(crate) fn departures(&self) -> u64 {
        self.state.borrow().metadata.departures.counts().values().sum()
    }

    /// The steps of all state machines.
    pub(crate) fn steps(&self) -> u64 {
        self.state.borrow().steps
    }

    /// The bytes that the clients of this broker have reserved.
    pub(crate) fn reserved_memory(&self, broker: NodeId) -> usize {
        self.state.borrow().memory.get(&broker).map_or(0, |taken| taken())
    }

    /// The leader of the quorum, as far as it has one.
    pub(crate) fn leader(&self) -> Option<NodeId> {
        self.state.borrow().elections.leader()
    }

    /// Whether this node leads the quorum, or follows a leader that has answered it.
    pub(crate) fn has_working_leader(&self, node: NodeId) -> bool {
        self.state.borrow().leadership.is_following(node)
    }

    /// The latest epoch of the quorum that has a leader.
    pub(crate) fn epoch(&self) -> Epoch {
        self.state.borrow().elections.epoch()
    }

    /// The number of committed records in the metadata log.
    pub(crate) fn metadata_records(&self) -> u64 {
        self.state.borrow().elections.committed().0.0.unsigned_abs()
    }

    /// The moves that the balancer has begun.
    pub(crate) fn auto_moves(&self) -> u64 {
        self.state.borrow().metadata.auto_moves
    }

    /// The committed voters.
    pub(crate) fn voters(&self) -> raft::Voters {
        self.state.borrow().voters.latest()
    }

    /// The identity of a node's last process.
    pub(crate) fn key(&self, node: NodeId) -> Option<ReplicaKey> {
        self.state.borrow().elections.key(node)
    }

    /// The epoch of a broker's committed registration.
    pub(crate) fn broker_epoch(&self, broker: NodeId) -> Option<BrokerEpoch> {
        self.state.borrow().metadata.image.broker(broker).map(|it| it.epoch)
    }

    pub(crate) fn is_active(&self, broker: NodeId) -> bool {
        self.state.borrow().metadata.image.broker(broker).is_some_and(|it| it.is_active())
    }

    /// Whether this broker may be electable without having all committed records.
    pub(crate) fn rolled_back(&self, node: NodeId, is_behind: bool) {
        let state = &mut *self.state.borrow_mut();
        state.data.rolled_back = is_behind.then_some(node);
        state.metadata.departures.note_loss(node);
        state.holders = rollback::Holders::of(&state.metadata.image);
    }

    /// The last segment of a log on this broker has lost records.
    pub(crate) fn shortened(&self, node: NodeId) {
        self.state.borrow_mut().data.shortened = Some(node);
    }

    /// Whether a partition of the topic has ever had a leader from outside its ISR and ELR.
    pub(crate) fn has_recovered(&self, topic: &str) -> bool {
        let metadata = &self.state.borrow().metadata;
        metadata.image.topic_named(topic).is_some_and(|it| metadata.recovered.contains(&it.id))
    }

    /// The committed state of a partition.
    pub(crate) fn partition(&self, topic: &str, partition: i32) -> Option<Partition> {
        let image = &self.state.borrow().metadata.image;
        image.topic_named(topic)?.partitions.get(&partition).copied()
    }

    /// The end of the longest log of a topic.
    pub(crate) fn longest_log(&self, topic: &str) -> Option<Offset> {
        let state = self.state.borrow();
        let topic = state.metadata.image.topic_ids.get(topic)?;
        let ends = state.replicas.ends.iter().filter(|((_, id), _)| id.topic == *topic);
        ends.map(|(_, end)| *end).max()
    }

    /// The links of a running process.
    pub(crate) fn links(&self, node: NodeId) -> Option<Links> {
        self.state.borrow().links.get(&node).cloned()
    }

    /// The moments since the last call.
    pub(crate) fn take_moments(&self) -> Vec<Moment> {
        std::mem::take(&mut self.state.borrow_mut().moments)
    }

    /// A broker that has truncated a log since the last call.
    pub(crate) fn take_truncated(&self) -> Option<NodeId> {
        self.state.borrow_mut().replicas.truncated.take()
    }

    /// When this broker has last truncated a log.
    pub(crate) fn truncated_at(&self, node: NodeId) -> Option<Duration> {
        self.state.borrow().replicas.truncated_at.get(&node).copied()
    }

    /// Whether this broker may lose its records: another one has each of them.
    pub(crate) fn may_lose(&self, node: NodeId) -> bool {
        let state = self.state.borrow();
        let mut partitions = state.metadata.image.partitions();
        state.data.damaged.is_empty()
            && partitions.all(|(_, it)| it.isr.iter().any(|member| *member != node))
    }

    /// Whether every record is on all of its replicas, so that one of them may lose it.
    pub(crate) fn is_whole(&self) -> bool {
        let state = self.state.borrow();
        state.data.damaged.is_empty() && state.metadata.is_in_sync()
    }

    /// Whether `other` is in each ELR that has `node`, unless it is no replica of that partition.
    pub(crate) fn is_eligible_with(&self, node: NodeId, other: NodeId) -> bool {
        self.state.borrow().metadata.image.partitions().all(|(_, it)| {
            !it.elr.contains(&node) || it.elr.contains(&other) || !it.replicas.contains(&other)
        })
    }

    /// Whether the committed metadata has the topic.
    pub(crate) fn has_topic(&self, name: &str) -> bool {
        self.state.borrow().metadata.image.topic_ids.contains_key(name)
    }

    /// The metadata that is committed now. An administrator is about to change it.
    pub(crate) fn since(&self) -> Since {
        let state = self.state.borrow();
        state.voters.now(&state.metadata)
    }

    /// An administrator has received the response that this change is made.
    pub(crate) fn confirmed(&self, since: Since, what: &str, is_made: impl Fn(&Image) -> bool) {
        self.judge(|state| changes::confirmed(&state.metadata, since, what, is_made));
    }

    /// An administrator has received the response that this voter was added or removed.
    pub(crate) fn voter_confirmed(&self, since: Since, voter: NodeId, is_added: bool) {
        self.judge(|state| state.voters.confirmed(since, voter, is_added));
    }

    /// A member of a group reads these partitions from now on.
    pub(crate) fn reads(&self, reader: Reader) {
        self.judge(|state| state.readers.reads(reader, &state.groups, &state.metadata));
    }

    pub(crate) fn stops_reading(&self, member: &str) {
        self.state.borrow_mut().readers.stops(member);
    }

    /// The process of this node has ended.
    pub(crate) fn ended(&self, node: NodeId) {
        let state = &mut *self.state.borrow_mut();
        state.elections.ended(node);
        state.majorities.ended(node);
        state.leadership.ended(node);
        state.metadata.ended(node);
        state.data.ended(node);
        state.replicas.ended(node);
        state.turns.ended(node);
        state.memory.remove(&node);
        state.links.remove(&node);
    }

    /// The process of this node is paused until then.
    pub(crate) fn paused(&self, node: NodeId, until: Duration) {
        self.state.borrow_mut().leadership.resumes(node, until);
    }

    /// The process of this node has ended on a full disk.
    pub(crate) fn interrupted(&self, node: NodeId) {
        self.state.borrow_mut().elections.interrupted(node);
    }

    /// Even flushed metadata may be lost on this node.
    pub(crate) fn lost_disk(&self, node: NodeId) {
        self.state.borrow_mut().elections.lost_disk(node);
        self.lost_flushed_records(node);
    }

    /// Even flushed records may be lost on this broker.
    pub(crate) fn lost_flushed_records(&self, node: NodeId) {
        self.state.borrow_mut().durable.forget(node);
    }

    /// The nodes that have flushed records since the last call, and whether these are the first ones of a log.
    pub(crate) fn take_flushed(&self) -> BTreeMap<NodeId, bool> {
        self.state.borrow_mut().durable.take_news()
    }

    /// A process of this node would find these logs after a power failure.
    pub(crate) fn would_find(&self, node: NodeId, found: &Found) {
        let flushes = self.flushes;
        self.judge(|state| state.durable.judge(&state.metadata, &state.data, node, found, flushes));
        self.judge(|state| {
            durable::judge_high_watermarks(&state.metadata, &state.data, node, found)
        });
    }

    pub(crate) fn await_flushes(&self) {
        self.state.borrow_mut().durable.await_flushes();
    }

    /// A replica whose full segments were not flushed at [`Judge::await_flushes`], nor since.
    pub(crate) fn find_unflushed(&self) -> Option<String> {
        let state = self.state.borrow();
        state.durable.find_unflushed(&state.metadata)
    }

    /// Records may be lost on this broker.
    pub(crate) fn lost_records(&self, node: NodeId) {
        self.state.borrow_mut().data.damaged.insert(node);
        self.may_report_loss(node);
    }

    /// L6: a broker that flushes before it acknowledges has lost power, and must stay eligible.
    pub(crate) fn lost_power(&self, node: NodeId, reports_loss: bool) {
        self.would_report(node, reports_loss, false);
        let State { metadata, durable, .. } = &mut *self.state.borrow_mut();
        // D1: a log without flushed records may not be on the disk yet.
        metadata.created.retain(|place| place.0 != node || durable.has_flushed_records(*place));
    }

    /// The replicas in one log directory of this broker may be offline.
    pub(crate) fn directory_failed(&self, node: NodeId) {
        let state = &mut *self.state.borrow_mut();
        state.metadata.with_failed_directory.insert(node);
        state.metadata.departures.note_loss(node);
        state.turns.ended(node);
    }

    /// The next process of this broker cannot know that nothing is lost.
    pub(crate) fn may_report_loss(&self, node: NodeId) {
        let metadata = &mut self.state.borrow_mut().metadata;
        metadata.may_report_loss.insert(node);
        metadata.departures.note_loss(node);
    }

    /// L6: a process has ended, and the next one would report a loss in its registration, or none.
    pub(crate) fn would_report(&self, node: NodeId, reports_loss: bool, has_lost_data: bool) {
        let promise = match has_lost_data {
            true => "a broker reports a failed fsync in its next registration",
            false => "a broker that has lost nothing stays eligible as a leader",
        };
        self.judge(|_| ensure(reports_loss == has_lost_data, promise, || format!("node {node}")));
    }

    fn judge(&self, judge: impl FnOnce(&mut State) -> Verdict) {
        let state = &mut *self.state.borrow_mut();
        let findings = Findings::take();
        if let Some(departure) = findings.departure {
            state.metadata.departures.count(departure);
        }
        if let Some(condition) = findings.broken {
            let at = crate::clock::elapsed();
            state.unproved.get_or_insert_with(|| format!("{REFINES}: {condition}, at {at:?}"));
        }
        if let Err(broken) = judge(state) {
            state.broken.get_or_insert(broken);
        }
    }
}
