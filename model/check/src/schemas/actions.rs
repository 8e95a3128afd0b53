//! The actions of the model.

use kraft_model::coordinator::Fold;
use kraft_model::replica::Origin;
use kraft_model::schemas::{
    Change, Effect, Event, Outcome, Record, Refusal, Registration, Registry,
};
use kraft_model::{Epoch, LeaderEpoch, NodeId, Offset, Shipped};

use super::config::SchemasModel;
use super::standing::Situation;
use super::state::{Attempt, Broken, State, Write};
use super::wish::{SUBJECT, Wish};

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Action {
    Ask(usize, Wish),
    /// The node reads the registry again for a client's change.
    Repeat(usize),
    Decide(usize),
    Append,
    Commit,
    /// The new leader knows the high watermark from before the last commit.
    Failover {
        keeps_tail: bool,
    },
    /// The old leader knows an ISR with so many members.
    ReadFromDeposed {
        in_sync: i32,
    },
    Foreign,
    Compact,
}

/// The versions with which a registration is compared.
fn predecessors(registry: &Registry, change: &Change) -> Vec<u128> {
    let Change::Register(Registration { subject, .. }) = change else { return Vec::new() };
    registry.live_versions(subject).map(|it| it.1.schema.guid).collect()
}

/// Broker 1 is the successor. It confirms nothing, and neither does the controller. Broker 2 may not know of the election.
fn is_confirmed_to_deposed(model: &SchemasModel, in_sync: i32) -> bool {
    Situation::by_default(in_sync).standing(model.rules).is_some_and(|standing| {
        let unaware = standing.witnesses.iter().filter(|witness| **witness != NodeId(1));
        standing.is_current(unaware.count(), model.rules)
    })
}

impl State {
    pub fn list_actions(&self, model: &SchemasModel, actions: &mut Vec<Action>) {
        let is_committed = self.high_watermark == self.log.len();
        let standing = self.standing(self.high_watermark >= self.epoch_start);
        if standing.is_current(1, model.rules) {
            // Clients are alike, so the first free one asks.
            let free = self.clients.iter().position(Option::is_none);
            if let Some(client) = free.filter(|_| self.changes_left > 0) {
                actions.extend(Wish::ALL.map(|wish| Action::Ask(client, wish)));
            }
            actions.extend(self.attempts(false).map(Action::Repeat));
        }
        match &self.write {
            None if is_committed => actions.extend(self.attempts(true).map(Action::Decide)),
            Some(Write { is_appended: false, .. }) => actions.push(Action::Append),
            _ => {}
        }
        actions.extend((!is_committed).then_some(Action::Commit));
        if self.failovers_left > 0 {
            actions.push(Action::Failover { keeps_tail: true });
            actions.extend((!is_committed).then_some(Action::Failover { keeps_tail: false }));
        }
        if self.deposed.is_some_and(|known| known < self.acknowledged) {
            actions.extend((1..=3).map(|in_sync| Action::ReadFromDeposed { in_sync }));
        }
        actions.extend((self.foreign_left > 0).then_some(Action::Foreign));
        actions.extend((self.compactions_left > 0 && is_committed).then_some(Action::Compact));
    }

    fn attempts(&self, is_judged: bool) -> impl Iterator<Item = usize> {
        let is_it = move |it: &Attempt| it.judged.is_some() == is_judged;
        (0..self.clients.len()).filter(move |at| self.clients[*at].as_ref().is_some_and(is_it))
    }

    pub fn apply(&mut self, model: &SchemasModel, action: Action) {
        match action {
            Action::Ask(client, wish) => {
                self.judge(model, client, wish);
                self.changes_left -= u8::from(self.clients[client].is_some());
            }
            Action::Repeat(client) => {
                let wish = self.clients[client].take().map(|it| it.wish);
                wish.into_iter().for_each(|wish| self.judge(model, client, wish));
            }
            Action::Decide(client) => self.decide(model, client),
            Action::Append => self.append(model),
            Action::Commit => self.commit(),
            Action::Failover { keeps_tail } => self.fail_over(keeps_tail),
            Action::ReadFromDeposed { in_sync } => {
                self.breaks(is_confirmed_to_deposed(model, in_sync), Broken::StaleRead);
            }
            Action::Foreign => self.write_foreign(),
            Action::Compact => self.compact(),
        }
    }

    /// A change that needs no records is answered from what the node has read.
    fn judge(&mut self, model: &SchemasModel, client: usize, wish: Wish) {
        self.breaks(self.high_watermark < self.acknowledged, Broken::StaleRead);
        let seen = self.replayed(self.high_watermark);
        let change = wish.change(&seen);
        match seen.decide(&change, model.rules) {
            Ok(decision) if decision.records.is_empty() => self.tell(&change, &decision.outcome),
            Ok(_) => {
                let compared = predecessors(&seen, &change);
                self.clients[client] = Some(Attempt { wish, judged: Some((change, compared)) });
            }
            Err(_) => {}
        }
    }

    fn decide(&mut self, model: &SchemasModel, client: usize) {
        let Some(Attempt { judged: Some((request, _)), .. }) = self.clients[client].clone() else {
            return;
        };
        let (mut machine, mut effects) = (self.machine(model), Vec::new());
        machine
            .step(Event::Lead { epoch: Epoch(0), next: machine.committed().end() }, &mut effects);
        machine.step(Event::Request { id: 0, request, entropy: 0 }, &mut effects);
        if let Some(Effect::Append { base, records }) = effects.first().cloned() {
            self.write = Some(Write { client, machine, base, records, is_appended: false });
        }
        self.respond(client, effects);
    }

    fn append(&mut self, model: &SchemasModel) {
        let Some(mut write) = self.write.take() else { return };
        let origin = Origin::Registry { epoch: LeaderEpoch(0), end: write.base };
        if !origin.may_append_at(Offset(self.log.len() as i64), model.rules) {
            return self.repeat(write.client);
        }
        if let Some(Attempt { judged: Some((change, compared)), .. }) = &self.clients[write.client]
        {
            self.breaks(predecessors(&self.whole(), change) != *compared, Broken::Unchecked);
        }
        self.log.extend(write.records.iter().cloned().map(Some));
        write.is_appended = true;
        self.write = Some(write);
    }

    fn commit(&mut self) {
        (self.committed, self.high_watermark) = (self.log.len(), self.log.len());
        let Some(Write { client, mut machine, base, records, .. }) =
            self.write.take_if(|it| it.is_appended)
        else {
            return;
        };
        let (end, mut effects) = (base.plus(records.len() as i64), Vec::new());
        machine.step(Event::Committed { base, records, end }, &mut effects);
        self.acknowledged = end.0 as usize;
        self.respond(client, effects);
    }

    fn respond(&mut self, client: usize, effects: Vec<Effect>) {
        for effect in effects {
            match (effect, self.clients[client].clone().and_then(|it| it.judged)) {
                (Effect::Reply { response: Err(Refusal::Stale), .. }, _) => self.repeat(client),
                (Effect::Reply { response, .. }, Some((change, _))) => {
                    response.iter().for_each(|outcome| self.tell(&change, outcome));
                    self.clients[client] = None;
                }
                _ => {}
            }
        }
    }

    fn repeat(&mut self, client: usize) {
        self.clients[client].iter_mut().for_each(|it| it.judged = None);
    }

    fn tell(&mut self, change: &Change, outcome: &Outcome) {
        if let (Change::Register(it), Outcome::Registered { id, .. }) = (change, outcome) {
            let first = *self.told.entry(*id).or_insert(it.schema.guid);
            self.breaks(first != it.schema.guid, Broken::SecondSchema);
        }
    }

    fn fail_over(&mut self, keeps_tail: bool) {
        self.failovers_left -= 1;
        self.deposed = Some(self.high_watermark);
        if let Some(Write { client, is_appended, .. }) = self.write.take() {
            self.breaks(
                self.clients[client].is_none() && !(is_appended && keeps_tail),
                Broken::Lost,
            );
        }
        (0..self.clients.len()).for_each(|client| self.repeat(client));
        if !keeps_tail {
            self.log.truncate(self.committed);
        }
        self.epoch_start = self.log.len();
        self.high_watermark = self.committed.saturating_sub(1);
    }

    /// The other registry has read the whole log, and spells its keys differently.
    fn write_foreign(&mut self) {
        let registry = self.whole();
        let Ok(decision) = registry.decide(&Wish::Register(3).change(&registry), Shipped) else {
            return;
        };
        let spelled = |record| Some(Record { spelling: Some(vec![0]), ..record });
        self.log.extend(decision.records.into_iter().map(spelled));
        self.foreign_left -= 1;
    }

    /// Keeps the last record of each key's bytes, unless it is a tombstone.
    fn compact(&mut self) {
        let (before, log) = (self.whole(), self.log.clone());
        for (at, record) in self.log.iter_mut().enumerate() {
            record.take_if(|it| {
                let is_same =
                    |later: &Record| (&later.key, &later.spelling) == (&it.key, &it.spelling);
                it.value.is_none() || log[at + 1..].iter().flatten().any(is_same)
            });
        }
        self.compactions_left -= u8::from(self.log != log);
        let after = self.whole();
        self.breaks(!before.versions(SUBJECT).eq(after.versions(SUBJECT)), Broken::Compaction);
    }
}
