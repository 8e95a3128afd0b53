//! The actions of the model, which of them are possible in a state, and their effects.

use kraft_model::Offset;
use kraft_model::mirror::group_offset;
use kraft_model::replica::{Acks, BatchKind, Event, Origin};
use kraft_model::transaction::{Producer, TransactionVersion};

use super::config::MirrorModel;
use super::log::{Batch, Batches, marker, records};
use super::partition::{Produced, produced};
use super::source::{GROUP, HIGH_WATERMARK, OF_CLIENT};
use super::state::{OF_PRODUCER, OF_SENDER, State, UNHEARD};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Action {
    /// The sender sends so many batches from its position on.
    Send(usize),
    /// A request from this offset on arrives, for which nobody waits.
    Late(Offset),
    /// Another sender has not renumbered its producers.
    Careless,
    Finish,
    PromoteEarly,
    Produce,
    /// A transaction of the target ends, which has named the partition.
    Marker,
    Fetch,
    Elect,
}

impl MirrorModel {
    pub(super) fn list_actions(&self, state: &State, all: &mut Vec<Action>) {
        let copy = self.copy();
        if state.replicas.leader.replica.is_mirror() {
            all.extend([Action::PromoteEarly, Action::Marker]);
            all.extend((!self.counts_from_zero).then_some(Action::Careless));
            if copy.iter().all(|batch| batch.header.end <= state.position) {
                all.push(Action::Finish);
            } else if !state.is_sending {
                all.extend([1, 2].map(Action::Send));
            }
        }
        if state.late_requests > 0 {
            all.extend(copy.iter().map(|batch| Action::Late(batch.header.base)));
        }
        all.extend(
            (!state.is_producing && state.acknowledged.is_none()).then_some(Action::Produce),
        );
        all.extend((state.elections > 0).then_some(Action::Elect));
        all.push(Action::Fetch);
    }

    pub(super) fn act(&self, before: &State, action: Action) -> Option<State> {
        let mut state = before.clone();
        let producer = Producer::first(self.own_ids().first());
        let record = Some(records(producer, 0, 1, BatchKind::Plain));
        let responses = match action {
            Action::Send(count) => {
                state.is_sending = true;
                self.send(&mut state, OF_SENDER, before.position, count)
            }
            Action::Late(from) => {
                state.late_requests -= 1;
                self.send(&mut state, UNHEARD, from, 1)
            }
            Action::Careless => state.replicas.leader.append(
                UNHEARD,
                Batch::new(record, None),
                Origin::Mirror { own: self.own_ids() },
            ),
            Action::Finish | Action::PromoteEarly => {
                state.group = (action == Action::Finish)
                    .then(|| group_offset(self.rules, GROUP, HIGH_WATERMARK));
                state.set_mirror(false);
                Vec::new()
            }
            Action::Produce => {
                state.is_producing = true;
                state.replicas.leader.append(
                    OF_PRODUCER,
                    Batch::new(record, Some((OF_CLIENT, 0))),
                    Origin::Client,
                )
            }
            Action::Marker => {
                let batch = Batch::new(Some(marker(producer, false, 0)), None);
                state.replicas.leader.append(
                    UNHEARD,
                    batch,
                    Origin::Marker(TransactionVersion::One),
                )
            }
            Action::Fetch => state.replicas.fetch(),
            Action::Elect => {
                state.elections -= 1;
                state.replicas.elect()
            }
        };
        state.receive(responses);
        (state != *before).then_some(state)
    }

    fn send(&self, state: &mut State, request: u64, from: Offset, count: usize) -> Produced {
        let batch = Batches(
            self.copy().into_iter().filter(|it| it.header.base >= from).take(count).collect(),
        );
        let origin = Origin::Mirror { own: self.own_ids() };
        produced(&state.replicas.leader.step(Event::Append {
            request,
            batch,
            acks: Acks::All,
            origin,
        }))
    }
}
