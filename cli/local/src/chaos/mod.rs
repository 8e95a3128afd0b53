//! `kraft run --chaos`: one fault after the other, where the command works at that moment.
//!
//! Each fault is some ordinary `kraft` commands, which are run as processes. So the printed schedule is what has happened.

mod moves;
mod traffic;

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use kraft_base::tap::{TapKind, TapReader};
use kraft_output::{Context, Failure, counted, quoted};

use self::moves::{Deck, Step};
use self::traffic::Traffic;
use crate::cluster::{Cluster, faults_dir, open_tap};
use crate::program::this_binary;
use crate::target::REMOTE_VARIABLES;

const POLL: Duration = Duration::from_millis(5);
/// The milliseconds between two faults, in which clients get some work done.
const CALM: std::ops::Range<u64> = 400..900;
/// How long the next fault waits for a rebalance. That may need the session of a dead member to end, and each new
/// coordinator starts that session again: without this wait, such a group would hardly ever get any work done.
const REBALANCE: Duration = Duration::from_secs(10);

/// Files beside the orders: its tap, the request to end, and the faults afterwards.
const TAP: &str = "tap-chaos";
const END: &str = "chaos-end";
const SCHEDULE: &str = "chaos.json";

pub struct Chaos {
    stop: mpsc::Sender<()>,
    thread: JoinHandle<Schedule>,
}

/// The faults of a run.
#[derive(Default, serde::Serialize, serde::Deserialize)]
pub struct Schedule {
    pub seed: u64,
    pub faults: usize,
    /// Commands for a shell.
    #[serde(rename = "commands")]
    pub lines: Vec<String>,
    /// The kinds of work that have met no fault, such as "commits".
    pub(crate) unexercised: Vec<String>,
}

struct Injector {
    program: PathBuf,
    dir: PathBuf,
    tap: TapReader,
    traffic: Traffic,
    stopped: mpsc::Receiver<()>,
    schedule: Schedule,
    /// The end of the last command, or before that the first request.
    last: Option<Instant>,
}

impl Chaos {
    pub fn start(dir: &Path, cluster: &Cluster, seed: u64) -> Result<Chaos, Failure> {
        [END, SCHEDULE].iter().for_each(|name| drop(fs::remove_file(faults_dir(dir).join(name))));
        let (stop, stopped) = mpsc::channel();
        let mut injector = Injector {
            program: this_binary()?,
            dir: dir.to_owned(),
            tap: open_tap(dir, cluster, TAP, TapKind::Conduct)?,
            traffic: Traffic::default(),
            stopped,
            schedule: Schedule::empty(seed),
            last: None,
        };
        let thread = thread::spawn(move || {
            let mut deck = Deck::new(seed);
            while injector.inject(&mut deck).is_some() {}
            injector.schedule.unexercised = deck.unexercised();
            // Only `kraft report` would miss it.
            let _ = fs::write(
                faults_dir(&injector.dir).join(SCHEDULE),
                serde_json::json!(injector.schedule).to_string(),
            );
            injector.schedule
        });
        Ok(Chaos { stop, thread })
    }

    /// The last fault may still be in force.
    pub fn end(self) -> Schedule {
        drop(self.stop);
        self.thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    }
}

/// Short enough to be typed again.
pub fn seed(given: Option<u64>) -> u64 {
    given.unwrap_or_else(|| fastrand::u64(..1_000_000))
}

/// Ends the chaos of another process, if there is one.
pub fn end_in(dir: &Path) -> Result<(), Failure> {
    let place = faults_dir(dir);
    while File::open(place.join(TAP)).is_ok_and(|tap| TapReader::reads(&tap)) {
        fs::write(place.join(END), "").doing(|| "cannot end the chaos".to_owned())?;
        thread::sleep(POLL);
    }
    Ok(())
}

impl Schedule {
    pub fn empty(seed: u64) -> Schedule {
        Schedule { seed, unexercised: Deck::new(seed).unexercised(), ..Schedule::default() }
    }

    /// Adds the faults of one of several clusters.
    pub fn add(&mut self, cluster: &str, other: Schedule) {
        self.faults += other.faults;
        self.lines.extend(
            (other.faults > 0).then(|| format!("# {cluster}")).into_iter().chain(other.lines),
        );
        self.unexercised.retain(|it| other.unexercised.contains(it));
    }

    /// That of a chaos that has ended.
    pub fn load(dir: &Path) -> Option<Schedule> {
        serde_json::from_slice(&fs::read(faults_dir(dir).join(SCHEDULE)).ok()?).ok()
    }

    pub fn text(&self, with_commands: bool) -> String {
        let Schedule { seed, faults, lines, unexercised } = self;
        let mut text = format!(
            "chaos: {}; --chaos --seed {seed} reproduces their order, but not their timing\n",
            counted(*faults, "fault")
        );
        text.extend(lines.iter().filter(|_| with_commands).map(|line| format!("  {line}\n")));
        let spared = String::from_iter(unexercised.iter().map(|it| format!("{it}, ")));
        text + &format!(
            "not exercised: {spared}crashes of the application itself (see 'kraft crash-test')\n"
        )
    }
}

/// Its methods return `None` when the command has ended.
impl Injector {
    fn inject(&mut self, deck: &mut Deck) -> Option<()> {
        let steps = loop {
            self.follow()?;
            if let Some(steps) = deck.draw(&self.traffic) {
                break steps;
            }
        };
        self.schedule.faults += 1;
        for step in steps {
            match step {
                Step::Run(words) => self.run(&words)?,
                Step::Until(sign, most) => {
                    self.follow()?;
                    self.traffic.expect(sign);
                    self.wait(most, Traffic::has_expected)?;
                }
                Step::Sleep(time) => self.wait(time, |_| false)?,
            }
        }
        self.follow()?;
        self.wait(REBALANCE, Traffic::has_no_rebalance)?;
        self.traffic.forget();
        self.wait(Duration::from_millis(deck.random.u64(CALM)), |_| false)
    }

    fn wait(&mut self, most: Duration, is_over: impl Fn(&Traffic) -> bool) -> Option<()> {
        let began = Instant::now();
        while began.elapsed() < most && !is_over(&self.traffic) {
            self.follow()?;
        }
        Some(())
    }

    /// Waits a moment, and reads what the brokers have seen.
    fn follow(&mut self) -> Option<()> {
        let pause = if self.tap.is_at_end() { POLL } else { Duration::ZERO };
        (self.stopped.recv_timeout(pause) == Err(RecvTimeoutError::Timeout)).then_some(())?;
        (!faults_dir(&self.dir).join(END).exists()).then_some(())?;
        for entry in self.tap.read().ok()? {
            self.last.get_or_insert_with(Instant::now);
            self.traffic.see(entry);
        }
        Some(())
    }

    fn run(&mut self, words: &[String]) -> Option<()> {
        let mut command = Command::new(&self.program);
        REMOTE_VARIABLES.iter().for_each(|name| _ = command.env_remove(name));
        command
            .args(words)
            .env("KRAFT_DIR", &self.dir)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        let mut child = command.spawn().ok()?;
        let pause = self.last.map(|it| it.elapsed().as_secs_f64()).filter(|pause| *pause >= 0.02);
        let start = pause.map_or("kraft".to_owned(), |pause| format!("sleep {pause:.2}; kraft"));
        self.schedule
            .lines
            .push(words.iter().fold(start, |line, word| format!("{line} {}", quoted(word))));
        let status = loop {
            if let Some(status) = child.try_wait().ok()? {
                break status;
            }
            if self.follow().is_none() {
                return child.kill().and_then(|()| child.wait()).ok().and(None);
            }
        };
        // For example, the command has deleted the topic.
        self.schedule.lines.last_mut()?.push_str(if status.success() {
            ""
        } else {
            "  # has failed"
        });
        self.last = Some(Instant::now());
        Some(())
    }
}
