//! The state of replicas besides their logs: the followers that a leader counts, the decisions for which it
//! waits, and the producers.

use std::collections::BTreeMap;
use std::time::Duration;

use kraft_model::invariant::replica as invariant;
use kraft_model::log::Log;
use kraft_model::metadata::IsrProposal;
use kraft_model::replica::{Acks, Event, FetchPosition, Origin, Replica};
use kraft_model::{LeaderEpoch, NodeId, Offset, Shipped, TopicPartition};
use kraft_records::Records;
use kraft_storage::PartitionLog;

use super::metadata::Metadata;
use super::moment::Moment;
use super::verdict::{Verdict, Violation, ensure};

const REFUSED: &str = "acks=all is refused while the ISR is below min.insync.replicas";
const IN_EPOCH: &str = "a coordinator's record is appended in the leader epoch of its decision";
const OWN_EPOCH: &str = "a new leader only uses fetches of its own epoch";
const COUNTED: &str = "a leader counts every member of the ISR";
const DECIDED: &str = "a leader waits only for decisions that are committed";
const REPLAYED: &str = "a leader uses an ISR only after its broker has replayed it";
const EARLIER_EPOCHS: &str = "a follower joins the ISR with all records of earlier leader epochs";
const PRODUCERS: &str = "a replica's producer state matches its log";

type ReplicaId = (NodeId, TopicPartition);

#[derive(Default)]
pub(super) struct Replicas {
    /// The highest leader epoch with which each follower has fetched from a replica, and the highest offset in it.
    fetched: BTreeMap<(ReplicaId, NodeId), (LeaderEpoch, Offset)>,
    /// The last proposal of each leader.
    proposals: BTreeMap<ReplicaId, IsrProposal>,
    /// The end of each log.
    pub ends: BTreeMap<ReplicaId, Offset>,
    /// The broker that has truncated a log last.
    pub truncated: Option<NodeId>,
    pub truncated_at: BTreeMap<NodeId, Duration>,
    /// Those of the append that the present step handles.
    append: Option<Append>,
}

struct Append {
    has_too_few_replicas: bool,
    decided_in: Option<LeaderEpoch>,
}

impl Replicas {
    pub(super) fn ended(&mut self, node: NodeId) {
        self.ends.retain(|(of, _), _| *of != node);
        self.fetched.retain(|((of, _), _), _| *of != node);
    }

    /// Whether the present process of a leader has had a fetch from this follower.
    pub(super) fn has_fetched(&self, place: ReplicaId, follower: NodeId) -> bool {
        self.fetched.contains_key(&(place, follower))
    }

    /// Before a step. Returns the proposal that is accepted in it.
    pub(super) fn handles(
        &mut self,
        place: ReplicaId,
        replica: &Replica<Shipped>,
        log: &PartitionLog,
        event: &Event<Records>,
    ) -> Option<IsrProposal> {
        self.append = None;
        self.ends.insert(place, log.end());
        match event {
            Event::Append { acks, origin, .. } => {
                let decided_in = match *origin {
                    Origin::Coordinator(epoch) => Some(epoch),
                    _ => None,
                };
                let has_too_few_replicas = *acks == Acks::All && replica.is_under_min_isr();
                self.append = Some(Append { has_too_few_replicas, decided_in });
            }
            Event::Fetch(fetch) if fetch.position.leader_epoch <= replica.leader_epoch() => {
                // A follower whose log diverges has to truncate first.
                let FetchPosition { leader_epoch, offset, last_epoch, .. } = fetch.position;
                let shared = (last_epoch != LeaderEpoch::UNKNOWN)
                    .then(|| log.end_of_epoch(last_epoch.0).end);
                let position = (leader_epoch, shared.map_or(offset, |shared| offset.min(shared)));
                let known = self.fetched.entry((place, fetch.follower)).or_insert(position);
                *known = position.max(*known);
            }
            Event::AlterPartitionResponse {
                leader_epoch,
                partition_epoch,
                answer: Some(Ok(())),
            } => {
                let is_it = |asked: &IsrProposal| {
                    (asked.leader_epoch, asked.partition_epoch) == (*leader_epoch, *partition_epoch)
                };
                return replica.open_proposal().filter(is_it);
            }
            _ => {}
        }
        None
    }

    pub(super) fn judge(
        &mut self,
        metadata: &Metadata,
        place: ReplicaId,
        replica: &Replica<Shipped>,
        log: &PartitionLog,
    ) -> Verdict {
        let ((node, id), epoch) = (place, replica.leader_epoch());
        let before = self.ends.insert(place, log.end()).unwrap_or_default();
        if let Some(append) = self.append.take().filter(|_| log.end() > before) {
            let how = || format!("node {node}, {id:?} in leader epoch {epoch}");
            ensure(!append.has_too_few_replicas, REFUSED, how)?;
            ensure(append.decided_in.is_none_or(|decided| decided == epoch), IN_EPOCH, how)?;
        }
        if log.end() < before {
            self.truncated = Some(node);
            self.truncated_at.insert(node, crate::clock::elapsed());
        }
        if log.end() < before && log.start() == Offset::ZERO {
            let is_exact = invariant::producers_follow_the_log(replica.producers(), log);
            ensure(is_exact, PRODUCERS, || format!("node {node}, {id:?} below {}", log.end()))?;
        }
        if !replica.is_leader() {
            return Ok(());
        }
        let is_new = |follower: &NodeId| {
            let fetched = self.fetched.get(&(place, *follower)).map(|(epoch, _)| *epoch);
            invariant::fetched_in_this_epoch(fetched, epoch)
        };
        let old = replica.known_followers().find(|follower| !is_new(follower));
        ensure(old.is_none(), OWN_EPOCH, || {
            format!("node {node} knows node {old:?} in epoch {epoch} of {id:?} from before")
        })?;
        let used = replica.partition().partition_epoch;
        let replayed = metadata.replayed(node, id).map(|it| it.partition_epoch);
        ensure(replayed.is_none_or(|replayed| used <= replayed), REPLAYED, || {
            format!("node {node}, {id:?}: partition epoch {used}, replayed is {replayed:?}")
        })?;
        let partition = metadata.image.partition(id).filter(|it| it.leader_epoch == epoch);
        let Some(partition) = partition else { return Ok(()) };
        let decided = replica.decided_proposal();
        let is_committed =
            decided.is_none_or(|asked| invariant::decision_is_committed(partition, &asked));
        ensure(is_committed, DECIDED, || format!("node {node}, {id:?}: {decided:?}"))?;
        let counts = invariant::isr_is_counted(partition, |member| {
            member == node || replica.may_be_in_sync(member)
        });
        ensure(counts, COUNTED, || format!("node {node}, {id:?}: {:?}", partition.isr))
    }

    /// L1, after a step. Returns the proposal that a leader has made in it.
    pub(super) fn proposes(
        &mut self,
        place: ReplicaId,
        replica: &Replica<Shipped>,
        log: &PartitionLog,
    ) -> Result<Option<Moment>, Violation> {
        let Some(proposal) = replica.open_proposal() else { return Ok(None) };
        if self.proposals.insert(place, proposal) == Some(proposal) {
            return Ok(None);
        }
        let start = log.end_of_epoch(replica.leader_epoch().0 - 1).end;
        let mut joining = proposal.isr.iter().copied().filter(|it| !replica.isr().contains(it));
        for follower in joining.clone() {
            let fetched = self.fetched.get(&(place, follower));
            ensure(fetched >= Some(&(replica.leader_epoch(), start)), EARLIER_EPOCHS, || {
                format!("{place:?}: the epoch begins at {start}, node {follower} has {fetched:?}")
            })?;
        }
        Ok(Some(Moment::Proposed { leader: place.0, proposal, joining: joining.next() }))
    }
}
