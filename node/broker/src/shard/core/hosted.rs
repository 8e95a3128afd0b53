//! A partition of a shard.

use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::time::Instant;

use kraft_base::partitions::FetchItem;
use kraft_model::log::Log;
use kraft_model::metadata::Partition;
use kraft_model::replica::{Readable, Replica};
use kraft_model::trace::Track;
use kraft_model::{EpochEnd, ErrorCode, LeaderEpoch, NodeId, Offset, Shipped, TopicPartition};
use kraft_storage::{AbortedTransaction, Mark, PartitionLog, ReadPlan};

use super::commit_wait::CommitWait;
use super::settings::Settings;

/// A replica with its log and the data that its shell needs. A broker may have ten thousand of
/// them, so data that only some partitions need at a time is stored elsewhere.
pub(crate) struct HostedReplica {
    pub replica: Replica<Shipped>,
    /// The replica in the trace, if there is one.
    pub track: Option<Track>,
    pub log: PartitionLog,
    pub topic: Arc<str>,
    pub settings: Arc<Settings>,
    /// The log directory that contains the partition's directory.
    pub directory: Arc<Path>,
    pub partition: Partition,
    pub is_offline: bool,
    /// The offset from which a follower has last got records, and how often that has happened.
    pub last_sent: (Offset, u8),
    /// When this replica last gave up its leadership because of a full disk.
    pub resigned_for_full_disk: Option<(LeaderEpoch, Instant)>,
    pub commit_wait: CommitWait,
    /// The end of committed records that the log lacked after a power failure.
    pub missing: Option<EpochEnd>,
    pub lost_journal: LostJournal,
}

/// Whether a partition may lack records because the journal of this replica was lost at the start.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum LostJournal {
    /// The journal was whole, or the replica has caught up with another leader.
    Harmless,
    /// The replica is not in sync yet.
    Undecided,
    /// No replica was eligible, and this one has become the leader.
    HasLed,
}

impl LostJournal {
    /// The same after this change of the metadata.
    pub(crate) fn after(self, partition: &Partition, me: NodeId) -> LostJournal {
        match self {
            LostJournal::Undecided if partition.leader == Some(me) => LostJournal::HasLed,
            LostJournal::Undecided if partition.isr.contains(&me) => LostJournal::Harmless,
            _ => self,
        }
    }
}

/// The result of a consumer's fetch from one partition. `plan` reads the records.
pub(crate) struct ClientRead {
    pub high_watermark: Offset,
    pub last_stable: Offset,
    /// Where the read ends.
    pub below: Offset,
    pub log_start: Offset,
    pub diverging: Option<EpochEnd>,
    pub plan: ReadPlan,
    pub aborted: Vec<AbortedTransaction>,
    /// The largest number of bytes that the plan reads, unless the first batch is larger.
    pub bytes: usize,
    /// The largest number of bytes that it reads in any case.
    pub at_most: usize,
}

impl HostedReplica {
    /// # Errors
    /// KAFKA_STORAGE_ERROR if the partition's disk failed.
    pub(crate) fn usable(&self) -> Result<(), ErrorCode> {
        if self.is_offline { Err(ErrorCode::KafkaStorageError) } else { Ok(()) }
    }

    pub(crate) fn start(&self) -> Offset {
        self.log.start()
    }

    pub(crate) fn end(&self) -> Offset {
        self.log.end()
    }

    /// The committed records that a power failure has taken from the partition. A member of the ISR has all that are left.
    pub(crate) fn lost_records(&self, me: NodeId) -> Option<Range<Offset>> {
        let is_in_sync = self.partition.leader.is_some() && self.partition.isr.contains(&me);
        self.log.lacks(self.missing.filter(|_| is_in_sync)?)
    }

    /// Whether no replica is known to have the records that only the lost journal of this one had.
    pub(crate) fn misses_journal(&self) -> bool {
        match self.lost_journal {
            LostJournal::Harmless => false,
            LostJournal::Undecided => self.partition.leader.is_none(),
            LostJournal::HasLed => true,
        }
    }

    /// The offsets for the checkpoints.
    pub(crate) fn mark(&mut self, id: TopicPartition) -> Mark {
        let high_watermark = self.replica.high_watermark();
        Mark::of(id, &self.topic, &self.directory, &mut self.log, high_watermark)
    }

    /// Whether this broker leads the partition, and `peer` has a replica too.
    pub(crate) fn leads_with(&self, peer: NodeId) -> bool {
        self.replica.is_leader() && self.partition.replicas.contains(&peer)
    }

    /// Plans a consumer's read of at most `room` bytes, below the high watermark (F2).
    pub(crate) fn client_read(
        &self,
        item: &FetchItem,
        room: usize,
    ) -> Result<ClientRead, ErrorCode> {
        self.usable()?;
        if item.from_leader_only && !self.replica.is_leader() {
            return Err(ErrorCode::NotLeaderOrFollower);
        }
        let (readable, diverging) =
            self.replica.consumed(&self.log, item.leader_epoch, item.offset, item.last_epoch)?;
        let Readable { log_start, high_watermark, last_stable, .. } = readable;
        let is_empty = diverging.is_some() || room == 0 || item.only_check;
        let (aborted, below) = match item.committed_only {
            _ if is_empty => (Vec::new(), item.offset),
            true => self.aborted(item.offset, last_stable)?,
            false => (Vec::new(), high_watermark),
        };
        let max_bytes = item.max_bytes.min(room);
        let mut plan = self.read(item.offset, max_bytes, below)?;
        if item.committed_only && self.log.has_holes() {
            plan.refuse_transactions();
        }
        let bytes = plan.at_most().min(max_bytes);
        // At least one whole batch is read, however low the limit is.
        let at_most = plan.at_most().min(max_bytes.max(self.settings.max_message_bytes));
        Ok(ClientRead {
            high_watermark,
            last_stable,
            below,
            log_start,
            diverging,
            plan,
            aborted,
            bytes,
            at_most,
        })
    }

    /// T28: the aborted transactions from an offset on, and where a consumer has to stop.
    fn aborted(
        &self,
        from: Offset,
        last_stable: Offset,
    ) -> Result<(Vec<AbortedTransaction>, Offset), ErrorCode> {
        self.log.aborted_transactions(from, last_stable).map_err(|error| {
            tracing::warn!(topic = %self.topic, %from, %error, "cannot read aborted transactions");
            ErrorCode::KafkaStorageError
        })
    }

    /// D8: whether the records from `from` on go to followers for the first time. They check the checksums, and ask
    /// again if one is wrong.
    pub(crate) fn sends_new_records(&mut self, from: Offset) -> bool {
        let count = if self.last_sent.0 == from { self.last_sent.1.saturating_add(1) } else { 1 };
        self.last_sent = (from, count);
        from >= self.replica.high_watermark() && usize::from(count) < self.partition.replicas.len()
    }

    /// Plans a follower's read, up to the log's end.
    pub(crate) fn read(
        &self,
        from: Offset,
        max_bytes: usize,
        below: Offset,
    ) -> Result<ReadPlan, ErrorCode> {
        self.log.read(from, max_bytes, below).map_err(|error| {
            // Holes were reported when they were found.
            if !self.log.has_holes() {
                tracing::warn!(topic = %self.topic, %from, %error, "cannot read a log");
            }
            ErrorCode::KafkaStorageError
        })
    }
}
