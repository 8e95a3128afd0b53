//! The model `share-group`: members come, go and change their topics, while topics grow and vanish and an administrator
//! resets and deletes.

mod invariants;
mod state;

pub use state::{Action, MEMBERS, MembersModel, State};

use crate::Checked;
use crate::frame::{model, properties, rule_of};
use invariants::{INVARIANTS, WITNESSES};

model!(MembersModel {
    initial: State::initial,
    actions: |_, state, actions| state.list_actions(actions),
    next: |_, before, action| {
        let mut state = before.clone();
        state.apply(action);
        let has_changed = state != *before;
        state.changes -= u8::from(!matches!(action, Action::Beat(_)));
        has_changed.then_some(state)
    },
    properties: |_| properties(INVARIANTS, WITNESSES.iter().copied()),
});

impl Checked for MembersModel {
    fn name(&self) -> &'static str {
        "share-group"
    }

    fn bounds(&self) -> String {
        format!("3 members, 2 topics of up to 3 partitions, {} changes", self.changes)
    }

    fn describe_step(&self, _: &State, action: &Action, after: &State) -> String {
        format!("{action:?}\nthe members know {:?}", after.members)
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}
