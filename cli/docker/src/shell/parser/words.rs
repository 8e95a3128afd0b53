//! Parses the words of a command, with their quotes and substitutions, and its redirections.

use std::ops::RangeInclusive;

use super::{Parsed, Parser, SEPARATORS, parse};
use crate::shell::syntax::{Content, Redirect, Word, is_name_character};

/// The operators of redirections. Each comes before those with which it begins.
const OPERATORS: [&str; 8] = ["<<<", "<<", "<>", "<", ">>", ">&", "&>", ">"];
/// The variables whose names are no words.
const SPECIAL_VARIABLES: [&str; 5] = ["@", "*", "?", "!", "#"];
/// The characters at which plain text ends inside of a word.
const SPECIAL_CHARACTERS: &str = "'\"`$\\";
/// Between double quotes, a backslash escapes only these.
const ESCAPED_IN_QUOTES: &str = "$`\"\\";

/// Where a word stands.
#[derive(Clone, Copy, PartialEq)]
enum Quoting {
    Unquoted,
    /// It is between double quotes or in a here-document, where only `$`, backticks and `\` count.
    Double,
}

impl Parser {
    /// Reads up to the end of a simple command. Redirections may stand anywhere among its words.
    pub(super) fn words_and_redirects(&mut self) -> Parsed<(Vec<Word>, Vec<Redirect>)> {
        let mut words = Vec::new();
        let mut redirects = Vec::new();
        loop {
            self.skip_blanks();
            if let Some(redirect) = self.redirect()? {
                redirects.push(redirect);
            } else if self.next_word().is_empty() {
                return Ok((words, redirects));
            } else if let Some(numbers) = brace_range(self.next_word()) {
                // bash would count down.
                if numbers.is_empty() {
                    return Err(self.error());
                }
                self.position += self.next_word().len();
                for number in numbers {
                    words.push(Word::literal(number.to_string()));
                }
            } else {
                words.push(self.word(SEPARATORS, Quoting::Unquoted)?);
            }
        }
    }

    /// Reads a redirection, such as `2> file`. If none comes next, it reads nothing.
    fn redirect(&mut self) -> Parsed<Option<Redirect>> {
        let start = self.position;
        let digits = self.take_while(&|letter| letter.is_ascii_digit());
        let Some(operator) = self.eat_one_of(&OPERATORS) else {
            self.position = start;
            return Ok(None);
        };
        self.skip_blanks();
        if self.next_word().is_empty() {
            return Err(self.error());
        }
        let target = match operator {
            "<<" => self.here_document()?,
            _ => self.word(SEPARATORS, Quoting::Unquoted)?,
        };
        let default_stream = if operator.starts_with('<') { 0 } else { 1 };
        Ok(Some(Redirect { stream: digits.parse().unwrap_or(default_stream), operator, target }))
    }

    /// Reads the delimiter behind `<<`, and cuts the document out of the following lines. The parser
    /// goes on in the current line.
    fn here_document(&mut self) -> Parsed<Word> {
        let written = self.take_while(&|letter| !SEPARATORS.contains(letter));
        let delimiter = written.trim_matches(['-', '\'', '"']);
        let next_line = match self.rest().find('\n') {
            Some(line_break) => self.position + line_break + 1,
            None => self.text.len(),
        };
        let following = self.text.split_off(next_line);
        let mut lines = following.split_inclusive('\n');
        let document: String = lines.by_ref().take_while(|line| line.trim() != delimiter).collect();
        self.text.extend(lines);
        // With a delimiter in quotes, the document has no substitutions.
        let is_quoted = !written.ends_with(delimiter);
        if is_quoted {
            return Ok(Word::literal(document));
        }
        Parser::new(document).word("", Quoting::Double)
    }

    /// Reads a word, up to one of the characters in `ends`.
    fn word(&mut self, ends: &str, quoting: Quoting) -> Parsed<Word> {
        let is_quoted = quoting == Quoting::Double;
        let mut word = Word::default();
        while let Some(letter) = self.next_character()
            && !ends.contains(letter)
        {
            self.position += letter.len_utf8();
            match letter {
                '\'' if !is_quoted => {
                    word.push_literal(self.take_until('\''));
                    self.expect("'")?;
                }
                '"' if !is_quoted => {
                    let inside = self.word("\"", Quoting::Double)?;
                    // `""` is an argument, although it is empty.
                    if inside.parts.is_empty() {
                        word.push_literal(String::new());
                    }
                    word.parts.extend(inside.parts);
                    self.expect("\"")?;
                }
                '`' => {
                    let command = parse(&self.take_until('`'))?;
                    word.push(Content::OutputOf(command), is_quoted);
                    self.expect("`")?;
                }
                '$' => word.push(self.substitution(quoting)?, is_quoted),
                // The word goes on in the next line.
                '\\' if self.eat("\n") => {}
                '\\' => word.push_literal(self.escaped_character(quoting).into()),
                _ => {
                    let is_plain =
                        |next| !ends.contains(next) && !SPECIAL_CHARACTERS.contains(next);
                    let text = format!("{letter}{}", self.take_while(&is_plain));
                    word.push(Content::Text(text), is_quoted);
                }
            }
        }
        Ok(word)
    }

    /// Reads the character behind a backslash. A backslash that escapes nothing stands for itself.
    fn escaped_character(&mut self, quoting: Quoting) -> char {
        match self.next_character() {
            Some(letter) if quoting == Quoting::Unquoted || ESCAPED_IN_QUOTES.contains(letter) => {
                self.position += letter.len_utf8();
                letter
            }
            _ => '\\',
        }
    }

    /// Reads what follows a `$`.
    fn substitution(&mut self, quoting: Quoting) -> Parsed<Content> {
        let is_arithmetic = self.rest().starts_with("((");
        let is_c_string = quoting == Quoting::Unquoted && self.rest().starts_with('\'');
        if is_arithmetic || is_c_string {
            return Err(self.error());
        }
        if self.eat("(") {
            return Ok(Content::OutputOf(*self.sequence_until(")")?));
        }
        let has_braces = self.eat("{");
        let name = match self.eat_one_of(&SPECIAL_VARIABLES) {
            Some(special) => special.to_owned(),
            None => self.take_while(&is_name_character),
        };
        let mut default = Word::default();
        if has_braces {
            if self.eat(":-") || self.eat("-") {
                default = self.word("}", Quoting::Unquoted)?;
            }
            self.expect("}")?;
        }
        if name.is_empty() {
            return Ok(Content::Text("$".to_owned()));
        }
        Ok(Content::Variable { name, default })
    }
}

/// The numbers of a word such as `{1..30}`.
fn brace_range(word: &str) -> Option<RangeInclusive<u32>> {
    let inside = word.strip_prefix('{')?.strip_suffix('}')?;
    let (first, last) = inside.split_once("..")?;
    Some(first.parse().ok()?..=last.parse().ok()?)
}
