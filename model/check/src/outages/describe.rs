//! The model's name, its bounds and its steps in words.

use std::fmt::Write;

use super::actions::Action;
use super::config::OutagesModel;
use super::faults::{BROKERS, Fault};
use super::invariants::INVARIANTS;
use super::state::State;
use crate::frame::rule_of;
use crate::{Checked, StepCheck};

impl Checked for OutagesModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        let OutagesModel { faults, steps, .. } = self;
        let timeouts = if self.has_own_timeouts { ", a timeout in one broker's file" } else { "" };
        format!(
            "1 controller and 3 brokers, {faults} faults, {steps} periods of three seconds{timeouts}"
        )
    }

    fn describe_step(&self, before: &State, action: &Action, after: &State) -> String {
        let mut text = match *action {
            Action::Begin(fault) => format!("from now on {}", words(fault)),
            Action::End(fault) => format!("it is over that {}", words(fault)),
            Action::Expire(broker) => format!("the session of broker {broker} expires"),
        };
        text.push_str(", and three seconds pass");
        for broker in BROKERS {
            let _ = match (before.image().ailment_of(broker), after.image().ailment_of(broker)) {
                (None, Some(ailment)) => write!(text, "\nbroker {broker} is suspected: {ailment}"),
                (Some(_), None) => write!(text, "\nbroker {broker} is trusted again"),
                _ => Ok(()),
            };
        }
        text
    }

    fn evidence(&self, state: &State) -> Vec<String> {
        let mut sentences = Vec::new();
        for topic in state.image().topics.values() {
            for (index, partition) in &topic.partitions {
                let leader =
                    partition.leader.map_or("nobody".to_owned(), |id| format!("broker {id}"));
                let isr = Vec::from_iter(partition.isr.iter().map(|member| member.0));
                sentences
                    .push(format!("{leader} leads {}/{index} with the ISR {isr:?}", topic.name));
            }
        }
        sentences
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }

    fn step_check(&self) -> StepCheck {
        StepCheck::Strict
    }
}

fn words(fault: Fault) -> String {
    match fault {
        Fault::Paused(broker) => format!("broker {broker} is paused"),
        Fault::Isolated(broker) => format!("broker {broker} reaches no node"),
        Fault::CutFromController(broker) => {
            format!("broker {broker} does not reach the controller")
        }
        Fault::CutFromBrokers(broker) => format!("broker {broker} reaches no other broker"),
        Fault::OneWay(from, to) => format!("nothing from broker {from} reaches broker {to}"),
        Fault::SyncsHang(broker) => format!("the syncs of broker {broker} hang"),
        Fault::AllSyncsHang => "the syncs of all nodes hang".to_owned(),
    }
}
