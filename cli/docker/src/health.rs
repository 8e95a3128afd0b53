//! The health check of a container.

use std::collections::VecDeque;
use std::process::Stdio;
use std::rc::Rc;
use std::time::{Duration, Instant};

use kraft_formats::moment::now_ms;
use kraft_output::notice;
use rustix::process::Signal;
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use crate::container::{Checked, Container, Health};
use crate::http::{text, texts};
use crate::ports::Task;
use crate::process::ended;

/// Until the first check passes. The intervals that tests name are made for a JVM's start.
const FIRST_CHECKS: Duration = Duration::from_millis(100);
/// As in Docker.
const KEPT_RESULTS: usize = 5;

/// Starts the checks, if the container has any.
pub(crate) fn start(container: &Rc<Container>) {
    let command = match texts(&container.request["Healthcheck"]["Test"])[..] {
        ["CMD", ref words @ ..] => json!({ "Cmd": words }),
        ["CMD-SHELL", ref words @ ..] => json!({ "Cmd": ["sh", "-c", words.join(" ")] }),
        _ => return,
    };
    let health = Health { status: "starting", failures: 0, results: VecDeque::new() };
    container.health.replace(Some(health));
    container.keep(Task::spawn(repeat(Rc::clone(container), command)));
}

async fn repeat(container: Rc<Container>, command: Value) {
    let setting = |name: &str| container.request["Healthcheck"][name].as_u64().filter(|it| *it > 0);
    let time =
        |name, seconds| setting(name).map_or(Duration::from_secs(seconds), Duration::from_nanos);
    let (interval, retries) = (time("Interval", 30), setting("Retries").unwrap_or(3));
    let patience = interval.saturating_mul(retries as u32).saturating_add(time("StartPeriod", 0));
    let (began, mut pause, mut has_warned) = (Instant::now(), FIRST_CHECKS, false);
    loop {
        sleep(pause).await;
        container.pass_gate().await;
        if container.is_paused.get() {
            continue;
        }
        let checked = check(&container, &command, time("Timeout", 30)).await;
        // The test would only say that its time is over.
        if checked.exit_code != 0 && checked.output.contains("--real-image") && !has_warned {
            let (image, why) = (text(&container.request["Image"]), checked.output.trim_end());
            notice(&format!("warning: the health check of {image} fails: {why}"));
            has_warned = true;
        }
        let mut health = container.health.borrow_mut();
        let Some(health) = health.as_mut() else { return };
        health.failures = if checked.exit_code == 0 { 0 } else { health.failures + 1 };
        let is_early = health.status == "starting" && began.elapsed() < patience;
        if health.failures == 0 {
            (health.status, pause) = ("healthy", interval);
        } else if health.failures >= retries && !is_early {
            (health.status, pause) = ("unhealthy", interval);
        }
        if health.results.len() == KEPT_RESULTS {
            health.results.pop_front();
        }
        health.results.push_back(checked);
    }
}

async fn check(container: &Container, command: &Value, limit: Duration) -> Checked {
    let (started_ms, output) = (now_ms(), watch::Sender::default());
    let (exit_code, output) = match container.exec(command, Stdio::null(), &output) {
        Ok(process) => match timeout(limit, ended(&output)).await {
            Ok(code) => (
                code,
                output.borrow().lines.iter().map(|it| String::from_utf8_lossy(&it.text)).collect(),
            ),
            Err(_) => {
                let refused =
                    process.send(Signal::KILL).err().map(|failure| format!("\n{failure}"));
                (
                    -1,
                    format!(
                        "the health check has not ended after {limit:?}{}",
                        refused.unwrap_or_default()
                    ),
                )
            }
        },
        Err(error) => (-1, error.to_string()),
    };
    Checked { started_ms, finished_ms: now_ms(), exit_code, output }
}
