//! The small programs of scripts and probes, such as `echo`, `test` and `sleep`.
//!
//! Each returns `None` for arguments that it does not support.

use std::time::Duration;

use super::context::{Context, Status};

pub(super) fn run(context: &Context, name: &str, arguments: &[&str]) -> Option<Status> {
    let status = match (name, arguments) {
        ("true" | ":", _) => Ok(0),
        ("false", _) => Ok(1),
        ("test", test) | ("[", [test @ .., "]"]) | ("[[", [test @ .., "]]"]) => {
            Ok(if holds(context, test)? { 0 } else { 1 })
        }
        ("echo", ["-n", words @ ..]) => context.print(&words.join(" ")),
        ("echo", ["-e", words @ ..]) => context.print_line(&unescape(&words.join(" "))),
        ("echo", words) => context.print_line(&words.join(" ")),
        ("printf", [format, values @ ..]) => context.print(&printf(format, values)?),
        ("seq", [last]) => seq(context, 1, last.parse().ok()?),
        ("seq", [first, last]) => seq(context, first.parse().ok()?, last.parse().ok()?),
        // A container has no IP address for `hostname -i`, but its name leads to it.
        ("hostname", _) => context.print_line(&context.container.host_name()),
        ("env" | "printenv", []) => print_variables(context),
        // Tests keep a container running with either of these.
        ("sleep", ["infinity"]) | ("tail", ["-f", "/dev/null"]) => context.sleep(Duration::MAX),
        ("sleep", [time]) => context.sleep(parse_duration(time)?),
        ("id", []) => context.print_line("uid=1000(appuser) gid=1000(appuser)"),
        _ => return None,
    };
    Some(status)
}

/// Evaluates the expression of `test`.
fn holds(context: &Context, test: &[&str]) -> Option<bool> {
    let holds = match *test {
        [] => false,
        ["!", ref negated @ ..] => !holds(context, negated)?,
        // An empty variable without quotes leaves `-z` alone.
        ["-z", ref text @ ..] => text.concat().is_empty(),
        [text] | ["-n", text] => !text.is_empty(),
        ["-f", file] => context.path(file).is_file(),
        ["-d", file] => context.path(file).is_dir(),
        ["-e" | "-r" | "-x", file] => context.path(file).exists(),
        ["-s", file] => context.path(file).metadata().is_ok_and(|metadata| metadata.len() > 0),
        [left, "=" | "==", right] => left == right,
        [left, "!=", right] => left != right,
        [left, relation, right] => compare(left.parse().ok()?, relation, right.parse().ok()?)?,
        _ => return None,
    };
    Some(holds)
}

fn compare(left: i64, relation: &str, right: i64) -> Option<bool> {
    match relation {
        "-eq" => Some(left == right),
        "-ne" => Some(left != right),
        "-lt" => Some(left < right),
        "-le" => Some(left <= right),
        "-gt" => Some(left > right),
        "-ge" => Some(left >= right),
        _ => None,
    }
}

/// Replaces `\n`, `\t` and `\\`.
fn unescape(text: &str) -> String {
    // Splitting at `\\` first keeps `\\n` from becoming a line break.
    let pieces = text.split(r"\\").map(|piece| piece.replace(r"\n", "\n").replace(r"\t", "\t"));
    Vec::from_iter(pieces).join("\\")
}

/// The output of `printf`, whose format may have `%s` and `%d`.
fn printf(format: &str, values: &[&str]) -> Option<String> {
    let format = unescape(format).replace("%d", "%s");
    let pieces = Vec::from_iter(format.split("%s"));
    if pieces.iter().any(|piece| piece.contains('%')) {
        return None;
    }
    let (start, behind_placeholders) = pieces.split_first()?;
    let mut values = values.iter().copied();
    let mut output = String::new();
    // The format is used again as long as there are values.
    loop {
        output += start;
        for piece in behind_placeholders {
            output += values.next().unwrap_or_default();
            output += piece;
        }
        if values.len() == 0 || behind_placeholders.is_empty() {
            return Some(output);
        }
    }
}

fn seq(context: &Context, first: i64, last: i64) -> Status {
    for number in first..=last {
        context.print_line(&number.to_string())?;
    }
    Ok(0)
}

fn print_variables(context: &Context) -> Status {
    for (name, value) in &context.variables {
        context.print_line(&format!("{name}={value}"))?;
    }
    Ok(0)
}

/// Reads a time of `sleep` or `timeout`, such as `1.5`, `30s` or `2m`.
pub(super) fn parse_duration(text: &str) -> Option<Duration> {
    for (unit, unit_seconds) in [("s", 1.0), ("m", 60.0), ("h", 3600.0), ("", 1.0)] {
        if let Some(number) = text.strip_suffix(unit) {
            let seconds = number.parse::<f64>().ok()? * unit_seconds;
            return Duration::try_from_secs_f64(seconds).ok();
        }
    }
    None
}
