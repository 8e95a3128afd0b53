//! Replays the committed metadata records and checks every image on the way, also against the snapshots.

use std::collections::BTreeMap;

use kraft_model::Offset;
use kraft_model::collect::CollectByInsert;
use kraft_model::invariant::metadata::{IMAGE, PROGRESS};
use kraft_model::invariant::quorum::snapshot_is_committed;
use kraft_model::invariant::steps::Steps;
use kraft_model::metadata::{Image, Record};
use kraft_peer::record::decode_batch;
use kraft_records::RecordBatch;
use kraft_storage::MetadataBatch;

use super::quorum::reference;
use super::report::{Report, Row};
use super::snapshot::{ClusterSnapshot, NodeMetadata};

const FITS: &str = "every committed record can be replayed";
const FOLD: &str = "a snapshot equals the replayed records";

pub(super) fn rows() -> Vec<Row> {
    let of_images = IMAGE.iter().map(|(name, _)| (*name, "images"));
    let of_steps = PROGRESS.iter().map(|(name, _)| (*name, "steps"));
    [(FITS, "records"), (FOLD, "snapshots")].into_iter().chain(of_images).chain(of_steps).collect()
}

/// A snapshot's image, with the node that has it.
pub(super) type Placed<'a> = (i32, &'a Image);

/// The committed records of a node: its oldest snapshot, if its log does not begin with the first record, and the
/// batches that follow.
#[derive(Clone, Debug)]
pub(super) struct Prefix<'a> {
    node: i32,
    base: Image,
    batches: &'a [MetadataBatch],
    end: Offset,
}

impl<'a> Prefix<'a> {
    /// The metadata of `node` below `end`; `None` where its log begins behind all of its snapshots.
    pub(super) fn of(node: &'a NodeMetadata, end: Offset) -> Option<Prefix<'a>> {
        let base = match node.log.start {
            Offset::ZERO => Image::default(),
            start => node.snapshots.iter().find(|(id, _)| id.end >= start)?.1.clone(),
        };
        Some(Prefix { node: node.quorum.id, base, batches: &node.log.batches, end })
    }

    /// The committed records of the cluster, from the log that most voters agree with.
    pub(super) fn committed(snapshot: &'a ClusterSnapshot, end: Offset) -> Option<Prefix<'a>> {
        let nodes = snapshot.node_snapshots();
        let voters = snapshot.voters(end);
        let reference = reference(&nodes, &voters, end)?.id;
        Prefix::of(snapshot.nodes.iter().find(|node| node.quorum.id == reference)?, end)
    }

    /// When each batch was written, since the Unix epoch, and in which epoch of the quorum; by its end.
    pub(super) fn heads(&self) -> BTreeMap<Offset, (i64, i32)> {
        let head = |batch: &MetadataBatch| {
            let written = RecordBatch::read_header(&batch.records.bytes).ok()?.max_timestamp;
            Some((batch.head.end, (written, batch.head.epoch)))
        };
        self.batches.iter().filter_map(head).collect_by_insert()
    }

    /// Replays the records. Calls `visit` with each image and the records that led to it, and returns the last image.
    ///
    /// # Errors
    /// Describes the record that cannot be decoded or replayed.
    pub(super) fn fold(self, mut visit: impl FnMut(&Image, &[Record])) -> Result<Image, String> {
        let Prefix { node, base: mut image, batches, end } = self;
        visit(&image, &[]);
        for batch in batches {
            let head = batch.head;
            if head.base < image.end || head.end > end {
                continue;
            }
            let violation =
                |problem: String| format!("node {node} at offset {}: {problem}", head.base);
            let records =
                decode_batch(&batch.records).map_err(|error| violation(error.to_string()))?;
            for (index, record) in (0..).zip(&records) {
                let replayed = image.replay(head.base.plus(index), record);
                replayed.map_err(|error| violation(format!("{error}: {record:?}")))?;
            }
            image.end = head.end;
            visit(&image, &records);
        }
        Ok(image)
    }
}

/// Replays the prefix, checks every image, and compares it with the snapshots that end there.
pub(super) fn check(prefix: Prefix<'_>, snapshots: &[Placed<'_>], report: &mut Report) {
    let node = prefix.node;
    let mut steps: Option<Steps> = None;
    let folded = prefix.fold(|image, records| {
        match &mut steps {
            None => {
                if image.end > Offset::ZERO {
                    check_image(node, image, report);
                }
                steps = Some(Steps::from(image.clone()));
            }
            Some(steps) if !records.is_empty() => {
                report.check(FITS, records.len() as u64, None);
                let (before, after) = steps.follow(records, image);
                check_step(node, &before, &after, report);
            }
            Some(_) => {}
        }
        for (owner, placed) in snapshots.iter().filter(|(_, placed)| placed.end == image.end) {
            let same =
                snapshot_is_committed(std::slice::from_ref(*placed), std::slice::from_ref(image));
            report.check(FOLD, 1, (!same).then(|| differ(*owner, placed, node, image)));
        }
    });
    match folded {
        Ok(image) => check_image(node, &image, report),
        Err(violation) => report.check(FITS, 1, Some(violation)),
    }
}

/// The whole image, at the end.
fn check_image(node: i32, image: &Image, report: &mut Report) {
    for (name, holds) in IMAGE {
        report.check(name, 1, (!holds(image)).then(|| describe_violation(node, image, name)));
    }
}

/// Only the parts of both images that the step can have changed.
fn check_step(node: i32, before: &Image, after: &Image, report: &mut Report) {
    check_image(node, after, report);
    for (name, holds) in PROGRESS {
        let violation = || {
            let was = before.end;
            let is = after.end;
            format!("node {node} at offset {was}: between the images that end at {was} and at {is}")
        };
        report.check(name, 1, (!holds(before, after)).then(violation));
    }
}

/// The topics that break the property on their own, if there are any.
fn describe_violation(node: i32, image: &Image, name: &str) -> String {
    let holds = IMAGE.iter().find(|(other, _)| *other == name).map(|(_, holds)| holds);
    let alone = |topic: &std::sync::Arc<kraft_model::metadata::Topic>| Image {
        topics: [(topic.id, topic.clone())].into(),
        topic_ids: [(topic.name.clone(), topic.id)].into(),
        ..image.clone()
    };
    let culprits =
        image.topics.values().filter(|topic| holds.is_some_and(|holds| !holds(&alone(topic))));
    let culprits: Vec<String> =
        culprits.take(3).map(|topic| format!("{}: {:?}", topic.name, topic.partitions)).collect();
    let at = image.end.0 - 1;
    format!("node {node} at offset {at}: in the image that ends there; {}", culprits.join("; "))
}

fn differ(owner: i32, placed: &Image, node: i32, image: &Image) -> String {
    let end = image.end;
    let theirs = placed.records();
    let ours = image.records();
    let missing = ours.iter().find(|record| !theirs.contains(record));
    let added = theirs.iter().find(|record| !ours.contains(record));
    format!(
        "the snapshot of node {owner} at offset {end} differs from the log of node {node}: the snapshot \
         has {added:?}, the log {missing:?}"
    )
}

#[cfg(test)]
mod tests;
