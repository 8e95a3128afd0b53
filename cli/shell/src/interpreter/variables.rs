//! Reads, assigns and declares variables and arrays.

use std::io;

use super::Shell;
use crate::context::Status;
use crate::lack::unsupported;
use crate::limits::{TEXTS, exceeded, size_of_words};
use crate::printing::now_ms;
use crate::syntax::{Content, Word, is_name_character};

#[derive(Clone, Default)]
pub(super) struct Array {
    is_associative: bool,
    /// The keys with their values. Numbers are in their order, and other keys in that of their arrival.
    pub entries: Vec<(String, String)>,
}

impl Array {
    pub(super) fn of(values: Vec<String>) -> Array {
        let mut array = Array::default();
        array.extend(values);
        array
    }

    pub(super) fn element(&self, key: &str) -> Option<String> {
        self.entries.iter().find(|(known, _)| known == key).map(|(_, value)| value.clone())
    }

    fn size(&self) -> usize {
        size_of_words(self.entries.iter().flat_map(|(key, value)| [key, value]))
    }

    fn next_index(&self) -> i64 {
        let last = self.entries.last().and_then(|(key, _)| key.parse::<i64>().ok());
        last.map_or(0, |last| last.saturating_add(1))
    }

    fn extend(&mut self, values: Vec<String>) {
        for value in values {
            self.entries.push((self.next_index().to_string(), value));
        }
    }
}

/// A variable that `local` hides, or an assignment before a command.
#[derive(Clone)]
pub(super) struct Hidden {
    name: String,
    value: Option<String>,
    array: Option<Array>,
}

impl Shell {
    /// The value of a variable, including those that the shell sets itself, such as `$?` and `$1`.
    pub(super) fn variable(&self, name: &str) -> Option<String> {
        if let Ok(position @ 1..) = name.parse::<usize>() {
            return self.arguments.get(position - 1).cloned();
        }
        if let Some(array) = self.arrays.get(name) {
            return array.element("0");
        }
        Some(match (name, self.context.variables.get(name)) {
            (_, Some(value)) => value.clone(),
            ("?", _) => self.status.to_string(),
            ("#", _) => self.arguments.len().to_string(),
            ("$", _) => std::process::id().to_string(),
            ("!", _) => self.jobs().len().to_string(),
            ("0" | "BASH_SOURCE", _) => self.script_name.clone(),
            ("SECONDS", _) => (now_ms().saturating_sub(self.started_ms) / 1000).to_string(),
            ("RANDOM", _) => fastrand::u16(..32768).to_string(),
            ("IFS", _) => self.separators().to_owned(),
            ("PWD" | "HOME", _) => "/".to_owned(),
            ("PATH", _) => "/usr/local/bin:/usr/bin:/bin".to_owned(),
            ("EPOCHSECONDS", _) => (now_ms() / 1000).to_string(),
            ("UID" | "EUID", _) => "1000".to_owned(),
            ("OSTYPE", _) => "linux-gnu".to_owned(),
            (
                "BASH_VERSION" | "BASH_VERSINFO" | "BASHPID" | "EPOCHREALTIME" | "FUNCNAME"
                | "LINENO" | "PPID",
                _,
            ) => {
                // Still true: these variables describe a real shell.
                self.context.print_to_log(&format!("warning: ${name} is empty in kraft's shell"));
                return None;
            }
            _ => return None,
        })
    }

    /// An ordinary variable counts as an array of one element.
    pub(super) fn array(&self, name: &str) -> Array {
        self.arrays
            .get(name)
            .cloned()
            .unwrap_or_else(|| Array::of(Vec::from_iter(self.variable(name))))
    }

    pub(super) fn key_in(&mut self, array: &Array, index: &str) -> io::Result<String> {
        if array.is_associative {
            return Ok(index.to_owned());
        }
        let index = self.calculate(index)?;
        Ok(if index < 0 { array.next_index().saturating_add(index) } else { index }.to_string())
    }

    pub(super) fn set_variable(&mut self, name: &str, value: &str) -> io::Result<()> {
        self.context.check_size(value.len())?;
        self.unset(name)?;
        match (name, value.parse::<u32>()) {
            ("SECONDS", Ok(seconds)) => {
                self.started_ms = now_ms().saturating_sub(u64::from(seconds) * 1000)
            }
            _ => self.context.set(name, value),
        }
        self.count_memory()
    }

    /// Fails if the variables of all shells of the script are beyond their limit.
    pub(super) fn count_memory(&mut self) -> io::Result<()> {
        let hidden = || self.hidden.iter();
        let texts = self.context.variables.iter().flat_map(|(name, value)| [name, value]);
        let texts = texts.chain(hidden().flat_map(|hidden| &hidden.value)).chain(&self.arguments);
        let arrays = self.arrays.values().chain(hidden().flat_map(|hidden| &hidden.array));
        let own = size_of_words(texts) + arrays.map(Array::size).sum::<usize>();
        let limit = TEXTS * self.context.most_bytes;
        if self.context.memory.set(own) > limit {
            return Err(exceeded(limit, "bytes in all variables"));
        }
        Ok(())
    }

    pub(super) fn unset(&mut self, name: &str) -> io::Result<()> {
        if !name.chars().all(is_name_character) {
            return Err(unsupported(&format!("'{name}' as the name of a variable")));
        }
        if self.constants.contains(name) {
            return Err(io::Error::other(format!("{name}: readonly variable")));
        }
        self.context.variables.remove(name);
        self.arrays.remove(name);
        Ok(())
    }

    /// Runs `NAME=value`, `NAME[index]=value` or `NAME=(values)`. With `+=` it appends.
    pub(super) fn assign(&mut self, assignment: &Word) -> io::Result<()> {
        let name = name_in(assignment.plain_start());
        let operator = &assignment.plain_start()[name.len()..];
        let mut array = self.array(name);
        if let Some(Content::List(elements)) = assignment.parts.last().map(|part| &part.content) {
            if operator == "=" {
                array.entries.clear();
            }
            for element in elements {
                if element.plain_start().starts_with('[') {
                    self.assign_element(&mut array, element)?;
                } else {
                    array.extend(self.expand_words(std::slice::from_ref(element))?);
                }
                self.context.check_size(array.size())?;
            }
        } else if operator.starts_with('[') {
            self.assign_element(&mut array, assignment)?;
            self.context.check_size(array.size())?;
        } else {
            let text = self.expand_to_text(assignment)?;
            let (_, value) = text.split_once('=').unwrap_or_default();
            let kept = self.variable(name).filter(|_| operator.starts_with('+'));
            return self.set_variable(name, &(kept.unwrap_or_default() + value));
        }
        self.unset(name)?;
        self.arrays.insert(name.to_owned(), array);
        self.count_memory()
    }

    fn assign_element(&mut self, array: &mut Array, assignment: &Word) -> io::Result<()> {
        let text = self.expand_to_text(assignment)?;
        let Some((index, value)) = text.split_once('[').and_then(|(_, rest)| rest.split_once("]="))
        else {
            return Err(unsupported(&format!("the element '{text}'")));
        };
        let key = self.key_in(array, index)?;
        array.entries.retain(|(known, _)| *known != key);
        let place = array.entries.partition_point(|(known, _)| {
            array.is_associative || (known.len(), known) < (key.len(), &key)
        });
        array.entries.insert(place, (key, value.to_owned()));
        Ok(())
    }

    /// Runs `export`, `local`, `declare` or `readonly`, whose assignments are not split.
    pub(super) fn declare(&mut self, command: &str, words: &[Word]) -> Status {
        let option_count =
            words.iter().take_while(|word| word.plain_start().starts_with('-')).count();
        let (options, operands) = words.split_at(option_count);
        let options = self.expand_words(options)?.concat();
        if operands.is_empty() || !options.chars().all(|letter| "-aArx".contains(letter)) {
            return Err(unsupported(&format!("'{command} {options}'")));
        }
        let is_local = matches!(command, "local" | "declare") && self.function_depth > 0;
        for word in operands {
            let texts = match word.is_assignment() {
                true => vec![word.plain_start().to_owned()],
                false => self.expand_words(std::slice::from_ref(word))?,
            };
            for text in &texts {
                let name = name_in(text);
                if is_local {
                    self.hide(name);
                }
                if options.contains('A') {
                    self.arrays.insert(
                        name.to_owned(),
                        Array { is_associative: true, entries: Vec::new() },
                    );
                }
                if word.is_assignment() {
                    self.assign(word)?;
                } else if let Some((name, value)) = text.split_once('=') {
                    self.set_variable(name, value)?;
                } else if is_local && !options.contains('A') {
                    self.unset(name)?;
                }
                if command == "readonly" || options.contains('r') {
                    self.constants.insert(name.to_owned());
                }
            }
        }
        Ok(0)
    }

    /// Remembers a variable, which gets this value back in [`Shell::restore_hidden`].
    pub(super) fn hide(&mut self, name: &str) {
        let (value, array) =
            (self.context.variables.get(name).cloned(), self.arrays.get(name).cloned());
        self.hidden.push(Hidden { name: name.to_owned(), value, array });
    }

    /// Restores all hidden variables but the first `kept` ones.
    pub(super) fn restore_hidden(&mut self, kept: usize) -> io::Result<()> {
        for Hidden { name, value, array } in self.hidden.split_off(kept).into_iter().rev() {
            self.constants.remove(&name);
            self.unset(&name)?;
            self.context.variables.extend(value.map(|value| (name.clone(), value)));
            self.arrays.extend(array.map(|array| (name, array)));
        }
        Ok(())
    }
}

/// The name or the number with which a text begins.
pub(super) fn name_in(text: &str) -> &str {
    text.split(|letter| !is_name_character(letter)).next().unwrap_or_default()
}
