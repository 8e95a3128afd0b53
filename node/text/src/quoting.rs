//! Words in the commands that kraft prints for a shell.

use std::fmt;
use std::path::Path;

use crate::visible::visible;

/// Builds a [`ShellCommand`] as `format!` builds a text, and quotes each argument: `command!("kraft groups describe {}", group)`.
/// A name in braces does not compile, so no value gets in without its quotes.
#[macro_export]
macro_rules! command {
    ($words:literal $(, $argument:expr)* $(,)?) => {
        $crate::ShellCommand::of_quoted(format!(
            concat!($words) $(, $crate::quoted(&$argument.to_string()))*
        ))
    };
}

/// A command that a message suggests, and that users paste into a shell. `{:#}` sets it off from a sentence around it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ShellCommand(String);

impl ShellCommand {
    /// Only for [`command!`].
    #[doc(hidden)]
    pub fn of_quoted(line: String) -> ShellCommand {
        ShellCommand(line)
    }

    /// Appends these words.
    #[must_use]
    pub fn with(mut self, words: impl IntoIterator<Item = impl fmt::Display>) -> ShellCommand {
        words.into_iter().for_each(|word| self.0.extend([" ", &quoted(&word.to_string())]));
        self
    }
}

impl fmt::Display for ShellCommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mark = match f.alternate() {
            false => "",
            true if self.0.contains('\'') => "`",
            true => "'",
        };
        write!(f, "{mark}{}{mark}", self.0)
    }
}

impl From<ShellCommand> for String {
    fn from(command: ShellCommand) -> String {
        command.0
    }
}

/// Returns a word as a shell must get it, in one line and without control characters.
pub fn quoted(word: &str) -> String {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_./=:,+".contains(letter);
    // zsh replaces `=name` with the path of a program.
    if word.chars().all(is_plain) && !word.is_empty() && !word.starts_with('=') {
        return word.to_owned();
    }
    if visible(word) == word {
        return format!("'{}'", word.replace('\'', r"'\''"));
    }
    // dash has no `$'...'`. A substitution drops the line breaks at its end, which a script does not need.
    let mut format = String::new();
    for (index, byte) in word.bytes().enumerate() {
        match byte {
            b'\n' => format.push_str(r"\n"),
            b'\t' => format.push_str(r"\t"),
            b'\\' => format.push_str(r"\\"),
            b'%' => format.push_str("%%"),
            b'-' if index == 0 => format.push_str(r"\055"),
            // Between double quotes, an interactive shell may take `!` for its history.
            b' '..=b'~' if !b"'!".contains(&byte) => format.push(byte.into()),
            _ => format.push_str(&format!(r"\{byte:03o}")),
        }
    }
    format!(r#""$(printf '{format}')""#)
}

pub fn quoted_path(path: &Path) -> String {
    quoted(&path.to_string_lossy())
}

#[cfg(test)]
mod tests {
    #[test]
    fn each_argument_of_a_command_stays_one_word() {
        let plain = command!("kraft brokers drain {}", 4);
        assert_eq!(format!("run {plain:#}"), "run 'kraft brokers drain 4'");
        let odd = command!("kraft groups delete {}", "a; b").with(["c\nd"]);
        assert_eq!(format!("{odd:#}"), r#"`kraft groups delete 'a; b' "$(printf 'c\nd')"`"#);
    }
}
