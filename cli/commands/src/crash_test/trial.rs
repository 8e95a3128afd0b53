//! One scenario's cluster, application, input and output. Whoever waits here keeps all of them going.

use std::collections::BTreeMap;
use std::fs;
use std::process::ExitStatus;
use std::time::{Duration, Instant};

use kraft_base::faults::Orders;
use kraft_base::tap::{Entry, Event, LOOKING_CLIENT, TapKind, TapReader};
use kraft_client::{Client, ClientError, ClientOptions};
use kraft_formats::moment::now_ms;
use kraft_local::cluster::{Ephemeral, REPORT_TAP, advance, end_sessions, open_tap, order};
use kraft_output::{Context, Failure};
use kraft_verdict::Observer;
use kraft_verdict::crash::{Activity, Actor, Judge, Partition, Run, Scenario, Signs};

use super::args::CrashTestArgs;

use super::feeder::Feeder;
use super::input::Input;
use super::process::{Environment, ProcessGroup, last_lines, last_lines_of};
use super::results::{Lines, Topics};
use crate::run::VARIABLES;
use crate::schemas::own_registry;

const TICK: Duration = Duration::from_millis(15);
/// More than any `session.timeout.ms`.
const SESSION_MS: u64 = 3_600_000;
/// For brokers to notice that a process has closed its connections.
const CLOSING: Duration = Duration::from_millis(50);
const SKIPPING: Duration = Duration::from_secs(30);
/// An application that reads only some partitions is ready so long after it has asked for the first one.
const SOME_PARTITIONS: Duration = Duration::from_secs(6);

/// Of one copy of the application.
#[derive(Default)]
pub(super) enum State {
    #[default]
    Stopped,
    Running(ProcessGroup),
    Stopping(ProcessGroup, Instant),
    /// It has ended by itself, and starts again then.
    Exited(Instant),
}

pub(super) struct Trial<'a> {
    pub args: &'a CrashTestArgs,
    pub cluster: &'a Ephemeral,
    pub environment: Environment,
    pub run: Run,
    pub feeder: Feeder<'a>,
    pub copies: [State; 2],
    /// `KRAFT_COPY` of the first copy.
    pub first_number: usize,
    /// The last start of a copy.
    pub started: Instant,
    /// The last end of one.
    pub died_ms: Option<i64>,
    pub last_exit: Option<ExitStatus>,
    /// A signal has not reached a copy. A fault that has not happened proves nothing, so the trial ends with this.
    pub refusal: Option<Failure>,
    pub output_changes: usize,
    client: Client,
    tap: TapReader,
    observer: Observer,
    inputs: Topics,
    outputs: Topics,
    lines: Option<Lines<'a>>,
}

impl<'a> Trial<'a> {
    /// Prepares all but the application.
    pub(super) async fn open(
        args: &'a CrashTestArgs,
        cluster: &'a Ephemeral,
        input: &'a Input,
        scenario: Scenario,
    ) -> Result<Trial<'a>, Failure> {
        let (dir, bootstrap) = (cluster.dir.clone(), cluster.cluster.bootstrap().join(","));
        let scratch = dir.join("scratch");
        fs::create_dir(&scratch).doing(|| format!("cannot create '{}'", scratch.display()))?;
        let mut variables = Vec::from(VARIABLES.map(|name| (name, bootstrap.clone())));
        variables.extend(
            [("KRAFT_DIR", &dir), ("KRAFT_SCRATCH", &scratch)]
                .map(|(name, path)| (name, path.display().to_string())),
        );
        variables.extend(cluster.cluster.registry_variables(&dir));
        variables.extend(kraft_local::cluster::proxy_exceptions());
        let environment = Environment { dir, variables, limit: 2 * args.patience };
        if let Some(reset) = &args.reset {
            let printed = environment.shell("--reset", reset)?.wait().await?;
            printed.status.success().then_some(()).ok_or_else(|| printed.failure("--reset"))?;
        }
        let client = Client::new(ClientOptions {
            client_id: LOOKING_CLIENT.to_owned(),
            ..cluster.cluster.client_options()
        });
        let registry = own_registry(&cluster.dir, &cluster.cluster)?;
        let feeder = Feeder::open(&client, registry.as_ref(), &args.new, input).await?;
        let activity = Activity::new(input.topics.keys().cloned().collect(), now_ms() as i64);
        let mut trial = Trial {
            args,
            cluster,
            run: Run { scenario, activity, ..Run::default() },
            feeder,
            copies: Default::default(),
            first_number: 1,
            started: Instant::now(),
            died_ms: None,
            last_exit: None,
            refusal: None,
            output_changes: 0,
            tap: open_tap(&cluster.dir, &cluster.cluster, REPORT_TAP, TapKind::Conduct)?,
            observer: Observer::default(),
            inputs: Topics::new(&client, registry.as_ref(), input.topics.keys()),
            outputs: Topics::new(&client, registry.as_ref(), &args.output_topic),
            lines: args.output_command.as_deref().map(Lines::new),
            environment,
            client,
        };
        trial.refuse_old_results().await.map(|()| trial)
    }

    async fn refuse_old_results(&mut self) -> Result<(), Failure> {
        let Some(lines) = &mut self.lines else { return Ok(()) };
        // It may fail, because the file or the table does not exist yet.
        drop(lines.read(&self.environment, &mut self.run.output, false).await?);
        let has_id = |it: &&_| self.args.id.as_ref().and_then(|id| id.of(it)).is_some();
        match self.run.output.iter().find(has_id).or(self.run.output.first()).filter(|_| self.args.reset.is_none()) {
            None => Ok(()),
            Some(old) => Err(Failure::new("there are results before the application has started")
                .because(format!("--output-command prints {old}"))
                .next("print no header (psql -At). Let the application write into $KRAFT_SCRATCH, or remove its results with --reset CMD")),
        }
    }

    /// Returns false if `limit` comes first.
    pub(super) async fn wait(
        &mut self,
        limit: Duration,
        is_over: &dyn Fn(&Trial<'_>) -> bool,
    ) -> Result<bool, Failure> {
        let began = Instant::now();
        loop {
            self.read_tap()?;
            if is_over(self) || began.elapsed() >= limit {
                return Ok(is_over(self));
            }
            tokio::time::sleep(TICK).await;
            self.read_tap()?;
            self.supervise().await?;
            self.feeder.flow().await?;
            let mut has_changed = self.outputs.read(&mut self.run.output, false).await?;
            if let Some(lines) = &mut self.lines {
                has_changed |= lines.look(&self.environment, &mut self.run.output)?;
            }
            self.output_changes += usize::from(has_changed);
        }
    }

    pub(super) async fn pass(&mut self, time: Duration) -> Result<(), Failure> {
        self.wait(time, &|_| false).await.map(drop)
    }

    pub(super) fn read_tap(&mut self) -> Result<(), Failure> {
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

    /// Notes what kraft does.
    pub(super) fn act(&mut self, to: Actor, text: String) {
        // What has happened before comes first. An error shows at the next look.
        let _ = self.read_tap();
        self.run.activity.acted(now_ms() as i64, Actor::Kraft, to, text);
    }

    pub(super) fn order(&self, change: impl FnOnce(&mut Orders)) -> Result<(), Failure> {
        order(&self.cluster.dir, &self.cluster.cluster, change)
    }

    /// Waits until the copy that has started last reads the input. False if it does not.
    pub(super) async fn await_readiness(&mut self) -> Result<bool, Failure> {
        let (exits, partitions) = (self.run.exits, self.feeder.topics.values().sum());
        let has_asked = |it: &Trial<'_>| !it.run.activity.asked.is_empty();
        self.wait(2 * self.args.patience, &|it| has_asked(it) || it.run.exits >= exits + 3).await?;
        let is_ready = has_asked(self);
        if is_ready {
            self.wait(SOME_PARTITIONS, &|it| {
                it.run.activity.asked.len() >= partitions || it.run.exits > exits
            })
            .await?;
        }
        Ok(is_ready)
    }

    /// Ends the sessions of members that have gone, also in a living process, and the transactions of copies that have died.
    /// If that fails, they end in real time.
    pub(super) async fn skip_dead_time(&mut self) {
        tokio::time::sleep(CLOSING).await;
        drop(end_sessions(&self.cluster.dir, &self.cluster.cluster, SESSION_MS, false, SKIPPING));
        // The transaction of a living copy would time out, too.
        let is_safe =
            |died_ms: &i64| !self.is_anything_running() || now_ms() as i64 - died_ms > 1_000;
        if let Some(died_ms) = self.died_ms.filter(is_safe) {
            self.skip_transactions(died_ms, 0).await;
        }
    }

    /// The same for the only copy, which is frozen, and for its locks in share groups.
    pub(super) async fn skip_frozen_time(&mut self) {
        tokio::time::sleep(2 * CLOSING).await;
        drop(end_sessions(&self.cluster.dir, &self.cluster.cluster, SESSION_MS, true, SKIPPING));
        let locks_ms = if self.run.activity.share_groups.is_empty() { 0 } else { 61_000 };
        self.skip_transactions(i64::MAX, locks_ms).await;
    }

    /// Returns whether time was skipped.
    pub(super) async fn skip_transactions(
        &mut self,
        begun_before_ms: i64,
        at_least_ms: i32,
    ) -> bool {
        let all = match self.run.activity.habits.has_transactions {
            true => self.client.transactions().await.unwrap_or_default(),
            false => Vec::new(),
        };
        let open =
            all.iter().filter(|it| it.state == "Ongoing" && it.started_ms <= Some(begun_before_ms));
        let by_ms = open.map(|it| it.timeout_ms).fold(at_least_ms, i32::max);
        if by_ms > 0 {
            // The skip compacts topics.
            let has_changed = self.outputs.read(&mut self.run.output, true).await;
            self.output_changes += usize::from(has_changed.unwrap_or(true));
            drop(self.inputs.read(&mut self.run.input, true).await);
            drop(advance(
                &self.cluster.dir,
                &self.cluster.cluster,
                by_ms.unsigned_abs().into(),
                SKIPPING,
            ));
        }
        by_ms > 0
    }

    /// Reads back what was fed.
    pub(super) async fn read_input(&mut self) -> Result<(), Failure> {
        self.feeder.flush().await?;
        self.inputs.read(&mut self.run.input, true).await.map(drop)
    }

    /// Reads all results that there are now.
    pub(super) async fn read_output(&mut self) -> Result<(), Failure> {
        self.outputs.read(&mut self.run.output, true).await?;
        let Some(lines) = &mut self.lines else { return Ok(()) };
        lines.read(&self.environment, &mut self.run.output, true).await?.map(drop)
    }

    /// `missing` is left to the caller, because it takes a comparison.
    pub(super) async fn signs(&mut self) -> Result<Signs, Failure> {
        self.run.committed =
            self.committed().await.doing(|| "cannot read the offsets of its groups".to_owned())?;
        let Run { activity, committed, input, .. } = &self.run;
        let ends = BTreeMap::from_iter(
            input
                .iter()
                .filter_map(|it| it.place.as_ref())
                .map(|(partition, offset)| (partition, offset + 1)),
        );
        let is_covered = |by: &BTreeMap<Partition, i64>, (partition, end): (&Partition, &i64)| {
            by.get(partition) >= Some(end)
        };
        // Those that it writes for itself. Kafka Streams reads a changelog only to restore its state.
        let mut own = activity
            .written
            .iter()
            .filter(|(it, _)| activity.fetched.contains_key(*it) && !it.0.ends_with("-changelog"));
        Ok(Signs {
            missing: None,
            output_changes: self.output_changes,
            deliveries: activity.deliveries,
            most_deliveries: activity.most_deliveries,
            position: committed
                .values()
                .chain(activity.fetched.iter().filter(|it| ends.contains_key(it.0)).map(|it| it.1))
                .sum(),
            is_committed: ends.iter().all(|(it, end)| is_covered(committed, (it, end)))
                && own.all(|it| is_covered(committed, it)),
            is_all_fetched: ends.iter().all(|(it, end)| is_covered(&activity.fetched, (it, end))),
            exits: self.run.exits,
            is_starting: activity.asked.is_empty()
                && self.started.elapsed() < 2 * self.args.patience,
        })
    }

    async fn committed(&self) -> Result<BTreeMap<Partition, i64>, ClientError> {
        let mut all = Vec::new();
        for group in &self.run.activity.groups {
            let offsets = self.client.committed_offsets(group).await?;
            all.extend(offsets.into_iter().map(|it| ((it.topic, it.partition), it.offset)));
        }
        for group in &self.run.activity.share_groups {
            let offsets = self.client.share_offsets(group).await?;
            all.extend(offsets.into_iter().map(|it| ((it.topic, it.partition), it.start)));
        }
        // The lowest comes last, and stays.
        all.sort_by_key(|it| std::cmp::Reverse(it.1));
        Ok(all.into_iter().filter(|it| it.1 >= 0).collect())
    }

    pub(super) fn missing(&self, judge: &Judge) -> Option<usize> {
        judge.missing(&self.run).filter(|_| self.args.has_output())
    }

    /// No copy runs any more.
    pub(super) async fn finish(mut self) -> Result<Run, Failure> {
        self.skip_dead_time().await;
        self.signs().await?;
        self.read_tap()?;
        self.read_output().await?;
        let at_ms = now_ms() as i64;
        let event = Event::Question { number: 0, has_ended: true };
        self.observer.see(&Entry { at_ms, node: -1, connection: 0, client: String::new(), event });
        self.run.findings = self.observer.report(at_ms).findings;
        self.run.log = last_lines_of(&self.log());
        if let Some(check) = &self.args.check {
            let printed = self.environment.shell("--check", check)?.wait().await?;
            if matches!(printed.status.code(), Some(126 | 127)) {
                return Err(printed.failure("--check"));
            }
            let said = || last_lines(&format!("{}\n{}", printed.output, printed.errors)).join("\n");
            self.run.failed_check = (!printed.status.success()).then(said);
        }
        Ok(self.run)
    }
}
