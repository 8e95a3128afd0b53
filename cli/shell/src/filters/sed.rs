//! `sed` with the commands `/pattern/d` and `s/pattern/text/`.

use std::io::Write;

use super::{lines, only_input};
use crate::arguments::Arguments;
use crate::context::{Context, Status};
use crate::pattern::{Regex, to_extended};

/// Returns `None` for arguments that it does not support.
pub(super) fn run(context: &Context, words: &[&str]) -> Option<Status> {
    let sed = Arguments::parse(words, "iEr", "e").as_ref().and_then(Sed::parse);
    let status = sed.map(|sed| sed.run(context));
    if !matches!(status, Some(Ok(_))) && edits_confluent_script(words) {
        context.warn_of_ignored(&format!("'sed {}'", words.join(" ")));
        return Some(Ok(0));
    }
    status
}

/// Tests use `sed -i` to remove checks from the scripts of Confluent's images. The scripts of a
/// stand-in have no checks, so an edit that fails there must not end the script.
fn edits_confluent_script(words: &[&str]) -> bool {
    words.contains(&"-i")
        && words.last().is_some_and(|file| file.starts_with("/etc/confluent/docker/"))
}

struct Sed<'a> {
    /// Each line goes through all of these.
    edits: Vec<Edit<'a>>,
    input: &'a str,
    /// With `-i` this is the same file as the input.
    output: &'a str,
}

struct Edit<'a> {
    regex: Regex,
    action: Action<'a>,
}

enum Action<'a> {
    /// `/pattern/d`
    DeleteLine,
    /// `s/pattern/text/` replaces one match in each line, and `s/pattern/text/g` all.
    Replace { text: &'a str, most_matches: usize },
}

impl<'a> Edit<'a> {
    fn parse(command: &'a str, arguments: &Arguments<'_>) -> Option<Edit<'a>> {
        let separator = command.trim_start_matches('s').chars().next()?;
        let (pattern, action) = match Vec::from_iter(command.split(separator))[..] {
            ["", pattern, "d"] => (pattern, Action::DeleteLine),
            // References to the match are not supported.
            ["s", _, text, _] if text.contains(['&', '\\']) => return None,
            ["s", pattern, text, ""] => (pattern, Action::Replace { text, most_matches: 1 }),
            ["s", pattern, text, "g"] => {
                (pattern, Action::Replace { text, most_matches: usize::MAX })
            }
            _ => return None,
        };
        Some(Edit { regex: Regex::new(&to_extended(pattern, arguments))?, action })
    }
}

impl<'a> Sed<'a> {
    fn parse(arguments: &Arguments<'a>) -> Option<Sed<'a>> {
        let (commands, files) = arguments.patterns_and_files()?;
        let edits = commands.into_iter().map(|command| Edit::parse(command, arguments));
        Some(Sed {
            edits: edits.collect::<Option<_>>()?,
            input: only_input(files)?,
            output: if arguments.has('i') { files.first()? } else { "/dev/stdout" },
        })
    }

    fn run(&self, context: &Context) -> Status {
        let mut edited = String::new();
        'lines: for line in lines(context, self.input)? {
            let mut line = line?;
            for Edit { regex, action } in &self.edits {
                match *action {
                    Action::DeleteLine if regex.is_match(&line) => continue 'lines,
                    Action::DeleteLine => {}
                    Action::Replace { text, most_matches } => {
                        // It begins with the last match, so that the places of the others stay valid.
                        for place in regex.matches(&line).into_iter().take(most_matches).rev() {
                            line.replace_range(place, text);
                            context.check_size(line.len())?;
                        }
                    }
                }
            }
            edited += &line;
            edited.push('\n');
            context.check_size(edited.len())?;
        }
        // The output is opened only now, because that empties it.
        context.open(self.output, ">")?.write_all(edited.as_bytes())?;
        Ok(0)
    }
}
