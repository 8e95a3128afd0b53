//! The actions of the model, and which of them are possible in a state.

use kraft_model::transaction::{self, Outcome, TransactionVersion};

use super::bounds::{Bits, ID, PARTITIONS};
use super::config::TransactionModel;
use super::state::{Phase, State};

/// The coordinator that the sender of a request takes for the present one.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Asked {
    Active,
    Deposed,
}

/// An event of the modelled transactional id. Producers, partitions and transactions are numbers.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Action {
    /// The producer sends InitProducerId.
    Start {
        client: u8,
    },
    /// The producer has had an error, and will ask for its next epoch.
    Recover {
        client: u8,
    },
    /// The InitProducerId request of such a producer arrives again.
    StartAgain {
        client: u8,
    },
    /// The producer sends a record to each partition.
    Begin {
        client: u8,
    },
    /// A producer of version one sends AddPartitionsToTxn.
    Add {
        client: u8,
        asked: Asked,
    },
    /// A record arrives, perhaps late or again.
    Write {
        transaction: u8,
        partition: u8,
        asked: Asked,
    },
    /// The partition does not wait any longer for the coordinator.
    GiveUp {
        partition: u8,
    },
    /// The partition appends the first record of a transaction.
    Append {
        partition: u8,
    },
    /// The producer sends EndTxn.
    End {
        client: u8,
        outcome: Outcome,
        asked: Asked,
    },
    /// An EndTxn request arrives again.
    Repeat {
        transaction: u8,
    },
    /// A marker arrives, perhaps late. It can stay, and arrive again.
    Mark {
        marker: u8,
        partition: u8,
        stays: bool,
    },
    /// An administrator sends an abort marker to the first partition, whose leader asks the coordinator.
    AskByHand {
        asked: Asked,
    },
    /// The leader appends that marker.
    MarkByHand,
    /// The other replica fetches all records of the partition, which commits them.
    Replicate {
        partition: u8,
    },
    /// Another replica becomes the leader. It has the first `kept` uncommitted records.
    Elect {
        partition: u8,
        kept: u8,
    },
    /// The coordinator's broker learns of the second partition.
    Learn,
    TimeOut,
    /// The log commits the next batch.
    Committed,
    /// Another broker becomes the coordinator. Its log has the first `kept` uncommitted batches.
    Failover {
        kept: u8,
    },
}

impl Action {
    pub(super) fn asked(self) -> Asked {
        match self {
            Action::AskByHand { asked }
            | Action::Add { asked, .. }
            | Action::Write { asked, .. }
            | Action::End { asked, .. } => asked,
            _ => Asked::Active,
        }
    }
}

impl State {
    fn coordinators(&self) -> impl Iterator<Item = Asked> + use<> {
        [Asked::Active].into_iter().chain(self.deposed.is_some().then_some(Asked::Deposed))
    }
}

impl TransactionModel {
    pub(super) fn list_actions(&self, state: &State, all: &mut Vec<Action>) {
        for client in 0..self.clients {
            self.list_client(state, client, all);
        }
        for transaction in 0..state.begun {
            let it = &state.transactions[usize::from(transaction)];
            let later = &state.transactions[usize::from(transaction) + 1..usize::from(state.begun)];
            // The assumptions of I2 and T10: in version one no broker can tell a late batch or EndTxn from one
            // of the next transaction.
            let is_last_of_epoch = later.iter().all(|next| next.epoch != it.epoch);
            if it.is_sent && (is_last_of_epoch || !it.is_dropped) {
                let can_arrive =
                    |&partition: &u8| state.left.repeats > 0 || !has(it.acknowledged, partition);
                for partition in (0..PARTITIONS as u8).filter(can_arrive) {
                    let write = |asked| Action::Write { transaction, partition, asked };
                    all.extend(state.coordinators().map(write));
                }
            }
            // Each further repetition would only write the same record again (T10).
            let is_confirmed = self.version == TransactionVersion::One && it.known.is_some();
            if it.asked.is_some() && is_last_of_epoch && !is_confirmed {
                all.push(Action::Repeat { transaction });
            }
        }
        for partition in 0..PARTITIONS as u8 {
            match state.partitions[usize::from(partition)].asks {
                Some(asks) if asks.origin.is_some() => all.push(Action::Append { partition }),
                Some(_) if state.left.hurries > 0 => all.push(Action::GiveUp { partition }),
                _ => {}
            }
            let markers = (0..).zip(state.markers.iter());
            let markers = markers.filter(|(_, sent)| has(sent.partitions, partition));
            for (marker, _) in markers {
                all.push(Action::Mark { marker, partition, stays: false });
                if state.left.repeats > 0 {
                    all.push(Action::Mark { marker, partition, stays: true });
                }
            }
            let uncommitted = state.partitions[usize::from(partition)].leader.uncommitted();
            if uncommitted > 0 {
                all.push(Action::Replicate { partition });
            }
            if state.left.elections > 0 {
                all.extend((0..=uncommitted).map(|kept| Action::Elect { partition, kept }));
            }
        }
        if state.by_hand.is_some() {
            all.push(Action::MarkByHand);
        } else if state.left.by_hand > 0 {
            all.extend(state.coordinators().map(|asked| Action::AskByHand { asked }));
        }
        self.list_coordinator(state, all);
    }

    fn list_client(&self, state: &State, client: u8, all: &mut Vec<Action>) {
        let it = &state.clients[usize::from(client)];
        let can_recover = matches!(it.phase, Phase::Writes(_) | Phase::Ends(_) | Phase::Fenced);
        if can_recover && state.left.recoveries > 0 {
            all.push(Action::Recover { client });
        }
        if it.phase != Phase::New && it.expects.is_some() {
            all.push(Action::StartAgain { client });
        }
        match it.phase {
            Phase::New => all.push(Action::Start { client }),
            Phase::Ready if state.begun < self.transactions => all.push(Action::Begin { client }),
            Phase::Adds(_) => {
                all.extend(state.coordinators().map(|asked| Action::Add { client, asked }))
            }
            Phase::Writes(transaction) => {
                for asked in state.coordinators() {
                    all.push(Action::End { client, outcome: Outcome::Abort, asked });
                    if state.transactions[usize::from(transaction)].is_written() {
                        all.push(Action::End { client, outcome: Outcome::Commit, asked });
                    }
                }
            }
            Phase::Starts | Phase::Ready | Phase::Ends(_) | Phase::Fenced => {}
        }
    }

    fn list_coordinator(&self, state: &State, all: &mut Vec<Action>) {
        let latest = state.machine.latest().get(ID);
        let is_ongoing = latest.is_some_and(|it| it.phase == transaction::Phase::Ongoing);
        if state.left.timeouts > 0 && is_ongoing {
            all.push(Action::TimeOut);
        }
        if !state.tail.is_empty() || state.sure.is_some() {
            all.push(Action::Committed);
        }
        if !state.knows_all {
            all.push(Action::Learn);
        }
        if state.left.failovers > 0 {
            all.extend((0..=state.tail.len() as u8).map(|kept| Action::Failover { kept }));
        }
    }
}

pub(super) fn has(bits: Bits, bit: u8) -> bool {
    bits >> bit & 1 == 1
}
