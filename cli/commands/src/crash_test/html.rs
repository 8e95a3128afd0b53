//! The verdict as one HTML page without scripts, with a sequence diagram for each finding.

use kraft_crash::{Actor, Finding, Moment, ScenarioSummary, Summary};

use super::text::{self, Advice};
use crate::diagram::{Arrow, Diagram, Row};
use crate::html::{self, preformatted};
use crate::xml::escaped;

/// A diagram has a lifeline for each actor that takes part, in this order and under this name.
const ACTORS: [(Actor, &str); 5] = [
    (Actor::Kraft, "kraft"),
    (Actor::Caller, "caller"),
    (Actor::Application, "application"),
    (Actor::Brokers, "brokers"),
    (Actor::Service, "services"),
];

pub(super) fn page(summary: &Summary) -> String {
    let mut body = String::new();
    body.extend(summary.error.as_deref().map(preformatted));
    body.extend(summary.findings.iter().map(section));
    for finding in &summary.report {
        body += &preformatted(&crate::report::finding(finding));
    }
    let rows: String = summary.scenarios.iter().map(scenario_row).collect();
    // The table says which scenarios have passed or were skipped, so no paragraph repeats that.
    let mut paragraphs = String::new();
    for line in [text::counts(summary), text::errors(summary), text::remarks(summary)].concat() {
        paragraphs += &format!("<p>{}</p>\n", escaped(&line));
    }
    body += &format!("<h2>Scenarios</h2>\n<table>\n{rows}</table>\n{paragraphs}");
    html::page("crash-test", &text::headline(summary), &body)
}

fn scenario_row(ScenarioSummary { scenario, outcome, reason, .. }: &ScenarioSummary) -> String {
    let outcome = outcome.name();
    format!("<tr><td>{scenario}<td class=\"{outcome}\">{outcome}<td>{}\n", escaped(reason))
}

fn section(finding: &Finding) -> String {
    let title = escaped(&text::title(finding));
    let what = escaped(&finding.what);
    let example = preformatted(finding.example.as_deref().unwrap_or_default());
    let diagram = diagram(&finding.timeline);
    let log = preformatted(&finding.log.join("\n"));
    let advice: String = text::advice(finding).iter().map(advice_row).collect();
    format!(
        "<section>\n<h2>{title}</h2>\n<p>{what}</p>\n{example}{diagram}{log}<table>\n{advice}</table>\n</section>\n"
    )
}

fn advice_row(Advice { label, text, is_command }: &Advice) -> String {
    let text = escaped(text);
    if *is_command {
        format!("<tr><th>{label}<td><code>{text}</code>\n")
    } else {
        format!("<tr><th>{label}<td>{text}\n")
    }
}

fn diagram(timeline: &[Moment]) -> String {
    if timeline.is_empty() {
        return String::new();
    }
    let mut actors = ACTORS.to_vec();
    actors.retain(|(actor, _)| {
        timeline.iter().any(|moment| [moment.from, moment.to].contains(actor))
    });
    let lane = |actor| actors.iter().take_while(|(other, _)| *other != actor).count();
    let row = |moment: &Moment| Row {
        label: text::seconds(moment),
        text: moment.text.clone(),
        is_signal: [moment.from, moment.to].contains(&Actor::Kraft),
        arrow: Some(Arrow { from: lane(moment.from), to: lane(moment.to) }),
        cards: Vec::new(),
    };
    let lanes = actors.iter().map(|(_, name)| (*name).to_owned()).collect();
    Diagram { lanes, rows: timeline.iter().map(row).collect() }.svg()
}
