//! The state of the model: the brokers with their faults, the controller, and what the producer was told.

use super::controller::Controller;
use super::fault::FaultKind;
use crate::replica::Broker;
use crate::shared::Shared;

/// Two records are enough for a second leader to commit another one in the place of the first.
pub(super) const RECORDS: usize = 2;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct State {
    /// In the order of the replicas.
    pub hosts: Vec<Host>,
    pub controller: Shared<Controller>,
    /// How many records the producer has sent. Their values count from 0.
    pub sent: u8,
    pub acknowledged: [bool; RECORDS],
    /// The number of faults so far, and the kind of the last one. Only `Pace::InTurn` keeps them.
    pub turn: Option<(u8, FaultKind)>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Host {
    pub broker: Shared<Broker>,
    /// The worst fault since the broker last returned.
    pub fault: Option<FaultKind>,
    /// Brokers that are cut off together reach each other. They have the same number here.
    pub island: Option<u8>,
}

impl Host {
    pub(super) fn runs(&self) -> bool {
        self.fault < Some(FaultKind::Crash)
    }

    pub(super) fn reaches(&self, other: &Host) -> bool {
        self.runs() && other.runs() && self.island == other.island
    }

    pub(super) fn has(&self, value: u8) -> bool {
        self.broker.log.records().iter().any(|record| record.value == value)
    }
}

impl State {
    /// An acknowledged record that is in no log, not even in that of a broker that is down.
    pub(super) fn lost(&self) -> Option<u8> {
        let is_kept = |value| self.hosts.iter().any(|host| host.has(value));
        (0..self.sent).find(|&value| self.acknowledged[usize::from(value)] && !is_kept(value))
    }
}
