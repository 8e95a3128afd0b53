//! Parses a script into the tree of `syntax`, by recursive descent.
//!
//! ```text
//!   sequence = chain, with `;`, `&` or a line break between
//!   chain    = pipeline, with `&&` or `||` between
//!   pipeline = command, with `|` between
//!   command  = words, or `while`, `until`, `for`, `if`, `case`, `{ }`, `( )`, `(( ))`, `[[ ]]` or a
//!              function; with redirections
//! ```
//!
//! There are no tokens, because the meaning of a character depends on the quotes around it. `cursor`
//! moves through the text, this file reads commands, `words` reads words and redirections, and
//! `braces` makes several words of one.

mod braces;
mod cursor;
mod words;

use self::words::Quoting;
use crate::limits::NESTED_SYNTAX;
use crate::syntax::{Arm, Command, Outcome, is_name_character};

/// The words that end a sequence.
const CLOSING_WORDS: [&str; 8] = ["esac", "do", "done", "then", "elif", "else", "fi", "}"];
/// The characters that end a word, outside of quotes.
const SEPARATORS: &str = " \t\n;&|()<>";

/// The script is wrong, or has syntax that this shell lacks.
pub(super) struct SyntaxError {
    /// The text of the line at which the parser has given up.
    pub line: String,
}

type Parsed<T> = Result<T, SyntaxError>;

/// Braces may add words of up to `most_bytes` to the script.
pub(super) fn parse(script: &str, most_bytes: usize) -> Result<Command, SyntaxError> {
    Parser { text: script.to_owned(), position: 0, depth: 0, spare_bytes: most_bytes }.script()
}

struct Parser {
    /// The parser owns the script, because it cuts here-documents out of it.
    text: String,
    /// The index of the next byte to read.
    position: usize,
    /// How many commands and words are open.
    depth: usize,
    /// What braces may still add to the script.
    spare_bytes: usize,
}

impl Parser {
    /// Reads the whole text.
    fn script(&mut self) -> Parsed<Command> {
        let command = self.sequence()?;
        if self.rest().is_empty() { Ok(command) } else { Err(self.error()) }
    }

    /// Reads something that may contain more of its kind. Every recursion goes through here.
    fn nested<T>(&mut self, read: impl FnOnce(&mut Parser) -> Parsed<T>) -> Parsed<T> {
        if self.depth == NESTED_SYNTAX {
            return Err(self.error());
        }
        self.depth += 1;
        let result = read(self);
        self.depth -= 1;
        result
    }

    /// Reads a text that was cut out of the script, such as a here-document, within the same limits.
    fn excerpt<T>(&mut self, text: String, read: fn(&mut Parser) -> Parsed<T>) -> Parsed<T> {
        let mut inner = Parser { text, position: 0, ..*self };
        let result = inner.nested(read);
        self.spare_bytes = inner.spare_bytes;
        result
    }

    /// Reads commands up to the end, a closing word, `;;` or `)`.
    fn sequence(&mut self) -> Parsed<Command> {
        let mut commands = Vec::new();
        loop {
            self.skip_blanks_and("\n");
            if !self.rest().starts_with(";;") && self.eat(";") {
                continue;
            }
            if self.rest().is_empty()
                || self.rest().starts_with([')', ';'])
                || CLOSING_WORDS.contains(&self.next_word())
            {
                return Ok(Command::Sequence(commands));
            }
            let command = self.chain()?;
            if self.eat("&") {
                commands.push(Command::Background(Box::new(command)));
            } else {
                commands.push(command);
            }
        }
    }

    /// Reads a sequence, and the word that must close it.
    fn sequence_until(&mut self, closing: &str) -> Parsed<Box<Command>> {
        let commands = self.sequence()?;
        self.expect(closing)?;
        Ok(Box::new(commands))
    }

    fn chain(&mut self) -> Parsed<Command> {
        let first = self.pipeline()?;
        let mut others = Vec::new();
        while let Some(operator) = self.eat_one_of(&["&&", "||"]) {
            let continues_on = if operator == "&&" { Outcome::Success } else { Outcome::Failure };
            others.push((continues_on, self.pipeline()?));
        }
        Ok(chain_of(first, others))
    }

    fn pipeline(&mut self) -> Parsed<Command> {
        // A line may end behind `|`, `&&` or `||`.
        self.skip_blanks_and("\n");
        if self.eat_keyword("!") {
            return Ok(Command::Not(Box::new(self.nested(Parser::pipeline)?)));
        }
        let mut writers = Vec::new();
        let mut last = self.nested(Parser::command)?;
        while !self.rest().starts_with("||") && self.eat("|") {
            self.skip_blanks_and("\n");
            writers.push(std::mem::replace(&mut last, self.nested(Parser::command)?));
        }
        Ok(if writers.is_empty() { last } else { Command::Pipe { writers, last: Box::new(last) } })
    }

    fn command(&mut self) -> Parsed<Command> {
        let compound = self.compound_command()?;
        let (words, redirects) = self.words_and_redirects()?;
        if self.rest().starts_with('(') {
            return Err(self.error());
        }
        let command = match compound {
            Some(compound) if words.is_empty() => compound,
            None if !words.is_empty() || !redirects.is_empty() => Command::Simple(words),
            _ => return Err(self.error()),
        };
        Ok(Command::Redirected { command: Box::new(command), redirects })
    }

    /// Reads a command that contains others. Returns `None` if a simple command comes next.
    fn compound_command(&mut self) -> Parsed<Option<Command>> {
        let command = if self.eat_keyword("while") {
            self.rest_of_loop(Outcome::Success)?
        } else if self.eat_keyword("until") {
            self.rest_of_loop(Outcome::Failure)?
        } else if self.eat_keyword("for") {
            self.rest_of_for()?
        } else if self.eat_keyword("if") {
            self.rest_of_if()?
        } else if self.eat_keyword("{") {
            *self.sequence_until("}")?
        } else if let Some(expression) = self.arithmetic()? {
            Command::Arithmetic(expression)
        } else if self.eat("(") {
            Command::Subshell(self.sequence_until(")")?)
        } else if self.eat_keyword("[[") {
            let tests = self.tests(Outcome::Failure)?;
            self.expect("]]")?;
            Command::Conditional(Box::new(tests))
        } else if self.eat_keyword("case") {
            self.rest_of_case()?
        } else if let Some(name) = self.function_name() {
            self.skip_blanks_and("\n");
            Command::Function { name, body: Box::new(self.nested(Parser::command)?) }
        } else {
            return Ok(None);
        };
        Ok(Some(command))
    }

    fn rest_of_loop(&mut self, continues_on: Outcome) -> Parsed<Command> {
        let condition = self.sequence_until("do")?;
        let mut body = self.sequence_until("done")?;
        if continues_on == Outcome::Success {
            body.mark_if_endless(&condition);
        }
        Ok(Command::Loop { condition, continues_on, body, step: None })
    }

    /// Reads `name()` or `function name`. If neither comes next, it reads nothing.
    fn function_name(&mut self) -> Option<String> {
        let start = self.position;
        let has_keyword = self.eat_keyword("function");
        self.skip_blanks();
        let name = self.take_while(&|letter| is_name_character(letter) || letter == '-');
        self.skip_blanks();
        if self.eat("()") || has_keyword {
            return Some(name);
        }
        self.position = start;
        None
    }

    fn rest_of_case(&mut self) -> Parsed<Command> {
        let subject = self.word_between_blanks()?;
        self.expect("in")?;
        let mut arms = Vec::new();
        loop {
            self.skip_blanks_and("\n(");
            if self.eat_keyword("esac") {
                return Ok(Command::Case { subject, arms });
            }
            let mut patterns = vec![self.word_between_blanks()?];
            while self.eat("|") {
                patterns.push(self.word_between_blanks()?);
            }
            self.expect(")")?;
            arms.push(Arm { patterns, body: self.sequence()? });
            self.eat(";;");
        }
    }

    /// Reads tests in `[[ ]]` that are joined by `||`, or by `&&`, which binds more tightly here.
    fn tests(&mut self, continues_on: Outcome) -> Parsed<Command> {
        let (operand, operator): (fn(&mut Parser) -> Parsed<Command>, _) = match continues_on {
            Outcome::Failure => (|parser| parser.tests(Outcome::Success), "||"),
            Outcome::Success => (|parser| parser.nested(Parser::test), "&&"),
        };
        let (first, mut others) = (operand(self)?, Vec::new());
        loop {
            self.skip_blanks_and("\n");
            if !self.eat(operator) {
                return Ok(chain_of(first, others));
            }
            others.push((continues_on, operand(self)?));
        }
    }

    fn test(&mut self) -> Parsed<Command> {
        self.skip_blanks_and("\n");
        if self.eat_keyword("!") {
            return Ok(Command::Not(Box::new(self.nested(Parser::test)?)));
        }
        if self.eat("(") {
            let tests = self.tests(Outcome::Failure)?;
            self.expect(")")?;
            return Ok(tests);
        }
        let mut words = Vec::new();
        while !matches!(self.next_word(), "" | "]]") {
            let is_before_regex = self.next_word() == "=~";
            words.push(self.word_between_blanks()?);
            if is_before_regex {
                words.push(self.word(" \t\n", Quoting::Unquoted)?);
                self.skip_blanks();
            }
        }
        Ok(Command::Test(words))
    }

    /// Reads what follows `for ((`.
    fn rest_of_counting_for(&mut self) -> Parsed<Command> {
        let start = Command::Arithmetic(self.word(";", Quoting::Double)?);
        self.expect(";")?;
        self.skip_blanks();
        if self.rest().starts_with(';') {
            return Err(self.error());
        }
        let condition = Box::new(Command::Arithmetic(self.word(";", Quoting::Double)?));
        self.expect(";")?;
        let step = Some(self.word(")", Quoting::Double)?);
        self.expect("))")?;
        self.sequence_until("do")?;
        let body = self.sequence_until("done")?;
        let turns = Command::Loop { condition, continues_on: Outcome::Success, body, step };
        // `Not` keeps `set -e` from taking a start at 0 for a failure.
        Ok(Command::Sequence(vec![Command::Not(Box::new(start)), turns]))
    }

    fn rest_of_for(&mut self) -> Parsed<Command> {
        self.skip_blanks();
        if self.eat("((") {
            return self.rest_of_counting_for();
        }
        let variable = self.take_while(&is_name_character);
        self.skip_blanks();
        self.expect("in")?;
        let (values, _) = self.words_and_redirects()?;
        // This sequence is only the `;` or the line break before `do`.
        self.sequence_until("do")?;
        let body = self.sequence_until("done")?;
        Ok(Command::For { variable, values, body })
    }

    /// Reads what follows `if` or `elif`, up to and including `fi`.
    fn rest_of_if(&mut self) -> Parsed<Command> {
        let condition = self.sequence_until("then")?;
        let then = Box::new(self.sequence()?);
        let otherwise = if self.eat_keyword("elif") {
            Box::new(self.nested(Parser::rest_of_if)?)
        } else {
            // Without `else`, the sequence is empty.
            self.eat_keyword("else");
            self.sequence_until("fi")?
        };
        Ok(Command::If { condition, then, otherwise })
    }
}

fn chain_of(first: Command, others: Vec<(Outcome, Command)>) -> Command {
    if others.is_empty() { first } else { Command::Chain { first: Box::new(first), others } }
}
