//! A broker around a share partition, and the judgement of what its members get.

use std::sync::Arc;

use kraft_model::group::share::{ShareRequest, ShareResponse};
use kraft_model::metadata::{Image, ResourceKind};
use kraft_model::share::{
    Acknowledgement, Acquired, Effect, Event, OPEN, Reset, Settings, SharePartition, Verdict, Want,
};
use kraft_model::{LeaderEpoch, Machine, Offset};

use super::config::ShareModel;
use super::ghost::{Broken, Deliveries};
use super::state::{Leader, PARTITION, State};
use crate::hosted::GROUP;

/// The id of a request that finishes a record is its offset. All others have this one.
const OTHER: u64 = u64::MAX;

impl Leader {
    pub(super) fn new(model: &ShareModel, epoch: LeaderEpoch, settings: Settings) -> Leader {
        let machine = SharePartition::new(model.rules, epoch, configured(settings));
        Leader { machine, timer: None, question: None, seen: Deliveries::default() }
    }
}

/// What a broker reads from the metadata after an administrator has asked for these settings.
pub(super) fn configured(wanted: Settings) -> Settings {
    let isolation = if wanted.committed_only { "read_committed" } else { "read_uncommitted" };
    let reset = if wanted.reset == Reset::Latest { "latest" } else { "earliest" };
    let configs = [
        ("share.auto.offset.reset", reset.to_owned()),
        ("share.record.lock.duration.ms", wanted.lock_ms.to_string()),
        ("share.delivery.count.limit", wanted.delivery_limit.to_string()),
        ("share.partition.max.record.locks", wanted.window.to_string()),
        ("share.isolation.level", isolation.to_owned()),
        ("share.renew.acknowledge.enable", wanted.may_renew.to_string()),
    ];
    let configs = configs.map(|(key, value)| (key.to_owned(), value));
    let mut image = Image::default();
    image.configs.insert((ResourceKind::Group, GROUP.to_owned()), Arc::new(configs.into()));
    Settings::DEFAULT.of_group(&image, GROUP)
}

/// S19: whether a delivery with this count is one of the last.
fn is_suspect(count: i16, limit: i16) -> bool {
    count > 2 && count > limit - limit / 2
}

impl State {
    /// Returns the effects, which it has carried out.
    pub(super) fn step(&mut self, broker: usize, event: Event) -> Vec<Effect> {
        let mut effects = Vec::new();
        let Some(leader) = &mut self.brokers[broker] else { return effects };
        leader.machine.step(&mut (), event, &mut effects);
        for effect in &effects {
            match *effect {
                Effect::Load => {
                    let start = if self.settings.reset == Reset::Latest {
                        self.log.end()
                    } else {
                        self.log.start
                    };
                    let load = ShareRequest::Load {
                        partition: PARTITION,
                        epoch: leader.machine.epoch(),
                        start,
                    };
                    leader.question = Some((load, None));
                }
                Effect::Store(ref store) => {
                    let store = ShareRequest::Store { partition: PARTITION, store: store.clone() };
                    leader.question = Some((store, None));
                }
                Effect::Acknowledged { request, result: Ok(()) } if request != OTHER => {
                    self.ghost.confirm(Offset(request as i64), leader.seen.grant);
                }
                Effect::SetTimer { at } => leader.timer = Some(at),
                Effect::Dropped(ref offsets) => {
                    for offset in (offsets.start.0..offsets.end.0).map(Offset) {
                        let is_due = leader
                            .seen
                            .counts
                            .get(&offset)
                            .is_none_or(|&it| it >= self.settings.delivery_limit);
                        self.ghost.require(is_due, Broken::Count);
                        self.ghost.finish(offset, leader.seen.grant);
                    }
                }
                Effect::Unload => {
                    self.late
                        .extend(leader.question.take().filter(|it| it.1.is_none()).map(|it| it.0));
                    self.brokers[broker] = None;
                    break;
                }
                Effect::Acknowledged { .. } | Effect::Deliver { .. } => {}
            }
        }
        effects
    }

    /// The broker's question reaches the coordinator, or its answer the broker. `None` if there is none.
    pub(super) fn carry(&mut self, broker: usize) -> Option<()> {
        let leader = self.brokers[broker].as_mut()?;
        let event = match leader.question.take()? {
            (question, None) => {
                let answer = self.ask(question.clone());
                self.brokers[broker].as_mut()?.question = Some((question, Some(answer)));
                return Some(());
            }
            (_, Some(Ok(ShareResponse::Loaded(store)))) => {
                let replaced =
                    self.log.replaced.filter(|_| store.progress.epoch == Some(LeaderEpoch(0)));
                let epoch_end = store.progress.epoch.map(|_| replaced.unwrap_or(self.log.end()));
                (leader.seen.grant, leader.seen.stored) = (store.grant, store.progress.start);
                Event::Loaded { store, epoch_end }
            }
            (ShareRequest::Store { store, .. }, Some(Ok(_))) => {
                leader.seen.stored = store.progress.start;
                Event::Stored
            }
            _ => Event::Deposed,
        };
        self.step(broker, event);
        Some(())
    }

    /// Asks for one record, or for the rest of a batch.
    pub(super) fn fetch(
        &mut self,
        model: &ShareModel,
        at: usize,
        records: i64,
        is_exact: bool,
    ) -> Option<()> {
        let seat = self.members[at].seat.clone().or_else(|| self.advance(at, OPEN))?;
        let (broker, member, visit) = (model.members[at], seat.member, seat.partitions.first()?.1);
        self.members[at].seat = Some(seat);
        let epoch = LeaderEpoch(broker as i32);
        let leader =
            self.brokers[broker].get_or_insert_with(|| Leader::new(model, epoch, self.settings));
        if !leader.machine.knows(member, visit) {
            self.step(broker, Event::Joined { member, visit });
        }
        let next =
            self.brokers[broker].as_ref()?.machine.next(self.log.end(), self.log.last_stable())?;
        let want = Want { member, records, is_exact, has_others: false };
        let event = match next.start < self.log.start {
            true => Event::StartMoved(self.log.start),
            false => Event::Read { want, read: self.log.read(&next), now: self.now },
        };
        for effect in self.step(broker, event) {
            if let Effect::Deliver { records, .. } = effect {
                self.judge_delivery(broker, at, want, &records);
                let is_short = model.shows_all() && self.is_short(broker, want, &records);
                self.ghost.require(!is_short, Broken::Window);
            }
        }
        Some(())
    }

    /// Whether the member has got less than it wants, although the window has more and no record is a suspect.
    fn is_short(&self, broker: usize, want: Want, records: &[Acquired]) -> bool {
        let (Some(Leader { seen, .. }), Some(last)) = (&self.brokers[broker], records.last())
        else {
            return false;
        };
        let end = seen.stored.plus(self.settings.window).min(self.log.end());
        let is_free = |it: &Offset| !seen.holders.contains_key(it) && !self.ghost.done.contains(it);
        let Some(next) = (last.offsets.end.0..end.0).map(Offset).find(is_free) else {
            return false;
        };
        let counts = [last.count, seen.counts.get(&next).map_or(1, |it| it + 1)];
        records.iter().map(Acquired::records).sum::<i64>() < want.records
            && !counts.into_iter().any(|it| is_suspect(it, self.settings.delivery_limit))
    }

    fn judge_delivery(&mut self, broker: usize, at: usize, want: Want, records: &[Acquired]) {
        let (Some(Leader { seen, .. }), ghost) = (&mut self.brokers[broker], &mut self.ghost)
        else {
            return;
        };
        let (all, limit) =
            (records.iter().map(Acquired::records).sum::<i64>(), self.settings.delivery_limit);
        let sent = records.iter().flat_map(|it| it.offsets.start.0..it.offsets.end.0).count();
        ghost.require(all == sent as i64, Broken::Window);
        ghost.require(!want.is_exact || all <= want.records, Broken::Window);
        for &Acquired { ref offsets, count } in records {
            let half = (self.log.batch_size(offsets.start) / 2).max(1);
            ghost.require(!is_suspect(count, limit) || all <= half, Broken::Poison);
            ghost.require(count < limit || limit <= 2 || all == 1, Broken::Poison);
            ghost.require(offsets.end <= seen.stored.plus(self.settings.window), Broken::Window);
            for offset in (offsets.start.0..offsets.end.0).map(Offset) {
                let lock = (at, self.now + i64::from(self.settings.lock_ms));
                ghost.require(seen.holders.insert(offset, lock).is_none(), Broken::Holder);
                let before = seen.counts.insert(offset, count);
                ghost.require(
                    count <= limit && before.is_none_or(|it| it + 1 == count),
                    Broken::Count,
                );
                let is_open = ghost.confirmed.get(&offset).is_none_or(|&grant| seen.grant < grant);
                ghost.require(is_open, Broken::Confirmed);
                ghost.require(self.log.has_record(offset), Broken::Unclean);
                self.members[at].held.insert(offset);
            }
        }
    }

    pub(super) fn acknowledge(
        &mut self,
        broker: usize,
        at: usize,
        offset: Offset,
        verdict: Verdict,
    ) -> Option<()> {
        let (client, now) = (&mut self.members[at], self.now);
        client.held.retain(|&it| it != offset || verdict == Verdict::Renew);
        let finishes = matches!(verdict, Verdict::Accept | Verdict::Reject);
        let (request, member) =
            (if finishes { offset.0 as u64 } else { OTHER }, client.seat.as_ref()?.member);
        let parts = vec![Acknowledgement { offsets: offset..offset.plus(1), verdict }];
        let effects = self.step(broker, Event::Acknowledge { request, member, parts, now });
        let is_refused =
            effects.iter().any(|it| matches!(it, Effect::Acknowledged { result: Err(_), .. }));
        let seen = &mut self.brokers[broker].as_mut()?.seen;
        let is_own = seen.holders.get(&offset)?.0 == at;
        let is_allowed = is_own && (verdict != Verdict::Renew || self.settings.may_renew);
        self.ghost.require(is_allowed != is_refused, Broken::Holder);
        match verdict {
            _ if is_refused => None,
            Verdict::Renew => {
                seen.holders.insert(offset, (at, now + i64::from(self.settings.lock_ms)))
            }
            _ => seen.holders.remove(&offset),
        }?;
        finishes.then(|| self.ghost.finish(offset, seen.grant))
    }

    pub(super) fn tick(&mut self) {
        self.now += 1;
        for broker in 0..self.brokers.len() {
            let (Some(leader), now) = (&mut self.brokers[broker], self.now) else { continue };
            leader.seen.holders.retain(|_, &mut (_, until)| until > now);
            if leader.timer.take_if(|at| *at <= now).is_some() {
                self.step(broker, Event::Timeout { now });
            }
        }
    }
}
