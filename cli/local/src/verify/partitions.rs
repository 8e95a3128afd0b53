//! Checks every partition: its replicas up to the high watermark, and its acknowledged records.
//!
//! ```text
//! ledger ──▶ image ──▶ high watermarks ──▶ logs ──▶ ledger again ──▶ image again
//! ```
//!
//! A verdict counts if the partition's metadata is the same in both images: then the same replicas were electable
//! throughout. Partitions that changed, or have no verdict yet, are checked again while the patience lasts.

use kraft_base::ledger::Ledger;
use kraft_model::invariant::replica::{electable, isr_is_active};
use kraft_model::metadata::{Image, Partition};
use kraft_model::{NodeId, Offset, TopicPartition};
use kraft_output::Failure;
use kraft_storage::Depth;

use super::acknowledged::{Search, Whereabouts};
use super::broker_dirs::{Brokers, brokers, replica};
use super::data::{ACTIVE, Checked, Subject};
use super::ledger::{lost_partitions, read_again, undecided_gap};
use super::losses::{Extent, Loss, is_internal};
use super::metadata::Prefix;
use super::patience::Patience;
use super::quorum::reference;
use super::report::{LEDGER, Report};
use super::snapshot::{ClusterRef, ClusterSnapshot, Known, take_snapshot};
use super::watermarks::high_watermarks;

const MOVED: &str = "its leader or ISR changed during each check";

/// What one round has found out about a partition.
struct Found {
    id: TopicPartition,
    /// Whether its leader has responded.
    is_led: bool,
    /// An error says why the replicas could not be compared.
    compared: Result<Checked, String>,
    acknowledged: Whereabouts,
    /// The records of which the ledger cannot tell yet whether they were acknowledged.
    undecided: Whereabouts,
}

/// Checks the partitions in the snapshot's committed metadata.
pub(super) async fn check(
    local: ClusterRef<'_>,
    depth: Depth,
    ledger: &Ledger,
    snapshot: &ClusterSnapshot,
    patience: &mut Patience<'_>,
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
    let mut losses = lost_partitions(local, ledger, snapshot, &before)?;
    let mut rounds = 0;
    while !left.is_empty() {
        let mut all = round(local, depth, ledger, &before, &running, &left).await;
        forget_deleted(local, &mut all)?;
        let snapshot = take_snapshot(local).await?;
        let after = image(&snapshot);
        rounds += 1;
        // One round over large logs can take all the time, and a partition may have moved meanwhile.
        let is_last = patience.is_over() && (rounds > 1 || running.is_empty());
        let mut reason = None;
        left.clear();
        for found in all {
            let id = found.id;
            let is_same = |after: &Image| {
                before.partition(id).is_some_and(|was| is_unchanged(was, after.partition(id)))
            };
            let why = match &after {
                Ok(after) if after.partition(id).is_none() => continue,
                Ok(after) if is_same(after) => match found.reason_to_wait().filter(|_| !is_last) {
                    Some(why) => why.to_owned(),
                    None => {
                        losses.extend(found.add_to(local, after, report));
                        continue;
                    }
                },
                Ok(_) => MOVED.to_owned(),
                Err(why) => why.clone(),
            };
            if is_last {
                report.cannot_check(name(&before, id), why);
            } else {
                reason.get_or_insert_with(|| format!("{}: {why}", name(&before, id)));
                left.push(id);
            }
        }
        if let Ok(after) = after {
            before = after;
            running = snapshot.running;
        }
        if let Some(reason) = reason {
            patience.wait(&reason).await;
        }
    }
    report.add_losses(losses);
    check_isr(&before, report);
    Ok(())
}

impl Found {
    /// Why a later round may give a better verdict.
    fn reason_to_wait(&self) -> Option<&str> {
        let checked = match &self.compared {
            Ok(checked) => checked,
            Err(why) => return Some(why),
        };
        if checked.has_violation() {
            // Until there is a leader, the controller may not know yet that a replica has lost records.
            return (!self.is_led).then_some("it has no leader");
        }
        if !self.acknowledged.is_decided() {
            return self.acknowledged.doubt().or(Some("its leader lacks acknowledged records"));
        }
        if self.acknowledged.has_all() && !self.undecided.has_all() {
            return Some("no leader has committed the records from before its start");
        }
        checked.unchecked.first().map(|(_, why)| &why[..])
    }

    /// Returns its loss, if it has one.
    fn add_to(self, local: ClusterRef<'_>, image: &Image, report: &mut Report) -> Option<Loss> {
        let Found { id, compared, acknowledged, undecided, .. } = self;
        match compared {
            Ok(checked) => checked.add_to(report),
            Err(why) => report.cannot_check(name(image, id), why),
        }
        let mut extent = Extent::NothingElse;
        if let Some(why) = acknowledged.doubt() {
            report.cannot_check(name(image, id), why);
            extent = Extent::PerhapsMore;
        }
        if !undecided.has_all() {
            report.cannot_check(LEDGER, undecided_gap(local, &name(image, id)));
        }
        let topic = &image.topic(id.topic)?.name;
        report.count_acknowledged(acknowledged.records + undecided.records, is_internal(topic));
        Loss::of(topic, id.partition, acknowledged.losses(), extent)
    }
}

/// A leader notes a deletion before any log shows it. So the ledger has all that were made while the logs were read.
fn forget_deleted(local: ClusterRef<'_>, all: &mut [Found]) -> Result<(), Failure> {
    // Twice: while the files are read, one may forget an acknowledgement and another its deletion.
    for _ in 0..2 {
        if all.iter().all(|found| found.acknowledged.has_all() && found.undecided.has_all()) {
            break;
        }
        let ledger = read_again(local)?;
        for found in all.iter_mut() {
            let mut needed = ledger.owed(found.id);
            found.acknowledged.keep_only(&needed);
            // A leader may have decided meanwhile, either way.
            needed.add_all(&ledger.undecided(found.id));
            found.undecided.keep_only(&needed);
        }
    }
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
pub(super) fn image(snapshot: &ClusterSnapshot) -> Result<Image, String> {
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

/// Checks these partitions once.
async fn round(
    local: ClusterRef<'_>,
    depth: Depth,
    ledger: &Ledger,
    image: &Image,
    running: &[i32],
    wanted: &[TopicPartition],
) -> Vec<Found> {
    let brokers = brokers(local, running);
    let high_watermarks = high_watermarks(&local.cluster.access, image, &brokers, wanted).await;
    let mut all = Vec::new();
    for &id in wanted {
        let Some((topic, partition)) = image.topic(id.topic).zip(image.partition(id)) else {
            continue;
        };
        let unknown = || Err("its leader reported no high watermark".to_owned());
        let high_watermark = high_watermarks.get(&id).cloned().unwrap_or_else(unknown);
        let leader =
            partition.leader.filter(|leader| running.contains(&leader.0) && high_watermark.is_ok());
        let compared = high_watermark.and_then(|high_watermark| {
            let subject = subject(image, &brokers, id, high_watermark, depth)?;
            subject.check().map_err(|(node, error)| format!("node {node}: {error}"))
        });
        let account = ledger.accounts.get(&id).cloned().unwrap_or_default();
        let search = Search {
            owed: &account.owed(),
            given_up: &account.given_up,
            leader,
            electable: electable(partition),
            replicas: &partition.replicas,
        };
        let open = |node| Ok(replica(&brokers, node, &topic.name, id, Depth::Checksums)?.log);
        let acknowledged = search.run(&open);
        let undecided = Search { owed: &account.undecided(), ..search }.run(&open);
        all.push(Found { id, is_led: leader.is_some(), compared, acknowledged, undecided });
    }
    all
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
    let of_topic = |member: &NodeId| replica(brokers, *member, &topic.name, id, depth);
    let mut replicas = Vec::new();
    let mut unchecked = Vec::new();
    for member in &members {
        match of_topic(member) {
            Ok(replica) => replicas.push(replica),
            Err(why) => unchecked.push(why),
        }
    }
    if replicas.is_empty() && !members.is_empty() {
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
        let id = TopicId(1);
        let name = Arc::from("orders");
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
