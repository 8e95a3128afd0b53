//! The model's name, its bounds and its steps in words.

use super::super::parts::log::batch_in_words;
use super::super::parts::{bounds_in_words, step_in_words, words};
use super::actions::{Action, Event};
use super::config::BatchesModel;
use super::invariants::INVARIANTS;
use super::state::State;
use crate::Checked;
use crate::frame::rule_of;

impl Checked for BatchesModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        let bounds = bounds_in_words(&[
            (self.producers as u8, "producers"),
            (
                self.batches as u8,
                if self.has_transactions { "batches and markers" } else { "batches" },
            ),
            (self.checks, "checks for idle producers"),
        ]);
        format!("{bounds}, from epoch {} and sequence number {}", self.first.0, self.first.1)
    }

    fn describe_step(&self, before: &State, action: &Action, after: &State) -> String {
        let (Action::Do(event) | Action::Try(event)) = *action;
        let sentence = match event {
            Event::Send(batch, origin) => {
                format!("{} arrives from {}", batch_in_words(Some(batch)), words::origin(origin))
            }
            Event::Check(now) => format!("the leader looks for idle producers at {now}"),
            Event::Crowd { has_transactions: true } => {
                "very many producers open transactions".to_owned()
            }
            Event::Crowd { has_transactions: false } => "very many producers write".to_owned(),
        };
        step_in_words(sentence, parts(before), parts(after), &after.wrong)
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}

fn parts(state: &State) -> Vec<(String, String)> {
    let known: Vec<i64> = state.host.replica.producers().entries().map(|it| it.id.0).collect();
    vec![
        ("log".to_owned(), state.host.log.in_words()),
        ("known producers".to_owned(), format!("{known:?}")),
    ]
}
