//! InitProducerId: a process becomes the owner of a transactional id.

use crate::coordinator::RequestId;
use crate::producer::{Producer, TransactionVersion};
use crate::{Bug, ErrorCode, Rules};

use super::active::Active;
use super::record::{Outcome, Partitions, Phase, Transaction};
use super::request::{Init, Request, Response};
use super::service::{Step, TransactionService};

impl TransactionService {
    /// T7: the previous owner is fenced, and its open transaction is aborted first.
    pub fn init<R: Rules>(
        &self,
        active: &mut Active,
        id: RequestId,
        init: Init,
        step: &mut Step<'_, R>,
    ) {
        let known = match self.check(&init, step) {
            Ok(known) => known,
            Err(error) => return step.reply(id, Response::Init(Err(error))),
        };
        let phase = known.as_ref().map(|known| known.phase);
        let is_open = match phase {
            Some(Phase::Ongoing) => !step.rules().injects(Bug::InitSkipsAbort),
            Some(Phase::Prepare(Outcome::Abort)) => step.rules().injects(Bug::FencedTwice),
            _ => false,
        };
        if is_open {
            self.fence(active, &init.id, init.expected.is_some(), step);
        }
        if is_open || matches!(phase, Some(Phase::Prepare(_))) {
            let name = init.id.clone();
            return active.park(&name, self.now, id, Request::Init(init), step);
        }
        if let (Some(known), Some(expected)) = (&known, init.expected)
            && !known.is_current(expected)
        {
            // T8: the client repeats a request that was successful.
            return step.reply(id, Response::Init(Ok(known.producer)));
        }
        let next = match &known {
            Some(known) => known.producer.next(init.fresh),
            None => init.fresh.map(Producer::first),
        };
        let Some(producer) = next else { return step.reply(id, Response::NeedsProducerId) };
        let owned = Transaction {
            producer,
            previous: known.filter(|_| init.expected.is_some()).map(|known| known.producer.id),
            next: None,
            timeout: init.timeout_ms,
            phase: Phase::Empty,
            partitions: Partitions::new(),
            updated: self.now,
            started: None,
            version: TransactionVersion::default(),
        };
        self.write(active, &init.id, Some(owned), step);
        step.reply(id, Response::Init(Ok(producer)));
    }

    /// Returns the state of the transactional id, if there is one and the caller may own it.
    fn check<R: Rules>(
        &self,
        init: &Init,
        step: &Step<'_, R>,
    ) -> Result<Option<Transaction>, ErrorCode> {
        if init.id.is_empty() {
            return Err(ErrorCode::InvalidRequest);
        }
        if !(1..=self.config.max_timeout).contains(&init.timeout_ms) {
            return Err(ErrorCode::InvalidTransactionTimeout);
        }
        let known = step.latest().get(&init.id);
        if let (Some(known), Some(expected)) = (known, init.expected) {
            // Kafka first aborts the open transaction, though its owner is another process.
            let is_repeated = known.phase != Phase::Ongoing && known.before() == Some(expected);
            let is_ignored =
                known.phase == Phase::Ongoing && step.rules().injects(Bug::FencedInitAborts);
            if !is_repeated && !known.is_current(expected) && !is_ignored {
                return Err(ErrorCode::ProducerFenced);
            }
        }
        Ok(known.cloned())
    }

    /// T7, T12: aborts the open transaction in the next epoch, so that its owner can no longer write.
    /// The owner can still learn the outcome, unless another process replaces it.
    pub fn fence<R: Rules>(
        &self,
        active: &mut Active,
        id: &str,
        stays_owner: bool,
        step: &mut Step<'_, R>,
    ) {
        let Some(open) = step.latest().get(id).cloned() else { return };
        let keeps_epoch = stays_owner && step.rules().injects(Bug::TimeoutKeepsEpoch);
        let aborted = Transaction {
            producer: if keeps_epoch { open.producer } else { open.producer.fenced() },
            previous: stays_owner.then_some(open.producer.id),
            phase: Phase::Prepare(Outcome::Abort),
            updated: self.now,
            version: TransactionVersion::Two,
            ..open
        };
        self.write(active, id, Some(aborted), step);
    }
}
