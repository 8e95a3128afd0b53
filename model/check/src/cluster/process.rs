//! A broker's process: it registers, sends heartbeats, replays the metadata, and stops.

use std::cell::RefCell;
use std::rc::Rc;

use crate::Mutated;
use crate::memo::Memo;
use crate::shared::Shared;
use kraft_model::broker::{Effect, Effects, Event, PreviousEpoch, Timer};
use kraft_model::metadata::{
    BrokerRegistration, Endpoint, Feature, FormatLevel, Inventory, Request, Response,
    SecurityProtocol,
};
use kraft_model::replica;
use kraft_model::replica::small_log::SmallLog;
use kraft_model::replica::{DataLog, Replica, View, initial_high_watermark};
use kraft_model::{BrokerEpoch, ClusterId, DirectoryId, Incarnation, NodeId, Offset};

use super::action::Receiver;
use super::config::ClusterModel;
use super::quorum::call_id;
use super::state::{AlterMessage, Broker, ID, LifecycleRequest, Published, State, Stop, node};

/// The broker machine sees both controllers as this one.
const CONTROLLER: NodeId = NodeId(100);

pub(super) const CLUSTER: ClusterId = ClusterId(1);

thread_local! {
    static STEPS: RefCell<Memo<Broker, Event, Rc<Effects>>> = RefCell::new(Memo::new(9));
}

impl Broker {
    /// A broker that was never started.
    pub fn new(index: usize, image: Shared<Published>) -> Broker {
        Broker {
            stop: Some(Stop::Lossy),
            run: 0,
            lifecycle: kraft_model::broker::Broker::new(node(index), PreviousEpoch::Known),
            registration: BrokerEpoch::NONE,
            previous_epoch: BrokerEpoch::NONE,
            registering: None,
            lifecycle_request: None,
            replayed: image,
            replica: None,
            disk: None,
            checkpoint: Offset::ZERO,
            is_reporting: false,
        }
    }

    /// Ends the process, which loses its memory.
    fn end(&mut self, index: usize, stop: Stop, rules: Mutated) {
        let checkpoint = self.replica.as_ref().map_or(self.checkpoint, Replica::high_watermark);
        let is_intact = matches!(stop, Stop::Clean(_));
        let checkpoint = initial_high_watermark(rules, checkpoint, Offset::ZERO, is_intact);
        let Broker { run, disk, registering, .. } = *self;
        let registering = registering.filter(|_| is_intact);
        let new = Broker::new(index, self.replayed.clone());
        *self = Broker { stop: Some(stop), run, disk, checkpoint, registering, ..new };
    }

    /// How the next process sees the end of this one, if the computer stays up.
    fn stop_without_loss(&self) -> Stop {
        let mut epochs = [self.registration, self.previous_epoch].into_iter();
        epochs.find(|&epoch| epoch != BrokerEpoch::NONE).map_or(Stop::Lossy, Stop::Clean)
    }
}

impl ClusterModel {
    pub(super) fn start(&self, state: &mut State, index: usize) {
        state.brokers[index].change(|broker| {
            let Some(stop) = broker.stop.take() else { return };
            broker.previous_epoch = stop.previous_epoch();
            broker.run += 1;
            let previous = PreviousEpoch::at_start(self.rules, broker.registering.is_some());
            broker.lifecycle = kraft_model::broker::Broker::new(node(index), previous);
            if broker.previous_epoch != BrokerEpoch::NONE {
                broker.registering.get_or_insert(broker.run);
            }
        });
        self.step_lifecycle(state, index, Event::Controller(Some(CONTROLLER)));
        self.step_lifecycle(state, index, Event::Started);
        self.publish(state, index);
    }

    /// Steps the broker machine, and runs its effects.
    fn step_lifecycle(&self, state: &mut State, index: usize, event: Event) {
        let fx = STEPS.with_borrow_mut(|steps| {
            steps.step(&mut state.brokers[index], event, |broker, event| {
                let mut fx = Effects::new();
                broker.lifecycle.step(event, &mut fx);
                broker.lifecycle.forget_irrelevant_state();
                Rc::new(fx)
            })
        });
        for effect in fx.iter().cloned() {
            let set = |broker: &mut Broker| match effect {
                Effect::Register => {
                    broker.lifecycle_request = Some(LifecycleRequest::Register(broker.run));
                }
                Effect::RepeatRegistration => {
                    broker.lifecycle_request = broker.registering.map(LifecycleRequest::Register);
                }
                Effect::StorePreviousEpoch(epoch) => {
                    (broker.previous_epoch, broker.registering) = (epoch, Some(broker.run));
                }
                Effect::Heartbeat(heartbeat) => {
                    broker.lifecycle_request = Some(LifecycleRequest::Heartbeat(heartbeat))
                }
                Effect::Registered(epoch) => {
                    broker.registration = epoch;
                    (broker.previous_epoch, broker.registering) = (BrokerEpoch::NONE, None);
                }
                // All metadata is replayed: a log without a replica is deleted.
                Effect::Unfenced if broker.replica.is_none() => broker.disk = None,
                _ => {}
            };
            state.brokers[index].change(set);
            match effect {
                Effect::Registered(_) => self.publish(state, index),
                Effect::StorePreviousEpoch(_) => {
                    self.step_lifecycle(state, index, Event::PreviousEpochStored);
                }
                Effect::ExitUncontrolled(None) => {
                    self.stop(state, index, state.brokers[index].stop_without_loss());
                }
                // The logs are flushed before the process exits.
                Effect::Exit(epoch) | Effect::ExitUncontrolled(Some(epoch)) => {
                    let flush = |broker: &mut Broker| broker.disk.as_mut().map(SmallLog::flush);
                    state.brokers[index].change(flush);
                    self.stop(state, index, Stop::Clean(epoch));
                }
                Effect::Refused(_) => {
                    state.history.violation = Some("a broker's registration is refused")
                }
                _ => {}
            }
        }
    }

    /// Sends the broker machine's request, or lets its timer expire first. The controller handles
    /// the request at once.
    pub(super) fn register_or_heartbeat(&self, state: &mut State, index: usize, to: Receiver) {
        let before = (to == Receiver::Deposed).then(|| state.clone());
        self.send_lifecycle_request(state, index, to);
        if let Some(before) = before
            && matches!(
                state.brokers[index].lifecycle_request,
                Some(LifecycleRequest::AwaitingCommit { .. })
            )
        {
            *state = before;
        }
    }

    fn send_lifecycle_request(&self, state: &mut State, index: usize, to: Receiver) {
        if let (None, Some(timer)) =
            (state.brokers[index].lifecycle_request, state.brokers[index].lifecycle.waits_for())
        {
            self.step_lifecycle(state, index, Event::Timeout(timer));
        }
        let Broker { run, lifecycle_request, .. } = *state.brokers[index];
        let (request, registers) = match lifecycle_request {
            Some(LifecycleRequest::Register(run)) => {
                (self.register(&state.brokers[index], index, run), true)
            }
            Some(LifecycleRequest::Heartbeat(heartbeat)) => (Request::Heartbeat(heartbeat), false),
            Some(LifecycleRequest::AwaitingCommit { .. }) | None => return,
        };
        let id = call_id(index, run);
        state.brokers[index].change(|broker| {
            broker.lifecycle_request = Some(LifecycleRequest::AwaitingCommit { id, registers })
        });
        self.request(state, to, id, request);
    }

    /// D1: with the logs that the broker has found.
    fn register(&self, broker: &Broker, index: usize, run: u8) -> Request {
        let registration = registration(index, run, broker.previous_epoch);
        let logs = Inventory::new(broker.disk.map(|_| ID), broker.replayed.end);
        Request::RegisterWithLogs(registration, logs)
    }

    /// The response of the controller.
    pub(super) fn on_lifecycle_response(
        &self,
        state: &mut State,
        index: usize,
        registers: bool,
        response: Response,
    ) {
        state.brokers[index].change(|broker| broker.lifecycle_request = None);
        let event = match response {
            Response::RegisterBroker(answer) => {
                Event::RegisterResponse(Some(answer.map_err(|refusal| refusal.code)))
            }
            Response::Heartbeat(answer) => {
                Event::HeartbeatResponse(Some(answer.map_err(|refusal| refusal.code)))
            }
            _ if registers => Event::RegisterResponse(None),
            _ => Event::HeartbeatResponse(None),
        };
        self.step_lifecycle(state, index, event);
    }

    /// Replays the next committed metadata batch.
    pub(super) fn replay(&self, state: &mut State, index: usize) {
        let Some(image) = next_image(state, index).cloned() else { return };
        state.brokers[index].change(|broker| broker.replayed = image);
        self.publish(state, index);
    }

    /// Passes the image to the replica and the broker machine, if it concerns them. A replica and
    /// its log are created and deleted with the metadata.
    fn publish(&self, state: &mut State, index: usize) {
        let (me, image) = (node(index), state.brokers[index].replayed.clone());
        let registration = state.brokers[index].registration;
        if image.is_current_for(self.rules, me, registration) {
            match view(&image, index) {
                Some(view) => {
                    if state.brokers[index].replica.is_none() {
                        state.brokers[index].change(|broker| self.create_replica(broker, index));
                    }
                    self.step(state, index, replica::Event::View(Box::new(*view)));
                }
                None if state.brokers[index].replica.is_some() => {
                    self.step(state, index, replica::Event::ReplicaRemoved);
                    state.brokers[index].change(|broker| {
                        (broker.replica, broker.disk) = (None, None);
                    });
                }
                None => {}
            }
        }
        let own = image.broker(me).filter(|broker| broker.epoch == registration);
        let fenced = own.map(|broker| broker.fenced);
        self.step_lifecycle(state, index, Event::Metadata { end: image.end, fenced });
    }

    /// Creates the replica, with the log on disk or an empty one.
    fn create_replica(&self, broker: &mut Broker, index: usize) {
        if broker.disk.is_none() {
            broker.checkpoint = Offset::ZERO;
        }
        let log = *broker.disk.get_or_insert_with(SmallLog::default);
        let checkpoint = std::mem::take(&mut broker.checkpoint);
        let producers = log.producers_at(kraft_model::log::Log::end(&log));
        broker.replica = Some(Replica::new(self.rules, ID, node(index), checkpoint, producers));
    }

    /// Whether the broker's replica would react to the image.
    fn reacts_to(&self, broker: &Broker, index: usize, image: &Published) -> bool {
        if !broker.is_up() || !image.is_current_for(self.rules, node(index), broker.registration) {
            return false;
        }
        match (&broker.replica, view(image, index)) {
            (None, None) => false,
            (Some(replica), Some(view)) => replica.reacts_to(view),
            (None, Some(_)) | (Some(_), None) => true,
        }
    }

    /// Replays images at once if the replica does not react to them, or if the broker is down.
    pub(super) fn replay_irrelevant_images(&self, state: &mut State) {
        for index in 0..state.brokers.len() {
            while let Some(image) = next_image(state, index).cloned() {
                let broker = &state.brokers[index];
                if self.reacts_to(broker, index, &image) {
                    break;
                }
                if broker.is_up() {
                    self.replay(state, index);
                } else {
                    let newest = state.quorum.newest().clone();
                    state.brokers[index].change(|broker| broker.replayed = newest);
                }
            }
        }
        let replayed = state.brokers.iter().map(|broker| broker.replayed.end).min();
        let newest = state.quorum.newest().end;
        let is_due = |image: &Shared<Published>| {
            image.end == newest || replayed.is_some_and(|end| image.end > end)
        };
        if !state.quorum.published.iter().all(is_due) {
            state.quorum.published.retain(is_due);
        }
    }

    /// Begins an orderly stop.
    pub(super) fn leave(&self, state: &mut State, index: usize) {
        state.left.clean_stops -= 1;
        self.step_lifecycle(state, index, Event::Stop);
    }

    /// Kills the process. The machine stays up.
    pub(super) fn kill(&self, state: &mut State, index: usize) {
        state.left.kills -= 1;
        self.stop(state, index, state.brokers[index].stop_without_loss());
    }

    /// The machine loses power. The process can be running or not.
    pub(super) fn crash(&self, state: &mut State, index: usize, kept: u8) {
        state.left.lossy_stops -= 1;
        state.brokers[index].change(|broker| {
            if let Some(log) = &mut broker.disk {
                log.lose_tail(kept);
            }
        });
        self.stop(state, index, Stop::Lossy);
    }

    /// Ends the process. An AlterPartition that it has sent can still arrive.
    fn stop(&self, state: &mut State, index: usize, stop: Stop) {
        state.brokers[index].change(|broker| broker.end(index, stop, self.rules));
        if !matches!(state.alters[index].as_deref(), Some(AlterMessage::Request { .. })) {
            state.alters[index] = None;
        }
    }

    /// Whether the broker has a request with an effect beyond extending its session.
    pub(super) fn has_lifecycle_request(&self, state: &State, index: usize) -> bool {
        let broker = &state.brokers[index];
        match broker.lifecycle_request {
            Some(LifecycleRequest::AwaitingCommit { .. }) => return false,
            Some(_) => return true,
            None => {}
        }
        let waits =
            matches!(broker.lifecycle.waits_for(), Some(Timer::Heartbeat { .. } | Timer::Retry));
        let latest = state.quorum.controller().latest();
        let is_fenced = latest.broker(node(index)).is_none_or(|it| it.fenced);
        let somebody_stops =
            || latest.brokers.values().any(|it| it.in_controlled_shutdown && !it.fenced);
        let unregistered = broker.lifecycle.epoch().is_none();
        waits
            && (is_fenced || unregistered || broker.lifecycle.wants_shutdown() || somebody_stops())
    }
}

/// The broker's view of the partition, if the image assigns it a replica.
fn view(image: &Published, index: usize) -> Option<&View> {
    image.view.as_ref().filter(|view| view.partition.replicas.contains(&node(index)))
}

pub(super) fn next_image(state: &State, index: usize) -> Option<&Shared<Published>> {
    let replayed = state.brokers[index].replayed.end;
    state.quorum.published.iter().find(|image| image.end > replayed)
}

fn registration(index: usize, run: u8, previous_epoch: BrokerEpoch) -> BrokerRegistration {
    let endpoint = Endpoint {
        listener: String::new(),
        host: String::new(),
        port: 0,
        protocol: SecurityProtocol::Plaintext,
    };
    BrokerRegistration {
        cluster: CLUSTER,
        broker: node(index),
        incarnation: Incarnation(u128::from(run)),
        endpoints: vec![endpoint],
        features: Feature::registered(FormatLevel::NEWEST),
        rack: None,
        directories: vec![DirectoryId(index as u128 + 1)],
        previous_epoch,
        damaged: false,
    }
}
