//! Finds and runs what a real shell would start as another process.
//!
//! A file of the container is a script, and any other program is known by its
//! name alone. So `/opt/kafka/bin/kafka-topics.sh` and `kafka-topics` are the same.

use std::time::Instant;

use super::Shell;
use crate::arguments::Arguments;
use crate::context::Status;
use crate::lack::unsupported;
use crate::{files, filters, printing, utilities};

/// The exit code of `timeout` when the time is over.
const TIMED_OUT: i32 = 124;
/// The exit code of `xargs` when one of its commands has failed.
const XARGS_FAILED: i32 = 123;
/// All programs of the shell itself. This list does not grow: see the crate's documentation.
const PROGRAMS: [&str; 41] = [
    "awk", "basename", "bash", "cat", "chmod", "chown", "command", "cp", "cut", "date", "dirname",
    "echo", "egrep", "env", "false", "fgrep", "grep", "head", "hostname", "id", "ls", "mkdir",
    "nohup", "printenv", "printf", "pwd", "rm", "sed", "seq", "sh", "sleep", "sort", "tail",
    "test", "timeout", "touch", "tr", "true", "wc", "which", "xargs",
];

impl Shell {
    /// Runs a program in this shell, which is new and has the same `arguments`.
    pub(super) fn run_program(mut self, program: &str, arguments: &[&str]) -> Status {
        if let Some(file) = self.find_file(program) {
            return self.run_file(&file, arguments);
        }
        let file_name = program.rsplit('/').next().unwrap_or_default();
        let name = file_name.strip_suffix(".sh").unwrap_or(file_name);
        // These programs run other commands, so they need the interpreter.
        match (name, arguments) {
            ("sh" | "bash", _) => return self.run_sh(arguments),
            ("command", ["-v", wanted]) | ("which", [wanted]) => {
                let is_known = PROGRAMS.contains(wanted) || self.context.image.has_program(wanted);
                return match self.find_file(wanted) {
                    Some(file) => self.context.print_line(&file),
                    None if is_known => self.context.print_line(&format!("/usr/bin/{wanted}")),
                    None => Ok(1),
                };
            }
            ("xargs", _) => return self.run_xargs(arguments),
            ("env" | "nohup" | "command", [_, ..]) => return self.run_env(arguments),
            ("timeout", [limit, command @ ..]) if !command.is_empty() => {
                return self.run_timeout(limit, command);
            }
            _ => {}
        }
        if let Some(status) = self.context.image.run(&self.context, name, arguments) {
            return status;
        }
        for run in [utilities::run, printing::run, files::run, filters::run] {
            if let Some(status) = run(&self.context, name, arguments) {
                return status;
            }
        }
        let command = [&[program], arguments].concat().join(" ");
        Err(unsupported(&format!("'{command}'")))
    }

    fn find_file(&self, program: &str) -> Option<String> {
        let mut places = vec![program.to_owned()];
        if !program.contains('/') {
            places =
                self.variable("PATH")?.split(':').map(|dir| format!("{dir}/{program}")).collect();
        }
        places.into_iter().find(|file| self.context.path(file).is_file())
    }

    /// Runs a script by the program in its first line, such as `#!/bin/bash -e`.
    fn run_file(&mut self, file: &str, arguments: &[&str]) -> Status {
        let script = self.read_script(file)?;
        let program = script.lines().next().and_then(|line| line.strip_prefix("#!"));
        let mut command = Vec::from_iter(program.unwrap_or_default().split_whitespace());
        if command.is_empty() {
            command.push("sh");
        }
        self.call(&[&command[..], &[file], arguments].concat())
    }

    /// `xargs [-r] [-n COUNT] [-I PLACEHOLDER] [COMMAND]`
    fn run_xargs(&mut self, words: &[&str]) -> Status {
        let refusal = || unsupported(&format!("'xargs {}' with this input", words.join(" ")));
        // The options end before the first word that is no option's value.
        let split_at = |count| {
            let options = Arguments::parse(&words[..count], "r", "nI")?;
            options.operands.is_empty().then_some((options, &words[count..]))
        };
        let (options, command) = (0..=words.len()).rev().find_map(split_at).ok_or_else(refusal)?;
        let command = if command.is_empty() { &["echo"] } else { command };
        let input = self.context.read_text(self.context.stdin())?;
        let most_items = options.value('n').map_or(Ok(usize::MAX), str::parse).unwrap_or(0);
        if input.contains(['"', '\'', '\\']) || most_items == 0 {
            return Err(refusal());
        }
        let items = Vec::from_iter(input.split_whitespace());
        let mut has_failed = false;
        if let Some(placeholder) = options.value('I') {
            for line in input.lines().map(str::trim_start).filter(|line| !line.is_empty()) {
                let places = command.concat().matches(placeholder).count();
                self.context.check_size(places * line.len())?;
                let filled =
                    Vec::from_iter(command.iter().map(|word| word.replace(placeholder, line)));
                has_failed |= self.call_function_or_command(&filled)? != 0;
            }
        } else if items.is_empty() && !options.has('r') {
            has_failed = self.call(command)? != 0;
        } else {
            for chunk in items.chunks(most_items) {
                has_failed |= self.call(&[command, chunk].concat())? != 0;
            }
        }
        Ok(if has_failed { XARGS_FAILED } else { 0 })
    }

    /// `sh [OPTIONS] [FILE [ARGUMENTS]]`, or `sh [OPTIONS] -c SCRIPT [NAME [ARGUMENTS]]`.
    fn run_sh(&mut self, arguments: &[&str]) -> Status {
        let operands = self.set_options(arguments, "cl");
        let options = &arguments[..arguments.len() - operands.len()];
        let is_script_given = options.iter().any(|option| {
            option.starts_with('-') && option.contains('c') && !option.starts_with("--")
        });
        // The arguments of the script begin behind FILE, or behind SCRIPT and NAME.
        if let Some([name, arguments @ ..]) = operands.get(usize::from(is_script_given)..) {
            self.script_name = (*name).to_owned();
            self.set_arguments(arguments);
        } else {
            self.arguments.clear();
        }
        let script = operands.first().copied().unwrap_or("/dev/stdin");
        let status = if is_script_given { self.run_script(script) } else { self.source(script) };
        self.run_exit_trap(status?)
    }

    /// `env [NAME=value]... COMMAND`
    fn run_env(&mut self, arguments: &[&str]) -> Status {
        let assignment_count = arguments.iter().take_while(|word| word.contains('=')).count();
        let (assignments, command) = arguments.split_at(assignment_count);
        for (name, value) in assignments.iter().filter_map(|word| word.split_once('=')) {
            self.context.set(name, value);
        }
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
