//! Expands words: puts in the values of variables and the output of commands.
//!
//! A value outside of quotes is then split at its blanks, so one word may become several *fields*,
//! or none. The fields are the arguments of the command.

use std::io;

use super::Shell;
use crate::shell::syntax::{Content, Word};

impl Shell {
    pub(super) fn expand_words(&mut self, words: &[Word]) -> io::Result<Vec<String>> {
        let mut fields = Vec::new();
        for word in words {
            if word.is_all_arguments() {
                fields.extend_from_slice(&self.arguments);
            } else if word.is_assignment() {
                fields.push(self.expand_to_text(word)?);
            } else {
                self.expand_and_split(word, &mut fields)?;
            }
        }
        Ok(fields)
    }

    /// Expands a word without splitting it.
    pub(super) fn expand_to_text(&mut self, word: &Word) -> io::Result<String> {
        let mut text = String::new();
        for part in &word.parts {
            text += &self.value_of(&part.content)?;
        }
        Ok(text)
    }

    fn expand_and_split(&mut self, word: &Word, fields: &mut Vec<String>) -> io::Result<()> {
        // An empty field differs from none: `""` is an argument, and an empty `$A` is not.
        let mut current: Option<String> = None;
        for part in &word.parts {
            let value = self.value_of(&part.content)?;
            if part.is_quoted {
                current.get_or_insert_default().push_str(&value);
                continue;
            }
            for letter in value.chars() {
                if letter.is_ascii_whitespace() {
                    fields.extend(current.take());
                } else {
                    current.get_or_insert_default().push(letter);
                }
            }
        }
        fields.extend(current);
        Ok(())
    }

    fn value_of(&mut self, content: &Content) -> io::Result<String> {
        match content {
            Content::Text(text) => Ok(text.clone()),
            Content::Variable { name, default } => {
                let value = self.variable(name);
                if value.is_empty() { self.expand_to_text(default) } else { Ok(value) }
            }
            Content::OutputOf(command) => {
                let (pipe, job) = self.start_into_pipe(command)?;
                let output = io::read_to_string(pipe)?;
                self.status = job.wait();
                Ok(output.trim_end_matches('\n').to_owned())
            }
        }
    }

    /// The value of a variable, including those that the shell sets itself, such as `$?` and `$1`.
    fn variable(&self, name: &str) -> String {
        if let Ok(position @ 1..) = name.parse::<usize>() {
            return self.arguments.get(position - 1).cloned().unwrap_or_default();
        }
        match name {
            "?" => self.status.to_string(),
            "#" => self.arguments.len().to_string(),
            "@" | "*" => self.arguments.join(" "),
            _ => self.context.variable(name).to_owned(),
        }
    }
}
