//! The course of a scenario: a start, its disturbances, and a calm end.

use std::time::{Duration, Instant};

use kraft_output::{Failure, duration};
use kraft_verdict::crash::{Calm, Disturbance, Ending, Habits, Judge, Run};

use super::copies::Copy::First;
use super::feeder::Pace;
use super::input::Input;
use super::process::{ending, last_lines_of};
use super::trial::Trial;

/// The parts of the input before and after the disturbances.
const BEFORE: f64 = 0.15;
const AFTER: f64 = 0.2;

pub(super) const LOOK: Duration = Duration::from_millis(100);
pub(super) const SECOND: Duration = Duration::from_secs(1);
/// No scenario waits longer for the next commit.
const LONGEST_PERIOD: Duration = Duration::from_secs(7);

/// What a scenario knows beforehand.
#[derive(Clone, Copy)]
pub(super) struct Plan<'a> {
    pub input: &'a Input,
    pub judge: &'a Judge,
    pub habits: &'a Habits,
    pub seed: u64,
    pub variant: Variant,
}

/// Undisturbed runs differ in all that must not matter, to show the fields that depend on it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Variant {
    Steady,
    /// All input comes at once.
    Sudden,
    /// `KRAFT_COPY` is 2.
    AsSecondCopy,
}

pub(super) struct Script<'a> {
    pub trial: Trial<'a>,
    pub plan: Plan<'a>,
}

pub(super) async fn play<'a>(trial: Trial<'a>, plan: Plan<'a>) -> Result<Run, Failure> {
    let mut script = Script { trial, plan };
    script.trial.first_number += usize::from(plan.variant == Variant::AsSecondCopy);
    let disturbances = script.trial.run.scenario.0.clone();
    script.begin(&disturbances).await?;
    for (done, &disturbance) in disturbances.iter().enumerate() {
        let part = (1.0 - BEFORE - AFTER) * (done + 1) as f64 / disturbances.len() as f64;
        script.trial.feeder.allow(BEFORE + part);
        script.trial.feeder.pace = Pace::Fading(2 * SECOND + script.period() / 2);
        script.disturb(disturbance).await?;
    }
    script.settle().await?;
    if disturbances.contains(&Disturbance::Restart) && script.trial.run.ending == Ending::Settled {
        script.restart_when_done().await?;
    }
    // What the application does at its end cannot harm complete results, unless the user's own judge sees more.
    let has_all = script.trial.missing(plan.judge) == Some(0) && script.trial.args.check.is_none();
    let Script { mut trial, .. } = script;
    let is_needless =
        has_all && !disturbances.is_empty() && !disturbances.contains(&Disturbance::Restart);
    trial.run.activity.close();
    if is_needless || trial.run.ending != Ending::Settled {
        trial.kill(First);
    } else {
        trial.terminate(First);
        trial.wait(Duration::MAX, &|it| it.is_stopped(First)).await?;
    }
    trial.finish().await
}

impl Script<'_> {
    pub(super) fn period(&self) -> Duration {
        self.plan.habits.commit_period.unwrap_or_default().min(LONGEST_PERIOD)
    }

    async fn begin(&mut self, disturbances: &[Disturbance]) -> Result<(), Failure> {
        let trial = &mut self.trial;
        if disturbances.first() == Some(&Disturbance::Backlog) {
            trial.feeder.allow(if disturbances.len() == 1 { 1.0 - AFTER / 2.0 } else { 0.5 });
            trial.feeder.burst(1.0).await?;
            trial.feeder.flush().await?;
        }
        trial.start(First)?;
        if !trial.await_readiness().await? {
            return Err(self.has_not_read());
        }
        trial.run.start_time = trial.started.elapsed();
        if !disturbances.is_empty() {
            trial.feeder.allow(BEFORE);
            trial.feeder.pace = Pace::Steady;
            trial.wait(Duration::MAX, &|it| it.feeder.is_idle()).await?;
            // On a slow machine all takes longer. An application with a cache may have no result for long.
            let limit = 3 * SECOND + 2 * trial.run.start_time;
            trial.wait(limit, &|it| it.output_changes > 0).await?;
        }
        Ok(())
    }

    fn has_not_read(&self) -> Failure {
        let trial = &self.trial;
        let what = match trial.last_exit {
            Some(status) => format!("it {}", ending(status)),
            None if trial.run.activity.has_new_connection() => {
                "it is connected, but asks for no partition of it".to_owned()
            }
            None => format!("it has not connected within {}", duration(trial.started.elapsed())),
        };
        let printed =
            last_lines_of(&trial.log()).into_iter().map(|line| format!("\n        | {line}"));
        let topics = Vec::from_iter(trial.feeder.topics.keys().cloned()).join("' and '");
        let next =
            "it must run until SIGTERM, find the brokers in KAFKA_BOOTSTRAP_SERVERS, and read";
        Failure::new("the application has read no record of the input")
            .because(what + &String::from_iter(printed))
            .next(format!("{next} '{topics}'"))
    }

    /// Feeds the rest, and waits for the end of the work.
    async fn settle(&mut self) -> Result<(), Failure> {
        let scenario = &self.trial.run.scenario;
        let awaits_commits = scenario.0.is_empty() || scenario.has(Disturbance::Restart);
        let mut patience = self.trial.args.patience;
        if scenario.has(Disturbance::ClusterFaults) {
            // Clients have long pauses of their own after a lost connection.
            patience *= 2;
        }
        // What the disturbances have left over comes at once.
        let feeder = &mut self.trial.feeder;
        feeder.allow(if self.plan.variant == Variant::Sudden { 1.0 } else { 0.0 });
        feeder.burst(1.0).await?;
        feeder.allow(1.0);
        feeder.pace = Pace::Steady;
        self.trial.wait(Duration::MAX, &|it| it.feeder.is_idle()).await?;
        self.trial.read_input().await?;
        self.trial.run.ending = self.calm(patience, awaits_commits).await?;
        // A transaction that a living process has abandoned ends by its timeout, which may be longer than the patience.
        if self.trial.run.ending == Ending::Stalled
            && self.trial.skip_transactions(i64::MAX, 0).await
        {
            self.trial.run.ending = self.calm(patience, awaits_commits).await?;
        }
        Ok(())
    }

    async fn calm(&mut self, patience: Duration, awaits_commits: bool) -> Result<Ending, Failure> {
        let (trial, judge) = (&mut self.trial, self.plan.judge);
        trial.run.activity.forget_deliveries();
        let mut signs = trial.signs().await?;
        signs.missing = trial.missing(judge);
        let (began, mut skipped, mut pause) = (Instant::now(), Instant::now(), LOOK);
        let mut calm = Calm::new(patience, awaits_commits, signs);
        loop {
            trial.pass(pause).await?;
            let (looked, before) =
                (Instant::now(), std::mem::replace(&mut signs, trial.signs().await?));
            let has_changed = signs.output_changes != before.output_changes;
            signs.missing = if has_changed { trial.missing(judge) } else { before.missing };
            pause = (3 * looked.elapsed()).clamp(LOOK, SECOND);
            if let Some(ending) = calm.look(began.elapsed(), signs) {
                return Ok(ending);
            }
            // A thread may have died, and a dead member that was waiting for a rebalance has a new session after it.
            if signs.missing != Some(0)
                && calm.silence(began.elapsed()).min(skipped.elapsed()) > SECOND
            {
                trial.skip_dead_time().await;
                skipped = Instant::now();
            }
        }
    }

    async fn restart_when_done(&mut self) -> Result<(), Failure> {
        self.stop(First).await?;
        self.trial.read_output().await?;
        let was_committed = self.trial.signs().await?.is_committed;
        let (results, deliveries) =
            (self.trial.run.output.len(), self.trial.run.activity.deliveries);
        self.replace().await?;
        let has_read = |it: &Trial<'_>| it.run.activity.deliveries > deliveries;
        if !self.trial.wait(SECOND, &has_read).await? {
            return Ok(());
        }
        let (commits, patience) = (self.trial.run.activity.commits, self.trial.args.patience);
        self.trial
            .wait(3 * SECOND, &|it| {
                it.run.activity.commits > commits || it.run.output.len() > results
            })
            .await?;
        self.calm(patience, true).await?;
        // It may commit seldom, and not at its end.
        let is_suspect =
            self.trial.run.output.len() > results || !self.trial.run.committed.is_empty();
        if is_suspect
            && !self.trial.signs().await?.is_committed
            && self.trial.wait(patience, &|it| it.run.activity.commits > commits).await?
        {
            self.calm(patience, true).await?;
        }
        let has_committed =
            self.trial.run.activity.commits > commits && self.trial.signs().await?.is_committed;
        // It was stopped before its periodic commit, which at-least-once allows.
        let was_late = has_committed && !was_committed;
        self.trial.run.added_by_restart =
            (!was_late).then(|| self.trial.run.output.len().saturating_sub(results));
        Ok(())
    }
}
