//! A command line of `rpk`. Each step takes out what it knows, and what remains is an error.
//!
//! It is no parser of clap, because `--config` and `--password` mean two things each, and most flags have no effect.

use std::ffi::OsString;
use std::str::FromStr;

use kraft_model::metadata::config::nearest;
use kraft_output::{Failure, warn};

use crate::lacking;

/// The first words of rpk's commands.
const FAMILIES: [&str; 7] =
    ["redpanda", "cluster", "topic", "security", "acl", "group", "registry"];

pub(super) struct Flags(Vec<String>);

impl Flags {
    /// Compose files have `redpanda start` and `--smp 1` as one word each, which the image splits. A value that is a
    /// word of its own keeps its spaces.
    pub(super) fn new(words: &[OsString]) -> Flags {
        let mut all: Vec<String> = Vec::new();
        for word in words.iter().map(|word| word.to_string_lossy()) {
            let follows_flag =
                all.last().is_some_and(|it| it.starts_with('-') && !it.contains('='));
            if follows_flag && !word.starts_with('-') {
                all.push(word.into_owned());
            } else {
                all.extend(word.split_whitespace().map(str::to_owned));
            }
        }
        Flags(all)
    }

    /// Flags alone are those of `redpanda start`.
    pub(super) fn has_command(&self) -> bool {
        self.0.first().is_some_and(|word| !word.starts_with('-'))
            || self
                .0
                .windows(2)
                .any(|it| FAMILIES.contains(&it[0].as_str()) && !it[1].starts_with('-'))
    }

    /// Takes these words from the beginning, if they are there.
    pub(super) fn command(&mut self, name: &str) -> bool {
        let count = name.split(' ').count();
        let is_meant = self.0.get(..count).is_some_and(|words| words.join(" ") == name);
        if is_meant {
            self.0.drain(..count);
        }
        is_meant
    }

    /// The name of the command, for messages.
    pub(super) fn beginning(&self) -> String {
        self.0[..self.0.len().min(2)].join(" ")
    }

    /// `--name`, `--name=true`, or as Redpanda itself has it, `--name true`.
    pub(super) fn switch(&mut self, names: &[&str]) -> bool {
        let mut is_on = false;
        while let Some((at, attached)) = self.find(names, 0) {
            self.0.remove(at);
            let follows =
                self.0.get(at).is_some_and(|it| ["true", "false", "1", "0"].contains(&it.as_str()));
            let value = attached.or_else(|| follows.then(|| self.0.remove(at)));
            is_on = !matches!(value.as_deref(), Some("false" | "0"));
        }
        is_on
    }

    pub(super) fn values(&mut self, names: &[&str]) -> Result<Vec<String>, Failure> {
        self.values_if(names, |_| true)
    }

    pub(super) fn values_if(
        &mut self,
        names: &[&str],
        is_meant: fn(&str) -> bool,
    ) -> Result<Vec<String>, Failure> {
        let (mut values, mut from) = (Vec::new(), 0);
        while let Some((at, attached)) = self.find(names, from) {
            let last = at + usize::from(attached.is_none());
            let value =
                attached.or_else(|| self.0.get(last).filter(|it| !it.starts_with("--")).cloned());
            let value =
                value.ok_or_else(|| Failure::usage(format!("{} needs a value", self.0[at])))?;
            if is_meant(&value) {
                self.0.drain(at..=last);
                values.push(value);
            } else {
                from = last + 1;
            }
        }
        Ok(values)
    }

    /// The last one counts.
    pub(super) fn value(&mut self, names: &[&str]) -> Result<Option<String>, Failure> {
        Ok(self.values(names)?.pop())
    }

    /// `None` also for -1, which means the cluster's default.
    pub(super) fn number<T: FromStr>(&mut self, names: &[&str]) -> Result<Option<T>, Failure> {
        let wrong =
            |text| Failure::usage(format!("{} cannot be '{text}'; expected a number", names[0]));
        let text = self.value(names)?.filter(|text| text != "-1");
        text.map(|text| text.parse().map_err(|_| wrong(text))).transpose()
    }

    /// The words that belong to no flag.
    pub(super) fn arguments(self) -> Result<Vec<String>, Failure> {
        match self.0.iter().find(|word| word.starts_with('-')) {
            Some(flag) => Err(unknown(flag)),
            None => Ok(self.0),
        }
    }

    pub(super) fn finish(self) -> Result<(), Failure> {
        self.0.first().map_or(Ok(()), |word| Err(unknown(word)))
    }

    /// `redpanda start` passes the flags that it does not know on to its runtime, which kraft does
    /// not have. Only a likely typing error for one of the `meaningful` flags is refused.
    pub(super) fn finish_with_warnings(self, meaningful: &[&'static str]) -> Result<(), Failure> {
        if let Some(word) = self.0.first().filter(|word| !word.starts_with('-')) {
            return Err(unknown(word));
        }
        for word in self.0.iter().filter(|word| word.starts_with('-')) {
            let name = word.split('=').next().unwrap_or(word);
            if nearest(name, meaningful.iter().copied()).is_some() {
                return Err(unknown(name));
            }
            // Still true: the command does all that it would do without this option or key.
            warn(format!("{name} has no effect in kraft"));
        }
        Ok(())
    }

    /// The place of a flag, and its value in `--name=value` or `-nvalue`.
    fn find(&self, names: &[&str], from: usize) -> Option<(usize, Option<String>)> {
        let attached = |word: &str, name: &str| match word.strip_prefix(name)? {
            "" => Some(None),
            rest => {
                Some(Some(rest.strip_prefix('=').or((name.len() == 2).then_some(rest))?.to_owned()))
            }
        };
        let mut words = self.0.iter().enumerate().skip(from);
        words.find_map(|(at, word)| Some((at, names.iter().find_map(|name| attached(word, name))?)))
    }
}

/// Without the value, which may be secret.
fn unknown(word: &str) -> Failure {
    let name = word.split('=').next().unwrap_or(word);
    lacking(
        Failure::usage(format!("this command of kraft's rpk does not take '{name}'"))
            .next("check its spelling, or leave it out; see 'rpk --help'"),
    )
}
