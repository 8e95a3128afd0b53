//! The tree of a parsed script.
//!
//! It covers the part of the shell's language that start scripts, probes and health checks use.
//! There are no functions, `case`, arithmetic or patterns of file names.

#[derive(Clone, Debug)]
pub(super) enum Command {
    /// Assignments, and then a program with its arguments. Either may be missing.
    Simple(Vec<Word>),
    /// `a; b`
    Sequence(Vec<Command>),
    /// `first && second` runs the second after a success, and `first || second` after a failure.
    Chain { first: Box<Command>, continues_on: Outcome, second: Box<Command> },
    /// `! command`
    Not(Box<Command>),
    /// `writer | reader`
    Pipe { writer: Box<Command>, reader: Box<Command> },
    /// `command &`
    Background(Box<Command>),
    /// `(command)`
    Subshell(Box<Command>),
    /// `while` runs the body after a success of the condition, and `until` after a failure.
    Loop { condition: Box<Command>, continues_on: Outcome, body: Box<Command> },
    /// `for variable in values; do body; done`
    For { variable: String, values: Vec<Word>, body: Box<Command> },
    /// An `elif` is another `If` in `otherwise`.
    If { condition: Box<Command>, then: Box<Command>, otherwise: Box<Command> },
    /// A command with its redirections, which may be none.
    Redirected { command: Box<Command>, redirects: Vec<Redirect> },
}

/// Whether an exit code is 0.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Outcome {
    Success,
    Failure,
}

/// What stands between blanks. `a"$B"` is one word of two parts.
#[derive(Clone, Debug, Default)]
pub(super) struct Word {
    pub parts: Vec<Part>,
}

#[derive(Clone, Debug)]
pub(super) struct Part {
    pub content: Content,
    /// The value of a quoted part is not split at its blanks.
    pub is_quoted: bool,
}

#[derive(Clone, Debug)]
pub(super) enum Content {
    Text(String),
    /// `$NAME` or `${NAME:-default}`
    Variable {
        name: String,
        default: Word,
    },
    /// `$(command)`, or the same in backticks.
    OutputOf(Command),
}

#[derive(Clone, Debug)]
pub(super) struct Redirect {
    /// The number of the stream that is redirected.
    pub stream: usize,
    /// The operator as it is written, such as `>>`.
    pub operator: &'static str,
    /// A file's name. For `>&` it is a stream's number, and for `<<` and `<<<` the input itself.
    pub target: Word,
}

impl Word {
    /// A word that expands to exactly this text.
    pub(super) fn literal(text: String) -> Word {
        let mut word = Word::default();
        word.push_literal(text);
        word
    }

    pub(super) fn push(&mut self, content: Content, is_quoted: bool) {
        self.parts.push(Part { content, is_quoted });
    }

    pub(super) fn push_literal(&mut self, text: String) {
        self.parts.push(Part { content: Content::Text(text), is_quoted: true });
    }

    /// Whether it begins with `NAME=`, outside of quotes.
    pub(super) fn is_assignment(&self) -> bool {
        let Some(Part { content: Content::Text(text), is_quoted: false }) = self.parts.first()
        else {
            return false;
        };
        let Some((name, _)) = text.split_once('=') else { return false };
        !name.is_empty() && name.chars().all(is_name_character)
    }

    /// Whether it is `"$@"`, the only quoted word that expands to several arguments.
    pub(super) fn is_all_arguments(&self) -> bool {
        match self.parts.as_slice() {
            [Part { content: Content::Variable { name, .. }, is_quoted: true }] => name == "@",
            _ => false,
        }
    }

    /// Whether its expansion runs a command.
    pub(super) fn runs_a_command(&self) -> bool {
        self.parts.iter().any(|part| matches!(part.content, Content::OutputOf(_)))
    }
}

/// Whether the name of a variable may have this character.
pub(super) fn is_name_character(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || letter == '_'
}
