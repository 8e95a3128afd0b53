//! The state of processes on systems without `/proc`, such as macOS: from `ps`.
//!
//! Starting `ps` takes milliseconds, and the live page asks about all nodes many times a second. So
//! one call covers all processes of interest, and its answer is used for a moment.

use std::collections::BTreeMap;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use kraft_model::collect::CollectByInsert;

const PROGRAM: &str = "/bin/ps";

/// How long an answer is used. The system does not reuse a pid so soon.
const FRESH: Duration = Duration::from_millis(50);

const MONTHS: [&str; 12] =
    ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

/// What the system says about a pid.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Seen {
    /// The letter that `ps` shows.
    pub state: char,
    pub start_time: u64,
}

struct Answer {
    processes: BTreeMap<i32, Seen>,
    valid_until: Option<Instant>,
}

fn last_answer() -> MutexGuard<'static, Answer> {
    static LAST: Mutex<Answer> =
        Mutex::new(Answer { processes: BTreeMap::new(), valid_until: None });
    LAST.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Examines a process that exists. Its start time is in UTC, as the number YYYYMMDDhhmmss.
pub(super) fn stat(pid: i32) -> Result<Seen, String> {
    let mut last = last_answer();
    let is_fresh = last.valid_until.is_some_and(|until| Instant::now() < until);
    if !is_fresh || !last.processes.contains_key(&pid) {
        let others = last.processes.keys().filter(|other| **other != pid);
        let pids: Vec<String> = others.chain([&pid]).map(i32::to_string).collect();
        last.processes = ask(PROGRAM, &pids.join(","))?;
        last.valid_until = Some(Instant::now() + FRESH);
    }
    last.processes.get(&pid).copied().ok_or_else(|| format!("{PROGRAM} does not show it"))
}

/// The next question goes to `ps`, because a signal has changed a state.
pub(super) fn expire() {
    last_answer().valid_until = None;
}

fn ask(program: &str, pids: &str) -> Result<BTreeMap<i32, Seen>, String> {
    let mut ps = Command::new(program);
    ps.args(["-o", "pid=", "-o", "state=", "-o", "lstart=", "-p", pids]);
    // All users must get the same text, and Ctrl-C must not make a process look dead.
    ps.env_clear().env("LC_ALL", "C").env("TZ", "UTC0").process_group(0);
    let output = ps.output().map_err(|error| format!("cannot run {program}: {error}"))?;
    let processes = String::from_utf8_lossy(&output.stdout)
        .lines()
        .filter_map(parse)
        .collect_by_insert::<BTreeMap<_, _>>();
    if processes.is_empty() && !output.status.success() {
        let said = String::from_utf8_lossy(&output.stderr);
        return Err(format!("{program} has failed ({}) {said}", output.status).trim().to_owned());
    }
    Ok(processes)
}

/// `  412 Ss   Tue Mar  3 09:05:07 2026`
fn parse(line: &str) -> Option<(i32, Seen)> {
    let words: Vec<&str> = line.split_whitespace().collect();
    let [pid, state, _, month, day, time, year] = words[..] else { return None };
    let month = MONTHS.iter().position(|name| *name == month)? + 1;
    let start_time = format!("{year}{month:02}{day:0>2}{}", time.replace(':', ""));
    let seen = Seen { state: state.chars().next()?, start_time: start_time.parse().ok()? };
    Some((pid.parse().ok()?, seen))
}

#[cfg(test)]
mod tests {
    use std::process::Stdio;

    use rustix::process::{Pid, Signal, kill_process};

    use super::*;

    #[test]
    fn a_line_in_the_format_of_macos_is_read() {
        let line = "  412 Ts+  Tue Mar  3 09:05:07 2026    ";
        assert_eq!(parse(line), Some((412, Seen { state: 'T', start_time: 20_260_303_090_507 })));
        assert_eq!(parse("ps: illegal option"), None);
    }

    #[test]
    fn ps_follows_a_process_through_a_pause_to_its_end() {
        let mut child = Command::new("cat").stdin(Stdio::piped()).spawn().expect("cat runs");
        let pid = Pid::from_child(&child);
        let number = pid.as_raw_nonzero().get();
        let Seen { start_time, .. } =
            stat(number).expect("/bin/ps is installed, and knows the process");
        for (signal, state) in [(Signal::STOP, 'T'), (Signal::CONT, 'S'), (Signal::KILL, 'Z')] {
            kill_process(pid, signal).expect("it exists");
            let deadline = Instant::now() + Duration::from_secs(60);
            while stat(number) != Ok(Seen { state, start_time }) {
                assert!(Instant::now() < deadline, "{:?} instead of {state}", stat(number));
                std::thread::yield_now();
            }
            assert!(stat(std::process::id().cast_signed()).is_ok(), "one call covers both");
        }
        child.wait().expect("it has ended");
        expire();
        assert!(stat(number).is_err());
    }

    #[test]
    fn a_ps_that_fails_is_an_error_that_names_it() {
        for program in ["/no/such/ps", "false"] {
            assert!(ask(program, "1").is_err_and(|why| why.contains(program)), "{program}");
        }
    }
}
