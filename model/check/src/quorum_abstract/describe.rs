//! Describes the model's invariants and steps in words.

use crate::{Checked, StepCheck};

use super::{Action, QuorumAbstract, State};
use crate::quorum::describe::{NO_VIOLATION, rule_of};

impl<const N: usize> Checked for QuorumAbstract<N> {
    fn name(&self) -> &'static str {
        "quorum-abstract"
    }

    fn bounds(&self) -> String {
        let (epochs, records) = (self.bounds.epochs, self.bounds.records);
        let with_bug = self.bounds.rules.bug.map(|bug| format!(", with the bug {}", bug.name()));
        let with_bug = with_bug.unwrap_or_default();
        format!(
            "{N} voters, {epochs} epochs, {records} records, any restarts{with_bug}; \
             a request and its response are one step"
        )
    }

    fn describe_step(&self, before: &State<N>, action: &Action, after: &State<N>) -> String {
        let mut text = sentence(action);
        let (was, now) = (before.line(), after.line());
        for (at, (was, now)) in was.split("; ").zip(now.split("; ")).enumerate().take(N) {
            if was != now {
                text.push_str(&format!("\nnode {}: {now}", at + 1));
            }
        }
        text
    }

    fn rule_of(&self, property: &str) -> &'static str {
        match property {
            NO_VIOLATION => "Q8: no follower has to truncate committed records",
            _ => rule_of(property),
        }
    }

    fn step_check(&self) -> StepCheck {
        StepCheck::Strict
    }
}

fn sentence(action: &Action) -> String {
    let name = |at: &usize| format!("node {}", at + 1);
    let lost = |answered: &bool| if *answered { "" } else { ", and the response is lost" };
    match action {
        Action::Timeout(at) => format!("{} has a timeout", name(at)),
        Action::PeerGone(at) => format!("{} considers its leader dead", name(at)),
        Action::Vote { from, to, answered } => {
            format!("{} requests the vote of {}{}", name(from), name(to), lost(answered))
        }
        Action::Begin { from, to, answered } => {
            format!("{} sends {} BeginQuorumEpoch{}", name(from), name(to), lost(answered))
        }
        Action::Fetch { from, to, answered } => {
            format!("{} fetches from {}{}", name(from), name(to), lost(answered))
        }
        Action::Propose(at) => format!("{} appends a record as leader", name(at)),
        Action::Resign { at, receivers } => {
            format!("{} resigns, and these receive it: {receivers:b}", name(at))
        }
        Action::Restart(at) => format!("{} restarts", name(at)),
    }
}
