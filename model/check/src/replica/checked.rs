//! The model's name, its bounds and its steps in words.

use crate::frame::{after_given, other_rules};
use crate::scene::Scene;
use crate::{Checked, StepCheck};

use super::controller::{BROKERS, MIN_ISR};
use super::state::{Budget, State};
use super::{Action, ReplicaModel, describe};

impl Checked for ReplicaModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        let Budget { appends, resends, fences, silences, clean_stops, lossy_stops, late_appends } =
            self.left;
        let flush = if self.flush { "disk" } else { "page cache" };
        let fetches = if self.fetches_in_flight { "in flight" } else { "at once" };
        let leader_epochs = self.max_leader_epoch.0 + 1;
        let late = match late_appends {
            0 => String::new(),
            count => format!(", {count} late appends of a coordinator"),
        };
        let fresh = if self.is_fresh { ", a new partition" } else { "" };
        let shells = self.shells.map(super::ShellBudget::in_words).unwrap_or_default();
        let (rules, given) = (other_rules(self.rules), after_given(self.prelude));
        format!(
            "{BROKERS} brokers, 1 partition, min.insync.replicas {MIN_ISR}, {appends} records, \
             {leader_epochs} leader epochs, {fences} fencings, {silences} silent followers, \
             {clean_stops} stops that lose nothing, {lossy_stops} power failures, {resends} resends, \
             fetches {fetches}, acknowledged from the {flush}{late}{shells}{fresh}{rules}{given}"
        )
    }

    fn describe_step(&self, before: &State, action: &Action, after: &State) -> String {
        describe::step(before, *action, after)
    }

    fn given_steps(&self) -> Vec<String> {
        self.prelude.iter().copied().map(describe::sentence).collect()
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
        StepCheck::Strict
    }
}
