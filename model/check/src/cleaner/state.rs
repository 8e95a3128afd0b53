//! The state of the model, and how actions change it.

use kraft_model::cleaner::{
    PurgePoint, PurgedLog, Purging, ReportedEnd, Reports, is_cleanable, reportable_end,
};
use kraft_model::collect::CollectByInsert;
use kraft_model::metadata::Partition;
use kraft_model::{
    BrokerEpoch, NodeId, Offset, PartitionEpoch, ProducerId, TopicId, TopicPartition,
};

use super::action::{ALL_KEYS, Action};
use super::config::CleanerModel;
use super::log::{Log, Order, Slot};
use super::written::{self, Batch};

const ID: TopicPartition = TopicPartition { topic: TopicId::drawn(0, 0), partition: 0 };

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct State {
    pub written: Vec<Batch>,
    pub replicas: Vec<Replica>,
    pub leader: usize,
    pub partition_epoch: PartitionEpoch,
    pub now: i64,
    /// Some replica had cleaned its log up to here a tick ago. Consumers that have begun to read are not below it.
    pub horizon: Offset,
    /// Producer 0 was idle for `producer.id.expiration.ms`.
    pub has_expired: bool,
    pub has_emptied: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Replica {
    pub log: Log,
    pub restarts: u8,
    pub reports: Reports,
    pub(crate) purge_point: PurgePoint,
}

fn node(replica: usize) -> NodeId {
    NodeId(replica as i32)
}

impl State {
    pub(super) fn initial(model: &CleanerModel) -> State {
        let replicas = vec![Replica::default(); model.replicas];
        let mut state = State { replicas, ..State::default() };
        model.script.iter().for_each(|&write| state.apply(model, Action::Write(write)));
        (0..model.replicas).for_each(|replica| state.report(model, replica));
        model.prelude.iter().for_each(|&action| state.apply(model, action));
        state
    }

    pub(super) fn list_actions(&self, model: &CleanerModel, actions: &mut Vec<Action>) {
        let log = &self.replicas[0].log;
        let is_untouched = log.points.end() == Offset::ZERO
            && log.batches(&self.written).all(|(batch, slot)| slot.left == Slot::whole(batch).left);
        if self.written.len() < model.batches && is_untouched && !self.has_expired {
            let possible =
                model.writes.iter().filter(|it| written::may_append(&self.written, **it));
            actions.extend(possible.copied().map(Action::Write));
        }
        // Until the first cleaning only the lag of compaction depends on the clock.
        let is_timed = model.policy.min_lag_ms > 0 || model.replicas > 1 || !is_untouched;
        actions.extend((self.now < model.ticks && is_timed).then_some(Action::Tick));
        let is_idle = !self.written.iter().any(|it| it.is_open() && it.write.producer() == Some(0));
        actions.extend((model.expires && is_idle).then_some(Action::Expire));
        for replica in 0..model.replicas {
            self.list_cleanings(model, replica, actions);
            if !self.is_complete(replica) {
                actions.push(Action::Fetch(replica));
            } else if model.elects && self.leader == 0 && replica == 1 {
                actions.push(Action::Elect(replica));
            }
            actions.extend(self.has_emptied.then_some(Action::Report(replica)));
        }
        if model.replicas > 1 && !self.has_emptied {
            actions.extend([Action::ReplaceDisk, Action::AddAgain]);
            let backups = (1..=self.written.len()).filter(|_| model.has_backups);
            actions.extend(backups.map(Action::RestoreBackup));
        }
    }

    fn list_cleanings(&self, model: &CleanerModel, replica: usize, actions: &mut Vec<Action>) {
        let most = self.cleanable(model, replica);
        let clean =
            |batches, keys, interrupted| Action::Clean { replica, batches, keys, interrupted };
        actions.extend((1..=most).map(|batches| clean(batches, ALL_KEYS, None)));
        if model.has_partial_cleanings && most > 0 {
            actions.push(clean(most, 1, None));
            actions.extend((1..=most).map(|after| clean(most, ALL_KEYS, Some(after))));
        }
    }

    pub(super) fn is_complete(&self, replica: usize) -> bool {
        self.replicas[replica].log.slots.len() == self.written.len()
    }

    /// The number of batches that the replica may clean.
    pub(super) fn cleanable(&self, model: &CleanerModel, replica: usize) -> usize {
        let log = &self.replicas[replica].log;
        let stable =
            log.producers(&self.written).first_open().unwrap_or(self.end_of(log.slots.len()));
        let flushed = self.end_of(log.slots.len().saturating_sub(model.unflushed));
        log.batches(&self.written)
            .take_while(|(it, _)| is_cleanable(it.end(), stable, flushed))
            .count()
    }

    /// The end of so many batches.
    pub(super) fn end_of(&self, batches: usize) -> Offset {
        self.written[..batches].last().map_or(Offset::ZERO, Batch::end)
    }

    pub(super) fn known_producers(&self) -> impl Iterator<Item = ProducerId> {
        (i64::from(self.has_expired)..2).map(ProducerId)
    }

    pub(super) fn apply(&mut self, model: &CleanerModel, action: Action) {
        let last = model.replicas - 1;
        match action {
            Action::Write(write) => {
                written::append(&mut self.written, write, self.now + model.clients_ahead);
                let slot = Slot::whole(&self.written[self.written.len() - 1]);
                self.replicas.iter_mut().for_each(|it| it.log.append(&self.written, slot));
            }
            Action::Clean { replica, batches, keys, interrupted } => {
                let CleanerModel { rules, policy, .. } = *model;
                let (now, everywhere) = (self.now, self.everywhere(model, replica));
                let producers = self.known_producers().collect_by_insert();
                let is_older = model.has_older_leader && replica == 0;
                let order = Order {
                    rules,
                    policy,
                    now,
                    everywhere,
                    producers,
                    batches,
                    keys,
                    interrupted,
                    is_older,
                };
                let Replica { log, purge_point, .. } = &mut self.replicas[replica];
                if model.has_backups {
                    let removable = policy.removable_tombstones(&log.points, everywhere, now);
                    *purge_point = PurgePoint(removable).max(*purge_point);
                }
                log.clean(&self.written, &order);
                self.report(model, replica);
            }
            Action::Tick => {
                self.now += 1;
                let ends = self.replicas.iter().map(|it| it.log.points.end());
                self.horizon = ends.fold(self.horizon, Offset::max);
            }
            Action::Expire => self.has_expired = true,
            Action::Fetch(replica) => self.fetch(model, replica),
            Action::Report(replica) => self.report(model, replica),
            Action::Elect(replica) => self.leader = replica,
            Action::ReplaceDisk => {
                self.has_emptied = true;
                self.replicas[last] = Replica { restarts: 1, ..Replica::default() };
            }
            Action::AddAgain => {
                self.has_emptied = true;
                self.partition_epoch.0 += 1;
                self.replicas[last].log = Log::default();
                self.replicas[last].purge_point = PurgePoint::default();
                self.replicas[last].reports.retain(|id| id != ID);
            }
            Action::RestoreBackup(batches) => {
                self.apply(model, Action::ReplaceDisk);
                for batch in &self.written[..batches] {
                    self.replicas[last].log.append(&self.written, Slot::whole(batch));
                }
            }
        }
    }

    /// The follower gets the next batch, or the leader's purge point.
    fn fetch(&mut self, model: &CleanerModel, replica: usize) {
        let next = self.replicas[replica].log.slots.len();
        let (leader, end) = (&self.replicas[self.leader], self.end_of(next));
        let (slot, of_leader) = (leader.log.slots[next], leader.purge_point);
        let Replica { log, purge_point, .. } = &mut self.replicas[replica];
        if of_leader.serves(model.rules, *purge_point, end) {
            return log.append(&self.written, slot);
        }
        let (start, clean_point) = (Offset::ZERO, log.points.end());
        match of_leader.applied_to(PurgedLog { start, end, clean_point, purge_point: *purge_point })
        {
            Purging::Nothing => {}
            Purging::Adopt => *purge_point = of_leader,
            Purging::Discard => (*log, *purge_point) = Default::default(),
        }
    }

    fn report(&mut self, model: &CleanerModel, from: usize) {
        let Replica { ref log, restarts, .. } = self.replicas[from];
        let end = reportable_end(model.rules, log.points.end(), self.end_of(log.slots.len()));
        let report = ReportedEnd { partition_epoch: self.partition_epoch, end };
        for (_, other) in self.replicas.iter_mut().enumerate().filter(|(at, _)| *at != from) {
            other.reports.note(ID, node(from), BrokerEpoch(restarts.into()), report);
            other.reports.retain(|id| id == ID);
        }
    }

    fn everywhere(&self, model: &CleanerModel, me: usize) -> Offset {
        let partition = Partition {
            replicas: (0..model.replicas).map(node).collect(),
            isr: (0..model.replicas).filter(|&at| self.is_complete(at)).map(node).collect(),
            partition_epoch: self.partition_epoch,
            ..Partition::default()
        };
        let epoch_of = |id: NodeId| Some(BrokerEpoch(self.replicas[id.0 as usize].restarts.into()));
        self.replicas[me].reports.everywhere(model.rules, ID, &partition, node(me), epoch_of)
    }
}
