//! The `broker-replay` model: a node replays the metadata log from reads that begin too early, reach beyond the committed
//! records, or lack a batch.

use std::ops::Range;

use kraft_model::Offset;
use kraft_model::broker::NextBatch;

use crate::frame::{Invariant, Witness, model, properties, rule_of};
use crate::{Checked, Mutated};

/// The offsets of the log's batches.
const BATCHES: [Range<i64>; 4] = [0..1, 1..3, 3..4, 4..6];

/// One configuration of the model.
#[derive(Clone, Debug)]
pub struct ReplayModel {
    pub name: &'static str,
    pub rules: Mutated,
}

pub const REPLAY: ReplayModel = ReplayModel { name: "broker-replay", rules: Mutated::SHIPPED };

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct State {
    /// The number of committed batches.
    committed: usize,
    /// The batches that the node has replayed, in its order.
    image: Vec<usize>,
    has_stopped: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Action {
    Commit,
    /// A read returns the batches from `first` on, except the `missing` one.
    Read {
        first: usize,
        missing: Option<usize>,
    },
}

model!(ReplayModel {
    initial: |_| State::default(),
    actions: |_, state, actions| state.list_actions(actions),
    next: |model, before, action| {
        let mut state = before.clone();
        match action {
            Action::Commit => state.committed += 1,
            Action::Read { first, missing } => state.read(model, first, missing),
        }
        Some(state)
    },
    properties: |_| properties(INVARIANTS, [STOPS]),
});

impl State {
    fn list_actions(&self, actions: &mut Vec<Action>) {
        if self.committed < BATCHES.len() {
            actions.push(Action::Commit);
        }
        for first in (0..=self.image.len()).filter(|_| !self.has_stopped) {
            let missing = (first..BATCHES.len()).map(Some).chain([None]);
            actions.extend(missing.map(|missing| Action::Read { first, missing }));
        }
    }

    fn read(&mut self, model: &ReplayModel, first: usize, missing: Option<usize>) {
        let end_of = |batch: Option<usize>| Offset(batch.map_or(0, |batch| BATCHES[batch].end));
        let committed = end_of(self.committed.checked_sub(1));
        for batch in (first..BATCHES.len()).filter(|&batch| Some(batch) != missing) {
            let offsets = Offset(BATCHES[batch].start)..Offset(BATCHES[batch].end);
            let replayed = end_of(self.image.last().copied());
            match NextBatch::of(model.rules, offsets, replayed, committed) {
                NextBatch::Skip => {}
                NextBatch::Replay => self.image.push(batch),
                NextBatch::Wait => return,
                NextBatch::Gap { .. } => return self.has_stopped = true,
            }
        }
    }
}

const PREFIX: &str = "the image has committed batches, in order and without a gap";
const COMPLETE: &str = "after a complete read the image has all committed batches";

const INVARIANTS: &[Invariant<ReplayModel>] = &[
    (
        PREFIX,
        |_, State { image, committed, .. }| {
            image.len() <= *committed && image.iter().copied().eq(0..image.len())
        },
        "K4: nodes that have replayed the log to the same offset have the same image",
    ),
    (
        COMPLETE,
        |model, state| {
            let mut copy = State { has_stopped: false, ..state.clone() };
            copy.read(model, 0, None);
            !copy.has_stopped && copy.image.len() == copy.committed
        },
        "K4: only a gap stops the replay",
    ),
];

const STOPS: Witness<ReplayModel> = ("a node stops at a gap", |_, state| state.has_stopped);

impl Checked for ReplayModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        format!("1 node, {} metadata batches, reads that lack any one of them", BATCHES.len())
    }

    fn describe_step(&self, _: &State, action: &Action, after: &State) -> String {
        let Action::Read { first, missing } = *action else {
            return format!("batch {} is committed", after.committed - 1);
        };
        let but = missing.map(|batch| format!(", without batch {batch}")).unwrap_or_default();
        let stop = if after.has_stopped { ", and stops" } else { "" };
        format!(
            "the node reads from batch {first} on{but}\nit has replayed {:?}{stop}",
            after.image
        )
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}

#[cfg(test)]
mod tests {
    use kraft_model::Bug;

    use super::{COMPLETE, PREFIX, REPLAY};
    use crate::negative_control::{by_bug, invariants_of, negative_controls};

    negative_controls! {
        invariants_of(&REPLAY);

        a_skipped_batch_is_detected: PREFIX => by_bug(Bug::ReplayOverGap, REPLAY),
        an_image_that_stays_incomplete_is_detected: COMPLETE => by_bug(Bug::ReplayOverGap, REPLAY),
    }
}
