//! The processes of the application, as a service manager would keep them.

use std::fs::{self, File};
use std::io::Write;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::{Duration, Instant};

use kraft_formats::moment::now_ms;
use kraft_local::cluster::Signal;
use kraft_output::{Context, Failure, duration};
use kraft_verdict::crash::Actor;

use super::process::{ProcessGroup, ending};
use super::trial::{State, Trial};

/// After SIGTERM. Then it is killed.
const GRACE: Duration = Duration::from_secs(15);
const RESTART: Duration = Duration::from_millis(200);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Copy {
    First,
    Second,
}

impl Copy {
    fn name(self) -> &'static str {
        ["the application", "the second copy"][self as usize]
    }
}

impl Trial<'_> {
    pub(super) fn log(&self) -> PathBuf {
        self.environment.dir.join("application.log")
    }

    pub(super) fn is_stopped(&self, copy: Copy) -> bool {
        matches!(self.copies[copy as usize], State::Stopped)
    }

    pub(super) fn is_anything_running(&self) -> bool {
        self.copies.iter().any(|it| matches!(it, State::Running(_) | State::Stopping(..)))
    }

    pub(super) fn start(&mut self, copy: Copy) -> Result<(), Failure> {
        let (program, arguments) = (&self.args.command[0], &self.args.command[1..]);
        let failed = || format!("cannot run '{}'", program.display());
        let (number, text) =
            (copy as usize + self.first_number, format!("kraft starts {}", copy.name()));
        let mut log = File::options().create(true).append(true).open(self.log()).doing(failed)?;
        if log.metadata().doing(failed)?.len() > 0 {
            writeln!(log, "--- {text}").doing(failed)?;
        }
        // Kafka Streams keeps its state there, and locks it. Each copy is as on a machine of its own.
        let temporary = self.environment.dir.join(format!("java-{number}"));
        fs::create_dir_all(&temporary).doing(failed)?;
        let others = std::env::var("JAVA_TOOL_OPTIONS").unwrap_or_default();
        let java = format!("-Djava.io.tmpdir='{}' {others}", temporary.display());
        let mut command = self.environment.command(program);
        command
            .args(arguments)
            .env("KRAFT_COPY", number.to_string())
            .env("JAVA_TOOL_OPTIONS", java.trim_end());
        // Some programs run until their input ends.
        command.stdin(Stdio::piped()).stdout(log.try_clone().doing(failed)?).stderr(log);
        self.read_tap()?;
        self.run.activity.started(now_ms() as i64, copy == Copy::First, text);
        self.copies[copy as usize] =
            State::Running(ProcessGroup::spawn(&mut command).doing(failed)?);
        self.started = Instant::now();
        Ok(())
    }

    fn signal(&mut self, copy: Copy, signal: Signal) {
        if let State::Running(group) | State::Stopping(group, _) = &mut self.copies[copy as usize]
            && let Err(refusal) = group.signal(signal)
        {
            self.refusal = Some(refusal);
        }
    }

    pub(super) fn kill(&mut self, copy: Copy) {
        self.signal(copy, Signal::KILL);
        self.copies[copy as usize] = State::Stopped;
        self.act(Actor::Application, format!("kraft kills {}: kill -9", copy.name()));
        self.died_ms = Some(now_ms() as i64);
    }

    /// It [is stopped](Self::is_stopped) when it has ended.
    pub(super) fn terminate(&mut self, copy: Copy) {
        if let State::Running(group) = std::mem::take(&mut self.copies[copy as usize]) {
            self.copies[copy as usize] = State::Stopping(group, Instant::now());
            self.signal(copy, Signal::TERM);
            self.act(Actor::Application, format!("kraft stops {}: SIGTERM", copy.name()));
        }
    }

    pub(super) fn set_frozen(&mut self, copy: Copy, is_frozen: bool) {
        let (signal, text) = match is_frozen {
            true => {
                (Signal::STOP, format!("kraft freezes {} past its session: SIGSTOP", copy.name()))
            }
            false => (Signal::CONT, "kraft wakes the frozen copy: SIGCONT".to_owned()),
        };
        if matches!(self.copies[copy as usize], State::Running(_)) {
            self.signal(copy, signal);
            self.act(Actor::Application, text);
        }
    }

    /// Notices the copies that have ended, and starts them again.
    pub(super) async fn supervise(&mut self) -> Result<(), Failure> {
        self.refusal.take().map_or(Ok(()), Err)?;
        for copy in [Copy::First, Copy::Second] {
            let (status, next) = match &mut self.copies[copy as usize] {
                State::Running(group) => (group.status(), State::Exited(Instant::now() + RESTART)),
                State::Stopping(_, since) if since.elapsed() > GRACE => {
                    self.act(
                        Actor::Application,
                        format!("it has not ended {} after SIGTERM", duration(GRACE)),
                    );
                    self.kill(copy);
                    continue;
                }
                State::Stopping(group, _) => {
                    (group.status().filter(|_| group.is_gone()), State::Stopped)
                }
                State::Exited(due) if *due <= Instant::now() => {
                    self.skip_dead_time().await;
                    self.start(copy)?;
                    continue;
                }
                State::Exited(_) | State::Stopped => continue,
            };
            let Some(status) = status else { continue };
            self.run.exits += u32::from(matches!(next, State::Exited(_)));
            self.copies[copy as usize] = next;
            self.read_tap()?;
            (self.died_ms, self.last_exit) = (Some(now_ms() as i64), Some(status));
            let text = format!("{} {}", copy.name(), ending(status));
            self.run.activity.acted(now_ms() as i64, Actor::Application, Actor::Kraft, text);
        }
        Ok(())
    }
}
