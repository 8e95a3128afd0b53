//! The model `share-group`: members come, go and change their topics, while topics grow and vanish and an administrator
//! resets and deletes.

mod invariants;
mod state;

pub use state::{Action, MEMBERS, MembersModel, State};

use crate::Checked;
use crate::frame::{model, properties, rule_of};
use crate::group::words::listed;
use invariants::{INVARIANTS, WITNESSES};
use state::{TOPICS, partition};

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

    fn describe_step(&self, before: &State, action: &Action, after: &State) -> String {
        let mut text = sentence(*action);
        for (name, client) in &after.members {
            if before.members.get(name) != Some(client) {
                let assigned = client.assigned.iter().map(|own| {
                    let topic = TOPICS[usize::from(own.topic != partition(0, 0).topic)];
                    format!("{topic}-{}", own.partition)
                });
                text +=
                    &format!("\n{name} has epoch {}, and reads {}", client.epoch, listed(assigned));
            }
        }
        text
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}

fn sentence(action: Action) -> String {
    match action {
        Action::Subscribe { member, topics } => {
            format!("{member} subscribes to {}", TOPICS[..topics].join(" and "))
        }
        Action::Beat(member) => format!("{member} sends a heartbeat"),
        Action::Leave(member) => format!("{member} leaves"),
        Action::Expire(member) => format!("the session of {member} expires"),
        Action::SetTopic { topic, partitions: 0 } => format!("topic {} is deleted", TOPICS[topic]),
        Action::SetTopic { topic, partitions } => {
            format!("topic {} now has {partitions} partitions", TOPICS[topic])
        }
        Action::Load(topic) => format!("the leader of {}-0 asks for its progress", TOPICS[topic]),
        Action::Reset => "an administrator asks to reset the start offset of a-0".to_owned(),
        Action::Forget => "an administrator asks to delete the offsets of topic a".to_owned(),
        Action::Delete => "an administrator asks to delete the group".to_owned(),
    }
}
