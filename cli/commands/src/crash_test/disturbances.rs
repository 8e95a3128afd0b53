//! What each disturbance does to the application, its requests, or its cluster.

use std::time::{Duration, Instant};

use kraft_base::faults::{Answer, FaultyApi, HeldApi, Hold, Orders};
use kraft_local::cluster::{READY_LIMIT, heal, wait_until_ready};
use kraft_model::ErrorCode;
use kraft_output::{Failure, counted};
use kraft_verdict::crash::{Actor, Disturbance, Partition};

use super::copies::Copy::{self, First, Second};
use super::feeder::Pace;
use super::process::ending;
use super::script::{LOOK, SECOND, Script};
use super::trial::Trial;
use kraft_local::chaos::Chaos;

const MOMENT: Duration = Duration::from_millis(400);
const OUTAGE: Duration = Duration::from_millis(3_500);
const FAULTS: Duration = Duration::from_secs(6);
/// So many errors outlast any outage here, with a client's pause between its retries.
const ALWAYS: u32 = 500;

impl Script<'_> {
    pub(super) async fn disturb(&mut self, disturbance: Disturbance) -> Result<(), Failure> {
        match disturbance {
            Disturbance::KillAt { api, is_executed } => {
                self.kill_at(api, is_executed, self.holds(api, is_executed)).await
            }
            Disturbance::KillAtSlowPartition => {
                let written = self
                    .await_first_writes()
                    .await?
                    .into_iter()
                    .chain(self.plan.habits.writes.clone());
                let hold = |(topic, index)| Hold {
                    api: HeldApi::Produce,
                    name: Some(topic),
                    partition: Some(index),
                    is_executed: false,
                };
                self.kill_at(HeldApi::Produce, false, written.take(1).map(hold).collect()).await
            }
            Disturbance::Kill => self.kill_under_load().await,
            Disturbance::Sigterm => self.terminate_under_load().await,
            Disturbance::Restart | Disturbance::Backlog => Ok(()),
            Disturbance::SecondCopy => self.second_copy().await,
            Disturbance::FrozenCopy => self.frozen_copy().await,
            Disturbance::WriteRetried => self.retry_writes().await,
            Disturbance::WriteOutage => {
                self.refuse_writes(ErrorCode::NotEnoughReplicas, OUTAGE).await
            }
            Disturbance::WriteError => {
                self.refuse_writes(ErrorCode::UnknownServerError, MOMENT).await
            }
            Disturbance::CommitRefused => self.refuse_commits().await,
            Disturbance::RepeatedInput => self.repeat_input().await,
            Disturbance::AbortedInput => self.abort_input().await,
            Disturbance::ClusterFaults => self.break_cluster().await,
        }
    }

    /// Waits for a request that the input causes. False if the application has none, although it had all its input.
    async fn await_request(
        &mut self,
        has_come: &dyn Fn(&Trial<'_>) -> bool,
    ) -> Result<bool, Failure> {
        let (patience, last_chance) = (self.trial.args.patience, 2 * (self.period() + 2 * SECOND));
        self.trial.feeder.burst(0.05).await?;
        self.trial.wait(patience, &|it| has_come(it) || it.feeder.is_idle()).await?;
        let has_come = self.trial.wait(last_chance, has_come).await?;
        if !has_come {
            self.trial.run.unreached =
                Some("the request that it waits for has not come".to_owned());
        }
        Ok(has_come)
    }

    /// Waits until the application is in the middle of some records.
    async fn await_load(&mut self, awaits_result: bool) -> Result<(), Failure> {
        self.trial.feeder.burst(0.3).await?;
        let deliveries = self.trial.run.activity.deliveries;
        self.trial.wait(2 * SECOND, &|it| it.run.activity.deliveries > deliveries).await?;
        let changes = self.trial.output_changes;
        self.trial
            .wait(if awaits_result { SECOND } else { LOOK / 3 }, &|it| {
                awaits_result && it.output_changes > changes
            })
            .await
            .map(drop)
    }

    /// Returns the partitions that this copy has written to. If a producer's first batch fails there, and its second one
    /// does not, Kafka refuses the first one for ever. That is no mistake of the application.
    async fn await_first_writes(&mut self) -> Result<Vec<Partition>, Failure> {
        let (all, limit) = (&self.plan.habits.writes, SECOND + self.trial.run.start_time);
        let pace = std::mem::replace(&mut self.trial.feeder.pace, Pace::Fading(15 * SECOND));
        self.trial.wait(limit, &|it| it.run.activity.lately_written.is_superset(all)).await?;
        self.trial.feeder.pace = pace;
        Ok(self.trial.run.activity.lately_written.intersection(all).cloned().collect())
    }

    /// Those for all requests of the application. The feeder must go on writing.
    fn holds(&self, api: HeldApi, is_executed: bool) -> Vec<Hold> {
        let hold = |name| Hold { api, name, partition: None, is_executed };
        match api {
            HeldApi::Produce => self.written_topics().into_iter().map(Some).map(hold).collect(),
            _ => vec![hold(None)],
        }
    }

    fn hold_writes(&self) -> Result<(), Failure> {
        self.trial.order(|orders| orders.holds = self.holds(HeldApi::Produce, false))
    }

    fn written_topics(&self) -> Vec<String> {
        let mut topics = Vec::from_iter(self.plan.habits.writes.iter().map(|it| it.0.clone()));
        topics.dedup();
        topics
    }

    fn answer(
        &self,
        api: FaultyApi,
        (name, partition): (String, Option<i32>),
        error: ErrorCode,
        times: u32,
        is_executed: bool,
    ) -> Result<(), Failure> {
        self.trial.order(|orders| {
            orders.executed.extend(is_executed.then_some(orders.generation));
            orders.answers.push(Answer {
                id: orders.generation,
                api,
                name,
                partition,
                error,
                times,
            });
        })
    }

    /// Replaces the copy that has ended. Its held requests are lost, and the input has gone on meanwhile.
    pub(super) async fn replace(&mut self) -> Result<(), Failure> {
        self.trial.wait(2 * SECOND, &|it| it.run.activity.held.is_empty()).await?;
        self.trial.order(Orders::heal)?;
        self.trial.feeder.burst(0.1).await?;
        self.trial.skip_dead_time().await;
        self.trial.start(First)?;
        // If it does not come back, the calm phase finds that.
        self.trial.feeder.pace = Pace::Stopped;
        self.trial.await_readiness().await.map(drop)
    }

    pub(super) async fn stop(&mut self, copy: Copy) -> Result<(), Failure> {
        self.trial.terminate(copy);
        self.trial.wait(Duration::MAX, &|it| it.is_stopped(copy)).await.map(drop)
    }

    async fn kill_at(
        &mut self,
        api: HeldApi,
        is_executed: bool,
        ordered: Vec<Hold>,
    ) -> Result<(), Failure> {
        let holds = self.trial.run.activity.holds;
        self.trial.order(|orders| orders.holds = ordered)?;
        if !self.await_request(&|it| it.run.activity.holds > holds).await? {
            return self.trial.order(Orders::heal);
        }
        if !is_executed {
            // The time in which it may commit what it has not written, or write what it has not committed.
            let (commits, is_write) = (self.trial.run.activity.commits, api == HeldApi::Produce);
            let time = MOMENT + if is_write { self.period() * 5 / 4 } else { Duration::ZERO };
            self.trial.wait(time, &|it| it.run.activity.commits > commits).await?;
        }
        self.trial.kill(First);
        self.replace().await
    }

    async fn kill_under_load(&mut self) -> Result<(), Failure> {
        for awaits_result in [true, false] {
            self.await_load(awaits_result).await?;
            self.trial.kill(First);
            self.replace().await?;
        }
        Ok(())
    }

    async fn terminate_under_load(&mut self) -> Result<(), Failure> {
        for awaits_result in [true, false] {
            self.await_load(awaits_result).await?;
            self.hold_writes()?;
            self.trial.terminate(First);
            self.trial.feeder.pace = Pace::Stopped;
            if !self.trial.wait(SECOND, &|it| it.is_stopped(First)).await? {
                self.trial.order(Orders::heal)?;
                if !self.trial.run.activity.held.is_empty() {
                    self.trial.act(Actor::Brokers, "kraft lets the held write go on".to_owned());
                }
                self.trial.wait(Duration::MAX, &|it| it.is_stopped(First)).await?;
            }
            self.replace().await?;
        }
        Ok(())
    }

    /// Returns whether it has joined its group. On a busy machine the first copy may join again under a new name, so
    /// `is_beside` wants more members than before.
    async fn add_copy(&mut self, is_beside: bool) -> Result<bool, Failure> {
        let present =
            |it: &Trial<'_>| it.run.activity.members.values().filter(|is_in| **is_in).count();
        let others = if is_beside { present(&self.trial).max(1) } else { 0 };
        let (pace, exits, members) =
            (self.trial.feeder.pace, self.trial.run.exits, self.trial.run.activity.members.len());
        let has_failed = |it: &Trial<'_>| it.run.exits >= exits + 2;
        let has_joined =
            |it: &Trial<'_>| it.run.activity.members.len() > members && present(it) > others;
        self.trial.feeder.pace = Pace::Stopped;
        self.trial.start(Second)?;
        let patience = self.trial.args.patience;
        self.trial
            .wait(2 * patience, &|it| it.run.activity.has_new_connection() || has_failed(it))
            .await?;
        self.trial.feeder.pace = Pace::Fading(15 * SECOND);
        self.trial.wait(patience, &|it| has_joined(it) || has_failed(it)).await?;
        self.trial.feeder.pace = pace;
        if !has_joined(&self.trial) {
            self.trial.run.unreached = Some(
                match self.trial.last_exit.filter(|_| has_failed(&self.trial)) {
                    Some(status) => format!(
                        "a second copy {}: do both need the same port or file? KRAFT_COPY tells them apart",
                        ending(status)
                    ),
                    None => "a second copy has got no partition".to_owned(),
                },
            );
        }
        Ok(has_joined(&self.trial))
    }

    async fn second_copy(&mut self) -> Result<(), Failure> {
        if self.add_copy(true).await? {
            self.trial.pass(self.period() + 2 * SECOND).await?;
            self.trial.feeder.burst(0.5).await?;
            self.trial.pass(LOOK).await?;
        }
        self.stop(Second).await
    }

    async fn frozen_copy(&mut self) -> Result<(), Failure> {
        self.await_load(true).await?;
        self.trial.set_frozen(First, true);
        self.trial.skip_frozen_time().await;
        if self.add_copy(false).await? {
            let changes = self.trial.output_changes;
            self.trial.wait(4 * SECOND, &|it| it.output_changes > changes).await?;
            self.trial.pass(SECOND).await?;
        }
        self.trial.set_frozen(First, false);
        self.trial.pass(SECOND + MOMENT).await?;
        self.stop(Second).await
    }

    async fn retry_writes(&mut self) -> Result<(), Failure> {
        let (written, holds) = (self.await_first_writes().await?, self.trial.run.activity.holds);
        // Later writes gather behind the first one.
        self.hold_writes()?;
        if self.await_request(&|it| it.run.activity.holds > holds).await? {
            for (topic, index) in written.into_iter().take(8) {
                self.answer(
                    FaultyApi::Produce,
                    (topic, Some(index)),
                    ErrorCode::NotEnoughReplicas,
                    1,
                    false,
                )?;
            }
            self.trial.pass(MOMENT).await?;
            self.trial
                .act(Actor::Brokers, "kraft refuses the first write of each partition".to_owned());
            self.trial.order(|orders| orders.holds.clear())?;
            self.trial.pass(MOMENT).await?;
            self.trial.order(Orders::heal)?;
            let errors = self.trial.run.activity.injected_errors;
            self.trial.act(Actor::Brokers, "kraft loses the acknowledgement of a write".to_owned());
            for topic in self.written_topics() {
                self.answer(
                    FaultyApi::Produce,
                    (topic, None),
                    ErrorCode::RequestTimedOut,
                    1,
                    true,
                )?;
            }
            self.await_request(&|it| it.run.activity.injected_errors > errors).await?;
        }
        self.trial.order(Orders::heal)
    }

    async fn refuse_writes(&mut self, error: ErrorCode, time: Duration) -> Result<(), Failure> {
        self.await_first_writes().await?;
        let errors = self.trial.run.activity.injected_errors;
        self.trial.act(Actor::Brokers, format!("kraft refuses all writes with {}", error.name()));
        for topic in self.written_topics() {
            self.answer(FaultyApi::Produce, (topic, None), error, ALWAYS, false)?;
        }
        if self.await_request(&|it| it.run.activity.injected_errors > errors).await? {
            self.trial.pass(time).await?;
        }
        self.trial.act(Actor::Brokers, "kraft accepts writes again".to_owned());
        self.trial.order(Orders::heal)
    }

    async fn refuse_commits(&mut self) -> Result<(), Failure> {
        let habits = self.plan.habits;
        let rebalance = if habits.is_classic {
            ErrorCode::RebalanceInProgress
        } else {
            ErrorCode::UnknownMemberId
        };
        let loading = (ErrorCode::CoordinatorLoadInProgress, ALWAYS);
        let errors = self.trial.run.activity.injected_errors;
        self.trial.act(Actor::Brokers, "kraft refuses commits".to_owned());
        for (error, times) in
            habits.is_member.then_some((rebalance, 1)).into_iter().chain([loading])
        {
            for group in &habits.committing_groups {
                self.answer(FaultyApi::OffsetCommit, (group.clone(), None), error, times, false)?;
            }
        }
        if self.await_request(&|it| it.run.activity.injected_errors > errors).await? {
            self.trial.pass(2 * SECOND).await?;
        }
        self.trial.act(Actor::Brokers, "kraft accepts commits again".to_owned());
        self.trial.order(Orders::heal)
    }

    async fn repeat_input(&mut self) -> Result<(), Failure> {
        self.trial.feeder.burst(0.5).await?;
        let count = self.trial.feeder.repeat().await?;
        self.trial.act(
            Actor::Brokers,
            format!("kraft writes the last {} of the input again", counted(count, "record")),
        );
        Ok(())
    }

    async fn abort_input(&mut self) -> Result<(), Failure> {
        let count = self.plan.input.aborted.len();
        self.trial.act(
            Actor::Brokers,
            format!("kraft writes {} in aborted transactions", counted(count, "record")),
        );
        for index in 0..count {
            self.trial.feeder.burst(1.0 / (count + 1 - index) as f64).await?;
            let record = self.trial.feeder.abort(index).await?;
            self.trial.run.aborted.push(record);
        }
        Ok(())
    }

    async fn break_cluster(&mut self) -> Result<(), Failure> {
        let cluster = self.trial.cluster;
        self.trial.feeder.pace = Pace::Fading(FAULTS / 2);
        let chaos = Chaos::start(&cluster.dir, &cluster.cluster, self.plan.seed)?;
        let passed = self.trial.pass(FAULTS).await;
        if chaos.end().faults == 0 {
            self.trial.run.unreached = Some("no fault has found a target".to_owned());
        }
        heal(&cluster.dir, &cluster.cluster)?;
        match wait_until_ready(&cluster.cluster, Instant::now() + READY_LIMIT).await {
            true => passed,
            false => Err(Failure::new("the cluster has not recovered from its faults")),
        }
    }
}
