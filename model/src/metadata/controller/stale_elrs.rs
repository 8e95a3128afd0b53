//! The ELRs that a lower `min.insync.replicas` ends (P6).
//!
//! If the minimum falls to the size of the ISR, the leader can commit records without the members of the ELR, so that is
//! cleared in the same batch. Any other ELR still has every committed record, and stays: it may be all that is left. Kafka
//! clears all of them at any change.

use std::collections::BTreeMap;

use crate::collect::CollectByInsert;
use crate::limits::Limit;
use crate::metadata::config::MIN_INSYNC_REPLICAS;
use crate::metadata::partition::{Cause, Election};
use crate::metadata::{
    ConfigRecord, Image, Partition, Record, Refusal, ResourceKind, Topic, effective_min_isr,
};
use crate::{Bug, ErrorCode, Rules};

use super::scope::DecisionContext;

/// The stale ELRs of one topic.
struct StaleElrs<'a> {
    topic: &'a Topic,
    /// One for each of these partitions.
    changes: Vec<Record>,
    /// No partition with a leader has an ELR that still counts.
    are_all: bool,
}

fn has_isr_and_elr(partition: &Partition) -> bool {
    !partition.isr.is_empty() && !partition.elr.is_empty()
}

impl<R: Rules> DecisionContext<R> {
    /// The records that end exactly the stale ELRs, and fit into one batch with the records `configs`.
    pub(super) fn end_stale_elrs(
        &self,
        image: &Image,
        configs: &[Record],
    ) -> Result<Vec<Record>, Refusal> {
        let minimums = changed_minimums(configs);
        if minimums.is_empty() || self.rules.injects(Bug::MinIsrKeepsElr) {
            return Ok(Vec::new());
        }
        let mut after = image.clone();
        let is_replayed = configs.iter().all(|record| after.replay(after.end, record).is_ok());
        debug_assert!(is_replayed, "configuration records are always valid");
        let topics = concerned_topics(&after, &minimums);
        let is_whole_cluster = topics.len() == after.topics.len();
        let stale: Vec<StaleElrs> =
            topics.into_iter().map(|topic| self.stale_elrs(&after, topic)).collect();

        let of_partitions: usize = stale.iter().map(|elrs| elrs.changes.len()).sum();
        if !Limit::RecordsPerBatch.is_exceeded(configs.len() + of_partitions, self.rules) {
            return Ok(stale.into_iter().flat_map(|elrs| elrs.changes).collect());
        }
        let are_all = is_whole_cluster && stale.iter().all(|elrs| elrs.are_all);
        if are_all || self.rules.injects(Bug::LargeChangeClearsAllElrs) {
            return Ok(vec![Record::ClearElr { topic: None }]);
        }
        let records: Vec<Record> = stale.into_iter().flat_map(StaleElrs::fewest_records).collect();
        if Limit::RecordsPerBatch.is_exceeded(configs.len() + records.len(), self.rules) {
            let message = format!(
                "This {MIN_INSYNC_REPLICAS} changes the eligible replicas of {of_partitions} partitions, which \
                 are too many at once. Set it for some of their topics first, or set it to 1"
            );
            return Err(Refusal::new(ErrorCode::PolicyViolation, message));
        }
        Ok(records)
    }

    fn stale_elrs<'a>(&self, after: &Image, topic: &'a Topic) -> StaleElrs<'a> {
        let cause = Cause::Elect(Election::Online);
        let changes = self.change_topic(after, topic, after, has_isr_and_elr, cause).collect();
        let min_isr = self.policy(after, topic).min_isr;
        let still_counts = |partition: &Partition| {
            has_isr_and_elr(partition)
                && partition.isr.len() < effective_min_isr(min_isr, partition)
        };
        StaleElrs { topic, changes, are_all: !topic.partitions.values().any(still_counts) }
    }
}

impl StaleElrs<'_> {
    fn fewest_records(self) -> Vec<Record> {
        if self.are_all && self.changes.len() > 1 {
            return vec![Record::ClearElr { topic: Some(self.topic.id) }];
        }
        self.changes
    }
}

fn changed_minimums(configs: &[Record]) -> Vec<&ConfigRecord> {
    let mut minimums = Vec::new();
    for record in configs {
        if let Record::Config(config) = record
            && config.name == MIN_INSYNC_REPLICAS
        {
            minimums.push(config);
        }
    }
    minimums
}

/// In the order of their ids. The cluster's default concerns all.
fn concerned_topics<'a>(image: &'a Image, minimums: &[&ConfigRecord]) -> Vec<&'a Topic> {
    if minimums.iter().any(|config| config.kind != ResourceKind::Topic) {
        return image.topics.values().map(|topic| &**topic).collect();
    }
    let named = minimums.iter().filter_map(|config| image.topic_named(&config.resource));
    let by_id: BTreeMap<_, &Topic> = named.map(|topic| (topic.id, topic)).collect_by_insert();
    by_id.into_values().collect()
}
