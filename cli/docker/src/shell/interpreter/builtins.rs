//! The commands that change the shell itself: its variables, its options and its flow of control.

use std::io::{self, Read};

use super::{Jump, Shell};
use crate::shell::context::{Status, unsupported};
use crate::shell::syntax::is_name_character;

impl Shell {
    /// Runs the expanded words of a simple command. What is no builtin gets a new shell, as it would
    /// get a new process.
    pub(super) fn call(&mut self, words: &[&str]) -> Status {
        match words {
            [] | ["exec"] => {}
            ["exec", command @ ..] => {
                let status = self.call(command);
                self.jump = Some(Jump::Exit);
                return status;
            }
            ["exit"] => {
                self.jump = Some(Jump::Exit);
                return Ok(self.status);
            }
            ["exit", code, ..] => {
                self.jump = Some(Jump::Exit);
                return code.parse().map_err(io::Error::other);
            }
            ["break"] => self.jump = Some(Jump::Break),
            ["continue"] => self.jump = Some(Jump::Continue),
            ["export", assignments @ ..] => self.assign(assignments),
            ["unset", names @ ..] => {
                for name in names {
                    self.context.variables.remove(*name);
                }
            }
            ["read", "-r", names @ ..] | ["read", names @ ..] => return self.read(names),
            ["set", options @ ..] => self.set_options(options),
            ["cd", dir] => self.context.set("PWD", &self.context.absolute(dir).to_string_lossy()),
            ["." | "source", file] => return self.source(file),
            ["wait", ..] => return Ok(self.wait_for_jobs()),
            [program, arguments @ ..] => {
                return Shell::new(self.context.clone(), arguments).run_program(program, arguments);
            }
        }
        Ok(0)
    }

    /// Sets a variable for each `NAME=value`. A name alone does nothing, since all are exported.
    pub(super) fn assign(&mut self, assignments: &[&str]) {
        for assignment in assignments {
            if let Some((name, value)) = assignment.split_once('=') {
                self.context.set(name, value);
            }
        }
    }

    /// Applies the options of `set` or `sh`. Only `-e` and `pipefail` change what a correct script does.
    pub(super) fn set_options(&mut self, words: &[&str]) {
        for (index, option) in words.iter().enumerate() {
            // An option such as `--noprofile` is one word, and not a row of letters.
            if !option.starts_with(['-', '+']) || option.starts_with("--") {
                continue;
            }
            let is_on = option.starts_with('-');
            // A long name follows its `-o`, as in `-euo pipefail`.
            let long_name = words.get(index + 1).copied();
            if option.contains('e') || long_name == Some("errexit") {
                self.exits_on_error = is_on;
            }
            if long_name == Some("pipefail") {
                self.has_pipefail = is_on;
            }
        }
    }

    /// Waits for all jobs, and returns the exit code of the last. Jobs have no ids to tell them apart.
    fn wait_for_jobs(&self) -> i32 {
        let jobs = std::mem::take(&mut *self.jobs());
        let mut status = 0;
        for job in jobs {
            status = job.wait();
        }
        status
    }

    /// `read` gives each name a word of the next line, and the last name all the rest. It fails at
    /// the end of the input.
    fn read(&mut self, names: &[&str]) -> Status {
        let are_names = names.iter().all(|name| name.chars().all(is_name_character));
        let Some((last_name, first_names)) = names.split_last().filter(|_| are_names) else {
            return Err(unsupported(&format!("'read {}'", names.join(" "))));
        };
        let line = self.read_line()?;
        let is_whole_line = line.ends_with('\n');
        let mut rest = line.trim();
        for name in first_names {
            let (word, others) = rest.split_once([' ', '\t']).unwrap_or((rest, ""));
            self.context.set(name, word);
            rest = others.trim_start();
        }
        self.context.set(last_name, rest);
        Ok(if is_whole_line { 0 } else { 1 })
    }

    /// Reads a line with its line break. It has no buffer, because another command may read on.
    fn read_line(&self) -> io::Result<String> {
        let mut line = Vec::new();
        let mut byte = [0];
        while !line.ends_with(b"\n") && self.context.stdin().read(&mut byte)? == 1 {
            line.extend(byte);
        }
        Ok(String::from_utf8_lossy(&line).into_owned())
    }
}
