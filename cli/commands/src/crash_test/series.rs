//! The undisturbed runs, and then the scenarios, several at once.

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use kraft_admin::block_on;
use kraft_local::cluster::{Ephemeral, Shape};
use kraft_local::program::this_binary;
use kraft_output::{Failure, counted};
use kraft_verdict::crash::{
    Baseline, Disturbance, Habits, Harm, HarmKind, Judge, Outcome, Run, Scenario, Summary,
};

use super::args::{CrashTestArgs, repeating};
use super::input::Input;
use super::schemas::populate;
use super::script::{Plan, Variant, play};
use super::trial::Trial;
use crate::progress::Progress;
use kraft_local::chaos;

/// Unless `--set` has them. Old timestamps must not delete records, and nobody should wait for a heartbeat.
const SETTINGS: [(&str, &str); 5] = [
    ("log.retention.ms", "-1"),
    ("group.share.heartbeat.interval.ms", "500"),
    ("group.share.min.heartbeat.interval.ms", "500"),
    ("group.streams.heartbeat.interval.ms", "500"),
    ("group.streams.min.heartbeat.interval.ms", "500"),
];
const MOST_JOBS: usize = 8;
const QUICK_START: Duration = Duration::from_millis(1_500);
/// With fewer records, an application is seldom in the middle of its work.
const ENOUGH_INPUT: usize = 100;

/// One scenario that was run.
struct Played {
    scenario: Scenario,
    run: Result<Run, Failure>,
    seconds: f64,
    /// With `--keep`.
    dir: Option<PathBuf>,
}

struct Series<'a> {
    args: &'a CrashTestArgs,
    input: &'a Input,
    judge: Judge,
    habits: Habits,
    seed: u64,
    jobs: usize,
    progress: Progress,
    notes: Vec<String>,
}

/// The failure says why there is no verdict, or no complete one.
pub(super) fn run(args: &CrashTestArgs, input: &Input) -> (Summary, Option<Failure>) {
    let cores = thread::available_parallelism().map_or(1, usize::from);
    let jobs = if args.reset.is_some() { 1 } else { (3 * cores).min(MOST_JOBS) };
    let mut series = Series {
        args,
        input,
        judge: args.judge(),
        habits: Habits::default(),
        seed: chaos::seed(args.seed),
        jobs: args.jobs.map_or(jobs, usize::from),
        progress: Progress::of_steps(),
        notes: Vec::new(),
    };
    let mut played = series.undisturbed();
    let mut failure = series.learn(&played).err();
    let is_sound =
        |it: &Played| it.run.as_ref().is_ok_and(|run| series.judge.harms(run).is_empty());
    // One that starts slowly needs the processor, as a JVM does. Others mostly wait.
    if args.jobs.is_none()
        && played.iter().flat_map(|it| &it.run).all(|it| it.start_time > QUICK_START)
    {
        series.jobs = series.jobs.min(cores + 1);
    }
    let mut skipped = Vec::new();
    if failure.is_none() && played.iter().all(is_sound) {
        let scenarios;
        (scenarios, skipped) =
            series.chosen().into_iter().partition(|it| it.obstacle(&series.habits).is_none());
        played.extend(
            series.play_all(scenarios.into_iter().map(|it| (it, Variant::Steady)).collect()),
        );
        series.confirm(&played);
    } else if failure.is_none() {
        series
            .notes
            .push("no scenario was run, because the undisturbed runs do not pass".to_owned());
    }
    let mut summary = Summary::new(&series.judge);
    let is_judged = failure.is_none();
    for played in played {
        failure = failure.or(series.add(&mut summary, played, is_judged));
    }
    for scenario in &skipped {
        let why = scenario.obstacle(&series.habits).unwrap_or_default();
        summary.add_without_run(scenario, Outcome::Skipped, why.to_owned());
    }
    let is_disturbed = |it: &kraft_verdict::crash::ScenarioSummary| {
        it.name != "undisturbed" && it.outcome != Outcome::Skipped
    };
    if args.scenario.iter().any(|it| !it.0.is_empty())
        && summary.findings.is_empty()
        && !summary.scenarios.iter().any(is_disturbed)
    {
        failure.get_or_insert(
            Failure::new("none of the chosen scenarios applies to this application")
                .next("leave --scenario out"),
        );
    }
    summary.report.retain(|it| !args.allow.contains(&it.kind));
    summary.error = failure.as_ref().map(|it| it.to_string());
    summary.notes = series.notes;
    summary.conclude(args.strict);
    series.progress.finish();
    (summary, failure)
}

impl Series<'_> {
    /// One with steady input, and one with all at once.
    fn undisturbed(&mut self) -> Vec<Played> {
        let both =
            || Vec::from([Variant::Steady, Variant::Sudden].map(|it| (Scenario::default(), it)));
        let played = self.play_all(both());
        let is_troubled = |it: &&Played| it.run.as_ref().map_or(true, |run| run.exits > 0);
        if self.jobs == 1 || played.iter().filter(is_troubled).count() != 1 {
            return played;
        }
        played.iter().flat_map(|it| &it.dir).for_each(|dir| drop(std::fs::remove_dir_all(dir)));
        self.notes.push("the scenarios ran one at a time, because one of two runs at once has failed. Does the application need a fixed port or file?".to_owned());
        self.jobs = 1;
        self.play_all(both())
    }

    /// Fails if these undisturbed runs leave nothing to judge by.
    fn learn(&mut self, played: &[Played]) -> Result<(), Failure> {
        let runs = Vec::from_iter(played.iter().filter_map(|it| it.run.as_ref().ok()));
        if runs.len() < played.len() {
            return Ok(());
        }
        if runs.iter().all(|it| it.activity.deliveries == 0) {
            return Err(with_log("the application has read no record of the input", runs[0])
                .next("it asks for the topic, but does not fetch from it"));
        }
        if self.args.has_output() && runs.iter().all(|it| it.output.is_empty()) {
            return Err(self.no_output(runs[0]));
        }
        let mut results = runs.iter().flat_map(|it| &it.output);
        if let Some((id, first)) = self.judge.id.as_ref().zip(results.clone().next())
            && results.all(|it| id.of(it).is_none_or(|id| !self.is_of_input(runs[0], id)))
        {
            return Err(Failure::new(format!("no result has the id '{id}' of an input"))
                .because(format!("the first one is {first}"))
                .next("name what input and result have in common, or leave --id out"));
        }
        self.judge.baseline = self.baseline(&runs);
        self.habits = Habits::of(&runs, &self.args.output_topic);
        self.habits.has_aborted_input = !self.input.aborted.is_empty();
        let has_records = |topic: &&String| {
            runs.iter()
                .flat_map(|it| &it.output)
                .flat_map(|it| &it.place)
                .any(|it| it.0.0 == **topic)
        };
        let empty = self.args.output_topic.iter().filter(|it| !has_records(it));
        self.notes
            .extend(empty.map(|topic| format!("the undisturbed runs have no result in '{topic}'")));
        if !self.args.has_output() {
            self.notes.push("only --check has judged the results: the promise applies to --output-topic and --output-command".to_owned());
        }
        if self.input.records.len() < ENOUGH_INPUT {
            self.notes.push(format!(
                "the input has only {}; a few hundred find more",
                counted(self.input.records.len(), "record")
            ));
        }
        match &self.judge.baseline {
            Some(baseline) => self.notes.extend(baseline.limit().map(str::to_owned)),
            None if !self.args.has_output()
                || runs.iter().any(|it| !self.judge.harms(it).is_empty()) => {}
            None if self.judge.id.is_some() || self.args.check.is_some() => self.notes.push(
                "values are not compared, because the undisturbed runs differ too much".to_owned(),
            ),
            None => {
                let counts =
                    Vec::from_iter(runs.iter().map(|it| it.output.len().to_string())).join(" and ");
                return Err(Failure::new("the undisturbed runs differ too much to judge by them")
                    .because(format!("they have {counts} results, and agree neither on each one nor on the last of each key"))
                    .next("add --id, if each input has a result, or a judge of your own with --check"));
            }
        }
        Ok(())
    }

    fn is_of_input(&self, run: &Run, wanted: &str) -> bool {
        run.input.iter().any(|it| self.judge.id.as_ref().and_then(|id| id.of(it)) == Some(wanted))
    }

    fn no_output(&self, run: &Run) -> Failure {
        let mut written = Vec::from_iter(run.activity.written.keys().map(|it| it.0.as_str()));
        written.dedup();
        let next = match &written[..] {
            _ if self.args.output_command.is_some() => "--output-command must print a line for each result; KRAFT_SCRATCH is set there, too".to_owned(),
            [] => "it writes to no topic: for a file or a database, use --output-command".to_owned(),
            all => format!("it writes to '{}': check --output-topic, and that it commits its transactions", all.join("' and '")),
        };
        with_log("the application has read the input, but there is no result", run).next(next)
    }

    fn chosen(&self) -> Vec<Scenario> {
        let CrashTestArgs { scenario, skip, thorough, .. } = self.args;
        let mut all = if scenario.is_empty() { Scenario::singles() } else { scenario.clone() };
        all.extend(if *thorough { Scenario::pairs(&self.habits) } else { Vec::new() });
        all.retain(|it| {
            !it.0.is_empty()
                && !skip
                    .iter()
                    .any(|skipped| skipped == it || matches!(skipped.0[..], [one] if it.has(one)))
        });
        all
    }

    /// Two runs at once do not show that a time in minutes varies, or the name of a copy. So wrong values get a further
    /// undisturbed run, as the second copy.
    fn confirm(&mut self, played: &[Played]) {
        let runs = || played.iter().flat_map(|it| &it.run);
        let is_value =
            |it: &Harm| matches!(it.kind, HarmKind::WrongResults | HarmKind::CountedTwice);
        if runs().any(|run| self.judge.harms(run).iter().any(is_value)) {
            let further = self.play_all(vec![(Scenario::default(), Variant::AsSecondCopy)]);
            further
                .iter()
                .flat_map(|it| &it.dir)
                .for_each(|dir| drop(std::fs::remove_dir_all(dir)));
            let is_whole = |run: &&Run| self.judge.harms(run).iter().all(is_value);
            let undisturbed = runs().filter(|it| it.scenario.0.is_empty());
            let all = Vec::from_iter(
                undisturbed.chain(further.iter().flat_map(|it| &it.run).filter(is_whole)),
            );
            self.judge.baseline = self.baseline(&all).or(self.judge.baseline.take());
        }
    }

    fn baseline(&self, runs: &[&Run]) -> Option<Baseline> {
        let outputs = Vec::from_iter(runs.iter().map(|it| &it.output[..]));
        Baseline::learn(&outputs, &runs.first()?.input, self.judge.id.as_ref(), &self.args.ignore)
    }

    /// Most applications ignore a write that has failed for good, and brokers seldom give such an error.
    fn is_lenient(&self, scenario: &Scenario) -> bool {
        let CrashTestArgs { scenario: chosen, strict, thorough, .. } = self.args;
        scenario.has(Disturbance::WriteError) && chosen.is_empty() && !strict && !thorough
    }

    /// Returns why the scenario could not be run.
    fn add(&mut self, summary: &mut Summary, played: Played, is_judged: bool) -> Option<Failure> {
        let Played { scenario, run, seconds, dir } = played;
        let words = std::env::args_os().map(|it| it.to_string_lossy().into_owned());
        let outcome = match &run {
            Ok(run) if is_judged => summary.add(
                &self.judge,
                run,
                seconds,
                self.is_lenient(&scenario),
                &repeating(words, &scenario, self.seed),
            ),
            Err(failure) if !scenario.0.is_empty() => {
                summary.add_without_run(&scenario, Outcome::Error, failure.to_string());
                Outcome::Error
            }
            _ => Outcome::Error,
        };
        match dir {
            Some(dir) if outcome == Outcome::Passed => drop(std::fs::remove_dir_all(dir)),
            Some(dir) => self
                .notes
                .push(format!("{scenario} is kept in {}, with application.log", dir.display())),
            None => {}
        }
        run.err()
    }

    /// The results are in the same order.
    fn play_all(&self, all: Vec<(Scenario, Variant)>) -> Vec<Played> {
        let (next, is_over, (sender, ended)) =
            (AtomicUsize::new(0), AtomicBool::new(false), mpsc::channel());
        let is_calm = all.iter().all(|(scenario, _)| scenario.0.is_empty());
        self.progress.begin(if is_calm { "undisturbed runs" } else { "scenarios" }, all.len());
        let Series { args, input, judge, habits, seed, .. } = self;
        let mut played = Vec::new();
        thread::scope(|scope| {
            for sender in vec![sender; self.jobs.min(all.len())] {
                let (next, is_over, all, this) = (&next, &is_over, &all, self);
                scope.spawn(move || {
                    while let index = next.fetch_add(1, Relaxed)
                        && let Some((scenario, variant)) = all.get(index)
                        && !is_over.load(Relaxed)
                    {
                        let one = play_one(
                            args,
                            scenario,
                            Plan { input, judge, habits, seed: *seed, variant: *variant },
                        );
                        let breaks =
                            |it: &Harm| it.kind.is_of_progress() || !this.is_lenient(scenario);
                        let has_failed =
                            one.run.as_ref().is_ok_and(|run| judge.harms(run).iter().any(breaks));
                        is_over.fetch_or(
                            args.fail_fast && has_failed && !scenario.0.is_empty()
                                || one.run.is_err(),
                            Relaxed,
                        );
                        // The receiver outlives the threads.
                        let _ = sender.send((index, one));
                    }
                });
            }
            for one in ended {
                self.progress.step();
                played.push(one);
            }
        });
        played.sort_by_key(|it| it.0);
        played.into_iter().map(|it| it.1).collect()
    }
}

fn with_log(what: &str, run: &Run) -> Failure {
    match run.log.is_empty() {
        true => Failure::new(what),
        false => Failure::new(what)
            .because(format!("it has printed\n        | {}", run.log.join("\n        | "))),
    }
}

fn play_one(args: &CrashTestArgs, scenario: &Scenario, plan: Plan<'_>) -> Played {
    let (began, mut dir, mut new) = (Instant::now(), None, args.new.clone());
    let family = |key: &str| key.split('.').take(2).collect::<String>();
    let unset = SETTINGS
        .iter()
        .filter(|(key, _)| args.new.set.iter().all(|(given, _)| family(given) != family(key)));
    new.set.extend(unset.map(|(key, value)| ((*key).to_owned(), (*value).to_owned())));
    new.report = false;
    let run = block_on(async {
        let cluster =
            Ephemeral::start(&this_binary()?, new.wanted(Shape::Combined(3)), args.keep).await?;
        dir = args.keep.then(|| cluster.dir.clone());
        let run = async {
            populate(new, &cluster, &plan.input.with_schemas).await?;
            play(Trial::open(args, &cluster, plan.input, scenario.clone()).await?, plan).await
        };
        let run = run.await;
        cluster.end().and(run)
    });
    Played {
        scenario: scenario.clone(),
        run,
        seconds: (began.elapsed().as_secs_f64() * 10.0).round() / 10.0,
        dir,
    }
}
