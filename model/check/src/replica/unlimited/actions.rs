//! What can happen in a state, and what follows from it.

use kraft_model::Offset;
use kraft_model::log::Log;
use kraft_model::metadata::partition::Brokers;
use kraft_model::replica::small_log::SmallBatch;
use kraft_model::replica::{Acks, Event, Fetch, FetchOutcome, Fetched, Origin, Timer};

use super::UnlimitedModel;
use super::decision::{Decision, Fault};
use super::state::{Input, State, index_of};
use crate::observed::{alter_response, fetch_outcome, objection, overrules};
use crate::replica::controller::{BROKERS, Stop, node};

/// An event in the modelled cluster. Brokers are indices.
///
/// An election takes the first replica in the list that it may choose. An operator can reorder that list at any time, so
/// each action that can cause an election names the `preferred` one.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(in crate::replica) enum Action {
    /// A client sends the next record with acks=all.
    Append {
        leader: usize,
    },
    /// A flush covers one more record.
    Flush {
        broker: usize,
    },
    Fetch {
        follower: usize,
        loses_response: bool,
    },
    FindSilent {
        leader: usize,
        follower: usize,
    },
    /// The controller answers the leader's proposal.
    Decide {
        leader: usize,
    },
    Report {
        broker: usize,
    },
    ElectPreferred {
        preferred: usize,
    },
    Unfence {
        broker: usize,
    },
    Fail {
        broker: usize,
        fault: Fault,
        preferred: usize,
    },
}

impl State {
    pub(super) fn list_actions(&self, model: &UnlimitedModel, all: &mut Vec<Action>) {
        let partition = &self.controller.partition;
        for broker in 0..BROKERS {
            let (replica, log) = (&self.brokers[broker].replica, &self.brokers[broker].log);
            if replica.is_leader() {
                self.list_leader_actions(model, broker, all);
            } else if partition.isr.contains(&node(broker))
                && partition.leader != Some(node(broker))
            {
                all.push(Action::ElectPreferred { preferred: broker });
            }
            if log.flushed() < log.end() {
                all.push(Action::Flush { broker });
            }
            if replica.fetching().is_some() {
                let fetch = |loses_response| Action::Fetch { follower: broker, loses_response };
                all.extend([false, true].map(fetch));
            }
            if replica.successor().is_some() {
                all.push(Action::Report { broker });
            }
            if !self.controller.is_active(node(broker)) {
                all.push(Action::Unfence { broker });
            }
            self.list_faults(model, broker, all);
        }
    }

    fn list_leader_actions(&self, model: &UnlimitedModel, leader: usize, all: &mut Vec<Action>) {
        let replica = &self.brokers[leader].replica;
        if self.appended < model.records && !replica.is_under_min_isr() {
            all.push(Action::Append { leader });
        }
        let followers = replica.isr().iter().map(|&id| index_of(id)).filter(|&it| it != leader);
        all.extend(followers.map(|follower| Action::FindSilent { leader, follower }));
        if replica.open_proposal().is_some() {
            all.push(Action::Decide { leader });
        }
    }

    fn list_faults(&self, model: &UnlimitedModel, broker: usize, all: &mut Vec<Action>) {
        let (replica, log) = (&self.brokers[broker].replica, &self.brokers[broker].log);
        let leads = self.controller.partition.leader == Some(node(broker));
        let mut add = |fault| {
            let others =
                (0..BROKERS).filter(|&other| other != broker).take(if leads { BROKERS } else { 1 });
            all.extend(others.map(|preferred| Action::Fail { broker, fault, preferred }));
        };
        if self.controller.is_active(node(broker)) {
            add(Fault::Fenced);
        }
        (0..=replica.high_watermark().0)
            .for_each(|at| add(Fault::Killed { checkpoint: Offset(at) }));
        if model.flush {
            (0..=log.end().since(log.flushed()) as u8)
                .for_each(|kept| add(Fault::PowerFailure { kept }));
        }
        if self.lost_disks < model.lost_disks {
            add(Fault::LostDisk);
        }
    }

    /// `None` if the action changes nothing.
    pub(super) fn after(&self, model: &UnlimitedModel, action: Action) -> Option<State> {
        let mut state = self.clone();
        state.act(model, action);
        if state.controller != self.controller {
            state.replay(model);
        }
        state.renumber();
        // A step that changes nothing can still break a condition of the proof.
        (state != *self || kraft_model::proof::Findings::are_pending()).then_some(state)
    }

    fn act(&mut self, model: &UnlimitedModel, action: Action) {
        match action {
            Action::Append { leader } => {
                let (batch, origin) = (SmallBatch::new(self.appended, None), Origin::Client);
                self.appended += 1;
                self.step(
                    model,
                    leader,
                    Event::Append { request: 0, batch, acks: Acks::All, origin },
                );
            }
            Action::Flush { broker } => _ = self.give(model, broker, Input::Flush),
            Action::Fetch { follower, loses_response } => {
                self.fetch(model, follower, loses_response)
            }
            Action::FindSilent { leader, follower } => {
                self.step(model, leader, Event::FollowerSilent(node(follower)));
            }
            Action::Decide { leader } => {
                let Some(proposal) = self.brokers[leader].replica.open_proposal() else { return };
                let answer = self.decide(model, Decision::Alter(leader, proposal));
                self.step(model, leader, alter_response(proposal, answer));
                self.step(model, leader, Event::Timeout(Timer::AlterRetry));
            }
            Action::Report { broker } => {
                let (replica, log) = (&self.brokers[broker].replica, &self.brokers[broker].log);
                let Some(report) = replica.log_report(log) else { return };
                _ = self.decide(model, Decision::Report(broker, report));
            }
            Action::ElectPreferred { preferred } => {
                _ = self.decide(model, Decision::Elect(preferred))
            }
            Action::Unfence { broker } => _ = self.decide(model, Decision::Unfence(broker)),
            Action::Fail { broker, fault, preferred } => {
                self.suffer(model, broker, fault);
                _ = self.decide(model, Decision::Remove { broker, fault, preferred });
            }
        }
    }

    fn suffer(&mut self, model: &UnlimitedModel, broker: usize, fault: Fault) {
        let input = match fault {
            Fault::Fenced => return,
            Fault::Killed { checkpoint } => {
                Input::Restart { stop: Stop::Clean, kept: u8::MAX, checkpoint }
            }
            Fault::PowerFailure { kept } => {
                let checkpoint = self.brokers[broker].replica.high_watermark();
                Input::Restart { stop: Stop::Lossy, kept, checkpoint }
            }
            Fault::LostDisk => {
                self.lost_disks += 1;
                Input::LoseDisk
            }
        };
        self.give(model, broker, input);
    }

    fn fetch(&mut self, model: &UnlimitedModel, index: usize, loses_response: bool) {
        let Some((leader, position)) = self.brokers[index].replica.fetching() else { return };
        let (follower, broker_epoch) = (node(index), self.controller.broker_epoch(index));
        let source = index_of(leader);
        let effects =
            self.step(model, source, Event::Fetch(Fetch { follower, broker_epoch, position }));
        let Some(outcome) = fetch_outcome(&effects) else { return };
        if loses_response || matches!(outcome, FetchOutcome::Refused(_)) {
            return;
        }
        let outcome = outcome.map(&mut |from| {
            let batch = self.brokers[source].log.read(*from);
            SmallBatch { records: batch.records.iter().take(1).copied().collect(), ..batch }
        });
        let effects = self.step(
            model,
            index,
            Event::Fetched { leader, answer: Fetched { position, outcome } },
        );
        let Some(objection) = objection(&effects) else { return };
        if overrules(&self.step(
            model,
            source,
            Event::Objection { follower, broker_epoch, objection },
        )) {
            self.step(model, index, Event::Overruled { leader, objection });
        }
    }
}
