//! Calls the operation for each request, timer and notice.

use crate::coordinator::{RequestId, Service, Unfinished};
use crate::{Bug, Epoch, ErrorCode, Rules};

use super::active::Active;
use super::event::{Action, Notice, Timer};
use super::record::Record;
use super::request::{Request, Response};
use super::service::{Step, TransactionService};
use super::state::TransactionState;
use super::{hanging, join};

impl Service for TransactionService {
    type State = TransactionState;
    type Active = Active;
    type Request = Request;
    type Response = Response;
    type Timer = Timer;
    type Notice = Notice;
    type Effect = Action;

    fn not_active() -> Response {
        Response::NotCoordinator
    }

    fn owner(request: &Request) -> Option<&str> {
        match request {
            Request::Init(init) => Some(&init.id),
            Request::Add(add) | Request::Verify(add) => Some(&add.id),
            Request::End(end) => Some(&end.id),
            Request::Describe { id } => Some(id),
            // These come from brokers.
            Request::WillEnd { .. } | Request::Committed(_) => None,
        }
    }

    fn record_owner(record: &Record) -> Option<&str> {
        Some(&record.id)
    }

    fn response_bytes(response: &Response) -> usize {
        let Response::Describe(Ok(transaction)) = response else { return 0 };
        transaction.partitions.iter().map(|(topic, _)| 64 + topic.len()).sum()
    }

    fn size(record: &Record) -> usize {
        record.size()
    }

    fn lead<R: Rules>(&self, epoch: Epoch, step: &mut Step<'_, R>) -> Active {
        self.take_over(epoch, step)
    }

    fn request<R: Rules>(
        &self,
        active: &mut Active,
        id: RequestId,
        request: Request,
        _: u64,
        step: &mut Step<'_, R>,
    ) {
        self.decide_request(active, id, request, step);
    }

    fn timeout<R: Rules>(&self, active: &mut Active, timer: Timer, step: &mut Step<'_, R>) {
        self.repeat_markers(active, &timer.id, step);
    }

    fn note(&mut self, notice: &Notice) {
        if let Notice::Clock(now) | Notice::Now(now) | Notice::UnconfirmedClock { now, .. } = notice
        {
            self.now = *now;
        }
    }

    fn notice<R: Rules>(&self, active: &mut Active, notice: Notice, step: &mut Step<'_, R>) {
        match notice {
            Notice::Clock(_) => self.watch(active, step),
            Notice::UnconfirmedClock { steady, .. } => self.watch_unconfirmed(active, steady, step),
            Notice::Now(_) => {}
            // T17: this broker has been the coordinator before, and has sent the marker then. That of the
            // present one may still arrive, and must not meet the next transaction.
            Notice::Marked { coordinator, .. }
                if coordinator != active.epoch && !step.rules().injects(Bug::StaleMarkerCounts) => {
            }
            Notice::Marked { id, log_end, partition, result, .. } => {
                self.marked(active, (&id, log_end), partition, result, step);
            }
        }
    }

    fn resign(active: Active) -> Unfinished<Timer> {
        active.into_unfinished()
    }
}

impl TransactionService {
    /// A request has arrived, or has waited for the end of a transaction.
    pub(crate) fn decide_request<R: Rules>(
        &self,
        active: &mut Active,
        id: RequestId,
        request: Request,
        step: &mut Step<'_, R>,
    ) {
        let response = match request {
            Request::Init(init) => return self.init(active, id, init, step),
            Request::Add(add) => return self.add(active, id, add, step),
            Request::End(end) => return self.end(active, id, end, step),
            Request::Verify(asked) => Response::Verify(join::verify(step.latest(), &asked)),
            Request::Describe { id } => {
                let transaction = step.latest().get(&id).cloned();
                Response::Describe(transaction.ok_or(ErrorCode::TransactionalIdNotFound))
            }
            Request::WillEnd { producer, partition } => Response::WillEnd(hanging::will_end(
                step.rules(),
                step.latest(),
                producer,
                &partition,
            )),
            Request::Committed(open) => {
                Response::Committed(hanging::committed(step.rules(), step.latest(), &open))
            }
        };
        step.reply(id, response);
    }
}
