//! Retention and compaction at once, for `kraft clock advance` and `kraft topics compact` (W3).

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use kraft_base::partitions::Compacted;
use kraft_config::CoordinatorKind;
use kraft_model::cleaner::{CleaningPolicy, Dirt};
use kraft_model::{Offset, TopicPartition};
use tokio::sync::oneshot;

use super::Upkeep;
use crate::shard::core::{Core, HostedReplica};

pub(super) const LOOK: Duration = Duration::from_millis(2);
/// For so long a log waits for its high watermark and for the reports of the other replicas, which may be cut off.
const PATIENCE: Duration = Duration::from_secs(2);

pub(super) struct ForcedMaintenance {
    /// Each log's end at the beginning, and its clean point before the last compaction.
    left: BTreeMap<TopicPartition, (Offset, Option<Offset>)>,
    /// The log that the cleaner takes next.
    pub chosen: Option<TopicPartition>,
    is_of_topic: bool,
    began: Instant,
    compacted: Vec<Compacted>,
    answer: oneshot::Sender<Vec<Compacted>>,
}

impl Upkeep {
    pub(super) fn force(
        &mut self,
        core: &mut Core,
        topic: Option<&str>,
        answer: oneshot::Sender<Vec<Compacted>>,
    ) {
        core.outside.stopwatch.catch_up(&core.outside.aging);
        let is_meant =
            |name: &str| topic.map_or(!CoordinatorKind::is_internal(name), |topic| topic == name);
        let mut left = BTreeMap::new();
        for (&id, slot) in
            core.slots.iter_mut().filter(|(_, it)| !it.is_offline && is_meant(&it.topic))
        {
            slot.log.roll();
            core.outside.aging.date_records(id, &mut slot.log);
            self.flushes.want_full_segments(id, &slot.log);
            left.insert(id, (slot.end(), None));
        }
        self.send_clean_points(core);
        self.forced = Some(ForcedMaintenance {
            left,
            chosen: None,
            is_of_topic: topic.is_some(),
            began: core.now,
            compacted: Vec::new(),
            answer,
        });
    }

    /// Goes on with the next log, unless the cleaner is at work.
    pub(super) fn continue_forced(&mut self, core: &mut Core) {
        let Some(mut forced) =
            self.forced.take_if(|it| it.chosen.is_none() && !self.cleaner.is_busy)
        else {
            return;
        };
        let is_overdue = core.now >= forced.began + PATIENCE;
        while let Some((id, (end, before))) = forced.left.pop_first() {
            let Some(slot) = core.slots.get(&id).filter(|slot| !slot.is_offline) else { continue };
            let clean = slot.log.clean_point();
            let compacts = core.live.cleaner.threads > 0
                && slot.settings.cleaning.is_some_and(|it| forced.is_of_topic || is_ever_due(it));
            let is_unflushed = compacts && slot.log.recovery_point() < end.min(slot.end());
            if before.is_none()
                && (is_unflushed
                    || !is_overdue && self.waits_for_others(core, id, slot, end, compacts))
            {
                forced.left.insert(id, (end, None));
                break;
            }
            // One compaction may not have the memory for all keys.
            if compacts && before.is_none_or(|before| before < clean && clean < end) {
                forced.left.insert(id, (end, Some(clean)));
                forced.chosen = Some(id);
                self.cleaner.look_at = Some(core.now);
                break;
            }
            if !forced.is_of_topic {
                while self.expire_some(core, id) {}
            } else if slot.replica.is_leader() {
                forced.compacted.push(Compacted {
                    partition: id.partition,
                    clean: clean.max(slot.start()),
                    end,
                });
            }
        }
        match forced.left.is_empty() {
            // The command may no longer wait.
            true => drop(forced.answer.send(forced.compacted)),
            false => self.forced = Some(forced).filter(|it| !it.answer.is_closed()),
        }
    }

    /// Whether more records will soon be committed, or more tombstones removable (C12).
    fn waits_for_others(
        &self,
        core: &Core,
        id: TopicPartition,
        slot: &HostedReplica,
        end: Offset,
        compacts: bool,
    ) -> bool {
        let is_whole = slot.partition.isr.len() == slot.partition.replicas.len();
        (compacts || slot.replica.is_leader()) && slot.replica.high_watermark() < end
            || compacts && is_whole && self.clean_everywhere(core, id) < slot.log.clean_point()
    }
}

fn is_ever_due(policy: CleaningPolicy) -> bool {
    policy.is_due(Dirt { clean_bytes: 0, dirty_bytes: 1 }, Some(0), i64::MAX)
}
