//! The steps of a replay that leave the proofs on purpose, and the reasons for them in the same traces.

use std::collections::BTreeSet;

use super::{AnyMachine, Input, Output, Replayed, ReplayedEntry};
use crate::metadata::{
    Departures, Effect, Event, Fenced, Finding, Image, Record, Request, ShrinkReason,
};
use crate::proof::Departure;
use crate::{Offset, Rules};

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
        if let Input::Controller(event) = input {
            self.note_event(event);
        }
        if let (Output::Controller(effects), AnyMachine::Controller(controller)) =
            (output, &replayed.after)
        {
            self.note_effects(effects, controller.machine.latest());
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
                    self.note_missing_logs(records, image);
                }
                Effect::Service(Fenced { broker, reason: ShrinkReason::UncleanRestart }) => {
                    self.departures.note_loss(*broker);
                }
                _ => {}
            }
        }
    }

    /// D1: a new process that lacks a log leaves an ELR, although it reports no loss.
    fn note_missing_logs(&mut self, records: &[Record], image: &Image) {
        let Some(Record::RegisterBroker(new)) = records.last() else { return };
        let leaves = |record: &Record| match record {
            Record::PartitionChange(change) => {
                image.partition(change.id).is_some_and(|partition| {
                    partition.isr.is_empty() && !partition.elr.contains(&new.broker)
                })
            }
            _ => false,
        };
        if records.iter().any(leaves) {
            self.departures.note_loss(new.broker);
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
