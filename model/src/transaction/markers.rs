//! The end of transactions in their partitions.

use crate::coordinator::Fold;
use crate::limits::MARKER_RETRY_MILLISECONDS;
use crate::{Bug, ErrorCode, Offset, Rules};

use super::active::Active;
use super::event::{Action, Marker, Timer};
use super::record::{Outcome, Partitions, Phase, Transaction};
use super::service::{Step, TransactionService};

impl TransactionService {
    /// T4, T14: every partition of the transaction gets a marker when the outcome is committed. A new
    /// coordinator does not know which ones have it already, and a second one changes nothing.
    pub(crate) fn begin_end<R: Rules>(
        &self,
        active: &mut Active,
        id: &str,
        transaction: &Transaction,
        step: &mut Step<'_, R>,
    ) {
        active.end(id, &transaction.partitions, step.latest().end());
        if transaction.partitions.is_empty() {
            // Kafka also writes such a record when a client aborts nothing.
            return self.complete(active, id, step);
        }
        let partitions = transaction.partitions.clone();
        let action = write_markers(active, id, transaction, partitions);
        match step.rules().injects(Bug::MarkersBeforeCommit) {
            true => step.report(action),
            false => step.act(action),
        }
    }

    /// T17, T18: a partition has answered. When all have their markers, the transaction is complete.
    pub fn marked<R: Rules>(
        &self,
        active: &mut Active,
        (id, log_end): (&str, Offset),
        partition: (String, i32),
        result: Result<(), ErrorCode>,
        step: &mut Step<'_, R>,
    ) {
        let ending = active.ending.get_mut(id).filter(|ending| ending.log_end == log_end);
        let Some(ending) = ending.filter(|ending| ending.left.contains(&partition)) else { return };
        match result {
            Ok(())
            | Err(ErrorCode::UnsupportedVersion | ErrorCode::UnsupportedForMessageFormat) => {}
            Err(ErrorCode::InvalidProducerEpoch) => {
                let (id, partition) = (id.to_owned(), partition.clone());
                step.report(Action::MarkerRefused { id, partition });
            }
            // The partition knows a later coordinator, which writes the markers.
            Err(ErrorCode::TransactionCoordinatorFenced) => return,
            Err(_) => {
                if ending.refused.is_empty() {
                    let after = MARKER_RETRY_MILLISECONDS;
                    step.set_timer(Timer { id: id.to_owned(), after });
                }
                ending.refused.insert(partition);
                return;
            }
        }
        ending.left.remove(&partition);
        ending.refused.remove(&partition);
        if ending.left.is_empty() || step.rules().injects(Bug::CompleteEarly) {
            self.complete(active, id, step);
        }
    }

    /// T18: the partitions may have other leaders now.
    pub fn repeat_markers<R: Rules>(&self, active: &mut Active, id: &str, step: &mut Step<'_, R>) {
        let Some(ending) = active.ending.get_mut(id) else { return };
        let refused = std::mem::take(&mut ending.refused);
        if let Some(transaction) = step.latest().get(id).filter(|_| !refused.is_empty()) {
            let action = write_markers(active, id, transaction, refused);
            step.act(action);
        }
    }

    /// Now the next transaction can begin.
    fn complete<R: Rules>(&self, active: &mut Active, id: &str, step: &mut Step<'_, R>) {
        let Some(ended) = step.latest().get(id).cloned() else { return };
        let Phase::Prepare(outcome) = ended.phase else { return };
        let previous = ended.next.map_or(ended.previous, |_| Some(ended.producer.id));
        let completed = Transaction {
            producer: ended.current(),
            previous,
            next: None,
            phase: Phase::Complete(outcome),
            partitions: Partitions::new(),
            updated: self.now,
            ..ended
        };
        self.write(active, id, Some(completed), step);
        step.cancel_timer(Timer { id: id.to_owned(), after: 0 });
        for (request, parked) in active.ended(id) {
            self.decide_request(active, request, parked, step);
        }
    }
}

fn write_markers(
    active: &Active,
    id: &str,
    transaction: &Transaction,
    partitions: Partitions,
) -> Action {
    let marker = Marker {
        id: id.to_owned(),
        log_end: active.ending.get(id).map_or(Offset::ZERO, |ending| ending.log_end),
        producer: transaction.producer,
        coordinator: active.epoch,
        outcome: match transaction.phase {
            Phase::Prepare(outcome) => outcome,
            _ => Outcome::Abort,
        },
        version: transaction.version,
    };
    Action::WriteMarkers { marker, partitions }
}
