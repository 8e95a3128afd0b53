//! The model's name, its bounds and its steps in words.

use std::fmt::Write;

use crate::Checked;
use crate::frame::rule_of;
use kraft_model::group::Record;
use kraft_model::replica::small_log::{SmallKind, SmallRecord};
use kraft_model::transaction::{self, Outcome, TransactionVersion};

use super::actions::{Action, Asked};
use super::bounds::ID;
use super::config::TransactionModel;
use super::invariants::INVARIANTS;
use super::partition::{Leader, Partition};
use super::state::{Client, Phase, State};

impl Checked for TransactionModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        let mut text = format!("{} producers, {} transactions", self.clients, self.transactions);
        let left = &self.left;
        let counters = [
            (left.timeouts, "timeouts"),
            (left.failovers, "failovers"),
            (left.recoveries, "producers with errors"),
            (left.hurries, "partitions that do not wait"),
            (left.repeats, "repeated messages"),
            (left.elections, "elections"),
            (left.by_hand, "markers by hand"),
        ];
        for (count, what) in counters.into_iter().filter(|(count, _)| *count > 0) {
            let _ = write!(text, ", {count} {what}");
        }
        let _ = match self.lag {
            0 => write!(text, ", committed at once"),
            lag => write!(text, ", at most {lag} batches uncommitted"),
        };
        if self.replicas > 1 {
            let _ = write!(text, ", {} replicas of each partition", self.replicas);
        }
        if self.version == TransactionVersion::One {
            text += ", transaction version 1";
        }
        if self.has_offsets {
            text += ", offsets in one of the partitions";
        }
        if self.reuses_sequences {
            text += ", sequence numbers that are used again after an abort";
        }
        if self.keeps_deposed {
            text += ", a replaced coordinator that still answers";
        }
        if self.is_new {
            text += ", a new partition";
        }
        text
    }

    fn describe_step(&self, before: &State, action: &Action, after: &State) -> String {
        let mut text = sentence(before, *action);
        if action.asked() == Asked::Deposed {
            text += "; the request to the coordinator goes to the replaced one";
        }
        let (was, is) = (coordinator(before), coordinator(after));
        if was != is {
            let _ = write!(text, "\ncoordinator: {was} -> {is}");
        }
        for (at, (before, after)) in before.partitions.iter().zip(&after.partitions).enumerate() {
            let (was, is) = (partition(before), partition(after));
            if was != is {
                let _ = write!(text, "\npartition {at}: {was} -> {is}");
            }
        }
        for (at, (before, after)) in before.clients.iter().zip(&after.clients).enumerate() {
            let (was, is) = (client(before), client(after));
            if was != is {
                let _ = write!(text, "\n{}: {was} -> {is}", name(at as u8));
            }
        }
        text
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}

fn name(client: u8) -> &'static str {
    ["alice", "bob"][usize::from(client)]
}

fn sentence(state: &State, action: Action) -> String {
    match action {
        Action::Start { client } => format!("{} sends InitProducerId", name(client)),
        Action::Recover { client } => format!("{} has an error", name(client)),
        Action::StartAgain { client } => {
            format!("the InitProducerId request of {} arrives again", name(client))
        }
        Action::GiveUp { partition } => {
            format!("partition {partition} no longer waits for the coordinator")
        }
        Action::Begin { client } => {
            format!("{} begins transaction {} in both partitions", name(client), state.begun)
        }
        Action::Add { client, .. } => format!("{} sends AddPartitionsToTxn", name(client)),
        Action::Write { transaction, partition, .. } => {
            format!("a record of transaction {transaction} arrives at partition {partition}")
        }
        Action::Append { partition } => {
            format!("partition {partition} appends the first record of a transaction")
        }
        Action::End { client, outcome, .. } => {
            format!("{} sends EndTxn: {}", name(client), outcome_in_words(outcome))
        }
        Action::Repeat { transaction } => {
            format!("the EndTxn request of transaction {transaction} arrives again")
        }
        Action::Mark { marker, partition, stays } => {
            let marker = state.markers[usize::from(marker)];
            let (outcome, epoch) = (outcome_in_words(marker.outcome), marker.epoch);
            let again = if stays { ", and will arrive again" } else { "" };
            format!("a marker arrives at partition {partition}{again}: {outcome}, epoch {epoch}")
        }
        Action::AskByHand { .. } => {
            "an administrator sends an abort marker to partition 0".to_owned()
        }
        Action::MarkByHand => "partition 0 handles the marker of the administrator".to_owned(),
        Action::Replicate { partition } => format!("partition {partition} commits its records"),
        Action::Elect { partition, kept } => {
            format!(
                "another replica leads partition {partition}; it has {kept} uncommitted records"
            )
        }
        Action::Learn => "the coordinator's broker learns of partition 1".to_owned(),
        Action::TimeOut => "the transaction times out".to_owned(),
        Action::Committed => "the log commits the next batch".to_owned(),
        Action::Failover { kept } => {
            format!("another broker becomes the coordinator; {kept} uncommitted batches survive")
        }
    }
}

fn coordinator(state: &State) -> String {
    let Some(transaction) = state.machine.latest().get(ID) else { return "nothing".to_owned() };
    let phase = phase_in_words(transaction.phase);
    let partitions: Vec<i32> = transaction.partitions.iter().map(|(_, at)| *at).collect();
    format!("{phase}, epoch {}, partitions {partitions:?}", transaction.producer.epoch)
}

fn partition(partition: &Partition) -> String {
    let waits = if partition.asks.is_some() { ", asks the coordinator" } else { "" };
    let log = match &*partition.leader {
        Leader::Records(records) => records.log.records().iter().map(record).collect::<Vec<_>>(),
        Leader::Offsets(offsets) => offsets.log.iter().map(group_record).collect(),
    };
    let log = log.join(", ");
    format!("[{log}], committed up to {}{waits}", partition.leader.committed())
}

fn record(record: &SmallRecord) -> String {
    match record.kind {
        SmallKind::Plain | SmallKind::Transactional => format!("record of {}", record.value),
        SmallKind::Commit => format!("commit {}", record.producer_epoch),
        SmallKind::Abort => format!("abort {}", record.producer_epoch),
    }
}

fn group_record(record: &Record) -> String {
    match record {
        Record::PendingOffset { stored, .. } => {
            format!("pending offset {}", stored.committed.offset)
        }
        Record::Ended { producer, marker } if marker.commits => {
            format!("commit {}", producer.epoch)
        }
        Record::Ended { producer, .. } => format!("abort {}", producer.epoch),
        _ => "record of the group".to_owned(),
    }
}

fn client(client: &Client) -> String {
    match client.phase {
        Phase::New => "new".to_owned(),
        Phase::Starts => "waits for its epoch".to_owned(),
        Phase::Ready => format!("ready in epoch {}", client.epoch),
        Phase::Adds(transaction) => format!("adds the partitions to transaction {transaction}"),
        Phase::Writes(transaction) => format!("writes transaction {transaction}"),
        Phase::Ends(transaction) => format!("waits for the end of transaction {transaction}"),
        Phase::Fenced => "fenced".to_owned(),
    }
}

fn outcome_in_words(outcome: Outcome) -> &'static str {
    match outcome {
        Outcome::Commit => "commit",
        Outcome::Abort => "abort",
    }
}

fn phase_in_words(phase: transaction::Phase) -> String {
    match phase {
        transaction::Phase::Empty => "empty".to_owned(),
        transaction::Phase::Ongoing => "ongoing".to_owned(),
        transaction::Phase::Prepare(outcome) => format!("{} decided", outcome_in_words(outcome)),
        transaction::Phase::Complete(outcome) => format!("{} complete", outcome_in_words(outcome)),
    }
}
