//! The model's name, its bounds and its steps in words.

use kraft_model::replica::small_log::SmallRecord;

use super::actions::Action;
use super::decision::Fault;
use super::state::{State, index_of};
use super::{INVARIANTS, UnlimitedModel};
use crate::frame::rule_of;
use crate::observed::Observed;
use crate::replica::controller::{BROKERS, MIN_ISR, node};
use crate::scene::{Node, Scene, lacking};
use crate::{Checked, Representative, StepCheck};

impl Checked for UnlimitedModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        let UnlimitedModel { records, lost_disks, .. } = self;
        let (power, source) =
            if self.flush { (", power failures", "disk") } else { ("", "page cache") };
        format!(
            "{BROKERS} brokers, 1 partition, min.insync.replicas {MIN_ISR}, {records} records, {lost_disks} lost disks, \
             any number of fencings, silent followers, lost responses, kills{power} and preferred elections, \
             acknowledged from the {source}, metadata at once, up to renaming"
        )
    }

    fn describe_step(&self, before: &State, action: &Action, after: &State) -> String {
        sentence(*action) + &self.scene(after).changes_since(&self.scene(before))
    }

    fn scene(&self, state: &State) -> Scene {
        let broker = |index: usize| {
            let broker = &state.brokers[index];
            Node::broker(node(index), Some(&broker.replica), &broker.log)
        };
        let fenced = (0..BROKERS).filter(|&index| state.controller.registrations[index].fenced);
        let controller =
            Node::controller(&state.controller.partition, &Vec::from_iter(fenced.map(node)));
        Scene { nodes: (0..BROKERS).map(broker).chain([controller]).collect() }
    }

    fn evidence(&self, state: &State) -> Vec<String> {
        let record = |&value| SmallRecord { value, ..SmallRecord::default() };
        let observed =
            Observed { shown: state.committed.iter().map(record).collect(), ..Observed::default() };
        let partition = &state.controller.partition;
        let eligible = Vec::from_iter(partition.isr.iter().chain(&partition.elr).copied());
        lacking(&observed, &eligible, &|id| state.brokers[index_of(id)].log)
    }

    fn symmetry(&self) -> Option<Representative<State>> {
        Some(State::representative)
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }

    fn step_check(&self) -> StepCheck {
        StepCheck::Strict
    }

    fn has_endless_runs(&self) -> bool {
        true
    }
}

fn sentence(action: Action) -> String {
    match action {
        Action::Append { leader } => format!("a client sends a record to broker {leader}"),
        Action::Flush { broker } => format!("broker {broker} flushes one record"),
        Action::Fetch { follower, loses_response } => {
            let lost = if loses_response { ", and the response is lost" } else { "" };
            format!("broker {follower} fetches from its leader{lost}")
        }
        Action::FindSilent { leader, follower } => {
            format!("broker {leader} finds that broker {follower} has stopped fetching")
        }
        Action::Decide { leader } => {
            format!("the controller answers the AlterPartition of broker {leader}")
        }
        Action::Report { broker } => {
            format!("broker {broker} tells the controller that it has resigned")
        }
        Action::ElectPreferred { preferred } => {
            format!("broker {preferred} is elected as the preferred leader")
        }
        Action::Unfence { broker } => format!("the controller unfences broker {broker}"),
        Action::Fail { broker, fault, .. } => match fault {
            Fault::Fenced => format!("the controller fences broker {broker}"),
            Fault::Killed { checkpoint } => {
                format!(
                    "broker {broker} is killed, and starts with the high watermark {checkpoint}"
                )
            }
            Fault::PowerFailure { kept } => {
                format!(
                    "broker {broker} loses power, and starts again; {kept} unflushed records survive"
                )
            }
            Fault::LostDisk => format!("broker {broker} loses its disk, and starts again"),
        },
    }
}
