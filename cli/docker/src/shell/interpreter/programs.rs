//! Finds and runs what a real shell would start as another process.
//!
//! There is no `PATH`. A file of the container is a script, and any other program is known by its
//! name alone. So `/opt/kafka/bin/kafka-topics.sh` and `kafka-topics` are the same.

use std::time::Instant;

use super::Shell;
use crate::shell::context::{Context, Status, unsupported};
use crate::shell::{files, filters, probes, services, utilities};

/// The exit code of `timeout` when the time is over.
const TIMED_OUT: i32 = 124;
/// The values of `-o` that may stand among the options of `sh`.
const LONG_OPTIONS: [&str; 3] = ["errexit", "nounset", "pipefail"];

impl Shell {
    /// Runs a program in this shell, which is new and has the same `arguments`.
    pub(super) fn run_program(mut self, program: &str, arguments: &[&str]) -> Status {
        if program.contains('/') && self.context.path(program).is_file() {
            return self.source(program);
        }
        let file_name = program.rsplit('/').next().unwrap_or_default();
        let name = file_name.strip_suffix(".sh").unwrap_or(file_name);
        // These programs run other commands, so they need the interpreter.
        match (name, arguments) {
            ("sh" | "bash", _) => return self.run_sh(arguments),
            ("env" | "nohup", [_, ..]) => return self.run_env(arguments),
            ("timeout", [limit, command @ ..]) if !command.is_empty() => {
                return self.run_timeout(limit, command);
            }
            _ => {}
        }
        if let Some(status) = services::run(&self.context, name, arguments, evaluate) {
            return status;
        }
        for run in [utilities::run, files::run, filters::run, probes::run] {
            if let Some(status) = run(&self.context, name, arguments) {
                return status;
            }
        }
        let command = [&[program], arguments].concat().join(" ");
        Err(unsupported(&format!("'{command}'")))
    }

    /// `sh [OPTIONS] [FILE [ARGUMENTS]]`, or `sh [OPTIONS] -c SCRIPT [NAME [ARGUMENTS]]`.
    fn run_sh(&mut self, arguments: &[&str]) -> Status {
        let is_option = |word: &str| word.starts_with('-') || LONG_OPTIONS.contains(&word);
        let option_count = arguments.iter().take_while(|word| is_option(word)).count();
        let (options, operands) = arguments.split_at(option_count);
        self.set_options(options);
        let is_script_given =
            options.iter().any(|option| option.contains('c') && !option.starts_with("--"));
        // The arguments of the script begin behind FILE, or behind SCRIPT and NAME.
        let own_words = option_count + if is_script_given { 2 } else { 1 };
        self.arguments.drain(..own_words.min(arguments.len()));
        let script = operands.first().copied().unwrap_or("/dev/stdin");
        if is_script_given { self.run_script(script) } else { self.source(script) }
    }

    /// `env [NAME=value]... COMMAND`
    fn run_env(&mut self, arguments: &[&str]) -> Status {
        let assignment_count = arguments.iter().take_while(|word| word.contains('=')).count();
        let (assignments, command) = arguments.split_at(assignment_count);
        self.assign(assignments);
        self.call(command)
    }

    /// `timeout LIMIT COMMAND`
    fn run_timeout(&mut self, limit: &str, command: &[&str]) -> Status {
        let duration = utilities::parse_duration(limit);
        let Some(own_deadline) = duration.and_then(|duration| Instant::now().checked_add(duration))
        else {
            return Err(unsupported(&format!("'timeout {limit}'")));
        };
        // An enclosing `timeout` may end sooner.
        let outer_deadline = self.context.deadline.unwrap_or(own_deadline);
        self.context.deadline = Some(own_deadline.min(outer_deadline));
        let status = self.call(command);
        if self.context.is_overdue() { Ok(TIMED_OUT) } else { status }
    }
}

/// Runs a script for a service, and keeps the variables that it sets.
fn evaluate(context: &mut Context, script: &str) -> Status {
    let mut shell = Shell::new(context.clone(), &[]);
    let status = shell.run_script(script);
    context.variables = shell.context.variables;
    status
}
