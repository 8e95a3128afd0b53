//! Retention and compaction at once, for `kraft clock advance` and `kraft topics compact` (W3).

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use kraft_base::faults::{Compacted, Faults};
use kraft_config::CoordinatorKind;
use kraft_model::cleaner::{CleaningPolicy, Dirt};
use kraft_model::{Offset, TopicPartition};
use tokio::sync::oneshot;

use super::Shard;
use super::command::Command;
use super::hosted::HostedReplica;
use super::partitions::Partitions;

pub(super) const LOOK: Duration = Duration::from_millis(2);
/// For so long a log waits for its high watermark and for the reports of the other replicas, which may be cut off.
const PATIENCE: Duration = Duration::from_secs(2);

pub(super) struct Haste {
    /// Each log's end at the beginning, and its clean point before the last compaction.
    left: BTreeMap<TopicPartition, (Offset, Option<Offset>)>,
    /// The log that the cleaner takes next.
    pub chosen: Option<TopicPartition>,
    is_of_topic: bool,
    began: Instant,
    compacted: Vec<Compacted>,
    answer: oneshot::Sender<Vec<Compacted>>,
}

impl Partitions {
    pub fn faults(&self) -> &Faults {
        &self.0.outside.faults
    }

    /// Compacts a topic, and returns its partitions that this broker leads. Without one, all logs of clients have their
    /// retention and compaction.
    pub async fn hasten(&self, topic: Option<&str>) -> Vec<Compacted> {
        let answers = self.0.shards.iter().map(|shard| {
            let (answer, answered) = oneshot::channel();
            shard.deliver(Command::Hasten(topic.map(str::to_owned), answer));
            answered
        });
        join_all(answers).await.into_iter().flatten().flatten().collect()
    }

    /// The high watermarks of the logs that have records.
    pub async fn log_ends(&self) -> Vec<(TopicPartition, Offset)> {
        let answers = self.0.shards.iter().map(|shard| {
            let (answer, answered) = oneshot::channel();
            shard.deliver(Command::Ends(answer));
            answered
        });
        join_all(answers).await.into_iter().flatten().flatten().collect()
    }
}

impl Shard {
    pub(super) fn begin_haste(
        &mut self,
        topic: Option<&str>,
        answer: oneshot::Sender<Vec<Compacted>>,
    ) {
        self.shares.skip_to(self.outside.faults.skipped_ms());
        let is_meant =
            |name: &str| topic.map_or(!CoordinatorKind::is_internal(name), |topic| topic == name);
        let mut left = BTreeMap::new();
        for (&id, slot) in
            self.slots.iter_mut().filter(|(_, it)| !it.is_offline && is_meant(&it.topic))
        {
            slot.log.roll();
            slot.log.set_ends_at_skips(self.outside.faults.ends_at_skips(id));
            self.flushes.want_full_segments(id, &slot.log);
            left.insert(id, (slot.end(), None));
        }
        self.send_clean_points();
        self.haste = Some(Haste {
            left,
            chosen: None,
            is_of_topic: topic.is_some(),
            began: self.now,
            compacted: Vec::new(),
            answer,
        });
    }

    pub(super) fn report_ends(&self, answer: oneshot::Sender<Vec<(TopicPartition, Offset)>>) {
        let with_records =
            self.slots.iter().filter(|(_, it)| it.replica.high_watermark() > it.start());
        // The command may no longer wait.
        drop(
            answer.send(with_records.map(|(&id, it)| (id, it.replica.high_watermark())).collect()),
        );
    }

    /// Goes on with the next log, unless the cleaner is at work.
    pub(super) fn hasten(&mut self) {
        let Some(mut haste) = self.haste.take_if(|it| it.chosen.is_none() && !self.cleaner.is_busy)
        else {
            return;
        };
        let is_overdue = self.now >= haste.began + PATIENCE;
        while let Some((id, (end, before))) = haste.left.pop_first() {
            let Some(slot) = self.slots.get(&id).filter(|slot| !slot.is_offline) else { continue };
            let clean = slot.log.clean_point();
            let compacts = self.live.cleaner.threads > 0
                && slot.settings.cleaning.is_some_and(|it| haste.is_of_topic || is_ever_due(it));
            let is_unflushed =
                compacts && kraft_model::log::Log::flushed(&slot.log) < end.min(slot.end());
            if before.is_none()
                && (is_unflushed || !is_overdue && self.waits_for_others(id, slot, end, compacts))
            {
                haste.left.insert(id, (end, None));
                break;
            }
            // One compaction may not have the memory for all keys.
            if compacts && before.is_none_or(|before| before < clean && clean < end) {
                haste.left.insert(id, (end, Some(clean)));
                haste.chosen = Some(id);
                self.cleaner.look_at = Some(self.now);
                break;
            }
            if !haste.is_of_topic {
                while self.expire_some(id) {}
            } else if slot.replica.is_leader() {
                haste.compacted.push(Compacted {
                    partition: id.partition,
                    clean: clean.max(slot.start()),
                    end,
                });
            }
        }
        match haste.left.is_empty() {
            // The command may no longer wait.
            true => drop(haste.answer.send(haste.compacted)),
            false => self.haste = Some(haste).filter(|it| !it.answer.is_closed()),
        }
    }

    /// Whether more records will soon be committed, or more tombstones removable (C12).
    fn waits_for_others(
        &self,
        id: TopicPartition,
        slot: &HostedReplica,
        end: Offset,
        compacts: bool,
    ) -> bool {
        let is_whole = slot.partition.isr.len() == slot.partition.replicas.len();
        (compacts || slot.replica.is_leader()) && slot.replica.high_watermark() < end
            || compacts && is_whole && self.clean_everywhere(id) < slot.log.clean_point()
    }

    /// The policy for the advanced time. Timestamps of records stay real, so the lags include what was skipped before them.
    pub(super) fn advanced_policy(&self, policy: CleaningPolicy) -> CleaningPolicy {
        let Some(skips) = self.outside.faults.skips() else { return policy };
        let lag = |ms| match ms {
            0 | i64::MAX => ms,
            _ => skips.real_age(ms, self.outside.clock.now().ms).saturating_add(skips.total_ms()),
        };
        CleaningPolicy {
            min_lag_ms: lag(policy.min_lag_ms),
            max_lag_ms: lag(policy.max_lag_ms),
            ..policy
        }
    }
}

fn is_ever_due(policy: CleaningPolicy) -> bool {
    policy.is_due(Dirt { clean_bytes: 0, dirty_bytes: 1 }, Some(0), i64::MAX)
}
