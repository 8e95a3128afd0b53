//! The words that the models of transactions share.

use kraft_model::replica::Origin;
use kraft_model::transaction::{Outcome, Phase, TransactionVersion};

pub(crate) fn outcome(outcome: Outcome) -> &'static str {
    match outcome {
        Outcome::Commit => "commit",
        Outcome::Abort => "abort",
    }
}

pub(crate) fn phase(phase: Phase) -> String {
    match phase {
        Phase::Empty => "empty".to_owned(),
        Phase::Ongoing => "ongoing".to_owned(),
        Phase::Prepare(decided) => format!("{} decided", outcome(decided)),
        Phase::Complete(decided) => format!("{} complete", outcome(decided)),
    }
}

pub(crate) fn version(version: TransactionVersion) -> &'static str {
    match version {
        TransactionVersion::One => "transaction version 1",
        TransactionVersion::Two => "transaction version 2",
    }
}

pub(crate) fn origin(origin: Origin) -> String {
    match origin {
        Origin::Client => "a client".to_owned(),
        Origin::Joined { since, version: used } => {
            format!("a client of {}, verified since offset {since}", version(used))
        }
        Origin::Coordinator(epoch) => format!("the coordinator of leader epoch {epoch}"),
        Origin::Marker(used) => format!("the transaction coordinator, in {}", version(used)),
        Origin::Repair { since } => {
            format!("the repair of a transaction that hangs since offset {since}")
        }
        Origin::Mirror { .. } => "another cluster".to_owned(),
        Origin::Registry { .. } => "the schema registry".to_owned(),
    }
}
