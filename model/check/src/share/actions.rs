//! What can happen next.

use std::sync::Arc;

use kraft_model::Offset;
use kraft_model::coordinator::Fold;
use kraft_model::group::share::ShareRequest;
use kraft_model::share::{CLOSE, Content, Event, OPEN, Verdict};

use super::config::{Fault, ShareModel};
use super::leader::configured;
use super::state::{Client, PARTITION, State};

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Action {
    Fetch {
        member: usize,
        records: i64,
        is_exact: bool,
    },
    Acknowledge {
        member: usize,
        offset: Offset,
        verdict: Verdict,
    },
    Append,
    /// This broker's question arrives, or the answer.
    Carry(usize),
    /// A question arrives for which nobody waits.
    Late(usize),
    Fault(Fault),
}

impl State {
    pub(super) fn list_actions(&self, model: &ShareModel, actions: &mut Vec<Action>) {
        let is_deposed = |broker: usize| {
            broker < self.leader && (self.log.replaced.is_some() || self.brokers[broker].is_none())
        };
        for (member, &broker) in model.members.iter().enumerate() {
            if broker > self.leader || is_deposed(broker) {
                continue;
            }
            let wants = [(1, true), (2, true), (1, false)];
            actions.extend(wants.map(|(records, is_exact)| Action::Fetch {
                member,
                records,
                is_exact,
            }));
            for &offset in &self.members[member].held {
                let verdicts = model.verdicts.iter();
                actions.extend(verdicts.map(|&verdict| Action::Acknowledge {
                    member,
                    offset,
                    verdict,
                }));
            }
        }
        actions.extend((self.log.batches.len() < model.batches.len()).then_some(Action::Append));
        actions.extend([0, 1].map(Action::Carry).into_iter().filter(|_| model.has_network));
        actions.extend((0..self.late.len()).map(Action::Late));
        actions.extend(self.faults.iter().copied().map(Action::Fault));
        actions.dedup();
    }

    pub(super) fn apply(&mut self, model: &ShareModel, action: Action) {
        match action {
            Action::Fetch { member, records, is_exact } => {
                _ = self.fetch(model, member, records, is_exact)
            }
            Action::Acknowledge { member, offset, verdict } => {
                self.acknowledge(model.members[member], member, offset, verdict);
            }
            Action::Append => self.log.append(model.batches[self.log.batches.len()]),
            Action::Carry(broker) => _ = self.carry(broker),
            Action::Late(at) => {
                let question = self.late.remove(at);
                _ = self.ask(question);
            }
            Action::Fault(fault) => {
                if let Some(at) =
                    self.suffer(fault).and(self.faults.iter().position(|&it| it == fault))
                {
                    self.faults.remove(at);
                }
            }
        }
        while !model.has_network && self.carry(0).is_some() {}
    }

    /// `None` if it cannot happen now.
    fn suffer(&mut self, fault: Fault) -> Option<()> {
        match fault {
            Fault::Tick => self.tick(),
            Fault::Reconnect => {
                self.members[0].seat.as_ref()?;
                self.members[0].has_reconnected = true;
                self.members[0].seat = self.advance(0, OPEN);
            }
            Fault::Close => {
                let seat = self.advance(0, CLOSE)?;
                self.end_session();
                self.step(0, Event::Left(seat.member));
            }
            Fault::Disconnect => {
                self.members[0].seat.as_ref()?;
                if !self.members[0].has_reconnected {
                    self.end_session();
                }
                for member in Arc::make_mut(&mut self.sessions).disconnected(0) {
                    self.step(0, Event::Left(member));
                }
            }
            Fault::Compact => self.log.batches[0].content = Content::Nothing,
            Fault::Trim => self.log.start = self.log.batches[0].offsets.end,
            Fault::Configure => {
                self.brokers[0].as_ref()?;
                self.settings.delivery_limit -= 1;
                self.settings.may_renew = false;
                self.step(0, Event::Configured(configured(self.settings)));
            }
            Fault::Shorten => {
                self.brokers[0].as_ref()?;
                self.settings.lock_ms /= 2;
                self.step(0, Event::Configured(configured(self.settings)));
            }
            Fault::Elect => self.leader = 1,
            Fault::ElectUnclean => {
                let replaced = self.log.end().plus(-1);
                (self.leader, self.log.replaced) = (1, Some(replaced));
                self.step(0, Event::Deposed);
                self.ghost.again_from(replaced);
            }
            Fault::Restart => _ = self.step(0, Event::Deposed).pop()?,
            Fault::Reset => {
                self.ask(ShareRequest::Reset(vec![(PARTITION, Offset::ZERO)])).ok()?;
                self.ghost.since = self.coordinator.state().end();
                self.ghost.again_from(Offset::ZERO);
            }
            Fault::Repeat => self.late.push(self.brokers[0].as_ref()?.question.clone()?.0),
            Fault::NextCoordinator => Arc::make_mut(&mut self.coordinator).fail_over(),
        }
        Some(())
    }

    /// The first member knows that it holds nothing any more.
    fn end_session(&mut self) {
        self.members[0] =
            Client { has_reconnected: self.members[0].has_reconnected, ..Client::default() };
        if let Some(leader) = &mut self.brokers[0] {
            leader.seen.holders.retain(|_, &mut (member, _)| member != 0);
        }
    }
}
