//! The model's name, its bounds and its steps in words.

use std::fmt::Write;

use kraft_model::broker::{Effect, Event, Timer};
use kraft_model::metadata::BrokerHeartbeat;

use crate::Checked;
use crate::frame::rule_of;

use super::config::LifecycleModel;
use super::invariants::INVARIANTS;
use super::process::Call;
use super::state::{Action, State};

impl Checked for LifecycleModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        let processes = match self {
            LifecycleModel { has_rival: true, .. } => "2 processes with the same id",
            LifecycleModel { is_unfinished: true, .. } => {
                "1 process after an unfinished registration"
            }
            _ => "1 process",
        };
        let stop = if self.stops { ", a shutdown" } else { "" };
        format!("{processes}, 1 controller{stop}, faults: {}", self.faults)
    }

    fn describe_step(&self, before: &State, action: &Action, after: &State) -> String {
        let mut text = sentence(*action);
        for (at, (before, after)) in before.processes.iter().zip(&after.processes).enumerate() {
            let _ = match after.call.as_ref().filter(|_| after.call != before.call) {
                Some(Call::Register { is_repetition: false }) => write!(text, "\nit registers"),
                Some(Call::Register { .. }) => write!(text, "\nit repeats a registration"),
                Some(Call::Heartbeat(sent)) => write!(text, "\nit sends {}", heartbeat(sent)),
                Some(Call::Answered(event)) => write!(text, "\nit responds {}", response(event)),
                None => Ok(()),
            };
            if after.timers != before.timers {
                let timers: Vec<_> = after.timers.iter().copied().map(timer_name).collect();
                let _ = write!(text, "\ntimers of process {at}: [{}]", timers.join(", "));
            }
            if after.serves != before.serves {
                text += "\nit begins to serve";
            }
            if let Some(end) = after.end.as_ref().filter(|_| before.end.is_none()) {
                let _ = match end {
                    Effect::Exit(epoch) => {
                        write!(text, "\nit completes its controlled shutdown in epoch {epoch}")
                    }
                    Effect::Refused(error) => write!(text, "\nit exits because of {error}"),
                    _ => write!(text, "\nit exits without a controlled shutdown"),
                };
            }
        }
        text
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}

fn sentence(action: Action) -> String {
    match action {
        Action::Start(at) => format!("process {at} has recovered its logs"),
        Action::Learn(at, Some(id)) => {
            format!("process {at} learns that controller {id} is active")
        }
        Action::Learn(at, None) => format!("process {at} knows no active controller"),
        Action::Handle(at) => format!("the controller handles the request of process {at}"),
        Action::Receive(at) => format!("process {at} receives the response"),
        Action::Fail(at) => format!("the request of process {at} fails"),
        Action::Timeout(at, timer) => {
            format!("the {} timer of process {at} expires", timer_name(timer))
        }
        Action::Replay(at) => format!("process {at} replays a metadata batch"),
        Action::Store(at) => format!("process {at} has stored the previous epoch"),
        Action::Stop(at) => format!("process {at} is asked to stop"),
        Action::ExpireSession => "the broker's session expires".to_owned(),
        Action::Unregister => "an operator unregisters the broker".to_owned(),
    }
}

fn heartbeat(sent: &BrokerHeartbeat) -> String {
    let BrokerHeartbeat { epoch, metadata_offset, .. } = sent;
    let fence = if sent.want_fence { ", asking to be fenced" } else { "" };
    let stop = if sent.want_shutdown { ", asking to shut down" } else { "" };
    format!("a heartbeat with epoch {epoch} and metadata offset {metadata_offset}{fence}{stop}")
}

fn response(event: &Event) -> String {
    match event {
        Event::RegisterResponse(Some(Ok(epoch))) => format!("with the broker epoch {epoch}"),
        Event::HeartbeatResponse(Some(Ok(reply))) => {
            let fenced = if reply.fenced { "fenced" } else { "unfenced" };
            let progress = if reply.is_caught_up { "caught up" } else { "behind" };
            let stop = if reply.should_shut_down { ", and may shut down" } else { "" };
            format!("that the broker is {fenced} and {progress}{stop}")
        }
        Event::RegisterResponse(Some(Err(error))) | Event::HeartbeatResponse(Some(Err(error))) => {
            format!("with {error}")
        }
        _ => "with nothing".to_owned(),
    }
}

fn timer_name(timer: Timer) -> &'static str {
    match timer {
        Timer::Heartbeat { soon: true } => "early heartbeat",
        Timer::Heartbeat { soon: false } => "heartbeat",
        Timer::Retry => "retry",
        Timer::RequestTimeout => "request",
        Timer::Shutdown => "shutdown",
        Timer::ControllerTimeout => "silent controller",
    }
}
