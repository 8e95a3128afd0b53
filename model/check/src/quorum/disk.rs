//! A node's disk: the log, the stored epoch and vote, and snapshots.
//!
//! ```text
//!   log        written, durable        a crash leaves any prefix of the records appended since the
//!                                       last flush, or the log as it was flushed
//!   epoch,     pending / stored         a crash leaves one of them
//!   vote
//!   snapshot   incoming ─ rename ─▶     a crash loses a partly fetched snapshot; a complete one
//!              placed                   whose rename is pending is there afterwards or not
//! ```

use kraft_model::log::{Extent, Log};
use kraft_model::raft::{RaftLog, SnapshotId, StoredState, Voters, VotersRecord};
use kraft_model::{Epoch, EpochEnd, NodeId, Offset};

use super::record::{Record, Run, VoterMask};

/// The log as the process reads it and as it is on disk, and the snapshots.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub(super) struct DiskLog {
    /// The log that the process reads.
    pub(super) written: Run,
    /// The log as of the last flush. A crash can undo later truncations as well as appends.
    pub(super) durable: Run,
    pub(super) flushed: u8,
    /// The latest snapshot, as all records from the first one on. Empty if there is none.
    pub(super) placed: Run,
    /// The fetched part of another snapshot.
    pub(super) incoming: Run,
    /// The incoming snapshot is complete, and its rename is pending.
    pub(super) placing: bool,
    /// The voters with which the disk was formatted. Empty in a static quorum.
    pub(super) formatted: VoterMask,
    /// The former end of a log in which a process has found damage at its start (Q3). 0 if the log is whole.
    pub(super) damaged_up_to: u8,
}

impl DiskLog {
    pub(super) fn formatted(voters: VoterMask) -> Self {
        DiskLog { formatted: voters, ..DiskLog::default() }
    }

    pub(super) fn flush(&mut self) {
        self.durable = self.written;
        self.flushed = self.written.end_small();
        if self.flushed >= self.damaged_up_to {
            self.damaged_up_to = 0;
        }
    }

    /// `None` if the log is whole.
    pub(super) fn former_end(&self) -> Option<Offset> {
        if self.is_damaged() { Some(Offset(i64::from(self.damaged_up_to))) } else { None }
    }

    pub(super) fn is_flushed(&self) -> bool {
        self.flushed == self.written.end_small()
    }

    /// The logs that a crash can leave.
    pub(super) fn survivors(&self) -> impl Iterator<Item = Run> + use<> {
        let (written, durable) = (self.written, self.durable);
        let kept = usize::from(self.flushed - written.base_small());
        let prefixes = (kept..=written.len()).map(move |len| written.prefix(len));
        prefixes.filter(move |&run| run != durable).chain([durable])
    }

    /// The disk after a crash that left `log`, and after recovery. If the crash came between the
    /// rename of a snapshot and the cut of the log, the snapshot is right.
    pub(super) fn recovered(self, log: Run, placed: bool) -> Self {
        let snapshot = if self.placing && placed { self.incoming } else { self.placed };
        let mut disk = DiskLog {
            written: log,
            placed: snapshot,
            damaged_up_to: self.damaged_up_to,
            ..DiskLog::formatted(self.formatted)
        };
        if disk.differs_from_snapshot() {
            disk.written = Run::empty(disk.placed.end());
        }
        disk.flush();
        disk
    }

    /// Whether the log ends before the snapshot, or has a record of another epoch at its end.
    fn differs_from_snapshot(&self) -> bool {
        let Some(last) = self.placed.as_slice().last() else { return false };
        let below = Offset(self.placed.end().0 - 1);
        self.written.end() <= below
            || self.written.at(below).is_some_and(|record| record.epoch() != last.epoch())
    }

    pub(super) fn store_chunk(&mut self, chunk: Run, position: u64, last: bool) {
        if position == 0 {
            self.incoming = Run::default();
        }
        chunk.as_slice().iter().for_each(|&record| self.incoming.push(record));
        self.placing = last;
    }

    /// The rename of the incoming snapshot is durable.
    pub(super) fn place(&mut self) -> SnapshotId {
        let snapshot = std::mem::take(&mut self.incoming);
        self.placing = false;
        if snapshot.len() > self.placed.len() {
            self.placed = snapshot;
        }
        snapshot_id(snapshot)
    }

    /// The last voter set below `end`, and its offset.
    fn last_voters(&self, end: Offset) -> (Offset, VoterMask) {
        let last = |run: &Run| {
            let all = run.as_slice().iter().enumerate();
            let below = all.map(|(at, &record)| (run.base().plus(at as i64), record));
            let below = below.take_while(|&(at, _)| at < end);
            below.filter_map(|(at, record)| record.voter_mask().map(|mask| (at, mask))).last()
        };
        let recorded = last(&self.written).or_else(|| last(&self.placed));
        recorded.unwrap_or((VotersRecord::BOOTSTRAP, self.formatted))
    }

    /// The voters according to this log.
    pub(super) fn voter_mask(&self) -> VoterMask {
        self.last_voters(self.written.end()).1
    }

    /// The state machine after the records below `end`. It is represented by the records
    /// themselves.
    pub(super) fn fold(&self, end: Offset) -> Run {
        let mut fold = self.placed;
        let missing = fold.end().0..end.0;
        missing.filter_map(|at| self.written.at(Offset(at))).for_each(|record| fold.push(record));
        fold
    }

    /// All records of the snapshot and the log, from the first one on.
    pub(super) fn full_log(&self) -> Run {
        if self.placed.len() == 0 { self.written } else { self.fold(self.written.end()) }
    }
}

fn snapshot_id(fold: Run) -> SnapshotId {
    SnapshotId { end: fold.end(), epoch: Epoch(fold.last_epoch()) }
}

impl std::fmt::Debug for DiskLog {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        if self.placed.len() > 0 {
            write!(f, "snapshot {:?} + ", self.placed)?;
        }
        write!(f, "{:?}", self.written)?;
        if !self.is_flushed() {
            write!(f, " (flushed to {})", self.flushed)?;
        }
        if self.is_damaged() {
            f.write_str(" (damaged)")?;
        }
        Ok(())
    }
}

impl Log for DiskLog {
    type Batch = Run;

    fn start(&self) -> Offset {
        self.written.base()
    }

    fn end(&self) -> Offset {
        self.written.end()
    }

    fn flushed(&self) -> Offset {
        Offset(i64::from(self.flushed))
    }

    fn last_epoch(&self) -> i32 {
        let last = self.written.as_slice().last().or(self.placed.as_slice().last());
        last.map_or(0, |record| record.epoch())
    }

    fn end_of_epoch(&self, epoch: i32) -> EpochEnd {
        let records = self.written.as_slice();
        let count = records.iter().take_while(|record| record.epoch() <= epoch).count();
        let end = self.start().plus(count as i64);
        let below = self.placed.as_slice().last().filter(|_| self.placed.end() == end);
        let epoch = match (count, below) {
            (0, Some(last)) if last.epoch() <= epoch => last.epoch(),
            (0, _) => epoch,
            _ => records[count - 1].epoch(),
        };
        EpochEnd { epoch, end }
    }

    fn append(&mut self, batch: Run) {
        batch.as_slice().iter().for_each(|&record| self.written.push(record));
    }

    fn truncate(&mut self, to: Offset) {
        self.written.cut(to.since(self.start()) as usize);
        self.flushed = self.flushed.min(self.written.end_small());
    }

    fn restart_at(&mut self, start: Offset) {
        self.written = Run::empty(start);
        self.flushed = self.written.end_small();
    }
}

impl RaftLog for DiskLog {
    /// One record at a time, so that a record of an earlier epoch can arrive without the record
    /// that would commit it.
    fn read(&self, from: Offset) -> Run {
        self.written.at(from).map_or(Run::empty(from), |record| Run::one(from, record))
    }

    fn append_as_leader(&mut self, _: Epoch, batch: Run) {
        self.append(batch);
    }

    fn append_leader_change(&mut self, epoch: Epoch, leader: NodeId) {
        self.written.push(Record::leader_change(epoch, leader));
    }

    fn voters_below(&self, end: Offset) -> Option<VotersRecord> {
        if self.formatted.is_empty() {
            return None;
        }
        let (offset, mask) = self.last_voters(end);
        Some(VotersRecord { offset, voters: mask.voters() })
    }

    fn append_voters(&mut self, epoch: Epoch, voters: &Voters) {
        let mask = VoterMask::of(voters.iter().map(|voter| voter.directory.0 as u8));
        self.written.push(Record::voters(epoch, mask));
    }

    fn snapshot(&self) -> Option<SnapshotId> {
        (self.placed.len() > 0).then(|| snapshot_id(self.placed))
    }

    /// A chunk is one record.
    fn read_snapshot(&self, snapshot: SnapshotId, position: u64) -> Option<(Run, bool)> {
        if self.snapshot() != Some(snapshot) {
            return None;
        }
        let at = Offset(position as i64);
        let record = self.placed.at(at)?;
        Some((Run::one(at, record), at.plus(1) == self.placed.end()))
    }

    fn is_damaged(&self) -> bool {
        self.damaged_up_to > 0
    }

    fn cut_to_snapshot(&mut self, snapshot: SnapshotId) {
        let end = snapshot.end;
        let differs = self.end() < end
            || self.written.at(Offset(end.0 - 1)).is_some_and(|r| r.epoch() != snapshot.epoch.0);
        if differs {
            self.restart_at(end);
        } else {
            self.written.advance(end);
            self.flushed = self.flushed.max(self.written.base_small());
        }
    }
}

/// The quorum-state file: its content on disk, and the content of a pending write.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct QuorumFile {
    pub(super) stored: Stored,
    pub(super) pending: Option<Stored>,
}

/// The content of the file. Nodes are ids and voters are directories; 0 means none.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub(super) struct Stored {
    pub(super) epoch: u8,
    pub(super) leader: u8,
    pub(super) vote: u8,
}

impl Stored {
    pub(super) fn pack(stored: StoredState) -> Self {
        Stored {
            epoch: stored.epoch.0 as u8,
            leader: stored.leader.map_or(0, |id| id.0 as u8),
            vote: stored.vote.map_or(0, |key| key.directory.0 as u8),
        }
    }

    pub(super) fn unpack(self) -> StoredState {
        StoredState {
            epoch: Epoch(i32::from(self.epoch)),
            leader: (self.leader > 0).then_some(NodeId(i32::from(self.leader))),
            vote: (self.vote > 0).then(|| super::keys::key_of(self.vote)),
        }
    }
}

impl std::fmt::Debug for Stored {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "epoch {}", self.epoch)?;
        if self.vote > 0 {
            write!(f, ", vote for {}", self.vote & 15)?;
        }
        if self.leader > 0 {
            write!(f, ", leader {}", self.leader)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use kraft_model::trace::ExtentLog;

    use super::*;

    /// The modelled log, and one that has its epochs in the cache that a node uses.
    #[derive(Clone, Default)]
    struct Logs {
        modelled: DiskLog,
        real: ExtentLog,
    }

    impl Logs {
        fn appended(&self, epoch: Epoch) -> Logs {
            let mut next = self.clone();
            next.modelled.append_leader_change(epoch, NodeId(1));
            next.real.append_leader_change(epoch, NodeId(1));
            next
        }

        fn truncated(&self, to: Offset) -> Logs {
            let mut next = self.clone();
            next.modelled.truncate(to);
            next.real.truncate(to);
            next
        }

        fn cut_to(&self, snapshot: Run) -> Logs {
            let mut next = self.clone();
            next.modelled.placed = snapshot;
            next.modelled.cut_to_snapshot(snapshot_id(snapshot));
            next.real.cut_to_snapshot(snapshot_id(snapshot));
            next
        }

        fn successors(&self) -> Vec<Logs> {
            let log = &self.modelled;
            let epoch = log.last_epoch().max(1);
            let with_next_epoch = self.appended(Epoch(epoch + 1));
            let with_leaders_snapshot = self.cut_to(with_next_epoch.modelled.full_log());
            let mut all = vec![self.appended(Epoch(epoch)), with_next_epoch, with_leaders_snapshot];
            for offset in (log.start().0..log.end().0).map(Offset) {
                all.push(self.truncated(offset));
                all.push(self.cut_to(log.fold(offset.plus(1))));
            }
            all
        }

        fn assert_agree(&self, more_steps: usize) {
            let Logs { modelled, real } = self;
            assert_eq!(modelled.last_epoch(), real.last_epoch(), "{modelled:?}");
            for epoch in 0..=real.last_epoch() + 1 {
                assert_eq!(modelled.end_of_epoch(epoch), real.end_of_epoch(epoch), "{modelled:?}");
            }
            if more_steps > 0 {
                self.successors().iter().for_each(|next| next.assert_agree(more_steps - 1));
            }
        }
    }

    #[test]
    fn the_modelled_log_has_the_epochs_that_a_real_one_has() {
        Logs::default().assert_agree(6);
    }
}
