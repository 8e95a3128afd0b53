//! The `replica` model: three brokers replicate one partition while leaders, ISRs and processes
//! come and go.
//!
//! The brokers run the replica machine. The controller is replaced by the functions with which the
//! real one changes partitions. Some behaviour is left out, because it adds nothing:
//!
//! * *Delayed metadata*: a broker replays the latest version, perhaps late. An older version that
//!   arrives late has the same effect as one that arrived in time.
//! * *Retry timers*: a refused or lost request is sent again at once.
//! * *Empty fetch responses* are not sent. The leader keeps the fetch, as if it were parked.
//! * *Lag timers*: a follower that is behind can be reported as silent at any time.
//! * *Other metadata of followers*: a follower reads only the leader and its epoch.
//! * *Late reports*: the controller gets a replica's report about its log at once. The replica may have old metadata, and
//!   repeats the report at any time.
//! * *Late reads*: consumers read every record as soon as a replica returns it.
//!
//! The configurations in `shell` do have lag timers, and also timeouts, deletions, and records with acks=0 and acks=1.
//! Those in `unlimited` have any number of faults.

mod action;
mod actions;
mod alone;
mod apply;
mod checked;
mod config;
mod controller;
mod describe;
#[cfg(test)]
mod negative_controls;
mod produce;
mod projection;
pub(crate) mod queries;
mod shell;
mod state;
mod unlimited;

pub use action::Action;
pub use config::{
    FAULTS, FLUSHED, PAGE_CACHE, PRODUCER, RESTARTS, ReplicaModel, SHRINKS, TRANSACTION,
};
pub use shell::ShellBudget;
pub use state::{Budget, State};

pub(crate) use describe::rule;
pub(crate) use state::Broker;
use stateright::Property;

use crate::frame::model;
use crate::observed::{has_each_record_once, logs_agree};
use kraft_model::invariant::replica as invariant;
use kraft_model::log::Log;
use kraft_model::replica::DataLog;
use kraft_model::replica::small_log::SmallLog;
use kraft_model::{ErrorCode, LeaderEpoch, Offset};

use controller::{BROKERS, node};
use queries::{COMMITTED, CONTINUES, LATEST, Query};
use state::AlterMessage;

model!(ReplicaModel {
    initial: Self::initial,
    actions: Self::list_actions,
    next: |model, before, action| {
        let mut state = before.clone();
        model.act(&mut state, action);
        model.send_waiting_requests(&mut state);
        Some(state)
    },
    properties: properties,
});

/// The configurations that must hold.
pub fn configurations() -> Vec<crate::Configuration> {
    let bounded =
        [alone::configurations(), shell::config::configurations(), config::configurations()];
    [bounded.concat(), unlimited::configurations()].concat()
}

/// Known bugs, each with a configuration that must find it.
pub fn mutations() -> Vec<crate::Mutation> {
    [config::mutations(), shell::config::mutations(), unlimited::mutations()].concat()
}

fn properties(model: &ReplicaModel) -> Vec<Property<ReplicaModel>> {
    let mut all = vec![
        Property::always(ACKNOWLEDGED, |_, state: &State| {
            electable(state).all(|broker| state.history.observed.acknowledged_are_on(broker))
        }),
        Property::always(COMPLETE, |_, state: &State| {
            electable(state).all(|broker| state.history.observed.shown_are_on(broker))
        }),
        Property::always(SAME, |_, state: &State| {
            state.history.observed.agrees_with(&state.brokers)
        }),
        Property::always(AGREE, |_, state: &State| logs_agree(&state.brokers)),
        Property::always(ACTIVE, |_, state: &State| {
            invariant::isr_is_active(&state.controller.partition, &*state.controller)
        }),
        Property::always(HIGH_WATERMARK, |_, state: &State| !state.history.high_watermark_fell),
        Property::always(TIMELY, |_, state: &State| !state.history.appended_late),
        Property::always(ONCE, |_, state: &State| {
            state.brokers.iter().all(|broker| has_each_record_once(&broker.log))
                && state.history.observed.has_shown_each_record_once()
        }),
        Property::always(FOLLOW, |model: &ReplicaModel, state: &State| {
            model.left.resends == 0 || producers_follow_the_log(state)
        }),
        Property::always(STABLE, |model: &ReplicaModel, state: &State| {
            !model.is_transaction || last_stable_follows_the_log(state)
        }),
        Property::always(LATEST, |_, state: &State| {
            state.brokers.iter().map(|broker| query(state, broker)).all(Query::latest_is_current)
        }),
        Property::always(CONTINUES, |_, state: &State| {
            electable(state).map(|broker| query(state, broker)).all(Query::consumers_continue)
        }),
        Property::always(COMMITTED, |_, state: &State| {
            state
                .brokers
                .iter()
                .map(|broker| query(state, broker))
                .all(Query::offers_only_committed)
        }),
    ];
    if model.left.resends > 0 {
        all.push(Property::always(EXPIRY, ReplicaModel::expiry_is_harmless));
    }
    if model.shells.is_some() {
        all.extend(crate::frame::properties(shell::invariants::INVARIANTS, []));
    }
    all.extend(model.witnesses());
    all
}

pub(crate) const ACKNOWLEDGED: &str = "an acknowledged record is on every electable replica";
pub(crate) const COMPLETE: &str = "a record that a consumer read is on every electable replica";
pub(crate) const SAME: &str = "all consumers read the same record at an offset";
pub(crate) const AGREE: &str = "logs agree below the high watermark";
pub(super) const ACTIVE: &str = "no fenced broker is in the ISR";
pub(crate) const HIGH_WATERMARK: &str = "a leader's high watermark does not fall in its epoch";
pub(super) const TIMELY: &str =
    "a coordinator's record is appended in the leader epoch of its decision";
pub(crate) const ONCE: &str = "an idempotent producer's records appear once and in order";

pub(super) const FOLLOW: &str = "a replica's producer state matches its log";

pub(super) const STABLE: &str = "consumers read a transaction only when its marker is committed";

const EXPIRY: &str = "forgetting idle producers admits no duplicate and ends no transaction";

fn query<'a>(state: &'a State, broker: &'a Broker) -> Query<'a> {
    Query {
        replica: &broker.replica,
        log: &broker.log,
        leader_epoch: state.controller.partition.leader_epoch,
        observed: &state.history.observed,
    }
}

/// The replicas that can be elected with their present logs. A broker that is down has to register
/// first, which removes it from the candidates if it has lost records.
fn electable(state: &State) -> impl Iterator<Item = &Broker> {
    let members = invariant::electable(&state.controller.partition);
    let brokers = (0..BROKERS).filter(|&index| members.contains(&node(index)));
    brokers.map(|index| &*state.brokers[index]).filter(|broker| broker.is_up())
}

/// A small log keeps nothing of deleted records, so only whole logs can be compared.
fn producers_follow_the_log(state: &State) -> bool {
    let mut brokers = state.brokers.iter().filter(|broker| broker.log.start() == Offset::ZERO);
    brokers.all(|it| invariant::producers_follow_the_log(it.replica.producers(), &it.log))
}

fn last_stable_follows_the_log(state: &State) -> bool {
    let mut serving = state.brokers.iter().filter(|it| it.replica.leader().is_some());
    serving.all(|broker| {
        let Broker { replica, log, .. } = &**broker;
        let all = log.read(log.start());
        let found = invariant::last_stable(SmallLog::headers(&all), replica.high_watermark());
        replica.last_stable() == found
    })
}

impl ReplicaModel {
    /// The conditions that some state must meet.
    fn witnesses(&self) -> Vec<Property<Self>> {
        let mut all = vec![Property::sometimes("a record is acknowledged", |_, state: &State| {
            state.history.observed.acknowledged.iter().any(Option::is_some)
        })];
        if !self.witnesses.is_empty() {
            let own = self.witnesses.iter().map(|&(name, holds)| Property::sometimes(name, holds));
            return all.into_iter().chain(own).collect();
        }
        all.push(Property::sometimes("a later leader acknowledges", |_, state: &State| {
            state.history.observed.has_record_of_later_leader()
        }));
        all.push(Property::sometimes("the ISR shrank and grew again", |_, state: &State| {
            let partition = &state.controller.partition;
            partition.partition_epoch.0 >= 2 && partition.isr.len() == BROKERS
        }));
        all.push(Property::sometimes("a follower has to truncate", |_, state: &State| {
            state.brokers.iter().any(|broker| diverges(state, broker))
        }));
        if self.expects_stale_leader {
            all.push(Property::sometimes("a stale leader is refused", |_, state: &State| {
                state.alters.iter().flatten().any(|alteration| is_fenced(alteration))
            }));
        }
        all
    }
}

/// A condition that some state must meet.
pub type Witness = (&'static str, fn(&ReplicaModel, &State) -> bool);

const RESIGNS: Witness = ("a leader resigns for a longer log", |_, state| {
    state.brokers.iter().any(|broker| broker.replica.successor().is_some())
});

fn is_fenced(alteration: &AlterMessage) -> bool {
    match alteration {
        AlterMessage::Response { answer, .. } => *answer == Err(ErrorCode::FencedLeaderEpoch),
        AlterMessage::Request { .. } => false,
    }
}

/// Whether the broker follows a leader of its epoch, and their logs diverge.
fn diverges(state: &State, broker: &Broker) -> bool {
    let Some((leader, position)) = broker.replica.fetching() else { return false };
    let leader = &state.brokers[leader.0 as usize];
    let diverging = leader.log.end_of_epoch(position.last_epoch.0);
    leader.replica.is_leader()
        && leader.replica.leader_epoch() == position.leader_epoch
        && position.last_epoch != LeaderEpoch::UNKNOWN
        && (diverging.epoch < position.last_epoch.0 || diverging.end < position.offset)
}
