//! What the controller knows about processes: sessions (B3), links, and verdicts that they are dead.

use std::collections::{BTreeMap, BTreeSet};

use kraft_model::metadata::{ControllerDefaults, Notice, ShrinkReason, Timer};
use kraft_model::{
    BrokerEpoch, EpochEnd, Incarnation, LeaderEpoch, NodeId, Offset, TopicPartition,
};

use super::Decision;

/// What the controller's process has been told about links.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Peers {
    pub links: BTreeMap<NodeId, Incarnation>,
    pub is_dynamic: bool,
}

/// What the controller has seen since it became active.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Watch {
    /// The brokers with a session, and the most metadata that they have replayed in it.
    pub sessions: BTreeMap<NodeId, Offset>,
    /// D1: the metadata in the last heartbeat of each broker's process.
    pub replayed: BTreeMap<NodeId, Offset>,
    /// B2: the end of the metadata when a broker began to stop.
    pub stopping_since: BTreeMap<NodeId, Offset>,
    /// D2: the ends of logs. `None` for one that is offline.
    pub reports: BTreeMap<(TopicPartition, LeaderEpoch, BrokerEpoch), Option<EpochEnd>>,
    /// The second after a link has closed.
    pub window: Option<Window>,
    pub taken_for_dead: BTreeSet<(NodeId, Incarnation)>,
    pub distrusted: BTreeSet<NodeId>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Window {
    /// The unfenced brokers at its beginning.
    brokers: usize,
    /// The brokers whose links have closed, each with its process if that is known to be dead.
    lost: BTreeMap<NodeId, Option<Incarnation>>,
}

impl Peers {
    pub(crate) fn note(&mut self, notice: Notice) {
        match notice {
            Notice::Connected { broker, incarnation } => {
                self.links.insert(broker, incarnation);
            }
            Notice::Disconnected { broker } => drop(self.links.remove(&broker)),
            Notice::PeerGone { broker, incarnation } => {
                self.links.retain(|&id, &mut process| (id, process) != (broker, incarnation));
            }
            Notice::Linked { .. } | Notice::Unlinked { .. } | Notice::CheckBalance(_) => {}
            Notice::Suspect { .. } | Notice::Recovered { .. } => {}
            Notice::Voters { is_dynamic, .. } => self.is_dynamic = is_dynamic,
        }
    }
}

impl Watch {
    /// The timers that must run.
    pub(crate) fn timers(&self, defaults: ControllerDefaults) -> BTreeSet<Timer> {
        let mut timers = BTreeSet::from([Timer::UncleanSweep]);
        timers.extend(defaults.auto_leader_rebalance.then_some(Timer::Balance));
        timers.extend(self.sessions.keys().copied().map(Timer::Session));
        timers.extend(self.window.iter().map(|_| Timer::SuspicionWindow));
        timers.extend(self.distrusted.iter().copied().map(Timer::Distrust));
        timers
    }

    /// Nothing that a process has said counts for the next one.
    pub(super) fn forget(&mut self, broker: NodeId) {
        self.sessions.remove(&broker);
        self.replayed.remove(&broker);
    }
}

impl Decision<'_> {
    /// K3: a new controller knows nothing, and gives every unfenced broker a full session.
    pub(super) fn lead(&mut self) {
        if self.told.features.is_empty() {
            self.bootstrap();
        }
        *self.watch = Watch::default();
        for broker in self.told.brokers.values().filter(|it| !it.fenced) {
            self.watch.sessions.insert(broker.id, Offset::ZERO);
            if broker.in_controlled_shutdown {
                self.watch.stopping_since.insert(broker.id, self.chosen.end);
            }
        }
        self.expected.started = self.watch.timers(self.defaults);
    }

    pub(super) fn renew(&mut self, broker: NodeId) {
        self.watch.sessions.entry(broker).or_default();
        self.expected.started.insert(Timer::Session(broker));
    }

    pub(super) fn timeout(&mut self, timer: Timer) {
        match timer {
            Timer::Session(broker) => {
                self.watch.sessions.remove(&broker);
                self.fence(broker, ShrinkReason::SessionTimeout);
            }
            Timer::Balance => self.balance(),
            Timer::UncleanSweep => self.sweep(),
            Timer::SuspicionWindow => self.watch.window = None,
            Timer::Distrust(broker) => drop(self.watch.distrusted.remove(&broker)),
        }
        if let Timer::Balance | Timer::UncleanSweep = timer {
            self.expected.started.insert(timer);
        }
    }

    pub(super) fn notice(&mut self, notice: Notice) {
        self.peers.note(notice);
        match notice {
            Notice::PeerGone { broker, incarnation } if self.runs_as(broker, incarnation) => {
                if !self.told.is_unfenced(broker) {
                    self.watch.sessions.remove(&broker);
                } else if !self.watch.distrusted.contains(&broker) {
                    self.window().lost.insert(broker, Some(incarnation));
                    self.fence_the_dead();
                }
            }
            Notice::Disconnected { broker } if self.told.is_unfenced(broker) => {
                self.window().lost.entry(broker).or_default();
            }
            Notice::Connected { broker, incarnation } => {
                if self.runs_as(broker, incarnation) && self.told.is_unfenced(broker) {
                    self.renew(broker);
                }
                if let Some(window) = &mut self.watch.window
                    && window.lost.get(&broker) == Some(&None)
                {
                    window.lost.remove(&broker);
                    self.fence_the_dead();
                }
            }
            _ => {}
        }
    }

    /// A heartbeat of a process that was taken for dead shows that the verdict was wrong.
    pub(super) fn heard_from(&mut self, broker: NodeId) {
        if self.watch.taken_for_dead.contains(&(broker, self.told.brokers[&broker].incarnation)) {
            self.watch.distrusted.insert(broker);
            self.expected.started.insert(Timer::Distrust(broker));
        }
        self.watch.taken_for_dead.retain(|&(id, _)| id != broker);
    }

    fn runs_as(&self, broker: NodeId, incarnation: Incarnation) -> bool {
        self.told.brokers.get(&broker).is_some_and(|it| it.incarnation == incarnation)
    }

    fn window(&mut self) -> &mut Window {
        self.watch.window.get_or_insert_with(|| {
            self.expected.started.insert(Timer::SuspicionWindow);
            let brokers = self.told.brokers.values().filter(|it| !it.fenced).count();
            Window { brokers, lost: BTreeMap::new() }
        })
    }

    /// The controller suspects its own network if it has lost most brokers, and one of them may be alive.
    fn fence_the_dead(&mut self) {
        let Window { brokers, lost } = self.window().clone();
        if lost.len() > brokers / 2 && lost.values().any(Option::is_none) {
            return;
        }
        for (broker, process) in lost.into_iter().filter_map(|(id, it)| Some((id, it?))) {
            let is_due = self.runs_as(broker, process) && self.told.is_unfenced(broker);
            if is_due && !self.watch.distrusted.contains(&broker) {
                self.watch.sessions.remove(&broker);
                self.watch.taken_for_dead.insert((broker, process));
                self.fence(broker, ShrinkReason::PeerGone);
            }
        }
    }
}
