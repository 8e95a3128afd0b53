//! A suite of test cases as JUnit XML, for CI systems.

use crate::xml::escaped;

/// What a test case contains.
pub(crate) enum Body {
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
pub(crate) struct Suite {
    command: &'static str,
    cases_xml: String,
    tests: usize,
    failures: usize,
    errors: usize,
    skipped: usize,
}

impl Suite {
    pub(crate) fn new(command: &'static str) -> Suite {
        Suite { command, ..Suite::default() }
    }

    pub(crate) fn document(self) -> String {
        let Suite { command, cases_xml, tests, failures, errors, skipped } = self;
        format!(
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
             <testsuite name=\"kraft {command}\" tests=\"{tests}\" failures=\"{failures}\" errors=\"{errors}\" skipped=\"{skipped}\">\n\
             {cases_xml}</testsuite>\n"
        )
    }

    pub(crate) fn add(&mut self, name: &str, seconds: f64, body: Body) {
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
            "  <testcase classname=\"kraft.{}\" name=\"{}\" time=\"{seconds}\">{body_xml}</testcase>\n",
            self.command,
            escaped(name)
        );
    }
}

fn element(tag: &str, message: &str, text: &str) -> String {
    format!("<{tag} message=\"{}\">{}</{tag}>", escaped(message), escaped(text))
}
