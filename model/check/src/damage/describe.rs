//! The model's name, its bounds and its steps in words.

use std::fmt::Write;

use kraft_model::log::Log;
use stateright::Model;

use crate::Checked;
use crate::frame::{after_given, behind_given, rule_of};

use super::DamageModel;
use super::actions::{Action, Harm};
use super::controller::BROKERS;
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
        let given = self.prelude.iter().filter(|_| self.init_states().contains(before));
        let mut text = behind_given(given.copied().map(sentence), sentence(*action));
        for (index, (was, now)) in before.brokers.iter().zip(&after.brokers).enumerate() {
            if broker(was) != broker(now) {
                let _ = write!(text, "\nbroker {index}: {} -> {}", broker(was), broker(now));
            }
        }
        let now = after.controller.partition;
        if before.controller.partition != now {
            let (leader, epoch, isr, elr) = (now.leader, now.leader_epoch, now.isr, now.elr);
            let _ = write!(
                text,
                "\ncontroller: leader {leader:?} epoch {epoch} isr {isr:?} elr {elr:?}"
            );
        }
        text
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}

fn broker(Broker { stopped, replica, log, has_hole }: &Broker) -> String {
    let role = match (stopped, replica.is_leader(), replica.is_follower()) {
        (Some(_), ..) => "down",
        (_, true, _) => "leader",
        (.., true) => "follower",
        _ => "idle",
    };
    let records: Vec<_> =
        log.records().iter().map(|it| format!("{}@{}", it.value, it.epoch)).collect();
    format!(
        "{role} hw {} start {} log [{}]{}",
        replica.high_watermark(),
        log.start(),
        records.join(" "),
        if *has_hole { " with a hole" } else { "" }
    )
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
        Action::Forget(index) => format!("broker {index} loses its high watermark"),
        Action::Start(index) => format!("broker {index} starts and registers"),
        Action::Resend(index) => {
            format!("the producer sends its last record again to broker {index}")
        }
        Action::Spoil(index) => format!("the first record of broker {index} is damaged"),
        Action::Repair(index) => format!("another replica repairs the log of broker {index}"),
    }
}
