//! Moves the parser through the text of its script.

use super::{Parsed, Parser, SEPARATORS, SyntaxError};

impl Parser {
    /// The text that has not been read.
    pub(super) fn rest(&self) -> &str {
        &self.text[self.position..]
    }

    pub(super) fn next_character(&self) -> Option<char> {
        self.rest().chars().next()
    }

    /// The text up to the next separator, without regard to quotes.
    pub(super) fn next_word(&self) -> &str {
        self.rest().split(|letter| SEPARATORS.contains(letter)).next().unwrap_or_default()
    }

    /// The error for the line that was read last.
    pub(super) fn error(&self) -> SyntaxError {
        let read = self.text[..self.position].trim_end();
        let line_start = read.rfind('\n').map_or(0, |line_break| line_break + 1);
        let line = self.text[line_start..].lines().next().unwrap_or_default();
        SyntaxError { line: line.trim().to_owned() }
    }

    /// Moves past `text` if that comes next, and says whether it did.
    pub(super) fn eat(&mut self, text: &str) -> bool {
        let is_next = self.rest().starts_with(text);
        if is_next {
            self.position += text.len();
        }
        is_next
    }

    /// Moves past the first of these texts that comes next, and returns it.
    pub(super) fn eat_one_of(&mut self, texts: &[&'static str]) -> Option<&'static str> {
        texts.iter().copied().find(|text| self.eat(text))
    }

    /// Moves past a whole word: `for` is no keyword in `format`.
    pub(super) fn eat_keyword(&mut self, keyword: &str) -> bool {
        self.next_word() == keyword && self.eat(keyword)
    }

    pub(super) fn expect(&mut self, text: &str) -> Parsed<()> {
        if self.eat(text) { Ok(()) } else { Err(self.error()) }
    }

    pub(super) fn take_while(&mut self, belongs: &dyn Fn(char) -> bool) -> String {
        let taken: String = self.rest().chars().take_while(|letter| belongs(*letter)).collect();
        self.position += taken.len();
        taken
    }

    /// Takes the text before the next `end`, or all the rest.
    pub(super) fn take_until(&mut self, end: char) -> String {
        self.take_while(&|letter| letter != end)
    }

    /// Skips blanks, comments, and line breaks behind a backslash.
    pub(super) fn skip_blanks(&mut self) {
        self.skip_blanks_and("");
    }

    /// Skips the same as [`Parser::skip_blanks`], and also these characters.
    pub(super) fn skip_blanks_and(&mut self, others: &str) {
        loop {
            self.take_while(&|letter| letter == ' ' || letter == '\t' || others.contains(letter));
            if self.eat("#") {
                self.take_until('\n');
            } else if !self.eat("\\\n") {
                return;
            }
        }
    }
}
