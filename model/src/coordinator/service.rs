//! The decisions of one kind of coordinator, and the types of its interface.

use std::collections::VecDeque;
use std::fmt::Debug;
use std::hash::Hash;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::limits::{Limit, MAX_BATCH_BYTES, MAX_RECORDS_PER_BATCH};
use crate::{Bug, Epoch, Offset, Rules, variants};

use super::fold::Fold;

/// The records of a service's log.
pub type RecordOf<S> = <<S as Service>::State as Fold>::Record;

/// The decisions of one kind of coordinator.
///
/// A decision reads [`Step::latest`], appends records and sends responses through its [`Step`]. If
/// the response is sent in a later step, the service keeps the request's id in [`Service::Active`],
/// and returns it from [`Service::resign`].
pub trait Service: Clone + Eq + Hash + Debug + 'static {
    type State: Fold;
    /// The state that only an active coordinator has.
    type Active: Clone + Eq + Hash + Debug;
    type Request: Clone + Eq + Hash + Debug + Serialize + DeserializeOwned;
    type Response: Clone + Eq + Hash + Debug;
    type Timer: Clone + Eq + Hash + Debug + Serialize + DeserializeOwned;
    /// Other events than requests, which also inactive coordinators receive: a connection was
    /// opened or lost, or a topic was deleted.
    type Notice: Clone + Eq + Hash + Debug + Serialize + DeserializeOwned;
    /// Effects of this service in addition to the common ones of [`Effect`].
    type Effect: Clone + Eq + Hash + Debug;

    /// The response of a coordinator that is not active.
    fn not_active() -> Self::Response;

    /// An upper bound for the size of a record in the log. 0 if only the number of records limits a
    /// batch.
    fn size(_: &RecordOf<Self>) -> usize {
        0
    }

    /// Whether a decision with this record needs a batch of its own, because the batch has properties that
    /// other records must not have.
    fn is_alone(_: &RecordOf<Self>) -> bool {
        false
    }

    /// The name, such as a group's, for which the request is refused while too many of its records or responses wait
    /// for a commit.
    fn owner(_: &Self::Request) -> Option<&str> {
        None
    }

    /// The same for a record, which may also result from a timer or a notice.
    fn record_owner(_: &RecordOf<Self>) -> Option<&str> {
        None
    }

    /// Roughly the bytes that a response takes besides its own size.
    fn response_bytes(_: &Self::Response) -> usize {
        0
    }

    /// The coordinator becomes active in `epoch`. The latest state is completely committed (K3).
    fn lead<R: Rules>(&self, epoch: Epoch, step: &mut Step<'_, Self, R>) -> Self::Active;

    /// `entropy` is randomness for this decision.
    fn request<R: Rules>(
        &self,
        active: &mut Self::Active,
        id: RequestId,
        request: Self::Request,
        entropy: u64,
        step: &mut Step<'_, Self, R>,
    );

    fn timeout<R: Rules>(
        &self,
        active: &mut Self::Active,
        timer: Self::Timer,
        step: &mut Step<'_, Self, R>,
    );

    /// Handles an event on every coordinator, active or not.
    fn note(&mut self, notice: &Self::Notice);

    /// Handles the same event on an active coordinator, after [`Service::note`].
    fn notice<R: Rules>(
        &self,
        active: &mut Self::Active,
        notice: Self::Notice,
        step: &mut Step<'_, Self, R>,
    );

    /// Removes secrets from an event, before it is written to a trace. The decisions of a replay must be
    /// the same without them.
    fn conceal(_: &mut Event<Self>) {}

    /// The leadership is lost (K2). Returns the unfinished work.
    fn resign(active: Self::Active) -> Unfinished<Self::Timer>;
}

/// The unfinished work of a service that has lost the leadership.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Unfinished<T> {
    /// Requests without a response. The coordinator responds to them with [`Service::not_active`].
    pub requests: Vec<RequestId>,
    /// Timers that may be running.
    pub timers: Vec<T>,
}

/// Identifies a request within a process, so that the response goes to its sender.
pub type RequestId = u64;

/// An event for a coordinator, active or not.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(bound = "")]
pub enum Event<S: Service> {
    /// These records are committed. The first one is at `base`. Every node with a copy of the log
    /// receives this event. Offsets without a record of the service (control records) come as an
    /// empty list with an `end`.
    Committed { base: Offset, records: Vec<RecordOf<S>>, end: Offset },
    /// A snapshot replaces the committed state (Q11).
    Loaded(Box<S::State>),
    /// This node leads the log in `epoch`, and the whole log is committed. `next` is the end of the
    /// log, and so the offset of this coordinator's first record.
    Lead { epoch: Epoch, next: Offset },
    /// The log has a new record that this coordinator did not append, such as a control record.
    /// This event comes before all others on which an active coordinator could decide.
    Appended { end: Offset },
    /// This node no longer leads the log (K2), or could not append the coordinator's records. In
    /// the latter case `Lead` can follow as soon as the whole log is committed.
    LostLeadership,
    /// A request, and randomness for its decision.
    Request { id: RequestId, request: S::Request, entropy: u64 },
    /// A timer has expired that was neither cancelled nor set again.
    Timeout(S::Timer),
    /// Another event for this kind of coordinator.
    Notice(S::Notice),
}

/// Something for the shell to do. The effects of a step are carried out in order.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Effect<S: Service> {
    /// Append these records as one atomic batch. `base` is the end of the log.
    Append {
        base: Offset,
        records: Vec<RecordOf<S>>,
    },
    /// Respond to a request. All records on which the response can depend are committed.
    Reply {
        id: RequestId,
        response: S::Response,
    },
    /// Start or restart a timer.
    SetTimer(S::Timer),
    CancelTimer(S::Timer),
    /// An effect of this kind of coordinator.
    Service(S::Effect),
    /// An invariant is violated, so the process must stop.
    Violation(&'static str),
}

/// One step of an active coordinator: its service reads the latest state, appends records and responds.
#[derive(Debug)]
pub struct Step<'a, S: Service, R> {
    pub(super) latest: &'a mut S::State,
    /// The end of the committed state.
    pub(super) committed: Offset,
    pub(super) waiting: &'a mut VecDeque<Waiting<S>>,
    pub(super) rules: R,
    pub(super) fx: &'a mut Vec<Effect<S>>,
}

/// An effect that waits for a commit.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Waiting<S: Service> {
    /// The offset up to which the log must be committed first.
    pub until: Offset,
    pub effect: Effect<S>,
}

impl<S: Service, R: Rules> Step<'_, S, R> {
    /// The committed state with all records that this coordinator has appended since.
    pub fn latest(&self) -> &S::State {
        self.latest
    }

    pub fn rules(&self) -> R {
        self.rules
    }

    /// Appends records and replays them at once. If they do not fit into one atomic batch, there
    /// are several. A decision that must be atomic checks this first with [`fit`].
    pub fn append(&mut self, records: Vec<RecordOf<S>>) {
        let mut left = records.into_iter();
        while !left.as_slice().is_empty() {
            let mut count = fitting::<S>(left.as_slice()).max(1);
            if Limit::RecordsPerBatch.is_exceeded(count, self.rules) {
                count = Limit::RecordsPerBatch.value(self.rules);
            }
            let records: Vec<_> = left.by_ref().take(count).collect();
            let base = self.latest.end();
            for (index, record) in (0..).zip(&records) {
                if self.latest.replay(base.plus(index), record).is_err() {
                    let invariant = "a record of the coordinator is not valid in its own state";
                    self.fx.push(Effect::Violation(invariant));
                    return;
                }
            }
            self.fx.push(Effect::Append { base, records });
        }
    }

    /// The number of effects so far, for [`Step::batches_since`].
    pub(crate) fn effect_count(&self) -> usize {
        self.fx.len()
    }

    /// The batches that were appended since there were so many effects.
    pub(crate) fn batches_since(
        &self,
        effect_count: usize,
    ) -> impl Iterator<Item = &[RecordOf<S>]> {
        self.fx[effect_count..].iter().filter_map(|effect| match effect {
            Effect::Append { records, .. } => Some(records.as_slice()),
            _ => None,
        })
    }

    /// Responds to a request of this step or an earlier one, when all records on which the response
    /// can depend are committed (K1). This is also necessary if the step appends nothing, because
    /// it may have read uncommitted records of earlier steps.
    pub fn reply(&mut self, id: RequestId, response: S::Response) {
        self.when_committed(Effect::Reply { id, response });
    }

    /// Responds at once, without waiting for a commit. Only for responses that need not be true
    /// after a failover. For example, heartbeats must work while the log cannot commit.
    pub(crate) fn reply_at_once(&mut self, id: RequestId, response: S::Response) {
        self.fx.push(Effect::Reply { id, response });
    }

    /// Requests an effect that is visible outside, when all records on which it can depend are
    /// committed. If the leadership is lost before that, it is not carried out. The next
    /// coordinator must find the remaining work in its state.
    pub fn act(&mut self, effect: S::Effect) {
        variants::note(&effect);
        self.when_committed(Effect::Service(effect));
    }

    /// Reports something to this node's logs and metrics at once.
    pub fn report(&mut self, effect: S::Effect) {
        variants::note(&effect);
        self.fx.push(Effect::Service(effect));
    }

    pub fn set_timer(&mut self, timer: S::Timer) {
        self.fx.push(Effect::SetTimer(timer));
    }

    pub(crate) fn cancel_timer(&mut self, timer: S::Timer) {
        self.fx.push(Effect::CancelTimer(timer));
    }

    fn when_committed(&mut self, effect: Effect<S>) {
        let until = self.latest.end();
        if until <= self.committed || self.rules.injects(Bug::ReplyBeforeCommit) {
            self.fx.push(effect);
        } else {
            self.waiting.push_back(Waiting { until, effect });
        }
    }
}

/// Whether all these records fit into one atomic batch.
pub fn fit<S: Service>(records: &[RecordOf<S>]) -> bool {
    fitting::<S>(records) == records.len()
}

/// The number of records that fit into one atomic batch.
fn fitting<S: Service>(records: &[RecordOf<S>]) -> usize {
    let mut bytes = 0;
    let fitting = records.iter().take(MAX_RECORDS_PER_BATCH).take_while(|record| {
        bytes += S::size(record);
        bytes <= MAX_BATCH_BYTES
    });
    fitting.count()
}
