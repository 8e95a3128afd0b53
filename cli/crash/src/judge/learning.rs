//! What the judge learns from the undisturbed runs: the baseline of the results, and the profile of
//! the application. If these runs leave nothing to judge by, the test ends without a verdict, so
//! that nothing passes without having been tested.

use kraft_output::Failure;
use kraft_text::counted;

use super::baseline::Baseline;
use super::criteria::Output;
use super::oracles::Judge;
use super::profile::AppProfile;
use super::run::Run;

/// With fewer records, an application is seldom in the middle of its work when it is disturbed.
const ENOUGH_INPUT: usize = 100;

/// The numbers of records in the user's input.
#[derive(Clone, Copy)]
pub(crate) struct InputSize {
    pub committed: usize,
    /// Only the scenario `aborted-input` writes these.
    pub aborted: usize,
}

impl Judge {
    /// Learns from the undisturbed runs, of which there is at least one, and adds what weakens the
    /// test to `notes`. The error says why these runs leave nothing to judge by.
    pub(crate) fn learn(
        &mut self,
        undisturbed: &[&Run],
        input: InputSize,
        notes: &mut Vec<String>,
    ) -> Result<(), Failure> {
        self.require_work(undisturbed)?;
        self.require_matching_id(undisturbed)?;
        self.baseline = self.baseline_of(undisturbed);
        self.profile = self.profile_of(undisturbed, input);

        for topic in self.criteria.output.topics() {
            if !undisturbed.iter().any(|run| run.has_result_in(topic)) {
                notes.push(format!("the undisturbed runs have no result in '{topic}'"));
            }
        }
        if !self.criteria.output.is_seen() {
            notes.push("only --check has judged the results: the promise applies to --output-topic and --output-command".to_owned());
        }
        if input.committed < ENOUGH_INPUT {
            let records = counted(input.committed, "record");
            notes.push(format!("the input has only {records}; a few hundred find more"));
        }
        let weakness = match &self.baseline {
            Some(baseline) => baseline.weakness(),
            None => self.manage_without_baseline(undisturbed)?,
        };
        notes.extend(weakness.map(str::to_owned));
        Ok(())
    }

    /// Whether a run has values that look wrong, which must be confirmed before they count.
    ///
    /// Two undisturbed runs at the same time do not show that a time in minutes varies, or the name
    /// of a copy. So the engine then makes a further one, as the second copy, for [`Self::confirm`].
    pub(crate) fn wants_confirmation(&self, runs: &[&Run]) -> bool {
        let mut violations = runs.iter().flat_map(|run| self.violations(run));
        violations.any(|violation| violation.kind.is_of_values())
    }

    /// Learns the baseline again, from the undisturbed ones among `runs` and from the `further` one.
    /// That one is left out if more than its values is wrong, and the old baseline stays if the
    /// runs no longer agree on anything.
    ///
    /// No scenario runs again. The judge keeps no violations, and finds them anew whenever it is
    /// asked. So a field that has turned out to vary no longer counts against any run.
    pub(crate) fn confirm(&mut self, runs: &[&Run], further: Option<&Run>) {
        let mut undisturbed = runs.to_vec();
        undisturbed.retain(|run| run.scenario.is_undisturbed());
        if let Some(further) = further
            && self.violations(further).iter().all(|violation| violation.kind.is_of_values())
        {
            undisturbed.push(further);
        }
        if let Some(baseline) = self.baseline_of(&undisturbed) {
            self.baseline = Some(baseline);
        }
    }

    fn baseline_of(&self, undisturbed: &[&Run]) -> Option<Baseline> {
        let input = &undisturbed.first()?.input;
        let outputs: Vec<_> = undisturbed.iter().map(|run| run.output.as_slice()).collect();
        Baseline::learn(&outputs, input, self.criteria.id.as_ref(), &self.criteria.ignored_fields)
    }

    fn profile_of(&self, undisturbed: &[&Run], input: InputSize) -> AppProfile {
        let mut profile =
            AppProfile { has_aborted_input: input.aborted > 0, ..AppProfile::default() };
        for run in undisturbed {
            profile.merge(&run.activity.profile());
        }
        // If the results are in topics, the writes of results are the ones to disturb.
        if let Output::Topics(topics) = &self.criteria.output {
            profile.written_partitions.retain(|partition| topics.contains(&partition.topic));
        }
        profile
    }

    /// Fails unless the application has read some input, and has made some result.
    fn require_work(&self, undisturbed: &[&Run]) -> Result<(), Failure> {
        let first = undisturbed[0];
        if undisturbed.iter().all(|run| run.activity.deliveries == 0) {
            return Err(failure_with_log("the application has read no record of the input", first)
                .next("it asks for the topic, but does not fetch from it"));
        }
        if self.criteria.output.is_seen() && undisturbed.iter().all(|run| run.output.is_empty()) {
            let what = "the application has read the input, but there is no result";
            return Err(failure_with_log(what, first).next(self.where_to_find_results(first)));
        }
        Ok(())
    }

    fn where_to_find_results(&self, run: &Run) -> String {
        if matches!(self.criteria.output, Output::Command(_)) {
            return "--output-command must print a line for each result; KRAFT_SCRATCH is set there, too".to_owned();
        }
        let written = run.activity.written_ends.keys();
        let mut topics: Vec<&str> = written.map(|partition| partition.topic.as_str()).collect();
        topics.dedup();
        if topics.is_empty() {
            return "it writes to no topic: for a file or a database, use --output-command"
                .to_owned();
        }
        format!(
            "it writes to '{}': check --output-topic, and that it commits its transactions",
            topics.join("' and '")
        )
    }

    /// Fails if there are results, and none has the id of a record of the input. Then `--id` is
    /// wrong, and all input would seem lost.
    fn require_matching_id(&self, undisturbed: &[&Run]) -> Result<(), Failure> {
        let Some(rule) = &self.criteria.id else { return Ok(()) };
        let results = || undisturbed.iter().flat_map(|run| &run.output);
        let Some(first) = results().next() else { return Ok(()) };
        let input_ids = self.ids_of(&undisturbed[0].input);
        if results().filter_map(|result| rule.id_of(result)).any(|id| input_ids.contains(id)) {
            return Ok(());
        }
        Err(Failure::new(format!("no result has the id '{rule}' of an input"))
            .because(format!("the first one is {first}"))
            .next("name what input and result have in common, or leave --id out"))
    }

    /// Returns the note for a test that goes on without a baseline, if it needs one. Fails if
    /// nothing else could find a wrong result.
    fn manage_without_baseline(
        &self,
        undisturbed: &[&Run],
    ) -> Result<Option<&'static str>, Failure> {
        // Either no baseline was to be expected, or a finding explains why the runs differ.
        if !self.criteria.output.is_seen() || !undisturbed.iter().all(|run| self.is_flawless(run)) {
            return Ok(None);
        }
        if self.criteria.id.is_some() || self.criteria.check.is_some() {
            return Ok(Some(
                "values are not compared, because the undisturbed runs differ too much",
            ));
        }
        let counts: Vec<_> = undisturbed.iter().map(|run| run.output.len().to_string()).collect();
        let why = format!(
            "they have {} results, and agree neither on each one nor on the last of each key",
            counts.join(" and ")
        );
        Err(Failure::new("the undisturbed runs differ too much to judge by them")
            .because(why)
            .next("add --id, if each input has a result, or a judge of your own with --check"))
    }
}

fn failure_with_log(what: &str, run: &Run) -> Failure {
    let failure = Failure::new(what);
    if run.log.is_empty() {
        return failure;
    }
    failure.because(format!("it has printed\n        | {}", run.log.join("\n        | ")))
}
