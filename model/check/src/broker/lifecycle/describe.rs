//! The model's name, its bounds and its steps in words.

use std::fmt::Write;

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
                Some(Call::Heartbeat(it)) => write!(text, "\nit sends {it:?}"),
                Some(Call::Answered(it)) => write!(text, "\nit responds with {it:?}"),
                None => Ok(()),
            };
            if after.timers != before.timers {
                let _ = write!(text, "\ntimers of process {at}: {:?}", after.timers);
            }
            if after.serves != before.serves {
                text += "\nit begins to serve";
            }
            if let Some(end) = after.end.as_ref().filter(|_| before.end.is_none()) {
                let _ = write!(text, "\nit ends with {end:?}");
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
        Action::Timeout(at, timer) => format!("the timer {timer:?} of process {at} expires"),
        Action::Replay(at) => format!("process {at} replays a metadata batch"),
        Action::Store(at) => format!("process {at} has stored the previous epoch"),
        Action::Stop(at) => format!("process {at} is asked to stop"),
        Action::ExpireSession => "the broker's session expires".to_owned(),
        Action::Unregister => "an operator unregisters the broker".to_owned(),
    }
}
