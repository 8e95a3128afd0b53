//! Runs the tree of a script.
//!
//! Where a real shell forks, this one clones its [`Shell`]: a subshell is a copy, and a command in a
//! pipeline or in the background is a copy on a thread of its own.
//!
//! This file has the flow of control. For a simple command, `expansion` turns the words into
//! arguments, with `parameters`, `variables` and `arithmetic`. `builtins` runs the commands that
//! change the shell itself, and `programs` finds all others.

mod arithmetic;
mod builtins;
mod expansion;
mod parameters;
mod programs;
mod redirection;
mod variables;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, ErrorKind, PipeReader};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;

use self::builtins::Options;
use self::variables::{Array, Hidden, name_in};
use crate::context::{Context, STDIN, STDOUT, Status, stream};
use crate::lack::{NOT_FOUND, unsupported};
use crate::limits::{NESTED_COMMANDS, exceeded};
use crate::parser::parse;
use crate::pattern::Regex;
use crate::printing::now_ms;
use crate::syntax::{Arm, Command, Outcome, Word};

#[derive(Clone)]
pub(crate) struct Shell {
    context: Context,
    /// The arguments of the script, from `$1` on.
    arguments: Vec<String>,
    /// The exit code of the last command, `$?`.
    status: i32,
    /// The name of the script, `$0`.
    script_name: String,
    /// The time from which `$SECONDS` counts.
    started_ms: u64,
    options: Options,
    arrays: BTreeMap<String, Array>,
    /// The names of the variables that are `readonly`.
    constants: BTreeSet<String>,
    hidden: Vec<Hidden>,
    functions: BTreeMap<String, Command>,
    /// How many calls of functions are running.
    function_depth: usize,
    /// The streams above 2, as after `exec 3<>/dev/tcp/localhost/2181`.
    other_streams: BTreeMap<usize, Arc<File>>,
    /// The script of `trap SCRIPT EXIT`.
    exit_trap: Option<String>,
    /// Whether a condition is running, whose failure is no error for `set -e`.
    is_in_condition: bool,
    /// While this is set, commands are skipped. A loop takes back `Break` and `Continue`.
    jump: Option<Jump>,
    /// The commands in the background, until `wait` takes them. The id in `$!` is a place here, from 1.
    jobs: Arc<Mutex<Vec<Option<Job>>>>,
}

#[derive(Clone, Copy, PartialEq)]
enum Jump {
    Return,
    Break,
    Continue,
    Exit,
}

/// A command that runs on another thread.
struct Job {
    thread: JoinHandle<i32>,
}

impl Job {
    fn start(shell: Shell, command: &Command) -> io::Result<Job> {
        let (context, command) = (shell.context.clone(), command.clone());
        Ok(Job { thread: context.spawn(move || shell.run_to_end(&command))? })
    }

    /// Waits for its end, and returns its exit code.
    fn wait(self, context: &Context) -> i32 {
        context.join(self.thread)
    }
}

impl Shell {
    pub(crate) fn new(mut context: Context, arguments: &[&str]) -> Shell {
        context.variables.remove("IFS");
        Shell {
            context,
            arguments: arguments.iter().copied().map(str::to_owned).collect(),
            status: 0,
            script_name: "sh".to_owned(),
            started_ms: now_ms(),
            options: Options::default(),
            arrays: BTreeMap::new(),
            constants: BTreeSet::new(),
            hidden: Vec::new(),
            functions: BTreeMap::new(),
            function_depth: 0,
            other_streams: BTreeMap::new(),
            exit_trap: None,
            is_in_condition: false,
            jump: None,
            jobs: Arc::default(),
        }
    }

    /// Runs a command whose words need no expansion, such as Docker's `Cmd`. Returns its exit code.
    pub(crate) fn execute(&mut self, words: &[String]) -> i32 {
        self.run(&Command::Simple(words.iter().cloned().map(Word::literal).collect()))
    }

    fn subshell(&self) -> Shell {
        Shell { jobs: Arc::default(), exit_trap: None, ..self.clone() }
    }

    fn run_to_end(mut self, command: &Command) -> i32 {
        let status = self.run(command);
        self.run_exit_trap(status).unwrap_or_else(|error| self.report(&error))
    }

    /// Returns the exit code of this shell, which is `status` unless the trap calls `exit`.
    fn run_exit_trap(&mut self, status: i32) -> Status {
        let Some(script) = self.exit_trap.take() else { return Ok(status) };
        self.jump = None;
        let of_trap = self.run_script(&script)?;
        Ok(if self.jump == Some(Jump::Exit) { of_trap } else { status })
    }

    fn run_script(&mut self, script: &str) -> Status {
        match parse(script, self.context.most_bytes) {
            Ok(command) => Ok(self.run(&command)),
            Err(error) => Err(unsupported(&format!("the syntax of '{}'", error.line))),
        }
    }

    /// Runs the script in a file, in this shell.
    fn source(&mut self, file: &str) -> Status {
        let status = self.run_script(&self.read_script(file)?);
        self.jump.take_if(|jump| *jump == Jump::Return);
        status
    }

    fn read_script(&self, file: &str) -> io::Result<String> {
        match self.context.read_text(self.context.open(file, "<")?) {
            // What is no text is probably a compiled program.
            Err(error) if error.kind() == ErrorKind::Unsupported => {
                Err(unsupported(&format!("the program {file}")))
            }
            script => script,
        }
    }

    /// Runs something that may run other commands. Every recursion goes through here.
    fn nested(&mut self, run: impl FnOnce(&mut Shell) -> Status) -> Status {
        if self.context.depth == NESTED_COMMANDS {
            return Err(exceeded(NESTED_COMMANDS, "commands inside each other"));
        }
        self.count_memory()?;
        self.context.depth += 1;
        let status = run(self);
        self.context.depth -= 1;
        status
    }

    /// Runs any command, reports its error, and applies `set -e`. Returns its exit code.
    fn run(&mut self, command: &Command) -> i32 {
        if self.context.is_overdue() {
            self.jump = Some(Jump::Exit);
        }
        if self.jump.is_some() {
            return self.status;
        }
        let result = self.nested(|shell| shell.try_run(command));
        // The other commands only pass on an exit code that `set -e` has seen or must ignore.
        let is_own_status = result.is_err()
            || matches!(command, Command::Simple(_) | Command::Pipe { .. } | Command::Subshell(_))
            || matches!(command, Command::Arithmetic(_) | Command::Conditional(_));
        self.status = match result {
            Ok(status) => status,
            Err(error) => self.report(&error),
        };
        if is_own_status && !matches!(command, Command::Pipe { .. }) {
            self.note_statuses(&[self.status]);
        }
        if is_own_status && self.status != 0 && self.options.exits_on_error && !self.is_in_condition
        {
            self.jump = Some(Jump::Exit);
        }
        self.status
    }

    /// Prints an error, and returns the exit code for it.
    fn report(&mut self, error: &io::Error) -> i32 {
        match error.kind() {
            ErrorKind::Unsupported | ErrorKind::QuotaExceeded => {
                // A loop would pass the limit again and again.
                if error.kind() == ErrorKind::QuotaExceeded {
                    self.jump = Some(Jump::Exit);
                }
                self.context.note_lack(error);
                return NOT_FOUND;
            }
            // SIGPIPE would end a process without a word, as in `yes | head`.
            ErrorKind::BrokenPipe => self.jump = Some(Jump::Exit),
            _ if self.context.is_overdue() => {}
            _ => self.context.print_error(&format!("sh: {error}")),
        }
        1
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
            Command::Chain { first, others } => {
                let mut outcome = self.run_condition(first);
                for (index, (continues_on, command)) in others.iter().enumerate() {
                    // `set -e` looks only at the last command.
                    if outcome == *continues_on && index + 1 < others.len() {
                        outcome = self.run_condition(command);
                    } else if outcome == *continues_on {
                        self.run(command);
                    }
                }
                Ok(self.status)
            }
            Command::Not(command) => match self.run_condition(command) {
                _ if self.jump.is_some() => Ok(self.status),
                Outcome::Success => Ok(1),
                Outcome::Failure => Ok(0),
            },
            Command::Pipe { writers, last } => self.run_pipe(writers, last),
            Command::Background(command) => {
                let job = Job::start(self.subshell(), command)?;
                self.jobs().push(Some(job));
                Ok(0)
            }
            Command::Settle => self.context.settle().map(|()| 0),
            Command::Subshell(command) => Ok(self.subshell().run_to_end(command)),
            Command::Loop { condition, continues_on, body, step } => {
                self.run_loop(condition, *continues_on, body, step.as_ref())
            }
            Command::For { variable, values, body } => {
                let mut status = 0;
                for value in self.expand_words(values)? {
                    self.set_variable(variable, &value)?;
                    status = self.run(body);
                    if self.leaves_loop() {
                        break;
                    }
                }
                Ok(status)
            }
            Command::Function { name, body } => {
                self.functions.insert(name.clone(), Command::clone(body));
                Ok(0)
            }
            Command::Case { subject, arms } => self.run_case(subject, arms),
            Command::Arithmetic(expression) => Ok((self.calculate_word(expression)? == 0).into()),
            Command::Conditional(tests) => {
                self.run_condition(tests);
                Ok(self.status)
            }
            Command::Test(words) => Ok(if self.holds(words)? { 0 } else { 1 }),
            Command::If { condition, then, otherwise } => match self.run_condition(condition) {
                Outcome::Success => Ok(self.run(then)),
                Outcome::Failure => Ok(self.run(otherwise)),
            },
            Command::Redirected { command, redirects } => self.run_redirected(command, redirects),
        }
    }

    fn run_loop(
        &mut self,
        condition: &Command,
        continues_on: Outcome,
        body: &Command,
        step: Option<&Word>,
    ) -> Status {
        let mut status = 0;
        while self.run_condition(condition) == continues_on {
            status = self.run(body);
            if self.leaves_loop() {
                break;
            }
            if let Some(step) = step {
                self.calculate_word(step)?;
            }
        }
        Ok(if self.jump.is_some() { self.status } else { status })
    }

    fn run_case(&mut self, subject: &Word, arms: &[Arm]) -> Status {
        let subject = self.expand_to_text(subject)?;
        for arm in arms {
            for pattern in &arm.patterns {
                if self.expand_to_regex(pattern, Regex::of_wildcards)?.is_match(&subject) {
                    return Ok(self.run(&arm.body));
                }
            }
        }
        Ok(0)
    }

    /// Evaluates a test in `[[ ]]`. Unlike `test`, it has patterns, and calculates its numbers.
    fn holds(&mut self, words: &[Word]) -> io::Result<bool> {
        let mut test = vec!["test".to_owned()];
        if let [left, relation, right] = words {
            let left = self.expand_to_text(left)?;
            match relation.plain_start() {
                "=~" => {
                    let groups = self.expand_to_regex(right, Regex::new)?.groups(&left);
                    let is_match = !groups.is_empty();
                    self.arrays.insert("BASH_REMATCH".to_owned(), Array::of(groups));
                    return Ok(is_match);
                }
                relation @ ("=" | "==" | "!=") => {
                    let pattern = self.expand_to_regex(right, Regex::of_wildcards)?;
                    return Ok(pattern.is_match(&left) != (relation == "!="));
                }
                relation => {
                    let (left, right) = (self.calculate(&left)?, self.calculate_word(right)?);
                    test.extend([left.to_string(), relation.to_owned(), right.to_string()]);
                }
            }
        } else {
            for word in words {
                test.push(self.expand_to_text(word)?);
            }
        }
        Ok(self.call(&Vec::from_iter(test.iter().map(String::as_str)))? == 0)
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
            Some(Jump::Exit | Jump::Return) => true,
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
        let (assignments, command) =
            words.split_at(words.iter().take_while(|word| word.is_assignment()).count());
        let name = command.first().map(Word::plain_start);
        if let Some(name @ ("export" | "local" | "declare" | "readonly")) = name
            && assignments.is_empty()
        {
            return self.declare(name, &command[1..]);
        }
        let fields = self.expand_words(command)?;
        let hidden_before = self.hidden.len();
        for assignment in assignments {
            // In `A=1 program`, only that program gets the variable.
            if !fields.is_empty() {
                self.hide(name_in(assignment.plain_start()));
            }
            self.assign(assignment)?;
        }
        if fields.is_empty() {
            // `A=$(command)` has the exit code of its command.
            return Ok(if words.iter().any(Word::runs_a_command) { self.status } else { 0 });
        }
        let status = self.call_function_or_command(&fields);
        self.restore_hidden(hidden_before)?;
        status
    }

    fn run_pipe(&mut self, stages: &[Command], last: &Command) -> Status {
        let (mut reading_shell, mut writers) = (self.subshell(), Vec::new());
        for stage in stages {
            let (pipe, job) = reading_shell.start_into_pipe(stage)?;
            reading_shell.context.streams[STDIN] = stream(pipe);
            writers.push(job);
        }
        let _reads_for_ever =
            stages.iter().any(Command::has_endless_loop).then(|| self.context.passive());
        // The end of that shell closes the pipe, which ends a writer that has more to say.
        let last_status = reading_shell.run_to_end(last);
        let statuses = writers.into_iter().map(|job| job.wait(&self.context));
        let statuses = Vec::from_iter(statuses.chain([last_status]));
        self.note_statuses(&statuses);
        let last_failure = statuses.into_iter().rfind(|status| *status != 0);
        Ok(last_failure.filter(|_| self.options.has_pipefail).unwrap_or(last_status))
    }

    fn note_statuses(&mut self, statuses: &[i32]) {
        let texts = Vec::from_iter(statuses.iter().map(i32::to_string));
        self.arrays.insert("PIPESTATUS".to_owned(), Array::of(texts));
    }

    /// Starts a command on another thread, and returns the pipe that has its output.
    fn start_into_pipe(&self, command: &Command) -> io::Result<(PipeReader, Job)> {
        let (reader, writer) = io::pipe()?;
        let mut writing_shell = self.subshell();
        writing_shell.context.streams[STDOUT] = stream(writer);
        Ok((reader, Job::start(writing_shell, command)?))
    }

    fn jobs(&self) -> MutexGuard<'_, Vec<Option<Job>>> {
        self.jobs.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Runs a script for a program of the image, and keeps the variables that it sets.
pub fn evaluate(context: &mut Context, script: &str) -> Status {
    let mut shell = Shell::new(context.clone(), &[]);
    let status = shell.run_script(script);
    context.variables = shell.context.variables;
    status
}
