//! The commands that change the shell itself: its variables, its options and its flow of control.

use std::io::{self, Read};

use super::expansion::{is_blank_in, split_first};
use super::variables::Array;
use super::{Jump, Shell};
use crate::arguments::Arguments;
use crate::context::Status;
use crate::lack::unsupported;

/// The real images have directories below these, which a stand-in lacks.
const DIRS_OF_IMAGES: [&str; 8] =
    ["/bin", "/bitnami", "/etc", "/home", "/kafka", "/opt", "/usr", "/var"];

/// What `set` has switched on.
#[derive(Clone, Copy, Default)]
pub(super) struct Options {
    pub exits_on_error: bool,
    pub has_pipefail: bool,
    pub refuses_unset: bool,
    pub has_no_patterns: bool,
    pub traces: bool,
}

impl Shell {
    /// Runs the expanded words of a simple command, which may name a function.
    pub(super) fn call_function_or_command(&mut self, words: &[String]) -> Status {
        if self.options.traces {
            self.context.print_error(&format!("+ {}", words.join(" ")));
        }
        let Some(body) = words.first().and_then(|name| self.functions.get(name)).cloned() else {
            return self.call(&Vec::from_iter(words.iter().map(String::as_str)));
        };
        let own_arguments = std::mem::replace(&mut self.arguments, words[1..].to_vec());
        self.function_depth += 1;
        let status = self.run(&body);
        self.function_depth -= 1;
        self.arguments = own_arguments;
        self.jump.take_if(|jump| *jump == Jump::Return);
        Ok(status)
    }

    /// What is no builtin gets a new shell, as it would get a new process.
    pub(super) fn call(&mut self, words: &[&str]) -> Status {
        self.context.check_deadline()?;
        self.nested(|shell| shell.run_builtin_or_program(words))
    }

    fn run_builtin_or_program(&mut self, words: &[&str]) -> Status {
        match *words {
            [] | ["exec"] => {}
            ["exec", ref command @ ..] => {
                let status = self.call(command);
                self.exit_trap = None;
                self.jump = Some(Jump::Exit);
                return status;
            }
            [name @ ("exit" | "return"), ref code @ ..] => {
                self.jump = Some(if name == "exit" { Jump::Exit } else { Jump::Return });
                let Some(code) = code.first() else { return Ok(self.status) };
                return Ok(code.parse::<i32>().map_err(io::Error::other)?.rem_euclid(256));
            }
            ["break"] => self.jump = Some(Jump::Break),
            ["continue"] => self.jump = Some(Jump::Continue),
            ["break" | "continue", _] => {
                // Going on would run commands that the script means to skip.
                self.jump = Some(Jump::Exit);
                return Err(unsupported(&format!("'{}'", words.join(" "))));
            }
            ["unset", "-v", ref names @ ..] | ["unset", ref names @ ..] => {
                for name in names {
                    self.unset(name)?;
                }
            }
            ["shift"] => return self.call(&["shift", "1"]),
            ["shift", count] => {
                match self.arguments.get(count.parse().map_err(io::Error::other)?..) {
                    Some(rest) => self.arguments = rest.to_vec(),
                    None => return Ok(1),
                }
            }
            ["read", ref arguments @ ..] => return self.read(arguments),
            ["set", _, ..] => {
                let operands = self.set_options(&words[1..], "");
                if !operands.is_empty() || words.contains(&"--") {
                    self.set_arguments(operands);
                }
            }
            ["cd", dir] => self.change_dir(dir)?,
            ["." | "source", file] => return self.source(file),
            ["eval", ref script @ ..] => return self.run_script(&script.join(" ")),
            ["trap", script, ref events @ ..] if !events.is_empty() => self.trap(script, events),
            ["wait", ref ids @ ..] => return self.wait_for_jobs(ids),
            [program, ref arguments @ ..] => {
                return Shell::new(self.context.clone(), arguments).run_program(program, arguments);
            }
        }
        Ok(0)
    }

    pub(super) fn set_arguments(&mut self, arguments: &[&str]) {
        self.arguments = arguments.iter().copied().map(str::to_owned).collect();
    }

    /// Applies the options of `set` or `sh`, and returns the words behind them. The caller handles
    /// those in `own_letters`.
    pub(super) fn set_options<'a>(
        &mut self,
        mut words: &'a [&'a str],
        own_letters: &str,
    ) -> &'a [&'a str] {
        while let [option, rest @ ..] = words
            && option.starts_with(['-', '+'])
        {
            words = rest;
            match *option {
                "--" => break,
                // A stand-in has no profiles.
                "--login" | "--noprofile" | "--norc" => continue,
                _ => {}
            }
            let is_on = option.starts_with('-');
            for mut name in option[1..].matches(|letter| !own_letters.contains(letter)) {
                // A long name follows its `-o`, as in `-euo pipefail`.
                if let ("o", [long_name, rest @ ..]) = (name, words) {
                    (name, words) = (long_name, rest);
                }
                match name {
                    "e" | "errexit" => self.options.exits_on_error = is_on,
                    "u" | "nounset" => self.options.refuses_unset = is_on,
                    "f" | "noglob" => self.options.has_no_patterns = is_on,
                    "x" | "xtrace" | "v" | "verbose" => self.options.traces = is_on,
                    "pipefail" => self.options.has_pipefail = is_on,
                    // All variables are exported, and `trap ERR` and `fg` have their own messages.
                    "a" | "allexport" | "E" | "errtrace" | "m" => {}
                    _ => self.context.warn_of_ignored(&format!("the shell's option '{name}'")),
                }
            }
        }
        words
    }

    fn change_dir(&mut self, dir: &str) -> io::Result<()> {
        let path = self.context.path(dir);
        let inside = path.strip_prefix(self.context.path("/")).map_err(io::Error::other)?;
        let name = format!("/{}", inside.display());
        if !path.is_dir() && !DIRS_OF_IMAGES.iter().any(|known| name.starts_with(known)) {
            return Err(io::Error::other(format!("cd: {dir}: No such directory")));
        }
        self.set_variable("PWD", &name)
    }

    fn trap(&mut self, script: &str, events: &[&str]) {
        for event in events {
            match *event {
                "EXIT" | "0" => self.exit_trap = (script != "-").then(|| script.to_owned()),
                _ => self.context.warn_of_ignored(&format!("the trap for {event}")),
            }
        }
    }

    /// Returns the exit code of the last job that is named. Without ids it waits for all jobs.
    fn wait_for_jobs(&self, ids: &[&str]) -> Status {
        let mut jobs = self.jobs();
        if ids.is_empty() {
            for job in jobs.iter_mut().filter_map(Option::take) {
                job.wait(&self.context);
            }
        }
        let mut status = 0;
        for id in ids {
            let index = id.parse::<usize>().ok().and_then(|id| id.checked_sub(1));
            let job = index.and_then(|index| jobs.get_mut(index)?.take());
            status = job.ok_or_else(|| unsupported(&format!("'wait {id}'")))?.wait(&self.context);
        }
        Ok(status)
    }

    /// `read` gives each name a field of the next line, and the last name all the rest. It fails at
    /// the end of the input.
    fn read(&mut self, words: &[&str]) -> Status {
        let Some(arguments) = Arguments::parse(words, "r", "a") else {
            return Err(unsupported(&format!("'read {}'", words.join(" "))));
        };
        let line = self.read_line()?;
        if !arguments.has('r') && line.contains('\\') {
            self.context.warn_of_ignored("the meaning of a backslash to 'read' without -r");
        }
        let names =
            if arguments.operands.is_empty() { &["REPLY"] } else { &arguments.operands[..] };
        let separators = self.separators();
        let mut rest = line.trim_end_matches('\n').trim_matches(is_blank_in(separators));
        let mut fields = Vec::new();
        while !rest.is_empty() {
            let is_last = !arguments.has('a') && fields.len() + 1 == names.len();
            let parts =
                split_first(rest, separators).filter(|(_, behind)| !is_last || behind.is_empty());
            let (field, behind) = parts.unwrap_or((rest, ""));
            fields.push(field.to_owned());
            rest = behind;
        }
        if let Some(name) = arguments.value('a') {
            self.arrays.insert(name.to_owned(), Array::of(fields));
        } else {
            for (index, name) in names.iter().enumerate() {
                self.set_variable(name, fields.get(index).map_or("", String::as_str))?;
            }
        }
        Ok(if line.ends_with('\n') { 0 } else { 1 })
    }

    /// Reads a line with its line break. It has no buffer, because another command may read on.
    fn read_line(&self) -> io::Result<String> {
        let mut line = Vec::new();
        let mut byte = [0];
        while !line.ends_with(b"\n") && self.context.stdin().read(&mut byte)? == 1 {
            line.extend(byte);
            self.context.check_size(line.len())?;
        }
        Ok(String::from_utf8_lossy(&line).into_owned())
    }
}
