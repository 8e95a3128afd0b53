//! Tells the controller what replicas have found in their logs (D2 to D4). One request contains all reports of a
//! turn, and only one is in flight.

use std::collections::BTreeMap;

use kraft_base::limits::MESSAGE_PARTITIONS;
use kraft_model::TopicPartition;
use kraft_model::metadata::{LogReport, ReportLogs, Request};

use super::Shard;
use super::command::Command;

#[derive(Default)]
pub(super) struct Reports {
    waiting: BTreeMap<TopicPartition, LogReport>,
    pub in_flight: bool,
}

impl Reports {
    pub fn add(&mut self, report: LogReport) {
        self.waiting.insert(report.id, report);
    }
}

impl Shard {
    /// The replicas repeat their reports, so the response does not matter.
    pub(super) fn send_reports(&mut self) {
        if self.reports.in_flight || self.reports.waiting.is_empty() {
            return;
        }
        self.reports.in_flight = true;
        let waiting = std::iter::from_fn(|| self.reports.waiting.pop_first());
        let reports = waiting.take(MESSAGE_PARTITIONS).map(|(_, report)| report).collect();
        let request = ReportLogs { broker: self.me, epoch: self.broker_epoch(), reports };
        self.ask_controller(Request::ReportLogs(request), |_| Command::Reported);
    }
}
