//! The state of a share partition: its members, its locks, and what it has stored.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use super::event::Effect;
use super::progress::Store;
use super::records::{Member, Records, Standing, State};
use super::settings::Settings;
use crate::{Bug, ErrorCode, LeaderEpoch, Offset, Rules, Shipped};

/// One group's records of one partition, at the leader of one epoch.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct SharePartition<R = Shipped> {
    pub(super) rules: R,
    pub(super) inner: Inner,
}

/// All but the rules, which a trace does not hash.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Inner {
    pub epoch: LeaderEpoch,
    pub settings: Settings,
    pub records: Records,
    members: BTreeMap<Member, Visit>,
    /// `None` until the load is answered.
    grant: Option<Offset>,
    /// The number and the start offset of the last committed store. The load is number 0.
    stored: (i64, Offset),
    /// The start offset of the store on its way.
    storing: Option<Offset>,
    /// Another store must follow.
    pub is_changed: bool,
    /// Acknowledgements, each after the number of the store that has it.
    pub waiting: VecDeque<(i64, u64)>,
    timer: Option<i64>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Visit {
    number: u64,
    /// S29: the store that shows that no reset came before the visit.
    proof: i64,
}

impl<R: Rules> SharePartition<R> {
    /// Its first event must be `Joined`.
    pub fn new(rules: R, epoch: LeaderEpoch, settings: Settings) -> Self {
        let inner = Inner {
            epoch,
            settings,
            records: Records::from(Offset::ZERO),
            members: BTreeMap::new(),
            grant: None,
            stored: (0, Offset::ZERO),
            storing: None,
            is_changed: false,
            waiting: VecDeque::new(),
            timer: None,
        };
        SharePartition { rules, inner }
    }

    pub fn epoch(&self) -> LeaderEpoch {
        self.inner.epoch
    }

    pub fn settings(&self) -> Settings {
        self.inner.settings
    }

    /// `None` until it is loaded.
    pub fn standing(&self) -> Option<Standing> {
        self.inner.grant.map(|_| self.inner.records.standing())
    }

    /// Whether `Joined` would tell it nothing new.
    pub fn knows(&self, member: Member, visit: u64) -> bool {
        self.inner.members.get(&member).is_some_and(|it| it.number >= visit)
    }

    /// Whether the member may acquire records.
    pub fn serves(&self, member: Member) -> bool {
        self.inner.members.get(&member).is_some_and(|it| it.proof <= self.inner.stored.0)
    }

    /// From the first record that can be acquired up to the end of those that can (S20, S24).
    pub fn next(&self, high_watermark: Offset, last_stable: Offset) -> Option<Range<Offset>> {
        self.inner.grant?;
        let end = if self.inner.settings.committed_only { last_stable } else { high_watermark };
        let end = end.min(self.window_end());
        self.inner.records.available(Offset::ZERO..end).map(|(run, _)| run.start..end)
    }

    /// S15: counts from the stored start, which bounds what a failover delivers again.
    pub(super) fn window_end(&self) -> Offset {
        let start = match self.rules.injects(Bug::WindowFromMemory) {
            true => self.inner.records.start(),
            false => self.inner.stored.1,
        };
        Offset(start.0.saturating_add(self.inner.settings.window))
    }

    /// The number of the first store with the present state.
    pub(super) fn needed_store(&self) -> i64 {
        let Inner { stored, storing, is_changed, .. } = self.inner;
        stored.0 + i64::from(storing.is_some()) + i64::from(is_changed)
    }

    pub(super) fn join(&mut self, member: Member, number: u64, fx: &mut Vec<Effect>) {
        if self.inner.grant.is_none() && self.inner.members.is_empty() {
            fx.push(Effect::Load);
        } else if !self.rules.injects(Bug::ResetUnnoticed) {
            self.inner.is_changed = true;
        }
        self.inner.members.insert(member, Visit { number, proof: self.needed_store() });
    }

    pub(super) fn leave(&mut self, gone: Member, fx: &mut Vec<Effect>) {
        self.inner.members.remove(&gone);
        for (run, state) in self.runs(self.inner.records.known()) {
            if let State::Acquired { count, member, .. } = state
                && member == gone
            {
                self.give_back(run, count, fx);
            }
        }
    }

    /// S18: each lock has its own end, so a timer of an earlier one does nothing to it.
    pub(super) fn expire(&mut self, now: i64, fx: &mut Vec<Effect>) {
        self.inner.timer = None;
        for (run, state) in self.runs(self.inner.records.known()) {
            let State::Acquired { count, until, .. } = state else { continue };
            if until > now && !self.rules.injects(Bug::StaleLock) {
                self.wake_at(until, fx);
            } else if self.rules.injects(Bug::ExpiryIgnoresLimit) {
                self.change(run, State::Available { count });
            } else {
                self.give_back(run, count, fx);
            }
        }
    }

    /// Begins or renews a lock.
    pub(super) fn lock(
        &mut self,
        run: Range<Offset>,
        count: i16,
        member: Member,
        now: i64,
        fx: &mut Vec<Effect>,
    ) {
        let until = now + i64::from(self.inner.settings.lock_ms);
        self.inner.records.set(run, State::Acquired { count, member, until });
        self.wake_at(until, fx);
    }

    fn wake_at(&mut self, at: i64, fx: &mut Vec<Effect>) {
        if self.inner.timer.is_none_or(|set| at < set) {
            self.inner.timer = Some(at);
            fx.push(Effect::SetTimer { at });
        }
    }

    /// S17: the only way back from a delivery.
    pub(super) fn give_back(&mut self, run: Range<Offset>, count: i16, fx: &mut Vec<Effect>) {
        if count < self.inner.settings.delivery_limit {
            self.change(run, State::Available { count });
        } else {
            self.change(run.clone(), State::Finished);
            fx.push(Effect::Dropped(run));
        }
    }

    /// S20, S21: there is nothing to deliver at these offsets. Members still answer for what they hold.
    pub(super) fn skip(&mut self, span: Range<Offset>) {
        for (run, state) in self.runs(span) {
            if let State::Available { count } = state
                && !(self.rules.injects(Bug::CompactedStaysAvailable) && count > 0)
            {
                self.change(run, State::Finished);
            }
        }
    }

    pub(super) fn change(&mut self, run: Range<Offset>, state: State) {
        self.inner.records.set(run, state);
        self.inner.is_changed = true;
    }

    pub(super) fn runs(&self, span: Range<Offset>) -> Vec<(Range<Offset>, State)> {
        self.inner.records.within(span).collect()
    }

    /// S30: after an unclean election the offsets beyond `epoch_end` have other records.
    pub(super) fn load(&mut self, store: &Store, epoch_end: Option<Offset>) {
        let end = epoch_end.filter(|_| !self.rules.injects(Bug::ProgressOutlivesLog));
        let records = Records::load(&store.progress, end.unwrap_or(Offset(i64::MAX)), self.rules);
        self.inner.is_changed |= records.start() != store.progress.start;
        (self.inner.grant, self.inner.stored) = (Some(store.grant), (0, records.start()));
        self.inner.records = records;
    }

    pub(super) fn stored(&mut self) {
        let Inner { stored, storing, .. } = &mut self.inner;
        *stored = storing.take().map_or(*stored, |start| (stored.0 + 1, start));
    }

    /// S29: nobody knows whether the waiting acknowledgements were stored.
    pub(super) fn unload(&mut self, fx: &mut Vec<Effect>) {
        let result = Err(ErrorCode::NotLeaderOrFollower);
        let waiting = self.inner.waiting.drain(..);
        fx.extend(waiting.map(|(_, request)| Effect::Acknowledged { request, result }));
        fx.push(Effect::Unload);
    }

    /// Ends each step. S27: one store is on its way at a time. S28: responses follow their stores.
    pub(super) fn settle(&mut self, fx: &mut Vec<Effect>) {
        let it = &mut self.inner;
        while let Some(&(needed, request)) = it.waiting.front()
            && (needed <= it.stored.0 || self.rules.injects(Bug::AnswerBeforeStore))
        {
            it.waiting.pop_front();
            fx.push(Effect::Acknowledged { request, result: Ok(()) });
        }
        if it.storing.is_some() {
            return;
        }
        if let Some(grant) = it.grant.filter(|_| it.is_changed) {
            let progress = it.records.progress(it.epoch);
            (it.storing, it.is_changed) = (Some(progress.start), false);
            fx.push(Effect::Store(Store { grant, number: it.stored.0 + 1, progress }));
        } else if it.members.is_empty() {
            self.unload(fx);
        }
    }
}
