//! Files in the syntax of `java.util.Properties`: `server.properties`, and those of clients.
//!
//! `cli/tests/program/java_files.rs` compares the results with Java's.

use std::path::Path;

use kraft_text::encoding::{NotUtf8, decode};

/// Java's white space within a line.
const SPACE: [char; 3] = [' ', '\t', '\x0c'];

/// The text of a file of properties. A line that is not valid UTF-8 is in ISO 8859-1, as Java reads it.
///
/// # Errors
/// If the file cannot be read, or is no text.
pub fn read(path: &Path) -> std::io::Result<String> {
    decode(&kraft_platform::FileLimit::SETTINGS.read(path)?, NotUtf8::Latin1)
}

/// A `key=value`, and the number of the line on which it begins, counted from 1.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Property {
    pub line: usize,
    pub key: String,
    pub value: String,
}

/// The keys and values of a file in this syntax, in order. Of equal keys the last counts. As in Java, a key may
/// be empty, and a value keeps the spaces at its end. Half of a surrogate pair becomes U+FFFD.
///
/// # Errors
/// The first invalid line and why.
pub fn parse_properties(text: &str) -> Result<Vec<(String, String)>, (usize, String)> {
    let pair = |property: Property| (property.key, property.value);
    properties(text).map(|property| property.map(pair)).collect()
}

/// The properties of a node in order, or the first invalid line and why. Rulers such as `=====` and `-----` are
/// left out: to Java they are keys, which Kafka ignores, and a node refuses unknown keys.
pub(super) fn parse(text: &str) -> Result<Vec<Property>, (usize, String)> {
    let mut all = properties(text).collect::<Result<Vec<_>, _>>()?;
    all.retain(|property| property.key.contains(char::is_alphanumeric));
    Ok(all)
}

fn properties(text: &str) -> impl Iterator<Item = Result<Property, (usize, String)>> {
    logical_lines(text).into_iter().map(|(line, content)| property(line, &content))
}

/// The lines without comments and blank lines. A line that ends in a backslash is joined with the
/// next.
fn logical_lines(text: &str) -> Vec<(usize, String)> {
    let mut lines = Vec::new();
    let (mut first, mut joined, mut continues) = (0, String::new(), false);
    for (index, raw) in text.replace("\r\n", "\n").split_terminator(['\n', '\r']).enumerate() {
        let content = raw.trim_start_matches(SPACE);
        continues = false;
        if joined.is_empty() {
            if content.is_empty() || content.starts_with(['#', '!']) {
                continue;
            }
            first = index + 1;
        }
        continues = content.bytes().rev().take_while(|&b| b == b'\\').count() % 2 == 1;
        joined.push_str(&content[..content.len() - usize::from(continues)]);
        if !continues {
            lines.push((first, std::mem::take(&mut joined)));
        }
    }
    // To Java a last line with only a backslash is an empty key, unless CRLF follows.
    if !joined.is_empty() || (continues && !text.ends_with("\r\n")) {
        lines.push((first, joined));
    }
    lines
}

fn property(line: usize, content: &str) -> Result<Property, (usize, String)> {
    let (key, rest) = content.split_at(key_end(content));
    let rest = rest.trim_start_matches(SPACE);
    let value = rest.strip_prefix(['=', ':']).unwrap_or(rest).trim_start_matches(SPACE);
    // The message has no part of the value, which may be a password.
    let problem = r"\u needs four hexadecimal digits; write \\ for a backslash";
    let unescaped = |text| unescape(text).ok_or_else(|| (line, problem.to_owned()));
    Ok(Property { line, key: unescaped(key)?, value: unescaped(value)? })
}

/// The position of the first separator that is not escaped.
fn key_end(content: &str) -> usize {
    let mut escaped = false;
    for (at, c) in content.char_indices() {
        match c {
            _ if escaped => escaped = false,
            '\\' => escaped = true,
            _ if c == '=' || c == ':' || SPACE.contains(&c) => return at,
            _ => {}
        }
    }
    content.len()
}

/// `\u` gives a unit of UTF-16, so two of them can be one character.
fn unescape(text: &str) -> Option<String> {
    let mut units = Vec::with_capacity(text.len());
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        let plain = match c {
            '\\' => match chars.next()? {
                't' => '\t',
                'n' => '\n',
                'r' => '\r',
                'f' => '\x0c',
                'u' => {
                    let digit = |unit: u16, _| Some(unit << 4 | chars.next()?.to_digit(16)? as u16);
                    units.push((0..4).try_fold(0, digit)?);
                    continue;
                }
                other => other,
            },
            _ => c,
        };
        units.extend_from_slice(plain.encode_utf16(&mut [0; 2]));
    }
    Some(String::from_utf16_lossy(&units))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_property_has_the_number_of_its_first_line() {
        let text = "# comment\r\n\r! also\nnode.id=1\nlog.dirs : /a,\\\r\n   /b\n====\n  empty=\n";
        let parsed = parse(text).expect("valid");
        let found = parsed.iter().map(|it| (it.line, &*it.key, &*it.value));
        assert!(found.eq([(4, "node.id", "1"), (5, "log.dirs", "/a,/b"), (8, "empty", "")]));
    }

    #[test]
    fn an_invalid_line_is_reported_with_its_number() {
        assert_eq!(parse("a=1\nb=C:\\users").expect_err("no character").0, 2);
    }
}
