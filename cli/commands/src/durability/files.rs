//! The answers as JUnit XML for CI systems, and as an HTML page with pictures.

use std::collections::BTreeMap;

use kraft_check::durability::Story;

use super::findings::{Finding, Findings, Told};
use super::gate::{self, Survival};
use super::text;
use super::words::{Fact, lines};
use crate::junit::{Body, Suite};
use crate::xml::escaped;
use crate::{html, scenes};

/// A test case for each topic, which its weakest partitions decide.
pub(super) fn junit(findings: &Findings) -> String {
    // Each verdict comes with the message for a failure.
    let worst = |finding: &Finding| {
        let of_gates = findings
            .gates
            .iter()
            .map(|&gate| (finding.survival(gate), text::headline(finding, Told::by(gate))));
        let of_sound = findings
            .demands_sound
            .then(|| (finding.soundness(), "The settings are not sound.".to_owned()));
        of_gates.chain(of_sound).max_by_key(|(survival, _)| *survival)
    };
    let survival = |finding: &Finding| worst(finding).map(|(survival, _)| survival);
    let mut cases = BTreeMap::<String, &Finding>::new();
    for finding in &findings.each {
        let question = &finding.question;
        let unnamed = question.partitions.is_empty().then(|| text::title(question));
        for name in question.partitions.keys().cloned().chain(unnamed) {
            let weakest = cases.entry(name).or_insert(finding);
            if survival(finding) > survival(weakest) {
                *weakest = finding;
            }
        }
    }
    let closing = lines(&text::closing_facts(findings));
    let mut suite = Suite::new("durability");
    for (name, finding) in cases {
        let text = text::one(findings, finding) + &closing;
        let body = match worst(finding) {
            Some((Survival::Loses, message)) => Body::Failure { message, text },
            Some((Survival::Unknown(doubt), _)) => {
                Body::Error { message: gate::reason(doubt).to_owned(), text }
            }
            Some((Survival::NoLoss, _)) | None => Body::Output(text),
        };
        let seconds = finding.seconds / finding.question.partitions.len().max(1) as f64;
        suite.add(&name, (seconds * 1000.0).round() / 1000.0, body);
    }
    suite.add_gaps(&findings.judgement());
    suite.document()
}

pub(super) fn html(findings: &Findings) -> String {
    let sections: String = findings.each.iter().map(|finding| section(findings, finding)).collect();
    let mut closing = text::closing_facts(findings);
    closing.extend(text::verdicts(findings));
    let body = sections + scenes::LEGEND + &table(&closing);
    html::page("durability", "Which faults lose an acknowledged record?", &body)
}

fn section(findings: &Findings, finding: &Finding) -> String {
    let stories = findings.told(finding).into_iter().map(|told| {
        paragraph(&text::headline(finding, told))
            + &finding.story(told).map(picture).unwrap_or_default()
    });
    format!(
        "<section>\n<h2>{}</h2>\n{}{}</section>\n",
        escaped(&text::title(&finding.question)),
        String::from_iter(stories),
        table(&text::facts(findings, finding))
    )
}

fn picture(story: &Story) -> String {
    let frames = [&story.start].into_iter().chain(story.steps.iter().map(|step| &step.frame));
    let mut diagram = scenes::diagram(&Vec::from_iter(frames.cloned()));
    for (row, step) in diagram.rows.iter_mut().skip(1).zip(&story.steps) {
        row.is_signal = step.action.fault().is_some();
    }
    diagram.with_last_row_marked().svg()
}

pub(super) fn paragraph(text: &str) -> String {
    format!("<p>{}</p>\n", escaped(text))
}

pub(super) fn table(facts: &[Fact]) -> String {
    let row = |Fact { label, text }: &Fact| format!("<tr><th>{label}<td>{}\n", escaped(text));
    format!("<table>\n{}</table>\n", String::from_iter(facts.iter().map(row)))
}
