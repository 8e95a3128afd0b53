//! AddPartitionsToTxn: partitions become part of a transaction.

use crate::collect::CollectByInsert;
use crate::coordinator::{RequestId, fit};
use crate::producer::Producer;
use crate::{Bug, ErrorCode, Rules};

use super::active::Active;
use super::record::{Partitions, Phase, Record, Transaction};
use super::request::{Add, Request, Response};
use super::service::{Step, TransactionService};
use super::state::TransactionState;

impl TransactionService {
    /// T9: records can be appended to the partitions as soon as the response arrives. By then this is
    /// committed, so every later coordinator knows where the transaction has records.
    pub fn add<R: Rules>(
        &self,
        active: &mut Active,
        id: RequestId,
        add: Add,
        step: &mut Step<'_, R>,
    ) {
        let open = match find(step.latest(), &add.id, add.producer) {
            Ok(open) => open,
            Err(error) => return step.reply(id, Response::Add(Err(error))),
        };
        // Without a partition no marker would end the transaction.
        if add.partitions.is_empty() {
            return step.reply(id, Response::Add(Ok(())));
        }
        let started = match open.phase {
            Phase::Prepare(_) => {
                let name = add.id.clone();
                return active.park(&name, self.now, id, Request::Add(add), step);
            }
            _ if open.partitions.is_superset(&add.partitions) => {
                if !step.rules().injects(Bug::DeposedRepeatsAdd) {
                    confirm_leadership(&add.id, step);
                }
                return step.reply(id, Response::Add(Ok(())));
            }
            Phase::Ongoing => open.started,
            Phase::Empty | Phase::Complete(_) => Some(self.now),
        };
        let mut joined = Transaction { phase: Phase::Ongoing, started, ..open.clone() };
        joined.partitions.extend(add.partitions);
        joined.updated = self.now;
        let record = Record { id: add.id, transaction: Some(joined) };
        if !fit::<TransactionService>(std::slice::from_ref(&record)) {
            return step.reply(id, Response::Add(Err(ErrorCode::UnknownServerError)));
        }
        self.write(active, &record.id, record.transaction, step);
        step.reply(id, Response::Add(Ok(())));
    }
}

/// T10: a request that looks like a repetition may be for a later transaction, which only a successor knows. So the
/// id's record is written again. The response waits for it, and a replaced coordinator cannot commit it.
pub(super) fn confirm_leadership<R: Rules>(id: &str, step: &mut Step<'_, R>) {
    let transaction = step.latest().get(id).cloned();
    step.append(vec![Record { id: id.to_owned(), transaction }]);
}

/// T21: returns the partitions that are not part of the producer's transaction. They accept no record
/// of it, because its end would not reach them.
pub(super) fn verify(state: &TransactionState, asked: &Add) -> Result<Partitions, ErrorCode> {
    let transaction = find(state, &asked.id, asked.producer)?;
    match transaction.phase {
        Phase::Prepare(_) => Err(ErrorCode::ConcurrentTransactions),
        _ => Ok(asked.partitions.difference(&transaction.partitions).cloned().collect_by_insert()),
    }
}

/// The state of a transactional id.
pub(super) fn known<'a>(
    state: &'a TransactionState,
    id: &str,
) -> Result<&'a Transaction, ErrorCode> {
    if id.is_empty() {
        return Err(ErrorCode::InvalidRequest);
    }
    state.get(id).ok_or(ErrorCode::InvalidProducerIdMapping)
}

/// The state of a transactional id, if the caller is its producer.
fn find<'a>(
    state: &'a TransactionState,
    id: &str,
    caller: Producer,
) -> Result<&'a Transaction, ErrorCode> {
    let transaction = known(state, id)?;
    let current = transaction.current();
    if caller.id != current.id {
        return Err(ErrorCode::InvalidProducerIdMapping);
    }
    if caller.epoch != current.epoch {
        return Err(ErrorCode::ProducerFenced);
    }
    Ok(transaction)
}
