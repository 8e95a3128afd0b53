//! Runs explorations in parallel, and shows their progress.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use indicatif::{MultiProgress, ProgressBar, ProgressDrawTarget, ProgressStyle};
use kraft_check::{
    Configuration, Expected, Mutation, Outcome as Explored, Progress, SearchLimits, Subject, Tier,
};
use kraft_output::{grouped, notice};

use super::outcome::Outcome;
use super::show::Lines;

/// An exploration and its expected result.
pub(super) struct Job {
    pub model: &'static str,
    tier: Option<&'static str>,
    pub mutation: Option<&'static str>,
    pub subject: Subject,
    explore: fn(&SearchLimits) -> Explored,
    expected: Option<Expected>,
}

impl From<Configuration> for Job {
    fn from(it: Configuration) -> Job {
        let Configuration { name, tier, subject, explore } = it;
        Job {
            model: name,
            tier: Some(tier.name()),
            mutation: None,
            subject,
            explore,
            expected: None,
        }
    }
}

impl From<Mutation> for Job {
    fn from(it: Mutation) -> Job {
        let Mutation { bug, expected, model, subject, search, .. } = it;
        let mutation = Some(bug.name());
        Job { model, tier: None, mutation, subject, explore: search, expected: Some(expected) }
    }
}

impl Job {
    /// One job for each different configuration of these mutations, with the shipped rules.
    pub(super) fn without_bugs(mutations: Vec<Mutation>, skips_models: bool) -> Vec<Job> {
        let configuration = |subject: &Subject| ((subject.bounds)(), subject.invariants());
        let models = kraft_check::models().into_iter().filter(|_| skips_models);
        let mut known = Vec::from_iter(models.map(|model| configuration(&model.subject)));
        let mut jobs = Vec::new();
        for Mutation { model, subject_without_bug: subject, search_without_bug: explore, .. } in
            mutations
        {
            if !known.contains(&configuration(&subject)) {
                known.push(configuration(&subject));
                jobs.push(Job {
                    model,
                    tier: None,
                    mutation: None,
                    subject,
                    explore,
                    expected: Some(Expected::Survives),
                });
            }
        }
        jobs
    }

    fn run(&self, budget: &SearchLimits) -> Outcome {
        let explored = (self.explore)(budget);
        let caught = explored.violation.is_some();
        let as_expected = match self.expected {
            None => explored.holds(),
            Some(Expected::Killed) => caught,
            Some(Expected::Survives) => !caught && explored.complete,
        };
        Outcome::new(self.model, &self.subject, self.tier, self.mutation, &explored, as_expected)
    }

    /// Counts the first steps, if this is a model that runs on every commit.
    pub(super) fn first_steps(&self) -> Vec<String> {
        let is_quick = self.tier == Some(Tier::Quick.name());
        if is_quick { (self.subject.first_steps)() } else { Vec::new() }
    }

    fn announcement(&self) -> String {
        match self.mutation {
            None => format!("checking {}: {}", self.model, (self.subject.bounds)()),
            Some(mutation) => format!("searching for the bug {mutation} in {}", self.model),
        }
    }
}

pub(super) fn cores() -> usize {
    thread::available_parallelism().map_or(1, usize::from)
}

/// Runs all jobs, `threads` at a time. The outcomes are in the order of the jobs.
///
/// The last jobs start first. They have the largest bounds and take the longest, so the others can
/// run beside them.
pub(super) fn all(jobs: &[Job], threads: usize, states: usize, lines: Lines) -> Vec<Outcome> {
    if lines == Lines::OfFailures {
        notice(&format!("checking {} models, {threads} at a time", jobs.len()));
    }
    let screen = Screen::new(lines);
    let left = AtomicUsize::new(jobs.len());
    let outcomes: Mutex<Vec<Option<Outcome>>> = Mutex::new(vec![None; jobs.len()]);
    thread::scope(|scope| {
        for _ in 0..threads.min(jobs.len()) {
            scope.spawn(|| {
                while let Some(at) = take(&left) {
                    let outcome = screen.watch(&jobs[at], states);
                    let mut outcomes = outcomes.lock().unwrap_or_else(PoisonError::into_inner);
                    outcomes[at] = Some(outcome);
                }
            });
        }
    });
    let outcomes = outcomes.into_inner().unwrap_or_else(PoisonError::into_inner);
    outcomes.into_iter().flatten().collect()
}

/// The index of the next job, from the last to the first.
fn take(left: &AtomicUsize) -> Option<usize> {
    let taken = left.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(1));
    taken.ok().map(|left| left - 1)
}

/// A progress line on standard error for each running exploration. If standard error is no
/// terminal, there is at most a notice at the start of each.
struct Screen {
    bars: Option<MultiProgress>,
    lines: Lines,
}

/// The time between two updates of a line.
const REDRAW: Duration = Duration::from_millis(200);

impl Screen {
    fn new(lines: Lines) -> Screen {
        let is_watched = std::io::IsTerminal::is_terminal(&std::io::stderr());
        let bars = || MultiProgress::with_draw_target(ProgressDrawTarget::stderr());
        Screen { bars: is_watched.then(bars), lines }
    }

    fn watch(&self, job: &Job, states: usize) -> Outcome {
        let progress = Arc::new(Progress::default());
        let budget =
            SearchLimits { states, progress: Arc::clone(&progress), ..SearchLimits::default() };
        let Some(bars) = &self.bars else {
            if self.lines == Lines::OfAll {
                notice(&job.announcement());
            }
            return job.run(&budget);
        };
        let bar = bars.add(ProgressBar::no_length());
        if let Ok(style) = ProgressStyle::with_template("{spinner} {msg}") {
            bar.set_style(style);
        }
        let name =
            job.mutation.map_or(job.model.to_owned(), |name| format!("{name} ({})", job.model));
        let done = Mutex::new(false);
        let outcome = thread::scope(|scope| {
            scope.spawn(|| draw(&bar, &name, &progress, &done));
            let outcome = job.run(&budget);
            *done.lock().unwrap_or_else(PoisonError::into_inner) = true;
            outcome
        });
        bar.finish_and_clear();
        let seconds = outcome.seconds;
        let line = format!(
            "{name}: {}, {} states, {seconds:.1} s",
            outcome.verdict_text(),
            outcome.unique
        );
        if self.lines.include(&outcome) {
            // Standard error may be closed; the result has everything.
            let _ = bars.println(line);
        }
        outcome
    }
}

fn draw(bar: &ProgressBar, name: &str, progress: &Progress, done: &Mutex<bool>) {
    let began = Instant::now();
    while !*done.lock().unwrap_or_else(PoisonError::into_inner) {
        let (states, seconds) = (progress.states() as u64, began.elapsed().as_secs_f64());
        let rate = (states as f64 / seconds.max(0.001)) as u64;
        let (states, rate) = (grouped(states), grouped(rate));
        bar.set_message(format!(
            "{name}: {states} states, {rate}/s, depth {}, {seconds:.0} s",
            progress.depth()
        ));
        bar.tick();
        thread::sleep(REDRAW);
    }
}
