//! The model's name, its bounds and its steps in words.

use std::fmt::Write;

use crate::Checked;
use crate::consumers::{self, numbers};
use crate::frame::rule_of;
use crate::group::words::{classic_state, double_readers, joined};

use super::actions::Action;
use super::config::MigrationModel;
use super::invariants::INVARIANTS;
use super::state::{Received, Speaks, State, Step};

impl Checked for MigrationModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        let kind = if self.is_cooperative { "cooperative" } else { "eager" };
        let (partitions, epochs, left) = (self.partitions, self.epochs, self.left);
        format!(
            "1 classic consumer ({kind}) and 1 of the consumer protocol, {partitions} partitions, \
             {epochs} group epochs, {} sessions run out, {} members leave, committed at once",
            left.silences, left.leaves
        )
    }

    fn describe_step(&self, before: &State, action: &Action, after: &State) -> String {
        let mut text = sentence(before, *action);
        let (was, is) = (view(before), view(after));
        for (was, is) in was.into_iter().zip(is).filter(|(was, is)| was != is) {
            let _ = write!(text, "\n{was} -> {is}");
        }
        text
    }

    fn evidence(&self, state: &State) -> Vec<String> {
        let reader = |speaks, owns| (name(speaks), if state.is_member(speaks) { owns } else { 0 });
        double_readers(&[
            reader(Speaks::Classic, state.classic.owns),
            reader(Speaks::Consumer, state.consumer.member.owns),
        ])
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}

fn name(speaks: Speaks) -> &'static str {
    match speaks {
        Speaks::Classic => "the classic client",
        Speaks::Consumer => "the client of the consumer protocol",
    }
}

fn sentence(state: &State, action: Action) -> String {
    match action {
        Action::Start(it) => format!("{} starts", name(it)),
        Action::Send(it @ Speaks::Classic) => {
            let request = match state.classic.step {
                Step::Off => "nothing",
                Step::Join => "JoinGroup",
                Step::Sync => "SyncGroup",
                Step::Heartbeat => "a heartbeat",
            };
            format!("{} sends {request}", name(it))
        }
        Action::Send(it @ Speaks::Consumer) => format!("{} sends a heartbeat", name(it)),
        Action::Receive(it @ Speaks::Classic) => {
            format!("{} receives {}", name(it), received(state.classic.response))
        }
        Action::Receive(it @ Speaks::Consumer) => {
            format!("{} receives {}", name(it), consumers::received(state.consumer.response))
        }
        Action::Leave(it) => format!("{} leaves", name(it)),
        Action::SessionEnds(it) => format!("the session of {} ends", name(it)),
        Action::JoinEnds => "the new group waits for no further members".to_owned(),
    }
}

fn received(response: Option<Received>) -> String {
    match response {
        Some(Received::Joined { generation, leads }) => joined(generation.into(), leads),
        Some(Received::Assigned(owns)) => format!("the partitions {}", numbers(owns)),
        Some(Received::Rebalance) => "REBALANCE_IN_PROGRESS".to_owned(),
        Some(Received::IllegalGeneration) => "ILLEGAL_GENERATION".to_owned(),
        Some(Received::Unknown) => "UNKNOWN_MEMBER_ID".to_owned(),
        None => "nothing".to_owned(),
    }
}

/// The group and what the clients read.
fn view(state: &State) -> [String; 3] {
    let group = match (state.live(), state.group()) {
        (Some(group), _) => format!("classic, {}", classic_state(group)),
        (None, Some(group)) => format!("consumer, epoch {}", group.epoch().epoch),
        (None, None) => "nothing".to_owned(),
    };
    let (classic, consumer) = (numbers(state.classic.owns), numbers(state.consumer.member.owns));
    [
        format!("group: {group}"),
        format!("{} reads {classic}", name(Speaks::Classic)),
        format!("{} reads {consumer}", name(Speaks::Consumer)),
    ]
}
