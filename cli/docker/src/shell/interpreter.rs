//! Runs a script. A subshell is a copy of the shell, and a pipeline has a thread for each command.

use std::fs;
use std::io::{self, ErrorKind, Read, Write};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::Instant;

use super::context::{Context, Status, stream, unsupported};
use super::syntax::{Command, Part, Redirect, Word, is_of_name, parse};
use super::{filters, probes, services, utilities};

/// The exit code of `timeout`.
const TIMED_OUT: i32 = 124;

#[derive(Clone)]
pub(super) struct Shell {
    context: Context,
    arguments: Vec<String>,
    /// `$?`
    status: i32,
    /// `set -e`
    exits_on_error: bool,
    /// `set -o pipefail`
    has_strict_pipes: bool,
    /// A condition is running, whose failure is no error.
    is_testing: bool,
    jump: Option<Jump>,
    jobs: Arc<Mutex<Vec<JoinHandle<i32>>>>,
}

#[derive(Clone, Copy, PartialEq)]
enum Jump {
    Break,
    Continue,
    Exit,
}

impl Shell {
    pub(super) fn new(context: Context, arguments: &[&str]) -> Shell {
        let (arguments, jobs) =
            (arguments.iter().map(|it| (*it).to_owned()).collect(), Arc::default());
        Shell {
            context,
            arguments,
            status: 0,
            exits_on_error: false,
            has_strict_pipes: false,
            is_testing: false,
            jump: None,
            jobs,
        }
    }

    /// Runs a command whose words need no expansion.
    pub(super) fn execute(&mut self, words: &[String]) -> i32 {
        self.run(&Command::Simple(
            words.iter().map(|it| vec![(Part::Text(it.clone()), true)]).collect(),
        ))
    }

    fn evaluate(context: &mut Context, script: &str) -> Status {
        let mut shell = Shell::new(context.clone(), &[]);
        let status = shell.script(script);
        context.variables = shell.context.variables;
        status
    }

    fn run(&mut self, command: &Command) -> i32 {
        if self.context.is_overdue() {
            self.jump = Some(Jump::Exit);
        }
        if self.jump.is_some() {
            return self.status;
        }
        let result = self.try_run(command);
        let counts = result.is_err()
            || matches!(command, Command::Simple(_) | Command::Pipe(..) | Command::Subshell(_));
        self.status = result.unwrap_or_else(|error| {
            match error.kind() {
                ErrorKind::BrokenPipe => self.jump = Some(Jump::Exit),
                _ if self.context.is_overdue() => {}
                _ => self.context.complain(&format!("sh: {error}")),
            }
            if error.kind() == ErrorKind::Unsupported { 127 } else { 1 }
        });
        if counts && self.status != 0 && self.exits_on_error && !self.is_testing {
            self.jump = Some(Jump::Exit);
        }
        self.status
    }

    fn succeeds(&mut self, condition: &Command) -> bool {
        let was_testing = std::mem::replace(&mut self.is_testing, true);
        self.run(condition);
        self.is_testing = was_testing;
        self.status == 0
    }

    fn try_run(&mut self, command: &Command) -> Status {
        Ok(match command {
            Command::Simple(words) => self.simple(words)?,
            Command::Sequence(all) => all.iter().fold(0, |_, command| self.run(command)),
            Command::Chain { first, needs_success, second } => {
                match self.succeeds(first) == *needs_success {
                    true => self.run(second),
                    false => self.status,
                }
            }
            Command::Not(command) => self.succeeds(command).into(),
            Command::Pipe(first, second) => {
                let ((output, job), mut reader) = (self.piped(first)?, self.clone());
                reader.context.streams[0] = stream(output);
                let status = reader.run(second);
                drop(reader);
                let first = finished(job);
                if status == 0 && self.has_strict_pipes { first } else { status }
            }
            Command::Background(command) => {
                let job = self.clone().spawn(command);
                self.jobs.lock().unwrap_or_else(PoisonError::into_inner).push(job);
                0
            }
            Command::Subshell(command) => self.clone().run(command),
            Command::Loop { condition, needs_success, body } => {
                while self.succeeds(condition) == *needs_success && self.goes_on_after(body) {}
                if self.jump.is_some() { self.status } else { 0 }
            }
            Command::For { name, values, body } => {
                for value in self.fields(values)? {
                    self.context.set(name, &value);
                    if !self.goes_on_after(body) {
                        break;
                    }
                }
                self.status
            }
            Command::If { condition, then, otherwise } => match self.succeeds(condition) {
                true => self.run(then),
                false => self.run(otherwise),
            },
            Command::Redirected(command, redirects) => {
                let before = self.context.streams.clone();
                let status = redirects
                    .iter()
                    .try_for_each(|it| self.redirect(it))
                    .map(|()| self.run(command));
                self.context.streams = before;
                status?
            }
        })
    }

    fn goes_on_after(&mut self, body: &Command) -> bool {
        self.run(body);
        self.jump.take_if(|it| *it != Jump::Exit) != Some(Jump::Break) && self.jump.is_none()
    }

    fn spawn(mut self, command: &Command) -> JoinHandle<i32> {
        let command = command.clone();
        thread::spawn(move || self.run(&command))
    }

    fn piped(&self, command: &Command) -> io::Result<(io::PipeReader, JoinHandle<i32>)> {
        let ((output, input), mut writer) = (io::pipe()?, self.clone());
        writer.context.streams[1] = stream(input);
        Ok((output, writer.spawn(command)))
    }

    fn redirect(&mut self, redirect: &Redirect) -> io::Result<()> {
        let target = self.text(&redirect.target)?;
        let file = match (redirect.operator, target.parse::<usize>()) {
            (">&", Ok(other @ 0..=2)) => Arc::clone(&self.context.streams[other]),
            (">&", _) => return Err(unsupported(&format!("'>&{target}'"))),
            (operator @ ("<<" | "<<<"), _) => {
                let (output, mut input) = io::pipe()?;
                let text = target + if operator == "<<<" { "\n" } else { "" };
                thread::spawn(move || i32::from(input.write_all(text.as_bytes()).is_err()));
                stream(output)
            }
            (operator, _) => self.context.open(&target, operator)?,
        };
        if redirect.operator == "&>" {
            self.context.streams[2] = Arc::clone(&file);
        }
        // Probes open other streams only to see whether they can: exec 3<>/dev/tcp/localhost/9092.
        if let Some(stream) = self.context.streams.get_mut(redirect.stream) {
            *stream = file;
        }
        Ok(())
    }

    fn value(&mut self, part: &Part) -> io::Result<String> {
        match part {
            Part::Text(text) => Ok(text.clone()),
            Part::Variable(name, default) => {
                let value = match (name.as_str(), name.parse::<usize>()) {
                    ("?", _) => self.status.to_string(),
                    ("#", _) => self.arguments.len().to_string(),
                    ("@" | "*", _) => self.arguments.join(" "),
                    (_, Ok(nth @ 1..)) => self.arguments.get(nth - 1).cloned().unwrap_or_default(),
                    _ => self.context.variable(name).to_owned(),
                };
                if value.is_empty() { self.text(default) } else { Ok(value) }
            }
            Part::Output(command) => {
                let (output, job) = self.piped(command)?;
                let text = io::read_to_string(output)?;
                self.status = finished(job);
                Ok(text.trim_end_matches('\n').to_owned())
            }
        }
    }

    fn text(&mut self, word: &Word) -> io::Result<String> {
        word.iter().map(|(part, _)| self.value(part)).collect()
    }

    /// Expands words, and splits the substitutions that are not quoted.
    fn fields(&mut self, words: &[Word]) -> io::Result<Vec<String>> {
        let mut fields = Vec::new();
        for word in words {
            if matches!(&word[..], [(Part::Variable(name, _), true)] if name == "@") {
                fields.extend_from_slice(&self.arguments);
                continue;
            }
            let mut field = None::<String>;
            for (part, is_quoted) in word {
                let value = self.value(part)?;
                if *is_quoted || is_assignment(word) {
                    field.get_or_insert_default().push_str(&value);
                    continue;
                }
                value.chars().for_each(|letter| match letter.is_ascii_whitespace() {
                    true => fields.extend(field.take()),
                    false => field.get_or_insert_default().push(letter),
                });
            }
            fields.extend(field);
        }
        Ok(fields)
    }

    fn simple(&mut self, words: &[Word]) -> Status {
        let fields = self.fields(words)?;
        let fields = Vec::from_iter(fields.iter().map(String::as_str));
        match fields.split_at(words.iter().take_while(|it| is_assignment(it)).count()) {
            ([], _) => self.call(&fields),
            (assignments, []) => {
                self.assign(assignments);
                let has_command = words.iter().flatten().any(|it| matches!(it.0, Part::Output(_)));
                Ok(if has_command { self.status } else { 0 })
            }
            _ => self.call(&[&["env"], &fields[..]].concat()),
        }
    }

    fn assign(&mut self, assignments: &[&str]) {
        assignments
            .iter()
            .filter_map(|it| it.split_once('='))
            .for_each(|(name, value)| self.context.set(name, value));
    }

    fn call(&mut self, words: &[&str]) -> Status {
        match *words {
            [] | ["exec"] => {}
            ["exec", ref command @ ..] => {
                let status = self.call(command);
                self.jump = Some(Jump::Exit);
                return status;
            }
            ["exit", ref code @ ..] => {
                self.jump = Some(Jump::Exit);
                return code
                    .first()
                    .map_or(Ok(self.status), |it| it.parse().map_err(io::Error::other));
            }
            ["break"] => self.jump = Some(Jump::Break),
            ["continue"] => self.jump = Some(Jump::Continue),
            ["export", ref assignments @ ..] => self.assign(assignments),
            ["unset", ref names @ ..] => {
                self.context.variables.retain(|name, _| !names.contains(&name.as_str()))
            }
            ["read", "-r", ref names @ ..] | ["read", ref names @ ..] => return self.read(names),
            ["set", ref options @ ..] => self.set_options(options),
            ["cd", dir] => self.context.set("PWD", &self.context.absolute(dir).to_string_lossy()),
            ["." | "source", file] => return self.source(file),
            ["wait", ..] => {
                let jobs =
                    std::mem::take(&mut *self.jobs.lock().unwrap_or_else(PoisonError::into_inner));
                return Ok(jobs.into_iter().fold(0, |_, job| finished(job)));
            }
            [program, ref arguments @ ..] => {
                return Shell::new(self.context.clone(), arguments).program(program, arguments);
            }
        }
        Ok(0)
    }

    /// Gives each name a word of the next line, and the last name the rest. It reads no further, because another command may.
    fn read(&mut self, names: &[&str]) -> Status {
        if names.is_empty() || !names.iter().all(|name| name.chars().all(is_of_name)) {
            return Err(unsupported(&format!("'read {}'", names.join(" "))));
        }
        let (mut line, mut byte) = (Vec::new(), [0]);
        while (&*self.context.streams[0]).read(&mut byte)? == 1 && byte != *b"\n" {
            line.extend(byte);
        }
        let line = String::from_utf8_lossy(&line);
        let mut rest = line.trim();
        for (name, number) in names.iter().zip(1..) {
            let split = rest.split_once([' ', '\t']).filter(|_| number < names.len());
            let (word, others) = split.unwrap_or((rest, ""));
            self.context.set(name, word);
            rest = others.trim_start();
        }
        Ok((byte != *b"\n").into())
    }

    /// Only `-e` and `pipefail` change what a correct script does.
    fn set_options(&mut self, options: &[&str]) {
        for (at, option) in options.iter().enumerate().filter(|it| it.1.starts_with(['-', '+'])) {
            if option.contains('e') || options.get(at + 1) == Some(&"errexit") {
                self.exits_on_error = option.starts_with('-');
            }
            if options.get(at + 1) == Some(&"pipefail") {
                self.has_strict_pipes = option.starts_with('-');
            }
        }
    }

    /// What a real shell starts as another process.
    fn program(mut self, program: &str, arguments: &[&str]) -> Status {
        if program.contains('/') && self.context.path(program).is_file() {
            return self.source(program);
        }
        let name = program.rsplit('/').next().unwrap_or_default();
        let name = name.strip_suffix(".sh").unwrap_or(name);
        let split = |is_first: fn(&str) -> bool| {
            arguments.split_at(arguments.iter().take_while(|it| is_first(it)).count())
        };
        match name {
            "sh" | "bash" => {
                let (options, rest) = split(|it| {
                    it.starts_with('-') || ["errexit", "nounset", "pipefail"].contains(&it)
                });
                let is_text = options.iter().any(|it| it.contains('c'));
                self.set_options(options);
                self.arguments
                    .drain(..arguments.len().min(options.len() + 1 + usize::from(is_text)));
                let script = rest.first().unwrap_or(&"/dev/stdin");
                if is_text { self.script(script) } else { self.source(script) }
            }
            "env" | "nohup" if !arguments.is_empty() => {
                let (assignments, command) = split(|it| it.contains('='));
                self.assign(assignments);
                self.call(command)
            }
            "timeout" if arguments.len() > 1 => {
                let end =
                    utilities::duration(arguments[0]).and_then(|it| Instant::now().checked_add(it));
                let end = end.ok_or_else(|| unsupported(&format!("'timeout {}'", arguments[0])))?;
                self.context.deadline = Some(self.context.deadline.map_or(end, |it| it.min(end)));
                let status = self.call(&arguments[1..]);
                if self.context.is_overdue() { Ok(TIMED_OUT) } else { status }
            }
            _ => services::run(&self.context, name, arguments, Shell::evaluate)
                .or_else(|| {
                    let others = [utilities::run, filters::run, probes::run];
                    others.into_iter().find_map(|run| run(&self.context, name, arguments))
                })
                .unwrap_or_else(|| {
                    Err(unsupported(&format!("'{}'", [&[program], arguments].concat().join(" "))))
                }),
        }
    }

    fn source(&mut self, file: &str) -> Status {
        let opened: Arc<fs::File> = self.context.open(file, "<")?;
        let script = io::read_to_string(&*opened)
            .map_err(|_| unsupported(&format!("the program {file}")))?;
        self.script(&script)
    }

    fn script(&mut self, text: &str) -> Status {
        Ok(self.run(&parse(text).map_err(|line| unsupported(&format!("the syntax of '{line}'")))?))
    }
}

fn is_assignment(word: &Word) -> bool {
    let Some((Part::Text(text), false)) = word.first() else { return false };
    text.split_once('=').is_some_and(|(name, _)| !name.is_empty() && name.chars().all(is_of_name))
}

fn finished(job: JoinHandle<i32>) -> i32 {
    job.join().unwrap_or(1)
}
