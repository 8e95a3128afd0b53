//! Checks the replicas of every partition up to its high watermark.
//!
//! ```text
//! image ──▶ high watermarks ──▶ logs ──▶ image again
//! ```
//!
//! A verdict counts if the partition's metadata is the same in both images: then the same replicas were electable
//! throughout. Partitions that changed are checked again, a few times.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use kraft_model::invariant::replica::{electable, isr_is_active};
use kraft_model::metadata::{Image, Partition};
use kraft_model::{NodeId, Offset, TopicPartition};
use kraft_output::Failure;
use kraft_storage::Depth;

use super::broker_dirs::{Brokers, brokers, replica};
use super::data::{ACTIVE, Checked, Subject};
use super::metadata::Prefix;
use super::quorum::reference;
use super::report::Report;
use super::snapshot::{ClusterRef, ClusterSnapshot, Known, take_snapshot};
use super::watermarks::high_watermarks;

/// How often and how long partitions that changed are checked again.
const ROUNDS: usize = 4;
const LONGEST: Duration = Duration::from_secs(10);

const MOVED: &str = "its leader or ISR changed during each check";

/// An error says why the partition could not be checked.
type Found = Result<Checked, String>;

/// Checks the partitions in the snapshot's committed metadata.
pub(super) async fn check(
    local: ClusterRef<'_>,
    depth: Depth,
    snapshot: &ClusterSnapshot,
    report: &mut Report,
) -> Result<(), Failure> {
    let mut running = snapshot.running.clone();
    let mut before = match image(snapshot) {
        Ok(image) => image,
        Err(why) => {
            report.cannot_check("partitions", why);
            return Ok(());
        }
    };
    let mut left: Vec<TopicPartition> = before.partitions().map(|(id, _)| id).collect();
    let mut unchecked = BTreeMap::new();
    let began = Instant::now();
    for _ in 0..ROUNDS {
        let found = round(local, depth, &before, &running, &left).await;
        let snapshot = take_snapshot(local).await?;
        let after = match image(&snapshot) {
            Ok(image) => image,
            Err(why) => {
                unchecked.extend(left.iter().map(|id| (*id, why.clone())));
                break;
            }
        };
        left.clear();
        for (id, found) in found {
            let is_same =
                before.partition(id).is_some_and(|was| is_unchanged(was, after.partition(id)));
            match found {
                Ok(checked) if is_same => {
                    unchecked.remove(&id);
                    checked.add_to(report);
                }
                _ if after.partition(id).is_none() => {
                    unchecked.remove(&id);
                }
                Ok(_) => {
                    unchecked.insert(id, MOVED.to_owned());
                    left.push(id);
                }
                Err(why) => {
                    unchecked.insert(id, why);
                    left.push(id);
                }
            }
        }
        (before, running) = (after, snapshot.running);
        if left.is_empty() || began.elapsed() > LONGEST {
            break;
        }
    }
    for (id, why) in unchecked {
        report.cannot_check(name(&before, id), why);
    }
    check_isr(&before, report);
    Ok(())
}

/// Whether the partition's leader and ISR are the same.
fn is_unchanged(was: &Partition, is: Option<&Partition>) -> bool {
    is.is_some_and(|is| was.partition_epoch == is.partition_epoch)
}

fn check_isr(image: &Image, report: &mut Report) {
    for (id, partition) in image.partitions() {
        let violation = || format!("{}: its ISR is {:?}", name(image, id), partition.isr);
        report.check(ACTIVE, 1, (!isr_is_active(partition, image)).then(violation));
    }
}

fn name(image: &Image, id: TopicPartition) -> String {
    match image.topic(id.topic) {
        Some(topic) => format!("{}-{}", topic.name, id.partition),
        None => format!("{}-{}", id.topic, id.partition),
    }
}

/// The image at the committed end, or at the offset below which everything committed is.
fn image(snapshot: &ClusterSnapshot) -> Result<Image, String> {
    let end = match &snapshot.known {
        Known::Committed { end, .. } | Known::Settled(end) => *end,
        Known::Unknown(why) => return Err(why.clone()),
    };
    let nowhere = || format!("no readable metadata log reaches offset {end}");
    let of =
        reference(&snapshot.node_snapshots(), &snapshot.voters(end), end).ok_or_else(nowhere)?;
    let node = snapshot.nodes.iter().find(|node| node.quorum.id == of.id).ok_or_else(nowhere)?;
    let prefix = Prefix::of(node, end).ok_or_else(nowhere)?;
    prefix
        .fold(|_, _| ())
        .map_err(|violation| format!("the metadata cannot be replayed: {violation}"))
}

/// Checks the replicas of these partitions once.
async fn round(
    local: ClusterRef<'_>,
    depth: Depth,
    image: &Image,
    running: &[i32],
    wanted: &[TopicPartition],
) -> Vec<(TopicPartition, Found)> {
    let brokers = brokers(local, running);
    let high_watermarks = high_watermarks(&local.cluster.access, image, &brokers, wanted).await;
    let looked = wanted.iter().map(|id| {
        let high_watermark = high_watermarks.get(id).cloned();
        let unknown = || Err("its leader reported no high watermark".to_owned());
        let found = high_watermark.unwrap_or_else(unknown).and_then(|high_watermark| {
            let subject = subject(image, &brokers, *id, high_watermark, depth)?;
            subject.check().map_err(|(node, error)| format!("node {node}: {error}"))
        });
        (*id, found)
    });
    looked.collect()
}

fn subject(
    image: &Image,
    brokers: &Brokers<'_>,
    id: TopicPartition,
    high_watermark: Offset,
    depth: Depth,
) -> Result<Subject, String> {
    let gone = || MOVED.to_owned();
    let (topic, partition) = image.topic(id.topic).zip(image.partition(id)).ok_or_else(gone)?;
    let mut members: Vec<NodeId> = electable(partition).to_vec();
    members.sort_by_key(|member| Some(*member) != partition.leader);
    if members.is_empty() {
        return Err("no replica can be elected".to_owned());
    }
    let of_topic = |member: &NodeId| replica(brokers, *member, &topic.name, id, depth);
    let (mut replicas, mut unchecked) = (Vec::new(), Vec::new());
    for member in &members {
        match of_topic(member) {
            Ok(replica) => replicas.push(replica),
            Err(why) => unchecked.push(why),
        }
    }
    if replicas.is_empty() {
        return Err(unchecked.join("; "));
    }
    Ok(Subject { name: name(image, id), high_watermark, replicas, unchecked })
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use kraft_model::TopicId;
    use kraft_model::metadata::Topic;

    use super::super::data::rows;
    use super::*;

    #[test]
    fn a_fenced_member_of_an_isr_is_reported() {
        let isr = [NodeId(4)].into_iter().collect();
        let partition = Partition { replicas: isr, isr, ..Partition::default() };
        let partitions = [(0, partition)].into();
        let (id, name) = (TopicId(1), Arc::from("orders"));
        let mut image = Image::default();
        image.topics.insert(id, Arc::new(Topic { id, name, partitions }));
        let mut report = Report::about(&[("data", rows())]);
        check_isr(&image, &mut report);
        assert!(report.is_violated());
        assert!(report.text().contains("orders-0: its ISR is [4]"), "{}", report.text());
    }

    #[test]
    fn a_verdict_counts_only_while_the_partition_is_unchanged() {
        let at = |epoch| Partition {
            partition_epoch: kraft_model::PartitionEpoch(epoch),
            ..Partition::default()
        };
        assert!(is_unchanged(&at(3), Some(&at(3))));
        assert!(!is_unchanged(&at(3), Some(&at(4))) && !is_unchanged(&at(3), None));
    }
}
