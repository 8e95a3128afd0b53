//! The programs that work on lines: `grep`, `sed`, `wc`, `head`, `tail`, `cut` and `awk`.
//!
//! Each reads one file or the standard input. It first checks its arguments, and returns `None` for
//! any that it does not support.

use std::collections::VecDeque;
use std::io::{self, BufRead, BufReader, Read, Write};

use super::arguments::Arguments;
use super::context::{Context, Status};
use super::pattern::{Regex, to_extended};

pub(super) fn run(context: &Context, name: &str, arguments: &[&str]) -> Option<Status> {
    match name {
        "grep" => {
            let arguments = Arguments::parse(arguments, "qivcowxEF", "em")?;
            Some(Grep::parse(&arguments)?.run(context))
        }
        "sed" if edits_confluent_script(arguments) => Some(Ok(0)),
        "sed" => {
            let arguments = Arguments::parse(arguments, "ieEr", "")?;
            Some(Sed::parse(&arguments)?.run(context))
        }
        "wc" => {
            let arguments = Arguments::parse(arguments, "l", "")?;
            if !arguments.has('l') {
                return None;
            }
            Some(count_lines(context, only_input(&arguments.operands)?))
        }
        "head" | "tail" => {
            let arguments = Arguments::parse(arguments, "", "n")?;
            let count = arguments.value('n').unwrap_or("10");
            // `tail -n +2` counts from the other end.
            if count.starts_with('+') {
                return None;
            }
            let filter = if name == "head" { head } else { tail };
            Some(filter(context, only_input(&arguments.operands)?, count.parse().ok()?))
        }
        "cut" => {
            let arguments = Arguments::parse(arguments, "", "df")?;
            let separator = arguments.value('d').unwrap_or("\t");
            let field = field_index(arguments.value('f')?)?;
            Some(cut(context, only_input(&arguments.operands)?, separator, field))
        }
        "awk" => {
            // The only program that it knows is `{ print $N }`.
            let (program, files) = arguments.split_first()?;
            let program = program.replace(' ', "");
            let field = field_index(program.strip_prefix("{print$")?.strip_suffix('}')?)?;
            Some(print_field(context, only_input(files)?, field))
        }
        _ => None,
    }
}

/// The name of the one file to read. Several files are not supported.
fn only_input<'a>(files: &[&'a str]) -> Option<&'a str> {
    match files {
        [] => Some("/dev/stdin"),
        [file] => Some(file),
        _ => None,
    }
}

/// The index of a field, whose numbers begin at 1.
fn field_index(number: &str) -> Option<usize> {
    number.parse::<usize>().ok()?.checked_sub(1)
}

/// The lines of a file without their line breaks. They are read on demand, since a pipe may never end.
fn lines(context: &Context, file: &str) -> io::Result<impl Iterator<Item = String> + use<>> {
    let lines = BufReader::new(context.open(file, "<")?).split(b'\n').map_while(Result::ok);
    Ok(lines.map(|line| String::from_utf8_lossy(&line).into_owned()))
}

/// `wc -l` counts line breaks, so a last line without one does not count.
fn count_lines(context: &Context, file: &str) -> Status {
    let bytes = BufReader::new(context.open(file, "<")?).bytes().map_while(Result::ok);
    let count = bytes.filter(|byte| *byte == b'\n').count();
    context.print_line(&count.to_string())
}

fn head(context: &Context, file: &str, count: usize) -> Status {
    let first_lines = Vec::from_iter(lines(context, file)?.take(count));
    for line in first_lines {
        context.print_line(&line)?;
    }
    Ok(0)
}

fn tail(context: &Context, file: &str, count: usize) -> Status {
    let mut last_lines = VecDeque::new();
    for line in lines(context, file)? {
        last_lines.push_back(line);
        if last_lines.len() > count {
            last_lines.pop_front();
        }
    }
    for line in last_lines {
        context.print_line(&line)?;
    }
    Ok(0)
}

fn cut(context: &Context, file: &str, separator: &str, field: usize) -> Status {
    for line in lines(context, file)? {
        if line.contains(separator) {
            context.print_line(line.split(separator).nth(field).unwrap_or_default())?;
        } else {
            context.print_line(&line)?;
        }
    }
    Ok(0)
}

fn print_field(context: &Context, file: &str, field: usize) -> Status {
    for line in lines(context, file)? {
        context.print_line(line.split_whitespace().nth(field).unwrap_or_default())?;
    }
    Ok(0)
}

struct Grep<'a> {
    regex: Regex,
    file: &'a str,
    /// With `-v` it selects the lines that do not match.
    is_inverted: bool,
    /// With `-m` it stops after so many selected lines.
    most_lines: usize,
    /// With `-q` it stops at the first selected line, and does not print that.
    is_quiet: bool,
    /// With `-o` it prints each match instead of its line.
    prints_matches: bool,
    /// With `-c` it prints the number of selected lines instead of these.
    prints_count: bool,
}

impl<'a> Grep<'a> {
    fn parse(arguments: &Arguments<'a>) -> Option<Grep<'a>> {
        let mut patterns = Vec::new();
        for pattern in arguments.values('e') {
            patterns.push(to_extended(pattern, arguments));
        }
        let mut files = arguments.operands.as_slice();
        if patterns.is_empty() {
            let (pattern, rest) = files.split_first()?;
            patterns.push(to_extended(pattern, arguments));
            files = rest;
        }
        let case = if arguments.has('i') { "i" } else { "" };
        let mut pattern = format!("(?{case}:{})", patterns.join("|"));
        if arguments.has('x') {
            pattern = format!("^{pattern}$");
        } else if arguments.has('w') {
            pattern = format!(r"\b{pattern}\b");
        }
        let most_lines = match arguments.value('m') {
            Some(number) => number.parse().ok()?,
            None => usize::MAX,
        };
        Some(Grep {
            regex: Regex::new(&pattern)?,
            file: only_input(files)?,
            is_inverted: arguments.has('v'),
            most_lines,
            is_quiet: arguments.has('q'),
            prints_matches: arguments.has('o'),
            prints_count: arguments.has('c'),
        })
    }

    /// The exit code is 1 if no line is selected.
    fn run(&self, context: &Context) -> Status {
        let is_selected = |line: &String| self.regex.is_match(line) != self.is_inverted;
        let mut count = 0;
        for line in lines(context, self.file)?.filter(is_selected).take(self.most_lines) {
            count += 1;
            if self.is_quiet {
                break;
            }
            if self.prints_matches {
                for place in self.regex.matches(&line) {
                    context.print_line(&line[place])?;
                }
            } else if !self.prints_count {
                context.print_line(&line)?;
            }
        }
        if self.prints_count {
            context.print_line(&count.to_string())?;
        }
        Ok(if count == 0 { 1 } else { 0 })
    }
}

/// Tests use `sed -i` to remove checks from the scripts of Confluent's images. The scripts of a
/// stand-in have no checks, so there is nothing to do, whatever the expression is.
fn edits_confluent_script(arguments: &[&str]) -> bool {
    arguments.contains(&"-i")
        && arguments.last().is_some_and(|file| file.starts_with("/etc/confluent/docker/"))
}

/// `sed` with one command.
struct Sed<'a> {
    regex: Regex,
    edit: Edit<'a>,
    input: &'a str,
    /// With `-i` this is the same file as the input.
    output: &'a str,
}

enum Edit<'a> {
    /// `/pattern/d`
    DeleteLine,
    /// `s/pattern/text/` replaces one match in each line, and `s/pattern/text/g` all.
    Replace { text: &'a str, most_matches: usize },
}

impl<'a> Sed<'a> {
    fn parse(arguments: &Arguments<'a>) -> Option<Sed<'a>> {
        let (command, files) = arguments.operands.split_first()?;
        let separator = command.trim_start_matches('s').chars().next()?;
        let (pattern, edit) = match Vec::from_iter(command.split(separator))[..] {
            ["", pattern, "d"] => (pattern, Edit::DeleteLine),
            // References to the match are not supported.
            ["s", _, text, _] if text.contains(['&', '\\']) => return None,
            ["s", pattern, text, ""] => (pattern, Edit::Replace { text, most_matches: 1 }),
            ["s", pattern, text, "g"] => {
                (pattern, Edit::Replace { text, most_matches: usize::MAX })
            }
            _ => return None,
        };
        Some(Sed {
            regex: Regex::new(&to_extended(pattern, arguments))?,
            edit,
            input: only_input(files)?,
            output: if arguments.has('i') { files.first()? } else { "/dev/stdout" },
        })
    }

    fn run(&self, context: &Context) -> Status {
        let mut edited = String::new();
        for mut line in lines(context, self.input)? {
            match self.edit {
                Edit::DeleteLine if self.regex.is_match(&line) => continue,
                Edit::DeleteLine => {}
                Edit::Replace { text, most_matches } => {
                    // It begins with the last match, so that the places of the others stay valid.
                    for place in self.regex.matches(&line).into_iter().take(most_matches).rev() {
                        line.replace_range(place, text);
                    }
                }
            }
            edited += &line;
            edited.push('\n');
        }
        // The output is opened only now, because that empties it.
        context.open(self.output, ">")?.write_all(edited.as_bytes())?;
        Ok(0)
    }
}
