//! Runs the searches and the demonstrations, shows their progress, and keeps the results.

use std::io::IsTerminal;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use kraft_check::SearchLimits;
use kraft_check::durability::{Answer, Improvement, answer, improvements};
use kraft_durability::{Demonstration, Question, Survey, demonstrate};
use kraft_output::{Failure, counted, grouped, notice};

use crate::progress::Progress;

/// More searches at a time would need too much memory.
const MOST_THREADS: usize = 4;
const REDRAW: Duration = Duration::from_millis(20);
/// The time between two lines of progress where standard error is no terminal.
const LOG_INTERVAL: Duration = Duration::from_secs(5);

pub(super) struct Findings {
    /// The weakest settings come first.
    pub each: Vec<Finding>,
    pub warnings: Vec<String>,
    /// The faults of `--survive`.
    pub survive: Option<u8>,
}

/// All that is known about one set of settings.
pub(super) struct Finding {
    pub question: Question,
    pub answer: Answer,
    pub improvements: Vec<Improvement>,
    pub seconds: f64,
    pub demonstration: Option<Demonstration>,
}

/// What a number of faults can do. The worst comes last.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Survival {
    NoLoss,
    Unknown(Doubt),
    Loses,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Doubt {
    OutOfStates,
    UnknownRack,
}

impl Findings {
    pub(super) fn search(
        Survey { questions, warnings }: Survey,
        states: usize,
        survive: Option<u8>,
    ) -> Findings {
        let limits = || SearchLimits { states, ..SearchLimits::default() };
        let jobs = Vec::from_iter(questions.into_iter().map(|question| Job {
            question,
            limits: limits(),
            found: OnceLock::new(),
        }));
        let threads = thread::available_parallelism().map_or(1, usize::from).min(MOST_THREADS);
        let next = AtomicUsize::new(0);
        let work = || {
            while let Some(job) = jobs.get(next.fetch_add(1, Ordering::Relaxed)) {
                job.found.get_or_init(|| job.run());
            }
        };
        thread::scope(|scope| {
            let workers = Vec::from_iter((0..threads).map(|_| scope.spawn(work)));
            show_progress(&jobs, &|| workers.iter().all(|worker| worker.is_finished()));
        });
        let mut each = Vec::from_iter(jobs.into_iter().filter_map(|job| job.found.into_inner()));
        each.sort_by_key(|finding| finding.answer.loss.as_ref().map(|story| story.severity));
        Findings { each, warnings, survive }
    }

    pub(super) async fn demonstrate(&mut self) -> Result<(), Failure> {
        for Finding { question, answer, demonstration, .. } in &mut self.each {
            let Some(story) = &answer.loss else { continue };
            let begins = |index: usize| {
                let (count, text) = (story.steps.len(), &story.steps[index].frame.text);
                notice(&format!("playing step {} of {count}: {text}", index + 1));
            };
            *demonstration = Some(demonstrate(&question.settings, story, &begins).await?);
        }
        Ok(())
    }

    /// The faults of `--survive`, and the worst that they can do.
    pub(super) fn survival(&self) -> Option<(u8, Survival)> {
        let faults = self.survive?;
        Some((faults, self.each.iter().map(|finding| finding.survival(faults)).max()?))
    }
}

impl Finding {
    pub(super) fn survival(&self, faults: u8) -> Survival {
        match &self.answer.loss {
            Some(story) if story.severity.faults <= faults => Survival::Loses,
            _ if faults > 0 && self.question.has_unknown_rack => {
                Survival::Unknown(Doubt::UnknownRack)
            }
            _ if faults < self.answer.none_below => Survival::NoLoss,
            _ => Survival::Unknown(Doubt::OutOfStates),
        }
    }

    /// `None` if the search has not ruled out all fewer faults than those of its story.
    pub(super) fn fewest_faults(&self) -> Option<u8> {
        Some(self.answer.loss.as_ref()?.severity.faults)
            .filter(|&faults| faults == self.answer.none_below)
    }
}

struct Job {
    question: Question,
    limits: SearchLimits,
    found: OnceLock<Finding>,
}

impl Job {
    fn run(&self) -> Finding {
        let (began, question) = (Instant::now(), self.question.clone());
        let answer = answer(&question.settings, &self.limits);
        let improvements = improvements(&question.settings, &answer);
        Finding {
            question,
            answer,
            improvements,
            seconds: began.elapsed().as_secs_f64(),
            demonstration: None,
        }
    }
}

/// Shows the first unfinished search until all have ended.
fn show_progress(jobs: &[Job], have_ended: &dyn Fn() -> bool) {
    let (mut bar, mut logged) = (Progress::counting("", None), Instant::now());
    while !have_ended() {
        if let Some((index, job)) =
            jobs.iter().enumerate().find(|(_, job)| job.found.get().is_none())
        {
            let (states, faults) =
                (job.limits.progress.states() as u64, job.limits.progress.depth());
            let what = format!(
                "settings {} of {}, trying {}",
                index + 1,
                jobs.len(),
                counted(faults, "fault")
            );
            if logged.elapsed() >= LOG_INTERVAL && !std::io::stderr().is_terminal() {
                notice(&format!("{what}: {} states", grouped(states)));
                logged = Instant::now();
            }
            bar.say(what);
            bar.set(states);
        }
        thread::sleep(REDRAW);
    }
    bar.finish();
}
