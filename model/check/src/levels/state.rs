//! The state of the model, and the steps of its controller.

use kraft_model::metadata::{
    Controller, ControllerDefaults, Effect, Event, FormatLevel, Notice, Record,
};
use kraft_model::{ClusterId, Epoch, NodeId, Offset};

use super::config::{LevelsModel, NEW, OLD};
use crate::Mutated;

pub(super) const CLUSTER: ClusterId = ClusterId(1);

/// The positions of the nodes.
pub(super) const LEADER: usize = 0;
pub(super) const VOTER: usize = 1;
pub(super) const BROKER: usize = 2;

pub(super) fn id(node: usize) -> NodeId {
    NodeId(node as i32 + 1)
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct State {
    pub nodes: [Node; 3],
    /// That of the leader's process.
    pub controller: Option<Controller<Mutated>>,
    pub log: Vec<Vec<Record>>,
    /// The number of committed batches.
    pub committed: usize,
    pub stops_left: u8,
    pub broken: Option<Broken>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Node {
    /// The newest level of its process, if one runs.
    pub release: Option<FormatLevel>,
    /// It has a link with the leader. The leader itself has one while it runs.
    pub is_linked: bool,
    /// The level in its `meta.properties`.
    pub stored: FormatLevel,
}

/// What was wrong at the moment of a decision.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Broken {
    Own,
    Unreadable,
    EarlyRaise,
}

pub(super) fn raises(record: &Record) -> bool {
    *record == NEW.record()
}

impl State {
    /// A fresh cluster of the old release, without links.
    pub(crate) fn initial(model: &LevelsModel) -> State {
        let node = Node { release: Some(OLD), is_linked: false, stored: OLD };
        let (stops_left, log) = (model.stops, Vec::new());
        let mut state = State {
            nodes: [node; 3],
            controller: None,
            log,
            committed: 0,
            stops_left,
            broken: None,
        };
        state.lead(model, OLD);
        state.commit();
        state
    }

    pub(crate) fn records(&self) -> impl Iterator<Item = &Record> {
        self.log.iter().flatten()
    }

    /// A new process of the leader replays its whole log, and becomes active.
    pub(crate) fn lead(&mut self, model: &LevelsModel, newest: FormatLevel) {
        let defaults = ControllerDefaults { auto_leader_rebalance: false, ..Default::default() };
        self.controller = Some(Controller::with_rules(id(LEADER), CLUSTER, defaults, model.rules));
        self.nodes[LEADER].is_linked = true;
        let voters = [id(LEADER), id(VOTER)].into_iter().collect();
        self.step(Event::Notice(Notice::Linked { node: id(LEADER), newest }));
        self.step(Event::Notice(Notice::Voters { voters, is_dynamic: false }));
        self.committed = 0;
        while self.committed < self.log.len() {
            self.commit();
        }
        let next = Offset(self.records().count() as i64);
        self.step(Event::Lead { epoch: Epoch(1), next });
    }

    /// The leader commits and replays a batch, and closes the links that its level no longer allows.
    pub(crate) fn commit(&mut self) {
        let base = Offset(self.log[..self.committed].iter().map(Vec::len).sum::<usize>() as i64);
        let records = self.log[self.committed].clone();
        self.committed += 1;
        self.step(Event::Committed { base, end: base.plus(records.len() as i64), records });
        self.replay(LEADER);
        for node in [VOTER, BROKER] {
            if !self.is_admitted(node) {
                self.unlink(node);
            }
        }
    }

    /// The node replays what is committed. A release that knows the level stores it.
    pub(crate) fn replay(&mut self, node: usize) {
        let is_raised = self.log[..self.committed].iter().flatten().any(raises);
        if is_raised && self.nodes[node].release == Some(NEW) {
            self.nodes[node].stored = NEW;
        }
    }

    pub(crate) fn is_admitted(&self, node: usize) -> bool {
        self.nodes[node].release >= Some(self.nodes[LEADER].stored)
    }

    pub(crate) fn is_member(&self, node: usize) -> bool {
        node != BROKER || self.controller.iter().any(|it| it.latest().broker(id(node)).is_some())
    }

    pub(crate) fn unlink(&mut self, node: usize) {
        if std::mem::take(&mut self.nodes[node].is_linked) {
            let is_member = self.is_member(node);
            self.step(Event::Notice(Notice::Unlinked { node: id(node), is_member }));
        }
    }

    pub(crate) fn step(&mut self, event: Event) {
        let mut effects = Vec::new();
        self.controller.iter_mut().for_each(|it| it.step(event.clone(), &mut effects));
        for effect in effects {
            match effect {
                Effect::Append { records, .. } => {
                    self.broken = self.broken.or(records.iter().find_map(|it| self.judge(it)));
                    self.log.push(records);
                }
                Effect::Violation(_) => self.broken = Some(Broken::Own),
                _ => {}
            }
        }
    }

    /// Compares a new record with the processes that really run.
    fn judge(&self, record: &Record) -> Option<Broken> {
        let lacks_it = |node: &usize| raises(record) && self.nodes[*node].release != Some(NEW);
        let mut lacking = (0..self.nodes.len()).filter(lacks_it);
        if lacking.clone().any(|node| self.is_member(node)) {
            return Some(Broken::EarlyRaise);
        }
        lacking.any(|node| self.nodes[node].is_linked).then_some(Broken::Unreadable)
    }
}
