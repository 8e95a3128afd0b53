//! The configurations with shells, and their witnesses.

use kraft_model::Offset;
use kraft_model::log::Log;
use kraft_model::replica::Acks;

use super::ShellBudget;
use crate::replica::config::small;
use crate::replica::controller::BROKERS;
use crate::replica::{Action, Budget, ReplicaModel, State, Witness, diverges};
use crate::{Configuration, Mutation, Tier, configuration, mutation};

const NOTHING: ShellBudget = ShellBudget {
    weak_appends: 0,
    request_timeouts: 0,
    lag_timeouts: 0,
    alter_timeouts: 0,
    deletions: 0,
};

/// A record with acks=0 or acks=1 may be lost, but one with acks=all next to it may not.
pub(crate) const ACKS: ReplicaModel = ReplicaModel {
    name: "replica-acks",
    flush: true,
    shells: Some(ShellBudget { weak_appends: 1, ..NOTHING }),
    witnesses: &[AWAITS_FLUSH, TRUNCATES],
    ..small(2, 2, 1)
};

/// A produce request times out, and the idempotent producer sends its record again.
pub(crate) const TIMEOUTS: ReplicaModel = ReplicaModel {
    name: "replica-timeouts",
    left: Budget { resends: 1, ..small(2, 1, 1).left },
    shells: Some(ShellBudget { request_timeouts: 1, ..NOTHING }),
    witnesses: &[SUCCEEDS_LATER],
    ..small(2, 1, 1)
};

/// Lag timers shrink the ISR, and an AlterPartition gets no response.
pub(crate) const LAG: ReplicaModel = ReplicaModel {
    name: "replica-lag",
    shells: Some(ShellBudget { lag_timeouts: 2, alter_timeouts: 1, ..NOTHING }),
    witnesses: &[GRANTED_UNNOTICED],
    ..small(1, 1, 0)
};

/// An administrator deletes records while the leader changes.
pub(crate) const DELETIONS: ReplicaModel = ReplicaModel {
    name: "replica-deletions",
    shells: Some(ShellBudget { deletions: 1, ..NOTHING }),
    witnesses: &[LEFT_BEHIND, TRUNCATES],
    ..small(3, 2, 1)
};

/// The producer repeats a record that was deleted, while a follower that has never had it may become the leader.
pub(crate) const DELETED_RETRY: ReplicaModel = ReplicaModel {
    name: "replica-deleted-retry",
    left: Budget { resends: 1, ..small(2, 1, 2).left },
    shells: Some(ShellBudget { deletions: 1, ..NOTHING }),
    witnesses: &[LEFT_BEHIND],
    prelude: &[Action::Fence { broker: 1 }],
    ..small(2, 1, 2)
};

const AWAITS_FLUSH: Witness = ("a request with acks=1 waits for the flush", |_, state| {
    let shells = (0..BROKERS).filter_map(|index| state.shell(index));
    shells.flat_map(|shell| &shell.requests).any(|request| request.acks == Acks::Leader)
});

const TRUNCATES: Witness = ("a follower has to truncate", |_, state| {
    state.brokers.iter().any(|broker| diverges(state, broker))
});

const SUCCEEDS_LATER: Witness = ("a record is acknowledged after a timeout", |_, state| {
    state.shells.iter().any(|shells| shells.left.request_timeouts == 0)
        && state.history.observed.acknowledged[0].is_some()
});

const GRANTED_UNNOTICED: Witness = ("a proposal without a response is in force", |_, state| {
    state.shell(0).is_some_and(|shell| shell.has_retry_timer)
        && state.brokers[0].replica.proposed_isr() == Some(&*state.controller.partition.isr)
});

const LEFT_BEHIND: Witness = ("a log ends below a confirmed deletion", |_, state| {
    state.brokers.iter().any(|broker| broker.log.end() < deleted(state))
});

fn deleted(state: &State) -> Offset {
    state.shells.as_ref().map_or(Offset::ZERO, |shells| shells.deleted)
}

impl ShellBudget {
    /// The end of a model's bounds.
    pub(crate) fn in_words(self) -> String {
        let bounds = [
            (self.weak_appends, "records with acks=0 or 1"),
            (self.request_timeouts, "produce requests time out"),
            (self.lag_timeouts, "lag timers run out"),
            (self.alter_timeouts, "AlterPartition requests time out"),
            (self.deletions, "deletions"),
        ];
        let used = bounds.into_iter().filter(|&(count, _)| count > 0);
        used.map(|(count, events)| format!(", {count} {events}")).collect()
    }
}

pub(crate) fn configurations() -> Vec<Configuration> {
    vec![
        configuration!(ACKS, Tier::Quick),
        configuration!(TIMEOUTS, Tier::Quick),
        configuration!(LAG, Tier::Quick),
        configuration!(DELETIONS, Tier::Quick),
        configuration!(DELETED_RETRY, Tier::Quick),
    ]
}

pub(crate) fn mutations() -> Vec<Mutation> {
    vec![mutation!(RestartWithoutProducers, DELETED_RETRY)]
}
