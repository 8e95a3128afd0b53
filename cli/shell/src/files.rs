//! The programs that work on files: `ls`, `mkdir`, `touch`, `rm`, `cat` and `cp`.
//!
//! They see only the container's files, and change nothing in a mount. Each returns `None` for
//! arguments that it does not support.

use std::fs;
use std::io::{self, Read};
use std::os::unix::fs::MetadataExt;

use crate::arguments::Arguments;
use crate::context::{Context, Status, about_file};

/// `cat` looks at its deadline after so many bytes.
const PORTION_BYTES: u64 = 64 * 1024;

pub(crate) fn run(context: &Context, name: &str, arguments: &[&str]) -> Option<Status> {
    let operands = Vec::from_iter(arguments.iter().copied().filter(|word| !word.starts_with('-')));
    let has_options = operands.len() < arguments.len();
    let status = match (name, arguments) {
        // Scripts use these to get access to a file, and every process here has that already.
        ("chmod" | "chown", _) => Ok(0),
        ("ls", [file]) if context.path(file).is_file() => context.print_line(file),
        ("ls", []) => list(context, "."),
        ("ls", [dir]) if !has_options => list(context, dir),
        ("mkdir", _) => {
            let arguments = Arguments::parse(arguments, "pv", "m")?;
            for_each(&arguments.operands, &|dir| match context.path(dir) {
                path if path.exists() && !arguments.has('p') => {
                    Err(about_file(dir, &io::ErrorKind::AlreadyExists.into()))
                }
                path => context.container.create_dir(&path),
            })
        }
        ("touch", _) if !has_options => {
            for_each(&operands, &|file| context.open(file, ">>").map(drop))
        }
        ("rm", _) => {
            let arguments = Arguments::parse(arguments, "frR", "")?;
            for_each(&arguments.operands, &|file| remove(context, file, &arguments))
        }
        ("cat", []) => copy_content(context, "/dev/stdin", "/dev/stdout").map(|()| 0),
        ("cat", files) if !has_options => {
            for_each(files, &|file| copy_content(context, file, "/dev/stdout"))
        }
        ("cp", _) => match Arguments::parse(arguments, "afprRL", "")?.operands.as_slice() {
            [sources @ .., dir] if context.path(dir).is_dir() => {
                for_each(sources, &|source| copy_into(context, source, dir))
            }
            [source, target] => copy(context, source, target).map(|()| 0),
            _ => return None,
        },
        _ => return None,
    };
    Some(status)
}

/// Does the same to each file, and stops at the first error.
fn for_each(files: &[&str], action: &dyn Fn(&str) -> io::Result<()>) -> Status {
    for file in files {
        action(file)?;
    }
    Ok(0)
}

fn list(context: &Context, dir: &str) -> Status {
    for name in context.list(dir).map_err(|error| about_file(dir, &error))? {
        if !name.starts_with('.') {
            context.print_line(&name)?;
        }
    }
    Ok(0)
}

fn remove(context: &Context, file: &str, options: &Arguments<'_>) -> io::Result<()> {
    let path = context.path(file);
    context.container.prepare_write(&path)?;
    if options.has('f') && !path.exists() {
        return Ok(());
    }
    let is_recursive = options.has('r') || options.has('R');
    let removed = if path.is_dir() && is_recursive {
        fs::remove_dir_all(path)
    } else {
        fs::remove_file(path)
    };
    removed.map_err(|error| about_file(file, &error))
}

/// Copies a file or a directory into `dir`, under its own name.
fn copy_into(context: &Context, source: &str, dir: &str) -> io::Result<()> {
    let name = source.trim_end_matches('/').rsplit('/').next().unwrap_or_default();
    copy(context, source, &format!("{dir}/{name}"))
}

/// Copies a file, or a directory with all that is in it.
pub fn copy(context: &Context, source: &str, target: &str) -> io::Result<()> {
    if context.path(target).starts_with(context.path(source)) {
        return Err(io::Error::other(format!("cannot copy {source} into itself")));
    }
    context.check_deadline()?;
    let Ok(names) = context.list(source) else { return copy_content(context, source, target) };
    context.container.create_dir(&context.path(target))?;
    for name in names {
        copy(context, &format!("{source}/{name}"), &format!("{target}/{name}"))?;
    }
    Ok(())
}

fn copy_content(context: &Context, source: &str, target: &str) -> io::Result<()> {
    let source = context.open(source, "<")?;
    let target = context.open(target, ">")?;
    let (read, written) = (source.metadata()?, target.metadata()?);
    let is_same_file = read.is_file() && (read.dev(), read.ino()) == (written.dev(), written.ino());
    if is_same_file && read.len() > 0 {
        return Err(io::Error::other("input file is output file"));
    }
    while io::copy(&mut (&*source).take(PORTION_BYTES), &mut &*target)? > 0 {
        context.check_deadline()?;
    }
    Ok(())
}
