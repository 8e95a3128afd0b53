//! The answers as JUnit XML for CI systems, and as an HTML page with pictures.

use std::collections::BTreeMap;

use kraft_check::durability::Action;

use super::findings::{Finding, Findings, Survival};
use super::text::{self, Fact};
use crate::junit::{Body, Suite};
use crate::xml::escaped;
use crate::{html, scenes};

/// A test case for each topic, which its weakest partitions decide.
pub(super) fn junit(findings: &Findings) -> String {
    let survival = |finding: &Finding| findings.survive.map(|faults| finding.survival(faults));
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
    let mut closing = text::closing_facts(findings);
    // The verdict of all topics is not that of each.
    closing.truncate(closing.len() - usize::from(findings.survive.is_some()));
    let mut suite = Suite::new("durability");
    for (name, finding) in cases {
        let text = text::one(finding) + &text::lines(&closing);
        let body = match survival(finding) {
            Some(Survival::Loses) => Body::Failure { message: text::headline(finding), text },
            Some(Survival::Unknown(doubt)) => {
                Body::Error { message: text::doubt(doubt).to_owned(), text }
            }
            Some(Survival::NoLoss) | None => Body::Output(text),
        };
        let seconds = finding.seconds / finding.question.partitions.len().max(1) as f64;
        suite.add(&name, (seconds * 1000.0).round() / 1000.0, body);
    }
    suite.document()
}

pub(super) fn html(findings: &Findings) -> String {
    let sections: String = findings.each.iter().map(section).collect();
    let body = sections + scenes::LEGEND + &table(&text::closing_facts(findings));
    html::page("durability", "Which faults lose an acknowledged record?", &body)
}

fn section(finding: &Finding) -> String {
    let picture = finding.answer.loss.as_ref().map(|story| {
        let frames = [&story.start].into_iter().chain(story.steps.iter().map(|step| &step.frame));
        let mut diagram = scenes::diagram(&Vec::from_iter(frames.cloned()));
        for (row, step) in diagram.rows.iter_mut().skip(1).zip(&story.steps) {
            row.is_signal = matches!(step.action, Action::Fault(..));
        }
        diagram.with_last_row_marked().svg()
    });
    format!(
        "<section>\n<h2>{}</h2>\n<p>{}</p>\n{}{}</section>\n",
        escaped(&text::title(&finding.question)),
        escaped(&text::headline(finding)),
        picture.unwrap_or_default(),
        table(&text::facts(finding))
    )
}

fn table(facts: &[Fact]) -> String {
    let row = |Fact { label, text }: &Fact| format!("<tr><th>{label}<td>{}\n", escaped(text));
    format!("<table>\n{}</table>\n", String::from_iter(facts.iter().map(row)))
}
