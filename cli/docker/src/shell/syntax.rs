//! Parses the part of the shell's language that start scripts, probes and health checks use.

#[derive(Clone, Debug)]
pub(super) enum Command {
    Simple(Vec<Word>),
    Sequence(Vec<Command>),
    /// `&&` if the second one needs success, else `||`.
    Chain {
        first: Box<Command>,
        needs_success: bool,
        second: Box<Command>,
    },
    Not(Box<Command>),
    Pipe(Box<Command>, Box<Command>),
    Background(Box<Command>),
    Subshell(Box<Command>),
    /// `while` if the body needs success, else `until`.
    Loop {
        condition: Box<Command>,
        needs_success: bool,
        body: Box<Command>,
    },
    For {
        name: String,
        values: Vec<Word>,
        body: Box<Command>,
    },
    If {
        condition: Box<Command>,
        then: Box<Command>,
        otherwise: Box<Command>,
    },
    Redirected(Box<Command>, Vec<Redirect>),
}

/// Each part with whether it is quoted.
pub(super) type Word = Vec<(Part, bool)>;

#[derive(Clone, Debug)]
pub(super) enum Part {
    Text(String),
    /// With its default: `${NAME:-default}`.
    Variable(String, Word),
    Output(Command),
}

#[derive(Clone, Debug)]
pub(super) struct Redirect {
    pub stream: usize,
    /// One of [`OPERATORS`]. The target of `<<` is the document's text.
    pub operator: &'static str,
    pub target: Word,
}

const OPERATORS: [&str; 8] = ["<<<", "<<", "<>", "<", ">>", ">&", "&>", ">"];
const CLOSING: [&str; 7] = ["do", "done", "then", "elif", "else", "fi", "}"];
const SEPARATORS: &str = " \t\n;&|()<>";

/// The error is the text at which the script cannot be understood.
type Parsed<T> = Result<T, String>;

pub(super) fn parse(script: &str) -> Parsed<Command> {
    let mut parser = Parser { text: script.to_owned(), at: 0 };
    let command = parser.sequence()?;
    parser.require(parser.rest().is_empty()).map(|()| *command)
}

struct Parser {
    text: String,
    at: usize,
}

impl Parser {
    fn rest(&self) -> &str {
        &self.text[self.at..]
    }

    fn require(&self, holds: bool) -> Parsed<()> {
        let line = self.text[..self.at].trim_end().rfind('\n').map_or(0, |end| end + 1);
        holds
            .then_some(())
            .ok_or_else(|| self.text[line..].lines().next().unwrap_or_default().trim().to_owned())
    }

    fn eat(&mut self, text: &str) -> bool {
        let is_next = self.rest().starts_with(text);
        self.at += if is_next { text.len() } else { 0 };
        is_next
    }

    fn expect(&mut self, text: &str) -> Parsed<()> {
        let is_next = self.eat(text);
        self.require(is_next)
    }

    fn take_while(&mut self, goes_on: &dyn Fn(char) -> bool) -> String {
        let taken: String = self.rest().chars().take_while(|it| goes_on(*it)).collect();
        self.at += taken.len();
        taken
    }

    /// Skips blanks, comments, and the characters of `also`.
    fn skip(&mut self, also: &str) {
        loop {
            self.take_while(&|it| it == ' ' || it == '\t' || also.contains(it));
            if self.eat("#") {
                self.take_while(&|it| it != '\n');
            } else if !self.eat("\\\n") {
                return;
            }
        }
    }

    fn next_word(&self) -> &str {
        self.rest().split(|it| SEPARATORS.contains(it)).next().unwrap_or_default()
    }

    fn keyword(&mut self, word: &str) -> bool {
        self.next_word() == word && self.eat(word)
    }

    fn sequence(&mut self) -> Parsed<Box<Command>> {
        let mut all = Vec::new();
        loop {
            self.skip("\n;");
            if self.rest().is_empty()
                || self.rest().starts_with(')')
                || CLOSING.contains(&self.next_word())
            {
                return Ok(Box::new(Command::Sequence(all)));
            }
            let command = self.chain()?;
            all.push(if self.eat("&") { Command::Background(command) } else { *command });
        }
    }

    fn until(&mut self, closing: &str) -> Parsed<Box<Command>> {
        self.sequence().and_then(|commands| self.expect(closing).map(|()| commands))
    }

    fn chain(&mut self) -> Parsed<Box<Command>> {
        let mut first = self.pipeline()?;
        loop {
            let needs_success = self.eat("&&");
            if !needs_success && !self.eat("||") {
                return Ok(first);
            }
            first = Box::new(Command::Chain { first, needs_success, second: self.pipeline()? });
        }
    }

    fn pipeline(&mut self) -> Parsed<Box<Command>> {
        self.skip("\n");
        if self.keyword("!") {
            return Ok(Box::new(Command::Not(self.pipeline()?)));
        }
        let first = Box::new(self.command()?);
        match !self.rest().starts_with("||") && self.eat("|") {
            true => Ok(Box::new(Command::Pipe(first, self.pipeline()?))),
            false => Ok(first),
        }
    }

    fn command(&mut self) -> Parsed<Command> {
        let compound = self.compound()?;
        let (words, redirects) = self.words()?;
        let is_whole =
            if compound.is_some() { words.is_empty() } else { words.len() + redirects.len() > 0 };
        // A parenthesis here begins a function or an array.
        self.require(is_whole && !self.rest().starts_with('('))?;
        Ok(Command::Redirected(Box::new(compound.unwrap_or(Command::Simple(words))), redirects))
    }

    fn compound(&mut self) -> Parsed<Option<Command>> {
        let needs_success = self.keyword("while");
        Ok(Some(if needs_success || self.keyword("until") {
            Command::Loop { condition: self.until("do")?, needs_success, body: self.until("done")? }
        } else if self.keyword("for") {
            self.skip("");
            let name = self.take_while(&is_of_name);
            self.skip("");
            self.expect("in")?;
            let (values, _) = self.words()?;
            self.until("do")?;
            Command::For { name, values, body: self.until("done")? }
        } else if self.keyword("if") {
            self.branches()?
        } else if self.keyword("{") {
            *self.until("}")?
        } else if self.eat("(") {
            Command::Subshell(self.until(")")?)
        } else {
            return self.require(!["case", "function"].contains(&self.next_word())).map(|()| None);
        }))
    }

    fn branches(&mut self) -> Parsed<Command> {
        let (condition, then) = (self.until("then")?, self.sequence()?);
        let otherwise = if self.keyword("elif") {
            Box::new(self.branches()?)
        } else {
            self.keyword("else");
            self.until("fi")?
        };
        Ok(Command::If { condition, then, otherwise })
    }

    fn words(&mut self) -> Parsed<(Vec<Word>, Vec<Redirect>)> {
        let (mut words, mut redirects) = (Vec::new(), Vec::new());
        loop {
            self.skip("");
            if let Some(redirect) = self.redirect()? {
                redirects.push(redirect);
            } else if self.next_word().is_empty() {
                return Ok((words, redirects));
            } else if let Some((first, last)) = range(self.next_word()) {
                self.require(first <= last)?;
                self.at += self.next_word().len();
                words.extend((first..=last).map(|it| vec![(Part::Text(it.to_string()), true)]));
            } else {
                words.push(self.word(SEPARATORS, false)?);
            }
        }
    }

    fn redirect(&mut self) -> Parsed<Option<Redirect>> {
        let began = self.at;
        let named = self.take_while(&|it| it.is_ascii_digit()).parse().ok();
        let Some(operator) = OPERATORS.into_iter().find(|it| self.eat(it)) else {
            self.at = began;
            return Ok(None);
        };
        self.skip("");
        self.require(!self.next_word().is_empty())?;
        let target =
            if operator == "<<" { self.document()? } else { self.word(SEPARATORS, false)? };
        Ok(Some(Redirect {
            stream: named.unwrap_or(usize::from(!operator.starts_with('<'))),
            operator,
            target,
        }))
    }

    /// Takes a here-document out of the following lines.
    fn document(&mut self) -> Parsed<Word> {
        let written = self.take_while(&|it| !SEPARATORS.contains(it));
        let end = written.trim_matches(['-', '\'', '"']);
        let first = self.rest().find('\n').map_or(self.text.len(), |at| self.at + at + 1);
        let following = self.text.split_off(first);
        let mut lines = following.split_inclusive('\n');
        let text: String = lines.by_ref().take_while(|line| line.trim() != end).collect();
        self.text.extend(lines);
        match written.ends_with(end) {
            true => Parser { text, at: 0 }.word("", true),
            false => Ok(vec![(Part::Text(text), true)]),
        }
    }

    /// Up to one of the characters in `ends`.
    fn word(&mut self, ends: &str, is_quoted: bool) -> Parsed<Word> {
        let mut word = Word::new();
        while let Some(letter) = self.rest().chars().next().filter(|it| !ends.contains(*it)) {
            self.at += letter.len_utf8();
            match letter {
                '\'' if !is_quoted => {
                    word.push((Part::Text(self.take_while(&|it| it != '\'')), true));
                    self.expect("'")?;
                }
                '"' if !is_quoted => {
                    let inside = self.word("\"", true)?;
                    word.extend(
                        inside
                            .is_empty()
                            .then(|| (Part::Text(String::new()), true))
                            .into_iter()
                            .chain(inside),
                    );
                    self.expect("\"")?;
                }
                '`' => {
                    word.push((Part::Output(parse(&self.take_while(&|it| it != '`'))?), is_quoted));
                    self.expect("`")?;
                }
                '$' => word.push((self.substitution(is_quoted)?, is_quoted)),
                '\\' if self.eat("\n") => {}
                '\\' => {
                    let escaped = self
                        .rest()
                        .chars()
                        .next()
                        .filter(|it| !is_quoted || "$`\"\\".contains(*it));
                    self.at += escaped.map_or(0, char::len_utf8);
                    word.push((Part::Text(escaped.unwrap_or('\\').into()), true));
                }
                _ => {
                    let more = self.take_while(&|it| !ends.contains(it) && !"'\"`$\\".contains(it));
                    word.push((Part::Text(format!("{letter}{more}")), is_quoted));
                }
            }
        }
        Ok(word)
    }

    /// What follows a `$`.
    fn substitution(&mut self, is_quoted: bool) -> Parsed<Part> {
        self.require(
            !self.rest().starts_with("((") && (is_quoted || !self.rest().starts_with('\'')),
        )?;
        if self.eat("(") {
            return Ok(Part::Output(*self.until(")")?));
        }
        let has_braces = self.eat("{");
        let special = ["@", "*", "?", "!", "#"].into_iter().find(|it| self.eat(it));
        let name = special.map_or_else(|| self.take_while(&is_of_name), str::to_owned);
        let mut default = Word::new();
        if has_braces {
            if self.eat(":-") || self.eat("-") {
                default = self.word("}", false)?;
            }
            self.expect("}")?;
        }
        Ok(if name.is_empty() { Part::Text("$".to_owned()) } else { Part::Variable(name, default) })
    }
}

/// `{1..30}`
fn range(word: &str) -> Option<(u32, u32)> {
    let (first, last) = word.strip_prefix('{')?.strip_suffix('}')?.split_once("..")?;
    first.parse().ok().zip(last.parse().ok())
}

pub(super) fn is_of_name(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || letter == '_'
}
