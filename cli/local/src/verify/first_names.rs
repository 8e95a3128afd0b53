//! The JSON of a report. It also has everything under the names of the first release, for its programs.

use serde::{Serialize, Serializer};
use serde_json::{Value, json};

use super::report::{Invariant, NotChecked, Report, Verdict};

#[derive(Serialize)]
struct Both<'a> {
    #[serde(flatten)]
    report: &'a Report,
    promises: Vec<Value>,
    not_judged: &'a [NotChecked],
}

pub fn with_first_names<S: Serializer>(report: &Option<Report>, to: S) -> Result<S::Ok, S::Error> {
    let both = report.as_ref().map(|report| {
        let promises = report.invariants.iter().map(promise).collect();
        Both { report, promises, not_judged: &report.not_checked }
    });
    both.serialize(to)
}

fn promise(row: &Invariant) -> Value {
    let verdict = match row.verdict {
        Verdict::Holds => "holds",
        Verdict::Violated => "broken",
        Verdict::NothingToCheck => "nothing-to-judge",
    };
    json!({
        "about": row.about, "promise": row.invariant, "judged": row.checked, "of": row.of,
        "verdict": verdict, "stories": row.violations, "more": row.more,
    })
}
