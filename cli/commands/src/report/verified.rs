//! The result of `--verify`, which is also a case of the JUnit report.

use kraft_local::verify;
use kraft_output::Failure;

use super::VerdictArgs;
use crate::junit::Body;

pub(crate) struct Verified {
    pub outcome: Result<(), Failure>,
    pub junit_case: Body,
}

impl Verified {
    /// Prints the text of the check, if it has run, and judges it.
    pub(crate) fn judge(
        checked: Result<verify::Report, Failure>,
        args: &VerdictArgs,
        print: fn(&str),
    ) -> Verified {
        let mut text = String::new();
        let outcome = checked.and_then(|report| {
            let report = report.allowing_loss(args.allows_loss());
            text = report.text();
            print(&text);
            report.conclude(&args.waivers)
        });
        let junit_case = match &outcome {
            Ok(()) => Body::Output(text),
            Err(Failure::Violation) => {
                Body::Failure { message: "--verify has found a violation".to_owned(), text }
            }
            Err(failure) => Body::Error { message: failure.to_string(), text },
        };
        Verified { outcome, junit_case }
    }
}
