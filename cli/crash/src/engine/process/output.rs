//! This module picks from the output of a process the few lines that may say why it has failed.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::ExitStatus;

use crate::judge::masked;

/// A finding shows so many lines of a process's output, and so many characters of each.
const SHOWN_LINES: usize = 8;
const SHOWN_CHARACTERS: usize = 240;
/// These lines are looked for in so many bytes at the end of a log.
const TAIL_BYTES: u64 = 64 << 10;

/// Returns the end of a sentence about a process, such as "exits with code 1".
pub(in crate::engine) fn how_it_ends(status: ExitStatus) -> String {
    match status.code() {
        Some(code) => format!("exits with code {code}"),
        None => format!("dies of signal {}", status.signal().unwrap_or_default()),
    }
}

/// Returns the last lines of a process's output that may say why it has failed.
pub(in crate::engine) fn last_lines(text: &str) -> Vec<String> {
    let mut lines: Vec<&str> = text.lines().filter(|line| !is_noise(line)).collect();
    lines.dedup();
    // Go prints its stack after the message.
    if let Some(panic) = lines.iter().rposition(|line| line.starts_with("panic: ")) {
        lines.truncate(panic + SHOWN_LINES / 2);
    }
    let last = &lines[lines.len().saturating_sub(SHOWN_LINES)..];
    last.iter()
        .map(|line| {
            masked(&without_colours(line))
                .replace('\t', "    ")
                .chars()
                .take(SHOWN_CHARACTERS)
                .collect()
        })
        .collect()
}

/// Removes the escape sequences of terminals, each of which ends with its first letter.
fn without_colours(line: &str) -> String {
    let mut parts = line.split("\x1b[");
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        plain += part.split_once(|letter: char| letter.is_ascii_alphabetic()).unwrap_or_default().1;
    }
    plain
}

/// The frames of a Java exception would hide its message, and kraft itself has set the options of
/// which a JVM tells.
fn is_noise(line: &str) -> bool {
    let is_frame = line.starts_with("\tat ") || line.starts_with("\t... ");
    line.trim().is_empty() || is_frame || line.starts_with("Picked up JAVA_TOOL")
}

/// Returns the [`last_lines`] of a log, or none if it cannot be read.
pub(in crate::engine) fn last_lines_of(log: &Path) -> Vec<String> {
    match read_tail(log) {
        Ok(tail) => last_lines(&String::from_utf8_lossy(&tail)),
        Err(_) => Vec::new(),
    }
}

fn read_tail(path: &Path) -> io::Result<Vec<u8>> {
    let mut file = File::open(path)?;
    file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(TAIL_BYTES)))?;
    let mut tail = Vec::new();
    file.read_to_end(&mut tail)?;
    Ok(tail)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn colours_are_removed_and_a_panic_is_not_hidden_by_its_stack() {
        let stack: String =
            (0..20).map(|depth| format!("main.f{depth}()\n\t/a.go:{depth}\n")).collect();
        let lines = last_lines(&format!("\x1b[90mready\x1b[0m\npanic: no row\n{stack}"));
        assert_eq!(lines[..3], ["ready", "panic: no row", "main.f0()"]);
    }
}
