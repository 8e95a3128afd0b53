//! One cleaning of a log, on a thread that may wait for the disk.

use std::collections::{BTreeSet, VecDeque};
use std::io;
use std::ops::ControlFlow;
use std::time::{Instant, SystemTime};

use kraft_model::cleaner::{
    BatchOutline, CleanPoints, CleaningPolicy, Fate, Reading, Survey, Sweep,
};
use kraft_model::{Offset, ProducerId, Shipped};

use super::batches::{Pace, visit};
use super::keys::KeyMap;
use super::output::Output;
use super::points;
use super::staging::{Staging, Swap};
use crate::disk::open_files::FileKind;
use crate::error::{Context, StorageError};
use crate::log::lease::Lease;
use crate::log::producers::aborted::AbortedRanges;
use crate::log::producers::aborted_checksums::Checksum;
use crate::log::producers::snapshots::last_batches;
use crate::log::producers::source::ProducerHeaders;
use crate::read::valid_batch::ValidBatch;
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
    pub(super) inputs: VecDeque<Segment>,
    pub(super) producers: ProducerHeaders,
    pub(super) segment_bytes: u64,
    pub(super) interval_bytes: u32,
    pub(super) pace: Pace,
    pub(super) started: Instant,
    pub(super) plan: Option<Plan>,
    /// The segments with abort markers.
    pub(super) with_aborted: Vec<(Offset, Checksum)>,
    /// C15: the number for the compaction markers of new segments.
    pub(super) compaction_marker: u64,
}

/// The result of reading the dirty part of the log.
pub(super) struct Plan {
    sweep: Sweep,
    keys: KeyMap,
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
        let mut plan = match self.plan.take() {
            Some(plan) => plan,
            None => self.plan()?,
        };
        let end = plan.sweep.end();
        let mut group = None;
        while group.is_none()
            && let Some(first) = self.take_if(|input| input.base < end)
        {
            group = self.rewrite(first, &mut plan)?;
        }
        self.plan = Some(plan);
        Ok(group)
    }

    fn take_if(&mut self, is_wanted: impl Fn(&Segment) -> bool) -> Option<Segment> {
        if self.inputs.front().is_some_and(is_wanted) { self.inputs.pop_front() } else { None }
    }

    /// Everything below the end of the dirty part is clean now.
    fn note_end(&mut self) -> io::Result<()> {
        let end = self.plan.as_ref().map_or(Offset::ZERO, |plan| plan.sweep.end());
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
        let mut keys = KeyMap::new(self.order.memory);
        let aborted = AbortedRanges::read(&self.log, &self.with_aborted)?;
        let mut survey = Survey::new(Shipped, &self.points, aborted.aborts());
        for segment in self.inputs.iter().filter(|input| input.end > clean) {
            let newest = segment.largest(&self.log)?.map_or(i64::MIN, |newest| newest.timestamp);
            if !policy.is_old_enough(newest, now_ms) {
                break;
            }
            let is_read = visit(&self.log, segment, clean, &mut self.pace, |batch, bytes| {
                match survey.read(&outline(batch), keys.is_full()) {
                    Reading::Stop => return Ok(ControlFlow::Break(())),
                    Reading::Keys => keys.add(batch, bytes, &mut scratch)?,
                    Reading::Skip => {}
                }
                Ok(ControlFlow::Continue(()))
            })?;
            if !is_read {
                break;
            }
        }
        let last = self.inputs.back().map_or(clean, |last| last.end);
        let producers = last_batches(&self.producers, last, &self.order.producers)?;
        let sweep = survey.finish(&policy, &self.points, everywhere, now_ms, producers);
        Ok(Plan { sweep, keys, aborted })
    }

    /// C9: writes a segment and those after it as one, as long as they fit. `None` if nothing changes.
    fn rewrite(&mut self, first: Segment, plan: &mut Plan) -> io::Result<Option<Group>> {
        let base = first.base;
        let staging = Staging::new(&self.log, base)?;
        let mut output = Output::new(staging.files(), base, self.interval_bytes)?;
        let (mut last, mut modified) = (first, SystemTime::UNIX_EPOCH);
        let (mut is_changed, mut next) = (false, Some(first));
        while let Some(input) = next {
            is_changed |= self.copy(input, plan, &mut output)?;
            let file = self.log.open(FileKind::Log, input.base)?;
            modified = modified.max(file.status()?.modified);
            last = input;
            let room = self.segment_bytes.saturating_sub(output.size());
            next = self.take_if(|next| {
                next.base < plan.sweep.end()
                    && next.size <= room
                    && next.end.since(base) <= i64::from(i32::MAX)
            });
            is_changed |= next.is_some();
        }
        if !is_changed {
            return Ok(None);
        }
        let (segment, aborted) = output.finish(modified, Some(self.compaction_marker))?;
        let swap = staging.complete(&self.lease, last.end)?;
        Ok(Some(Group { swap, segment, aborted }))
    }

    /// Copies the remaining records of a segment. Returns whether anything has changed.
    fn copy(&mut self, from: Segment, plan: &mut Plan, to: &mut Output) -> io::Result<bool> {
        let (mut is_changed, mut scratch) = (false, Vec::new());
        visit(&self.log, &from, from.base, &mut self.pace, |batch, bytes| {
            match plan.fate(batch, bytes, &mut scratch)? {
                Fate::Whole => {
                    to.push(bytes)?;
                    to.note_aborted(plan.aborted.entry(batch.base));
                }
                Fate::Rest(left) => {
                    is_changed = true;
                    to.push(&left)?;
                }
                Fate::Header => {
                    is_changed |= batch.record_count > 0;
                    to.push(&batch.without_records())?;
                }
                Fate::Gap => {
                    is_changed |= !batch.is_gap();
                    to.leave_out(batch)?;
                }
            }
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(is_changed)
    }
}

impl Plan {
    /// What is left of the next batch.
    fn fate(
        &mut self,
        batch: &ValidBatch,
        bytes: &[u8],
        scratch: &mut Vec<u8>,
    ) -> io::Result<Fate<Vec<u8>>> {
        let outline = outline(batch);
        let fate = self.sweep.fate(&outline, |cleaning| {
            let left = batch.retain(bytes, scratch, |record| match record.key {
                Some(key) => {
                    let newest = self.keys.newest(key);
                    cleaning.keeps(record.offset, record.value.is_none(), newest)
                }
                None => cleaning.keeps_without_key(record.offset),
            });
            match left {
                // Earlier versions accepted batches that consumers cannot read. They are kept.
                Ok(Retained::All) | Err(_) => Fate::Whole,
                Ok(Retained::Some(left)) => Fate::Rest(left),
                Ok(Retained::None) => Fate::Gap,
            }
        });
        if !self.sweep.settles(&outline) {
            return Ok(fate);
        }
        let mut left = match fate {
            Fate::Whole => bytes.to_vec(),
            Fate::Rest(left) => left,
            Fate::Header => batch.without_records().to_vec(),
            Fate::Gap => return Ok(Fate::Gap),
        };
        RecordBatch::read(&left).map_err(io::Error::other)?.clear_transactional(&mut left);
        Ok(Fate::Rest(left))
    }
}

fn outline(batch: &ValidBatch) -> BatchOutline {
    let (header, is_control) = (batch.header(), batch.is_control());
    BatchOutline { header, is_control, has_records: batch.record_count != 0 }
}
