//! The programs that work on lines. Each returns `None` for arguments that it does not support.

use std::collections::VecDeque;
use std::io::{self, BufRead, BufReader, Write};
use std::ops::Range;

use regex_automata::nfa::thompson::{self, pikevm::PikeVM};
use regex_automata::util::syntax;

use super::arguments::Arguments;
use super::context::{Context, Status};

type Lines<'a> = &'a mut dyn Iterator<Item = String>;

pub(super) fn run(context: &Context, name: &str, arguments: &[&str]) -> Option<Status> {
    let print =
        |mut lines: Lines<'_>| (&mut lines).try_fold(0, |_, line| context.print(&(line + "\n")));
    match name {
        "grep" => grep(context, &Arguments::parse(arguments, "qivcowxEF", "em")?),
        // Tests remove checks from the scripts of Confluent's images, which those of the stand-in do not have.
        "sed"
            if arguments.contains(&"-i")
                && arguments.last()?.starts_with("/etc/confluent/docker/") =>
        {
            Some(Ok(0))
        }
        "sed" => sed(context, &Arguments::parse(arguments, "ieEr", "")?),
        "wc" => {
            let arguments = Arguments::parse(arguments, "l", "").filter(|it| it.has('l'))?;
            read(context, &arguments.operands, &|lines| {
                context.print(&format!("{}\n", lines.count()))
            })
        }
        "head" | "tail" => {
            let arguments = Arguments::parse(arguments, "", "n")?;
            let count = Some(arguments.value('n').unwrap_or("10"))
                .filter(|it| !it.starts_with('+'))?
                .parse()
                .ok()?;
            read(context, &arguments.operands, &|lines| {
                let mut kept = VecDeque::from_iter(lines.take(count));
                for line in lines.take(if name == "tail" { usize::MAX } else { 0 }) {
                    kept.push_back(line);
                    kept.pop_front();
                }
                print(&mut kept.into_iter())
            })
        }
        "cut" => {
            let arguments = Arguments::parse(arguments, "", "df")?;
            let (separator, nth) =
                (arguments.value('d').unwrap_or("\t"), index(arguments.value('f')?)?);
            let cut = |line: String| match line.contains(separator) {
                true => line.split(separator).nth(nth).unwrap_or_default().to_owned(),
                false => line,
            };
            read(context, &arguments.operands, &|lines| print(&mut lines.map(cut)))
        }
        "awk" => {
            let (program, files) = arguments.split_first()?;
            let nth = index(program.replace(' ', "").strip_prefix("{print$")?.strip_suffix('}')?)?;
            let field =
                |line: String| line.split_whitespace().nth(nth).unwrap_or_default().to_owned();
            read(context, files, &|lines| print(&mut lines.map(field)))
        }
        _ => None,
    }
}

fn index(number: &str) -> Option<usize> {
    number.parse::<usize>().ok()?.checked_sub(1)
}

/// Gives `filter` the lines of the only file, or of the input.
fn read(context: &Context, files: &[&str], filter: &dyn Fn(Lines<'_>) -> Status) -> Option<Status> {
    (files.len() < 2).then(|| {
        let input = BufReader::new(context.open(files.first().unwrap_or(&"/dev/stdin"), "<")?);
        filter(
            &mut input
                .split(b'\n')
                .map_while(Result::ok)
                .map(|line| String::from_utf8_lossy(&line).into_owned()),
        )
    })
}

fn grep(context: &Context, arguments: &Arguments<'_>) -> Option<Status> {
    let (unnamed, files) = arguments.operands.split_at_checked((!arguments.has('e')).into())?;
    let patterns = unnamed.iter().copied().chain(arguments.values('e'));
    let pattern = Vec::from_iter(patterns.map(|it| extended(it, arguments))).join("|");
    let most = arguments.value('m').map_or(Ok(usize::MAX), str::parse).ok()?;
    let [before, after] = match (arguments.has('x'), arguments.has('w')) {
        (true, _) => ["^", "$"],
        (false, true) => [r"\b", r"\b"],
        (false, false) => ["", ""],
    };
    let case = if arguments.has('i') { "i" } else { "" };
    let regex = Regex::new(&format!("{before}(?{case}:{pattern}){after}"))?;
    read(context, files, &|lines| {
        let mut count = 0;
        for line in
            lines.filter(|line| regex.find(line).is_empty() == arguments.has('v')).take(most)
        {
            count += 1;
            if arguments.has('q') {
                break;
            } else if arguments.has('o') {
                regex
                    .find(&line)
                    .into_iter()
                    .try_fold(0, |_, found| context.print(&format!("{}\n", &line[found])))?;
            } else if !arguments.has('c') {
                context.print(&(line + "\n"))?;
            }
        }
        if arguments.has('c') {
            context.print(&format!("{count}\n"))?;
        }
        Ok((count == 0).into())
    })
}

/// `/pattern/d`, and `s/pattern/text/` without references.
fn sed(context: &Context, arguments: &Arguments<'_>) -> Option<Status> {
    let (script, files) = arguments.operands.split_first()?;
    let separator = script.trim_start_matches('s').chars().next()?;
    let (pattern, replacement, most) = match Vec::from_iter(script.split(separator))[..] {
        ["", pattern, "d"] => (pattern, None, 1),
        ["s", _, text, _] if text.contains(['&', '\\']) => return None,
        ["s", pattern, text, ""] => (pattern, Some(text), 1),
        ["s", pattern, text, "g"] => (pattern, Some(text), usize::MAX),
        _ => return None,
    };
    let regex = Regex::new(&extended(pattern, arguments))?;
    let edited = |mut line: String| {
        for found in regex.find(&line).into_iter().take(most).rev() {
            line.replace_range(found, replacement?);
        }
        Some(line + "\n")
    };
    let target = if arguments.has('i') { files.first()? } else { "/dev/stdout" };
    read(context, files, &|lines| {
        let text = String::from_iter(lines.filter_map(edited));
        context.open(target, ">")?.write_all(text.as_bytes())?;
        io::Result::Ok(0)
    })
}

/// The pattern in the syntax of `grep -E`.
fn extended(pattern: &str, arguments: &Arguments<'_>) -> String {
    if arguments.has('E') || arguments.has('r') {
        return pattern.to_owned();
    }
    let literal = if arguments.has('F') { r"+?(){}|.*^$[]\" } else { "+?(){}|" };
    let (mut text, mut letters) = (String::new(), pattern.chars());
    while let Some(letter) = letters.next() {
        let escaped = if letter == '\\' && !arguments.has('F') { letters.next() } else { None };
        let letter = escaped.unwrap_or(letter);
        text.extend(
            (literal.contains(letter) != escaped.is_some())
                .then_some('\\')
                .into_iter()
                .chain([letter]),
        );
    }
    text
}

struct Regex(PikeVM);

impl Regex {
    fn new(pattern: &str) -> Option<Regex> {
        let (syntax, nfa) =
            (syntax::Config::new().unicode(false).utf8(false), thompson::Config::new().utf8(false));
        PikeVM::builder().syntax(syntax).thompson(nfa).build(pattern).ok().map(Regex)
    }

    fn find(&self, line: &str) -> Vec<Range<usize>> {
        let mut cache = self.0.create_cache();
        self.0
            .find_iter(&mut cache, line)
            .map(|it| it.range())
            .filter(|it| line.get(it.clone()).is_some())
            .collect()
    }
}
