//! The steps of a replay that leave the proofs on purpose, and the reasons for them in the same traces.

use std::collections::BTreeSet;

use super::{AnyMachine, Input, Output, Replayed, ReplayedEntry};
use crate::metadata::{Departures, Effect, Event, Fenced, Finding, Image, Request, ShrinkReason};
use crate::proof::Departure;
use crate::{BrokerEpoch, Offset, Rules};

/// Give it the entries of all nodes, in the order of their times.
#[derive(Debug, Default)]
pub struct ReplayedDepartures {
    pub departures: Departures,
    /// The offsets of the batches that a replayed controller has decided.
    decided: BTreeSet<Offset>,
    /// A controller has got metadata that none of them has decided.
    lacks_decisions: bool,
}

impl ReplayedDepartures {
    pub fn note<R: Rules>(&mut self, replayed: &Replayed<R>) {
        let ReplayedEntry::Stepped { input, output, departure, .. } = &replayed.what else {
            return;
        };
        if let Some(departure) = departure {
            self.departures.count(*departure);
        }
        if let (
            Input::Controller(event),
            Output::Controller(effects),
            AnyMachine::Controller(controller),
        ) = (input, output, &replayed.after)
        {
            let image = controller.machine.latest();
            self.note_event(event);
            self.note_registration(event, image);
            self.note_effects(effects, image);
        }
    }

    fn note_event(&mut self, event: &Event) {
        match event {
            Event::Committed { base, records, .. } => {
                self.lacks_decisions |= !records.is_empty() && !self.decided.contains(base);
            }
            Event::Loaded(image) => {
                self.lacks_decisions |= image.end > Offset::ZERO && self.decided.is_empty();
            }
            Event::Request { request: Request::ReportLogs(asked), .. }
                if asked.reports.iter().any(|report| report.finding == Finding::Offline) =>
            {
                self.departures.note_loss(asked.broker);
            }
            _ => {}
        }
    }

    fn note_effects(&mut self, effects: &[Effect], image: &Image) {
        for effect in effects {
            match effect {
                Effect::Append { base, records } => {
                    self.decided.insert(*base);
                    self.departures.note_batch(records, image);
                }
                Effect::Service(Fenced { broker, reason: ShrinkReason::UncleanRestart }) => {
                    self.departures.note_loss(*broker);
                }
                _ => {}
            }
        }
    }

    /// A new process may have lost records if it says so, or if it lacks a log (D1), even one that it had yet to create.
    fn note_registration(&mut self, event: &Event, image: &Image) {
        let (asked, logs) = match event {
            Event::Request { request: Request::RegisterBroker(asked), .. } => (asked, None),
            Event::Request { request: Request::RegisterWithLogs(asked, logs), .. } => {
                (asked, Some(logs))
            }
            _ => return,
        };
        let reports_loss = asked.damaged || asked.previous_epoch == BrokerEpoch::NONE;
        for (id, partition) in image.partitions() {
            let lacks_log = logs.is_some_and(|logs| !logs.has(id));
            if partition.replicas.contains(&asked.broker) && (reports_loss || lacks_log) {
                return self.departures.note_loss(asked.broker);
            }
        }
    }

    /// Whether the traces have every decision of the cluster's controllers. Otherwise a reason may lie outside them.
    pub fn has_all_reasons(&self) -> bool {
        !self.decided.is_empty() && !self.lacks_decisions
    }

    /// A departure for which the cluster had no reason.
    pub fn unexplained(&self) -> Option<Departure> {
        if self.has_all_reasons() { self.departures.unexplained() } else { None }
    }
}
