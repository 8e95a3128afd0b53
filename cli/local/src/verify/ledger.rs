//! Reads the ledger, says why it may lack acknowledgements, and finds the partitions that the metadata has lost.

use std::collections::BTreeSet;
use std::fmt::{self, Display};
use std::{fs, io};

use kraft_base::ledger::{Ledger, ledger_dir};
use kraft_model::metadata::{Image, Record};
use kraft_model::{NodeId, TopicId, TopicPartition};
use kraft_output::{Context, Failure};

use super::losses::{Extent, Loss};
use super::metadata::Prefix;
use super::report::{LEDGER, Report};
use super::snapshot::{ClusterRef, ClusterSnapshot};
use crate::cluster::ledger::LedgerState;

/// Why there is no ledger to compare the logs with.
pub(super) enum Unavailable {
    Missing,
    Outdated,
    Unreadable(io::Error),
}

impl Display for Unavailable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Unavailable::Missing => write!(f, "does not exist, or is empty"),
            Unavailable::Outdated => {
                write!(f, "is out of date, because an older kraft has run this cluster since")
            }
            Unavailable::Unreadable(error) => write!(f, "cannot be read: {error}"),
        }
    }
}

pub(super) fn read(local: ClusterRef<'_>) -> Result<Ledger, Unavailable> {
    match LedgerState::of(local.dir) {
        LedgerState::Missing => Err(Unavailable::Missing),
        LedgerState::Outdated => Err(Unavailable::Outdated),
        LedgerState::Current => {
            Ledger::read(&ledger_dir(local.dir)).map_err(Unavailable::Unreadable)
        }
    }
}

/// For the deletions that were noted while the logs were read.
pub(super) fn read_again(local: ClusterRef<'_>) -> Result<Ledger, Failure> {
    let dir = ledger_dir(local.dir);
    Ledger::read(&dir).doing(|| format!("cannot read {}", dir.display()))
}

/// `cause` ends a sentence that begins with "the ledger".
fn gap(local: ClusterRef<'_>, cause: impl Display, remedy: &str) -> String {
    let dir = ledger_dir(local.dir);
    format!(
        "the ledger, in which the brokers note what they acknowledge ({}), {cause}; {remedy}",
        dir.display()
    )
}

fn how_to_begin(local: ClusterRef<'_>) -> &'static str {
    if local.cluster.in_containers {
        "'kraft compose down' and 'kraft compose up' begin a new ledger, and keep only the records in volumes"
    } else {
        "to begin a new ledger, run 'kraft down', delete that folder, and run 'kraft up'"
    }
}

pub(super) fn report_gaps(
    local: ClusterRef<'_>,
    ledger: &Result<Ledger, Unavailable>,
    snapshot: &ClusterSnapshot,
    image: Option<&Image>,
    report: &mut Report,
) {
    let ledger = match ledger {
        Ok(ledger) => ledger,
        Err(cause) => return report.cannot_check(LEDGER, gap(local, cause, how_to_begin(local))),
    };
    report.acknowledged.records = Some(0);
    for flaw in &ledger.flaws {
        report.cannot_check(LEDGER, gap(local, flaw, how_to_begin(local)));
    }
    // In such a folder a node cannot even note that it cannot write.
    let metadata = fs::metadata(ledger_dir(local.dir));
    if !snapshot.running.is_empty() && metadata.is_ok_and(|dir| dir.permissions().readonly()) {
        report.cannot_check(LEDGER, gap(local, "is read-only", "make that folder writable"));
    }
    // The check of the partitions reports an image that cannot be read.
    let Some(image) = image else { return };
    for broker in unheard_brokers(ledger, image) {
        let cause = format!(
            "may lack earlier records, because broker {broker} has not started since it began"
        );
        report.cannot_check(LEDGER, gap(local, cause, "start that broker"));
    }
}

/// The brokers with replicas that have not told the ledger which records they had before it began.
pub(super) fn unheard_brokers(ledger: &Ledger, image: &Image) -> BTreeSet<NodeId> {
    let replicas = image.partitions().flat_map(|(_, partition)| partition.replicas.iter());
    replicas.filter(|broker| !ledger.brokers.contains(broker)).copied().collect()
}

/// The gap of a partition that lacks undecided records.
pub(super) fn undecided_gap(local: ClusterRef<'_>, partition: &str) -> String {
    let cause = format!(
        "is new or has been through a power failure, and cannot tell whether records were acknowledged that {partition} had then and lacks now"
    );
    let remedy = format!("start all brokers; if that does not help, {}", how_to_begin(local));
    gap(local, cause, &remedy)
}

/// The partitions with acknowledged records that are not in `image`, although nobody has deleted their topics. Metadata that
/// was restored from a backup lacks them. `image` is that of the snapshot, which was taken after the ledger was read.
pub(super) fn lost_partitions(
    local: ClusterRef<'_>,
    ledger: &Ledger,
    snapshot: &ClusterSnapshot,
    image: &Image,
) -> Result<Vec<Loss>, Failure> {
    let is_missing = |id: &TopicPartition| {
        image.partition(*id).is_none() && ledger.topics.kept(id.topic).is_some()
    };
    let missing: Vec<TopicPartition> = ledger.accounts.keys().copied().filter(is_missing).collect();
    if missing.is_empty() {
        return Ok(Vec::new());
    }
    // The nodes note a deletion shortly after it is committed, and long before a snapshot replaces its record.
    let deleted_lately = deleted_topics(snapshot, image);
    let latest = read_again(local)?;
    let mut losses = Vec::new();
    for id in missing.into_iter().filter(|id| !deleted_lately.contains(&id.topic)) {
        let Some(topic) = latest.topics.kept(id.topic) else { continue };
        let owed = ledger.owed(id);
        let lost = owed.iter().filter(|span| span.is_certain());
        losses.extend(Loss::of(topic, id.partition, lost, Extent::WholePartition));
    }
    Ok(losses)
}

/// Those whose deletion is still in the metadata log.
fn deleted_topics(snapshot: &ClusterSnapshot, image: &Image) -> BTreeSet<TopicId> {
    let mut deleted = BTreeSet::new();
    let Some(prefix) = Prefix::committed(snapshot, image.end) else { return deleted };
    // The same records have made `image`, so they can be replayed.
    let _ = prefix.fold(|_, records| {
        for record in records {
            if let Record::RemoveTopic { id } = record {
                deleted.insert(*id);
            }
        }
    });
    deleted
}
