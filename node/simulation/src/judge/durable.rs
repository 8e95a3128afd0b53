//! The data that each disk must still have if the computer loses its power now.

use std::collections::{BTreeMap, BTreeSet};

use kraft_model::invariant::replica::electable;
use kraft_model::log::Log;
use kraft_model::metadata::Record;
use kraft_model::replica::Replica;
use kraft_model::{NodeId, Offset, PartitionEpoch, Shipped, TopicPartition};
use kraft_storage::PartitionLog;

use super::data::Data;
use super::layout::Layout;
use super::metadata::Metadata;
use super::verdict::{Verdict, ensure};

const FLUSHED: &str = "a power failure loses no record that was reported as flushed";
const ACKNOWLEDGED: &str =
    "with log.flush=before-ack, a power failure loses no acknowledged record";

const SHOWN: &str = "after a power failure, only committed records are below the high watermark";

/// The logs that a process would find.
pub(crate) type Found = BTreeMap<TopicPartition, FoundLog>;

pub(crate) struct FoundLog {
    pub layout: Layout,
    pub high_watermark: Offset,
}

type ReplicaId = (NodeId, TopicPartition);

#[derive(Default)]
pub(super) struct Durable {
    /// The flushed part of each log.
    flushed: BTreeMap<ReplicaId, (Mark, Layout)>,
    /// The partition epoch in which a broker has lost a replica. An earlier log of it may still be in use.
    removed: BTreeMap<ReplicaId, PartitionEpoch>,
    /// Logs with full segments that are not flushed.
    behind: BTreeSet<ReplicaId>,
    /// Those of them that were behind when the clients ended, and have been ever since.
    awaited: BTreeSet<ReplicaId>,
    /// Nodes with newly flushed records, and whether a log is new among them.
    news: BTreeMap<NodeId, bool>,
}

/// Start, flushed end, and last epoch of a log.
type Mark = (Offset, Offset, i32);

impl Durable {
    /// A replica after a step.
    pub(super) fn note(
        &mut self,
        metadata: &Metadata,
        place: ReplicaId,
        replica: &Replica<Shipped>,
        log: &PartitionLog,
    ) {
        if log.has_unflushed_segments() {
            self.behind.insert(place);
        } else {
            self.behind.remove(&place);
            self.awaited.remove(&place);
        }
        let (mark, epoch) =
            ((log.start(), log.flushed(), log.last_epoch()), replica.partition().partition_epoch);
        let is_old = self.removed.get(&place).is_some_and(|removed| epoch < *removed);
        let before = self.flushed.get(&place).map(|(mark, _)| *mark);
        if is_old || before == Some(mark) || metadata.image.partition(place.1).is_none() {
            return;
        }
        let flushed = Layout::of(log).below(log.flushed());
        if log.flushed() > log.start().max(before.map_or(Offset::ZERO, |before| before.1)) {
            *self.news.entry(place.0).or_default() |= before.is_none_or(|it| it.1 == it.0);
        }
        self.flushed.insert(place, (mark, flushed));
    }

    /// These records are committed. A replica that a broker loses need not stay on its disk.
    pub(super) fn changed(&mut self, metadata: &Metadata, records: &[Record]) {
        for record in records {
            let Record::PartitionChange(change) = record else { continue };
            let Some(partition) = metadata.image.partition(change.id) else { continue };
            let of_it = |place: &&ReplicaId| place.1 == change.id;
            let gone = |place: &&ReplicaId| !partition.replicas.contains(&place.0);
            let gone: Vec<ReplicaId> =
                self.flushed.keys().filter(of_it).filter(gone).copied().collect();
            for place in gone {
                self.flushed.remove(&place);
                self.removed.insert(place, partition.partition_epoch);
            }
        }
    }

    /// Later segments do not count: a coordinator writes also without clients, and may fill one after each flush.
    pub(super) fn await_flushes(&mut self) {
        self.awaited = self.behind.clone();
    }

    /// A present replica whose awaited segments are not flushed.
    pub(super) fn find_unflushed(&self, metadata: &Metadata) -> Option<String> {
        self.awaited.iter().find_map(|(node, id)| {
            let (topic, partition) =
                metadata.image.topic(id.topic).zip(metadata.image.partition(*id))?;
            let is_present = partition.replicas.contains(node);
            is_present.then(|| format!("{}-{} on node {node}", topic.name, id.partition))
        })
    }

    pub(super) fn has_flushed_records(&self, place: ReplicaId) -> bool {
        self.flushed.get(&place).is_some_and(|((start, flushed, _), _)| flushed > start)
    }

    /// The disk of this node has lost something.
    pub(super) fn forget(&mut self, node: NodeId) {
        self.flushed.retain(|(of, _), _| *of != node);
    }

    /// The nodes that have flushed records since the last call, and whether these are the first ones of a log.
    pub(super) fn take_news(&mut self) -> BTreeMap<NodeId, bool> {
        std::mem::take(&mut self.news)
    }

    /// `found`: the logs that a process of this node would find. `flushes`: whether acknowledgements wait for
    /// the disk.
    pub(super) fn judge(
        &self,
        metadata: &Metadata,
        data: &Data,
        node: NodeId,
        found: &Found,
        flushes: bool,
    ) -> Verdict {
        let nothing = Layout::default();
        for (&(_, id), (_, flushed)) in self.flushed.range(of(node)) {
            let Some(partition) = metadata.image.partition(id) else { continue };
            let log = found.get(&id).map_or(&nothing, |found| &found.layout);
            let has = |expected: &Layout| {
                // Compaction removes records, and so whole epochs.
                let has_all = metadata.is_compacted(id) || log.contains(expected);
                log.start <= expected.start && log.end() >= expected.end() && has_all
            };
            let how = |expected: &Layout| {
                let name = metadata.image.topic(id.topic).map(|topic| topic.name.to_string());
                let (name, id) = (name.unwrap_or_default(), id.partition);
                format!("node {node} has {log:?} of {name}-{id}, not {expected:?}")
            };
            ensure(flushed.end() == flushed.start || has(flushed), FLUSHED, || how(flushed))?;
            let is_electable =
                electable(partition).contains(&node) && !data.damaged.contains(&node);
            let committed = data.committed(id).filter(|_| flushes && is_electable);
            if let Some(committed) = committed.filter(|_| !metadata.unclean.contains(&id)) {
                let is_there = log.end() >= committed.end()
                    && (metadata.is_compacted(id) || log.contains(committed));
                ensure(is_there, ACKNOWLEDGED, || how(committed))?;
            }
        }
        Ok(())
    }
}

/// L6: a power failure can undo a truncation, and keep a later checkpoint.
pub(super) fn judge_high_watermarks(
    metadata: &Metadata,
    data: &Data,
    node: NodeId,
    found: &Found,
) -> Verdict {
    for (id, FoundLog { layout, high_watermark }) in found {
        let is_exact = !metadata.unclean.contains(id) && !metadata.is_compacted(*id);
        let Some(committed) = data.committed(*id).filter(|_| is_exact) else { continue };
        let shown = layout.below(*high_watermark);
        ensure(shown.agrees(committed), SHOWN, || {
            format!("node {node} shows {shown:?} of {id:?}, committed is {committed:?}")
        })?;
    }
    Ok(())
}

/// All places of a node.
fn of(node: NodeId) -> std::ops::RangeInclusive<ReplicaId> {
    let last = TopicPartition { topic: kraft_model::TopicId(u128::MAX), partition: i32::MAX };
    (node, TopicPartition::default())..=(node, last)
}
