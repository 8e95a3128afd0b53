//! Repeats the health check of a container, for tests that wait until it is healthy.
//!
//! The check runs as an `exec`. Unlike Docker, kraft repeats it quickly until the first verdict,
//! because the intervals that tests name are made for the start of a JVM.

use std::collections::VecDeque;
use std::process::Stdio;
use std::rc::Rc;
use std::time::{Duration, Instant};

use kraft_formats::moment::now_ms;
use kraft_output::warn;
use kraft_shell::lack_in;
use rustix::process::Signal;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::Container;
use super::kind::Kind;
use super::launch::IS_HEALTH_CHECK;
use super::process::wait_for_exit;
use super::spec::{ExecSpec, HealthCheck, Words};
use crate::task::Task;

/// The pause between checks while the container is starting.
const STARTING_INTERVAL: Duration = Duration::from_millis(100);
/// Docker keeps as many results.
const KEPT_RESULTS: usize = 5;
/// Docker reports this exit code for a check that could not run, or has not ended in time.
const NOT_COMPLETED: i32 = -1;

pub(crate) struct Health {
    status: Status,
    /// How many checks have failed since the last success.
    pub failing_streak: u64,
    /// The last results, oldest first.
    pub results: VecDeque<CheckResult>,
}

#[derive(Clone, Copy, PartialEq)]
enum Status {
    Starting,
    Healthy,
    Unhealthy,
}

pub(crate) struct CheckResult {
    pub started_ms: u64,
    pub finished_ms: u64,
    pub exit_code: i32,
    pub output: String,
}

/// The `Healthcheck` in the request for a container, with Docker's defaults.
struct Settings {
    check: ExecSpec,
    interval: Duration,
    timeout: Duration,
    start_period: Duration,
    retries: u64,
}

impl Settings {
    /// Returns `None` if the container has no check.
    fn read(healthcheck: &HealthCheck) -> Option<Settings> {
        let HealthCheck { test: Words(test), interval, timeout, start_period, retries } =
            healthcheck;
        let words = match test.split_first()? {
            (form, words) if form == "CMD" => words.to_vec(),
            (form, words) if form == "CMD-SHELL" => vec!["sh".into(), "-c".into(), words.join(" ")],
            _ => return None,
        };
        let or_usual = |nanoseconds: u64| match nanoseconds {
            0 => Duration::from_secs(30),
            _ => Duration::from_nanos(nanoseconds),
        };
        Some(Settings {
            check: ExecSpec { cmd: Words(words), ..ExecSpec::default() },
            interval: or_usual(*interval),
            timeout: or_usual(*timeout),
            start_period: Duration::from_nanos(*start_period),
            retries: if *retries == 0 { 3 } else { *retries },
        })
    }

    /// How long Docker would take to call a starting container unhealthy. The quick checks must not
    /// use up its retries sooner.
    fn time_to_start(&self) -> Duration {
        self.interval.saturating_mul(self.retries as u32).saturating_add(self.start_period)
    }
}

impl Health {
    fn record(&mut self, result: CheckResult, settings: &Settings, since_start: Duration) {
        if result.exit_code == 0 {
            self.failing_streak = 0;
            self.status = Status::Healthy;
        } else {
            self.failing_streak += 1;
            let may_still_start =
                self.status == Status::Starting && since_start < settings.time_to_start();
            if self.failing_streak >= settings.retries && !may_still_start {
                self.status = Status::Unhealthy;
            }
        }
        if self.results.len() == KEPT_RESULTS {
            self.results.pop_front();
        }
        self.results.push_back(result);
    }
}

/// The health of a container in Docker's words.
pub(crate) fn status(container: &Container) -> &'static str {
    let Some(health) = &*container.health.borrow() else { return "none" };
    if !container.is_running() || container.is_paused.get() {
        return "unhealthy";
    }
    match health.status {
        Status::Starting => "starting",
        Status::Healthy => "healthy",
        Status::Unhealthy => "unhealthy",
    }
}

/// Starts the checks of a container that has just started, if it has any. They end when it stops.
pub(crate) fn start_checks(container: &Rc<Container>) {
    let Some(settings) = Settings::read(&container.spec.healthcheck) else { return };
    let health = Health { status: Status::Starting, failing_streak: 0, results: VecDeque::new() };
    container.health.replace(Some(health));
    let checks = Task::spawn(repeat_checks(Rc::clone(container), settings));
    container.tasks.borrow_mut().push(checks);
}

async fn repeat_checks(container: Rc<Container>, settings: Settings) {
    let began = Instant::now();
    let mut pause = STARTING_INTERVAL;
    let mut has_warned = false;
    loop {
        sleep(pause).await;
        container.wait_at_gate().await;
        if container.is_paused.get() {
            continue;
        }
        let result = check(&container, &settings).await;
        // Without a warning, the test would only say that its time is over, or trust the check.
        if lack_in(&result.output).is_some() && !has_warned {
            let (image, why) = (&container.spec.image, result.output.trim_end());
            let verdict = if result.exit_code == 0 { "passes without a command" } else { "fails" };
            // Still true: the check keeps its exit code. For `compose up --wait` this is a gap.
            warn(format!("the health check of {image} {verdict}: {why}"));
            has_warned = true;
        }
        let before = status(&container);
        if let Some(health) = &mut *container.health.borrow_mut() {
            health.record(result, &settings, began.elapsed());
        }
        if status(&container) != before {
            container.announce(&format!("health_status: {}", status(&container)));
            pause = settings.interval;
        }
    }
}

/// Runs the check once.
async fn check(container: &Container, settings: &Settings) -> CheckResult {
    let started_ms = now_ms();
    let result =
        |exit_code, output| CheckResult { started_ms, finished_ms: now_ms(), exit_code, output };
    if container.kind == Kind::Ui {
        return result(0, "kraft's page stands in, so the UI's own check does not run".to_owned());
    }
    let output = watch::Sender::default();
    let mut shell = container.shell_for(&settings.check);
    shell.env(IS_HEALTH_CHECK, "1");
    let process = match container.exec(shell, Stdio::null(), &output) {
        Ok(process) => process,
        Err(error) => return result(NOT_COMPLETED, error.to_string()),
    };
    let Ok(exit_code) = timeout(settings.timeout, wait_for_exit(&output)).await else {
        let mut why = format!("the health check has not ended after {:?}", settings.timeout);
        if let Err(failure) = process.send(Signal::KILL) {
            why += &format!("\n{failure}");
        }
        return result(NOT_COMPLETED, why);
    };
    result(exit_code, output.borrow().text())
}
