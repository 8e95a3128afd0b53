//! The outcomes as JUnit XML, for CI systems.

use super::outcome::Outcome;
use super::show;
use crate::junit::{Body, Suite};

/// A suite `kraft check` with a case for each model or mutation.
pub(super) fn document(outcomes: &[Outcome]) -> String {
    let mut suite = Suite::new("check");
    for outcome in outcomes {
        let (class, name) = match outcome.mutation {
            Some(mutation) => (format!("mutation.{}", outcome.model), mutation),
            None => ("model".to_owned(), outcome.model.as_str()),
        };
        let message = outcome.verdict_text();
        let summary = format!(
            "{message}; {} states, depth {}; {}",
            outcome.unique, outcome.depth, outcome.bounds
        );
        let body = match outcome.as_expected {
            true => Body::Output(summary),
            false => Body::Failure {
                message,
                text: format!("{summary}\n{}", show::counterexample(outcome)),
            },
        };
        suite.add_to_class(&class, name, outcome.seconds, body);
    }
    suite.document()
}

#[cfg(test)]
mod tests {
    use super::super::explanation::Explanation;
    use super::super::outcome::Verdict;
    use super::*;

    fn outcome(as_expected: bool) -> Outcome {
        let mut replayed = (kraft_check::models()[0].subject.replay)(&[]);
        replayed
            .steps
            .push(kraft_check::Step { action: String::new(), text: "node 1 \"votes\"".to_owned() });
        Outcome {
            about: "",
            invariants: Vec::new(),
            explanation: (!as_expected)
                .then(|| Explanation::new("quorum", None, String::new(), &replayed)),
            model: "quorum".to_owned(),
            bounds: "3 voters".to_owned(),
            tier: Some("quick"),
            mutation: None,
            unique: 7,
            generated: 9,
            depth: 2,
            seconds: 0.25,
            collision_chance: 0.0,
            verdict: if as_expected { Verdict::Holds } else { Verdict::Violated },
            reached: Vec::new(),
            missed: Vec::new(),
            violated: (!as_expected).then_some("one <leader> & no more"),
            rule: None,
            trace: Vec::new(),
            actions: Vec::new(),
            first_steps: Vec::new(),
            as_expected,
        }
    }

    #[test]
    fn a_failure_contains_the_escaped_counterexample() {
        let text = document(&[outcome(true), outcome(false)]);
        assert!(
            text.contains("tests=\"2\" failures=\"1\" errors=\"0\" skipped=\"0\" time=\"0.500\""),
            "{text}"
        );
        assert!(text.contains("VIOLATED: one &lt;leader&gt; &amp; no more"), "{text}");
        assert!(text.contains("node 1 &quot;votes&quot;"), "{text}");
        assert_eq!(text.matches("<failure").count(), 1, "{text}");
    }
}
