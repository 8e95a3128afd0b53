//! The invariants of the model, and the conditions that some state must meet.

use kraft_model::transaction::{self, Outcome, hanging};

use crate::frame::{self, Invariant};

use super::actions::has;
use super::answer::Written;
use super::bounds::{ID, PARTITIONS, partitions, producer};
use super::config::{TransactionModel, Witness};
use super::state::{Broken, Client, Phase, State, Transaction};

/// A condition on a state. It may depend on the bounds of the configuration.
pub(super) const OWN: &str = "the coordinator reports no violation";
pub(super) const ANSWERED: &str = "the coordinator keeps every open request";
pub(super) const ATOMIC: &str = "a transaction has the same outcome in all partitions";
pub(super) const DECIDED: &str = "a marker has the outcome that was committed first";
pub(super) const KNOWN: &str = "a producer learns only a committed outcome";
pub(super) const KEPT: &str = "acknowledged records are in the log, each once and in order";
pub(super) const SOUND: &str = "no replica reports a violation";
pub(super) const STABLE: &str = "consumers see the decided transactions, and nothing else";
pub(super) const JOINED: &str = "a partition has records only of transactions to which it belongs";
pub(super) const CLOSED: &str = "an open transaction is known to the coordinator";
pub(super) const MARKED: &str = "the coordinator writes the markers of a decided transaction";
pub(super) const FENCED: &str = "a replaced producer commits nothing";
pub(super) const OUTDATED: &str = "a replaced producer changes nothing";
pub(super) const REPEATED: &str = "a commit is repeated only for committed records";
pub(super) const UNIQUE: &str = "no two producers get the same epoch";

/// Every invariant with its rule.
pub(super) const INVARIANTS: &[Invariant<TransactionModel>] = &[
    (OWN, |_, state| state.broken != Some(Broken::Own), "K1: every record fits the log"),
    (
        ANSWERED,
        is_every_request_known,
        "T2: a request waits for the last transaction, not for ever",
    ),
    (
        ATOMIC,
        |_, state| state.written().iter().all(has_one_outcome),
        "T4, T14: an outcome is committed before its first marker",
    ),
    (
        DECIDED,
        |_, state| state.transactions.iter().zip(state.written()).all(is_decided_first),
        "T4, T11: an outcome is decided once, and is that of one transaction",
    ),
    (
        KNOWN,
        |_, state| state.transactions.iter().all(|it| it.known.is_none() || it.known == it.decided),
        "T4, T10, T11: no failover and no late request changes an outcome that the producer knows",
    ),
    (
        KEPT,
        is_every_record_kept,
        "I2, I3, T23: a record of an ended transaction is not appended again, and stands for no later one",
    ),
    (
        SOUND,
        |_, state| state.broken != Some(Broken::Replica),
        "L4: committed records are not truncated",
    ),
    (
        STABLE,
        |_, state| state.partitions.iter().all(|it| it.leader.found().is_stable),
        "T27, O6: records and offsets count when their marker is committed",
    ),
    (
        JOINED,
        |_, state| state.broken != Some(Broken::NotJoined),
        "T9: a partition is added before its first record",
    ),
    (
        CLOSED,
        is_known_where_open,
        "T9, T17, T21: every open transaction gets a marker at some time",
    ),
    (MARKED, is_ending, "T14: consumers do not wait for ever for a decided transaction"),
    (
        FENCED,
        |_, state| state.broken != Some(Broken::NotFenced),
        "T7: the open transaction of the last owner is aborted",
    ),
    (
        OUTDATED,
        |_, state| state.broken != Some(Broken::Meddled),
        "T7: only the present owner gets the next epoch",
    ),
    (
        UNIQUE,
        |_, state| state.clients[0].epochs & state.clients[1].epochs == 0,
        "T7, T8: each owner has epochs of its own",
    ),
    (REPEATED, confirms_only_commits, "T34: the outcome of a lost marker is not guessed"),
];

/// The name of a condition, and whether a state meets it.
pub(super) fn witness(witness: Witness) -> frame::Witness<TransactionModel> {
    match witness {
        Witness::Committed => {
            ("two transactions are committed", |_, state| known(state, Outcome::Commit) > 1)
        }
        Witness::Aborted => {
            ("a transaction is aborted in a partition", |_, state| state.has_ended(Outcome::Abort))
        }
        Witness::TakenOver => ("a new coordinator finishes a transaction", |model, state| {
            let failed_over = state.left.failovers < model.left.failovers;
            failed_over && !state.markers.is_empty() && known(state, Outcome::Commit) > 0
        }),
        Witness::TimedOut => ("a producer asks for a commit after a timeout", |_, state| {
            let is_late = |it: &Transaction| {
                it.asked == Some(Outcome::Commit) && it.decided == Some(Outcome::Abort)
            };
            state.transactions.iter().any(is_late)
        }),
        Witness::Replaced => ("a producer is fenced, and the next one commits", |_, state| {
            state.clients[0].phase == Phase::Fenced && known(state, Outcome::Commit) > 0
        }),
        Witness::Retried => ("a transaction is committed after an election", |model, state| {
            state.left.elections < model.left.elections && known(state, Outcome::Commit) > 0
        }),
        Witness::Recovered => ("a producer recovers from an error, and commits", |_, state| {
            let recovered = |it: &Client| it.expects.is_some_and(|before| before < it.epoch);
            state.clients.iter().any(recovered) && known(state, Outcome::Commit) > 0
        }),
    }
}

/// The number of transactions that a producer knows to have this outcome.
fn known(state: &State, outcome: Outcome) -> usize {
    state.transactions.iter().filter(|it| it.known == Some(outcome)).count()
}

fn is_every_request_known(_: &TransactionModel, state: &State) -> bool {
    let known = state.machine.unanswered().into_iter().fold(0, |all, id| all | 1 << id);
    state.open & !known == 0
}

fn has_one_outcome(records: &[Written; PARTITIONS]) -> bool {
    let ended = |outcome| records.contains(&Written::Ended(outcome));
    !(ended(Outcome::Commit) && ended(Outcome::Abort))
}

fn is_decided_first((transaction, records): (&Transaction, [Written; PARTITIONS])) -> bool {
    records.iter().all(|written| match written {
        Written::Ended(outcome) => transaction.decided == Some(*outcome),
        _ => true,
    })
}

/// Otherwise neither its producer nor a timeout would end it.
fn is_known_where_open(_: &TransactionModel, state: &State) -> bool {
    let states = [state.machine.committed(), state.machine.latest()];
    let known = states.into_iter().filter_map(|state| state.get(ID));
    let known = known.fold(0, |all, it| all | partitions(&it.partitions));
    (0..).zip(&state.partitions).all(|(at, it)| !it.is_open() || has(known, at))
}

fn is_every_record_kept(_: &TransactionModel, state: &State) -> bool {
    (0..).zip(&state.partitions).all(|(at, partition)| {
        let found = partition.leader.found();
        let mut sent = state.transactions.iter().zip(&found.written);
        found.is_sorted
            && sent.all(|(it, written)| !has(it.acknowledged, at) || *written != Written::Nothing)
    })
}

fn is_ending(_: &TransactionModel, state: &State) -> bool {
    let latest = state.machine.latest().get(ID);
    let is_decided = latest.is_some_and(|it| matches!(it.phase, transaction::Phase::Prepare(_)));
    is_decided == state.machine.is_ending(ID)
}

/// An unclean election can lose the marker of any transaction with records, at any time.
fn confirms_only_commits(model: &TransactionModel, state: &State) -> bool {
    state.transactions.iter().zip(state.written()).all(|(it, written)| {
        it.decided == Some(Outcome::Commit)
            || written == [Written::Nothing; PARTITIONS]
            || hanging::committed(
                model.rules,
                state.machine.committed(),
                &[producer(it.epoch)].into(),
            )
            .is_empty()
    })
}
