//! The `cluster` model: the machines of controllers and brokers together, over a simplified quorum.
//!
//! ```text
//!   Controller x 2 ── batches ──▶ pending ──▶ committed ──▶ images ──▶ Replica, Broker x 3
//!        ▲   a failover keeps a prefix of the pending batches                 │
//!        └──── registrations, heartbeats, AlterPartition ◀────────────────────┘
//! ```
//!
//! It covers what the models of single machines leave out: a controller that fails between a
//! decision and its commit, brokers that lag behind the metadata by different amounts, and the
//! shells between the machines. The quorum behaves as the `quorum` model has shown: its committed
//! prefix never changes, and a new leader has a prefix of the uncommitted batches.
//!
//! Some behaviour is left out, because it adds nothing:
//!
//! * *Delayed heartbeats*: a heartbeat is handled when it is sent, and only if it has an effect
//!   beyond extending the session. Sessions can expire at any time.
//! * *Delayed irrelevant metadata*: a broker replays metadata at once if its replica would not
//!   react to it. A follower reacts only to leader and leader epoch, and a broker that is down
//!   reacts only after its next registration.
//! * *Delayed commits without a later failover*: batches are then committed when they are appended.
//!   Late responses and late replay are separate steps.
//! * *Most requests to a deposed controller* that does not know it yet. It gets requests only until
//!   it appends its first record; afterwards its responses would wait for a commit that never
//!   comes. Until then it can refuse a request, or answer from old metadata.
//! * *Late fetches*: a fetch, its response and an objection are one step. `replica-in-flight` has late ones.
//! * *Late reports*: the controller gets a replica's report about its log at once, and at any time.
//! * *Older copies of disks*: the `damage` models have them.
//! * *Retry timers*: a refused or lost request is sent again at once.
//! * *Late reads*: consumers read every record as soon as a replica returns it.

mod action;
mod actions;
mod apply;
mod checked;
mod config;
mod describe;
mod elr;
#[cfg(test)]
mod negative_controls;
mod process;
mod quorum;
mod replication;
mod state;

pub use action::{Action, Receiver};
pub use config::{
    CLUSTER, ClusterModel, FAILOVER, FAILOVERS, MinIsr, PRODUCER, REASSIGN, REPEATS, RESTARTS,
    UNFINISHED,
};
pub use state::{Budget, State};

use stateright::Property;

use crate::frame::model;
use crate::observed::{has_each_record_once, logs_agree};
use crate::replica::queries::{COMMITTED, CONTINUES, LATEST, Query};
use crate::replica::{ACKNOWLEDGED, AGREE, COMPLETE, HIGH_WATERMARK, ONCE, SAME};
use crate::{Configuration, Mutation};
use kraft_model::invariant::replica as invariant;
use kraft_model::metadata::{Effect, Event, Response};
use kraft_model::{BrokerEpoch, ErrorCode, NodeId};

use quorum::{OPERATOR, alter_request};
use state::{AlterMessage, BROKERS, Broker, LifecycleRequest, node};

pub fn configurations() -> Vec<Configuration> {
    config::configurations().into_iter().chain(elr::configurations()).collect()
}

/// Known bugs, each with a configuration that must find it.
pub fn mutations() -> Vec<Mutation> {
    config::mutations().into_iter().chain(elr::mutations()).collect()
}

model!(ClusterModel {
    initial: Self::initial,
    actions: Self::list_actions,
    next: |model, before, action| {
        let mut state = before.clone();
        if usize::from(state.opened) < model.opening.len() {
            state.opened += 1;
        }
        model.act(&mut state, action);
        model.run_immediate_steps(&mut state);
        Some(state)
    },
    properties: properties,
});

fn properties(model: &ClusterModel) -> Vec<Property<ClusterModel>> {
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
        Property::always(elr::LEADS, elr::waits_with_reason),
        Property::always(elr::REPLACED, elr::dead_leader_is_replaced),
        Property::always(METADATA, |_, state: &State| state.history.metadata.is_none()),
        Property::always(COUNTED, |_, state: &State| isr_is_counted(state)),
        Property::always(DECIDED, |_, state: &State| decisions_are_committed(state)),
        Property::always(HIGH_WATERMARK, |_, state: &State| !state.history.high_watermark_fell),
        Property::always(ONCE, |_, state: &State| {
            state.brokers.iter().filter_map(|it| it.disk.as_ref()).all(has_each_record_once)
        }),
        Property::always(PREVIOUS_EPOCH, |_, state: &State| previous_epochs_are_current(state)),
        Property::always(NO_VIOLATION, |_, state: &State| state.history.violation.is_none()),
        Property::always(LATEST, |_, state: &State| {
            state
                .brokers
                .iter()
                .filter_map(|broker| query(state, broker))
                .all(Query::latest_is_current)
        }),
        Property::always(CONTINUES, |_, state: &State| {
            electable(state)
                .filter_map(|broker| query(state, broker))
                .all(Query::consumers_continue)
        }),
        Property::always(COMMITTED, |_, state: &State| {
            state
                .brokers
                .iter()
                .filter_map(|broker| query(state, broker))
                .all(Query::offers_only_committed)
        }),
    ];
    all.retain(|invariant| model.only.is_none_or(|only| only == invariant.name));
    all.extend(
        model.witnesses.iter().map(|&(name, condition)| Property::sometimes(name, condition)),
    );
    all
}

pub(super) const METADATA: &str = "the committed metadata is valid";
pub(super) const COUNTED: &str = "a leader counts every member of the ISR";
pub(super) const DECIDED: &str = "a leader waits only for decisions that are committed";
pub(super) const PREVIOUS_EPOCH: &str = "a broker that has lost nothing reports its last epoch";
pub(super) const NO_VIOLATION: &str = "no machine reports a violation";

fn query<'a>(state: &'a State, broker: &'a Broker) -> Option<Query<'a>> {
    Some(Query {
        replica: broker.replica.as_ref()?,
        log: broker.disk.as_ref()?,
        leader_epoch: state.partition().leader_epoch,
        observed: &state.history.observed,
    })
}

/// The replicas that can be elected according to the committed metadata, and with their present
/// logs.
fn electable(state: &State) -> impl Iterator<Item = &Broker> {
    let image = state.quorum.newest();
    let partition = state.partition();
    let members = invariant::electable(partition);
    (0..BROKERS)
        .filter(|&index| members.contains(&node(index)))
        .filter(|&index| partition.replicas.contains(&node(index)))
        .map(|index| (index, &*state.brokers[index]))
        .filter(|(index, broker)| {
            broker.is_as_registered(image.broker(node(*index)).map(|broker| broker.epoch))
        })
        .map(|(_, broker)| broker)
}

/// Checks the committed leader, if it has replayed its election.
fn isr_is_counted(state: &State) -> bool {
    let partition = state.partition();
    let Some(leader) = partition.leader else { return true };
    let Some(replica) = &state.brokers[leader.0 as usize].replica else { return true };
    !replica.is_leader()
        || replica.leader_epoch() != partition.leader_epoch
        || invariant::isr_is_counted(partition, |member| replica.may_be_in_sync(member))
}

fn decisions_are_committed(state: &State) -> bool {
    let partition = state.partition();
    let replicas = state.brokers.iter().filter_map(|broker| broker.replica.as_ref());
    replicas
        .filter_map(|replica| replica.decided_proposal())
        .all(|proposal| invariant::decision_is_committed(partition, &proposal))
}

/// Checks the registrations that are about to be sent, unless the controller already has them.
fn previous_epochs_are_current(state: &State) -> bool {
    let latest = state.quorum.controller().latest();
    state.brokers.iter().enumerate().all(|(index, broker)| {
        let Some(LifecycleRequest::Register(run)) = broker.lifecycle_request else { return true };
        broker.previous_epoch == BrokerEpoch::NONE
            || latest.broker(node(index)).is_none_or(|last| {
                last.epoch == broker.previous_epoch || last.incarnation.0 == u128::from(run)
            })
    })
}

/// A condition that some state must meet.
pub type Witness = (&'static str, fn(&ClusterModel, &State) -> bool);

pub(super) const LATER_LEADER: Witness =
    ("a later leader acknowledges", |_, state| state.history.observed.has_record_of_later_leader());

pub(super) const FAILOVER_COMMITS: Witness =
    ("after a controller failover a newly elected leader acknowledges", |model, it| {
        it.left.failovers < model.left.failovers && it.left.failovers == 0 && {
            it.quorum.pending.is_empty() && it.history.observed.has_record_of_later_leader()
        }
    });

pub(super) const ISR_REGROWN: Witness =
    ("an ISR that shrank before a failover grows again after it", |_, state| {
        let partition = state.partition();
        state.quorum.at_failover.shrunk_isr && partition.isr.len() == partition.replicas.len()
    });

pub(super) const MOVED: Witness =
    ("a reassignment that began before a failover completes after it", |_, state| {
        state.quorum.at_failover.reassignment && !state.partition().is_reassigning()
    });

pub(super) const STALE_LEADER: Witness = ("a leader with old metadata is refused", |_, state| {
    state.alters.iter().flatten().any(|alteration| match &**alteration {
        AlterMessage::Response { answer, .. } => *answer == Err(ErrorCode::FencedLeaderEpoch),
        _ => false,
    })
});

/// Steps a copy of the controller with the request.
pub(super) const STALE_BROKER: Witness =
    ("an AlterPartition of an earlier process is refused", |_, state| {
        (0..BROKERS).any(|index| match state.alters[index].as_deref() {
            Some(&AlterMessage::Request { run, sender, proposal })
                if run < state.brokers[index].run =>
            {
                let mut controller = state.quorum.controller().clone();
                let request = alter_request(index, sender, proposal);
                let mut fx = Vec::new();
                controller.step(Event::Request { id: OPERATOR, request, entropy: 0 }, &mut fx);
                let stale = Response::AlterPartition(Err(ErrorCode::StaleBrokerEpoch));
                fx.contains(&Effect::Reply { id: OPERATOR, response: stale })
            }
            _ => false,
        })
    });

pub(super) const ADDED_IN_ISR: Witness =
    ("a replica is in the ISR while its move goes on", |_, state| {
        !state.partition().adding.intersect(&state.partition().isr).is_empty()
    });

pub(super) const PREFERRED_AGAIN: Witness =
    ("the preferred replica leads again, with an acknowledged record", |_, state| {
        let partition = state.partition();
        partition.leader == partition.replicas.first().copied()
            && state.left.elections == 0
            && state.history.observed.has_record_of_later_leader()
    });

pub(super) const UNREGISTERED_LEADER: Witness =
    ("an unregistered broker still acts as the leader", |_, state| {
        let is_registered = |index| state.quorum.newest().broker(node(index)).is_some();
        (0..BROKERS).any(|index| state.brokers[index].leads() && !is_registered(index))
    });

pub(super) const ELR_KEPT: Witness =
    ("a replica outside the ISR keeps its place in the ELR", |_, state| {
        !state.partition().elr.is_empty()
    });

pub(super) const LONGEST_LOG: Witness =
    ("a leader is elected after both have reported", |_, state| {
        let is_active =
            |id: &NodeId| state.quorum.newest().broker(*id).is_some_and(|it| !it.fenced);
        let partition = state.partition();
        partition.recovering && partition.replicas.iter().all(is_active)
    });

pub(super) const REPEATED: Witness =
    ("a broker repeats a registration that the controller has", |_, state| {
        let latest = state.quorum.controller().latest();
        state.brokers.iter().enumerate().any(|(index, broker)| {
            let Some(LifecycleRequest::Register(run)) = broker.lifecycle_request else {
                return false;
            };
            let last = latest.broker(node(index));
            run < broker.run && last.is_some_and(|last| last.incarnation.0 == u128::from(run))
        })
    });

pub(super) const DEPOSED: Witness =
    ("a leader receives a response from a deposed controller", |_, state| {
        state.quorum.deposed_is_unaware
            && state.alters.iter().flatten().any(|it| matches!(**it, AlterMessage::Response { .. }))
    });

pub(super) const SENT_AGAIN: Witness =
    ("a leader can receive a duplicate of an earlier leader's record", |model, it| {
        let sent = model.left.appends - it.left.appends;
        it.left.resends > 0
            && it.brokers.iter().any(|broker| {
                let leads = broker.replica.as_ref().filter(|replica| replica.is_leader());
                let last = broker.disk.as_ref().and_then(|log| log.records().last());
                leads.zip(last).is_some_and(|(leads, last)| {
                    last.value + 1 == sent && i32::from(last.epoch) < leads.leader_epoch().0
                })
            })
    });
