//! This module measures how far the application has got: whether it has begun to read, and what it
//! has fetched and committed since. The judge decides what the numbers mean.

use std::collections::BTreeMap;
use std::time::Duration;

use kraft_client::ClientError;
use kraft_output::{Context, Failure};

use super::Trial;
use crate::judge::{Partition, Progress};

/// A copy that exits so often before it asks for the input will never read it.
const FAILED_STARTS: u32 = 3;
/// An application that reads only some partitions counts as ready so long after it has asked for
/// the first one.
const OTHER_PARTITIONS_LIMIT: Duration = Duration::from_secs(6);

impl Trial<'_> {
    /// Waits until the copy that was started last reads the input. Returns false if it does not.
    pub(in crate::engine) async fn await_readiness(&mut self) -> Result<bool, Failure> {
        let exits_before = self.run.exits;
        let asks_or_fails = |trial: &Trial<'_>| {
            trial.has_asked() || trial.run.exits >= exits_before + FAILED_STARTS
        };
        self.wait(self.plan.start_limit(), &asks_or_fails).await?;
        if !self.has_asked() {
            return Ok(false);
        }
        // A consumer that begins at the end would miss records that come before its first fetch.
        let reads_all_or_exits = |trial: &Trial<'_>| {
            trial.run.activity.asked_partitions.len() >= trial.feeder.partition_count()
                || trial.run.exits > exits_before
        };
        self.wait(OTHER_PARTITIONS_LIMIT, &reads_all_or_exits).await?;
        Ok(true)
    }

    fn has_asked(&self) -> bool {
        !self.run.activity.asked_partitions.is_empty()
    }

    /// Returns the progress of this moment. It leaves `missing_results` to the caller, because
    /// counting them takes a comparison of all results.
    pub(in crate::engine) async fn progress(&mut self) -> Result<Progress, Failure> {
        self.read_committed_offsets().await?;
        let run = &self.run;
        Ok(Progress {
            missing_results: None,
            output_changes: self.output_changes,
            deliveries: run.activity.deliveries,
            most_deliveries: run.activity.most_deliveries,
            sum_of_offsets: run.sum_of_offsets(),
            has_committed_all: run.has_committed_all(),
            has_fetched_all: run.has_fetched_all(),
            exits: run.exits,
            is_starting: !self.has_asked()
                && self.copies.started_at.elapsed() < self.plan.start_limit(),
        })
    }

    /// Asks the coordinators whether the application has committed all that it should read.
    pub(in crate::engine) async fn has_committed_all(&mut self) -> Result<bool, Failure> {
        self.read_committed_offsets().await?;
        Ok(self.run.has_committed_all())
    }

    /// The tap is not enough for this, because a commit in a transaction may be aborted later.
    pub(super) async fn read_committed_offsets(&mut self) -> Result<(), Failure> {
        let offsets = self.lowest_offsets().await;
        self.run.committed =
            offsets.doing(|| "cannot read the offsets of its groups".to_owned())?;
        Ok(())
    }

    async fn lowest_offsets(&self) -> Result<BTreeMap<Partition, i64>, ClientError> {
        let mut lowest = BTreeMap::new();
        let mut add = |partition: Partition, offset: i64| {
            // A negative offset says that the group has none.
            if offset >= 0 {
                let known = lowest.entry(partition).or_insert(offset);
                *known = offset.min(*known);
            }
        };
        for group in &self.run.activity.groups {
            for committed in self.client.committed_offsets(group).await? {
                add(Partition::new(&committed.topic, committed.partition), committed.offset);
            }
        }
        for group in &self.run.activity.share_groups {
            for share in self.client.share_offsets(group).await? {
                add(Partition::new(&share.topic, share.partition), share.start);
            }
        }
        Ok(lowest)
    }
}
