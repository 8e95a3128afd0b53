//! The tree of a parsed script.
//!
//! It covers the part of the shell's language that start scripts, probes and health checks use.

use std::sync::Arc;

#[derive(Clone, Debug)]
pub(crate) enum Command {
    /// Assignments, and then a program with its arguments. Either may be missing.
    Simple(Vec<Word>),
    /// `a; b`
    Sequence(Vec<Command>),
    /// `a && b || c`. Each of the others runs only after its outcome: `&&` is `Success`.
    Chain { first: Box<Command>, others: Vec<(Outcome, Command)> },
    /// `! command`
    Not(Box<Command>),
    /// `a | b | last`
    Pipe { writers: Vec<Command>, last: Box<Command> },
    /// `command &`
    Background(Box<Command>),
    /// `(command)`
    Subshell(Box<Command>),
    /// `while` runs the body after a success of the condition, and `until` after a failure.
    /// Only `for ((start; condition; step))` has a step.
    Loop { condition: Box<Command>, continues_on: Outcome, body: Box<Command>, step: Option<Word> },
    /// No script has this. It stands where the work of a turn ends, in a loop that has no way out.
    Settle,
    /// `name() body`
    Function { name: String, body: Box<Command> },
    /// `case subject in arms esac`
    Case { subject: Word, arms: Vec<Arm> },
    /// `((expression))`
    Arithmetic(Word),
    /// `[[ ... ]]`, which contains `Chain`, `Not` and `Test`.
    Conditional(Box<Command>),
    /// One test in `[[ ... ]]`, such as `$A == b*`.
    Test(Vec<Word>),
    /// `for variable in values; do body; done`
    For { variable: String, values: Vec<Word>, body: Box<Command> },
    /// An `elif` is another `If` in `otherwise`.
    If { condition: Box<Command>, then: Box<Command>, otherwise: Box<Command> },
    /// A command with its redirections, which may be none.
    Redirected { command: Box<Command>, redirects: Vec<Redirect> },
}

/// `pattern | pattern) body ;;`
#[derive(Clone, Debug)]
pub(crate) struct Arm {
    pub patterns: Vec<Word>,
    pub body: Command,
}

/// Whether an exit code is 0.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Outcome {
    Success,
    Failure,
}

/// What stands between blanks. `a"$B"` is one word of two parts.
#[derive(Clone, Debug, Default)]
pub(crate) struct Word {
    pub parts: Vec<Part>,
}

#[derive(Clone, Debug)]
pub(crate) struct Part {
    pub content: Content,
    /// The value of a quoted part is not split at its blanks.
    pub is_quoted: bool,
}

#[derive(Clone, Debug)]
pub(crate) enum Content {
    Text(String),
    Parameter(Parameter),
    /// `$((expression))`
    Arithmetic(Word),
    /// The elements in `NAME=(a b)`.
    List(Vec<Word>),
    /// `$(command)`, or the same in backticks. The words that braces make of one share it.
    OutputOf(Arc<Command>),
}

/// `$NAME`, or a longer form such as `${#NAME[index]}` or `${NAME/operand/replacement}`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Parameter {
    /// This is `#`, `!` or empty.
    pub prefix: &'static str,
    pub name: String,
    pub index: Option<Word>,
    /// The operator as it is written, such as `:-`. It is empty if there is none.
    pub operator: &'static str,
    pub operand: Word,
    pub replacement: Word,
}

impl Parameter {
    /// Returns `@` or `*` if it stands for all arguments, or for all elements of an array.
    pub(crate) fn sign_of_all(&self) -> Option<&str> {
        let sign = self.index.as_ref().map_or(self.name.as_str(), Word::plain_start);
        matches!(sign, "@" | "*").then_some(sign)
    }
}

impl Command {
    /// The program with which it begins.
    fn first_word(&self) -> Option<&str> {
        match self {
            Command::Simple(words) => words.first().map(Word::plain_start),
            Command::Sequence(commands) => commands.first()?.first_word(),
            Command::Chain { first: command, .. } | Command::Redirected { command, .. } => {
                command.first_word()
            }
            _ => None,
        }
    }

    /// Marks the body of a `while` with this condition, if that loop has no way out.
    pub(crate) fn mark_if_endless(&mut self, condition: &Command) {
        let leaves =
            |command: &Command| matches!(command.first_word(), Some("break" | "exit" | "return"));
        let is_endless = matches!(condition.first_word(), Some("true" | ":")) && !self.has(&leaves);
        if let (true, Command::Sequence(commands)) = (is_endless, self) {
            let ends_with_pause =
                commands.last().is_some_and(|last| last.first_word() == Some("sleep"));
            commands.insert(commands.len() - usize::from(ends_with_pause), Command::Settle);
        }
    }

    pub(crate) fn has_endless_loop(&self) -> bool {
        self.has(&|command| matches!(command, Command::Settle))
    }

    /// Whether this command, or one within it, is such a one.
    fn has(&self, is_it: &dyn Fn(&Command) -> bool) -> bool {
        let within = |command: &Command| command.has(is_it);
        is_it(self)
            || match self {
                Command::Sequence(commands) => commands.iter().any(within),
                Command::Chain { first, others } => {
                    within(first) || others.iter().any(|(_, it)| within(it))
                }
                Command::Pipe { writers, last } => writers.iter().any(within) || within(last),
                Command::Case { arms, .. } => arms.iter().any(|arm| within(&arm.body)),
                Command::Loop { condition, body, .. } => within(condition) || within(body),
                Command::If { condition, then, otherwise } => {
                    within(condition) || within(then) || within(otherwise)
                }
                Command::Not(command)
                | Command::Background(command)
                | Command::Subshell(command)
                | Command::For { body: command, .. }
                | Command::Redirected { command, .. } => within(command),
                _ => false,
            }
    }
}

impl Part {
    /// Its text, if it has no quotes and is no substitution. Otherwise this is empty.
    pub(crate) fn plain_text(&self) -> &str {
        match &self.content {
            Content::Text(text) if !self.is_quoted => text,
            _ => "",
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Redirect {
    /// The number of the stream that is redirected.
    pub stream: usize,
    /// The operator as it is written, such as `>>`.
    pub operator: &'static str,
    /// A file's name. For `>&` it is a stream's number, and for `<<` and `<<<` the input itself.
    pub target: Word,
}

impl Word {
    /// A word that expands to exactly this text.
    pub(crate) fn literal(text: String) -> Word {
        let mut word = Word::default();
        word.push_literal(text);
        word
    }

    pub(crate) fn push(&mut self, content: Content, is_quoted: bool) {
        self.parts.push(Part { content, is_quoted });
    }

    pub(crate) fn push_literal(&mut self, text: String) {
        self.parts.push(Part { content: Content::Text(text), is_quoted: true });
    }

    /// The text before its first quote or substitution.
    pub(crate) fn plain_start(&self) -> &str {
        self.parts.first().map_or("", Part::plain_text)
    }

    /// Whether it begins with `NAME=`, `NAME+=` or `NAME[index]=`, outside of quotes.
    pub(crate) fn is_assignment(&self) -> bool {
        let rest = self.plain_start().trim_start_matches(is_name_character);
        let has_index =
            rest.starts_with('[') && self.parts.iter().any(|part| part.plain_text().contains("]="));
        rest != self.plain_start() && (rest.starts_with('=') || rest.starts_with("+=") || has_index)
    }

    /// Whether its expansion runs a command.
    pub(crate) fn runs_a_command(&self) -> bool {
        self.parts.iter().any(|part| matches!(part.content, Content::OutputOf(_)))
    }
}

/// Whether the name of a variable may have this character.
pub(crate) fn is_name_character(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || letter == '_'
}
