//! The verdict as one HTML page without scripts, with a sequence diagram for each finding.

use kraft_crash::{Actor, Finding, Moment, ScenarioSummary, Summary};

use super::text::{self, Advice};
use crate::xml::escaped;

const STYLE: &str = "\
:root { color-scheme: light dark; --line: #8888; --signal: #d1452e; --request: #2f7bd1 }
body { font: 16px/1.5 system-ui, sans-serif; max-width: 62rem; margin: 2rem auto; padding: 0 1rem }
section { border: 1px solid var(--line); border-radius: 8px; padding: 0 1rem 1rem; margin: 1rem 0 }
pre, td code { white-space: pre-wrap; overflow-wrap: anywhere }
th, td { text-align: left; vertical-align: top; padding: .15rem 1rem .15rem 0 }
svg { width: 100%; font-size: 14px; fill: currentColor }
svg line { stroke: var(--line) }
.signal path { stroke: var(--signal); stroke-width: 2; fill: none }
.request path { stroke: var(--request); stroke-width: 2; fill: none }
.failed, .error { color: var(--signal); font-weight: 600 }";

/// A diagram has a lifeline for each actor that takes part, in this order and under this name.
const ACTORS: [(Actor, &str); 5] = [
    (Actor::Kraft, "kraft"),
    (Actor::Caller, "caller"),
    (Actor::Application, "application"),
    (Actor::Brokers, "brokers"),
    (Actor::Service, "services"),
];
/// The first lifeline is here, and the others follow at this distance.
const FIRST_LIFELINE_X: usize = 110;
const LANE_WIDTH: usize = 85;
/// Each moment has a row of so many pixels. The first row has the names of the actors.
const ROW_HEIGHT: usize = 30;
/// The texts of the moments are to the right of the lifelines, with about this width for a letter.
const LETTER_WIDTH: usize = 8;

pub(super) fn page(summary: &Summary) -> String {
    let headline = escaped(&text::headline(summary));
    let mut body = String::new();
    body.extend(summary.error.as_deref().map(preformatted));
    body.extend(summary.findings.iter().map(section));
    for finding in &summary.report {
        body += &preformatted(&crate::report::finding(finding));
    }
    let rows: String = summary.scenarios.iter().map(scenario_row).collect();
    // The table says which scenarios have passed or were skipped, so no paragraph repeats that.
    let mut paragraphs = String::new();
    for line in [text::errors(summary), text::remarks(summary)].concat() {
        paragraphs += &format!("<p>{}</p>\n", escaped(&line));
    }
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n<meta name=\"viewport\" content=\"width=device-width\">\n\
         <title>kraft crash-test: {headline}</title>\n<style>\n{STYLE}\n</style>\n<h1>{headline}</h1>\n{body}\
         <h2>Scenarios</h2>\n<table>\n{rows}</table>\n{paragraphs}</html>\n"
    )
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

/// An empty text gets no element.
fn preformatted(text: &str) -> String {
    if text.is_empty() { String::new() } else { format!("<pre>{}</pre>\n", escaped(text)) }
}

fn diagram(timeline: &[Moment]) -> String {
    if timeline.is_empty() {
        return String::new();
    }
    let height = middle_of_row(timeline.len() + 1);
    let mut shapes = String::new();
    let mut lanes = ACTORS.to_vec();
    lanes.retain(|(actor, _)| {
        timeline.iter().any(|moment| [moment.from, moment.to].contains(actor))
    });
    let longest = timeline.iter().map(|moment| moment.text.chars().count()).max().unwrap_or(0);
    let width = (text_x(&lanes) + LETTER_WIDTH * longest).max(960);
    for &(actor, name) in &lanes {
        let x = lifeline_x(&lanes, actor);
        shapes += &format!(
            "<text x=\"{x}\" y=\"16\" text-anchor=\"middle\">{name}</text><line x1=\"{x}\" x2=\"{x}\" y1=\"24\" y2=\"{height}\"/>\n"
        );
    }
    for (index, moment) in timeline.iter().enumerate() {
        shapes += &arrow(&lanes, moment, middle_of_row(index + 1));
    }
    format!(
        "<svg viewBox=\"0 0 {width} {height}\" role=\"img\" aria-label=\"timeline\">\n{shapes}</svg>\n"
    )
}

/// Draws a moment at this height: its time, an arrow between two lifelines, and its text.
fn arrow(lanes: &[(Actor, &str)], moment: &Moment, y: usize) -> String {
    let (from, to) = (lifeline_x(lanes, moment.from), lifeline_x(lanes, moment.to));
    let text_x = text_x(lanes);
    // The two strokes of the arrow's head point back from its tip.
    let back = if from < to { -8 } else { 8 };
    let class = if [moment.from, moment.to].contains(&Actor::Kraft) { "signal" } else { "request" };
    format!(
        "<g class=\"{class}\"><text x=\"70\" y=\"{y}\" dy=\"5\" text-anchor=\"end\">{}</text>\
         <path d=\"M{from} {y}H{to}m{back} -5L{to} {y}l{back} 5\"/><text x=\"{text_x}\" y=\"{y}\" dy=\"5\">{}</text></g>\n",
        text::seconds(moment),
        escaped(&moment.text)
    )
}

fn middle_of_row(index: usize) -> usize {
    ROW_HEIGHT * index + ROW_HEIGHT / 2
}

fn lifeline_x(lanes: &[(Actor, &str)], actor: Actor) -> usize {
    FIRST_LIFELINE_X + LANE_WIDTH * lanes.iter().take_while(|(other, _)| *other != actor).count()
}

fn text_x(lanes: &[(Actor, &str)]) -> usize {
    FIRST_LIFELINE_X + LANE_WIDTH * lanes.len() - LANE_WIDTH / 2
}
