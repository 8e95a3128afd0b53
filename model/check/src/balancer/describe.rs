//! The model's name, its bounds and its steps in words.

use std::fmt::Write;

use crate::Checked;
use crate::frame::rule_of;

use super::actions::Action;
use super::bounds::{BalancerModel, Incident};
use super::invariants::INVARIANTS;
use super::state::State;

impl Checked for BalancerModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        let BalancerModel { capacities, partitions, incidents, most_incidents, .. } = self;
        let given = if self.given.is_empty() { "" } else { ", after given ones" };
        format!(
            "{} brokers, partitions on {partitions:?}, {most_incidents} of {} incidents{given}{}",
            capacities.len(),
            incidents.len(),
            crate::frame::lowered_limit(self.rules)
        )
    }

    fn given_steps(&self) -> Vec<String> {
        self.given.iter().copied().map(sentence).collect()
    }

    fn describe_step(&self, before: &State, action: &Action, after: &State) -> String {
        let mut text = match *action {
            Action::Check => "the balancer checks the cluster".to_owned(),
            Action::Report => "the brokers report their space".to_owned(),
            Action::ReportAndCheck => "the brokers report, and the balancer checks".to_owned(),
            Action::DeliverLate => "the delayed reports arrive".to_owned(),
            Action::CatchUp(_, broker) => format!("a replica on broker {broker} catches up"),
            Action::Happen(at) => sentence(self.incidents[at]),
        };
        for at in 0..self.partitions.len() {
            let [old, new] =
                [before, after].map(|state| state.image().partition(state.existing(at)?));
            if let Some(it) = new.filter(|_| old != new) {
                let _ = write!(
                    text,
                    "\npartition {at}: replicas {:?}, target {:?}, ISR {:?}",
                    it.replicas,
                    it.target(),
                    it.isr
                );
            }
        }
        text + &after.findings.in_words()
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}

fn sentence(incident: Incident) -> String {
    match incident {
        Incident::Die(broker) => format!("broker {broker} dies"),
        Incident::Unregister(broker) => format!("broker {broker} is unregistered"),
        Incident::Return(broker) => format!("broker {broker} becomes active"),
        Incident::Restart(broker) => format!("broker {broker} restarts, and does not get ready"),
        Incident::Lag(at, broker) => format!("broker {broker} leaves the ISR of partition {at}"),
        Incident::Delete(at) => format!("partition {at} is deleted"),
        Incident::ReportWithout(broker) => format!("all brokers but {broker} report their space"),
        Incident::Fill(broker) => format!("another program writes to the disk of broker {broker}"),
        Incident::Reassign(at, target) => {
            format!("the operator reassigns partition {at} to {target:?}")
        }
        Incident::ReassignAll(at, target) => {
            format!("the operator reassigns the partitions {at:?} to {target:?}")
        }
        Incident::CancelAll(at) => {
            format!("the operator cancels the moves of the partitions {at:?}")
        }
        Incident::Late => "the brokers send reports that are delayed".to_owned(),
        Incident::Failover => "another controller takes over".to_owned(),
        Incident::Switch => "the operator switches the balancer off or on".to_owned(),
    }
}
