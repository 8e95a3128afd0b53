//! `kraft check --replay FILE`: replays the counterexamples of a report with the present machines.

use std::net::SocketAddr;
use std::path::Path;

use kraft_check::{End, Replayed, Subject};
use kraft_formats::input::{FileLimit, read_text};
use kraft_output::{Context, Failure, notice};
use serde::{Deserialize, Serialize};

use super::explanation::Explanation;
use super::explorer;

/// A violation in a report.
#[derive(Debug, Deserialize)]
pub(super) struct Recorded {
    model: String,
    mutation: Option<String>,
    violated: Option<String>,
    #[serde(default)]
    actions: Vec<String>,
}

/// The result of replaying a counterexample.
#[derive(Debug, Serialize)]
pub(super) struct Replay {
    pub model: String,
    pub mutation: Option<String>,
    /// The invariant that the last state violates now.
    pub violated: Option<&'static str>,
    pub rule: Option<&'static str>,
    /// The first step that is no longer possible.
    pub lost_at: Option<usize>,
    pub trace: Vec<String>,
    pub explanation: Explanation,
    /// Whether it violates the same invariant as in the report.
    pub reproduced: bool,
}

/// The violations of a report: those of `models`, if any are named.
pub(super) fn read(file: &Path, models: &[String]) -> Result<Vec<Recorded>, Failure> {
    let text =
        read_text(file, FileLimit::LISTS).doing(|| format!("cannot read {}", file.display()))?;
    let mut recorded: Vec<Recorded> = serde_json::from_str(&text).map_err(|error| {
        Failure::new(format!("{} is not a JSON report of 'kraft check'", file.display()))
            .because(error)
    })?;
    recorded.retain(|it| it.violated.is_some());
    if recorded.is_empty() {
        return Err(Failure::new(format!("{} has no violation to replay", file.display())));
    }
    if let Some(absent) = models.iter().find(|name| recorded.iter().all(|one| one.model != **name))
    {
        return Err(Failure::usage(format!("{} has no violation of '{absent}'", file.display()))
            .next(format!("name no model, or one such as {}", recorded[0].model)));
    }
    recorded.retain(|one| models.is_empty() || models.contains(&one.model));
    Ok(recorded)
}

/// Opens the Explorer at the end of the first counterexample.
pub(super) fn explore(recorded: &[Recorded], address: SocketAddr) -> Result<(), Failure> {
    let one = &recorded[0];
    if let Some(other) = recorded.get(1) {
        let count = recorded.len();
        notice(&format!(
            "this is the first of {count} counterexamples; the name of a model, such as {}, chooses another",
            other.model
        ));
    }
    let subject = one.subject()?;
    let page = (subject.replay)(&one.actions).page;
    explorer::serve(subject, &one.model, &page, address)
}

impl Recorded {
    fn subject(&self) -> Result<Subject, Failure> {
        let found = match &self.mutation {
            None => {
                let model = kraft_check::models().into_iter().find(|it| it.name == self.model);
                model.map(|it| it.subject)
            }
            Some(mutation) => {
                let is_it = |it: &kraft_check::Mutation| {
                    it.bug.name() == *mutation && it.model == self.model
                };
                kraft_check::mutations().into_iter().find(is_it).map(|it| it.subject)
            }
        };
        let name =
            self.mutation.as_deref().map_or(String::new(), |it| format!(" with the bug {it}"));
        found.ok_or_else(|| Failure::new(format!("there is no model '{}'{name}", self.model)))
    }

    pub(super) fn replay(self) -> Result<Replay, Failure> {
        let subject = self.subject()?;
        let replayed = (subject.replay)(&self.actions);
        let explanation =
            Explanation::new(&self.model, self.mutation.as_deref(), (subject.bounds)(), &replayed);
        let Replayed { steps, end, .. } = replayed;
        let (violated, rule) = match end {
            End::Violated { property, rule } => (Some(property), Some(rule)),
            End::Holds | End::Impossible => (None, None),
        };
        Ok(Replay {
            violated,
            rule,
            explanation,
            lost_at: (end == End::Impossible).then_some(steps.len() + 1),
            trace: steps.into_iter().map(|step| step.text).collect(),
            reproduced: violated == self.violated.as_deref(),
            model: self.model,
            mutation: self.mutation,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::super::{mutations, run, show};
    use super::*;

    #[test]
    fn a_counterexample_is_reproduced_from_its_report_and_a_changed_one_is_not() {
        let searches =
            mutations("join-below-high-watermark", &[]).expect("a model searches for the bug");
        let jobs: Vec<_> = searches.into_iter().map(run::Job::from).collect();
        let report = serde_json::to_string(&run::all(&jobs, 1, usize::MAX, show::Lines::OfAll))
            .expect("a report");
        let recorded = || serde_json::from_str::<Vec<Recorded>>(&report).expect("a valid report");
        for violation in recorded() {
            let steps = violation.actions.len();
            let again = violation.replay().expect("the model is known");
            assert!(again.reproduced && again.lost_at.is_none(), "{again:?}");
            assert_eq!(again.trace.len(), steps);
        }
        let mut violation = recorded().remove(0);
        violation.actions.truncate(1);
        violation.actions.push("NoSuchAction".to_owned());
        let again = violation.replay().expect("the model is known");
        assert_eq!((again.reproduced, again.lost_at), (false, Some(2)));

        let mut violation = recorded().remove(0);
        violation.mutation = Some("no-such".to_owned());
        assert!(violation.replay().is_err());
    }
}
