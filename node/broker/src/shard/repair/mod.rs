//! Damaged and lost records: finds them, fetches them from other replicas, and reports them to the controller.

mod patching;
mod reports;
mod scrub;
mod supply;

use std::time::Instant;

use kraft_model::replica::Event;
use kraft_model::{NodeId, TopicPartition};
use kraft_peer::Repair;
use kraft_records::Records;

use super::command::RepairCommand;
use super::core::{Core, Notice};
use patching::Patching;
use reports::Reports;
use scrub::Scrub;
use supply::supply;

pub(crate) struct Repairs {
    scrub: Scrub,
    patching: Patching,
    reports: Reports,
}

impl Repairs {
    pub(crate) fn new(core: &Core) -> Repairs {
        let scrub = Scrub::new(core.now, &core.config);
        Repairs { scrub, patching: Patching::default(), reports: Reports::default() }
    }

    pub(crate) fn handle(&mut self, core: &mut Core, command: RepairCommand) {
        match command {
            RepairCommand::ReadFailed(id, offset) => core.read_failed(id, offset),
            RepairCommand::SearchFailed(id) => _ = core.follow_suspicion(id),
            RepairCommand::Checked(checked) => self.checked(core, checked),
            RepairCommand::Message { peer, id, repair } => self.receive(core, peer, id, repair),
            RepairCommand::Repaired(repaired) => self.repaired(core, repaired),
            RepairCommand::Reported => self.reports.answered(),
        }
    }

    pub(crate) fn notice(&mut self, core: &Core, notice: &Notice) {
        match *notice {
            Notice::Suspect(id, ref offsets) => self.scrub.suspect(id, offsets.clone()),
            Notice::WantsRepair(id, flawed) => self.patching.want(core, id, flawed),
            Notice::Report(report) => self.reports.add(report),
            _ => {}
        }
    }

    pub(crate) fn on_time(&mut self, core: &mut Core) {
        self.scrub(core);
        self.repair(core);
    }

    pub(crate) fn send_reports(&mut self, core: &Core) {
        self.reports.send(core);
    }

    pub(crate) fn next_due(&self) -> Option<Instant> {
        self.scrub.next_due().into_iter().chain(self.patching.next_due()).min()
    }

    /// Whether the log's repair has only begun, and other replicas may have its records. That takes some seconds at most.
    pub(crate) fn repair_expected(&self, id: TopicPartition) -> bool {
        self.patching.repair_expected(id)
    }

    /// A message of another replica (D3, D9).
    fn receive(
        &mut self,
        core: &mut Core,
        peer: NodeId,
        id: TopicPartition,
        repair: Repair<Records>,
    ) {
        match repair {
            Repair::Objection { broker_epoch, objection } => {
                core.step(id, Event::Objection { follower: peer, broker_epoch, objection });
            }
            Repair::Overruled(objection) => {
                core.step(id, Event::Overruled { leader: peer, objection })
            }
            Repair::Cleaned(point) => self.patching.note_cleaned(core, peer, id, point),
            Repair::Wanted { from, to } => supply(core, peer, id, from, to),
            Repair::Found { from, supply } => self.found_records(core, peer, id, from, supply),
            // The router passes these to the replication.
            Repair::Purged(_) | Repair::Adopted(_) => {}
        }
    }
}
