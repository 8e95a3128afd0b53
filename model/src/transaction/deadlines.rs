//! Writes the state of transactional ids, and watches over their timeouts.

use crate::limits::{MAX_RECORDS_PER_BATCH, PARKED_MILLISECONDS};
use crate::time::is_future;
use crate::{Bug, Epoch, Rules};

use super::active::Active;
use super::record::{Phase, Record, Transaction};
use super::service::{Step, TransactionService};

impl TransactionService {
    /// T14: a new coordinator finds transactions whose outcome is decided, and finishes them. Clients
    /// or timeouts end the others.
    pub fn take_over<R: Rules>(&self, epoch: Epoch, step: &mut Step<'_, R>) -> Active {
        let mut active = Active::new(epoch);
        let mut decided = Vec::new();
        for (id, transaction) in step.latest().iter() {
            if let Phase::Prepare(_) = transaction.phase {
                decided.push((id.to_owned(), transaction.clone()));
            }
            if transaction.phase == Phase::Ongoing {
                active.open.insert(id.to_owned(), None);
            }
            active.deadlines.extend(self.deadline(transaction).map(|at| (at, id.to_owned())));
        }
        if !step.rules().injects(Bug::FailoverForgetsMarkers) {
            for (id, transaction) in decided {
                self.begin_end(&mut active, &id, &transaction, step);
            }
        }
        active
    }

    /// Writes the next state of a transactional id.
    pub fn write<R: Rules>(
        &self,
        active: &mut Active,
        id: &str,
        next: Option<Transaction>,
        step: &mut Step<'_, R>,
    ) {
        if let Some(at) = step.latest().get(id).and_then(|before| self.deadline(before)) {
            active.deadlines.remove(&(at, id.to_owned()));
        }
        if let Some(at) = next.as_ref().and_then(|next| self.deadline(next)) {
            active.deadlines.insert((at, id.to_owned()));
        }
        if next.as_ref().is_some_and(|next| next.phase == Phase::Ongoing) {
            active.open.entry(id.to_owned()).or_default();
        } else {
            active.open.remove(id);
        }
        step.append(vec![Record { id: id.to_owned(), transaction: next.clone() }]);
        if let Some(next) = next.filter(|next| matches!(next.phase, Phase::Prepare(_))) {
            self.begin_end(active, id, &next, step);
        }
    }

    /// When the transaction times out, or its unused id expires.
    fn deadline(&self, transaction: &Transaction) -> Option<i64> {
        match transaction.phase {
            Phase::Ongoing => {
                let started = transaction.started.unwrap_or(transaction.updated);
                Some(started.saturating_add(transaction.timeout.into()))
            }
            Phase::Prepare(_) => None,
            Phase::Empty | Phase::Complete(_) => {
                Some(transaction.updated.saturating_add(self.config.id_expiration))
            }
        }
    }

    /// T12, T13: aborts transactions that last too long, because consumers cannot read past them, and
    /// deletes ids that nobody uses.
    pub fn watch<R: Rules>(&self, active: &mut Active, step: &mut Step<'_, R>) {
        self.correct_times(active, step);
        for _ in 0..MAX_RECORDS_PER_BATCH {
            let due = active.deadlines.first().filter(|(at, _)| *at <= self.now);
            let Some((_, id)) = due.cloned() else { break };
            let transaction = step.latest().get(&id);
            match transaction.is_some_and(|it| it.phase == Phase::Ongoing) {
                true => self.fence(active, &id, true, step),
                false => self.write(active, &id, None, step),
            }
        }
        active.expire_parked(self.now.saturating_sub(PARKED_MILLISECONDS), step);
    }

    /// W1: stored times say nothing now. But a transaction that this coordinator has seen open for its whole timeout is
    /// at least so old.
    pub(crate) fn watch_unconfirmed<R: Rules>(
        &self,
        active: &mut Active,
        steady: i64,
        step: &mut Step<'_, R>,
    ) {
        let mut due = Vec::new();
        for (id, seen) in &mut active.open {
            let age = steady.saturating_sub(*seen.get_or_insert(steady));
            if step.latest().get(id).is_some_and(|open| age >= open.timeout.into()) {
                due.push(id.clone());
            }
        }
        due.iter().take(MAX_RECORDS_PER_BATCH).for_each(|id| self.fence(active, id, true, step));
        active.expire_parked(self.now.saturating_sub(PARKED_MILLISECONDS), step);
    }

    /// W2: replaces times in the future, also in the log, so that the next coordinator does not begin to count again.
    fn correct_times<R: Rules>(&self, active: &mut Active, step: &mut Step<'_, R>) {
        let rules = step.rules();
        let is_future = |at| is_future(rules, at, self.now);
        // The ids that were used last expire last.
        let last = active.deadlines.iter().rev();
        let last =
            last.take_while(|(at, _)| is_future(at.saturating_sub(self.config.id_expiration)));
        let unused = last.map(|(_, id)| id).filter(|id| !active.open.contains_key(*id));
        let corrected = active.open.keys().chain(unused).filter_map(|id| {
            let stored = step.latest().get(id)?;
            let started = stored.started.map(|at| at.min(self.now));
            let is_wrong = is_future(stored.updated) || stored.started.is_some_and(is_future);
            let corrected = || Transaction { started, updated: self.now, ..stored.clone() };
            is_wrong.then(|| (id.clone(), corrected()))
        });
        for (id, next) in corrected.take(MAX_RECORDS_PER_BATCH).collect::<Vec<_>>() {
            self.write(active, &id, Some(next), step);
        }
    }
}
