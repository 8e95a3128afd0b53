//! The conditions for followers and observers in `model/proofs/quorum/log_steps.py`.

use super::Step;
use super::state::{LogEnd, Response};
use crate::Offset;
use crate::log::SnapshotId;
use crate::proof::{assume, require};
use crate::raft::Message;

impl<B> Step<'_, B> {
    pub(super) fn fetch(&self) {
        let after = &self.after;
        for message in self.sent() {
            let Message::Fetch(fetch) = message else { continue };
            require(
                "a fetch names the node's own epoch and log",
                fetch.replica == after.me
                    && fetch.epoch == after.epoch
                    && LogEnd::of_fetcher(fetch) == after.end,
            );
            require(
                "a voter fetches only behind flushed records",
                after.flushed >= fetch.offset || !after.is_voter(),
            );
        }
    }

    pub(super) fn use_response(&self, response: Response) {
        let Step { before, after, .. } = self;
        if !self.changes_log() && after.high_watermark <= before.high_watermark {
            return;
        }
        require("only a follower uses a response", !before.is_candidate() && !after.is_leader());
        require("a follower uses only responses of its epoch", response.epoch == after.epoch);
        require(
            "a follower uses only responses to a fetch from the end of its log",
            response.asked == before.end,
        );
        let sent = response.high_watermark.unwrap_or(Offset::ZERO).min(after.end.offset);
        require(
            "a follower's high watermark rises only to its leader's, within its log",
            after.high_watermark <= before.high_watermark.max(sent),
        );
        if response.high_watermark.is_none() || self.truncated_to.is_some() {
            self.truncate(response);
        }
    }

    /// The log may end before `truncated_to`, because it removes whole batches. Logs have no part of a batch in common.
    fn truncate(&self, response: Response) {
        let Step { before, after, .. } = self;
        let is_behind_divergence = match (self.truncated_to, response.divergence) {
            (Some(to), Some(divergence)) => to >= divergence && after.end.offset <= to,
            _ => false,
        };
        require("a follower truncates only behind the divergence", is_behind_divergence);
        require(
            "a follower truncates nothing below its high watermark",
            after.end.offset >= before.high_watermark,
        );
    }

    pub(super) fn install_snapshot(&self, snapshot: SnapshotId, is_in_log: bool) {
        let Step { before, after, .. } = self;
        if !self.changes_log() && after.high_watermark == before.high_watermark {
            return;
        }
        let due_end = if is_in_log { before.end } else { LogEnd::of_snapshot(snapshot) };
        require("a snapshot replaces only a log that lacks its records", after.end == due_end);
        require(
            "a snapshot lowers no high watermark",
            (before.high_watermark..=snapshot.end).contains(&after.high_watermark),
        );
    }

    /// What holds after each change of the log or of the high watermark, in any role.
    pub(super) fn keep_records_and_voters(&self) {
        let Step { before, after, .. } = self;
        if self.changes_log() || after.high_watermark != before.high_watermark {
            require(
                "the voters in force are those of the log",
                after.voters_in_force == after.voters,
            );
        }
        assume(
            "a log drops only committed records that its snapshot has",
            after.start == before.start
                || after.start <= after.snapshot_end().min(after.high_watermark),
        );
    }
}
