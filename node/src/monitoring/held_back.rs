//! Transactions that hold consumers of committed records back for long: in the log, and as metrics.
//!
//! ```text
//!   coordinators ──▶ transactional ids, and when their transactions began ──┐
//!                                                                           ├──▶ log lines, text
//!   leaders ──▶ last stable offsets that do not move ───────────────────────┘
//! ```
//!
//! A partition's leader does not know the transactional id, and the coordinator may be another broker. So each reports
//! what it knows. The leader also asks the coordinators whether the partition has lost a commit marker (T34), and whether
//! any of them will end the transaction (T19).

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::future::join_all;
use kraft_base::limits::METRICS_TRANSACTIONS;
use kraft_broker::coordinator::TransactionCoordinators;
use kraft_broker::shard::{Partitions, Unstable};
use kraft_model::collect::{CollectByInsert, IndirectSort};
use kraft_model::metadata::Image;
use kraft_model::replica::ProducerEntry;
use kraft_model::transaction::{Phase, TRANSACTIONS_TOPIC, TransactionState};
use kraft_model::{Offset, TopicPartition};
use tokio::sync::watch;

use crate::monitoring::samples::{escaped, header};

/// How often to look.
const LOOK: Duration = Duration::from_secs(10);

/// Most transactions take less than a second. By default they are aborted after a minute.
const LONG_MS: i64 = 30_000;

/// The most transactions that one look asks about. Each question goes to all coordinators.
const QUESTIONS: usize = 32;

/// Looks for such transactions as long as the broker runs.
pub(crate) struct HeldBack {
    transactions: TransactionCoordinators,
    partitions: Partitions,
    images: watch::Receiver<Arc<Image>>,
    /// `transaction.max.timeout.ms`
    max_timeout_ms: i64,
    seen: Mutex<Seen>,
}

/// The result of the last look.
#[derive(Default)]
struct Seen {
    /// The time of the look, in milliseconds since 1970.
    now: i64,
    open: Vec<Open>,
    stuck: BTreeMap<TopicPartition, Stuck>,
}

/// A transaction that has been open for long.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Open {
    id: String,
    since: i64,
    partitions: Vec<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Stuck {
    at: Unstable,
    /// The first look that found this last stable offset.
    since: i64,
    /// No coordinator will end the transaction, or it is open for longer than any timeout.
    hangs: bool,
}

impl HeldBack {
    pub(crate) fn new(
        transactions: TransactionCoordinators,
        partitions: Partitions,
        images: watch::Receiver<Arc<Image>>,
        max_timeout_ms: i64,
    ) -> HeldBack {
        HeldBack { transactions, partitions, images, max_timeout_ms, seen: Mutex::default() }
    }

    pub(crate) async fn watch(self: Arc<HeldBack>) {
        loop {
            tokio::time::sleep(LOOK).await;
            // Without this topic there has never been a transaction.
            if self.images.borrow().topic_named(TRANSACTIONS_TOPIC).is_none() {
                continue;
            }
            let mut unstable = self.partitions.unstable().await;
            let unmoved = self.seen().unmoved(&unstable);
            self.transactions.repeat_lost_commits(&unmoved).await;
            let abandoned = self.abandoned(&unmoved).await;
            if !abandoned.is_empty() {
                // A transaction that has ended meanwhile has no coordinator either.
                unstable = self.partitions.unstable().await;
            }
            let now = self.partitions.aging_time().ms;
            // While a coordinator loads, its transactions are missing until the next look.
            let known = self.transactions.committed().await.unwrap_or_default();
            let open = known.iter().flat_map(|state| long_open(state, now)).collect();
            let mut seen = self.seen();
            for Open { id, partitions, .. } in seen.replace_open(open) {
                tracing::warn!(
                    transactional_id = ?id, partitions = partitions.join(" "),
                    "a transaction has been open for more than {} s; consumers with isolation.level=read_committed wait \
                     for its end",
                    LONG_MS / 1_000
                );
            }
            // The coordinators abort transactions within this time.
            let limit = self.max_timeout_ms + LONG_MS;
            let newly_hanging = seen.replace_stuck(now, unstable, limit, &abandoned);
            *self.partitions.metrics().stalls.hanging() = seen.hanging();
            for stuck in newly_hanging {
                let name = self.name(stuck.at.partition);
                tracing::warn!(
                    partition = name.map(|(topic, index)| format!("{topic}/{index}")),
                    offset = %stuck.at.last_stable, producer = stuck.at.producer.map(|it| it.id.0),
                    "a transaction hangs: no coordinator ends it; 'kraft health' has the command that aborts it"
                );
            }
        }
    }

    /// The partitions whose open transaction no coordinator will end.
    async fn abandoned(
        &self,
        open: &[(TopicPartition, ProducerEntry)],
    ) -> BTreeSet<TopicPartition> {
        let new = Vec::from_iter(open.iter().filter(|(id, _)| !self.seen().stuck[id].hangs));
        let answers = new.into_iter().take(QUESTIONS).map(async |(id, producer)| {
            self.transactions.check_abandoned(*id, producer.id).await.ok().map(|()| *id)
        });
        join_all(answers).await.into_iter().flatten().collect_by_insert()
    }

    /// The metrics in OpenMetrics' text format.
    pub(crate) fn text(&self) -> String {
        self.seen().text(|partition| self.name(partition))
    }

    fn seen(&self) -> MutexGuard<'_, Seen> {
        self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn name(&self, partition: TopicPartition) -> Option<(String, i32)> {
        let image = self.images.borrow();
        Some((image.topic(partition.topic)?.name.to_string(), partition.partition))
    }
}

fn long_open(state: &TransactionState, now: i64) -> impl Iterator<Item = Open> {
    state.iter().filter_map(move |(id, transaction)| {
        let is_open = matches!(transaction.phase, Phase::Ongoing | Phase::Prepare(_));
        let since = transaction.started.filter(|since| is_open && now - since >= LONG_MS)?;
        let partitions = transaction.partitions.iter();
        let partitions = partitions.map(|(topic, index)| format!("{topic}/{index}")).collect();
        Some(Open { id: id.to_owned(), since, partitions })
    })
}

const OPEN: &str = "kraft_transaction_open_seconds";
const LAG: &str = "kraft_last_stable_offset_lag";

impl Seen {
    /// The open transactions in which nothing was written since the last look.
    fn unmoved(&self, unstable: &[Unstable]) -> Vec<(TopicPartition, ProducerEntry)> {
        let unmoved = unstable.iter().filter_map(|at| {
            let (before, now) = (self.stuck.get(&at.partition)?.at.producer?, at.producer?);
            (before.end == now.end).then_some((at.partition, now))
        });
        unmoved.collect()
    }

    /// Returns the transactions that the last look has not found. The oldest ones count if there are too many.
    fn replace_open(&mut self, mut open: Vec<Open>) -> Vec<Open> {
        open.indirect_sort_by(|one, other| (one.since, &one.id).cmp(&(other.since, &other.id)));
        open.truncate(METRICS_TRANSACTIONS);
        let before = std::mem::replace(&mut self.open, open);
        let is_new =
            |it: &&Open| !before.iter().any(|old| old.id == it.id && old.since == it.since);
        self.open.iter().filter(is_new).cloned().collect()
    }

    /// Returns the transactions that hang now, and did not at the last look: their last stable offset has not moved
    /// since then, and they are `abandoned` or have stood for `limit` milliseconds.
    fn replace_stuck(
        &mut self,
        now: i64,
        unstable: Vec<Unstable>,
        limit: i64,
        abandoned: &BTreeSet<TopicPartition>,
    ) -> Vec<Stuck> {
        let before = std::mem::take(&mut self.stuck);
        let mut due = Vec::new();
        for at in unstable {
            let mut stuck = Stuck { at, since: now, hangs: false };
            let same = before.get(&at.partition).filter(|it| it.at.last_stable == at.last_stable);
            if let Some(&Stuck { since, hangs: has_hung, .. }) = same {
                let hangs = has_hung || now - since >= limit || abandoned.contains(&at.partition);
                stuck = Stuck { at, since, hangs };
                due.extend((hangs && !has_hung).then_some(stuck));
            }
            self.stuck.insert(at.partition, stuck);
        }
        self.now = now;
        due
    }

    /// The last stable offsets behind hanging transactions.
    fn hanging(&self) -> BTreeMap<TopicPartition, Offset> {
        let hanging = self.stuck.iter().filter(|(_, it)| it.hangs);
        hanging.map(|(id, it)| (*id, it.at.last_stable)).collect_by_insert()
    }

    fn text(&self, name: impl Fn(TopicPartition) -> Option<(String, i32)>) -> String {
        let mut text =
            header(OPEN, "How long a transaction has been open, if it is more than 30 s");
        for Open { id, since, .. } in &self.open {
            let seconds = (self.now - since) / 1_000;
            // Writing into a string does not fail, here and below.
            let _ = writeln!(text, "{OPEN}{{transactional_id=\"{}\"}} {seconds}", escaped(id));
        }
        text += &header(LAG, "Records behind a last stable offset that has not moved for 30 s");
        let long = self.stuck.values().filter(|it| self.now - it.since >= LONG_MS);
        for Stuck { at, .. } in long.take(METRICS_TRANSACTIONS) {
            if let Some((topic, partition)) = name(at.partition) {
                let lag = at.high_watermark.since(at.last_stable);
                let _ =
                    writeln!(text, "{LAG}{{topic=\"{topic}\",partition=\"{partition}\"}} {lag}");
            }
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn unstable(partition: i32, last_stable: i64) -> Unstable {
        Unstable {
            partition: TopicPartition { partition, ..Default::default() },
            last_stable: Offset(last_stable),
            high_watermark: Offset(50),
            producer: None,
        }
    }

    fn open(id: &str, since: i64) -> Open {
        Open { id: id.to_owned(), since, partitions: vec!["t/0".to_owned()] }
    }

    #[test]
    fn each_long_transaction_is_reported_once() {
        let (mut seen, first, second) = (Seen::default(), open("a\"b", 0), open("a\"b", 70_000));
        assert_eq!(seen.replace_open(vec![first.clone()]), std::slice::from_ref(&first));
        assert_eq!(seen.replace_open(vec![first]), []);
        seen.replace_stuck(50_000, Vec::new(), 60_000, &BTreeSet::new());
        let text = seen.text(|_| None);
        assert!(
            text.contains("\nkraft_transaction_open_seconds{transactional_id=\"a\\\"b\"} 50\n"),
            "{text}"
        );
        assert_eq!(seen.replace_open(vec![second.clone()]), [second]);
    }

    #[test]
    fn a_transaction_without_a_coordinator_hangs_unless_it_has_just_ended() {
        let (mut seen, before) = (Seen::default(), vec![unstable(0, 5), unstable(1, 5)]);
        let both = before.iter().map(|it| it.partition).collect();
        seen.replace_stuck(10_000, before, 60_000, &BTreeSet::new());
        seen.replace_stuck(20_000, vec![unstable(0, 5), unstable(1, 9)], 60_000, &both);
        assert_eq!(Vec::from_iter(seen.hanging().into_values()), [Offset(5)]);
    }

    #[test]
    fn an_offset_counts_as_stuck_only_while_it_does_not_move() {
        let mut seen = Seen::default();
        let mut look = |now, all| seen.replace_stuck(now, all, 60_000, &BTreeSet::new()).len();
        assert_eq!(look(10_000, vec![unstable(0, 5), unstable(1, 5)]), 0);
        assert_eq!(look(40_000, vec![unstable(0, 5), unstable(1, 6)]), 0);
        assert_eq!(look(70_000, vec![unstable(0, 5), unstable(1, 7)]), 1);
        assert_eq!(look(80_000, vec![unstable(0, 5), unstable(1, 8)]), 0, "it was reported");
        let text = seen.text(|at| Some(("t".to_owned(), at.partition)));
        let samples: Vec<&str> = text.lines().filter(|line| !line.starts_with('#')).collect();
        assert_eq!(samples, ["kraft_last_stable_offset_lag{topic=\"t\",partition=\"0\"} 45"]);
    }
}
