//! Parses the words of a command, with their quotes and substitutions, and its redirections.

use std::sync::Arc;

use super::{Parsed, Parser, SEPARATORS};
use crate::printing::unescape;
use crate::syntax::{Content, Parameter, Redirect, Word, is_name_character};

/// The operators of redirections. Each comes before those with which it begins.
const OPERATORS: [&str; 10] = ["<<<", "<<", "<>", "<&", "< <(", "<", ">>", ">&", "&>", ">"];
/// The operators in `${...}`, in such an order too.
const PARAMETER_OPERATORS: [&str; 17] =
    [":-", ":=", ":?", ":+", "-", "=", "?", "+", "##", "#", "%%", "%", "//", "/", "^^", ",,", ":"];
/// The variables whose names are no words.
const SPECIAL_VARIABLES: [&str; 6] = ["$", "@", "*", "?", "!", "#"];
/// The characters at which plain text ends inside of a word.
const SPECIAL_CHARACTERS: &str = "'\"`$\\";
/// Between double quotes, a backslash escapes only these.
const ESCAPED_IN_QUOTES: &str = "$`\"\\";

/// Where a word stands.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Quoting {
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
            } else {
                let start = self.position;
                let mut word = self.word(SEPARATORS, Quoting::Unquoted)?;
                if !word.is_assignment() {
                    self.expand_braces(word, self.position - start, &mut words)?;
                    continue;
                }
                if self.eat("(") {
                    word.push(Content::List(self.rest_of_list()?), false);
                }
                words.push(word);
            }
        }
    }

    /// Reads what follows `NAME=(`.
    fn rest_of_list(&mut self) -> Parsed<Vec<Word>> {
        let mut elements = Vec::new();
        self.skip_blanks_and("\n");
        while !self.eat(")") {
            let start = self.position;
            let element = self.word_between_blanks()?;
            self.expand_braces(element, self.position - start, &mut elements)?;
        }
        Ok(elements)
    }

    /// Reads a word that must come next, and the blanks and line breaks behind it.
    pub(super) fn word_between_blanks(&mut self) -> Parsed<Word> {
        self.skip_blanks();
        if self.next_word().is_empty() {
            return Err(self.error());
        }
        let word = self.word(SEPARATORS, Quoting::Unquoted)?;
        self.skip_blanks_and("\n");
        Ok(word)
    }

    /// Reads `((expression))`. It reads nothing of other text, such as the subshells in `((a) &)`.
    pub(super) fn arithmetic(&mut self) -> Parsed<Option<Word>> {
        let Some(inside) = self.rest().strip_prefix("((") else { return Ok(None) };
        let mut depth = 0;
        let end = inside.find(|letter| {
            depth += i32::from(letter == '(') - i32::from(letter == ')');
            depth < 0
        });
        let Some(end) = end.filter(|end| inside[*end..].starts_with("))")) else { return Ok(None) };
        let expression = inside[..end].to_owned();
        self.position += "((".len() + end + "))".len();
        self.excerpt(expression, Parser::as_in_quotes).map(Some)
    }

    /// Reads the whole text as one word between double quotes.
    fn as_in_quotes(&mut self) -> Parsed<Word> {
        self.word("", Quoting::Double)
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
            "< <(" => {
                let mut output = Word::default();
                output.push(Content::OutputOf(self.sequence_until(")")?.into()), true);
                output
            }
            _ => self.word(SEPARATORS, Quoting::Unquoted)?,
        };
        let default_stream = if operator.starts_with('<') { 0 } else { 1 };
        Ok(Some(Redirect { stream: digits.parse().unwrap_or(default_stream), operator, target }))
    }

    /// Reads the delimiter behind `<<`, and cuts the document out of the following lines. The parser
    /// goes on in the current line.
    fn here_document(&mut self) -> Parsed<Word> {
        let indentation: &[char] = if self.eat("-") { &['\t'] } else { &[] };
        self.skip_blanks();
        let written = self.take_while(&|letter| !SEPARATORS.contains(letter));
        let delimiter = written.trim_matches(['\\', '\'', '"']);
        let next_line = match self.rest().find('\n') {
            Some(line_break) => self.position + line_break + 1,
            None => self.text.len(),
        };
        let following = self.text.split_off(next_line);
        let mut lines = following.split_inclusive('\n');
        let document: String = lines
            .by_ref()
            .take_while(|line| line.trim() != delimiter)
            .map(|line| line.trim_start_matches(indentation))
            .collect();
        self.text.extend(lines);
        // With a delimiter in quotes, the document has no substitutions.
        let is_quoted = written != delimiter;
        if is_quoted {
            return Ok(Word::literal(document));
        }
        self.excerpt(document, Parser::as_in_quotes)
    }

    /// Reads a word, up to one of the characters in `ends`.
    pub(super) fn word(&mut self, ends: &str, quoting: Quoting) -> Parsed<Word> {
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
                    let script = self.take_until('`');
                    let command = Arc::new(self.excerpt(script, Parser::script)?);
                    word.push(Content::OutputOf(command), is_quoted);
                    self.expect("`")?;
                }
                '$' if !is_quoted && self.eat("'") => {
                    word.push_literal(
                        unescape(&self.take_until('\'')).ok_or_else(|| self.error())?,
                    );
                    self.expect("'")?;
                }
                '$' => word.push(self.nested(Parser::substitution)?, is_quoted),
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
    fn substitution(&mut self) -> Parsed<Content> {
        if let Some(expression) = self.arithmetic()? {
            return Ok(Content::Arithmetic(expression));
        }
        if self.eat("(") {
            // `$(<file)` is short for `$(cat <file)`.
            if self.rest().trim_start().starts_with('<') {
                self.text.insert_str(self.position, "cat ");
            }
            return Ok(Content::OutputOf(self.sequence_until(")")?.into()));
        }
        if self.eat("{") {
            return self.rest_of_parameter().map(Content::Parameter);
        }
        let mut name = self.parameter_name();
        if name.is_empty() {
            return Ok(Content::Text("$".to_owned()));
        }
        // `$1_a` is `${1}_a`.
        if name.starts_with(|letter: char| letter.is_ascii_digit()) {
            self.position -= name.split_off(1).len();
        }
        Ok(Content::Parameter(Parameter { name, ..Parameter::default() }))
    }

    fn parameter_name(&mut self) -> String {
        match self.eat_one_of(&SPECIAL_VARIABLES) {
            Some(special) => special.to_owned(),
            None => self.take_while(&is_name_character),
        }
    }

    /// Reads what follows `${`.
    fn rest_of_parameter(&mut self) -> Parsed<Parameter> {
        let mut parameter = Parameter::default();
        if self.rest().chars().nth(1) != Some('}') {
            parameter.prefix = self.eat_one_of(&["#", "!"]).unwrap_or_default();
        }
        parameter.name = self.parameter_name();
        if self.eat("[") {
            parameter.index = Some(self.word("]", Quoting::Unquoted)?);
            self.expect("]")?;
        }
        // A replacement with an anchor is not supported.
        if parameter.name.is_empty() || self.eat_one_of(&["/#", "/%"]).is_some() {
            return Err(self.error());
        }
        if let Some(operator) = self.eat_one_of(&PARAMETER_OPERATORS) {
            parameter.operator = operator;
            let ends = if operator.starts_with('/') { "/}" } else { "}" };
            parameter.operand = self.word(ends, Quoting::Unquoted)?;
            self.eat("/");
            parameter.replacement = self.word("}", Quoting::Unquoted)?;
        }
        self.expect("}")?;
        Ok(parameter)
    }
}
