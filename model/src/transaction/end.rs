//! EndTxn: the producer commits or aborts its transaction.

use crate::coordinator::RequestId;
use crate::producer::{Producer, TransactionVersion};
use crate::{Bug, ErrorCode, Rules};

use super::active::Active;
use super::join::{confirm_leadership, known};
use super::record::{Outcome, Phase, Transaction};
use super::request::{End, Request, Response};
use super::service::{Step, TransactionService};

/// The action that a request asks for, after its check.
enum Decision {
    /// The transaction gets its outcome.
    Decide,
    /// A transaction without partitions is aborted, which ends only its epoch.
    AbortNothing,
    /// The same as a request before, with the same response.
    Repeat,
    /// The previous transaction is not complete yet.
    Park,
}

impl TransactionService {
    /// T4: the outcome is decided when this record is committed. Only then are there a response and
    /// markers.
    pub fn end<R: Rules>(
        &self,
        active: &mut Active,
        id: RequestId,
        end: End,
        step: &mut Step<'_, R>,
    ) {
        let found = known(step.latest(), &end.id);
        let decision = found.and_then(|it| match end.version {
            TransactionVersion::One => with_equal_epochs(it, &end),
            TransactionVersion::Two => with_own_epochs(it, &end, step.rules()),
        });
        let (Ok(open), Ok(decision)) = (found.cloned(), &decision) else {
            return step.reply(id, Response::End(decision.map(|_| end.producer)));
        };
        let ended = match decision {
            Decision::Repeat => {
                if end.version == TransactionVersion::One
                    && !step.rules().injects(Bug::DeposedRepeatsEnd)
                {
                    confirm_leadership(&end.id, step);
                }
                return step.reply(id, Response::End(Ok(open.current())));
            }
            Decision::Park => {
                let name = end.id.clone();
                return active.park(&name, self.now, id, Request::End(end), step);
            }
            Decision::Decide => self.decide(open, &end, step.rules()),
            Decision::AbortNothing => {
                let phase = Phase::Complete(Outcome::Abort);
                let previous = Some(open.producer.id);
                let next = open.producer.next(end.fresh);
                next.map(|producer| Transaction {
                    producer,
                    previous,
                    phase,
                    updated: self.now,
                    ..open
                })
            }
        };
        let Some(ended) = ended else { return step.reply(id, Response::NeedsProducerId) };
        let next = ended.current();
        self.write(active, &end.id, Some(ended), step);
        step.reply(id, Response::End(Ok(next)));
    }

    /// T11: the markers have the next epoch, and so has the next transaction. `None` if it needs
    /// another producer id (T6).
    fn decide<R: Rules>(&self, open: Transaction, end: &End, rules: R) -> Option<Transaction> {
        let phase = Phase::Prepare(end.outcome);
        let mut ended = Transaction { phase, updated: self.now, version: end.version, ..open };
        if end.version == TransactionVersion::Two && !rules.injects(Bug::EpochStays) {
            if ended.producer.is_used_up() {
                ended.next = Some(end.fresh?);
            }
            ended.previous = Some(ended.producer.id);
            ended.producer = ended.producer.fenced();
        }
        Some(ended)
    }
}

/// T10: a producer has the same epoch in all its transactions.
fn with_equal_epochs(transaction: &Transaction, end: &End) -> Result<Decision, ErrorCode> {
    check_producer(transaction, end.producer)?;
    if end.producer != transaction.current() {
        return Err(ErrorCode::ProducerFenced);
    }
    match transaction.phase {
        Phase::Ongoing => Ok(Decision::Decide),
        Phase::Prepare(outcome) | Phase::Complete(outcome) if outcome == end.outcome => {
            Ok(Decision::Repeat)
        }
        _ => Err(ErrorCode::InvalidTxnState),
    }
}

/// T11: the epoch tells whether the request belongs to this transaction or to the one before.
fn with_own_epochs<R: Rules>(
    transaction: &Transaction,
    end: &End,
    rules: R,
) -> Result<Decision, ErrorCode> {
    // T6: after an abort in the last epoch the owner needs another producer id. It cannot commit any more.
    let is_current = match end.outcome {
        Outcome::Abort => transaction.is_current(end.producer),
        Outcome::Commit => end.producer == transaction.current(),
    };
    if is_current {
        return match (transaction.phase, end.outcome) {
            (Phase::Ongoing, _) => Ok(Decision::Decide),
            (Phase::Prepare(_), _) => Ok(Decision::Park),
            (_, Outcome::Abort) => Ok(Decision::AbortNothing),
            (_, Outcome::Commit) => Err(ErrorCode::InvalidTxnState),
        };
    }
    if transaction.before() != Some(end.producer) {
        check_producer(transaction, end.producer)?;
        return Err(ErrorCode::ProducerFenced);
    }
    let is_ignored = rules.injects(Bug::RetryIgnoresOutcome);
    match transaction.phase {
        Phase::Prepare(outcome) | Phase::Complete(outcome)
            if outcome == end.outcome || is_ignored =>
        {
            Ok(Decision::Repeat)
        }
        Phase::Prepare(Outcome::Commit) | Phase::Complete(Outcome::Commit) => {
            Err(ErrorCode::InvalidTxnState)
        }
        // The transaction has timed out. With INVALID_TXN_STATE, as in Kafka, the client would end.
        _ => Err(ErrorCode::ProducerFenced),
    }
}

fn check_producer(transaction: &Transaction, caller: Producer) -> Result<(), ErrorCode> {
    let is_known = caller.id == transaction.current().id;
    is_known.then_some(()).ok_or(ErrorCode::InvalidProducerIdMapping)
}
