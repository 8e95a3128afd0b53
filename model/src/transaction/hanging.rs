//! Transactions that are open in a partition, and that no coordinator may have to end any more (T19, T34).
//!
//! A partition knows only the producer id, so its leader asks the coordinators of all transactional ids.

use std::collections::BTreeSet;

use crate::producer::{Producer, TransactionVersion};
use crate::{Bug, ErrorCode, ProducerId, Rules};

use super::record::{Outcome, Phase, Transaction};
use super::request::Response;
use super::state::TransactionState;

/// T19: whether the coordinator still has to send a marker of this producer to the partition.
pub fn will_end(
    rules: impl Rules,
    state: &TransactionState,
    producer: ProducerId,
    partition: &(String, i32),
) -> bool {
    state.iter().any(|(_, it)| it.producer.id == producer && it.partitions.contains(partition))
        && !rules.injects(Bug::AbortKnownTransaction)
}

/// T19: whether the coordinators that a broker knows may be asked. A replaced one does not know the latest transactions,
/// so the controller must have confirmed their epochs (K9).
///
/// # Errors
///
/// COORDINATOR_NOT_AVAILABLE if it has not.
pub fn check_coordinators(rules: impl Rules, are_confirmed: bool) -> Result<(), ErrorCode> {
    if !are_confirmed && !rules.injects(Bug::DeposedAbandons) {
        return Err(ErrorCode::CoordinatorNotAvailable);
    }
    Ok(())
}

/// T19: whether an administrator may end a transaction, by the responses of all coordinators to the question
/// whether they will. `None` means that a coordinator has not responded.
///
/// # Errors
///
/// CONCURRENT_TRANSACTIONS if one still has to end it, COORDINATOR_NOT_AVAILABLE if one does not say.
pub fn check_abandoned(
    responses: impl IntoIterator<Item = Option<Response>>,
) -> Result<(), ErrorCode> {
    responses.into_iter().try_for_each(|response| match response {
        Some(Response::WillEnd(false)) => Ok(()),
        Some(Response::WillEnd(true)) => Err(ErrorCode::ConcurrentTransactions),
        _ => Err(ErrorCode::CoordinatorNotAvailable),
    })
}

/// T34: those of the `open` producers whose records in that epoch are all committed.
pub fn committed(
    rules: impl Rules,
    state: &TransactionState,
    open: &BTreeSet<Producer>,
) -> Vec<Producer> {
    let committed = state.iter().filter_map(|(_, last)| committed_epoch(rules, last));
    committed.filter(|producer| open.contains(producer)).collect()
}

/// In version one an epoch has many transactions, and the coordinator knows only the last outcome. An abort
/// proves nothing either: a timeout has the same record in both versions.
fn committed_epoch(rules: impl Rules, last: &Transaction) -> Option<Producer> {
    match last.version {
        _ if last.phase != Phase::Complete(Outcome::Commit) => None,
        TransactionVersion::One => rules.injects(Bug::GuessLostCommit).then_some(last.producer),
        TransactionVersion::Two => last.before(),
    }
}
