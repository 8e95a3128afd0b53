//! A counterexample for people: the bug, the first state, the steps, and who lacks what in the end.

use kraft_check::scene::Frame;
use kraft_check::{End, Replayed, verdict};
use kraft_model::Bug;
use serde::Serialize;

use crate::xml::escaped;
use crate::{html, scenes};

#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Explanation {
    /// The rule that the injected bug breaks.
    broken_rule: Option<&'static str>,
    /// The steps that have led to the first state.
    given: Vec<String>,
    first_state: String,
    /// Who lacks what in the last state.
    pub evidence: Vec<String>,
    #[serde(skip)]
    title: String,
    #[serde(skip)]
    bounds: String,
    #[serde(skip)]
    steps: Vec<String>,
    #[serde(skip)]
    frames: Vec<Frame>,
    #[serde(skip)]
    ending: String,
}

impl Explanation {
    pub(super) fn new(
        model: &str,
        mutation: Option<&str>,
        bounds: String,
        replayed: &Replayed,
    ) -> Explanation {
        let bug = Bug::ALL.iter().find(|bug| Some(bug.name()) == mutation);
        let Replayed { steps, end, given, frames, mut evidence, .. } = replayed.clone();
        evidence.retain(|_| matches!(end, End::Violated { .. }));
        let mut ending = match end {
            End::Violated { property, rule } => {
                let verdict = verdict(property, &evidence);
                format!("   => violated: {verdict}\n      rule:     {rule}\n")
            }
            End::Impossible => format!("   => step {} is no longer possible\n", steps.len() + 1),
            End::Holds => "   => no invariant is violated\n".to_owned(),
        };
        for sentence in &evidence {
            if !ending.contains(sentence) {
                ending += &format!("      here:     {sentence}\n");
            }
        }
        Explanation {
            broken_rule: bug.map(|bug| bug.broken_rule()),
            given,
            first_state: frames.first().map(|first| first.text.clone()).unwrap_or_default(),
            evidence,
            title: match mutation {
                Some(mutation) => format!("with the bug {mutation}, in {model}:"),
                None => format!("{model}: counterexample"),
            },
            steps: steps.into_iter().map(|step| step.text).collect(),
            bounds,
            frames,
            ending,
        }
    }

    pub(super) fn text(&self) -> String {
        let mut text =
            format!("\n{}\n{}At first: {}\n", self.title, self.opening(), self.first_state);
        text += &nodes(self.frames.first());
        for (index, step) in self.steps.iter().enumerate() {
            text += &format!("{:>4}  {}\n", index + 1, step.replace('\n', "\n        "));
        }
        let last = nodes(self.frames.last());
        if !last.is_empty() {
            text += &format!("In the end:\n{last}");
        }
        text + &self.ending
    }

    fn opening(&self) -> String {
        let rule = self.broken_rule.map(|rule| format!("The bug breaks this rule. {rule}\n"));
        let given =
            (!self.given.is_empty()).then(|| format!("Given: {}.\n", self.given.join("; ")));
        rule.into_iter().chain([format!("Bounds: {}.\n", self.bounds)]).chain(given).collect()
    }

    fn section(&self) -> String {
        format!(
            "<section>\n<h2>{}</h2>\n{}{}{}</section>\n",
            escaped(&self.title),
            html::preformatted(&self.opening()),
            scenes::diagram(&self.frames).with_last_row_marked().svg(),
            html::preformatted(&self.ending)
        )
    }
}

/// A page with a summary in plain text, and a picture of each counterexample.
pub(super) fn page<'a>(summary: &str, explained: impl Iterator<Item = &'a Explanation>) -> String {
    let sections: String = explained.map(Explanation::section).collect();
    let legend = if sections.is_empty() { "" } else { scenes::LEGEND };
    let summary =
        format!("<pre style=\"white-space: pre; overflow-x: auto\">{}</pre>\n", escaped(summary));
    html::page("check", "Models and counterexamples", &(summary + &sections + legend))
}

fn nodes(frame: Option<&Frame>) -> String {
    frame
        .iter()
        .flat_map(|frame| &frame.scene.nodes)
        .map(|node| format!("        {node}\n"))
        .collect()
}
