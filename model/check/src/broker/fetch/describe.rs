//! The model's name, its bounds and its steps in words.

use std::fmt::Write;

use crate::Checked;
use crate::frame::rule_of;

use super::config::FetchModel;
use super::invariants::INVARIANTS;
use super::state::{Action, LEADERS, PARTITIONS, State};

impl Checked for FetchModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        format!(
            "1 follower, {LEADERS} leaders, {PARTITIONS} partitions, {} fetches, responses, registrations, pauses or faults",
            self.changes
        )
    }

    fn describe_step(&self, before: &State, action: &Action, after: &State) -> String {
        let mut text = sentence(*action);
        for (leader, (before, after)) in before.leaders.iter().zip(&after.leaders).enumerate() {
            for request in after.requests.iter().skip(before.requests.len()) {
                let (sequence, epoch) = (request.sequence, request.broker_epoch);
                let _ =
                    write!(text, "\nto leader {leader}: request {sequence}, broker epoch {epoch}");
                for id in &request.forgotten {
                    let _ = write!(text, ", forget partition {}", id.partition);
                }
                for (id, position) in &request.positions {
                    let _ = write!(text, ", partition {} at {}", id.partition, position.offset);
                }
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
        Action::Fetch { partition, leader, offset } => {
            format!("partition {partition} fetches offset {offset} from leader {leader}")
        }
        Action::StopFetching { partition } => format!("partition {partition} stops fetching"),
        Action::Register => "the follower registers again, and gets a new broker epoch".to_owned(),
        Action::Send => "the follower sends its requests".to_owned(),
        Action::SendLater => "time passes, and the follower sends its requests".to_owned(),
        Action::SendToFullLink => "the follower's next request finds its link full".to_owned(),
        Action::Handle { leader } => format!("leader {leader} handles a request"),
        Action::Answer { leader, partition } => {
            format!("leader {leader} answers the position of partition {partition}")
        }
        Action::Receive { leader } => format!("a response of leader {leader} arrives"),
        Action::EndSession { leader } => format!("leader {leader} ends the session"),
        Action::Break { leader } => format!("the link to leader {leader} breaks"),
        Action::Link { leader } => format!("the link to leader {leader} comes up"),
    }
}
