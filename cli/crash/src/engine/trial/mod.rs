//! A trial is one scenario while it runs: its cluster, the copies of the application, the feeder,
//! and the readers of results and of the tap. It collects what they see in a [`Run`].
//!
//! None of these parts has a task of its own. They all move in [`Trial::wait`], so between two waits
//! a script sees a state that stands still.
//!
//! `copies` starts and signals the application, `progress` measures how far it has got, and
//! `time_skips` spares it the timeouts of dead copies.

mod copies;
mod progress;
mod time_skips;

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use kraft_base::faults::Orders;
use kraft_base::tap::{Entry, Event, LOOKING_CLIENT, TapKind, TapReader};
use kraft_client::{Client, ClientOptions};
use kraft_local::cluster::{Ephemeral, REPORT_TAP, open_tap, order};
use kraft_output::{Context, Failure};
use kraft_verdict::Observer;

use super::feeder::Feeder;
use super::input::Input;
use super::now_ms;
use super::output_command::OutputCommand;
use super::process::{last_lines, last_lines_of};
use super::shell::Environment;
use super::topics::{Reach, TopicReader};
use crate::judge::{Activity, Actor, Output, Run, Scenario};
use crate::plan::Plan;
pub(super) use copies::AppCopy;
use copies::Copies;

/// A wait moves all parts once in this time.
const TICK: Duration = Duration::from_millis(15);

/// What a script waits for.
pub(super) type Condition<'a> = &'a dyn Fn(&Trial<'_>) -> bool;

pub(super) struct Trial<'a> {
    pub plan: &'a Plan<'a>,
    pub input: &'a Input,
    pub cluster: &'a Ephemeral,
    /// The facts so far.
    pub run: Run,
    pub feeder: Feeder<'a>,
    pub copies: Copies,
    /// How often the results have changed.
    pub output_changes: usize,
    environment: Environment,
    /// kraft's own client, whose requests the tap's readers leave out.
    client: Client,
    tap: TapReader,
    /// It makes the report from the same entries as the run's activity.
    observer: Observer,
    input_reader: TopicReader,
    /// It has no topics unless the results are records.
    output_reader: TopicReader,
    output_command: Option<OutputCommand<'a>>,
}

impl<'a> Trial<'a> {
    /// Runs `--reset`, and prepares all but the application.
    pub(super) async fn open(
        plan: &'a Plan<'a>,
        cluster: &'a Ephemeral,
        input: &'a Input,
        scenario: Scenario,
    ) -> Result<Trial<'a>, Failure> {
        let environment = Environment::create(cluster, plan.start_limit())?;
        if let Some(script) = plan.reset {
            let reset = environment.run("--reset", script).await?;
            if !reset.status.success() {
                return Err(reset.failure());
            }
        }
        let options = cluster.cluster.client_options();
        let client = Client::new(ClientOptions { client_id: LOOKING_CLIENT.to_owned(), ..options });
        let registry = cluster.cluster.own_registry(&cluster.dir)?;
        let registry = registry.as_ref();
        let feeder = Feeder::open(&client, registry, plan, input).await?;
        let mut input_topics = BTreeSet::new();
        input_topics.extend(input.topic_names());
        let output = &plan.criteria.output;
        let mut trial = Trial {
            plan,
            input,
            cluster,
            run: Run {
                scenario,
                activity: Activity::new(input_topics, now_ms()),
                ..Run::default()
            },
            feeder,
            copies: Copies::new(),
            output_changes: 0,
            environment,
            tap: open_tap(&cluster.dir, &cluster.cluster, REPORT_TAP, TapKind::Conduct)?,
            observer: Observer::default(),
            input_reader: TopicReader::new(&client, registry, input.topic_names()),
            output_reader: TopicReader::new(&client, registry, output.topics().to_vec()),
            output_command: match output {
                Output::Command(script) => Some(OutputCommand::new(script)),
                Output::Topics(_) | Output::Unseen => None,
            },
            client,
        };
        trial.refuse_old_results().await?;
        Ok(trial)
    }

    /// The results of an earlier scenario would hide those that this one loses. What is left after
    /// `--reset` is there on purpose.
    async fn refuse_old_results(&mut self) -> Result<(), Failure> {
        let Some(command) = &mut self.output_command else { return Ok(()) };
        command.read_old(&self.environment, &mut self.run.output).await?;
        if self.plan.reset.is_some() {
            return Ok(());
        }
        let Some(mut example) = self.run.output.first() else { return Ok(()) };
        if let Some(rule) = &self.plan.criteria.id {
            let with_id = self.run.output.iter().find(|line| rule.id_of(line).is_some());
            example = with_id.unwrap_or(example);
        }
        Err(Failure::new("there are results before the application has started")
            .because(format!("--output-command prints {example}"))
            .next("print no header (psql -At). Let the application write into $KRAFT_SCRATCH, or remove its results with --reset CMD"))
    }

    /// Keeps all parts going until the condition holds. Returns false if `limit` comes first.
    pub(super) async fn wait(
        &mut self,
        limit: Duration,
        condition: Condition<'_>,
    ) -> Result<bool, Failure> {
        let began = Instant::now();
        loop {
            self.read_tap()?;
            if condition(self) {
                return Ok(true);
            }
            if began.elapsed() >= limit {
                return Ok(false);
            }
            tokio::time::sleep(TICK).await;
            self.read_tap()?;
            self.supervise().await?;
            self.feeder.flow().await?;
            self.poll_output().await?;
        }
    }

    /// Waits without a limit, for a condition that kraft itself brings about.
    pub(super) async fn wait_until(&mut self, condition: Condition<'_>) -> Result<(), Failure> {
        self.wait(Duration::MAX, condition).await?;
        Ok(())
    }

    /// Keeps all parts going for this time.
    pub(super) async fn pass(&mut self, time: Duration) -> Result<(), Failure> {
        self.wait(time, &|_| false).await?;
        Ok(())
    }

    async fn poll_output(&mut self) -> Result<(), Failure> {
        let results = &mut self.run.output;
        let has_changed = match &mut self.output_command {
            Some(command) => command.poll(&self.environment, results)?,
            None => self.output_reader.read(Reach::Arrived, results).await?,
        };
        self.output_changes += usize::from(has_changed);
        Ok(())
    }

    fn read_tap(&mut self) -> Result<(), Failure> {
        loop {
            for entry in self.tap.read().doing(|| "cannot observe the cluster".to_owned())? {
                self.observer.see(&entry);
                self.run.activity.see(&entry);
            }
            if self.tap.is_at_end() {
                return Ok(());
            }
        }
    }

    /// Notes for the timeline what kraft does to the application or to the brokers.
    pub(super) fn note(&mut self, target: Actor, text: &str) {
        // What has happened before must come first. An error of the tap shows at the next wait.
        let _ = self.read_tap();
        self.run.activity.note_action(now_ms(), Actor::Kraft, target, text.to_owned());
    }

    /// Changes the faults that the brokers inject, such as held requests and errors. The change is
    /// in force on all running nodes when this returns.
    pub(super) fn order(&self, change: impl FnOnce(&mut Orders)) -> Result<(), Failure> {
        order(&self.cluster.dir, &self.cluster.cluster, change)
    }

    /// Ends all injected faults. A held request goes on, unless its client has gone.
    pub(super) fn heal(&self) -> Result<(), Failure> {
        self.order(Orders::heal)
    }

    /// Reads back all that was fed, with its offsets.
    pub(super) async fn read_all_input(&mut self) -> Result<(), Failure> {
        self.feeder.flush().await?;
        self.input_reader.read(Reach::End, &mut self.run.input).await?;
        Ok(())
    }

    /// Reads all results that exist now.
    pub(super) async fn read_all_output(&mut self) -> Result<(), Failure> {
        let results = &mut self.run.output;
        match &mut self.output_command {
            Some(command) => command.read_all(&self.environment, results).await,
            None => self.output_reader.read(Reach::End, results).await.map(drop),
        }
    }

    /// Returns the last lines that the application has printed.
    pub(super) fn last_log_lines(&self) -> Vec<String> {
        last_lines_of(&self.log_path())
    }

    /// Collects the last facts, when no copy runs any more.
    pub(super) async fn finish(mut self) -> Result<Run, Failure> {
        self.skip_time_of_dead().await;
        self.read_committed_offsets().await?;
        self.read_tap()?;
        self.read_all_output().await?;
        self.make_report();
        self.run.log = self.last_log_lines();
        self.run_check().await?;
        Ok(self.run)
    }

    fn make_report(&mut self) {
        // Some findings are certain only when the observer knows that all clients have ended.
        let at_ms = now_ms();
        let event = Event::Question { number: 0, has_ended: true };
        self.observer.see(&Entry { at_ms, node: -1, connection: 0, client: String::new(), event });
        self.run.report = self.observer.report(at_ms).findings;
    }

    async fn run_check(&mut self) -> Result<(), Failure> {
        let Some(script) = &self.plan.criteria.check else { return Ok(()) };
        let check = self.environment.run("--check", script).await?;
        // A mistyped command says nothing about the application.
        if check.could_not_start() {
            return Err(check.failure());
        }
        if !check.status.success() {
            let printed = format!("{}\n{}", check.stdout, check.stderr);
            self.run.failed_check = Some(last_lines(&printed).join("\n"));
        }
        Ok(())
    }
}
