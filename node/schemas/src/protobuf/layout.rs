//! Lays out the blocks, lists and ranges of a `.proto` text.

use super::options::quoted;

/// The highest number of a field, which a range calls `max`.
const MAX_FIELD_NUMBER: i32 = (1 << 29) - 1;

pub(super) type Lines = Vec<String>;

pub(super) fn bracketed(options: &[String]) -> String {
    if options.is_empty() { String::new() } else { format!(" [{}]", options.join(", ")) }
}

pub(super) fn reserved(ranges: Vec<String>, names: &[String]) -> Lines {
    let names = names.iter().map(|name| quoted(name));
    ranges.into_iter().chain(names).map(|what| format!("reserved {what};")).collect()
}

/// A descriptor has the ranges of fields without their end, and those of enums with it.
pub(super) fn field_range(start: i32, end: i32) -> String {
    number_range(start, end.saturating_sub(1), MAX_FIELD_NUMBER)
}

pub(super) fn number_range(first: i32, last: i32, max: i32) -> String {
    if last == first {
        first.to_string()
    } else if last >= max {
        format!("{first} to max")
    } else {
        format!("{first} to {last}")
    }
}

/// Joins the sections that have lines, with an empty line between them.
pub(super) fn sections(sections: impl IntoIterator<Item = Lines>) -> Lines {
    let mut lines = Lines::new();
    for section in sections {
        if !lines.is_empty() && !section.is_empty() {
            lines.push(String::new());
        }
        lines.extend(section);
    }
    lines
}

pub(super) fn block(head: &str, body: Lines) -> Lines {
    if body.is_empty() {
        return vec![format!("{head} {{}}")];
    }
    let mut lines = vec![format!("{head} {{")];
    for line in body {
        lines.push(if line.is_empty() { line } else { format!("  {line}") });
    }
    lines.push("}".to_owned());
    lines
}
