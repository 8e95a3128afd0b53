//! The process that reads a cluster's tap for its report. It outlives `kraft up --detach`, and ends with the supervisor
//! or the directory.

use std::fs;
use std::io::{BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use kraft_base::tap::{Event, TapKind};
use kraft_local::cluster::{
    ProcessId, REPORT_TAP, SupervisorState, answer_path, has_report, open_tap,
};
use kraft_local::program::this_binary;
use kraft_local::target::Dir;
use kraft_output::{Context, Failure, line};
use kraft_verdict::Observer;

const POLL: Duration = Duration::from_millis(20);

/// Keep the report of a cluster (--report starts this)
#[derive(Debug, clap::Args)]
pub struct ObserveArgs {
    #[command(flatten)]
    dir: Dir,
}

fn failed() -> String {
    "cannot observe the cluster".to_owned()
}

/// Returns when the clients are observed.
pub(crate) fn start(dir: &Path) -> Result<(), Failure> {
    if has_report(dir) {
        return Ok(());
    }
    let mut command = Command::new(this_binary()?);
    command.args(["observe", "--dir"]).arg(dir).process_group(0);
    let mut child = command
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .doing(failed)?;
    match child.stdout.take().and_then(|output| BufReader::new(output).lines().next()) {
        Some(_) => Ok(()),
        None => Err(Failure::new(failed())
            .because(String::from_utf8_lossy(&child.wait_with_output().doing(failed)?.stderr))),
    }
}

pub fn observe(args: &ObserveArgs) -> Result<(), Failure> {
    let dir = &args.dir.dir;
    let supervisor = SupervisorState::load_supervisor(dir)?.running();
    let (mut tap, mut observer) =
        (open_tap(dir, &args.dir.running()?, REPORT_TAP, TapKind::Conduct)?, Observer::default());
    line("ready")?;
    while supervisor.is_some_and(ProcessId::is_alive) && dir.exists() {
        for entry in tap.read().doing(failed)? {
            observer.see(&entry);
            if let Event::Question { number, .. } = entry.event {
                let path = answer_path(dir, number);
                let (new, report) =
                    (path.with_extension("new"), serde_json::json!(observer.report(entry.at_ms)));
                fs::write(&new, report.to_string())
                    .and_then(|()| fs::rename(new, path))
                    .doing(failed)?;
            }
        }
        if tap.is_at_end() {
            std::thread::sleep(POLL);
        }
    }
    Ok(())
}
