//! The model's name, its bounds and its steps in words.

use std::fmt::Write;

use crate::frame::lowered_limit;
use crate::scene::Scene;
use crate::{Checked, StepCheck};

use super::config::ControllerModel;
use super::data::BROKERS;
use super::state::{Budget, State};
use super::{Action, describe, invariants};

impl Checked for ControllerModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        let topics: Vec<String> = self.topics.iter().map(|it| format!("{it:?}")).collect();
        let mut text = format!(
            "{BROKERS} brokers, partitions on {}, min.insync.replicas {}",
            topics.join(" and "),
            self.min_isr
        );
        for (at, to) in self.moved {
            let _ = write!(text, ", {at} moved to {to:?}");
        }
        for (count, what) in counters(&self.left) {
            if count > 0 {
                let _ = write!(text, ", {count} {what}");
            }
        }
        if !self.targets.is_empty() {
            let to: Vec<_> =
                self.targets.iter().map(|(at, to)| format!("{at} to {to:?}")).collect();
            let _ = write!(text, ", moves of {}", to.join(", "));
        }
        if !self.min_isrs.is_empty() {
            let _ = write!(text, " to {:?}", self.min_isrs);
        }
        if self.is_fresh {
            text.push_str(", nothing committed at the start");
        }
        let _ = match self.lag {
            0 => write!(text, ", committed at once"),
            lag => write!(text, ", at most {lag} batches uncommitted"),
        };
        text + &lowered_limit(self.rules)
    }

    fn describe_step(&self, before: &State, action: &Action, after: &State) -> String {
        describe::step(self, before, *action, after)
    }

    fn scene(&self, state: &State) -> Scene {
        describe::scene(self, state)
    }

    fn evidence(&self, state: &State) -> Vec<String> {
        describe::evidence(self, state)
    }

    fn rule_of(&self, property: &str) -> &'static str {
        invariants::rule(property)
    }

    /// Only more losses than the theorem allows, or an order, are a reason to leave the proof.
    fn step_check(&self) -> StepCheck {
        let Budget { outages, losses, new_disks, unregistrations, unclean, .. } = self.left;
        let has_loss = outages + losses + new_disks + unregistrations > 0;
        if has_loss || unclean > 0 { StepCheck::MayDepart } else { StepCheck::Strict }
    }
}

fn counters(left: &Budget) -> [(u8, &'static str); 17] {
    [
        (left.fences, "fencings"),
        (left.clean_stops, "stops without loss"),
        (left.outages, "outages without loss"),
        (left.losses, "power failures"),
        (left.new_disks, "new disks"),
        (left.shutdowns, "controlled shutdowns"),
        (left.registrations, "repeated registrations"),
        (left.unregistrations, "unregistrations"),
        (left.proposals, "ISR proposals"),
        (left.unclean, "unclean elections"),
        (left.reassignments, "reassignments"),
        (left.cancels, "cancels"),
        (left.deletions, "topic deletions"),
        (left.producers, "blocks of producer ids"),
        (left.failovers, "failovers"),
        (left.closed_links, "closed links"),
        (left.configs, "changes of min.insync.replicas"),
    ]
}
