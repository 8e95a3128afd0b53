//! The regular expressions of `grep` and `sed`, and the shell's patterns such as `*.json`.
//!
//! Each of their syntaxes is translated into the extended one, which `regex_automata` reads.

use std::ops::Range;

use regex_automata::nfa::thompson::{self, pikevm::PikeVM};
use regex_automata::util::syntax;

use crate::arguments::Arguments;
use crate::limits::REGEX_BYTES;

/// The characters that are operators in the extended syntax.
const OPERATORS: &str = r"+?(){}|.*^$[]\";
/// In the basic syntax these are operators only behind a backslash, which is the other way round.
const REVERSED_IN_BASIC: &str = "+?(){}|";

/// Translates a pattern into the extended syntax, from the one that the options choose.
pub(crate) fn to_extended(pattern: &str, arguments: &Arguments<'_>) -> String {
    if arguments.has('E') || arguments.has('r') {
        pattern.to_owned()
    } else if arguments.has('F') {
        from_fixed(pattern)
    } else {
        from_basic(pattern)
    }
}

/// The result also is a pattern of the shell that matches only this text.
pub(crate) fn from_fixed(text: &str) -> String {
    let mut extended = String::new();
    for letter in text.chars() {
        if OPERATORS.contains(letter) {
            extended.push('\\');
        }
        extended.push(letter);
    }
    extended
}

fn from_basic(pattern: &str) -> String {
    let mut extended = String::new();
    let mut letters = pattern.chars();
    while let Some(letter) = letters.next() {
        if letter == '\\'
            && let Some(escaped) = letters.next()
        {
            if !REVERSED_IN_BASIC.contains(escaped) {
                extended.push('\\');
            }
            extended.push(escaped);
        } else {
            if REVERSED_IN_BASIC.contains(letter) {
                extended.push('\\');
            }
            extended.push(letter);
        }
    }
    extended
}

pub(crate) struct Regex {
    matcher: PikeVM,
}

impl Regex {
    /// Compiles a pattern of the extended syntax. It matches bytes, as in the locale `C`.
    pub(crate) fn new(pattern: &str) -> Option<Regex> {
        let matcher = PikeVM::builder()
            .syntax(syntax::Config::new().unicode(false).utf8(false))
            .thompson(thompson::Config::new().utf8(false).nfa_size_limit(Some(REGEX_BYTES)))
            .build(pattern)
            .ok()?;
        Some(Regex { matcher })
    }

    /// Compiles a pattern of the shell, which must match a whole text.
    pub(crate) fn of_wildcards(pattern: &str) -> Option<Regex> {
        let mut extended = String::new();
        let mut letters = pattern.chars();
        let mut open_brackets = 0;
        while let Some(letter) = letters.next() {
            match letter {
                '\\' => extended += &from_fixed(&letters.next().unwrap_or(letter).to_string()),
                '[' if letters.as_str().contains(']') => {
                    open_brackets += 1;
                    extended.push(letter);
                }
                '!' if open_brackets > 0 && extended.ends_with('[') => extended.push('^'),
                _ if open_brackets > 0 => {
                    open_brackets -= i32::from(letter == ']');
                    extended.push(letter);
                }
                '*' => extended += ".*",
                '?' => extended.push('.'),
                _ => extended += &from_fixed(&letter.to_string()),
            }
        }
        Regex::new(&format!("(?s)^{extended}$"))
    }

    /// The texts of the first match and of its groups. Without a match there are none.
    pub(crate) fn groups(&self, line: &str) -> Vec<String> {
        let mut captures = self.matcher.create_captures();
        self.matcher.captures(&mut self.matcher.create_cache(), line, &mut captures);
        let texts = captures.iter().map(|place| line.get(place?.range()));
        texts.map(|text| text.unwrap_or_default().to_owned()).collect()
    }

    /// The places of all matches in a line, without those that would split a character.
    pub(crate) fn matches(&self, line: &str) -> Vec<Range<usize>> {
        let mut cache = self.matcher.create_cache();
        let mut places = Vec::new();
        for found in self.matcher.find_iter(&mut cache, line) {
            if line.get(found.range()).is_some() {
                places.push(found.range());
            }
        }
        places
    }

    pub(crate) fn is_match(&self, line: &str) -> bool {
        !self.matches(line).is_empty()
    }
}
