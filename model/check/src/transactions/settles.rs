//! From every state, the last transaction can still become complete, with a response to every request.

use super::bounds::ID;
use super::config::{CALM, ELECTIONS, FAILOVER, NEW, OFFSETS, OLDER, OWNERS, TransactionModel};
use super::state::State;
use crate::Mutated;
use crate::stuck::stuck_state;
use kraft_model::Bug;
use kraft_model::transaction::Phase;

fn is_settled(_: &TransactionModel, state: &State) -> bool {
    let last = state.machine.committed().get(ID);
    let is_complete = last.is_some_and(|it| matches!(it.phase, Phase::Empty | Phase::Complete(_)));
    is_complete && state.open == 0 && state.partitions.iter().all(|it| !it.is_open())
}

#[test]
fn a_transaction_can_always_become_complete() {
    let failover = TransactionModel { transactions: 1, ..FAILOVER };
    let short = [ELECTIONS, OFFSETS, OLDER].map(|it| TransactionModel { transactions: 1, ..it });
    let others = [TransactionModel { transactions: 2, ..CALM }, failover.clone(), OWNERS, NEW];
    for model in short.into_iter().chain(others) {
        let (count, stuck) = stuck_state(&model, is_settled);
        assert!(count > 10 && stuck.is_none(), "{}: stuck in {stuck:#?}", model.name);
    }
    let forgets = Mutated::with(Bug::FailoverForgetsMarkers);
    let (_, stuck) = stuck_state(&TransactionModel { rules: forgets, ..failover }, is_settled);
    assert!(stuck.is_some(), "consumers wait for ever");
}
