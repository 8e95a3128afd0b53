//! Turns commands into the events of share partitions, and runs their effects.

use std::sync::Arc;

use kraft_base::shares::{AtLeader, Demand};
use kraft_model::log::Log;
use kraft_model::share::{Acquired, Effect, Event, Settings, SharePartition, Start};
use kraft_model::{ErrorCode, Shipped};

use super::command::{Answer, Courier, Errand, Key, ShareCommand, Task};
use super::hosted::Hosted;
use crate::shard::Shard;
use crate::shard::metrics::add;

/// A guess for the first read.
const RECORD_BYTES: usize = 1024;

impl Shard {
    pub(in crate::shard) fn work_on_share(&mut self, command: ShareCommand) {
        match command {
            ShareCommand::Tour(tour) => self.shares.tours.push_back(tour),
            ShareCommand::Acknowledge { key, member, settings, parts, answer } => {
                let led = self.check_share_leader(&key);
                self.configure_share(&key, settings);
                let Some(hosted) = self.shares.hosted.get_mut(&key) else {
                    // The client may no longer wait, here and below.
                    let _ = answer.send(led.and(Err(ErrorCode::InvalidRecordState)));
                    return;
                };
                self.shares.requests += 1;
                hosted.acknowledgements.insert(self.shares.requests, answer);
                let (request, now) = (self.shares.requests, self.shares.time(self.now));
                self.step_share(&key, Event::Acknowledge { request, member, parts, now });
            }
            ShareCommand::Left { group, member } => {
                let hosted = self.shares.hosted.iter();
                let own = hosted.filter(|(key, it)| key.1 == group && it.machine.knows(member, 0));
                for key in Vec::from_iter(own.map(|(key, _)| key.clone())) {
                    self.step_share(&key, Event::Left(member));
                }
            }
            ShareCommand::Answered(life, answer) => {
                if self.check_share_leader(&life.key).is_ok() && !life.has_ended() {
                    self.step_share(&life.key, self.share_event(&life.key, answer));
                }
            }
            ShareCommand::Read(life, waiter, read, memory) => {
                match self.check_share_leader(&life.key) {
                    Ok(()) if !life.has_ended() => self.share_read(&life.key, waiter, read, memory),
                    _ => waiter.demand.upgrade().iter().for_each(|demand| demand.end_wait()),
                }
            }
            ShareCommand::Standings(group, partitions, answer) => {
                let found = partitions.into_iter().filter_map(|partition| {
                    let high_watermark = self.led(partition, None).ok()?.replica.high_watermark();
                    let hosted = self.shares.hosted.get(&(partition, Arc::clone(&group)));
                    let standing = hosted.and_then(|it| it.machine.standing());
                    Some(AtLeader { partition, high_watermark, standing })
                });
                let _ = answer.send(found.collect());
            }
        }
    }

    fn share_event(&self, key: &Key, answer: Answer) -> Event {
        match answer {
            Answer::Loaded(store) => {
                let known = self.slots.get(&key.0).zip(store.progress.epoch);
                let epoch_end = known.map(|(slot, epoch)| slot.log.end_of_epoch(epoch.0).end);
                Event::Loaded { store, epoch_end }
            }
            Answer::Stored => Event::Stored,
            Answer::Refused => Event::Deposed,
        }
    }

    /// Whether this broker leads the partition. S29: a machine of another leader epoch ends.
    pub(super) fn check_share_leader(&mut self, key: &Key) -> Result<(), ErrorCode> {
        let epoch = self.led(key.0, None).map(|slot| slot.replica.leader_epoch());
        if let Some(hosted) = self.shares.hosted.get_mut(key)
            && Ok(hosted.machine.epoch()) != epoch
        {
            let demands = hosted.waiters.drain(..).filter_map(|waiter| waiter.demand.upgrade());
            demands.for_each(|demand| demand.fail(key.0, ErrorCode::NotLeaderOrFollower));
            self.step_share(key, Event::Deposed);
        }
        epoch.map(drop)
    }

    /// Tells the machine of the member and of the group's settings. Creates it for the first one.
    pub(super) fn join_share(&mut self, key: &Key, demand: &Demand, visit: u64, courier: &Courier) {
        let Some(slot) = self.slots.get(&key.0) else { return };
        let (member, settings, epoch) =
            (demand.sharer.member, demand.settings, slot.replica.leader_epoch());
        let start = || {
            let (group, topic) = (key.1.to_string(), slot.topic.to_string());
            Start { group, topic, partition: key.0.partition, epoch, settings }
        };
        let hosted = self.shares.hosted.entry(key.clone()).or_insert_with(|| Hosted {
            machine: SharePartition::new(Shipped, epoch, settings),
            track: self.recorder.begin(&(), start),
            topic: Arc::clone(&slot.topic),
            courier: Arc::clone(courier),
            waiters: Default::default(),
            acknowledgements: Default::default(),
            is_reading: false,
            record_bytes: RECORD_BYTES,
            warning: Default::default(),
            token: Arc::default(),
        });
        if !hosted.machine.knows(member, visit) {
            self.step_share(key, Event::Joined { member, visit });
        }
        self.configure_share(key, settings);
    }

    fn configure_share(&mut self, key: &Key, settings: Settings) {
        if self.shares.hosted.get(key).is_some_and(|it| it.machine.settings() != settings) {
            self.step_share(key, Event::Configured(settings));
        }
    }

    /// Returns the contents of `Effect::Deliver`.
    pub(super) fn step_share(&mut self, key: &Key, event: Event) -> Option<(Vec<Acquired>, bool)> {
        let (hosted, mut effects) = (self.shares.hosted.get_mut(key)?, Vec::new());
        self.recorder.step(&mut hosted.track, &mut hosted.machine, &mut (), event, &mut effects);
        if !hosted.waiters.is_empty() {
            self.shares.woken.insert(key.clone());
        }
        self.write_trace();
        let (hosted, mut delivered) = (self.shares.hosted.get_mut(key)?, None);
        for effect in effects {
            let send = |task| (hosted.courier)(Errand { from: hosted.life(key), task });
            match effect {
                Effect::Load => {
                    send(Task::Load(hosted.machine.epoch(), hosted.machine.settings().reset))
                }
                Effect::Store(store) => send(Task::Store(store)),
                Effect::Deliver { records, is_alone } => delivered = Some((records, is_alone)),
                Effect::Acknowledged { request, result } => {
                    hosted.acknowledgements.remove(&request).map(|answer| answer.send(result));
                }
                Effect::SetTimer { at } => drop(self.shares.timers.insert((at, key.clone()))),
                Effect::Dropped(offsets) => {
                    add(&self.metrics.share_dropped, offsets.end.since(offsets.start) as usize);
                    if hosted.warning.now() {
                        tracing::warn!(
                            group = ?key.1, topic = %hosted.topic, partition = key.0.partition,
                            first = %offsets.start, last = %offsets.end.plus(-1),
                            "a share group drops records that have reached share.delivery.count.limit"
                        );
                    }
                }
                Effect::Unload => {
                    // After a refused load the clients wait, or they would cause the next one at once.
                    if hosted.machine.standing().is_some() {
                        let demands = hosted.waiters.iter().filter_map(|it| it.demand.upgrade());
                        demands.for_each(|demand| demand.end_wait());
                    }
                    self.shares.hosted.remove(key);
                    break;
                }
            }
        }
        delivered
    }
}
