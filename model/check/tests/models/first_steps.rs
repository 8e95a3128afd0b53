//! The first difference in a model's first steps is the behaviour that has changed.

use kraft_check::cluster::{self, ClusterModel};
use kraft_check::controller::{self, ControllerModel};
use kraft_check::replica::{self, ReplicaModel};
use kraft_check::{Checked, Mutated, first_difference, first_steps};
use kraft_model::Bug;

fn difference(model: &impl Checked, changed: &impl Checked) -> String {
    first_difference(&first_steps(model), &first_steps(changed)).unwrap_or_default()
}

fn replica(model: &ReplicaModel, bug: Bug) -> String {
    difference(
        model,
        &ReplicaModel { rules: Mutated { bug: Some(bug), ..model.rules }, ..model.clone() },
    )
}

fn controller(model: &ControllerModel, bug: Bug) -> String {
    difference(
        model,
        &ControllerModel { rules: Mutated { bug: Some(bug), ..model.rules }, ..model.clone() },
    )
}

fn cluster(model: &ClusterModel, bug: Bug) -> String {
    difference(
        model,
        &ClusterModel { rules: Mutated { bug: Some(bug), ..model.rules }, ..model.clone() },
    )
}

/// Each of these bugs represents a rule that was changed by accident.
#[test]
fn the_first_difference_is_the_changed_behaviour() {
    let lags = replica(&replica::SHRINKS, Bug::KeepLaggingFollower);
    assert!(lags.contains(": after FindSilent "), "{lags}");
    let unfences = controller(&controller::LIFE, Bug::UnfenceAtOnce);
    assert!(unfences.contains(": EarlyHeartbeat is possible "), "{unfences}");
    let keeps = controller(&controller::FAILOVER, Bug::KeepOverlay);
    assert!(keeps.contains(": after Failover "), "{keeps}");
    let refuses = cluster(&cluster::REPEATS, Bug::RefuseWithoutTrace);
    assert!(refuses.contains(": after Decide Active "), "{refuses}");
}
