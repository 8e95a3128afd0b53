//! One cleaning of a log, on a thread that may wait for the disk.

use std::collections::{BTreeSet, HashSet, VecDeque};
use std::io;
use std::ops::ControlFlow;
use std::time::{Instant, SystemTime};

use kraft_model::cleaner::{CleanPoints, Cleaning, CleaningPolicy};
use kraft_model::{Offset, ProducerId};

use super::batches::{Input, Pace, visit};
use super::keys::KeyMap;
use super::output::Output;
use super::points;
use super::staging::{Staging, Swap};
use crate::aborted::AbortedRanges;
use crate::aborted_checksums::Checksum;
use crate::error::{Context, StorageError};
use crate::files::FileKind;
use crate::lease::Lease;
use crate::producers::{SnapshotSource, last_batches};
use crate::read::{Floor, locate};
use crate::segment::{LogFiles, Segment};
use kraft_records::{RecordBatch, Retained};

/// The parameters of a cleaning: the records that it may remove, and the resources that it may use.
#[derive(Clone, PartialEq, Debug)]
pub struct CleaningOrder {
    pub policy: CleaningPolicy,
    pub now_ms: i64,
    /// C12: every replica of the partition has cleaned its log up to here.
    pub everywhere: Offset,
    /// C7: the producers whose retries the replica recognises.
    pub producers: BTreeSet<ProducerId>,
    /// The memory for the map of keys.
    pub memory: usize,
    pub bytes_per_second: f64,
}

/// A new segment that is ready to replace those that it covers.
#[derive(Debug)]
pub struct Group {
    pub(crate) swap: Swap,
    pub(crate) segment: Segment,
    /// That of its index of aborted transactions.
    pub(crate) aborted: Option<Checksum>,
}

/// The result of a job, for [`PartitionLog::cleaned`](super::super::PartitionLog::cleaned).
pub enum Cleaned {
    /// Some segments are ready. The job continues when they are in place.
    Group(Group, Box<CleanJob>),
    /// There is nothing left to clean.
    All(Lease),
    /// The log has changed or was deleted.
    Stopped,
}

/// Cleans a log, one group of segments after the other.
pub struct CleanJob {
    pub(super) log: LogFiles,
    pub(super) lease: Lease,
    pub(super) order: CleaningOrder,
    pub(super) points: CleanPoints,
    pub(super) inputs: VecDeque<Input>,
    pub(super) producers: SnapshotSource,
    pub(super) segment_bytes: u64,
    pub(super) interval_bytes: u32,
    pub(super) pace: Pace,
    pub(super) started: Instant,
    pub(super) plan: Option<Plan>,
    /// The segments with abort markers.
    pub(super) with_aborted: Vec<(Offset, Checksum)>,
    /// The producers with a transaction of which the cleaned log has data, but no marker yet (C6).
    pub(super) unended: HashSet<ProducerId>,
}

/// The result of reading the dirty part of the log.
pub(super) struct Plan {
    cleaning: Cleaning,
    keys: KeyMap,
    /// C7: the first offsets of the batches from which a producer's state is restored.
    producers: BTreeSet<Offset>,
    aborted: AbortedRanges,
}

impl CleanJob {
    /// Prepares the next new segment.
    ///
    /// # Errors
    /// I/O errors and damaged batches. The log is not changed.
    pub fn run(mut self) -> Result<Cleaned, StorageError> {
        let cleaned = self.next_group().and_then(|group| match group {
            Some(group) => Ok(Some(group)),
            None => self.note_end().map(|()| None),
        });
        match cleaned {
            Ok(Some(group)) => Ok(Cleaned::Group(group, Box::new(self))),
            Ok(None) => Ok(Cleaned::All(self.lease)),
            Err(_) if self.lease.is_revoked() || self.log.place.is_deleted() => {
                Ok(Cleaned::Stopped)
            }
            failed => failed.map(|_| Cleaned::Stopped).context("compact", &self.log.place.dir()),
        }
    }

    fn next_group(&mut self) -> io::Result<Option<Group>> {
        let plan = match self.plan.take() {
            Some(plan) => plan,
            None => self.plan()?,
        };
        let end = plan.cleaning.end;
        let mut group = None;
        while group.is_none()
            && let Some(first) = self.take_if(|input| input.segment.base < end)
        {
            group = self.rewrite(first, &plan)?;
        }
        self.plan = Some(plan);
        Ok(group)
    }

    fn take_if(&mut self, is_wanted: impl Fn(&Input) -> bool) -> Option<Input> {
        if self.inputs.front().is_some_and(is_wanted) { self.inputs.pop_front() } else { None }
    }

    /// Everything below the end of the dirty part is clean now.
    fn note_end(&mut self) -> io::Result<()> {
        let end = self.plan.as_ref().map_or(Offset::ZERO, |plan| plan.cleaning.end);
        if end <= self.points.end() {
            return Ok(());
        }
        // C5: the delete retention of the tombstones starts when the older records of their keys
        // are removed.
        let now_ms = self.order.now_ms + self.started.elapsed().as_millis() as i64;
        self.points.note(end, now_ms, self.order.policy.delete_retention_ms);
        points::write(&self.log.place, &self.lease, &self.points)
    }

    /// C2, C3: reads the dirty part into the map, until the map is full or a segment is too young.
    fn plan(&mut self) -> io::Result<Plan> {
        let CleaningOrder { policy, now_ms, everywhere, .. } = self.order;
        let (clean, mut scratch) = (self.points.end(), Vec::new());
        let (mut keys, mut end) = (KeyMap::new(self.order.memory), clean);
        let aborted = AbortedRanges::read(&self.log, &self.with_aborted)?;
        for input @ Input { segment, .. } in self.inputs.iter().filter(|input| input.end > clean) {
            let newest = segment.largest(&self.log)?.map_or(i64::MIN, |newest| newest.timestamp);
            if !policy.is_old_enough(newest, now_ms) {
                break;
            }
            let file = self.log.open(FileKind::Log, segment.base)?;
            let from = locate(&file, segment.size, Floor::START, clean.max(segment.base))?;
            let is_read = visit(&file, input, from, &mut self.pace, |batch, bytes| {
                if keys.is_full() {
                    return Ok(ControlFlow::Break(()));
                }
                // C3: aborted records replace nothing.
                if !batch.is_control() && !aborted.contains(batch) {
                    keys.add(batch, bytes, &mut scratch)?;
                }
                end = batch.end();
                Ok(ControlFlow::Continue(()))
            })?;
            if !is_read {
                break;
            }
        }
        let removable_tombstones = policy.removable_tombstones(&self.points, everywhere, now_ms);
        let last = self.inputs.back().map_or(clean, |last| last.end);
        let producers = last_batches(&self.producers, last, &self.order.producers)?;
        Ok(Plan { cleaning: Cleaning { end, removable_tombstones }, keys, producers, aborted })
    }

    /// C9: writes a segment and those after it as one, as long as they fit. `None` if nothing changes.
    fn rewrite(&mut self, first: Input, plan: &Plan) -> io::Result<Option<Group>> {
        let base = first.segment.base;
        let staging = Staging::new(&self.log, base)?;
        let mut output = Output::new(staging.files(), base, self.interval_bytes)?;
        let (mut last, mut modified) = (first, SystemTime::UNIX_EPOCH);
        let (mut is_changed, mut next) = (false, Some(first));
        while let Some(input) = next {
            is_changed |= self.copy(input, plan, &mut output)?;
            let file = self.log.open(FileKind::Log, input.segment.base)?;
            modified = modified.max(file.status()?.modified);
            last = input;
            let room = self.segment_bytes.saturating_sub(output.size());
            next = self.take_if(|next| {
                next.segment.base < plan.cleaning.end
                    && next.segment.size <= room
                    && next.end.since(base) <= i64::from(i32::MAX)
            });
            is_changed |= next.is_some();
        }
        if !is_changed {
            return Ok(None);
        }
        let (segment, aborted) = output.finish(modified)?;
        let swap = staging.complete(&self.lease, last.end)?;
        Ok(Some(Group { swap, segment, aborted }))
    }

    /// Copies the remaining records of a segment. Returns whether any were removed.
    fn copy(&mut self, from: Input, plan: &Plan, to: &mut Output) -> io::Result<bool> {
        let file = self.log.open(FileKind::Log, from.segment.base)?;
        let (mut is_changed, mut scratch) = (false, Vec::new());
        let unended = &mut self.unended;
        visit(&file, &from, 0, &mut self.pace, |batch, bytes| {
            let has_data = batch.marker.is_some() && unended.remove(&batch.producer_id);
            let is_kept = match plan.retain(batch, bytes, has_data, &mut scratch)? {
                Retained::All => {
                    to.push(bytes)?;
                    to.note_aborted(plan.aborted.entry(batch.base));
                    true
                }
                Retained::Some(left) => {
                    is_changed = true;
                    to.push(&left)?;
                    true
                }
                Retained::None if plan.producers.contains(&batch.base) => {
                    is_changed |= batch.record_count > 0;
                    to.push(&batch.without_records())?;
                    true
                }
                Retained::None => {
                    is_changed |= !batch.is_gap();
                    to.leave_out(batch)?;
                    false
                }
            };
            if is_kept && batch.is_transactional() && !batch.is_control() {
                unended.insert(batch.producer_id);
            }
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(is_changed)
    }
}

impl Plan {
    /// The remaining records of a batch.
    fn retain(
        &self,
        batch: &RecordBatch,
        bytes: &[u8],
        has_data: bool,
        scratch: &mut Vec<u8>,
    ) -> io::Result<Retained> {
        if batch.base >= self.cleaning.end {
            return Ok(Retained::All);
        }
        if batch.is_control() {
            // C6: a marker is needed as long as its transaction has data in this log, or may have some in
            // that of another replica. It also shows the producer's epoch.
            let is_needed = has_data
                || batch.marker.is_none()
                || batch.base >= self.cleaning.removable_tombstones
                || self.producers.contains(&batch.base);
            return Ok(if is_needed { Retained::All } else { Retained::None });
        }
        if batch.record_count == 0 || self.aborted.contains(batch) {
            return Ok(Retained::None);
        }
        let left = batch.retain(bytes, scratch, |record| match record.key {
            Some(key) => {
                let newest = self.keys.newest(key);
                self.cleaning.keeps(record.offset, record.value.is_none(), newest)
            }
            None => self.cleaning.keeps_without_key(record.offset),
        });
        // Earlier versions accepted batches that consumers cannot read. They are kept.
        Ok(left.unwrap_or(Retained::All))
    }
}
