//! Runs the tree of a script.
//!
//! Where a real shell forks, this one clones its [`Shell`]: a subshell is a copy, and a command in a
//! pipeline or in the background is a copy on a thread of its own.
//!
//! This file has the flow of control and the redirections. For a simple command, `expansion` turns
//! the words into arguments. `builtins` runs the commands that change the shell itself, and
//! `programs` finds all others.

mod builtins;
mod expansion;
mod programs;

use std::io::{self, ErrorKind, PipeReader, Write};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};

use super::context::{Context, STDERR, STDIN, STDOUT, Status, stream, unsupported};
use super::parser::parse;
use super::syntax::{Command, Outcome, Redirect, Word};

/// A shell's exit code for a command that it cannot find.
const NOT_FOUND: i32 = 127;

#[derive(Clone)]
pub(super) struct Shell {
    context: Context,
    /// The arguments of the script, from `$1` on.
    arguments: Vec<String>,
    /// The exit code of the last command, `$?`.
    status: i32,
    /// Whether `set -e` is in effect.
    exits_on_error: bool,
    /// Whether `set -o pipefail` is in effect.
    has_pipefail: bool,
    /// Whether a condition is running, whose failure is no error for `set -e`.
    is_in_condition: bool,
    /// While this is set, commands are skipped. A loop takes back `Break` and `Continue`.
    jump: Option<Jump>,
    /// The commands in the background, for `wait`.
    jobs: Arc<Mutex<Vec<Job>>>,
}

#[derive(Clone, Copy)]
enum Jump {
    Break,
    Continue,
    Exit,
}

/// A command that runs on another thread.
struct Job {
    thread: JoinHandle<i32>,
}

impl Job {
    fn start(mut shell: Shell, command: &Command) -> Job {
        let command = command.clone();
        Job { thread: thread::spawn(move || shell.run(&command)) }
    }

    /// Waits for its end, and returns its exit code.
    fn wait(self) -> i32 {
        self.thread.join().unwrap_or(1)
    }
}

impl Shell {
    pub(super) fn new(context: Context, arguments: &[&str]) -> Shell {
        Shell {
            context,
            arguments: arguments.iter().copied().map(str::to_owned).collect(),
            status: 0,
            exits_on_error: false,
            has_pipefail: false,
            is_in_condition: false,
            jump: None,
            jobs: Arc::default(),
        }
    }

    /// Runs a command whose words need no expansion, such as Docker's `Cmd`. Returns its exit code.
    pub(super) fn execute(&mut self, words: &[String]) -> i32 {
        self.run(&Command::Simple(words.iter().cloned().map(Word::literal).collect()))
    }

    fn run_script(&mut self, script: &str) -> Status {
        match parse(script) {
            Ok(command) => Ok(self.run(&command)),
            Err(error) => Err(unsupported(&format!("the syntax of '{}'", error.line))),
        }
    }

    /// Runs the script in a file, in this shell.
    fn source(&mut self, file: &str) -> Status {
        let opened = self.context.open(file, "<")?;
        // What is no text is probably a compiled program.
        let Ok(script) = io::read_to_string(opened) else {
            return Err(unsupported(&format!("the program {file}")));
        };
        self.run_script(&script)
    }

    /// Runs any command, reports its error, and applies `set -e`. Returns its exit code.
    fn run(&mut self, command: &Command) -> i32 {
        if self.context.is_overdue() {
            self.jump = Some(Jump::Exit);
        }
        if self.jump.is_some() {
            return self.status;
        }
        let result = self.try_run(command);
        // The other commands only pass on an exit code that `set -e` has seen or must ignore.
        let is_own_status = result.is_err()
            || matches!(command, Command::Simple(_) | Command::Pipe { .. } | Command::Subshell(_));
        self.status = match result {
            Ok(status) => status,
            Err(error) => self.report(&error),
        };
        if is_own_status && self.status != 0 && self.exits_on_error && !self.is_in_condition {
            self.jump = Some(Jump::Exit);
        }
        self.status
    }

    /// Prints an error, and returns the exit code for it.
    fn report(&mut self, error: &io::Error) -> i32 {
        if error.kind() == ErrorKind::BrokenPipe {
            // SIGPIPE would end a process without a word, as in `yes | head`.
            self.jump = Some(Jump::Exit);
        } else if !self.context.is_overdue() {
            self.context.print_error(&format!("sh: {error}"));
        }
        if error.kind() == ErrorKind::Unsupported { NOT_FOUND } else { 1 }
    }

    fn try_run(&mut self, command: &Command) -> Status {
        match command {
            Command::Simple(words) => self.run_simple(words),
            Command::Sequence(commands) => {
                let mut status = 0;
                for command in commands {
                    status = self.run(command);
                }
                Ok(status)
            }
            Command::Chain { first, continues_on, second } => {
                if self.run_condition(first) == *continues_on {
                    self.run(second);
                }
                Ok(self.status)
            }
            Command::Not(command) => match self.run_condition(command) {
                Outcome::Success => Ok(1),
                Outcome::Failure => Ok(0),
            },
            Command::Pipe { writer, reader } => self.run_pipe(writer, reader),
            Command::Background(command) => {
                let job = Job::start(self.clone(), command);
                self.jobs().push(job);
                Ok(0)
            }
            Command::Subshell(command) => Ok(self.clone().run(command)),
            Command::Loop { condition, continues_on, body } => {
                while self.run_condition(condition) == *continues_on {
                    self.run(body);
                    if self.leaves_loop() {
                        break;
                    }
                }
                // The failure of its condition is the ordinary end of a loop.
                Ok(if self.jump.is_some() { self.status } else { 0 })
            }
            Command::For { variable, values, body } => {
                for value in self.expand_words(values)? {
                    self.context.set(variable, &value);
                    self.run(body);
                    if self.leaves_loop() {
                        break;
                    }
                }
                Ok(self.status)
            }
            Command::If { condition, then, otherwise } => match self.run_condition(condition) {
                Outcome::Success => Ok(self.run(then)),
                Outcome::Failure => Ok(self.run(otherwise)),
            },
            Command::Redirected { command, redirects } => {
                let own_streams = self.context.streams.clone();
                let status = self.run_redirected(command, redirects);
                self.context.streams = own_streams;
                status
            }
        }
    }

    fn run_condition(&mut self, condition: &Command) -> Outcome {
        let was_in_condition = std::mem::replace(&mut self.is_in_condition, true);
        let status = self.run(condition);
        self.is_in_condition = was_in_condition;
        if status == 0 { Outcome::Success } else { Outcome::Failure }
    }

    /// Ends a turn of a loop: takes back `break` or `continue`, and says whether the loop is over.
    fn leaves_loop(&mut self) -> bool {
        match self.jump {
            Some(Jump::Exit) => true,
            Some(Jump::Break) => {
                self.jump = None;
                true
            }
            Some(Jump::Continue) | None => {
                self.jump = None;
                false
            }
        }
    }

    fn run_simple(&mut self, words: &[Word]) -> Status {
        let fields = self.expand_words(words)?;
        let fields = Vec::from_iter(fields.iter().map(String::as_str));
        // Each assignment has become exactly one field.
        let assignments = words.iter().take_while(|word| word.is_assignment()).count();
        if assignments == 0 {
            return self.call(&fields);
        }
        if assignments < fields.len() {
            // In `A=1 program`, only that program gets the variable.
            return self.call(&[&["env"], fields.as_slice()].concat());
        }
        self.assign(&fields);
        // `A=$(command)` has the exit code of its command.
        Ok(if words.iter().any(Word::runs_a_command) { self.status } else { 0 })
    }

    fn run_pipe(&self, writer: &Command, reader: &Command) -> Status {
        let (pipe, writer_job) = self.start_into_pipe(writer)?;
        let mut reading_shell = self.clone();
        reading_shell.context.streams[STDIN] = stream(pipe);
        let reader_status = reading_shell.run(reader);
        // This closes the pipe, which ends a writer that has more to say.
        drop(reading_shell);
        let writer_status = writer_job.wait();
        Ok(if reader_status == 0 && self.has_pipefail { writer_status } else { reader_status })
    }

    /// Starts a command on another thread, and returns the pipe that has its output.
    fn start_into_pipe(&self, command: &Command) -> io::Result<(PipeReader, Job)> {
        let (reader, writer) = io::pipe()?;
        let mut writing_shell = self.clone();
        writing_shell.context.streams[STDOUT] = stream(writer);
        Ok((reader, Job::start(writing_shell, command)))
    }

    fn jobs(&self) -> MutexGuard<'_, Vec<Job>> {
        self.jobs.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Leaves the streams changed. The caller puts them back.
    fn run_redirected(&mut self, command: &Command, redirects: &[Redirect]) -> Status {
        for redirect in redirects {
            self.redirect(redirect)?;
        }
        Ok(self.run(command))
    }

    fn redirect(&mut self, redirect: &Redirect) -> io::Result<()> {
        let target = self.expand_to_text(&redirect.target)?;
        let file = match redirect.operator {
            ">&" => match target.parse() {
                Ok(other @ STDIN..=STDERR) => Arc::clone(&self.context.streams[other]),
                _ => return Err(unsupported(&format!("'>&{target}'"))),
            },
            "<<" => stream(pipe_with(target)?),
            "<<<" => stream(pipe_with(target + "\n")?),
            operator => self.context.open(&target, operator)?,
        };
        if redirect.operator == "&>" {
            self.context.streams[STDERR] = Arc::clone(&file);
        }
        // Streams above 2 are closed at once. Probes open them only to see whether they can, as in
        // `exec 3<>/dev/tcp/localhost/9092`.
        if let Some(stream) = self.context.streams.get_mut(redirect.stream) {
            *stream = file;
        }
        Ok(())
    }
}

/// A pipe from which `text` can be read. A thread writes it, because it may not fit into the pipe.
fn pipe_with(text: String) -> io::Result<PipeReader> {
    let (reader, mut writer) = io::pipe()?;
    thread::spawn(move || {
        // The command need not read all of it.
        let _ = writer.write_all(text.as_bytes());
    });
    Ok(reader)
}
