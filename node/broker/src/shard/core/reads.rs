//! A consumer's read of one partition, and the memory for it.

use std::sync::Arc;

use kraft_base::limits::budget::Taken;
use kraft_base::limits::{BUDGET_SMALL, FILE_RANGE_BYTES};
use kraft_base::partitions::{FetchItem, FetchRead, FileRanges};
use kraft_model::{ErrorCode, Offset};
use kraft_records::BatchIter;
use kraft_storage::FileRange;
use tokio::sync::OwnedSemaphorePermit;

use super::hosted::{ClientRead, HostedReplica};
use crate::shard::command::InFiles;
use crate::shard::metrics::{Metrics, add};

/// The memory for the records of a fetch.
pub(crate) struct Room {
    pub memory: Taken,
    /// There was not enough memory for all records.
    pub is_short: bool,
}

impl Room {
    fn try_grow(&mut self, bytes: usize) -> bool {
        let has_grown = self.memory.try_grow(bytes);
        self.is_short |= !has_grown;
        has_grown
    }

    /// Plans a read for which there is memory. With little memory it reads less. A large first
    /// batch gets more memory when its size is known.
    pub(crate) fn read(
        &mut self,
        slot: &HostedReplica,
        item: &FetchItem,
        mut most: usize,
    ) -> Result<ClientRead, ErrorCode> {
        loop {
            let read = slot.client_read(item, most)?;
            if read.bytes == 0 || self.try_grow(read.bytes) {
                return Ok(read);
            }
            most = if read.bytes <= BUDGET_SMALL { 0 } else { read.bytes / 4 };
        }
    }
}

pub(crate) enum Planned {
    Done(FetchRead),
    /// It needs no memory, but its size still limits what one user can keep waiting.
    InFile(FetchRead, FileRanges, FileRange, OwnedSemaphorePermit),
    Later(ClientRead),
    Failed(ErrorCode),
}

impl Planned {
    /// Recent records are copied from memory here. Other reads are left to a thread that may wait for the disk.
    /// A range of the file ends the fetch's wait, so it is used only if it has `min_bytes`, or what a read would return.
    pub(crate) fn new(
        item: &FetchItem,
        mut read: ClientRead,
        in_files: Option<&InFiles>,
        min_bytes: usize,
        room: &mut Room,
        metrics: &Metrics,
    ) -> Planned {
        if let Some(InFiles { ranges, permits }) = in_files
            && let Some(range) = read.plan.range(FILE_RANGE_BYTES)
            && (range.size >= min_bytes || !read.plan.reads_beyond(&range))
            && let Ok(permit) = Arc::clone(permits).try_acquire_owned()
        {
            return Planned::InFile(without_records(&mut read), ranges.clone(), range, permit);
        }
        if !read.plan.is_tail() {
            return Planned::Later(read);
        }
        run(item, read, room, metrics).map_or_else(Planned::Failed, Planned::Done)
    }

    /// May wait for the disk.
    pub(crate) fn finish(
        self,
        item: &FetchItem,
        room: &mut Room,
        metrics: &Metrics,
    ) -> Result<FetchRead, ErrorCode> {
        match self {
            Planned::Done(read) => Ok(read),
            Planned::InFile(read, ranges, range, permit) => {
                add(&metrics.bytes_read, range.size);
                Ok(FetchRead { records: vec![ranges.add(range, permit)], ..read })
            }
            Planned::Later(read) => run(item, read, room, metrics),
            Planned::Failed(error) => Err(error),
        }
    }

    /// The size of the result. For a read from the disk, the planned size.
    pub(crate) fn size(&self) -> usize {
        match self {
            Planned::Done(read) => read.records.iter().map(bytes::Bytes::len).sum(),
            Planned::InFile(_, _, range, _) => range.size,
            Planned::Later(read) => read.bytes,
            Planned::Failed(_) => 0,
        }
    }

    /// Whether there are more committed records than the limit allows.
    pub(crate) fn is_cut(&self) -> bool {
        let read = match self {
            Planned::Done(read) => read,
            Planned::InFile(read, _, range, _) => return range.end < read.below,
            Planned::Later(_) | Planned::Failed(_) => return false,
        };
        let last = read.records.last().and_then(|bytes| BatchIter::new(bytes.clone()).last());
        last.is_some_and(|batch| batch.is_ok_and(|batch| Offset(batch.end_offset()) < read.below))
    }

    pub(crate) fn ends_the_wait(&self) -> bool {
        match self {
            Planned::Done(read) => read.diverging.is_some(),
            // The rest may be for a thread that waits for the disk.
            Planned::InFile(..) => self.is_cut(),
            Planned::Later(_) => true,
            Planned::Failed(_) => true,
        }
    }
}

fn run(
    item: &FetchItem,
    mut read: ClientRead,
    room: &mut Room,
    metrics: &Metrics,
) -> Result<FetchRead, ErrorCode> {
    let (result, paid) = (without_records(&mut read), read.bytes);
    let bytes = read.plan.run_within(|size| room.try_grow(size.saturating_sub(paid)));
    let bytes = bytes.map_err(|error| {
        let (id, offset) = (item.partition, item.offset);
        tracing::warn!(?id, %offset, %error, "a read for a consumer failed");
        ErrorCode::KafkaStorageError
    })?;
    let bytes = bytes.filter(|bytes| !bytes.is_empty());
    let records = bytes.inspect(|bytes| add(&metrics.bytes_read, bytes.len()));
    Ok(FetchRead { records: records.into_iter().collect(), ..result })
}

fn without_records(read: &mut ClientRead) -> FetchRead {
    let ClientRead { high_watermark, last_stable, below, log_start, diverging, .. } = *read;
    let (records, aborted) = (Vec::new(), std::mem::take(&mut read.aborted));
    FetchRead { high_watermark, last_stable, below, log_start, diverging, records, aborted }
}
