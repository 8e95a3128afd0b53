//! The model's invariants and steps in words.

use stateright::Model;

use crate::counterexample::violated;
use crate::first_steps::kind;
use crate::scene::Scene;
use crate::{Checked, Representative, StepCheck};
use kraft_model::log::Log;
use kraft_model::raft::Timer;

use super::packet::Packet;
use super::{Action, NetworkPartition, QuorumModel, State};
use super::{claims, picture};

pub(crate) const ONE_LEADER: &str = "one leader per epoch";
pub(crate) const ONE_VOTE: &str = "a vote is never changed within its epoch";
pub(crate) const HIGH_WATERMARK: &str = "the high watermark never falls";
pub(crate) const NO_VIOLATION: &str = "no machine reports a violation";
pub(crate) const LOGS_MATCH: &str = "logs match";
pub(crate) const EPOCHS_ASCEND: &str = "epochs ascend along a log";
pub(crate) const COMPLETE: &str = "a leader has every committed record";
pub(crate) const IMMUTABLE: &str = "the committed prefix never changes";
pub(crate) const DURABLE: &str = "committed records are on a majority's disks";
pub(super) const STABLE: &str = "no node becomes a candidate while a majority follows the leader";
pub(super) const ELECTABLE: &str = "any majority can elect one of its members";
pub(super) const CATCHES_UP: &str = "after the faults, each follower reaches the leader's log";
pub(super) const SNAPSHOT_RECORDS: &str = "a snapshot has the committed records before its end";
pub(super) const COVERED: &str = "a snapshot covers all records before the log's start";
pub(super) const VOTERS_FOLLOW: &str = "a node uses the latest voter set of its log";
pub(super) const ONE_UNCOMMITTED: &str = "a log has at most one uncommitted voter set";
pub(super) const LEADER_LOADS: &str = "a leader never loads a snapshot";
pub(super) const TIMERS: &str = "the timers run that a node's role calls for";
pub(super) const CHANGES: &str =
    "voter changes and proposals are accepted exactly when they are safe";
pub(super) const REQUESTS: &str = "a wrong request is refused, and changes nothing";
pub(super) const RESPONSES: &str = "an impossible response leaves the log as it is";
pub(super) const LIMITS: &str =
    "a node stops at the last epoch, and for a wrong snapshot of its own";
pub(super) const STEPWISE: &str = "the voters change by one, after a commit in the leader's epoch";
pub(super) const ELECTED: &str = "a leader has the votes of a majority of its log's voters";
pub(super) const COUNTED: &str = "a leader counts for each voter only records that this voter has";
pub(super) const REMOVED: &str = "a leader that is no voter resigns once that is committed";
pub(super) const CONFIRMED: &str = "a confirmed change of the voters is committed";

pub(crate) fn rule_of(property: &str) -> &'static str {
    match property {
        ONE_LEADER => "Q5: a leader has the votes of a majority, so no epoch has two leaders",
        ONE_VOTE => "Q2, Q3: a node votes once in an epoch, and stores the vote before it sends it",
        HIGH_WATERMARK => "Q7: the high watermark of a running node never falls",
        NO_VIOLATION => {
            "Q13: no message stops a node, and machines send no message that must be rejected"
        }
        LOGS_MATCH => "Q6, Q8: two logs with the same epoch at an offset are equal up to there",
        EPOCHS_ASCEND => "Q5: a leader appends only in its own epoch",
        COMPLETE => {
            "Q3: votes go only to logs that are as complete as the voter's, so a leader has every committed record"
        }
        IMMUTABLE => "Q7: a committed record is never replaced, on any node",
        DURABLE => "Q7: a record is committed when a majority of the voters has flushed it",
        STABLE => {
            "Q4: the epoch does not change while a majority of the voters receives responses from the leader"
        }
        ELECTABLE => {
            "Q3, Q12, Q13: logs compare in dictionary order, and the node with the longest log campaigns and is heard"
        }
        CATCHES_UP => {
            "Q6, Q8, Q11: each response brings a follower closer to its leader, and a lost one is asked for again"
        }
        SNAPSHOT_RECORDS => {
            "Q11: a snapshot has exactly the committed records below the offset in its name"
        }
        COVERED => "Q11: a log starts at the end of an existing snapshot at the latest",
        VOTERS_FOLLOW => {
            "Q12: the voters are those of the log's last Voters record, committed or not"
        }
        ONE_UNCOMMITTED => {
            "Q12: voters change one at a time, so any two majorities have a voter in common"
        }
        LEADER_LOADS => "Q3, Q11: a leader has every committed record, so it needs no snapshot",
        TIMERS => "Q1, Q5, Q9: a role has its own timers, and leaves none behind",
        CHANGES => {
            "Q12: an active leader changes one voter at a time, and responds to each request"
        }
        REQUESTS => {
            "Q3, Q6, Q11, Q13: a request needs the right epoch, sender, receiver and snapshot"
        }
        RESPONSES => "Q8, Q11: a follower takes only what continues its log, and asks again later",
        LIMITS => "Q11, Q13: epochs do not wrap around, and a snapshot has only committed records",
        STEPWISE => "Q12: the majorities of any two voter sets in force have a voter in common",
        ELECTED => "Q5, Q12: the vote of an observer does not count, not even its own",
        COUNTED => "Q7, Q12: an acknowledgement stays with its voter when the voters change",
        REMOVED => {
            "Q12: a removed leader, and an elected observer, lead only to commit the removal"
        }
        CONFIRMED => "Q12: the next leader can undo a change until it is committed",
        _ => "",
    }
}

impl<const N: usize> Checked for QuorumModel<N> {
    fn name(&self) -> &'static str {
        self.bounds.name
    }

    fn bounds(&self) -> String {
        let probes =
            if self.is_probed { "; wrong messages and requests in each state" } else { "" };
        self.bounds.in_words(N) + &self.slow_links_in_words() + probes
    }

    fn describe_step(&self, before: &State<N>, action: &Action, after: &State<N>) -> String {
        let mut text = sentence(before, action);
        for at in 0..N {
            let (was, now) = (describe_node(self, before, at), describe_node(self, after, at));
            if was != now {
                text.push_str(&format!("\nnode {}: {now}", at + 1));
            }
        }
        text
    }

    fn scene(&self, state: &State<N>) -> Scene {
        picture::scene(self, state)
    }

    fn evidence(&self, state: &State<N>) -> Vec<String> {
        match violated(self, state) {
            Some(COMPLETE) => picture::leaders_that_lack(self, state),
            Some(DURABLE) => picture::disks_that_lack(state),
            _ => Vec::new(),
        }
    }

    /// With the kind of the message.
    fn kind_of(&self, state: &State<N>, action: &Action) -> String {
        match action {
            Action::Deliver { from, to, at }
            | Action::Lose { from, to, at }
            | Action::Duplicate { from, to, at } => {
                let packet = state.network.queue(*from, *to).nth(*at).unwrap_or_default();
                let message = kind(&packet);
                format!("{} {}", kind(action), message.split(' ').next().unwrap_or_default())
            }
            _ => kind(action),
        }
    }

    fn symmetry(&self) -> Option<Representative<State<N>>> {
        self.bounds.reductions.symmetry.then_some(State::representative)
    }

    fn rule_of(&self, property: &str) -> &'static str {
        assert!(self.properties().iter().any(|known| known.name == property));
        rule_of(property)
    }

    fn step_check(&self) -> StepCheck {
        StepCheck::Strict
    }
}

fn sentence<const N: usize>(before: &State<N>, action: &Action) -> String {
    let name = |at: &usize| format!("node {}", at + 1);
    match action {
        Action::Deliver { from, to, at } => {
            let packet = before.network.queue(*from, *to).nth(*at).unwrap_or_default();
            format!("{} receives from {}: {}", name(to), name(from), describe_message(packet))
        }
        Action::Lose { from, to, at } => {
            let packet = before.network.queue(*from, *to).nth(*at).unwrap_or_default();
            format!(
                "a message from {} to {} is lost: {}",
                name(from),
                name(to),
                describe_message(packet)
            )
        }
        Action::Duplicate { from, to, at } => {
            let packet = before.network.queue(*from, *to).nth(*at).unwrap_or_default();
            format!(
                "{} receives from {}, and a copy will follow: {}",
                name(to),
                name(from),
                describe_message(packet)
            )
        }
        Action::WriteSnapshot(at) => {
            format!("{} writes a snapshot up to its high watermark", name(at))
        }
        Action::Installed(at) => format!("{} has installed the fetched snapshot", name(at)),
        Action::Partition(partition) => match partition {
            NetworkPartition::Ring | NetworkPartition::RingBack => {
                "the network partitions: each node receives from only one other".to_owned()
            }
            NetworkPartition::Apart(a, b) => {
                format!("the network partitions: {} and {} are separated", name(a), name(b))
            }
            NetworkPartition::Alone(at) => {
                format!("the network partitions: {} is isolated", name(at))
            }
        },
        Action::Heal => "the network heals".to_owned(),
        Action::Stored(at) => format!("{} has stored its epoch and vote", name(at)),
        Action::Flushed(at) => format!("{} has flushed its log", name(at)),
        Action::Timeout(at, timer) => {
            let event = match timer {
                Timer::Election(_) => "has an election timeout",
                Timer::Fetch => "has a fetch timeout",
                Timer::CheckQuorum => "gets no fetches from a majority",
                Timer::Announce => "repeats BeginQuorumEpoch",
                Timer::Retry => "repeats its request",
                Timer::VoterChange => "gives up the voter change",
            };
            format!("{} {event}", name(at))
        }
        Action::Ask { at, .. } => format!("{} asks a controller for the leader", name(at)),
        Action::PeerGone { at, gone } => format!("{} considers {} dead", name(at), name(gone)),
        Action::Describe { from, to, epoch } => {
            format!(
                "{} describes epoch {} to {} without it as a voter",
                name(from),
                epoch.0,
                name(to)
            )
        }
        Action::ParkExpired { at, from } => {
            format!("{} answers the parked fetch of {} without records", name(at), name(from))
        }
        Action::Propose(at) => format!("{} appends a record as leader", name(at)),
        Action::Add { at, voter } => {
            format!("{} gets a request to add {} to the voters", name(at), name(voter))
        }
        Action::Remove { at, voter } => {
            format!("{} gets a request to remove {} from the voters", name(at), name(voter))
        }
        Action::DeliverAll => "all messages arrive".to_owned(),
        Action::Claim { from, to, kind, epoch, variant } => {
            let packet = claims::packet(before, (*from, *to), (*kind, *epoch, *variant));
            let what = if *from < N { "a false message" } else { "a stranger's message" };
            format!(
                "{} receives {what} from {}: {}",
                name(to),
                name(from),
                describe_message(packet)
            )
        }
        Action::Damage { at, kept } => {
            format!("{} restarts, and finds its log damaged from offset {kept} on", name(at))
        }
        Action::Wipe(at) => format!("{} loses its disk and restarts with an empty one", name(at)),
        Action::Resign(at) => format!("{} is stopped in an orderly way", name(at)),
        Action::BreakLink(a, b) => {
            format!("the connection between {} and {} breaks", name(a), name(b))
        }
        Action::Crash { at, survivor, stored, .. } => {
            let node = &before.nodes[*at];
            let log = node.log.survivors().nth(*survivor).unwrap_or(node.log.durable);
            let file = match (node.file.pending, stored) {
                (Some(lost), false) => format!(", without {lost:?}"),
                _ => String::new(),
            };
            format!("{} crashes and restarts with the log {log:?}{file}", name(at))
        }
    }
}

/// The state of a node: role, epoch, vote and log.
fn describe_node<const N: usize>(model: &QuorumModel<N>, state: &State<N>, at: usize) -> String {
    let (machine, log) = (state.machine(model, at), &state.nodes[at].log);
    let mut text = format!("{} in epoch {}", machine.role(), machine.epoch());
    if let Some(leader) = machine.leader().filter(|&leader| leader != machine.me().id) {
        text.push_str(&format!(", follows node {leader}"));
    }
    if let Some(vote) = machine.vote() {
        text.push_str(&format!(", voted for {}", vote.id));
    }
    if log.end().0 > 0 {
        text.push_str(&format!(", log {log:?}"));
    }
    if log.end().0 > 0 || machine.high_watermark().0 > 0 {
        text.push_str(&format!(", high watermark {}", machine.high_watermark()));
    }
    text
}

fn describe_message(packet: Packet) -> String {
    match packet {
        Packet::None => "nothing".to_owned(),
        Packet::Vote { epoch, last_epoch, end, pre_vote, .. } => {
            let what = if pre_vote { "pre-vote" } else { "vote" };
            format!("{what} request in epoch {epoch}, log end {end} in epoch {last_epoch}")
        }
        Packet::VoteResponse { epoch, granted, pre_vote, .. } => {
            let what = if pre_vote { "pre-vote" } else { "vote" };
            let answer = if granted { "granted" } else { "refused" };
            format!("{what} {answer} in epoch {epoch}")
        }
        Packet::Begin { epoch, .. } => format!("BeginQuorumEpoch, epoch {epoch}"),
        Packet::BeginResponse { epoch, .. } => {
            format!("response to BeginQuorumEpoch, epoch {epoch}")
        }
        Packet::End { epoch } => format!("EndQuorumEpoch, epoch {epoch}"),
        Packet::Fetch { epoch, offset, last_epoch, .. } => {
            format!("fetch in epoch {epoch} from offset {offset}, last epoch {last_epoch}")
        }
        Packet::Records { record, high_watermark, .. } => {
            format!("record {record:?}, high watermark {high_watermark}")
        }
        Packet::Diverging { end_epoch, end, .. } => {
            format!("the logs diverge: the leader's epoch {end_epoch} ends at {end}")
        }
        Packet::Snapshot { end, end_epoch, .. } => {
            format!("fetch the snapshot first that ends at {end} in epoch {end_epoch}")
        }
        Packet::FetchSnapshot { end, position, .. } => {
            format!("fetch the snapshot that ends at {end}, from position {position}")
        }
        Packet::Chunk { record, last, .. } => {
            let last = if last { ", the last one" } else { "" };
            format!("snapshot chunk {record:?}{last}")
        }
        Packet::Refused { epoch, error, .. } => {
            let why = super::packing::unpack_error(error).map_or("", |error| error.name());
            format!("refused with {why}, epoch {epoch}")
        }
    }
}
