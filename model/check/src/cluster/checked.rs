//! The model's name, its bounds and its steps in words.

use crate::scene::Scene;
use crate::{Checked, StepCheck};

use super::config::ClusterModel;
use super::state::{BROKERS, Budget, State};
use super::{Action, describe};

impl Checked for ClusterModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        let Budget { appends, fences, silences, clean_stops, lossy_stops, .. } = self.left;
        let Budget { resends, kills, failovers, reassignments, configs, repeats, .. } = self.left;
        let (min_isr, replicas) = (self.min_isr, self.replicas.len());
        let fresh = if self.is_fresh { ", a new partition" } else { "" };
        let lost = if self.loses_responses { ", lost fetch responses" } else { "" };
        let faulty = match self.faulty {
            all if all.len() == BROKERS => String::new(),
            some => format!(", faults of the brokers {some:?}"),
        };
        let kept = if self.loses_tails { "" } else { ", no lost tails" };
        let operator = [
            (self.left.elections, "preferred elections"),
            (self.left.unregistrations, "unregistered brokers"),
            (u8::from(self.has_neighbour), "topics with laxer settings"),
        ];
        let operator = operator.iter().filter(|(count, _)| *count > 0);
        let operator = String::from_iter(operator.map(|(count, what)| format!(", {count} {what}")));
        let given = match self.opening.len() {
            0 => String::new(),
            count => format!(", the first {count} steps are given"),
        };
        format!(
            "{BROKERS} brokers, 2 controllers, 1 partition on {replicas}, min.insync.replicas \
             {min_isr}, {appends} records, {failovers} controller failovers, {fences} sessions run \
             out, {silences} silent followers, {clean_stops} clean stops, {kills} kills, \
             {lossy_stops} power failures, {reassignments} reassignments, {configs} changes of \
             min.insync.replicas, {repeats} repeated requests, {resends} resends\
             {operator}{faulty}{kept}{lost}{fresh}{given}"
        )
    }

    fn describe_step(&self, before: &State, action: &Action, after: &State) -> String {
        describe::step(self, before, *action, after)
    }

    fn scene(&self, state: &State) -> Scene {
        describe::scene(state)
    }

    fn evidence(&self, state: &State) -> Vec<String> {
        describe::evidence(state)
    }

    fn rule_of(&self, property: &str) -> &'static str {
        describe::rule(property)
    }

    fn step_check(&self) -> StepCheck {
        let replicas =
            self.targets.iter().flatten().fold(self.replicas.len(), |it, to| it.min(to.len()));
        let copies = replicas.min(self.min_isr as usize);
        if usize::from(self.left.lossy_stops + self.left.unregistrations) < copies
            && !self.has_neighbour
        {
            StepCheck::Strict
        } else {
            StepCheck::MayDepart
        }
    }
}
