//! A question to one partition: a function that reads its replica and its log, on the thread that owns them.

use kraft_model::log::Log;
use kraft_model::replica::{ProducerEntry, Replica};
use kraft_model::{EpochEnd, ErrorCode, LeaderEpoch, Shipped};
use kraft_storage::PartitionLog;
use tokio::sync::oneshot;

/// A partition on this broker. Other partitions wait while a question reads it, so a question must not wait for the disk.
#[derive(Clone, Copy)]
pub struct PartitionView<'a> {
    pub replica: &'a Replica<Shipped>,
    pub log: &'a PartitionLog,
}

impl PartitionView<'_> {
    /// # Errors
    /// This broker does not lead the partition in the epoch that the client knows.
    pub fn check_leader(self, epoch: Option<LeaderEpoch>) -> Result<(), ErrorCode> {
        self.replica.readable(self.log, epoch)?;
        if self.replica.is_leader() { Ok(()) } else { Err(ErrorCode::NotLeaderOrFollower) }
    }

    /// The end of `epoch` in the leader's log. `current` is the leader epoch that the client knows.
    ///
    /// # Errors
    /// As [`PartitionView::check_leader`].
    pub fn end_of_epoch(
        self,
        current: Option<LeaderEpoch>,
        epoch: LeaderEpoch,
    ) -> Result<EpochEnd, ErrorCode> {
        self.check_leader(current).map(|()| self.log.end_of_epoch(epoch.0))
    }

    /// All producers that the replica knows.
    pub fn producers(self) -> Vec<ProducerEntry> {
        self.replica.producers().entries().copied().collect()
    }
}

/// A question of any type on its way to a partition.
pub struct Question(Box<Read>);

type Read = dyn FnOnce(Result<PartitionView<'_>, ErrorCode>) + Send;

impl Question {
    /// The question, and its answer. That of a question which is dropped is NOT_LEADER_OR_FOLLOWER.
    pub fn new<A, R>(read: R) -> (Question, impl Future<Output = Result<A, ErrorCode>>)
    where
        A: Send + 'static,
        R: FnOnce(PartitionView<'_>) -> Result<A, ErrorCode> + Send + 'static,
    {
        let (answer, answered) = oneshot::channel();
        // The client may no longer wait.
        let question = Question(Box::new(move |found| drop(answer.send(found.and_then(read)))));
        (question, async { answered.await.unwrap_or(Err(ErrorCode::NotLeaderOrFollower)) })
    }

    /// Answers from the partition, or with the reason why it cannot be read.
    pub fn answer(self, found: Result<PartitionView<'_>, ErrorCode>) {
        (self.0)(found);
    }
}
