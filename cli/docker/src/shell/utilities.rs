//! The small programs of scripts and probes. Each returns `None` for arguments that it does not support.

use std::fs;
use std::io;
use std::time::Duration;

use super::arguments::Arguments;
use super::context::{Context, Status};
use crate::files::make_room;

pub(super) fn run(context: &Context, name: &str, arguments: &[&str]) -> Option<Status> {
    let operands = Vec::from_iter(arguments.iter().copied().filter(|it| !it.starts_with('-')));
    let each = |act: &dyn Fn(&str) -> io::Result<()>| {
        operands.iter().try_for_each(|it| act(it)).map(|()| 0)
    };
    Some(match (name, arguments) {
        // Files have no modes or owners.
        ("true" | ":" | "chmod" | "chown", _) => Ok(0),
        ("false", _) => Ok(1),
        ("test", test) | ("[", [test @ .., "]"]) | ("[[", [test @ .., "]]"]) => {
            Ok((!holds(context, test)?).into())
        }
        ("echo", ["-n", words @ ..]) => context.print(&words.join(" ")),
        ("echo", ["-e", words @ ..]) => context.print(&(unescaped(&words.join(" ")) + "\n")),
        ("echo", words) => context.print(&(words.join(" ") + "\n")),
        ("printf", [format, values @ ..]) => context.print(&formatted(format, values)?),
        ("seq", [first @ .., last]) if first.len() < 2 => {
            let numbers = first.first().unwrap_or(&"1").parse().ok()?..=last.parse::<i64>().ok()?;
            numbers.into_iter().try_fold(0, |_, number| context.print(&format!("{number}\n")))
        }
        // A container has no IP address for `hostname -i`, but its name leads to it.
        ("hostname", _) => context.print(&(context.container.host_name() + "\n")),
        ("env" | "printenv", []) => context
            .variables
            .iter()
            .try_fold(0, |_, (name, value)| context.print(&format!("{name}={value}\n"))),
        ("sleep", ["infinity"]) | ("tail", ["-f", "/dev/null"]) => context.sleep(Duration::MAX),
        ("sleep", [time]) => context.sleep(duration(time)?),
        ("id", []) => context.print("uid=1000(appuser) gid=1000(appuser)\n"),
        ("ls", [file]) if context.path(file).is_file() => context.print(&format!("{file}\n")),
        ("ls", [] | [_]) if operands == arguments => {
            let dir = operands.first().unwrap_or(&".");
            context.list(dir).map_err(about(dir)).and_then(|names| {
                let mut shown = names.iter().filter(|it| !it.starts_with('.'));
                shown.try_fold(0, |_, name| context.print(&format!("{name}\n")))
            })
        }
        ("mkdir", _) => Arguments::parse(arguments, "pv", "m")?
            .operands
            .iter()
            .try_for_each(|dir| make_room(&context.container, &context.path(dir).join("file")))
            .map(|()| 0),
        ("touch", _) => each(&|file| context.open(file, ">>").map(drop)),
        ("rm", _) => each(&|file| {
            let path = context.path(file);
            make_room(&context.container, &path)?;
            match path.is_dir() {
                true => fs::remove_dir_all(path),
                false if !path.exists() && operands.len() < arguments.len() => Ok(()),
                false => fs::remove_file(path),
            }
            .map_err(about(file))
        }),
        ("cat", []) => pour(context, "/dev/stdin", "/dev/stdout").map(|()| 0),
        ("cat", _) if operands == arguments => each(&|file| pour(context, file, "/dev/stdout")),
        ("cp", _) => match Arguments::parse(arguments, "afprRL", "")?.operands.split_last()? {
            (dir, all) if context.path(dir).is_dir() => all.iter().try_fold(0, |_, from| {
                let name = from.trim_end_matches('/').rsplit('/').next().unwrap_or_default();
                copy(context, from, &format!("{dir}/{name}")).map(|()| 0)
            }),
            (to, [from]) => copy(context, from, to).map(|()| 0),
            _ => return None,
        },
        _ => return None,
    })
}

fn holds(context: &Context, test: &[&str]) -> Option<bool> {
    Some(match *test {
        [] | ["-n"] => !test.is_empty(),
        ["!", ref test @ ..] => !holds(context, test)?,
        ["-z", ref text @ ..] => text.concat().is_empty(),
        [text] | ["-n", text] => !text.is_empty(),
        ["-f", file] => context.path(file).is_file(),
        ["-d", file] => context.path(file).is_dir(),
        ["-e" | "-r" | "-x", file] => context.path(file).exists(),
        ["-s", file] => context.path(file).metadata().is_ok_and(|it| it.len() > 0),
        [one, "=" | "==", other] => one == other,
        [one, "!=", other] => one != other,
        [one, relation, other] => {
            let order = one.parse::<i64>().ok()?.cmp(&other.parse().ok()?);
            match relation {
                "-eq" => order.is_eq(),
                "-ne" => order.is_ne(),
                "-lt" => order.is_lt(),
                "-le" => order.is_le(),
                "-gt" => order.is_gt(),
                "-ge" => order.is_ge(),
                _ => return None,
            }
        }
        _ => return None,
    })
}

fn unescaped(text: &str) -> String {
    Vec::from_iter(text.split(r"\\").map(|it| it.replace(r"\n", "\n").replace(r"\t", "\t")))
        .join("\\")
}

/// The format is used again while there are values.
fn formatted(format: &str, values: &[&str]) -> Option<String> {
    let format = unescaped(format).replace("%d", "%s");
    let pieces = Vec::from_iter(format.split("%s"));
    let (mut text, mut values) = (String::new(), values.iter());
    while !pieces.concat().contains('%') {
        text += pieces[0];
        pieces[1..].iter().for_each(|piece| text.extend([*values.next().unwrap_or(&""), piece]));
        if values.len() == 0 || pieces.len() == 1 {
            return Some(text);
        }
    }
    None
}

fn about(file: &str) -> impl Fn(io::Error) -> io::Error {
    move |error| io::Error::new(error.kind(), format!("{file}: {error}"))
}

/// `1.5`, `30s` or `2m`.
pub(super) fn duration(text: &str) -> Option<Duration> {
    let mut units = [("s", 1.0), ("m", 60.0), ("h", 3600.0), ("", 1.0)].into_iter();
    let (number, seconds) =
        units.find_map(|(unit, seconds)| Some((text.strip_suffix(unit)?, seconds)))?;
    Duration::try_from_secs_f64(number.parse::<f64>().ok()? * seconds).ok()
}

/// Copies a file, or a directory with all that is in it.
pub(super) fn copy(context: &Context, from: &str, to: &str) -> io::Result<()> {
    if context.path(to).starts_with(context.path(from)) {
        return Err(io::Error::other(format!("cannot copy {from} into itself")));
    }
    let Ok(names) = context.list(from) else { return pour(context, from, to) };
    make_room(&context.container, &context.path(to).join("file"))?;
    names.iter().try_for_each(|it| copy(context, &format!("{from}/{it}"), &format!("{to}/{it}")))
}

fn pour(context: &Context, from: &str, to: &str) -> io::Result<()> {
    io::copy(&mut &*context.open(from, "<")?, &mut &*context.open(to, ">")?).map(drop)
}
