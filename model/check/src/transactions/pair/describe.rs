//! The model's name, its bounds and its steps in words.

use super::super::parts::coordinator::IDS;
use super::super::parts::log::batch_in_words;
use super::super::parts::partition::Host;
use super::super::parts::{bounds_in_words, step_in_words, words};
use super::actions::{Action, Event, Probe};
use super::config::PairModel;
use super::invariants::INVARIANTS;
use super::state::{RECORDS, State};
use crate::Checked;
use crate::frame::rule_of;

impl Checked for PairModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        let left = self.left;
        bounds_in_words(&[
            (2, "transactional ids"),
            (left.batches, "batches in transactions"),
            (left.plain_batches, "plain batches"),
            (self.keys.len() as u8, "offsets"),
            (left.offsets, "commits in transactions"),
            (left.plain_offsets, "plain commits or deletions"),
            (left.replacements, "new owners"),
            (left.elections, "elections"),
            (left.reloads, "reloads of compacted logs"),
        ])
    }

    fn describe_step(&self, before: &State, action: &Action, after: &State) -> String {
        let sentence = match *action {
            Action::Do(event) => event_in_words(event),
            Action::Try(probe) => probe_in_words(probe),
        };
        let wrong = after.coordinator.wrong.clone().or(after.wrong.clone());
        step_in_words(sentence, parts(before), parts(after), &wrong)
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}

fn parts(state: &State) -> Vec<(String, String)> {
    let host =
        |it: &Host| format!("{}, stable below {}", it.log.in_words(), it.replica.last_stable().0);
    let mut all = state.coordinator.in_words();
    all.push(("leader".to_owned(), host(&state.replicas.leader)));
    all.push(("follower".to_owned(), host(&state.replicas.follower)));
    all.push(("log of the groups".to_owned(), state.groups.in_words()));
    all
}

fn event_in_words(event: Event) -> String {
    match event {
        Event::Write { id } => format!("{} sends a batch", IDS[id]),
        Event::Commit { id, key } => format!("{} commits the offset {}/{}", IDS[id], key.0, key.1),
        Event::End { id, outcome } => {
            format!("{} asks to {} its transaction", IDS[id], words::outcome(outcome))
        }
        Event::Replace { id } => format!("a new process takes the id {}", IDS[id]),
        Event::Mark { id, partition: RECORDS } => {
            format!("the marker of {} reaches the leader", IDS[id])
        }
        Event::Mark { id, .. } => format!("the marker of {} reaches the groups", IDS[id]),
        Event::WritePlain => "a producer without transactions sends a batch".to_owned(),
        Event::CommitPlain { key } => format!("a consumer commits the offset {}/{}", key.0, key.1),
        Event::DeleteOffset { key } => {
            format!("an administrator deletes the offset {}/{}", key.0, key.1)
        }
        Event::DeleteGroup { group } => format!("an administrator deletes the group {group}"),
        Event::Fetch => "the follower fetches".to_owned(),
        Event::Elect => "the follower becomes the leader".to_owned(),
        Event::Reload => "both coordinators load their compacted logs".to_owned(),
    }
}

fn probe_in_words(probe: Probe) -> String {
    match probe {
        Probe::Zombie { id } => {
            format!("the replaced process of {} sends a batch and an offset", IDS[id])
        }
        Probe::Compact(it) => {
            format!("the log of the groups is compacted below {}, and loaded", it.end.0)
        }
        Probe::Expire { now } => format!("the coordinator looks for expired offsets at {now}"),
        Probe::DeleteTopic { is_present: true } => "the topic is deleted".to_owned(),
        Probe::DeleteTopic { .. } => "an earlier topic with the name is deleted".to_owned(),
        Probe::LongText => "a commits two offsets, the second with too long a text".to_owned(),
        Probe::UnknownMember => "a commits an offset for an unknown member".to_owned(),
        Probe::Stray { batch, origin } => {
            format!(
                "the groups' coordinator gets {} from {}",
                batch_in_words(Some(batch)),
                words::origin(origin)
            )
        }
    }
}
