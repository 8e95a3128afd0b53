//! The error report of a failed command: what failed, why, and what to do next.

use std::fmt;
use std::io;
use std::process::ExitCode;

use kraft_platform::stand_in::StandIn;

use crate::chosen::cluster_reminder;
use crate::secrets::without_secrets;
use kraft_text::visible;

/// Exit codes: 0 done, 1 it failed, 2 wrong usage, 3 a check found a violation.
const FAILED: u8 = 1;
const USAGE: u8 = 2;
const VIOLATION: u8 = 3;

/// Why a command ends early.
#[derive(Clone, Debug)]
pub enum Failure {
    Reported(Report),
    /// The reader of the output has ended (`kraft consume t | head`). This is not an error.
    ClosedPipe,
    /// A check found a violation and has printed it.
    Violation,
    /// The command that kraft has run for the user ended with this code.
    Command(u8),
}

#[derive(Clone, Debug)]
pub struct Report {
    code: u8,
    what: String,
    why: Option<String>,
    next: Option<String>,
}

impl Failure {
    /// `what` completes the sentence "kraft ...": "cannot create topic 'orders'".
    pub fn new(what: impl Into<String>) -> Failure {
        Failure::with_code(FAILED, what.into())
    }

    /// The command line itself is wrong.
    pub fn usage(what: impl Into<String>) -> Failure {
        Failure::with_code(USAGE, what.into())
    }

    fn with_code(code: u8, what: String) -> Failure {
        Failure::Reported(Report { code, what: without_secrets(&what), why: None, next: None })
    }

    #[must_use]
    pub fn because(mut self, reason: impl fmt::Display) -> Failure {
        if let Failure::Reported(report) = &mut self {
            report.why = Some(without_secrets(&reason.to_string()));
        }
        self
    }

    /// Adds advice for the user.
    #[must_use]
    pub fn next(mut self, advice: impl Into<String>) -> Failure {
        if let Failure::Reported(report) = &mut self {
            report.next = Some(without_secrets(&advice.into()));
        }
        self
    }

    /// The cause, or else what has failed.
    pub fn reason(&self) -> &str {
        let Failure::Reported(report) = self else { return "" };
        report.why.as_ref().unwrap_or(&report.what)
    }

    /// What [`Failure::because`] has added.
    pub fn cause(&self) -> Option<&str> {
        let Failure::Reported(report) = self else { return None };
        report.why.as_deref()
    }

    pub fn advice(&self) -> Option<&str> {
        let Failure::Reported(report) = self else { return None };
        report.next.as_deref()
    }

    /// Prints the report now, so that other output can follow it. What is left has only its exit code.
    #[must_use]
    pub fn printed(self) -> Failure {
        self.exit();
        match self {
            Failure::Reported(report) => Failure::Command(report.code),
            silent => silent,
        }
    }

    /// Prints the report to standard error, if there is one.
    pub fn exit(&self) -> ExitCode {
        match self {
            Failure::ClosedPipe => ExitCode::SUCCESS,
            Failure::Violation => ExitCode::from(VIOLATION),
            Failure::Command(code) => ExitCode::from(*code),
            Failure::Reported(report) => {
                use io::Write;
                // Standard error may be closed as well.
                for line in with_paths_of_container(self.to_string()).lines() {
                    let _ = writeln!(io::stderr(), "{}", visible(&shortened(line)));
                }
                if let Some(reminder) = report.next.as_deref().and_then(cluster_reminder) {
                    let _ = writeln!(io::stderr(), "  {reminder}");
                }
                ExitCode::from(report.code)
            }
        }
    }
}

/// In a stand-in, a report names files as the container's scripts do.
fn with_paths_of_container(report: String) -> String {
    match StandIn::of_this_process() {
        Some(container) => report.replace(&*container.file("/").to_string_lossy(), "/"),
        None => report,
    }
}

/// The line with only the beginning of each very long word, which is some input that the report quotes.
fn shortened(line: &str) -> String {
    const LONGEST_WORD: usize = 2_000;
    const BEGINNING: usize = 100;
    let word = |word: &str| match word.len() > LONGEST_WORD {
        true => format!(
            "{}... ({} bytes)",
            word.chars().take(BEGINNING).collect::<String>(),
            word.len()
        ),
        false => word.to_owned(),
    };
    line.split(' ').map(word).collect::<Vec<_>>().join(" ")
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Failure::Reported(report) = self else { return Ok(()) };
        let what = visible(&report.what);
        write!(f, "error: {what}")?;
        // A reason may have several lines, unless they may come from the name that has failed.
        let shown = |text: &str| if what == report.what { text.to_owned() } else { visible(text) };
        if let Some(why) = &report.why {
            write!(f, "\n  why:  {}", shown(why))?;
        }
        if let Some(next) = &report.next {
            write!(f, "\n  next: {}", shown(next))?;
        }
        Ok(())
    }
}

/// Adds what the command was doing when an error occurred.
pub trait Context<T> {
    fn doing(self, what: impl FnOnce() -> String) -> Result<T, Failure>;
}

impl<T> Context<T> for io::Result<T> {
    fn doing(self, what: impl FnOnce() -> String) -> Result<T, Failure> {
        self.map_err(|error| Failure::new(what()).because(error))
    }
}
