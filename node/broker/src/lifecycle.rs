//! The actor of the broker machine: registration, heartbeats and controlled shutdown.

use std::sync::Arc;
use std::time::Duration;

use actix::{
    Actor, ActorFutureExt, AsyncContext, Context, Handler, Message, Recipient, SpawnHandle,
};
use kraft_base::controller_requests::{self, ControllerRequest};
use kraft_base::mailbox::post_to;
use kraft_base::timers::Timers;
use kraft_base::trace::Recorder;
use kraft_config::NodeConfig;
use kraft_controller::client::ControllerClient;
use kraft_model::broker::{Broker, Effect, Effects, Event, PreviousEpoch, Start, Timer};
use kraft_model::metadata::{BrokerRegistration, Inventory};
use kraft_model::trace::Track;
use kraft_model::{BrokerEpoch, Incarnation, NodeId, Offset, Shipped};
use kraft_peer::witness;
use tracing::{error, info, warn};

/// Changes of the broker's state, for the supervisor.
#[derive(Message)]
#[rtype(result = "()")]
pub enum Report {
    /// The epoch of an earlier process that has ended while it registered. The supervisor stores it, and answers with
    /// [`Input::PreviousEpochStored`].
    PreviousEpoch(BrokerEpoch),
    /// The broker is registered with this epoch. Fetch and AlterPartition requests contain it.
    Registered(BrokerEpoch),
    /// The broker was unfenced for the first time: logs without a partition can be sorted out.
    Unfenced,
    /// The process can exit, with this epoch in the clean-shutdown file.
    Exit(Option<BrokerEpoch>),
    /// The controller will never accept this broker.
    Refused(String),
    /// The process must stop.
    Fatal(String),
}

pub struct Lifecycle {
    config: Arc<NodeConfig>,
    machine: Broker,
    recorder: Recorder,
    track: Option<Track>,
    registration: BrokerRegistration,
    inventory: Option<Inventory>,
    /// An earlier process that has ended while it registered (L6).
    unfinished: Option<Incarnation>,
    controller: ControllerClient,
    supervisor: Recipient<Report>,
    timers: Timers<TimerKey>,
    /// The request in flight.
    in_flight: Option<SpawnHandle>,
    /// The message with which the controller last refused a registration.
    refusal: String,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum TimerKey {
    Heartbeat,
    Retry,
    RequestTimeout,
    Shutdown,
    ControllerTimeout,
}

/// The time after which a request to the controller is repeated.
const REQUEST_TIMEOUT: Duration = Duration::from_millis(1_500);
/// The longest time without a response from any controller during a shutdown. It is enough for a
/// request to the old controller and an election with default settings.
const CONTROLLER_TIMEOUT: Duration = Duration::from_secs(5);
/// The time between attempts to register, and between heartbeats while the broker is fenced or
/// stops.
const SOON: Duration = Duration::from_millis(15);

impl Lifecycle {
    pub fn new(
        config: Arc<NodeConfig>,
        registration: BrokerRegistration,
        unfinished: Option<Incarnation>,
        controller: ControllerClient,
        supervisor: Recipient<Report>,
        mut recorder: Recorder,
    ) -> Lifecycle {
        let me = config.node_id;
        let previous_epoch = PreviousEpoch::at_start(Shipped, unfinished.is_some());
        Lifecycle {
            machine: Broker::new(me, previous_epoch),
            track: recorder.begin(&(), || Start { me, previous_epoch }),
            recorder,
            config,
            registration,
            inventory: None,
            unfinished,
            controller,
            supervisor,
            timers: Timers::default(),
            in_flight: None,
            refusal: String::new(),
        }
    }

    /// D1: with this, a loss counts only for the logs that have it.
    #[must_use]
    pub fn with_inventory(self, inventory: Option<Inventory>) -> Lifecycle {
        Lifecycle { inventory, ..self }
    }

    fn step(&mut self, event: Event, context: &mut Context<Self>) {
        let mut effects = Effects::new();
        self.recorder.step(&mut self.track, &mut self.machine, &mut (), event, &mut effects);
        if let Err(error) = self.recorder.write() {
            return self.report(Report::Fatal(format!("the trace cannot be written: {error}")));
        }
        effects.into_iter().for_each(|effect| self.run(effect, context));
    }

    fn run(&mut self, effect: Effect, context: &mut Context<Self>) {
        match effect {
            Effect::Register => self.register(self.registration.incarnation, context),
            Effect::RepeatRegistration => {
                self.register(self.unfinished.unwrap_or(self.registration.incarnation), context);
            }
            Effect::StorePreviousEpoch(epoch) => {
                self.registration.previous_epoch = epoch;
                self.report(Report::PreviousEpoch(epoch));
            }
            Effect::Heartbeat(heartbeat) => {
                self.send_request(
                    controller_requests::heartbeat(heartbeat),
                    context,
                    |_, answer| {
                        Event::HeartbeatResponse(
                            answer.map(|it| it.map_err(|refusal| refusal.code)),
                        )
                    },
                );
            }
            Effect::SetTimer(timer) => self.set_timer(timer, context),
            Effect::CancelTimer(timer) => self.timers.cancel(context, key(timer)),
            Effect::Registered(epoch) => {
                info!(%epoch, "registered with the controller");
                self.report(Report::Registered(epoch));
            }
            Effect::Unfenced => {
                info!("unfenced by the controller");
                self.report(Report::Unfenced);
            }
            Effect::Exit(epoch) => {
                witness::with(|witness| witness.may_stop(self.config.node_id, epoch));
                self.report(Report::Exit(Some(epoch)));
            }
            Effect::ExitUncontrolled(epoch) => {
                warn!(
                    "stopping without a controlled shutdown: the controllers have not moved the leaderships in time"
                );
                self.report(Report::Exit(epoch));
            }
            Effect::Refused(code) => {
                error!(%code, "the controller refuses this broker: {}", self.refusal);
                self.report(Report::Refused(format!("{code}: {}", self.refusal)));
            }
        }
    }

    fn report(&self, report: Report) {
        post_to(&self.supervisor, report);
    }

    fn register(&mut self, incarnation: Incarnation, context: &mut Context<Self>) {
        let registration = BrokerRegistration { incarnation, ..self.registration.clone() };
        let request = match self.inventory.clone() {
            Some(inventory) => controller_requests::register_with_logs(registration, inventory),
            None => controller_requests::register_broker(registration),
        };
        self.send_request(request, context, |actor, response| {
            let answer = match response {
                Some(Ok(epoch)) => Some(Ok(epoch)),
                Some(Err(refusal)) => {
                    warn!(code = %refusal.code, "not registered: {}", refusal.message);
                    actor.refusal = refusal.message;
                    Some(Err(refusal.code))
                }
                None => None,
            };
            Event::RegisterResponse(answer)
        });
    }

    /// The machine has one request in flight at a time. A new one replaces it, and the old one is
    /// not sent to the next controller. `event` gets `None` if no controller has decided in time.
    fn send_request<T: 'static>(
        &mut self,
        request: ControllerRequest<T>,
        context: &mut Context<Self>,
        event: impl FnOnce(&mut Self, Option<T>) -> Event + 'static,
    ) {
        let controller = self.controller.clone();
        let response = async move { controller.call(request, REQUEST_TIMEOUT).await.ok() };
        let then = |response, actor: &mut Self, context: &mut Context<Self>| {
            let event = event(actor, response);
            actor.step(event, context);
        };
        let in_flight = context.spawn(actix::fut::wrap_future::<_, Self>(response).map(then));
        if let Some(before) = self.in_flight.replace(in_flight) {
            context.cancel_future(before);
        }
    }

    fn set_timer(&mut self, timer: Timer, context: &mut Context<Self>) {
        let after = match timer {
            Timer::Heartbeat { soon: true } | Timer::Retry => SOON,
            Timer::Heartbeat { soon: false } => self.config.broker_heartbeat_interval,
            Timer::RequestTimeout => REQUEST_TIMEOUT,
            Timer::Shutdown => self.config.controlled_shutdown_timeout,
            Timer::ControllerTimeout => CONTROLLER_TIMEOUT,
        };
        let slot = key(timer);
        self.timers.set(context, slot, after, move |actor, context| {
            actor.timers.fired(slot);
            actor.step(Event::Timeout(timer), context);
        });
    }
}

fn key(timer: Timer) -> TimerKey {
    match timer {
        Timer::Heartbeat { .. } => TimerKey::Heartbeat,
        Timer::Retry => TimerKey::Retry,
        Timer::RequestTimeout => TimerKey::RequestTimeout,
        Timer::Shutdown => TimerKey::Shutdown,
        Timer::ControllerTimeout => TimerKey::ControllerTimeout,
    }
}

impl Actor for Lifecycle {
    type Context = Context<Self>;

    fn started(&mut self, context: &mut Self::Context) {
        self.step(Event::Started, context);
    }
}

/// Events for the broker machine from the rest of the process.
#[derive(Message)]
#[rtype(result = "()")]
pub enum Input {
    Controller(Option<NodeId>),
    Metadata { end: Offset, fenced: Option<bool> },
    PreviousEpochStored,
    Stop,
}

impl Handler<Input> for Lifecycle {
    type Result = ();

    fn handle(&mut self, input: Input, context: &mut Self::Context) {
        let event = match input {
            Input::Controller(leader) => Event::Controller(leader),
            Input::Metadata { end, fenced } => Event::Metadata { end, fenced },
            Input::PreviousEpochStored => Event::PreviousEpochStored,
            Input::Stop => Event::Stop,
        };
        self.step(event, context);
    }
}
