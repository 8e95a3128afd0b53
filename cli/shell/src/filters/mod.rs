//! The programs that work on lines: `grep`, `sed`, `wc`, `head`, `tail`, `cut`, `awk`, `sort` and `tr`.
//!
//! Each reads one file or the standard input. It first checks its arguments, and returns `None` for
//! any that it does not support.

mod sed;

use std::collections::VecDeque;
use std::io::{self, BufRead, BufReader, Read};
use std::ops::Range;

use crate::arguments::Arguments;
use crate::context::{Context, Status};
use crate::limits::WORD_BYTES;
use crate::pattern::{Regex, to_extended};
use crate::printing::unescape;

pub(crate) fn run(context: &Context, name: &str, arguments: &[&str]) -> Option<Status> {
    match name {
        "grep" => {
            let arguments = Arguments::parse(arguments, "qivcowxEF", "em")?;
            Some(Grep::parse(&arguments)?.run(context))
        }
        "egrep" => run(context, "grep", &[&["-E"], arguments].concat()),
        "fgrep" => run(context, "grep", &[&["-F"], arguments].concat()),
        "sed" => sed::run(context, arguments),
        "sort" => {
            let arguments = Arguments::parse(arguments, "u", "")?;
            Some(sort(context, only_input(&arguments.operands)?, arguments.has('u')))
        }
        "tr" => match arguments {
            ["-d", deleted] => Some(translate(context, &characters(deleted)?, &[])),
            [from, to] if from.len() == 1 || !from.starts_with('-') => {
                Some(translate(context, &characters(from)?, &characters(to)?))
            }
            _ => None,
        },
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
            let range = arguments.value('f')?;
            let (first, last) = range.split_once('-').unwrap_or((range, range));
            let fields = field_index(first)?..if last.is_empty() {
                usize::MAX
            } else {
                last.parse().ok()?
            };
            Some(cut(context, only_input(&arguments.operands)?, separator, fields))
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
fn lines(context: &Context, file: &str) -> io::Result<impl Iterator<Item = io::Result<String>>> {
    let mut input = BufReader::new(context.open(file, "<")?);
    let mut next_line = move || {
        let mut line = Vec::new();
        (&mut input).take(context.most_bytes as u64 + 1).read_until(b'\n', &mut line)?;
        context.check_size(line.len())?;
        context.check_deadline()?;
        let text = String::from_utf8_lossy(line.strip_suffix(b"\n").unwrap_or(&line));
        Ok((!line.is_empty()).then(|| text.into_owned()))
    };
    Ok(std::iter::from_fn(move || next_line().transpose()))
}

/// Keeps lines in memory, as far as the limit for one text allows.
fn collect(
    context: &Context,
    lines: impl Iterator<Item = io::Result<String>>,
) -> io::Result<Vec<String>> {
    let (mut kept, mut bytes) = (Vec::new(), 0);
    for line in lines {
        let line = line?;
        bytes += line.len() + WORD_BYTES;
        context.check_size(bytes)?;
        kept.push(line);
    }
    Ok(kept)
}

/// `wc -l` counts line breaks, so a last line without one does not count.
fn count_lines(context: &Context, file: &str) -> Status {
    let bytes = BufReader::new(context.open(file, "<")?).bytes().map_while(Result::ok);
    let count = bytes.filter(|byte| *byte == b'\n').count();
    match file {
        "/dev/stdin" => context.print_line(&count.to_string()),
        _ => context.print_line(&format!("{count} {file}")),
    }
}

fn sort(context: &Context, file: &str, is_unique: bool) -> Status {
    let mut sorted = collect(context, lines(context, file)?)?;
    sorted.sort();
    if is_unique {
        sorted.dedup();
    }
    context.print(&String::from_iter(sorted.into_iter().map(|line| line + "\n")))
}

/// The characters in a set of `tr`, such as `a-z_`.
fn characters(set: &str) -> Option<Vec<char>> {
    let set = unescape(set)?
        .replace("[:space:]", "\t-\r ")
        .replace("[:lower:]", "a-z")
        .replace("[:upper:]", "A-Z");
    let written = Vec::from_iter(set.chars());
    let mut rest = &written[..];
    let mut all = Vec::new();
    loop {
        let (range, behind) = match rest {
            [] => return Some(all),
            ['[', ':', ..] => return None,
            [first, '-', last, behind @ ..] => (*first..=*last, behind),
            [only, behind @ ..] => (*only..=*only, behind),
        };
        // `tr` works on bytes, so a range of other letters means something else to it.
        if !range.end().is_ascii() && range.start() != range.end() {
            return None;
        }
        all.extend(range);
        rest = behind;
    }
}

/// `tr` deletes the characters in `from` if `to` is empty.
fn translate(context: &Context, from: &[char], to: &[char]) -> Status {
    let translated = |letter| match from.iter().position(|known| *known == letter) {
        Some(index) => to.get(index).or(to.last()).copied(),
        None => Some(letter),
    };
    context.print(&String::from_iter(
        context.read_text(context.stdin())?.chars().filter_map(translated),
    ))
}

fn head(context: &Context, file: &str, count: usize) -> Status {
    let first_lines = collect(context, lines(context, file)?.take(count))?;
    for line in first_lines {
        context.print_line(&line)?;
    }
    Ok(0)
}

fn tail(context: &Context, file: &str, count: usize) -> Status {
    let (mut last_lines, mut bytes) = (VecDeque::new(), 0);
    for line in lines(context, file)? {
        let line = line?;
        bytes += line.len() + WORD_BYTES;
        last_lines.push_back(line);
        if last_lines.len() > count {
            bytes -= last_lines.pop_front().map_or(0, |first| first.len() + WORD_BYTES);
        }
        context.check_size(bytes)?;
    }
    for line in last_lines {
        context.print_line(&line)?;
    }
    Ok(0)
}

fn cut(context: &Context, file: &str, separator: &str, fields: Range<usize>) -> Status {
    for line in lines(context, file)? {
        let line = line?;
        if line.contains(separator) {
            let chosen = Vec::from_iter(line.split(separator).take(fields.end).skip(fields.start));
            context.print_line(&chosen.join(separator))?;
        } else {
            context.print_line(&line)?;
        }
    }
    Ok(0)
}

fn print_field(context: &Context, file: &str, field: usize) -> Status {
    for line in lines(context, file)? {
        context.print_line(line?.split_whitespace().nth(field).unwrap_or_default())?;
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
        let (patterns, files) = arguments.patterns_and_files()?;
        let patterns =
            Vec::from_iter(patterns.iter().map(|pattern| to_extended(pattern, arguments)));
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
        let is_left_out = |line: &String| self.regex.is_match(line) == self.is_inverted;
        let is_wanted = |line: &io::Result<String>| !line.as_ref().is_ok_and(is_left_out);
        let mut count = 0;
        for line in lines(context, self.file)?.filter(is_wanted).take(self.most_lines) {
            let line = line?;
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
