//! Registration, heartbeats and controlled shutdown.

use crate::metadata::{BrokerHeartbeat, HeartbeatReply};
use crate::{BrokerEpoch, ErrorCode, NodeId, Offset, variants};

use super::{Effect, Effects, Event, PreviousEpoch, Timer};

/// Refusals after which the broker tries again at once. Usually the controller notices in some
/// milliseconds that this broker's previous process is dead.
const QUICK_DUPLICATES: u8 = 40;

/// The number of refusals after which another running process must have the same id. The attempts
/// after the quick ones come as often as heartbeats, so with default settings they last for three
/// sessions of the previous process.
const MAX_DUPLICATES: u8 = QUICK_DUPLICATES + 14;

/// A broker as the controllers know it: its registration and its heartbeats.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Broker {
    me: NodeId,
    state: State,
    /// The logs are recovered and the listeners are bound. Before that, the broker sends no
    /// requests.
    ready: bool,
    controller: Option<NodeId>,
    previous_epoch: PreviousEpoch,
    epoch: Option<BrokerEpoch>,
    metadata_end: Offset,
    /// The metadata offset in the last heartbeat.
    pub(super) reported_end: Offset,
    /// The request in flight. There is one at most.
    in_flight: Option<Request>,
    /// The timer before the next request, if none is in flight.
    pub(super) timer: Option<Timer>,
    /// Send the next heartbeat as soon as the request in flight has its response.
    heartbeat_is_due: bool,
    serving: bool,
    /// The broker is fenced in the metadata while it runs, and has sent a heartbeat because of
    /// that.
    known_fenced: bool,
    pub(super) want_shutdown: bool,
    duplicates: u8,
}

/// | state | for the controllers the broker is | ends when it is |
/// |---|---|---|
/// | `Starting` | not registered | registered |
/// | `Recovering` | fenced, and catches up | unfenced |
/// | `Running` | unfenced, or fenced temporarily | unregistered, or stops |
/// | `ControlledShutdown` | active until its leaderships have moved | complete, or takes too long |
/// | `Stopped` | | never |
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum State {
    Starting,
    Recovering,
    Running,
    ControlledShutdown,
    Stopped,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Request {
    Register,
    Heartbeat,
}

impl Broker {
    pub fn new(me: NodeId, previous_epoch: PreviousEpoch) -> Broker {
        Broker {
            me,
            state: State::Starting,
            ready: false,
            controller: None,
            previous_epoch,
            epoch: None,
            metadata_end: Offset::ZERO,
            reported_end: Offset::ZERO,
            in_flight: None,
            timer: None,
            heartbeat_is_due: false,
            serving: false,
            known_fenced: false,
            want_shutdown: false,
            duplicates: 0,
        }
    }

    /// For metrics and logs.
    pub fn state(&self) -> State {
        match self.state {
            State::Recovering | State::Running if self.want_shutdown => State::ControlledShutdown,
            state => state,
        }
    }

    /// The broker's epoch, if it is registered.
    pub fn epoch(&self) -> Option<BrokerEpoch> {
        self.epoch
    }

    /// Handles an event, and appends its effects to `fx`.
    pub fn step(&mut self, event: Event, fx: &mut Effects) {
        if self.state == State::Stopped {
            return;
        }
        variants::note(&event);
        match event {
            Event::Started => {
                self.ready = true;
                self.send_request(fx);
            }
            Event::Controller(controller) => self.on_controller(controller, fx),
            Event::RegisterResponse(answer) => {
                if self.end_request(Request::Register, fx) {
                    self.on_registered(answer, fx);
                }
            }
            Event::HeartbeatResponse(answer) => {
                if self.end_request(Request::Heartbeat, fx) {
                    self.on_heartbeat_response(answer, fx);
                }
            }
            Event::Metadata { end, fenced } => self.on_metadata(end, fenced, fx),
            Event::Stop => self.on_stop(fx),
            Event::Timeout(timer) => self.on_timeout(timer, fx),
            Event::PreviousEpochStored => {
                self.previous_epoch = PreviousEpoch::Known;
                self.send_request(fx);
            }
        }
        variants::note_each(fx);
    }

    /// Requests to the previous controller are abandoned.
    fn on_controller(&mut self, controller: Option<NodeId>, fx: &mut Effects) {
        if self.controller == controller {
            return;
        }
        self.controller = controller;
        if self.in_flight.take().is_some() {
            fx.push(Effect::CancelTimer(Timer::RequestTimeout));
        }
        self.send_request(fx);
    }

    fn on_registered(&mut self, answer: Option<Result<BrokerEpoch, ErrorCode>>, fx: &mut Effects) {
        match answer {
            Some(Ok(epoch)) if self.previous_epoch == PreviousEpoch::Unknown => {
                self.previous_epoch = PreviousEpoch::Storing;
                fx.push(Effect::StorePreviousEpoch(epoch));
            }
            Some(Ok(epoch)) => {
                self.duplicates = 0;
                self.epoch = Some(epoch);
                self.state = State::Recovering;
                fx.push(Effect::Registered(epoch));
                self.send_request(fx);
            }
            Some(Err(ErrorCode::DuplicateBrokerRegistration))
                if self.duplicates < MAX_DUPLICATES =>
            {
                // The session of this broker's previous process must expire first (B1).
                self.duplicates += 1;
                let is_quick = self.duplicates <= QUICK_DUPLICATES;
                let timer = if is_quick { Timer::Retry } else { Timer::Heartbeat { soon: false } };
                self.wait(timer, fx);
            }
            Some(Err(error)) if is_final(error) => {
                self.stop(Effect::Refused(error), fx);
            }
            Some(Err(_)) | None => self.wait(Timer::Retry, fx),
        }
    }

    fn on_heartbeat_response(
        &mut self,
        answer: Option<Result<HeartbeatReply, ErrorCode>>,
        fx: &mut Effects,
    ) {
        match answer {
            Some(Ok(reply)) => self.on_heartbeat_reply(reply, fx),
            Some(Err(ErrorCode::StaleBrokerEpoch | ErrorCode::BrokerIdNotRegistered)) => {
                // The broker was unregistered. The same process can register again.
                self.epoch = None;
                self.state = State::Starting;
                self.send_request(fx);
            }
            Some(Err(_)) | None => self.wait(Timer::Retry, fx),
        }
    }

    fn on_heartbeat_reply(&mut self, reply: HeartbeatReply, fx: &mut Effects) {
        if let Some(epoch) = self.epoch.filter(|_| reply.should_shut_down && self.want_shutdown) {
            return self.stop(Effect::Exit(epoch), fx);
        }
        if self.want_shutdown {
            fx.push(Effect::SetTimer(Timer::ControllerTimeout));
        }
        // Before the broker has replayed its registration, it may not know all its partitions.
        if !reply.fenced && self.has_replayed_registration() {
            self.run(fx);
        }
        let soon = reply.fenced || self.want_shutdown;
        if std::mem::take(&mut self.heartbeat_is_due)
            || (self.has_caught_up_since_heartbeat() && !self.want_shutdown)
        {
            self.send_request(fx);
        } else {
            self.wait(Timer::Heartbeat { soon }, fx);
        }
    }

    /// The controller unfences a broker only when it has replayed its own registration (B2). So the
    /// broker reports that at once.
    fn on_metadata(&mut self, end: Offset, fenced: Option<bool>, fx: &mut Effects) {
        self.metadata_end = end;
        match (self.state, fenced) {
            (State::Recovering, Some(false)) => self.run(fx),
            (State::Recovering, _)
                if self.has_caught_up_since_heartbeat() && self.in_flight.is_none() =>
            {
                self.send_request(fx)
            }
            (State::Running, Some(true)) if !self.known_fenced => {
                // The controller considers this broker dead. A heartbeat corrects that.
                self.known_fenced = true;
                self.send_heartbeat_at_once(fx);
            }
            _ => {}
        }
        if fenced == Some(false) {
            self.known_fenced = false;
        }
    }

    /// Whether the broker has replayed its registration since the last heartbeat.
    fn has_caught_up_since_heartbeat(&self) -> bool {
        self.state == State::Recovering
            && self.has_replayed_registration()
            && self.epoch.is_some_and(|epoch| self.reported_end.0 <= epoch.0)
    }

    /// The epoch is the offset of the registration record.
    fn has_replayed_registration(&self) -> bool {
        self.epoch.is_some_and(|epoch| self.metadata_end.0 > epoch.0)
    }

    fn run(&mut self, fx: &mut Effects) {
        self.state = State::Running;
        if !self.serving {
            self.serving = true;
            fx.push(Effect::Unfenced);
        }
    }

    /// Starts a controlled shutdown if the broker is registered. It continues while a controller
    /// answers. If none does, the next active controller fences this broker and moves its
    /// leaderships.
    fn on_stop(&mut self, fx: &mut Effects) {
        if self.want_shutdown {
            return;
        }
        self.want_shutdown = true;
        if self.epoch.is_none() {
            return self.stop(Effect::ExitUncontrolled(None), fx);
        }
        fx.push(Effect::SetTimer(Timer::Shutdown));
        fx.push(Effect::SetTimer(Timer::ControllerTimeout));
        self.send_heartbeat_at_once(fx);
    }

    fn on_timeout(&mut self, timer: Timer, fx: &mut Effects) {
        variants::note(&timer);
        match timer {
            Timer::Shutdown | Timer::ControllerTimeout if self.want_shutdown => {
                self.stop(Effect::ExitUncontrolled(self.epoch), fx);
            }
            Timer::RequestTimeout if self.in_flight.take().is_some() => self.wait(Timer::Retry, fx),
            Timer::Retry | Timer::Heartbeat { .. } if self.timer == Some(timer) => {
                self.timer = None;
                self.send_request(fx);
            }
            _ => {}
        }
    }

    fn send_heartbeat_at_once(&mut self, fx: &mut Effects) {
        if self.in_flight.is_some() {
            self.heartbeat_is_due = true;
        } else {
            self.send_request(fx);
        }
    }

    /// Sends the next request to the active controller. If none is known, it is sent to the next
    /// one.
    fn send_request(&mut self, fx: &mut Effects) {
        if let Some(timer) = self.timer.take() {
            fx.push(Effect::CancelTimer(timer));
        }
        if !self.ready || self.controller.is_none() || self.in_flight.is_some() {
            return;
        }
        self.heartbeat_is_due = false;
        match self.epoch {
            None => {
                fx.push(match self.previous_epoch {
                    PreviousEpoch::Unknown => Effect::RepeatRegistration,
                    PreviousEpoch::Storing => return,
                    PreviousEpoch::Known => Effect::Register,
                });
                self.in_flight = Some(Request::Register);
            }
            Some(epoch) => {
                self.in_flight = Some(Request::Heartbeat);
                self.reported_end = self.metadata_end;
                fx.push(Effect::Heartbeat(BrokerHeartbeat {
                    broker: self.me,
                    epoch,
                    metadata_offset: self.metadata_end,
                    want_fence: false,
                    want_shutdown: self.want_shutdown,
                }));
            }
        }
        fx.push(Effect::SetTimer(Timer::RequestTimeout));
    }

    fn wait(&mut self, timer: Timer, fx: &mut Effects) {
        self.timer = Some(timer);
        fx.push(Effect::SetTimer(timer));
    }

    /// Ends the request in flight if it is `request`. Returns false for a late response to an
    /// abandoned request.
    fn end_request(&mut self, request: Request, fx: &mut Effects) -> bool {
        let is_in_flight = self.in_flight == Some(request);
        if is_in_flight {
            self.in_flight = None;
            fx.push(Effect::CancelTimer(Timer::RequestTimeout));
        }
        is_in_flight
    }

    fn stop(&mut self, last: Effect, fx: &mut Effects) {
        let request = self.in_flight.take().map(|_| Timer::RequestTimeout);
        let shutdown =
            [Timer::Shutdown, Timer::ControllerTimeout].into_iter().filter(|_| self.want_shutdown);
        for timer in [request, self.timer.take()].into_iter().flatten().chain(shutdown) {
            fx.push(Effect::CancelTimer(timer));
        }
        self.state = State::Stopped;
        fx.push(last);
    }
}

/// Errors that do not go away if the broker tries again.
fn is_final(error: ErrorCode) -> bool {
    matches!(
        error,
        ErrorCode::DuplicateBrokerRegistration
            | ErrorCode::InconsistentClusterId
            | ErrorCode::InvalidRegistration
            | ErrorCode::InvalidRequest
            | ErrorCode::InvalidConfig
            | ErrorCode::UnsupportedVersion
    )
}
