//! The model's name, its bounds and its steps in words.

use super::super::parts::{bounds_in_words, step_in_words};
use super::actions::Action;
use super::config::ForgottenModel;
use super::invariants::INVARIANTS;
use super::state::State;
use crate::Checked;
use crate::frame::rule_of;

impl Checked for ForgottenModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        let bounds = bounds_in_words(&[
            (self.transactions, "transactions of version 1"),
            (self.batches as u8, "batches in each"),
            (self.elections, "elections"),
        ]);
        format!("{bounds}, from sequence number {}", self.first)
    }

    fn describe_step(&self, before: &State, action: &Action, after: &State) -> String {
        let sentence = match *action {
            Action::Send { is_confirmed } => {
                let answer = if is_confirmed { "confirms it" } else { "does not answer" };
                format!("batch {} arrives, and the coordinator {answer}", before.next)
            }
            Action::Rewind => format!("the producer begins again with batch {}", after.next),
            Action::Elect => "the partition gets another leader".to_owned(),
            Action::End { is_forgotten: false } => "the transaction ends".to_owned(),
            Action::End { is_forgotten: true } => {
                "the transaction ends, and its producer is forgotten".to_owned()
            }
            Action::Late => "a batch of the first epoch arrives late".to_owned(),
        };
        let log = |state: &State| vec![("log".to_owned(), state.host.log.in_words())];
        step_in_words(sentence, log(before), log(after), &after.wrong)
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}
