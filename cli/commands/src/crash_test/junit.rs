//! The verdict as JUnit XML, for CI systems. It has a test case for each scenario, and one for the
//! verdict as a whole.

use kraft_crash::{Outcome, ScenarioSummary, Summary, Verdict};

use super::text;
use crate::xml::escaped;

/// What a test case contains.
enum Body {
    Empty,
    /// The case has passed, and has this output.
    Output(String),
    Failure {
        message: String,
        text: String,
    },
    Error {
        message: String,
        text: String,
    },
    Skipped {
        message: String,
    },
}

/// The test cases so far, and their numbers.
#[derive(Default)]
struct Suite {
    cases_xml: String,
    tests: usize,
    failures: usize,
    errors: usize,
    skipped: usize,
}

pub(super) fn suite(summary: &Summary) -> String {
    let mut suite = Suite::default();
    for (index, entry) in summary.scenarios.iter().enumerate() {
        // CI systems merge cases with the same name, so a repeated scenario gets a number.
        let earlier = summary.scenarios[..index].iter();
        let name = match earlier.filter(|other| other.scenario == entry.scenario).count() {
            0 => entry.scenario.to_string(),
            namesakes => format!("{} ({})", entry.scenario, namesakes + 1),
        };
        suite.add(&name, entry.seconds, body_of_scenario(entry, summary));
    }
    suite.add("verdict", 0.0, body_of_verdict(summary));
    let Suite { cases_xml, tests, failures, errors, skipped } = suite;
    format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
         <testsuite name=\"kraft crash-test\" tests=\"{tests}\" failures=\"{failures}\" errors=\"{errors}\" skipped=\"{skipped}\">\n\
         {cases_xml}</testsuite>\n"
    )
}

fn body_of_scenario(entry: &ScenarioSummary, summary: &Summary) -> Body {
    let mut findings = String::new();
    for finding in &summary.findings {
        if finding.scenario == entry.scenario || finding.also_in.contains(&entry.scenario) {
            findings += &text::finding(finding);
        }
    }
    let message = entry.reason.clone();
    match entry.outcome {
        Outcome::Passed => Body::Empty,
        Outcome::Failed => Body::Failure { message, text: findings },
        Outcome::Warned => Body::Output(findings),
        Outcome::Skipped => Body::Skipped { message },
        Outcome::Error => Body::Error { message, text: String::new() },
    }
}

fn body_of_verdict(summary: &Summary) -> Body {
    let message = text::headline(summary);
    let report: String = summary.report.iter().map(crate::report::finding).collect();
    match (summary.verdict, &summary.error) {
        (Verdict::Broken, _) => Body::Failure { message, text: report },
        (_, Some(error)) => Body::Error { message, text: error.clone() },
        (_, None) => Body::Output(report + &text::details(summary).join("\n")),
    }
}

impl Suite {
    fn add(&mut self, name: &str, seconds: f64, body: Body) {
        self.tests += 1;
        let body_xml = match body {
            Body::Empty => String::new(),
            Body::Output(text) => format!("<system-out>{}</system-out>", escaped(&text)),
            Body::Failure { message, text } => {
                self.failures += 1;
                element("failure", &message, &text)
            }
            Body::Error { message, text } => {
                self.errors += 1;
                element("error", &message, &text)
            }
            Body::Skipped { message } => {
                self.skipped += 1;
                element("skipped", &message, "")
            }
        };
        self.cases_xml += &format!(
            "  <testcase classname=\"kraft.crash-test\" name=\"{}\" time=\"{seconds}\">{body_xml}</testcase>\n",
            escaped(name)
        );
    }
}

fn element(tag: &str, message: &str, text: &str) -> String {
    format!("<{tag} message=\"{}\">{}</{tag}>", escaped(message), escaped(text))
}
