//! The model's name, its bounds and its steps in words.

use super::super::parts::{bounds_in_words, step_in_words};
use super::actions::Action;
use super::config::MirrorModel;
use super::invariants::INVARIANTS;
use super::state::State;
use crate::Checked;
use crate::frame::rule_of;

impl Checked for MirrorModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        let bounds = bounds_in_words(&[
            (2, "replicas"),
            (4, "source batches"),
            (self.elections, "elections"),
            (self.late_requests, "late requests"),
        ]);
        format!("{bounds}, new producers from id {}", self.own_ids().first().0)
    }

    fn describe_step(&self, before: &State, action: &Action, after: &State) -> String {
        let sentence = match *action {
            Action::Send(count) => {
                &format!("the sender sends {count} batches from offset {} on", before.position)
            }
            Action::Late(from) => {
                &format!("a request with the batch of offset {from} arrives late")
            }
            Action::Careless => "a mirrored batch has a producer id of the target",
            Action::Finish => "the sender commits the group's offset, and promotes the topic",
            Action::PromoteEarly => "an operator promotes the topic",
            Action::Produce => "a new producer sends its first record",
            Action::Marker => "a transaction of the target sends its marker",
            Action::Fetch => "the follower fetches",
            Action::Elect => "the follower becomes the leader",
        };
        let logs = |state: &State| {
            let hosts = ["leader", "follower"].into_iter().zip(state.replicas.hosts());
            hosts.map(|(name, host)| (name.to_owned(), host.log.in_words())).collect()
        };
        step_in_words(sentence.to_owned(), logs(before), logs(after), &None)
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}
