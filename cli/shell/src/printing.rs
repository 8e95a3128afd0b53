//! The programs that format a text: `echo`, `printf` and `date`.
//!
//! Each returns `None` for arguments that it does not support.

use std::time::{SystemTime, UNIX_EPOCH};

use kraft_text::date::iso;

use crate::context::{Context, Status};

pub(crate) fn run(context: &Context, name: &str, arguments: &[&str]) -> Option<Status> {
    let text = match (name, arguments) {
        ("echo", _) => echo(arguments)?,
        ("printf", ["-v", ..]) => return None,
        ("printf", ["--", format, values @ ..] | [format, values @ ..]) => {
            printf(format, values, context.most_bytes)?
        }
        // The time zone of a container is UTC.
        ("date", ["-u", format @ ..] | format) => match format {
            [] => date("%F %T UTC")?,
            ["-Iseconds" | "-Is"] => date("%FT%T+00:00")?,
            [format] => date(format.strip_prefix('+')?)?,
            _ => return None,
        },
        _ => return None,
    };
    Some(context.print(&text))
}

fn echo(words: &[&str]) -> Option<String> {
    let is_option = |word: &str| word.len() > 1 && word.trim_end_matches(['n', 'e', 'E']) == "-";
    let (options, words) = words.split_at(words.iter().take_while(|word| is_option(word)).count());
    let options = options.concat();
    let text = if options.contains('e') { unescape(&words.join(" "))? } else { words.join(" ") };
    Some(if options.contains('n') { text } else { text + "\n" })
}

/// Replaces escapes such as `\n` and `\033`.
pub(crate) fn unescape(mut rest: &str) -> Option<String> {
    let mut text = String::new();
    while let Some((before, escape)) = rest.split_once('\\') {
        let (letter, length) = match escape.chars().next() {
            Some('n') => ('\n', 1),
            Some('t') => ('\t', 1),
            Some('r') => ('\r', 1),
            Some('e') => ('\x1b', 1),
            Some('\\') => ('\\', 1),
            Some('0') => (u8::from_str_radix(escape.get(..3)?, 8).ok()?.into(), 3),
            Some('x') => {
                (u8::from_str_radix(escape.get(1..3)?, 16).ok().filter(u8::is_ascii)?.into(), 3)
            }
            Some('a' | 'b' | 'c' | 'f' | 'u' | 'U' | 'v') => return None,
            _ => ('\\', 0),
        };
        text += before;
        text.push(letter);
        rest = &escape[length..];
    }
    Some(text + rest)
}

/// The format may have `%s`, `%b` and `%d`, each with a width.
fn printf(format: &str, all_values: &[&str], most_bytes: usize) -> Option<String> {
    let format = unescape(format)?;
    let mut values = all_values.iter().copied();
    let mut output = String::new();
    // The format is used again as long as there are values.
    loop {
        let mut rest = format.as_str();
        while let Some((before, behind)) = rest.split_once('%') {
            let (padding, behind) =
                behind.split_at(behind.find(|letter| !matches!(letter, '-' | '0'..='9'))?);
            let value = match behind.get(..1)? {
                "%" => "%".to_owned(),
                "s" => values.next().unwrap_or_default().to_owned(),
                "b" => unescape(values.next().unwrap_or_default())?,
                "d" => values.next().unwrap_or("0").parse::<i64>().ok()?.to_string(),
                _ => return None,
            };
            let width = usize::from(padding.trim_start_matches('-').parse::<u16>().unwrap_or(0));
            output += &match padding.get(..1) {
                Some("-") => format!("{before}{value:width$}"),
                Some("0") => format!("{before}{value:0>width$}"),
                _ => format!("{before}{value:>width$}"),
            };
            rest = &behind[1..];
            if output.len() > most_bytes {
                return None;
            }
        }
        output += rest;
        if values.len() == 0 || values.len() == all_values.len() {
            return Some(output);
        }
    }
}

pub(crate) fn now_ms() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() as u64
}

fn date(format: &str) -> Option<String> {
    let now_ms = now_ms().cast_signed();
    let now = iso(now_ms);
    let mut text = format.replace("%s", &(now_ms / 1000).to_string()).replace("%z", "+0000");
    for (code, place) in [
        ("%F", 0..10),
        ("%Y", 0..4),
        ("%m", 5..7),
        ("%d", 8..10),
        ("%T", 11..19),
        ("%H", 11..13),
        ("%M", 14..16),
        ("%S", 17..19),
        ("%3N", 20..23),
    ] {
        text = text.replace(code, now.get(place)?);
    }
    if text.contains('%') { None } else { Some(text + "\n") }
}
