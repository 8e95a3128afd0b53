//! A dead copy keeps its partitions until its session ends, and its open transaction hides later
//! records until that times out. Both can take minutes, so the trial advances the cluster's clock.
//!
//! A skip that fails is ignored: the timeouts then end in real time.

use std::time::Duration;

use kraft_local::cluster::{advance, end_sessions};

use super::Trial;
use crate::engine::now_ms;
use crate::engine::topics::Reach;

/// This is more than any `session.timeout.ms`.
const SESSION_MS: u64 = 3_600_000;
/// This is more than the longest lock of a record in a share group.
const SHARE_LOCK_MS: i32 = 61_000;
/// The brokers get this time to notice that a process has closed its connections.
const CLOSING_TIME: Duration = Duration::from_millis(50);
/// The brokers get this time to carry a skip out.
const SKIP_LIMIT: Duration = Duration::from_secs(30);
/// A skip ends the transactions of living copies, too. So while one lives, it gets this time after
/// the end of another one to make a skip needless.
const SURVIVOR_MS: i64 = 1_000;

impl Trial<'_> {
    /// Ends the sessions of members that have gone, also those of a living process, and the
    /// transactions of copies that have died.
    pub(in crate::engine) async fn skip_time_of_dead(&mut self) {
        tokio::time::sleep(CLOSING_TIME).await;
        let (dir, cluster, are_frozen) = (&self.cluster.dir, &self.cluster.cluster, false);
        drop(end_sessions(dir, cluster, SESSION_MS, are_frozen, SKIP_LIMIT));
        if let Some(ended_at_ms) = self.copies.ended_at_ms
            && (!self.copies.is_any_alive() || now_ms() - ended_at_ms > SURVIVOR_MS)
        {
            let timeout_ms = self.longest_transaction_timeout_ms(ended_at_ms).await;
            self.skip(timeout_ms).await;
        }
    }

    /// Ends the session, the transactions and the locks of the only copy, which is frozen.
    pub(in crate::engine) async fn skip_time_of_frozen(&mut self) {
        tokio::time::sleep(2 * CLOSING_TIME).await;
        let (dir, cluster, are_frozen) = (&self.cluster.dir, &self.cluster.cluster, true);
        drop(end_sessions(dir, cluster, SESSION_MS, are_frozen, SKIP_LIMIT));
        let lock_ms = if self.run.activity.share_groups.is_empty() { 0 } else { SHARE_LOCK_MS };
        let timeout_ms = self.longest_transaction_timeout_ms(i64::MAX).await;
        self.skip(timeout_ms.max(lock_ms)).await;
    }

    /// Lets all open transactions time out, and returns whether there were any.
    pub(in crate::engine) async fn skip_open_transactions(&mut self) -> bool {
        let timeout_ms = self.longest_transaction_timeout_ms(i64::MAX).await;
        self.skip(timeout_ms).await;
        timeout_ms > 0
    }

    /// Returns the longest timeout of the open transactions that have begun by this time, or 0.
    async fn longest_transaction_timeout_ms(&self, begun_by_ms: i64) -> i32 {
        if !self.run.activity.has_transactions() {
            return 0;
        }
        let mut longest_ms = 0;
        for transaction in self.client.transactions().await.unwrap_or_default() {
            if transaction.state == "Ongoing" && transaction.started_ms <= Some(begun_by_ms) {
                longest_ms = longest_ms.max(transaction.timeout_ms);
            }
        }
        longest_ms
    }

    async fn skip(&mut self, by_ms: i32) {
        if by_ms == 0 {
            return;
        }
        // The skip compacts topics, so their records must be read before it.
        let has_changed = self.output_reader.read(Reach::End, &mut self.run.output).await;
        self.output_changes += usize::from(has_changed.unwrap_or(true));
        drop(self.input_reader.read(Reach::End, &mut self.run.input).await);
        let by_ms = u64::from(by_ms.unsigned_abs());
        drop(advance(&self.cluster.dir, &self.cluster.cluster, by_ms, SKIP_LIMIT));
    }
}
