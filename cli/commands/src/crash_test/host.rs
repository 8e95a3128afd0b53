//! What the engine leaves to the command: the options for new clusters, which it shares with
//! `kraft run`, the progress bar, and the command line that repeats a scenario.

use std::path::Path;

use kraft_crash::{Content, Disturbance, Host, Scenario, Task, has_secret, secrets_in};
use kraft_local::cluster::Ephemeral;
use kraft_output::quoted;
use kraft_transfer::fixture::Summary as FixtureSummary;
use kraft_transfer::fixture::lines::is_by_hand;

use crate::fixture;
use crate::new_cluster::NewClusterArgs;
use crate::progress::Progress;

/// A repeated command leaves out these options, which choose scenarios or write files.
const DROPPED_WITH_VALUE: [&str; 6] =
    ["--scenario", "--skip", "--seed", "--report-json", "--report-junit", "--report-html"];
const DROPPED_FLAGS: [&str; 3] = ["--thorough", "--fail-fast", "--accept"];

pub(super) struct CommandHost<'a> {
    clusters: &'a NewClusterArgs,
    seed: u64,
    progress: Progress,
}

impl CommandHost<'_> {
    pub(super) fn new(clusters: &NewClusterArgs, seed: u64) -> CommandHost<'_> {
        CommandHost { clusters, seed, progress: Progress::of_steps() }
    }

    /// Removes the progress bar from the terminal.
    pub(super) fn finish(self) {
        self.progress.finish();
    }
}

impl Host for CommandHost<'_> {
    fn populate<'a>(&'a self, running: &'a Ephemeral, content: Content) -> Task<'a, ()> {
        let mut args = self.clusters.clone();
        // The engine reads the report's tap itself.
        args.report = false;
        match content {
            Content::All => {}
            Content::BeforeNewSchemas => {
                args.schema.clear();
                args.fixture.take_if(|path| is_by_hand(path));
            }
            Content::Rest => {
                args.fixture.take_if(|path| !is_by_hand(path));
            }
        }
        Box::pin(async move { args.populate(&running.dir, &running.cluster).await })
    }

    fn load_fixture<'a>(
        &'a self,
        running: &'a Ephemeral,
        file: &'a Path,
    ) -> Task<'a, FixtureSummary> {
        Box::pin(async move {
            let options = running.cluster.client_options();
            let registry = running.cluster.own_registry(&running.dir)?;
            let (keep_retention, interrupted) = (false, std::future::pending());
            fixture::load(options, registry, file, keep_retention, interrupted).await
        })
    }

    fn begin_stage(&self, name: &'static str, runs: usize) {
        self.progress.begin(name, runs);
    }

    fn run_has_ended(&self) {
        self.progress.step();
    }

    fn repeat_command(&self, scenario: &Scenario) -> String {
        let words = std::env::args_os().map(|word| word.to_string_lossy().into_owned());
        command_for(words, scenario, self.seed)
    }
}

/// Rewrites the `words` of a crash test's command line, so that it runs only this scenario.
fn command_for(words: impl Iterator<Item = String>, scenario: &Scenario, seed: u64) -> String {
    let words = Vec::from_iter(words);
    let (secrets, mut words) = (secrets_in(&words.join(" ")), words.into_iter());
    let quoted = |word: &str| without_secrets(word, &secrets);
    // The program keeps the name by which it was called, because it may not be in PATH.
    let mut kept = Vec::new();
    while let Some(word) = words.next()
        && word != "--"
    {
        let option = word.split('=').next().unwrap_or_default();
        if DROPPED_WITH_VALUE.contains(&word.as_str()) {
            // The value is the next word, since this one has no '='.
            words.next();
        } else if !DROPPED_WITH_VALUE.contains(&option) && !DROPPED_FLAGS.contains(&option) {
            kept.push(quoted(&word));
        }
    }
    kept.push(format!("--scenario {scenario}"));
    if scenario.has(Disturbance::ClusterFaults) {
        kept.push(format!("--seed {seed}"));
    }
    // A test from a file has no command here.
    let command = Vec::from_iter(words.map(|word| quoted(&word)));
    if !command.is_empty() {
        kept.push(format!("-- {}", command.join(" ")));
    }
    kept.join(" ")
}

/// The word for a shell. CI keeps the verdict, so a variable's secret is taken from the environment, and another one is hidden.
fn without_secrets(word: &str, secrets: &[String]) -> String {
    let assignment = word.strip_prefix("--env=").unwrap_or(word);
    let is_variable =
        |name: &str| name.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '_');
    match assignment.split_once('=').filter(|(name, _)| is_variable(name) && has_secret(assignment))
    {
        Some((name, value)) => format!("{}\"${name}\"", &word[..word.len() - value.len()]),
        None => quoted(
            &secrets.iter().fold(word.to_owned(), |word, secret| word.replace(secret, "***")),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shell_reads_each_word_as_it_was() {
        for word in ["a\n\tb 'c' \"d\" $e \\n 5% !f ü", "-\x1b[0m", "it's", "=a", ""] {
            let script = format!("printf %s {}", quoted(word));
            assert!(!script.contains(char::is_control), "{script}");
            let output = std::process::Command::new("sh").args(["-c", &script]).output();
            assert_eq!(output.expect("it runs").stdout, word.as_bytes(), "{script}");
        }
    }

    #[test]
    fn the_repetition_has_no_secret() {
        let words = "kraft|crash-test|--env|DB_PASS=Xq7 a|--env=URL=pg://a:Xq8@b|--env|A=1|--|app|--api-key|Xq9";
        let scenario = "restart".parse().expect("it exists");
        assert_eq!(
            command_for(words.split('|').map(str::to_owned), &scenario, 7),
            r#"kraft crash-test --env DB_PASS="$DB_PASS" --env=URL="$URL" --env A=1 --scenario restart -- app --api-key '***'"#
        );
    }

    #[test]
    fn a_scenario_is_repeated_with_the_other_options_and_the_whole_command() {
        let words = "bin/kraft|crash-test|--skip|restart|--id|/id|--report-html=a|--thorough|--reset|rm a|--|app|--seed|1";
        let scenario = "cluster-faults".parse().expect("it exists");
        assert_eq!(
            command_for(words.split('|').map(str::to_owned), &scenario, 7),
            "bin/kraft crash-test --id /id --reset 'rm a' --scenario cluster-faults --seed 7 -- app --seed 1"
        );
    }
}
