//! The rules for what the commands print. With `--nocapture`, the first test lists all warnings with their reasons.

use std::collections::BTreeSet;
use std::path::PathBuf;

use super::{read, sources_of};

const REASON: &str = "// Still true: ";
/// A statement with a warning has at most so many lines before it.
const NEAR: usize = 4;
/// These are numbers, kraft's own words, or options that are quoted already.
const SAFE_IN_COMMANDS: [&str; 8] =
    ["id", "ids", "node", "broker", "role", "seed", "options", "written"];

/// The code of the commands, without their tests and without the crate that prints for them.
fn commands() -> Vec<(PathBuf, String)> {
    let mut all = sources_of(|folder| folder.starts_with("cli") && folder != "cli/output");
    all.retain(|(path, _)| !path.iter().any(|name| name == "tests" || name == "tests.rs"));
    all.iter_mut().for_each(|(_, text)| {
        text.truncate(text.find("#[cfg(test)]\nmod tests {").unwrap_or(text.len()))
    });
    all
}

fn is_warning(line: &str) -> bool {
    let is_call = |(at, _): (usize, &str)| {
        let (before, after) = (&line[..at], &line[at + "warn".len()..]);
        let is_other = before
            .ends_with(|last: char| last.is_alphanumeric() || "_.:[".contains(last))
            || before.ends_with("fn ");
        after.starts_with(['(', ')']) && (!is_other || before.ends_with("output::"))
    };
    let lower = line.to_lowercase();
    let is_text =
        ["\"warning: ", "\"sh: warning: ", "(\"warning\""].iter().any(|it| lower.contains(it));
    // A script's line is in a container's log, and another line reads it from there.
    let is_read_or_quoted =
        line.contains("strip_prefix(") || line.contains("echo ") || line.trim().starts_with("//");
    (is_text || line.match_indices("warn").any(is_call)) && !is_read_or_quoted
}

/// Each warning has the number of its line, and its reason if it has one.
fn warnings(text: &str) -> Vec<(usize, Option<&str>)> {
    let lines = Vec::from_iter(text.lines());
    let reason = |at: usize| {
        lines[at.saturating_sub(NEAR)..at]
            .iter()
            .rev()
            .find_map(|line| line.trim().strip_prefix(REASON))
    };
    (0..lines.len()).filter(|at| is_warning(lines[*at])).map(|at| (at + 1, reason(at))).collect()
}

/// A command that has noticed a problem must not exit with 0, unless its result holds all the same.
#[test]
fn each_warning_says_why_the_result_is_still_true() {
    let mut unexplained = Vec::new();
    for (path, text) in commands() {
        for (line, reason) in warnings(&text) {
            match reason {
                Some(reason) => println!("{}:{line}: {reason}", path.display()),
                None => unexplained.push(format!("{}:{line}", path.display())),
            }
        }
    }
    assert!(
        unexplained.is_empty(),
        "make these a Failure or a Gap, or write '{REASON}' above them: {unexplained:#?}"
    );
    let sample = "// Still true: so.\nwarn(a);\n\n\n\n\nnotice(\"warning: b\");\nlog.warn(c);";
    assert_eq!(warnings(sample), [(2, Some("so.")), (7, None)]);
}

/// The values that `format!` would put into a command of kraft in this line, without quotes.
fn unquoted_values<'a>(line: &'a str, subcommands: &BTreeSet<&str>) -> Vec<&'a str> {
    let mut found = Vec::new();
    for (at, _) in
        line.match_indices("kraft ").filter(|(at, _)| !line[..*at].ends_with("command!(\""))
    {
        let command = line[at + "kraft ".len()..]
            .split(['\'', '"', ';', ',', ')'])
            .next()
            .unwrap_or_default();
        if subcommands.contains(command.split([' ', '{']).next().unwrap_or_default()) {
            found.extend(
                command.split('{').skip(1).filter_map(|rest| rest.split(['}', ':']).next()),
            );
        }
    }
    found.retain(|name| !SAFE_IN_COMMANDS.contains(name) && !name.starts_with(char::is_uppercase));
    found
}

/// Users paste these commands into a shell.
#[test]
fn a_name_gets_into_a_suggested_command_only_with_its_quotes() {
    let page = read("docs/commands.md");
    let titles = page.lines().filter_map(|line| line.strip_prefix("### kraft "));
    let subcommands = BTreeSet::from_iter(titles.filter_map(|title| title.split(' ').next()));
    let mut unquoted = Vec::new();
    for (path, text) in commands() {
        // The words of a long command have a line of their own.
        let text = Vec::from_iter(text.split("command!(").map(str::trim_start)).join("command!(");
        let lines = text.lines().filter(|line| !line.trim().starts_with("//"));
        let found = lines.filter(|line| !unquoted_values(line, &subcommands).is_empty());
        unquoted.extend(found.map(|line| format!("{}: {}", path.display(), line.trim())));
    }
    assert!(unquoted.is_empty(), "build these with command!: {unquoted:#?}");
    assert_eq!(
        unquoted_values("'kraft groups delete {group} {id}' of {name}", &subcommands),
        ["group"]
    );
}
