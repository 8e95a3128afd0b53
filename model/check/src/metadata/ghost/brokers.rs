//! Registrations (B1, D1), heartbeats (B2) and producer ids (K6).

use std::collections::BTreeSet;

use kraft_model::ErrorCode::{
    BrokerIdNotRegistered, DuplicateBrokerRegistration, InconsistentClusterId, InvalidRegistration,
    StaleBrokerEpoch, UnknownServerError, UnsupportedVersion,
};
use kraft_model::collect::CollectByInsert;
use kraft_model::limits::PRODUCER_ID_BLOCK;
use kraft_model::metadata::{
    Broker, BrokerHeartbeat, BrokerRegistration, Fenced, HeartbeatReply, Inventory, Response,
    ShrinkReason,
};
use kraft_model::{BrokerEpoch, DirectoryId, NodeId};

use super::leaders::counts_on;
use super::partition::{Loss, Occasion};
use super::{Answer, CLUSTER, Decision, has_repeats, unless, worded};

impl Decision<'_> {
    pub(super) fn register(
        &mut self,
        asked: &BrokerRegistration,
        logs: Option<&Inventory>,
    ) -> Response {
        let answer = self.check_registration(asked).and_then(|()| self.accept(asked, logs));
        Response::RegisterBroker(worded(answer))
    }

    fn check_registration(&self, asked: &BrokerRegistration) -> Answer {
        unless(asked.cluster != CLUSTER, InconsistentClusterId)?;
        let others = self.told.brokers.values().filter(|it| it.id != asked.broker);
        let taken = others.flat_map(|it| &it.directories).chain([&DirectoryId::ZERO]);
        let is_valid = asked.broker.0 >= 0
            && !asked.endpoints.is_empty()
            && !asked.directories.is_empty()
            && !has_repeats(taken.chain(&asked.directories));
        unless(!is_valid, InvalidRegistration)?;
        let supports = |(name, &level): (&String, &i16)| {
            let mut features = asked.features.iter();
            level == 0 || features.any(|it| it.0 == *name && it.1 <= level && level <= it.2)
        };
        unless(!self.told.features.iter().all(supports), UnsupportedVersion)
    }

    fn accept(
        &mut self,
        asked: &BrokerRegistration,
        logs: Option<&Inventory>,
    ) -> Answer<BrokerEpoch> {
        let BrokerRegistration { broker: id, incarnation, .. } = *asked;
        let (epoch, fenced, in_controlled_shutdown) = match self.before.brokers.get(&id) {
            Some(old) if old.incarnation == incarnation && has_all_disks(asked, old) => {
                (old.epoch, old.fenced, old.in_controlled_shutdown)
            }
            old => {
                old.map_or(Ok(()), |old| self.replace(old, asked, logs))?;
                self.watch.forget(id);
                // B4: the registration is the last record.
                (BrokerEpoch(self.chosen.end.0 - 1), true, false)
            }
        };
        let BrokerRegistration { endpoints, features, rack, directories, .. } = asked.clone();
        let broker = Broker {
            id,
            epoch,
            incarnation,
            endpoints,
            features,
            rack,
            directories,
            fenced,
            in_controlled_shutdown,
        };
        self.told.brokers.insert(id, broker);
        self.renew(id);
        Ok(epoch)
    }

    /// A new process takes the place of the old one, unless that may still run. D1 says what its replicas have lost.
    fn replace(
        &mut self,
        old: &Broker,
        new: &BrokerRegistration,
        logs: Option<&Inventory>,
    ) -> Answer {
        let id = old.id;
        let has_same_disks =
            BTreeSet::from_iter(&old.directories) == new.directories.iter().collect_by_insert();
        let may_run = !has_same_disks || self.peers.links.get(&id) == Some(&old.incarnation);
        unless(may_run && self.watch.sessions.contains_key(&id), DuplicateBrokerRegistration)?;
        let (is_intact, is_damaged) =
            (new.previous_epoch == old.epoch, new.damaged || !has_all_disks(new, old));
        let replayed = logs.zip(self.watch.replayed.get(&id));
        let is_older_copy =
            is_intact && replayed.is_some_and(|(logs, &end)| logs.metadata_end < end);
        let mut has_left = false;
        for partition in self.told.partitions_where(|it| counts_on(it, id)) {
            let is_missing = logs.map_or(is_damaged, |it| {
                !it.complete
                    .get(&partition.topic)
                    .is_some_and(|it| it.contains(&partition.partition))
            });
            let is_doubtful = is_older_copy || (is_intact && is_missing);
            let loss = match () {
                () if is_damaged && is_missing => Loss::Log,
                () if is_doubtful && self.partition(partition).replicas.len() > 1 => Loss::Log,
                () if is_older_copy || !is_intact => Loss::Tail,
                () => Loss::Nothing,
            };
            has_left |= self.change(partition, Occasion::leaving(id, loss));
        }
        if has_left && (!is_intact || is_damaged || is_older_copy) {
            self.expected.fenced.push(Fenced { broker: id, reason: ShrinkReason::UncleanRestart });
        }
        Ok(())
    }

    pub(super) fn unregister(&mut self, broker: NodeId) -> Answer {
        self.told.brokers.remove(&broker).ok_or(BrokerIdNotRegistered)?;
        for id in self.told.partitions_where(|it| counts_on(it, broker)) {
            self.change(id, Occasion::leaving(broker, Loss::Log));
        }
        self.watch.forget(broker);
        self.expected.fenced.push(Fenced { broker, reason: ShrinkReason::Unregistered });
        Ok(())
    }

    /// A process that was replaced has an older epoch.
    fn check_epoch(&self, broker: NodeId, epoch: BrokerEpoch) -> Answer {
        unless(self.told.epoch(broker).ok_or(BrokerIdNotRegistered)? != epoch, StaleBrokerEpoch)
    }

    pub(super) fn allocate(&mut self, broker: NodeId, epoch: BrokerEpoch) -> Answer<i64> {
        self.check_epoch(broker, epoch)?;
        let first = self.told.next_producer_id;
        self.told.next_producer_id =
            first.checked_add(PRODUCER_ID_BLOCK).ok_or(UnknownServerError)?;
        Ok(first)
    }

    /// The table of B2.
    pub(super) fn heartbeat(&mut self, asked: &BrokerHeartbeat) -> Answer<HeartbeatReply> {
        let BrokerHeartbeat { broker, epoch, metadata_offset, want_fence, want_shutdown } = *asked;
        self.check_epoch(broker, epoch)?;
        self.renew(broker);
        self.watch.sessions.entry(broker).and_modify(|end| *end = metadata_offset.max(*end));
        self.watch.replayed.insert(broker, metadata_offset);
        self.heard_from(broker);
        let is_caught_up = metadata_offset.0 > epoch.0;
        let leads = self.told.partitions().any(|(_, it)| it.leader == Some(broker));
        let Broker { fenced, in_controlled_shutdown: is_stopping, .. } = self.told.brokers[&broker];
        let should_shut_down = match is_stopping {
            true => self.all_have_replayed_the_stop_of(broker),
            false => want_shutdown && (fenced || want_fence || !leads),
        };
        if should_shut_down || (want_fence && !is_stopping) {
            self.fence(broker, ShrinkReason::ControlledShutdown);
        } else if want_shutdown && !is_stopping {
            self.deactivate(broker, false, ShrinkReason::ControlledShutdown);
            self.watch.stopping_since.insert(broker, self.chosen.end);
        } else if fenced && is_caught_up {
            self.unfence(broker);
        }
        Ok(HeartbeatReply {
            is_caught_up,
            fenced: !self.told.is_unfenced(broker),
            should_shut_down,
        })
    }

    fn all_have_replayed_the_stop_of(&self, broker: NodeId) -> bool {
        let mut active = self.watch.sessions.iter().filter(|&(&it, _)| self.told.is_active(it));
        active.all(|(_, &replayed)| replayed >= self.watch.stopping_since[&broker])
    }

    pub(super) fn fence(&mut self, broker: NodeId, reason: ShrinkReason) {
        if self.told.is_unfenced(broker) {
            self.deactivate(broker, true, reason);
        }
    }

    /// B5: a broker that is fenced or stopping is in no ISR.
    fn deactivate(&mut self, broker: NodeId, fenced: bool, reason: ShrinkReason) {
        let set = |it: &mut Broker| (it.fenced, it.in_controlled_shutdown) = (fenced, !fenced);
        self.told.brokers.entry(broker).and_modify(set);
        for id in self.told.partitions_where(|it| it.isr.contains(&broker)) {
            self.change(id, Occasion::leaving(broker, Loss::Nothing));
        }
        self.expected.fenced.push(Fenced { broker, reason });
    }

    fn unfence(&mut self, broker: NodeId) {
        self.told.brokers.entry(broker).and_modify(|it| it.fenced = false);
        for id in
            self.told.partitions_where(|it| it.leader.is_none() && it.replicas.contains(&broker))
        {
            self.change(id, Occasion::default());
        }
    }
}

fn has_all_disks(new: &BrokerRegistration, old: &Broker) -> bool {
    old.directories.iter().all(|it| new.directories.contains(it))
}
