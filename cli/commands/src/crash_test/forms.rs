//! The verdict for people, and for CI systems.

use std::collections::BTreeMap;

use kraft_output::{counted, visible};
use kraft_verdict::crash::{Finding, Moment, Outcome, Promise, Summary, Verdict};

use crate::xml::escaped;

/// The scenarios that a line names.
const NAMED: usize = 21;

pub(super) fn text(summary: &Summary) -> String {
    let mut parts = Vec::from_iter(summary.findings.iter().map(finding));
    parts.extend(summary.report.iter().map(crate::report::finding));
    parts.push(
        details(summary).into_iter().map(|line| visible(&line) + "\n").collect::<String>()
            + &headline(summary),
    );
    parts.join("\n")
}

pub(super) fn title(it: &Finding) -> String {
    format!(
        "{}: {}, in {}",
        if it.warning { "WARNING" } else { "BROKEN" },
        it.kind.name(),
        it.scenario
    )
}

pub(super) fn seconds(moment: &Moment) -> String {
    format!("{:.2} s", moment.ms as f64 / 1e3)
}

fn names(all: &[&str]) -> String {
    let more = all
        .len()
        .checked_sub(NAMED)
        .filter(|it| *it > 0)
        .map(|count| format!(", and {count} more"));
    all[..all.len().min(NAMED)].join(", ") + &more.unwrap_or_default()
}

/// What follows the timeline.
pub(super) fn advice(it: &Finding) -> Vec<(&'static str, String)> {
    let others = Vec::from_iter(it.also_in.iter().map(String::as_str));
    let all = [
        ("likely", it.mistake.to_owned()),
        ("cure", it.cure.to_owned()),
        ("repeat", it.repeat.clone()),
        ("also in", names(&others)),
    ];
    all.into_iter().filter(|(_, text)| !text.is_empty()).collect()
}

fn finding(it: &Finding) -> String {
    let mut lines = vec![title(it), format!("  {}", it.what)];
    let example = it.example.iter().flat_map(|it| it.lines()).enumerate();
    lines.extend(
        example.map(|(index, line)| {
            format!("  {:<8} {line}", if index == 0 { "such as" } else { "" })
        }),
    );
    lines.extend(
        it.timeline.iter().map(|moment| format!("  {:>9}  {}", seconds(moment), moment.text)),
    );
    lines.extend(it.log.iter().map(|line| format!("  | {line}")));
    lines.extend(
        advice(it).into_iter().map(|(label, text)| format!("  {:<8} {text}", format!("{label}:"))),
    );
    lines.iter().map(|line| visible(line) + "\n").collect()
}

/// The lines about all that is no finding.
pub(super) fn details(summary: &Summary) -> Vec<String> {
    let (mut passed, mut skipped, mut lines) =
        (Vec::new(), BTreeMap::<_, Vec<_>>::new(), Vec::new());
    for it in &summary.scenarios {
        match it.outcome {
            Outcome::Passed if !passed.contains(&&*it.name) => passed.push(&*it.name),
            Outcome::Skipped => skipped.entry(&it.reason).or_default().push(&*it.name),
            Outcome::Error => lines.push(format!(
                "could not run {}: {}",
                it.name,
                it.reason.lines().next().unwrap_or_default()
            )),
            _ => {}
        }
    }
    lines.extend((!passed.is_empty()).then(|| format!("passed: {}", names(&passed))));
    lines.extend(skipped.iter().map(|(why, all)| format!("did not apply: {} ({why})", names(all))));
    let repeating = summary
        .scenarios
        .iter()
        .filter(|it| it.outcome == Outcome::Passed && it.repeats > 0)
        .count();
    lines.extend((repeating > 0).then(|| {
        format!("allowed: results are repeated or too high in {}", counted(repeating, "scenario"))
    }));
    let ignored = Vec::from_iter(summary.ignored_fields.iter().map(String::as_str));
    lines.extend(
        (!ignored.is_empty())
            .then(|| format!("ignored, because they vary by themselves: {}", names(&ignored))),
    );
    lines.extend(summary.notes.iter().map(|note| format!("note: {note}")));
    lines
}

pub(super) fn headline(summary: &Summary) -> String {
    let promise =
        if summary.promise == Promise::ExactlyOnce { "exactly-once" } else { "at-least-once" };
    let promise = format!("{promise}{}", if summary.ordered { ", in order," } else { "" });
    let count = |outcomes: &[Outcome]| {
        summary.scenarios.iter().filter(|it| outcomes.contains(&it.outcome)).count()
    };
    let runs = counted(count(&[Outcome::Passed, Outcome::Failed, Outcome::Warned]), "run");
    match (summary.verdict, count(&[Outcome::Failed]), count(&[Outcome::Warned])) {
        (Verdict::Held, _, 0) => format!("{promise} has held in {runs}"),
        (Verdict::Held, _, _) => format!("{promise} has held in {runs}, but see the warning"),
        (Verdict::Broken, 0, _) => format!(
            "{promise} has held in {runs}, but the report has findings, and --strict is given"
        ),
        (Verdict::Broken, failed, _) => format!("{promise} is broken in {failed} of {runs}"),
        (Verdict::NotJudged, ..) => format!("{promise} could not be judged"),
    }
}

/// A case for each scenario, and one for the verdict.
pub(super) fn junit(summary: &Summary) -> String {
    let case = |name: &str, seconds: f64, body: String| {
        format!(
            "  <testcase classname=\"kraft.crash-test\" name=\"{}\" time=\"{seconds}\">{body}</testcase>\n",
            escaped(name)
        )
    };
    let tagged = |tag: &str, message: &str, text: &str| {
        format!("<{tag} message=\"{}\">{}</{tag}>", escaped(message), escaped(text))
    };
    let mut cases = Vec::from_iter(summary.scenarios.iter().enumerate().map(|(index, it)| {
        let of_it = summary
            .findings
            .iter()
            .filter(|found| found.scenario == it.name || found.also_in.contains(&it.name));
        let text = String::from_iter(of_it.map(finding));
        let body = match it.outcome {
            Outcome::Passed => String::new(),
            Outcome::Failed => tagged("failure", &it.reason, &text),
            Outcome::Warned => format!("<system-out>{}</system-out>", escaped(&text)),
            Outcome::Skipped => tagged("skipped", &it.reason, ""),
            Outcome::Error => tagged("error", &it.reason, ""),
        };
        // CI systems merge cases with the same name.
        match summary.scenarios[..index].iter().filter(|before| before.name == it.name).count() {
            0 => case(&it.name, it.seconds, body),
            earlier => case(&format!("{} ({})", it.name, earlier + 1), it.seconds, body),
        }
    }));
    let report = String::from_iter(summary.report.iter().map(crate::report::finding));
    let verdict = match (summary.verdict, &summary.error) {
        (Verdict::Broken, _) => tagged("failure", &headline(summary), &report),
        (_, Some(error)) => tagged("error", &headline(summary), error),
        (_, None) => format!(
            "<system-out>{}</system-out>",
            escaped(&(report + &details(summary).join("\n")))
        ),
    };
    cases.push(case("verdict", 0.0, verdict));
    let [failures, errors, skipped] = ["<failure ", "<error ", "<skipped "]
        .map(|tag| cases.iter().filter(|it| it.contains(tag)).count());
    format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
         <testsuite name=\"kraft crash-test\" tests=\"{}\" failures=\"{failures}\" errors=\"{errors}\" skipped=\"{skipped}\">\n{}</testsuite>\n",
        cases.len(),
        cases.concat()
    )
}
