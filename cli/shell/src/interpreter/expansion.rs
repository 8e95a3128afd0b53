//! Expands words: puts in the values of variables and the output of commands.
//!
//! A value outside of quotes is then split at the characters of `IFS`, and a pattern is replaced by
//! the names of files. So one word may become several *fields*, or none. The fields are the
//! arguments of the command.

use std::io;

use super::Shell;
use crate::lack::unsupported;
use crate::limits::{WORD_BYTES, size_of_words};
use crate::pattern::{Regex, from_fixed};
use crate::syntax::{Content, Word};

/// A piece of an expanded word.
pub(super) enum Piece {
    Quoted(String),
    /// Text that the script has without quotes. It may be a pattern, but is not split.
    Written(String),
    /// A value without quotes, which is split.
    Value(String),
    /// The border between two elements of `"$@"` or of an array.
    Border,
}

impl Piece {
    /// What it counts against the limit for one text.
    fn size(&self) -> usize {
        match self {
            Piece::Quoted(text) | Piece::Written(text) | Piece::Value(text) => text.len() + 1,
            Piece::Border => WORD_BYTES,
        }
    }
}

#[derive(Default)]
struct Field {
    text: String,
    /// The same text with a backslash before each special character that was quoted.
    pattern: String,
    has_wildcard: bool,
}

impl Field {
    fn push(&mut self, piece: &Piece) {
        match piece {
            Piece::Quoted(text) => {
                self.text += text;
                self.pattern += &from_fixed(text);
            }
            Piece::Written(text) | Piece::Value(text) => self.push_unquoted(text),
            Piece::Border => self.push_unquoted(" "),
        }
    }

    fn push_unquoted(&mut self, text: &str) {
        self.text += text;
        self.pattern += text;
        self.has_wildcard |=
            text.contains(['*', '?']) || text.contains(']') && self.text.contains('[');
    }
}

impl Shell {
    pub(super) fn expand_words(&mut self, words: &[Word]) -> io::Result<Vec<String>> {
        let (mut arguments, mut bytes) = (Vec::new(), 0);
        for word in words {
            let pieces = self.pieces(word)?;
            for field in split(&pieces, self.separators()) {
                let mut expanded = self.matching_files(&field)?;
                if expanded.is_empty() {
                    expanded.push(field.text);
                }
                bytes += size_of_words(&expanded);
                self.context.check_size(bytes)?;
                arguments.extend(expanded);
            }
        }
        Ok(arguments)
    }

    /// Expands a word without splitting it.
    pub(super) fn expand_to_text(&mut self, word: &Word) -> io::Result<String> {
        Ok(self.expand_to_field(word)?.text)
    }

    /// Expands a pattern, whose quoted parts match only themselves.
    pub(super) fn expand_to_regex(
        &mut self,
        word: &Word,
        compile: fn(&str) -> Option<Regex>,
    ) -> io::Result<Regex> {
        let Field { text, pattern, .. } = self.expand_to_field(word)?;
        compile(&pattern).ok_or_else(|| unsupported(&format!("the pattern '{text}'")))
    }

    fn expand_to_field(&mut self, word: &Word) -> io::Result<Field> {
        let mut field = Field::default();
        for piece in self.pieces(word)? {
            field.push(&piece);
        }
        Ok(field)
    }

    pub(super) fn separators(&self) -> &str {
        self.context.variables.get("IFS").map_or(" \t\n", String::as_str)
    }

    pub(super) fn pieces(&mut self, word: &Word) -> io::Result<Vec<Piece>> {
        let (mut pieces, mut bytes) = (Vec::new(), 0);
        for part in &word.parts {
            for piece in self.value_of(&part.content)? {
                bytes += piece.size();
                self.context.check_size(bytes)?;
                pieces.push(match piece {
                    Piece::Written(text) | Piece::Value(text) if part.is_quoted => {
                        Piece::Quoted(text)
                    }
                    // The default in `${A:-b c}` is split as a value is.
                    Piece::Written(text) if part.plain_text().is_empty() => Piece::Value(text),
                    other => other,
                });
            }
        }
        Ok(pieces)
    }

    fn value_of(&mut self, content: &Content) -> io::Result<Vec<Piece>> {
        let value = match content {
            Content::Text(text) => return Ok(vec![Piece::Written(text.clone())]),
            Content::Parameter(parameter) => return self.expand_parameter(parameter),
            Content::Arithmetic(expression) => self.calculate_word(expression)?.to_string(),
            Content::List(_) => return Err(unsupported("an array as an argument")),
            Content::OutputOf(command) => {
                let mut inner = self.subshell();
                inner.options.exits_on_error = false;
                let (pipe, job) = inner.start_into_pipe(command)?;
                let output = self.context.read_text(pipe)?;
                self.status = job.wait(&self.context);
                output.trim_end_matches('\n').to_owned()
            }
        };
        Ok(vec![Piece::Value(value)])
    }

    /// There are none if the field is no pattern.
    fn matching_files(&self, field: &Field) -> io::Result<Vec<String>> {
        if !field.has_wildcard || self.options.has_no_patterns {
            return Ok(Vec::new());
        }
        // Each path ends with a slash until it is complete.
        let mut paths = vec![String::new()];
        for (text, pattern) in field.text.split('/').zip(field.pattern.split('/')) {
            let Some(regex) = Regex::of_wildcards(pattern) else { return Ok(Vec::new()) };
            for dir in std::mem::take(&mut paths) {
                // `*/../*/../*` multiplies the paths.
                self.context.check_size(paths.len() * (dir.len() + WORD_BYTES))?;
                self.context.check_deadline()?;
                let Ok(names) = self.context.list(&dir) else { continue };
                if matches!(text, "" | "." | "..") {
                    paths.push(format!("{dir}{text}/"));
                }
                for name in names {
                    if regex.is_match(&name) && name.starts_with('.') == text.starts_with('.') {
                        paths.push(format!("{dir}{name}/"));
                    }
                }
            }
        }
        for path in &mut paths {
            path.pop();
        }
        Ok(paths)
    }
}

fn split(pieces: &[Piece], separators: &str) -> Vec<Field> {
    let mut fields = Vec::new();
    // An empty field differs from none: `""` is an argument, and an empty `$A` is not.
    let mut current: Option<Field> = None;
    for piece in pieces {
        match piece {
            Piece::Border => fields.extend(current.take()),
            Piece::Value(value) => {
                let mut rest = value.as_str();
                if current.is_none() {
                    rest = rest.trim_start_matches(is_blank_in(separators));
                }
                while let Some((text, behind)) = split_first(rest, separators) {
                    current.get_or_insert_default().push_unquoted(text);
                    fields.extend(current.take());
                    rest = behind;
                }
                if !rest.is_empty() {
                    current.get_or_insert_default().push_unquoted(rest);
                }
            }
            _ => current.get_or_insert_default().push(piece),
        }
    }
    fields.extend(current);
    fields
}

/// Splits a text at its first separator. The blanks around a separator belong to it.
pub(super) fn split_first<'a>(text: &'a str, separators: &str) -> Option<(&'a str, &'a str)> {
    let is_separator = |letter| separators.contains(letter);
    let (first, rest) = text.split_at(text.find(is_separator)?);
    let rest = rest.trim_start_matches(is_blank_in(separators));
    let rest = rest.strip_prefix(is_separator).unwrap_or(rest);
    Some((first, rest.trim_start_matches(is_blank_in(separators))))
}

pub(super) fn is_blank_in(separators: &str) -> impl Fn(char) -> bool {
    |letter| letter.is_ascii_whitespace() && separators.contains(letter)
}
