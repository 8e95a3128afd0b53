//! The order of a whole test: two undisturbed runs, from which the judge learns, then the scenarios
//! that apply, several at once, and at last the summary.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use kraft_output::Failure;

use super::attempt::{Attempt, Job};
use super::input::Input;
use super::script::Variant;
use crate::judge::{Judge, Outcome, Run, Scenario, Summary};
use crate::plan::{Host, Plan};

/// Most applications wait more than they compute, so several scenarios share a core.
const JOBS_PER_CORE: usize = 3;
const MOST_JOBS: usize = 8;
/// An application that takes longer to start needs the processor, as a JVM does.
const QUICK_START: Duration = Duration::from_millis(1_500);

/// How a crash test has ended.
pub struct Conclusion {
    pub summary: Summary,
    /// Why there is no verdict, or no complete one. The summary has the same as text.
    pub failure: Option<Failure>,
}

/// Runs a whole crash test, and returns when all its processes have ended.
pub fn run(plan: &Plan<'_>, host: &dyn Host) -> Conclusion {
    match Input::read(plan, host) {
        Ok(input) => Series::new(plan, host, &input).run(),
        Err(failure) => Conclusion {
            summary: Summary::not_judged(&plan.criteria, failure.to_string()),
            failure: Some(failure),
        },
    }
}

struct Series<'a> {
    plan: &'a Plan<'a>,
    host: &'a dyn Host,
    input: &'a Input,
    judge: Judge,
    /// The number of scenarios that run at a time.
    threads: usize,
    /// These become the notes of the summary.
    notes: Vec<String>,
}

impl<'a> Series<'a> {
    fn new(plan: &'a Plan<'a>, host: &'a dyn Host, input: &'a Input) -> Series<'a> {
        // Scenarios that need a reset share something, such as a database.
        let usual_threads =
            if plan.reset.is_some() { 1 } else { (JOBS_PER_CORE * cores()).min(MOST_JOBS) };
        Series {
            plan,
            host,
            input,
            judge: Judge::new(plan.criteria.clone()),
            threads: plan.jobs.unwrap_or(usual_threads),
            notes: Vec::new(),
        }
    }

    fn run(mut self) -> Conclusion {
        let mut attempts = self.run_undisturbed();
        let undisturbed = completed(&attempts);
        let are_all_complete = undisturbed.len() == attempts.len();
        if are_all_complete
            && let Err(failure) = self.judge.learn(&undisturbed, self.input.size(), &mut self.notes)
        {
            return self.conclude_without_verdict(&attempts, failure);
        }
        if !are_all_complete || !undisturbed.iter().all(|run| self.judge.is_flawless(run)) {
            self.notes
                .push("no scenario was run, because the undisturbed runs do not pass".to_owned());
            return self.conclude(attempts, Vec::new());
        }
        if self.plan.jobs.is_none() && undisturbed.iter().all(|run| run.start_time > QUICK_START) {
            self.threads = self.threads.min(cores() + 1);
        }

        let mut jobs = Vec::new();
        let mut skipped = Vec::new();
        for scenario in self.plan.criteria.selection.scenarios(&self.judge.profile) {
            match scenario.obstacle(&self.judge.profile) {
                None => jobs.push(Job { scenario, variant: Variant::Steady }),
                Some(reason) => skipped.push(Skipped { scenario, reason }),
            }
        }
        let mut left = &jobs[..];
        loop {
            let made = self.run_all(left);
            left = &left[made.len()..];
            attempts.extend(made);
            self.confirm_values(&attempts);
            // `--fail-fast` may have stopped at a value that has now turned out to be right.
            if left.is_empty() || attempts.iter().any(|attempt| self.ends_series(attempt)) {
                break;
            }
        }
        self.conclude(attempts, skipped)
    }

    /// Makes one undisturbed run with steady input, and one with all input at once.
    fn run_undisturbed(&mut self) -> Vec<Attempt> {
        let jobs = [Variant::Steady, Variant::Burst].map(Job::undisturbed);
        let attempts = self.run_all(&jobs);
        // If just one of two runs at once has trouble, the other one has likely taken its port.
        let troubled = attempts.iter().filter(|attempt| attempt.had_trouble()).count();
        if self.threads == 1 || troubled != 1 {
            return attempts;
        }
        attempts.iter().for_each(Attempt::remove_dir);
        self.notes.push("the scenarios ran one at a time, because one of two runs at once has failed. Does the application need a fixed port or file?".to_owned());
        self.threads = 1;
        self.run_all(&jobs)
    }

    /// Makes a further undisturbed run, if the judge wants one before it calls values wrong.
    fn confirm_values(&mut self, attempts: &[Attempt]) {
        let runs = completed(attempts);
        if self.judge.wants_confirmation(&runs) {
            let further = self.run_all(&[Job::undisturbed(Variant::AsSecondCopy)]);
            further.iter().for_each(Attempt::remove_dir);
            self.judge.confirm(&runs, completed(&further).pop());
        }
    }

    /// Runs the jobs on the threads, and returns their attempts in the same order. The last jobs
    /// have none if an attempt has ended the series.
    fn run_all(&self, jobs: &[Job]) -> Vec<Attempt> {
        let is_undisturbed = jobs.iter().all(|job| job.scenario.is_undisturbed());
        let stage = if is_undisturbed { "undisturbed runs" } else { "scenarios" };
        self.host.begin_stage(stage, jobs.len());

        let next_index = AtomicUsize::new(0);
        let is_over = AtomicBool::new(false);
        let work = |sender: mpsc::Sender<(usize, Attempt)>| {
            while !is_over.load(Ordering::Relaxed) {
                let index = next_index.fetch_add(1, Ordering::Relaxed);
                let Some(job) = jobs.get(index) else { return };
                let attempt = job.attempt(self.plan, self.host, self.input, &self.judge);
                is_over.fetch_or(self.ends_series(&attempt), Ordering::Relaxed);
                // The receiver outlives the threads.
                let _ = sender.send((index, attempt));
            }
        };
        let mut attempts: Vec<Option<Attempt>> = jobs.iter().map(|_| None).collect();
        thread::scope(|scope| {
            let (sender, ended) = mpsc::channel();
            for sender in vec![sender; self.threads.min(jobs.len())] {
                scope.spawn(|| work(sender));
            }
            for (index, attempt) in ended {
                self.host.run_has_ended();
                attempts[index] = Some(attempt);
            }
        });
        attempts.into_iter().flatten().collect()
    }

    /// Whether no further job should begin after this attempt.
    fn ends_series(&self, attempt: &Attempt) -> bool {
        let Ok(run) = &attempt.run else { return true };
        self.plan.fails_fast && !run.scenario.is_undisturbed() && self.judge.breaks_promise(run)
    }

    fn conclude(mut self, attempts: Vec<Attempt>, skipped: Vec<Skipped>) -> Conclusion {
        let mut summary = Summary::new(&self.judge);
        let mut first_failure = None;
        for attempt in attempts {
            if self.add(&mut summary, &attempt) == Outcome::Passed {
                attempt.remove_dir();
            } else {
                self.note_kept_dir(&attempt);
            }
            first_failure = first_failure.or(attempt.run.err());
        }
        for Skipped { scenario, reason } in skipped {
            summary.add_without_run(scenario, Outcome::Skipped, reason.to_owned());
        }
        self.finish(summary, first_failure)
    }

    /// Ends a test whose undisturbed runs leave nothing to judge by. They do not count as scenarios.
    fn conclude_without_verdict(mut self, attempts: &[Attempt], failure: Failure) -> Conclusion {
        for attempt in attempts {
            self.note_kept_dir(attempt);
        }
        let summary = Summary::new(&self.judge);
        self.finish(summary, Some(failure))
    }

    fn add(&self, summary: &mut Summary, attempt: &Attempt) -> Outcome {
        let scenario = &attempt.scenario;
        match &attempt.run {
            Ok(run) => {
                summary.add(&self.judge, run, attempt.seconds, &self.host.repeat_command(scenario))
            }
            // The failure of an undisturbed run is that of the whole test, and is shown as such.
            Err(_) if scenario.is_undisturbed() => Outcome::Error,
            Err(failure) => {
                summary.add_without_run(scenario.clone(), Outcome::Error, failure.to_string());
                Outcome::Error
            }
        }
    }

    fn note_kept_dir(&mut self, Attempt { scenario, kept_dir, .. }: &Attempt) {
        if let Some(dir) = kept_dir {
            self.notes
                .push(format!("{scenario} is kept in {}, with application.log", dir.display()));
        }
    }

    fn finish(self, mut summary: Summary, failure: Option<Failure>) -> Conclusion {
        summary.notes = self.notes;
        let failure = summary.conclude(&self.plan.criteria, failure);
        Conclusion { summary, failure }
    }
}

/// A scenario that does not apply to the application.
struct Skipped {
    scenario: Scenario,
    reason: &'static str,
}

/// Returns the runs of the attempts that have not failed.
fn completed(attempts: &[Attempt]) -> Vec<&Run> {
    attempts.iter().filter_map(|attempt| attempt.run.as_ref().ok()).collect()
}

fn cores() -> usize {
    thread::available_parallelism().map_or(1, usize::from)
}
