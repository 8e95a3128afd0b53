//! The balancer (P9 to P13): restores the replicas of dead brokers, relieves full disks, and fills new brokers.
//!
//! Its moves are ordinary reassignments (P7). Which of them are its own, and which brokers it knows, is in the metadata, in
//! the batch that begins them. All else is here, and a new controller learns it again.

mod round;

use std::collections::{BTreeMap, BTreeSet};

use crate::collect::CollectByInsert;
use crate::metadata::balancing::write_ids;
use crate::metadata::config::{BALANCER_BROKERS, BALANCER_MOVES};
use crate::metadata::{
    AutoMove, AutoMoves, BalancerSettings, Brokers, ConfigRecord, Image, Partition,
    ReassignPartition, Record, ReportSpace, ResourceKind, Response,
};
use crate::{Bug, ErrorCode, NodeId, Offset, Rules, TopicPartition};

use super::scope::{ControllerResult, DecisionContext};
use round::{Disk, Round};

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Balancer {
    /// Brokers with replicas that are not active, each with the checks since its last heartbeat.
    down: BTreeMap<NodeId, u32>,
    /// P12: the checks since an operator's reassignment, while it waits because of that.
    since_operator: Option<u32>,
    disks: BTreeMap<NodeId, Disk>,
    /// P11: what a broker has measured before this offset does not show the last moves.
    pub(super) reports_from: Offset,
    /// The reassignments that ran at the last check, and those that an operator has begun since.
    running: BTreeSet<TopicPartition>,
}

impl Balancer {
    /// That of a controller which becomes active with this metadata.
    pub(super) fn new(image: &Image) -> Balancer {
        if image.known_brokers().is_none() {
            return Balancer::default();
        }
        Balancer { reports_from: image.end, running: running(image), ..Balancer::default() }
    }

    /// The record after which a broker that gets the id of an unregistered one is new.
    pub(super) fn forget_unregistered(image: &Image) -> Vec<Record> {
        store(image, &image.auto_moves(), image.known_brokers())
    }

    pub(super) fn heard(&mut self, broker: NodeId) {
        self.down.remove(&broker);
    }

    pub(super) fn report(
        &mut self,
        image: &Image,
        report: &ReportSpace,
        rules: impl Rules,
    ) -> ControllerResult {
        if image.epoch(report.broker) != Some(report.epoch) {
            return ControllerResult::none(Response::ReportSpace(Err(ErrorCode::StaleBrokerEpoch)));
        }
        if report.metadata_offset >= self.reports_from || rules.injects(Bug::BalanceOnOldReport) {
            let logs = report.logs.iter().map(|log| (log.id, *log)).collect_by_insert();
            self.disks.insert(report.broker, Disk { room: report.room, logs });
        }
        ControllerResult::none(Response::ReportSpace(Ok(())))
    }

    /// P12: the records that go with those of an operator's reassignment.
    pub(super) fn give_way(
        &mut self,
        image: &Image,
        reassigned: &[Record],
        rules: impl Rules,
    ) -> Vec<Record> {
        let Some(mut known) = image.known_brokers().filter(|_| !reassigned.is_empty()) else {
            return Vec::new();
        };
        self.since_operator = Some(0);
        if !rules.injects(Bug::OrderKeepsReports) {
            self.await_reports(image);
        }
        let mut moves = image.auto_moves();
        for record in reassigned {
            if let Record::PartitionChange(change) = record {
                moves.remove(&change.id);
                self.running.insert(change.id);
                known.extend(change.replicas.iter().flat_map(|it| it.iter()));
            }
        }
        known.extend(hosts(image));
        if rules.injects(Bug::RefillDrained) {
            Vec::new()
        } else {
            store(image, &moves, Some(known))
        }
    }

    pub(super) fn check<R: Rules>(
        &mut self,
        scope: &DecisionContext<R>,
        image: &Image,
        settings: BalancerSettings,
    ) -> Vec<Record> {
        let (hosts, mut moves) = (hosts(image), image.auto_moves());
        self.count_check(image, &hosts, settings);
        let mut known = image.known_brokers().unwrap_or_else(|| Vec::from_iter(hosts));
        let mut records = self.end_moves(scope, image, &mut moves);
        self.note_running(image, scope.rules);
        if settings.is_on && self.may_plan(image, scope.rules) {
            let is_dead =
                |checks: u32| checks > settings.patience || scope.rules.injects(Bug::HealAtOnce);
            let dead = self
                .down
                .iter()
                .filter(|(_, checks)| is_dead(**checks))
                .map(|(id, _)| *id)
                .collect();
            let round =
                Round { scope, image, disks: &self.disks, dead, are_all_up: self.down.is_empty() };
            records.extend(round.plan(&mut moves, &mut known));
        }
        records.extend(store(
            image,
            &moves,
            (settings.is_on || !moves.is_empty()).then_some(known),
        ));
        records
    }

    fn count_check(&mut self, image: &Image, hosts: &BTreeSet<NodeId>, settings: BalancerSettings) {
        let next = |checks: u32| checks.min(settings.patience).saturating_add(1);
        let down = hosts.iter().filter(|id| !image.is_active(**id));
        self.down =
            down.map(|id| (*id, next(self.down.get(id).copied().unwrap_or(0)))).collect_by_insert();
        self.since_operator =
            self.since_operator.map(next).filter(|checks| *checks <= settings.patience);
        self.disks.retain(|id, _| settings.is_on && image.is_active(*id));
    }

    /// Forgets the moves that have ended, and cancels those that cannot end. The next ones wait for new reports.
    fn end_moves<R: Rules>(
        &mut self,
        scope: &DecisionContext<R>,
        image: &Image,
        moves: &mut AutoMoves,
    ) -> Vec<Record> {
        let (mut records, before) = (Vec::new(), moves.len());
        moves.retain(|&id, own| {
            let Some(partition) = image.partition(id).filter(|it| own.runs_in(it)) else {
                return false;
            };
            let cancel =
                || scope.reassign_one(image, &ReassignPartition { id, replicas: None }).ok()?;
            let cancelled = self.is_in_vain(image, partition, scope.rules).then(cancel).flatten();
            cancelled.map(|record| records.push(record)).is_none()
        });
        if moves.len() < before {
            self.await_reports(image);
        }
        records
    }

    /// P11: an operator's reassignment changes the disks, too. Before its first check the balancer
    /// knows of none.
    fn note_running(&mut self, image: &Image, rules: impl Rules) {
        let before = std::mem::replace(&mut self.running, running(image));
        let has_ended = !before.is_subset(&self.running) || image.known_brokers().is_none();
        if has_ended && !rules.injects(Bug::OrderKeepsReports) {
            self.await_reports(image);
        }
    }

    fn await_reports(&mut self, image: &Image) {
        self.disks.clear();
        self.reports_from = image.end;
    }

    /// P13: a new replica that has all records is never given up.
    fn is_in_vain(&self, image: &Image, partition: &Partition, rules: impl Rules) -> bool {
        let is_unfit =
            |id: &NodeId| !image.is_active(*id) || self.disks.get(id).is_some_and(|it| it.room < 0);
        let has_all = |id: &NodeId| partition.isr.contains(id) || partition.elr.contains(id);
        let has_unfit = partition.adding.iter().any(is_unfit) && !rules.injects(Bug::KeepStuckMove);
        (partition.leader.is_none() || has_unfit)
            && (!partition.adding.iter().any(has_all) || rules.injects(Bug::CancelInSync))
    }

    /// P10, P12
    fn may_plan(&self, image: &Image, rules: impl Rules) -> bool {
        let active = image.active_brokers().count();
        self.since_operator.is_none()
            && self.disks.len() == active
            && (self.down.len() < active || rules.injects(Bug::HealInOutage))
    }
}

/// The brokers that have replicas, registered or not.
fn hosts(image: &Image) -> BTreeSet<NodeId> {
    let mut hosts = BTreeSet::new();
    image.partitions().for_each(|(_, it)| hosts.extend(it.replicas.iter()));
    hosts
}

fn running(image: &Image) -> BTreeSet<TopicPartition> {
    let moving = image.partitions().filter(|(_, partition)| partition.is_reassigning());
    moving.map(|(id, _)| id).collect_by_insert()
}

/// The records for what has changed.
fn store(image: &Image, moves: &AutoMoves, known: Option<Vec<NodeId>>) -> Vec<Record> {
    let registered = |known: Vec<NodeId>| {
        Vec::from_iter(image.brokers.values().map(|it| it.id).filter(|id| known.contains(id)))
    };
    let values = [
        (BALANCER_MOVES, (!moves.is_empty()).then(|| AutoMove::write_all(moves))),
        (BALANCER_BROKERS, known.map(|known| write_ids(&registered(known), ","))),
    ];
    let kind = ResourceKind::Broker;
    let changed =
        values.into_iter().filter(|(name, value)| image.config(kind, "", name) != value.as_deref());
    changed
        .map(|(name, value)| {
            Record::Config(ConfigRecord {
                kind,
                resource: String::new(),
                name: name.to_owned(),
                value,
            })
        })
        .collect()
}
