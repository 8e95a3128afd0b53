//! Runs the searches and the demonstrations, shows their progress, and keeps the results.

use std::io::IsTerminal;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use kraft_admin::system::Fact;
use kraft_check::SearchLimits;
use kraft_check::durability::{
    Answer, Change, Evidence, Improvement, Story, answer, changes_until_sound, improvements,
};
use kraft_durability::{
    Demonstration, Doubt, InternalTopic, Question, QuorumLimits, Survey, demonstrate,
};
use kraft_output::{Failure, Gap, Judgement, Waivers, counted, grouped, notice};

use super::gate::{Fewest, Gate, Met, Survival};
use crate::progress::Progress;

/// More searches at a time would need too much memory.
const MOST_THREADS: usize = 4;
const REDRAW: Duration = Duration::from_millis(20);
/// The time between two lines of progress where standard error is no terminal.
const LOG_INTERVAL: Duration = Duration::from_secs(5);

pub(super) struct Findings {
    /// The weakest settings come first.
    pub each: Vec<Finding>,
    pub internal_topics: Vec<InternalTopic>,
    pub quorum: QuorumLimits,
    /// As [`Survey::has_elr`].
    pub has_elr: Option<Fact>,
    /// As [`Survey::caps_min_isr`].
    pub caps_min_isr: Fact,
    /// As [`Survey::knows_rules`].
    pub knows_rules: bool,
    pub warnings: Vec<String>,
    /// What the cluster has not shown, as far as it concerns the gates.
    gaps: Vec<Gap>,
    waivers: Waivers,
    pub gates: Vec<Gate>,
    /// `--sound`
    pub demands_sound: bool,
}

/// All that is known about one set of settings.
pub(super) struct Finding {
    pub question: Question,
    pub answer: Answer,
    pub improvements: Vec<Improvement>,
    pub changes_until_sound: Vec<Change>,
    pub seconds: f64,
    pub demonstration: Option<(Told, Demonstration)>,
}

/// Which of an answer's two stories: that with the fewest of these.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Told {
    DataLosses,
    Faults,
}

impl Told {
    pub(super) fn by(gate: Gate) -> Told {
        match gate {
            Gate::DataLosses(_) => Told::DataLosses,
            Gate::Faults(_) => Told::Faults,
        }
    }
}

impl Findings {
    pub(super) fn search(
        survey: Survey,
        states: usize,
        gates: Vec<Gate>,
        demands_sound: bool,
        waivers: Waivers,
    ) -> Findings {
        let Survey {
            questions,
            internal_topics,
            quorum,
            has_elr,
            caps_min_isr,
            knows_rules,
            mut warnings,
            gaps_of_losses,
            gaps_of_outages,
            ..
        } = survey;
        let mut gaps = Vec::new();
        for (some, count) in
            [(gaps_of_losses, demands_sound || !gates.is_empty()), (gaps_of_outages, demands_sound)]
        {
            warnings.extend(some.iter().map(|gap| gap.what.clone()));
            gaps.extend(some.into_iter().filter(|_| count));
        }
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
                job.found.get_or_init(|| job.run(&quorum));
            }
        };
        thread::scope(|scope| {
            let workers = Vec::from_iter((0..threads).map(|_| scope.spawn(work)));
            show_progress(&jobs, &|| workers.iter().all(|worker| worker.is_finished()));
        });
        let mut each = Vec::from_iter(jobs.into_iter().filter_map(|job| job.found.into_inner()));
        each.sort_by_key(|finding| {
            let faults = finding.answer.loss.as_ref().map(|story| story.severity);
            (finding.fewest(Told::DataLosses).found, faults)
        });
        Findings {
            each,
            internal_topics,
            quorum,
            has_elr,
            caps_min_isr,
            knows_rules,
            warnings,
            gaps,
            waivers,
            gates,
            demands_sound,
        }
    }

    /// The stories of a finding that are shown step by step.
    pub(super) fn told(&self, finding: &Finding) -> Vec<Told> {
        let is_played = matches!(finding.demonstration, Some((Told::Faults, _)));
        match (is_played || self.counts_faults()) && !finding.has_one_story() {
            true => vec![Told::DataLosses, Told::Faults],
            false => vec![Told::DataLosses],
        }
    }

    fn counts_faults(&self) -> bool {
        self.gates.iter().any(|gate| matches!(gate, Gate::Faults(_)))
    }

    /// Plays the story that was asked for, or the other one if only that has no race.
    pub(super) async fn demonstrate(&mut self) -> Result<(), Failure> {
        let order = match self.counts_faults() {
            true => [Told::Faults, Told::DataLosses],
            false => [Told::DataLosses, Told::Faults],
        };
        for finding in &mut self.each {
            let has_no_race =
                |&told: &Told| finding.story(told).is_some_and(|story| !story.has_race);
            let told = match finding.has_one_story() {
                true => Told::DataLosses,
                false => order.into_iter().find(has_no_race).unwrap_or(order[0]),
            };
            let Some(story) = finding.story(told) else { continue };
            let begins = |index: usize| {
                let (count, text) = (story.steps.len(), &story.steps[index].frame.text);
                notice(&format!("playing step {} of {count}: {text}", index + 1));
            };
            let played = demonstrate(&finding.question.settings, story, &begins).await?;
            finding.demonstration = Some((told, played));
        }
        Ok(())
    }

    /// The worst verdict of `--sound`, if that is given.
    pub(super) fn soundness(&self) -> Option<Survival> {
        self.each.iter().map(Finding::soundness).max().filter(|_| self.demands_sound)
    }

    pub(super) fn judgement(&self) -> Judgement {
        let met = Met { verdicts: &self.verdicts(), soundness: self.soundness() };
        self.waivers.judge(met.loses(), met.gaps().chain(self.gaps.iter().cloned()))
    }

    /// The worst that the faults of each gate can do.
    pub(super) fn verdicts(&self) -> Vec<(Gate, Survival)> {
        let worst =
            |gate| Some((gate, self.each.iter().map(|finding| finding.survival(gate)).max()?));
        self.gates.iter().copied().filter_map(worst).collect()
    }
}

impl Finding {
    pub(super) fn story(&self, told: Told) -> Option<&Story> {
        match told {
            Told::DataLosses => self.answer.data_loss.story.as_ref(),
            Told::Faults => self.answer.loss.as_ref(),
        }
    }

    /// The story with the fewest data losses is also that with the fewest faults.
    fn has_one_story(&self) -> bool {
        let actions =
            |told| Some(Vec::from_iter(self.story(told)?.steps.iter().map(|step| step.action)));
        actions(Told::DataLosses) == actions(Told::Faults)
    }

    pub(super) fn fewest(&self, told: Told) -> Fewest {
        let severity = self.story(told).map(|story| story.severity);
        match told {
            Told::DataLosses => Fewest {
                at_least: self.answer.data_loss.none_below,
                found: severity.map(|severity| severity.destructive),
            },
            Told::Faults => Fewest {
                at_least: self.answer.none_below,
                found: severity.map(|severity| severity.faults),
            },
        }
    }

    /// Why a number is not exact, if it is not.
    pub(super) fn gap(&self) -> Doubt {
        match self.answer.evidence {
            Evidence::StoppedSearch => Doubt::OutOfStates,
            Evidence::Search | Evidence::Argument => Doubt::Disagreement,
        }
    }

    pub(super) fn survival(&self, gate: Gate) -> Survival {
        gate.survival(self.fewest(Told::by(gate)), self.question.doubt, self.gap())
    }

    pub(super) fn soundness(&self) -> Survival {
        let is_confirmed = [Told::DataLosses, Told::Faults]
            .iter()
            .all(|&told| self.fewest(told).exactly().is_some());
        match self.question.doubt {
            _ if !self.is_sound() => Survival::Loses,
            Some(doubt) => Survival::Unknown(doubt),
            None if is_confirmed => Survival::NoLoss,
            None => Survival::Unknown(self.gap()),
        }
    }

    /// The settings need no change, and neither does the quorum.
    pub(super) fn is_sound(&self) -> bool {
        self.changes_until_sound.is_empty()
            && self.answer.brokers_down > 0
            && self.answer.writes_without_a_rack != Some(false)
    }
}

struct Job {
    question: Question,
    limits: SearchLimits,
    found: OnceLock<Finding>,
}

impl Job {
    fn run(&self, quorum: &QuorumLimits) -> Finding {
        let (began, question) = (Instant::now(), self.question.clone());
        let mut answer = answer(&question.settings, &self.limits);
        let mut improvements = improvements(&question.settings, &answer);
        // The model's controller never fails. A cluster's may fail with its brokers.
        let limit = |brokers_down: &mut usize| {
            *brokers_down = quorum.brokers_down.unwrap_or(usize::MAX).min(*brokers_down);
        };
        limit(&mut answer.brokers_down);
        improvements.iter_mut().for_each(|then| limit(&mut then.brokers_down));
        if let Some(goes_on) = &mut answer.writes_without_a_rack {
            *goes_on &= quorum.fatal_racks.is_empty();
        }
        Finding {
            changes_until_sound: changes_until_sound(&question.settings),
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
