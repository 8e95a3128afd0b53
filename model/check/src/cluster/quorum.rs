//! The controllers over a simplified quorum: appends, commits and failovers.

use std::cell::RefCell;
use std::rc::Rc;

use crate::Mutated;
use crate::memo::Memo;
use crate::shared::Shared;
use kraft_model::invariant::metadata::{violated, violated_between};
use kraft_model::metadata::config::MIN_INSYNC_REPLICAS;
use kraft_model::metadata::{
    AlterPartition, ConfigChange, ConfigOp, Controller, Effect, Effects, ElectLeaders,
    ElectionType, Event, Notice, ReassignPartition, Request, RequestId, ResourceKind, Response,
    Timer,
};
use kraft_model::{Epoch, NodeId, Offset};

use super::action::Receiver;
use super::config::{ClusterModel, MinIsr};
use super::state::{
    AtFailOver, BROKERS, Batch, ID, LifecycleRequest, Published, State, TOPIC, node, partition,
};

/// Caches the published image after a commit, and the invariant that it violates.
type Publications = Memo<Published, Shared<Controller<Mutated>>, Option<&'static str>>;

thread_local! {
    static STEPS: RefCell<Memo<Controller<Mutated>, Event, Rc<Effects>>> =
        RefCell::new(Memo::new(9));
    static PUBLICATIONS: RefCell<Publications> = RefCell::new(Memo::new(9));
}

impl ClusterModel {
    /// Steps the active controller.
    pub(super) fn control(&self, state: &mut State, event: Event) {
        let active = usize::from(state.quorum.active);
        self.step_controller(state, active, event);
        if self.commits_at_once(state) {
            while !state.quorum.pending.is_empty() {
                self.commit(state);
            }
        }
    }

    /// Without a later failover every appended batch is committed, so it happens at once. Late
    /// responses and late replay are separate steps.
    pub(super) fn commits_at_once(&self, state: &State) -> bool {
        state.left.failovers == 0
    }

    /// Sends a request to a controller. A deposed one responds only if the request appends no
    /// records, because they would never be committed. If it does not respond, the callers undo the
    /// step.
    pub(super) fn request(&self, state: &mut State, to: Receiver, id: RequestId, request: Request) {
        let event = Event::Request { id, request, entropy: 0 };
        match to {
            Receiver::Active => self.control(state, event),
            Receiver::Deposed => {
                let deposed = usize::from(1 - state.quorum.active);
                let mut machine = Controller::clone(&state.quorum.controllers[deposed]);
                let mut fx = Effects::new();
                machine.step(event, &mut fx);
                for effect in fx {
                    if let Effect::Reply { id, response } = effect {
                        self.answer(state, id, response);
                    }
                }
            }
        }
    }

    fn step_controller(&self, state: &mut State, index: usize, event: Event) {
        let fx = STEPS.with_borrow_mut(|steps| {
            steps.step(&mut state.quorum.controllers[index], event, |controller, event| {
                let mut fx = Effects::new();
                controller.step(event, &mut fx);
                Rc::new(fx)
            })
        });
        let is_active = index == usize::from(state.quorum.active);
        for effect in fx.iter() {
            match effect {
                Effect::Append { base, records } => {
                    let batch = Batch { base: *base, records: records.clone() };
                    state.quorum.pending.push(Shared::new(batch));
                }
                Effect::Reply { id, response } => self.answer(state, *id, response.clone()),
                Effect::Violation(invariant) => state.history.violation = Some(invariant),
                Effect::SetTimer(Timer::Session(broker)) if is_active => {
                    state.quorum.has_session_timer[broker.0 as usize] = true;
                }
                Effect::CancelTimer(Timer::Session(broker)) if is_active => {
                    state.quorum.has_session_timer[broker.0 as usize] = false;
                }
                Effect::SetTimer(_) | Effect::CancelTimer(_) | Effect::Service(_) => {}
            }
        }
    }

    /// Commits the first pending batch.
    pub(super) fn commit(&self, state: &mut State) {
        let batch = state.quorum.pending.remove(0);
        let Batch { base, records } = &*batch;
        let end = base.plus(records.len() as i64);
        self.committed(state, Event::Committed { base: *base, records: records.clone(), end });
    }

    /// Both controllers replay the batch, unless the deposed one does not follow yet.
    fn committed(&self, state: &mut State, event: Event) {
        let active = usize::from(state.quorum.active);
        if !state.quorum.deposed_is_unaware {
            self.step_controller(state, 1 - active, event.clone());
        }
        self.step_controller(state, active, event);
        let mut newest = state.quorum.newest().clone();
        let controller = state.quorum.controllers[active].clone();
        let violation = PUBLICATIONS.with_borrow_mut(|publications| {
            publications.step(&mut newest, controller, |newest, controller| {
                let image = controller.committed().clone();
                let violation = violated(&image).or_else(|| violated_between(newest, &image));
                *newest = Published::new(image);
                violation
            })
        });
        state.history.metadata = state.history.metadata.or(violation);
        state.quorum.published.push(newest);
    }

    /// Another node leads the quorum, and has the first `kept` pending batches; the others are
    /// lost. It commits the LeaderChange record of its epoch before its controller becomes active
    /// (Q5).
    pub(super) fn fail_over(&self, state: &mut State, kept: u8, deposed_is_unaware: bool) {
        state.left.failovers -= 1;
        self.learn_of_failover(state);
        let kept: Vec<_> = state.quorum.pending.drain(..).take(usize::from(kept)).collect();
        let old = usize::from(state.quorum.active);
        state.quorum.active = 1 - state.quorum.active;
        state.quorum.deposed_is_unaware = deposed_is_unaware;
        state.quorum.has_session_timer = [false; BROKERS];
        if !deposed_is_unaware {
            self.step_controller(state, old, Event::LostLeadership);
        }
        for batch in kept {
            let Batch { base, records } = &*batch;
            let end = base.plus(records.len() as i64);
            self.committed(state, Event::Committed { base: *base, records: records.clone(), end });
        }
        let end = state.quorum.newest().end;
        let (base, next) = (end, end.plus(1));
        self.committed(state, Event::Committed { base, records: Vec::new(), end: next });
        self.step_controller(state, 1 - old, Event::Lead { epoch: Epoch::default(), next });
        let now = partition(state.quorum.newest());
        state.quorum.at_failover = AtFailOver {
            shrunk_isr: now.isr.len() < now.replicas.len(),
            reassignment: now.is_reassigning(),
        };
    }

    /// The deposed controller learns of its successor, and replays the batches that it has missed.
    pub(super) fn learn_of_failover(&self, state: &mut State) {
        if !std::mem::take(&mut state.quorum.deposed_is_unaware) {
            return;
        }
        let deposed = usize::from(1 - state.quorum.active);
        self.step_controller(state, deposed, Event::LostLeadership);
        // It continues from its committed state.
        let image = state.quorum.newest().image.clone();
        self.step_controller(state, deposed, Event::Loaded(Box::new(image)));
    }

    /// A broker's session expires.
    pub(super) fn expire_session(&self, state: &mut State, broker: usize) {
        state.left.fences -= 1;
        self.run_session_timer(state, broker);
    }

    pub(super) fn run_session_timer(&self, state: &mut State, broker: usize) {
        if std::mem::take(&mut state.quorum.has_session_timer[broker]) {
            self.control(state, Event::Timeout(Timer::Session(node(broker))));
        }
    }

    pub(super) fn elect_preferred(&self, state: &mut State) {
        state.left.elections -= 1;
        let election = ElectLeaders { kind: ElectionType::Preferred, partitions: None };
        self.request(state, Receiver::Active, OPERATOR, Request::ElectLeaders(election));
    }

    pub(super) fn unregister(&self, state: &mut State, broker: usize) {
        state.left.unregistrations -= 1;
        let request = Request::UnregisterBroker { broker: node(broker) };
        self.request(state, Receiver::Active, OPERATOR, request);
    }

    /// The process of a broker is certainly dead.
    pub(super) fn peer_gone(&self, state: &mut State, broker: usize) {
        let registered = state.quorum.controller().latest().broker(node(broker));
        let Some(incarnation) = registered.map(|it| it.incarnation) else { return };
        let broker = node(broker);
        self.control(state, Event::Notice(Notice::PeerGone { broker, incarnation }));
        self.control(state, Event::Timeout(Timer::SuspicionWindow));
    }

    /// An operator orders the next reassignment of the configuration.
    pub(super) fn reassign(&self, state: &mut State) {
        let done = self.left.reassignments - state.left.reassignments;
        state.left.reassignments -= 1;
        let target = self.targets[usize::from(done)];
        let replicas = target.map(|target| target.iter().map(|&id| NodeId(id)).collect());
        let partitions = vec![ReassignPartition { id: ID, replicas }];
        self.request(state, Receiver::Active, OPERATOR, Request::ReassignPartitions { partitions });
    }

    pub(super) fn configure(&self, state: &mut State) {
        let set = |value: i32| ConfigOp::Set(value.to_string());
        let (kind, resource, op) = match self.next_min_isr(state) {
            MinIsr::OfCluster(value) => (ResourceKind::Broker, "", set(value)),
            MinIsr::OfTopic(value) => (ResourceKind::Topic, TOPIC, set(value)),
            MinIsr::Inherited => (ResourceKind::Topic, TOPIC, ConfigOp::Delete),
        };
        state.left.configs -= 1;
        let change = ConfigChange {
            kind,
            resource: resource.to_owned(),
            ops: vec![(MIN_INSYNC_REPLICAS.to_owned(), op)],
            replace: false,
        };
        let request = Request::AlterConfigs { changes: vec![change], validate_only: false };
        self.request(state, Receiver::Active, OPERATOR, request);
    }

    /// The next value for min.insync.replicas.
    pub(super) fn next_min_isr(&self, state: &State) -> MinIsr {
        let made = usize::from(self.left.configs - state.left.configs);
        match self.min_isrs.get(made) {
            Some(&value) => MinIsr::OfCluster(value),
            None => self.min_isr_changes[made - self.min_isrs.len()],
        }
    }

    /// Delivers a response, if its request is still waiting.
    fn answer(&self, state: &mut State, id: RequestId, response: Response) {
        let from = (id & 7) as usize;
        if id & ALTER != 0 {
            self.alteration_decided(state, from, id, response);
        } else if id & REPORT != 0 {
            state.brokers[from].change(|broker| broker.is_reporting = false);
        } else if id & CALL != 0
            && let Some(LifecycleRequest::AwaitingCommit { id: awaited, registers }) =
                state.brokers[from].lifecycle_request
            && awaited == id
        {
            self.on_lifecycle_response(state, from, registers, response);
        }
    }
}

const ALTER: RequestId = 8;
const CALL: RequestId = 16;
/// The response to a request with this id is ignored.
pub(super) const OPERATOR: RequestId = 32;
const REPORT: RequestId = 64;

/// The id of an AlterPartition from this run of the broker.
pub(super) fn alter_id(broker: usize, run: u8) -> RequestId {
    broker as u64 | ALTER | u64::from(run) << 8
}

pub(super) fn report_id(broker: usize) -> RequestId {
    broker as u64 | REPORT
}

pub(super) fn call_id(broker: usize, run: u8) -> RequestId {
    broker as u64 | CALL | u64::from(run) << 8
}

pub(super) fn alter_request(
    broker: usize,
    epoch: kraft_model::BrokerEpoch,
    proposal: kraft_model::metadata::IsrProposal,
) -> Request {
    let partitions = vec![proposal];
    Request::AlterPartition(AlterPartition { broker: node(broker), epoch, partitions })
}

/// The offset of the first record.
pub(super) const START: Offset = Offset::ZERO;
