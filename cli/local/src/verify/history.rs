//! The committed metadata of a cluster, decision by decision.

use kraft_model::metadata::{Image, Record};
use kraft_output::Failure;

use super::metadata::Prefix;
use super::snapshot::{ClusterRef, Known, snapshot_at_once};

/// A batch of the metadata log: what the controllers have decided at once.
#[derive(Clone, Debug)]
pub struct Decision {
    /// Since the Unix epoch; 0 for the state before the first record.
    pub at_ms: i64,
    /// Of the quorum's leader.
    pub epoch: i32,
    /// Empty for a new leader of the quorum, and for the state with which the log begins.
    pub records: Vec<Record>,
    /// The cluster after it. Images share what is equal.
    pub image: Image,
}

/// The decisions that are still in the logs. The first one has the state before them.
pub async fn history(local: ClusterRef<'_>) -> Result<Vec<Decision>, Failure> {
    let snapshot = snapshot_at_once(local).await?;
    let failed = || Failure::new("cannot read the cluster's decisions");
    let end = match &snapshot.known {
        Known::Committed { end, .. } | Known::Settled(end) => *end,
        Known::Unknown(why) => return Err(failed().because(why)),
    };
    let prefix = Prefix::committed(&snapshot, end);
    let prefix = prefix.ok_or_else(|| failed().because("no readable log has all of them"))?;
    let heads = prefix.heads();
    let mut decisions = Vec::new();
    let folded = prefix.fold(|image, records| {
        let (at_ms, epoch) = heads.get(&image.end).copied().unwrap_or_default();
        decisions.push(Decision { at_ms, epoch, records: records.to_vec(), image: image.clone() });
    });
    folded.map_err(|why| failed().because(why))?;
    Ok(decisions)
}
