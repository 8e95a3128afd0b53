//! The configurations of the model, and the known bugs that they must find.

use crate::{Configuration, Mutated, Mutation, Tier, configuration, mutation};

use super::DamageModel;
use super::actions::{Action, Harm};
use super::repair;
use super::state::Budget;

/// The controller learns of the loss when the broker registers. The last member of the ISR can be the one.
pub(super) const LOSS: DamageModel = DamageModel {
    name: "damage",
    rules: Mutated::SHIPPED,
    min_isr: 1,
    leader_epochs: 3,
    left: Budget { appends: 1, stops: 3, harms: 1, deletions: 0, resends: 0, holes: 0 },
    harms: &[Harm::Lost, Harm::Vanished],
    prelude: &[],
    witnesses: &[("the longest log is elected", |_, it| it.history.has_compared_logs)],
};

/// Nothing shows the loss, except the logs of the other replicas.
pub(super) const ROLLBACK: DamageModel = DamageModel {
    name: "damage-rollback",
    min_isr: 2,
    leader_epochs: 4,
    harms: &[Harm::RolledBack],
    witnesses: &[("a leader resigns for a follower", |_, it| it.history.has_handed_over)],
    ..LOSS
};

/// A replica that has missed a record returns to a leader that has lost it. So the next leader lacks the record too,
/// although it has not restarted since.
const FAILOVER: DamageModel = DamageModel {
    name: "damage-failover",
    leader_epochs: 5,
    left: Budget { appends: 2, stops: 4, ..LOSS.left },
    prelude: &[
        Action::Stop(1),
        Action::Replay(0),
        Action::Append(0),
        Action::Fetch(2),
        Action::Fetch(2),
        Action::Stop(2),
        Action::Stop(0),
        Action::Harm(0, Harm::RolledBack),
    ],
    ..ROLLBACK
};

/// A leader on an older copy deletes all that it has. One follower does not know that its records are committed.
const DELETION: DamageModel = DamageModel {
    name: "damage-deletion",
    leader_epochs: 5,
    left: Budget { appends: 2, stops: 3, harms: 1, deletions: 1, ..LOSS.left },
    prelude: &[
        Action::Append(0),
        Action::Append(0),
        Action::Fetch(1),
        Action::Fetch(2),
        Action::Fetch(1),
        Action::Fetch(2),
        Action::Stop(1),
        Action::Stop(2),
        Action::Stop(0),
        Action::Harm(0, Harm::OneRecordLeft),
    ],
    ..ROLLBACK
};

/// Both eligible replicas have lost power. A replica with an uncommitted record may be elected, before the one with the
/// committed record returns.
const STAND_IN: DamageModel = DamageModel {
    name: "damage-stand-in",
    leader_epochs: 7,
    left: Budget { appends: 3, stops: 4, ..LOSS.left },
    prelude: &[
        Action::Append(0),
        Action::Stop(0),
        Action::Replay(1),
        Action::Replay(2),
        Action::Append(1),
        Action::Fetch(2),
        Action::Fetch(2),
        Action::Stop(2),
        Action::Reboot(2),
        Action::Stop(1),
        Action::Harm(1, Harm::LostTail),
        Action::Start(2),
        Action::Stop(2),
    ],
    ..ROLLBACK
};

/// No disk is wrong. Two leaders in turn have appended records that nobody else has. The earlier and shorter log can still
/// be committed.
const TAILS: DamageModel = DamageModel {
    name: "damage-tails",
    leader_epochs: 8,
    left: Budget { appends: 3, stops: 5, harms: 0, deletions: 0, ..LOSS.left },
    prelude: &[
        Action::Stop(2),
        Action::Append(0),
        Action::Stop(0),
        Action::Replay(1),
        Action::Append(1),
        Action::Append(1),
        Action::Stop(1),
        Action::Start(0),
        Action::Start(2),
    ],
    witnesses: &[("a record is committed", |_, it| !it.history.committed.is_empty())],
    ..ROLLBACK
};

/// No disk is wrong, so the rules against wrong disks must lose nothing.
const SOUND: DamageModel = DamageModel {
    name: "damage-none",
    leader_epochs: 5,
    left: Budget { appends: 2, stops: 3, harms: 0, deletions: 1, ..LOSS.left },
    harms: &[],
    ..ROLLBACK
};

/// Retention on a replica whose clock is wrong, and DeleteRecords.
pub(super) const STARTS: DamageModel = DamageModel {
    name: "damage-starts",
    min_isr: 2,
    leader_epochs: 2,
    left: Budget { appends: 1, stops: 2, harms: 0, deletions: 1, ..LOSS.left },
    harms: &[],
    witnesses: &[("a deletion is confirmed", |_, it| it.history.confirmed_start.0 > 0)],
    ..LOSS
};

/// An idempotent producer sends its record again, while a leader with a damaged record gives way and a log is lost.
pub(super) const PRODUCER: DamageModel = DamageModel {
    name: "damage-producer",
    min_isr: 2,
    left: Budget { appends: 1, stops: 1, harms: 1, deletions: 0, resends: 1, holes: 1 },
    harms: &[Harm::Lost],
    witnesses: &[("a record is sent again after a damaged leader gave way", |_, it| {
        it.history.has_given_way && it.left.resends == 0 && it.left.harms == 0
    })],
    ..LOSS
};

/// The configurations that must hold.
pub fn configurations() -> Vec<Configuration> {
    vec![
        configuration!(LOSS, Tier::Quick),
        configuration!(ROLLBACK, Tier::Full),
        configuration!(FAILOVER, Tier::Quick),
        configuration!(DELETION, Tier::Quick),
        configuration!(STAND_IN, Tier::Quick),
        configuration!(TAILS, Tier::Quick),
        configuration!(STARTS, Tier::Quick),
        configuration!(PRODUCER, Tier::Quick),
        configuration!(repair::HOLES, Tier::Quick),
        configuration!(repair::OLDER_COPIES, Tier::Quick),
        configuration!(SOUND, Tier::Full),
    ]
}

/// Known bugs, each with a configuration that must find it.
pub fn mutations() -> Vec<Mutation> {
    vec![
        mutation!(LossOfWholeBroker, LOSS),
        mutation!(MissingLogCounts, LOSS),
        mutation!(ElectFirstLog, LOSS),
        mutation!(ShorterLogLeads, ROLLBACK),
        mutation!(TruncateCommitted, FAILOVER),
        mutation!(DeletionHidesRollback, DELETION),
        mutation!(StandInIsTrusted, STAND_IN),
        mutation!(ResignedKeepsTail, STAND_IN),
        mutation!(DivergedLogLeads, TAILS),
        mutation!(FollowerDeletes, STARTS),
        mutation!(ConfirmDeletionAtOnce, STARTS),
        mutation!(JoinBelowStart, STARTS),
        mutation!(LaterRecordsGivenUp, repair::HOLES),
        mutation!(OlderCopyOnlyIfLast, repair::OLDER_COPIES),
        mutation!(PatchDiscardsOwnCopy, repair::HOLES),
    ]
}
