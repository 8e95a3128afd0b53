//! The model's name, its bounds and its steps in words.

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
        format!(
            "2 replicas, 4 source batches, {} elections, {} late requests, new producers from id {}",
            self.elections,
            self.late_requests,
            self.own_ids().first().0
        )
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
        let mut words = sentence.to_owned();
        let hosts = before.replicas.hosts().into_iter().zip(after.replicas.hosts());
        for (name, (was, is)) in ["leader", "follower"].into_iter().zip(hosts) {
            let (was, is) = (was.log.in_words(), is.log.in_words());
            if was != is {
                words += &format!(
                    "
{name}: {was} -> {is}"
                );
            }
        }
        words
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}
