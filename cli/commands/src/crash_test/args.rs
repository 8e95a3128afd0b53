//! The command line, and the one that repeats a scenario.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use kraft_formats::moment::duration_ms;
use kraft_output::OutputArgs;
use kraft_verdict::Kind;
use kraft_verdict::crash::{Disturbance, IdRule, Judge, Promise, Scenario};

use crate::new_cluster::NewClusterArgs;
use crate::report::kind;
use kraft_local::chaos::quoted;

/// Crash an application at the moments that matter, and compare its results with its input
///
///   kraft crash-test --topic in:3 --topic out:3 --input in=orders.jsonl \
///       --output-topic out --id /id -- python app.py
///
/// COMMAND is an ordinary program that runs until SIGTERM, with the variables of 'kraft run'. Each
/// scenario has a new cluster, and an empty directory in KRAFT_SCRATCH. KRAFT_COPY is 1 or 2.
///
/// Exit codes: 0 the promise held, 3 it was broken, 1 nothing could be judged.
///
/// JSON: {verdict, promise, ordered, error, findings: [{kind, warning, scenario, what, example,
/// timeline: [{ms, from, to, text}], log, mistake, cure, repeat, also_in}], report: [FINDING],
/// scenarios: [{name, outcome, reason, repeats, seconds}], ignored_fields, notes}.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub struct CrashTestArgs {
    /// The records to feed: lines as in a fixture, such as {"key": "a", "value": {"id": 1}}. Or a
    /// fixture's file or directory, without TOPIC=. With --schema TOPIC-value=FILE or TOPIC-key=FILE the
    /// lines are encoded. May be repeated
    #[arg(long, value_name = "TOPIC=FILE", required_unless_present = "list")]
    pub(super) input: Vec<String>,
    /// The results are the committed records of this topic; may be repeated
    #[arg(long, value_name = "TOPIC", required_unless_present_any = ["output_command", "check", "list"])]
    pub(super) output_topic: Vec<String>,
    /// The results are the lines that this shell command prints, for files and databases
    #[arg(long, value_name = "CMD", conflicts_with = "output_topic")]
    pub(super) output_command: Option<String>,
    /// Each input has a result with the same key, or with the same value at this JSON pointer: /id
    #[arg(long, value_name = "key|POINTER")]
    pub(super) id: Option<IdRule>,
    /// Do not compare this field of the results: a JSON pointer, 'header NAME' or 'column N'. Those that
    /// differ between undisturbed runs are found without it. May be repeated
    #[arg(long, value_name = "FIELD")]
    pub(super) ignore: Vec<String>,
    /// The delivery guarantee to check. With exactly-once, a duplicate result is a mistake, too
    #[arg(long, value_name = "PROMISE", default_value = "at-least-once", value_parser = ["at-least-once", "exactly-once"])]
    promise: String,
    /// The results of one key must keep the order of their input
    #[arg(long)]
    ordered: bool,
    /// A shell command that judges each scenario after its end. It fails if the results are wrong
    #[arg(long, value_name = "CMD")]
    pub(super) check: Option<String>,
    /// A shell command that runs before each scenario, to empty a database. Sets --jobs to 1
    #[arg(long, value_name = "CMD")]
    pub(super) reset: Option<String>,
    /// Show the scenarios, and run none
    #[arg(long)]
    pub(super) list: bool,
    /// Run only this scenario, or two in one: sigterm-under-load+second-copy. May be repeated
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    pub(super) scenario: Vec<Scenario>,
    /// Leave this scenario out; may be repeated
    #[arg(long, value_name = "NAME", value_delimiter = ',', conflicts_with = "scenario")]
    pub(super) skip: Vec<Scenario>,
    /// Also run all pairs of the scenarios that apply, which can be some hundred
    #[arg(long, conflicts_with = "scenario")]
    pub(super) thorough: bool,
    /// Begin no further scenario after one has failed
    #[arg(long)]
    pub(super) fail_fast: bool,
    /// The number of scenarios that run at a time [default: up to three for each core, and at most
    /// 8]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(1..=64))]
    pub(super) jobs: Option<u8>,
    /// The time without progress after which the application counts as stuck. It may take twice as
    /// long to start
    #[arg(long, value_name = "TIME", default_value = "40s", value_parser = patience)]
    pub(super) patience: Duration,
    /// The seed for the order of the faults in cluster-faults [default: a random one]
    #[arg(long, value_name = "N")]
    pub(super) seed: Option<u64>,
    /// Warnings and the findings of the report break the promise, too
    #[arg(long)]
    pub(super) strict: bool,
    /// Leave the report's findings of this kind out, such as weak-acks; may be repeated
    #[arg(long, value_name = "KIND", value_delimiter = ',', value_parser = kind(), hide_possible_values = true)]
    pub(super) allow: Vec<Kind>,
    /// Keep the directory of each scenario that does not pass, with the application's output
    #[arg(long)]
    pub(super) keep: bool,
    /// Write the verdict as JSON
    #[arg(long, value_name = "FILE")]
    pub(super) report_json: Option<PathBuf>,
    /// Write the verdict as JUnit XML
    #[arg(long, value_name = "FILE")]
    pub(super) report_junit: Option<PathBuf>,
    /// Write the verdict as one HTML file, with a picture of each timeline
    #[arg(long, value_name = "FILE")]
    pub(super) report_html: Option<PathBuf>,
    #[command(flatten)]
    pub(super) output: OutputArgs,
    #[command(flatten, next_help_heading = "The clusters")]
    pub(super) new: NewClusterArgs,
    /// The application under test, and its arguments
    #[arg(
        last = true,
        required_unless_present = "list",
        value_name = "COMMAND",
        help_heading = "Arguments"
    )]
    pub(super) command: Vec<OsString>,
}

/// Options that choose scenarios or write files, and whether each has a value.
const NOT_REPEATED: [(&str, bool); 8] = [
    ("--scenario", true),
    ("--skip", true),
    ("--seed", true),
    ("--report-json", true),
    ("--report-junit", true),
    ("--report-html", true),
    ("--thorough", false),
    ("--fail-fast", false),
];

fn patience(text: &str) -> Result<Duration, String> {
    let ms = duration_ms(text).filter(|ms| (1_000..=86_400_000).contains(ms));
    ms.map(|ms| Duration::from_millis(ms.unsigned_abs()))
        .ok_or_else(|| "a time from 1s to 1d is expected, such as 90s".to_owned())
}

impl CrashTestArgs {
    pub(super) fn judge(&self) -> Judge {
        let promise = if self.promise == "exactly-once" {
            Promise::ExactlyOnce
        } else {
            Promise::AtLeastOnce
        };
        Judge { promise, is_ordered: self.ordered, id: self.id.clone(), baseline: None }
    }

    pub(super) fn has_output(&self) -> bool {
        !self.output_topic.is_empty() || self.output_command.is_some()
    }
}

/// The command of these `words`, for one scenario.
pub(super) fn repeating(
    words: impl Iterator<Item = String>,
    scenario: &Scenario,
    seed: u64,
) -> String {
    let (mut words, mut kept) = (words.skip(1), vec!["kraft".to_owned()]);
    while let Some(word) = words.next().filter(|it| it != "--") {
        let name = word.split('=').next().unwrap_or_default();
        match NOT_REPEATED.iter().find(|(option, _)| *option == name) {
            Some((_, true)) if name == word => _ = words.next(),
            Some(_) => {}
            None => kept.push(quoted(&word)),
        }
    }
    kept.push(format!("--scenario {scenario}"));
    kept.extend(scenario.has(Disturbance::ClusterFaults).then(|| format!("--seed {seed}")));
    kept.push("--".to_owned());
    kept.extend(words.map(|word| quoted(&word)));
    kept.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scenario_is_repeated_with_the_other_options_and_the_whole_command() {
        let words = "bin/kraft|crash-test|--skip|restart|--id|/id|--report-html=a|--thorough|--reset|rm a|--|app|--seed|1";
        let scenario = "cluster-faults".parse().expect("it exists");
        assert_eq!(
            repeating(words.split('|').map(str::to_owned), &scenario, 7),
            "kraft crash-test --id /id --reset 'rm a' --scenario cluster-faults --seed 7 -- app --seed 1"
        );
    }
}
