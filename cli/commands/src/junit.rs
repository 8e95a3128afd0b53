//! A suite of test cases as JUnit XML, for CI systems.

use kraft_output::Judgement;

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
    seconds: f64,
}

impl Suite {
    pub(crate) fn new(command: &'static str) -> Suite {
        Suite { command, ..Suite::default() }
    }

    pub(crate) fn document(self) -> String {
        let Suite { command, cases_xml, tests, failures, errors, skipped, seconds } = self;
        format!(
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
             <testsuite name=\"kraft {command}\" tests=\"{tests}\" failures=\"{failures}\" errors=\"{errors}\" skipped=\"{skipped}\" time=\"{seconds:.3}\">\n\
             {cases_xml}</testsuite>\n"
        )
    }

    /// An error for each gap that is not waived.
    pub(crate) fn add_gaps(&mut self, judgement: &Judgement) {
        for gap in judgement.gaps() {
            self.add(
                gap.name,
                0.0,
                Body::Error {
                    message: gap.what.clone(),
                    text: gap.next.clone().unwrap_or_default(),
                },
            );
        }
    }

    pub(crate) fn add(&mut self, name: &str, seconds: f64, body: Body) {
        self.add_to_class(&format!("kraft.{}", self.command), name, seconds, body);
    }

    pub(crate) fn add_to_class(&mut self, class: &str, name: &str, seconds: f64, body: Body) {
        self.tests += 1;
        self.seconds += seconds;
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
            "  <testcase classname=\"{}\" name=\"{}\" time=\"{seconds:.3}\">{body_xml}</testcase>\n",
            escaped(class),
            escaped(name)
        );
    }
}

fn element(tag: &str, message: &str, text: &str) -> String {
    format!("<{tag} message=\"{}\">{}</{tag}>", escaped(message), escaped(text))
}
