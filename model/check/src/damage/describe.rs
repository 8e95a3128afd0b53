//! The model's name, its bounds and its steps in words.

use kraft_model::invariant::replica::electable;
use kraft_model::log::Log;

use crate::frame::{after_given, rule_of};
use crate::observed::Observed;
use crate::scene::{Node, Scene, lacking};
use crate::{Checked, StepCheck};

use super::DamageModel;
use super::actions::{Action, Harm};
use super::controller::{BROKERS, node};
use super::invariants::INVARIANTS;
use super::state::{Broker, Budget, State};

impl Checked for DamageModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        let DamageModel { min_isr, leader_epochs, .. } = self;
        let Budget { appends, stops, harms, deletions, resends, holes } = self.left;
        let more = match resends + holes {
            0 => String::new(),
            _ => format!(", {resends} resends, {holes} damaged records"),
        };
        let given = after_given(self.prelude);
        format!(
            "{BROKERS} brokers, 2 partitions, min.insync.replicas {min_isr}, {appends} records, {leader_epochs} leader \
             epochs, {stops} stops, {harms} lost logs, {deletions} deletions{more}{given}"
        )
    }

    fn describe_step(&self, before: &State, action: &Action, after: &State) -> String {
        sentence(*action) + &self.scene(after).changes_since(&self.scene(before))
    }

    fn given_steps(&self) -> Vec<String> {
        self.prelude.iter().copied().map(sentence).collect()
    }

    fn scene(&self, state: &State) -> Scene {
        let brokers = (0..BROKERS).map(|index| broker(index, &state.brokers[index]));
        let controller = Node::controller(&state.controller.partition, &[]);
        let other = Node {
            name: "other partition".to_owned(),
            ..Node::controller(&state.controller.other, &[])
        };
        Scene { nodes: brokers.chain([controller, other]).collect() }
    }

    fn evidence(&self, state: &State) -> Vec<String> {
        let observed = Observed { shown: state.history.committed, ..Observed::default() };
        let mut members = electable(&state.controller.partition).to_vec();
        members.retain(|id| state.brokers[id.0 as usize].stopped.is_none());
        lacking(&observed, &members, &|id| state.brokers[id.0 as usize].log)
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }

    fn step_check(&self) -> StepCheck {
        // A loss that the controller learns of is part of the proof.
        let all_show = self.harms.iter().all(|it| matches!(it, Harm::Lost | Harm::Vanished));
        let is_covered = all_show && i32::from(self.left.harms) < self.min_isr;
        if self.left.harms == 0 || is_covered { StepCheck::Strict } else { StepCheck::MayDepart }
    }
}

fn broker(index: usize, Broker { stopped, replica, log, has_hole }: &Broker) -> Node {
    let mut shown = Node::broker(node(index), stopped.is_none().then_some(replica), log);
    shown.facts.extend((log.start().0 > 0).then(|| format!("log starts at {}", log.start())));
    shown.facts.extend(has_hole.then(|| "first record damaged".to_owned()));
    shown.with_fault(stopped.map(|_| "down"))
}

fn sentence(action: Action) -> String {
    match action {
        Action::Append(index) => format!("a client sends a record to broker {index}"),
        Action::Replay(index) => format!("broker {index} replays the metadata"),
        Action::Fetch(index) => format!("broker {index} fetches from its leader"),
        Action::Alter(index) => {
            format!("the controller answers the AlterPartition of broker {index}")
        }
        Action::Report(index) => format!("broker {index} reports its log to the controller"),
        Action::Delete(index) => format!("broker {index} deletes all committed records"),
        Action::Stop(index) => format!("broker {index} stops"),
        Action::Harm(index, Harm::Lost) => format!("the log of broker {index} is lost"),
        Action::Harm(index, Harm::Vanished) => {
            format!("the log of broker {index} is lost before its first checkpoint")
        }
        Action::Harm(index, Harm::RolledBack) => {
            format!("the disk of broker {index} is rolled back")
        }
        Action::Harm(index, Harm::OneRecordLeft) => {
            format!("the disk of broker {index} is rolled back to its first record")
        }
        Action::Reboot(index) => format!("broker {index} loses power, but no record"),
        Action::Harm(index, Harm::LostTail) => {
            format!("broker {index} loses power, and its records")
        }
        Action::Start(index) => format!("broker {index} starts and registers"),
        Action::Resend(index) => {
            format!("the producer sends its last record again to broker {index}")
        }
        Action::Spoil(index) => format!("the first record of broker {index} is damaged"),
        Action::Repair(index) => format!("another replica repairs the log of broker {index}"),
    }
}
