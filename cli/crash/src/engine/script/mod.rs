//! The script is the course of one scenario. It shares the input out among three phases:
//!
//! ```text
//!   input:  0 %           15 %                              80 %             100 %
//!           ├── warm-up ───┼── each disturbance in its turn ──┼─── settling ────┤ stop
//! ```
//!
//! The warm-up gives the application something to lose, and the last records show whether it still
//! works. `settling` has that last phase. `steps` has what several disturbances have in common;
//! the disturbances themselves are in `engine/disturbances.rs`.

mod settling;
mod steps;

use std::time::Duration;

use kraft_output::{Failure, duration};

use super::feeder::Pace;
use super::process::how_it_ends;
use super::trial::{AppCopy, Trial};
use crate::judge::{AppProfile, Disturbance, Ending, Judge, Run};
pub(super) use steps::{HoldPoint, Joining, MidBatch, Refusal, Requests};

/// These fractions of the input come before the first disturbance, and after the last one.
const INPUT_BEFORE: f64 = 0.15;
const INPUT_AFTER: f64 = 0.2;

pub(super) const SECOND: Duration = Duration::from_secs(1);
/// No scenario waits longer than this for a periodic commit.
const LONGEST_COMMIT_PERIOD: Duration = Duration::from_secs(7);

/// Undisturbed runs differ in all that must not matter, to show the fields that depend on it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Variant {
    /// The input flows steadily. All disturbed runs are like this.
    Steady,
    /// All input comes at once.
    Burst,
    /// The input flows steadily, and `KRAFT_COPY` is 2.
    AsSecondCopy,
}

pub(super) struct Script<'a> {
    pub trial: Trial<'a>,
    /// How the application has behaved in the undisturbed runs. In these it is still empty.
    pub profile: &'a AppProfile,
    judge: &'a Judge,
    variant: Variant,
}

impl<'a> Script<'a> {
    pub(super) fn new(mut trial: Trial<'a>, judge: &'a Judge, variant: Variant) -> Script<'a> {
        if variant == Variant::AsSecondCopy {
            trial.copies.first_number = 2;
        }
        Script { trial, profile: &judge.profile, judge, variant }
    }

    /// Plays the trial's scenario from the first start of the application to its last stop.
    pub(super) async fn play(mut self) -> Result<Run, Failure> {
        let scenario = self.trial.run.scenario.clone();
        if scenario.has(Disturbance::Backlog) {
            self.feed_backlog().await?;
        }
        self.start_application().await?;
        if !scenario.is_undisturbed() {
            self.warm_up().await?;
        }
        let count = scenario.disturbances().len();
        for (index, &disturbance) in scenario.disturbances().iter().enumerate() {
            let share = (1.0 - INPUT_BEFORE - INPUT_AFTER) * (index + 1) as f64 / count as f64;
            self.trial.feeder.allow(INPUT_BEFORE + share);
            self.trial.feeder.pace = Pace::Fading(2 * SECOND + self.commit_period() / 2);
            self.disturb(disturbance).await?;
        }
        self.feed_rest_and_settle().await?;
        if scenario.has(Disturbance::Restart) && self.trial.run.ending == Ending::Settled {
            self.restart_when_done().await?;
        }
        self.end_application().await?;
        self.trial.finish().await
    }

    /// Returns the time within which the application should commit what it has got.
    pub(super) fn commit_period(&self) -> Duration {
        self.profile.commit_period.unwrap_or_default().min(LONGEST_COMMIT_PERIOD)
    }

    /// Writes most of the input before the first start, or half if other disturbances follow.
    async fn feed_backlog(&mut self) -> Result<(), Failure> {
        let is_alone = self.trial.run.scenario.is_only(Disturbance::Backlog);
        let feeder = &mut self.trial.feeder;
        feeder.allow(if is_alone { 1.0 - INPUT_AFTER / 2.0 } else { 0.5 });
        feeder.burst(1.0).await?;
        feeder.flush().await
    }

    async fn start_application(&mut self) -> Result<(), Failure> {
        self.trial.start(AppCopy::First)?;
        if !self.trial.await_readiness().await? {
            return Err(self.failure_to_read());
        }
        self.trial.run.start_time = self.trial.copies.started_at.elapsed();
        Ok(())
    }

    /// Feeds the first records, and waits for a result.
    async fn warm_up(&mut self) -> Result<(), Failure> {
        let trial = &mut self.trial;
        trial.feeder.allow(INPUT_BEFORE);
        trial.feeder.pace = Pace::Steady;
        trial.wait_until(&|trial| trial.feeder.is_idle()).await?;
        // The start time shows how slow the machine is. It is no mistake if the wait ends without a
        // result, because an application with a cache may have none for long.
        let limit = 3 * SECOND + 2 * trial.run.start_time;
        trial.wait(limit, &|trial| trial.output_changes > 0).await?;
        Ok(())
    }

    /// Stops the application with SIGTERM if that can still change the verdict, and else kills it,
    /// which is faster.
    async fn end_application(&mut self) -> Result<(), Failure> {
        let run = &self.trial.run;
        // What it does at its end cannot harm complete results, unless `--check` sees more of them.
        let is_complete =
            self.judge.missing_results(run) == Some(0) && self.trial.plan.criteria.check.is_none();
        let stop_matters = !is_complete || self.are_commits_judged();
        let has_settled = run.ending == Ending::Settled;
        self.trial.run.activity.close();
        if has_settled && stop_matters {
            return self.trial.stop(AppCopy::First).await;
        }
        self.trial.kill(AppCopy::First);
        Ok(())
    }

    /// The undisturbed runs must show how the application commits, and a restart depends on it.
    fn are_commits_judged(&self) -> bool {
        let scenario = &self.trial.run.scenario;
        scenario.is_undisturbed() || scenario.has(Disturbance::Restart)
    }

    /// Explains why the application has never asked for the input.
    fn failure_to_read(&self) -> Failure {
        let trial = &self.trial;
        let mut why = match trial.copies.last_exit {
            Some(status) => format!("it {}", how_it_ends(status)),
            None if trial.run.activity.has_new_connection() => {
                "it is connected, but asks for no partition of it".to_owned()
            }
            None => {
                let waited = duration(trial.copies.started_at.elapsed());
                format!("it has not connected within {waited}")
            }
        };
        for line in trial.last_log_lines() {
            why += &format!("\n        | {line}");
        }
        let topics = trial.input.topic_names().join("' and '");
        Failure::new("the application has read no record of the input").because(why).next(format!(
            "it must run until SIGTERM, find the brokers in KAFKA_BOOTSTRAP_SERVERS, and read '{topics}'"
        ))
    }
}
