//! The first state, the steps of the node, and what its surroundings note about them.

use kraft_model::log::Log;
use kraft_model::raft::{Effect, Effects, Event, Message, Quorum, RaftLog, StoredState, Timer};
use kraft_model::{DirectoryId, Epoch, NodeId, ReplicaKey};

use super::config::{AloneModel, Beginning};
use super::events::{ELECTION, LEADER, grant, voter_mask};
use super::known::{Known, ME, Round, Term};
use super::state::{Input, State};
use crate::Mutated;
use crate::judged::Findings;
use crate::quorum::disk::DiskLog;
use crate::quorum::keys::{MAX_NODES, id, index, key};
use crate::quorum::record::{Record, Run};

impl AloneModel {
    fn static_voters(&self) -> Vec<ReplicaKey> {
        let voter = |&at| ReplicaKey { id: id(at), directory: DirectoryId::ZERO };
        self.voters.iter().filter(|_| self.is_static).map(voter).collect()
    }

    pub(super) fn initial(&self) -> State {
        let recorded = voter_mask(if self.is_static { &[] } else { self.voters });
        let (mut log, first) = (DiskLog::formatted(recorded), Epoch(1));
        if self.begins != Beginning::Empty {
            log.append_leader_change(first, id(LEADER));
            let second = if self.is_static {
                Record::data(first, 0)
            } else {
                Record::voters(first, recorded)
            };
            log.append(Run::one(log.end(), second));
            log.flush();
        }
        let (epoch, leader) = match self.begins {
            Beginning::Empty => (first, None),
            Beginning::Follower => (first, Some(id(LEADER))),
            Beginning::Leader => (Epoch(2), None),
        };
        let links = std::array::from_fn(|at| at != ME && self.voters.contains(&at));
        let (mut state, _) =
            State::start(self, log, StoredState { epoch, leader, vote: None }, links);
        if self.begins == Beginning::Leader {
            state.step(self, &Input::Event(Event::Timeout(ELECTION)));
            // Pre-votes, then votes.
            for &voter in self.voters.repeat(2).iter().filter(|&&at| at != ME) {
                state.step(self, &grant(&state, voter));
            }
        }
        state
    }
}

impl State {
    /// A new process, and the effects of its start.
    fn start(
        model: &AloneModel,
        log: DiskLog,
        stored: StoredState,
        links: [bool; MAX_NODES],
    ) -> (State, Effects<Run>) {
        let machine = Quorum::new(model.rules, key(ME), &model.static_voters(), stored, &log);
        let known = Known { stored, ..Known::default() };
        let mut state = State { machine, log, known, findings: Findings::default() };
        let linked = (0..MAX_NODES).filter(|&at| links[at]).map(|at| Event::Connected(id(at)));
        let events = [Event::Started].into_iter().chain(linked);
        let effects = events.flat_map(|event| state.handle(&event)).collect();
        (state, effects)
    }

    pub(super) fn step(&mut self, model: &AloneModel, input: &Input) -> Effects<Run> {
        match *input {
            Input::Event(ref event) => self.handle(event),
            Input::Restart { is_damaged } => {
                let damaged_up_to = if is_damaged { u8::MAX } else { 0 };
                let log = DiskLog { damaged_up_to, ..self.log.recovered(self.log.written, false) };
                let (state, effects) =
                    State::start(model, log, self.known.stored, self.known.links);
                *self = state;
                effects
            }
        }
    }

    fn handle(&mut self, event: &Event<Run>) -> Effects<Run> {
        match *event {
            Event::Flushed(end) if end == self.log.end() => self.log.flush(),
            Event::SnapshotWritten(snapshot) => self.log.placed = self.log.fold(snapshot.end),
            Event::SnapshotInstalled(_) => _ = self.log.place(),
            _ => {}
        }
        let (before, mut effects) = (self.clone(), Effects::new());
        self.machine.step(&mut self.log, event.clone(), &mut effects);
        for effect in &effects {
            if let Effect::StoreSnapshotChunk { position, bytes, last, .. } = *effect {
                self.log.store_chunk(bytes, position, last);
            }
        }
        self.known.note(&before, event, &effects, &self.machine);
        if !self.log.placing && !matches!(self.known.request, Some(Message::FetchSnapshot(_))) {
            self.log.incoming = Run::default();
        }
        effects
    }
}

impl Known {
    fn note(
        &mut self,
        before: &State,
        event: &Event<Run>,
        effects: &[Effect<Run>],
        machine: &Quorum<Mutated>,
    ) {
        self.note_event(before, event);
        for effect in effects {
            match *effect {
                Effect::Store(stored) => self.stored = stored,
                Effect::SetTimer(timer) => self.timers.set(timer),
                Effect::CancelTimer(timer) => self.timers.stop(timer),
                Effect::Flush => (self.is_flushing, self.request) = (true, None),
                Effect::LeaderChanged { leader, .. } if leader == Some(id(ME)) => {
                    self.term = Term { start: before.log.end(), ..Term::default() };
                }
                Effect::VotersChanged => {
                    let is_gone =
                        |node: &NodeId| machine.voters().iter().all(|voter| voter.id != *node);
                    for at in before.voters().filter(is_gone).map(index) {
                        (self.term.ends[at], self.term.heard[at]) = (None, false);
                    }
                }
                Effect::ChangeVotersResponse { .. } => self.term.change = None,
                Effect::Send { ref message, .. } => match message {
                    Message::Vote(vote) => self.round = Some(Round::new(vote.pre_vote)),
                    Message::Fetch(_) | Message::FetchSnapshot(_) => {
                        self.request = Some(message.clone());
                    }
                    _ => {}
                },
                _ => {}
            }
        }
        let is_fetch = matches!(event, Event::Received { message: Message::Fetch(_), .. });
        let is_postponed = effects.contains(&Effect::SetTimer(Timer::CheckQuorum));
        if is_fetch && is_postponed && !effects.contains(&Effect::VotersChanged) {
            self.term.heard = Default::default();
        }
        self.round.take_if(|_| !matches!(machine.role(), "Prospective" | "Candidate"));
        self.request.take_if(|_| machine.role() != "Follower");
    }

    fn note_event(&mut self, before: &State, event: &Event<Run>) {
        match *event {
            Event::Timeout(timer) => self.timers.stop(timer),
            Event::Flushed(end) => self.is_flushing &= end < before.log.end(),
            Event::Connected(node) => self.links[index(node)] = true,
            Event::Disconnected(node) | Event::PeerGone(node) => {
                self.links[index(node)] = false;
                self.request.take_if(|_| before.machine.leader() == Some(node));
            }
            Event::ChangeVoters { change, .. } => {
                self.term.change = Some((change, before.log.end()))
            }
            Event::Received { from, ref message } => self.note_message(before, from, message),
            _ => {}
        }
    }

    fn note_message(&mut self, before: &State, from: NodeId, message: &Message<Run>) {
        match message {
            Message::VoteResponse(response) => {
                self.round = before.round_with(from, response).or(self.round);
            }
            Message::Fetch(fetch) if before.continues(fetch) && before.is_voter(from) => {
                self.term.ends[index(from)] = Some(fetch.offset);
                self.term.heard[index(from)] = true;
            }
            Message::FetchResponse(_) | Message::FetchSnapshotResponse(_) => {
                self.request.take_if(|_| before.machine.leader() == Some(from));
            }
            _ => {}
        }
    }
}
