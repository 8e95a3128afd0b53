//! A cursor follows one consumer group through one partition: where it starts, what it commits, and
//! what its clients get meanwhile. So it finds the records that the group skips or gets again, and
//! commits that are off by one or more.

use std::ops::Range;

use kraft_base::tap::NamedPartition;

use crate::findings::{Culprit, Evidence, Findings};
use crate::group::Group;
use crate::kinds::Kind;
use crate::log::Log;
use crate::ranges::Ranges;

/// So many commits that are one short are no chance.
const FEWEST_SHORT_COMMITS: i64 = 5;

/// A commit that the coordinator has accepted.
pub(crate) struct Commit<'a> {
    pub client: &'a str,
    pub offset: i64,
    pub finality: Finality,
    /// The end of all that was delivered from the partition. It is known only for a member's commit.
    pub delivered_end: Option<i64>,
    /// Whether an operator resets the group, and so wants it to read again.
    pub is_reset: bool,
    /// After a fault, librdkafka repeats an automatic commit even behind a later one.
    pub may_be_retry: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Finality {
    Final,
    /// The commit is void if its transaction is aborted.
    InTransaction,
}

#[derive(Default)]
pub(crate) struct Cursor {
    /// The client that has last asked for the group's offset. A fetch names no group, so the
    /// fetches of this client are taken for the group's.
    reader: Option<String>,
    start: Start,
    /// The client that has committed last.
    committer: String,
    /// The group's offset.
    committed: Option<i64>,
    /// The offset up to which the group claims to be done, also by commits in transactions.
    claimed: Option<i64>,
    /// It is a mistake to read again below this offset, which the group has once committed.
    highest_committed: i64,
    /// The group's offset when the reader started.
    resumed_at: Option<i64>,
    /// The group has passed these offsets by `auto.offset.reset`, and these by its commits.
    passed_by_reset: Ranges,
    passed_by_commit: Ranges,
    /// The group has got these offsets, and had got these when the reader started.
    read: Ranges,
    read_before_start: Ranges,
    /// It has got these again after a start, and these even after it had committed them.
    read_again: Ranges,
    rewound: Ranges,
    commits: Commits,
}

/// How far the reader is between its question for the group's offset and its first fetch.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Start {
    /// It has fetched since, or has never asked.
    #[default]
    Done,
    AskedForOffset,
    /// This is the highest offset that it has also got from ListOffsets, as for `auto.offset.reset`.
    /// sarama asks for both ends of the log, whichever one it uses.
    LookedUp(i64),
}

/// How the commits of members have related to the end of the delivered records. A commit that
/// repeats the group's offset does not count.
#[derive(Default)]
struct Commits {
    /// The number of different ends that the commits have met, and the last of these.
    ends_met: i64,
    last_end: i64,
    /// The numbers of commits at the end, one before it, and beyond it.
    exact: i64,
    one_short: i64,
    ahead: i64,
    last_ahead: Option<CommitAhead>,
    /// The first committed offset, and how often the offset has changed since.
    first_offset: Option<i64>,
    changes: i64,
}

#[derive(Clone, Copy)]
struct CommitAhead {
    offset: i64,
    delivered_end: i64,
}

impl Commits {
    /// Notes a member's commit, which replaces the group's `previous` offset.
    fn add(&mut self, offset: i64, previous: Option<i64>, delivered_end: i64, log: &Log) {
        let is_new = previous != Some(offset);
        if self.first_offset.is_none() {
            self.first_offset = Some(offset);
        } else if is_new {
            self.changes += 1;
        }
        if !is_new {
            return;
        }
        self.ends_met += i64::from(self.last_end != delivered_end);
        self.last_end = delivered_end;
        if offset > delivered_end {
            self.ahead += 1;
            self.last_ahead = Some(CommitAhead { offset, delivered_end });
        } else if offset == delivered_end || log.blank.contains(offset) {
            self.exact += 1;
        } else if offset == delivered_end - 1 {
            self.one_short += 1;
        }
    }

    /// Returns how many commits have named the last record instead of the next one, if that is the
    /// group's habit. It has begun to read at `first_read`, and has last committed `last_offset`.
    fn habitually_one_short(&self, first_read: Option<i64>, last_offset: i64) -> i64 {
        // A group that commits each record shows with its first commit what an offset means to it,
        // whatever it has prefetched.
        let first_step = match (self.first_offset, first_read) {
            (Some(first), Some(first_read)) if last_offset - first == self.changes => {
                Some(first - first_read)
            }
            _ => None,
        };
        let count = match first_step {
            Some(0) if last_offset == self.last_end - 1 => self.changes + 1,
            Some(1) => 0,
            _ if 2 * self.one_short > self.ends_met => self.one_short,
            _ => 0,
        };
        if self.exact == 0 && count >= FEWEST_SHORT_COMMITS { count } else { 0 }
    }
}

impl Cursor {
    pub(crate) fn is_read_by(&self, client: &str) -> bool {
        self.reader.as_deref() == Some(client)
    }

    /// Notes the group's offset, or that it has none.
    pub(crate) fn learn(&mut self, committed: Option<i64>) {
        self.committed = committed;
        self.claimed = committed;
        self.highest_committed = self.highest_committed.max(committed.unwrap_or(0));
    }

    /// Notes that a client has asked for the group's offset in order to read from there.
    pub(crate) fn start(&mut self, reader: &str) {
        self.reader = Some(reader.to_owned());
        self.start = Start::AskedForOffset;
        self.read_before_start = self.read.clone();
        self.resumed_at = self.committed;
    }

    /// Notes that an operator has deleted the group's offset, and so wants it to read again.
    pub(crate) fn deleted(&mut self) {
        self.committed = None;
        self.claimed = None;
        self.highest_committed = 0;
    }

    /// Notes that the reader has got this offset from ListOffsets.
    pub(crate) fn listed(&mut self, offset: i64) {
        self.start = match self.start {
            Start::Done => Start::Done,
            Start::AskedForOffset => Start::LookedUp(offset),
            Start::LookedUp(earlier) => Start::LookedUp(earlier.max(offset)),
        };
    }

    /// Notes where a fetch of the reader begins. If it is the first one, and begins at an offset
    /// that was looked up for lack of a valid one, the records before it are passed by a reset.
    pub(crate) fn fetches_from(&mut self, offset: i64, log_start: i64) {
        let has_valid_offset = self.committed.is_some_and(|committed| committed >= log_start);
        let is_looked_up = matches!(self.start, Start::LookedUp(highest) if [highest, log_start].contains(&offset));
        if is_looked_up && !has_valid_offset {
            self.passed_by_reset.add(self.committed.unwrap_or(log_start)..offset);
            self.claimed = Some(offset);
        }
        self.start = Start::Done;
    }

    /// Notes records that have certainly gone to this group.
    pub(crate) fn delivered(&mut self, offsets: Range<i64>) {
        // The group's next reader begins at its offset. One that reads below it is another client
        // with the same id, or has sought on purpose.
        let from = offsets.start.max(self.committed.unwrap_or(0));
        let again = self.read_before_start.within(from..offsets.end);
        self.rewound.add_all(&again.within(0..self.highest_committed));
        self.read_again.add_all(&again);
        self.read.add(offsets);
    }

    pub(crate) fn commit(&mut self, commit: &Commit<'_>, log: &Log) {
        let offset = commit.offset;
        let is_late_retry = commit.may_be_retry && Some(offset) >= self.resumed_at;
        if commit.is_reset || is_late_retry {
            // The application is not to blame if it reads again from here.
            self.highest_committed = self.highest_committed.min(offset);
        }
        commit.client.clone_into(&mut self.committer);
        let previous = self.claimed.replace(offset);
        if let Some(previous) = previous {
            self.passed_by_commit.add(previous..offset);
        }
        if let Some(delivered_end) = commit.delivered_end {
            self.commits.add(offset, previous, delivered_end, log);
        }
        if commit.finality == Finality::Final {
            self.learn(Some(offset));
        }
    }

    /// Finds the records that were skipped or read again. `delivered` has all offsets that the
    /// group may have got.
    pub(crate) fn judge_reads(
        &self,
        place: &NamedPartition,
        log: &Log,
        group_id: &str,
        group: &Group,
        delivered: &Ranges,
        findings: &mut Findings,
    ) {
        let reader =
            Culprit { client: self.reader.as_deref().unwrap_or_default(), group: group_id };
        let committer = Culprit { client: &self.committer, group: group_id };
        let mut add = |kind: Kind, culprit: Culprit<'_>, offsets: &Ranges| {
            let records = offsets.within(0..log.end).without(&log.blank);
            findings.add_records(kind, culprit, place, &records);
        };
        add(Kind::SkippedByReset, reader, &self.passed_by_reset.without(delivered));
        let skipped = self.passed_by_commit.without(delivered).without(&self.passed_by_reset);
        add(Kind::SkippedByCommit, committer, &skipped);
        add(Kind::RewoundOffsets, reader, &self.rewound);
        if group.has_ended_without_commit() {
            add(Kind::ReadAgainUncommitted, reader, &self.read_again);
            add(Kind::NoCommit, reader, &self.read);
        } else {
            add(Kind::ReadAgain, reader, &self.read_again.without(&self.rewound));
        }
    }

    /// Finds commits at which a restart would skip records, or read one again.
    pub(crate) fn judge_commits(
        &self,
        place: &NamedPartition,
        group_id: &str,
        findings: &mut Findings,
    ) {
        let committer = Culprit { client: &self.committer, group: group_id };
        if let Some(CommitAhead { offset, delivered_end }) = self.commits.last_ahead {
            let text = format!(
                "{place}: committed {offset} when the next record to deliver was {delivered_end}"
            );
            let evidence = Evidence::of_partition(place, text);
            findings.add(Kind::CommitAhead, committer, self.commits.ahead, evidence);
        }
        if let Some(last) = self.claimed {
            let count = self.commits.habitually_one_short(self.read.lowest(), last);
            let evidence =
                Evidence::of_partition(place, format!("{place}: the last commit is {last}"));
            findings.add(Kind::CommitOneShort, committer, count, evidence);
        }
    }
}
