//! Rewrites what only go-yaml accepts into YAML 1.2.
//!
//! Docker's compose and rpk read their files with go-yaml, which ignores the indentation within
//! brackets and quotes. The strict parser finds each such place, so no second one is needed. Lines
//! keep their numbers.

use saphyr_parser::{Parser, ScanError};

/// Each change costs one more pass over the text. A file of 50 kB can have 300 of them.
const SCANNED_BYTES: usize = 16 << 20;
/// A line that needs more gets this again.
const INDENTATION: &str = "                                ";

/// The text with the changes that it needs up to its first real mistake, or `None` if it needs
/// none.
pub(super) fn strict_form(text: &str) -> Option<String> {
    let mut text = text.replace("\r\n", "\n").replace('\r', "\n");
    let mut scanned = 0;
    while scanned < SCANNED_BYTES
        && let Some(error) = first_error(&text)
        && let Some(changed) = rewritten(&text, &error).filter(|changed| *changed != text)
    {
        scanned += text.len();
        text = changed;
    }
    (scanned > 0).then_some(text)
}

fn first_error(text: &str) -> Option<ScanError> {
    Parser::new_from_str(text).find_map(Result::err)
}

fn rewritten(text: &str, error: &ScanError) -> Option<String> {
    let earlier_lines = text.split_inclusive('\n').take(error.marker().line().checked_sub(1)?);
    let (above, from_line) = text.split_at(earlier_lines.map(str::len).sum());
    let column = from_line.chars().take(error.marker().col()).map(char::len_utf8).sum::<usize>();
    let (before, rest) = text.split_at(above.len() + column);
    let indented = || format!("{above}{INDENTATION}{from_line}");
    match error.info() {
        "invalid indentation"
        | "invalid indentation in flow construct"
        | "tab cannot be used as indentation" => Some(indented()),
        // The lines above are unfinished only if this one is within brackets.
        "tabs disallowed within this context (block indentation)" => {
            first_error(above).map(|_| indented())
        }
        "invalid indentation in quoted scalar" => {
            let (scalar, behind) = split_quoted(rest)?;
            Some([before, &scalar.replace('\n', &format!("\n{INDENTATION}")), behind].concat())
        }
        "while parsing a quoted scalar, found unknown escape character" => {
            let (scalar, behind) = split_quoted(rest)?;
            let parts = Vec::from_iter(scalar.split(r"\\").map(|part| part.replace(r"\'", "'")));
            Some([before, &parts.join(r"\\"), behind].concat())
        }
        "comments must be separated from other tokens by whitespace" => {
            Some(format!("{before} {rest}"))
        }
        "plain scalar cannot start with '-' followed by ,[]{}" => {
            Some(format!("{before}'-'{}", rest.strip_prefix('-')?))
        }
        "simple key expect ':'" | "simple key expected" => {
            let (before, rest) = text.split_at(last_unindented_header(above)?);
            Some(format!("{before} {rest}"))
        }
        _ => None,
    }
}

/// The place of the last `|` or `>` that is alone in its line, right below the start of its key.
fn last_unindented_header(text: &str) -> Option<usize> {
    let indentation = |line: &str| line.len() - line.trim_start().len();
    let (mut found, mut place, mut previous) = (None, 0, "");
    for line in text.split_inclusive('\n') {
        if matches!(line.trim().trim_end_matches(['-', '+']), "|" | ">")
            && previous.trim_end().ends_with(':')
            && indentation(line) == indentation(previous)
        {
            found = Some(place);
        }
        (place, previous) = (place + line.len(), line);
    }
    found
}

/// Splits a text behind the quoted scalar with which it begins. Returns `None` if that seems to
/// lack its closing quote, so that the error names the line in which it begins.
fn split_quoted(text: &str) -> Option<(&str, &str)> {
    let mut letters = text.chars();
    let quote = letters.next()?;
    while let Some(letter) = letters.next() {
        let behind = letters.as_str();
        let is_escape = match quote {
            '"' => letter == '\\',
            _ => letter == quote && behind.starts_with(quote),
        };
        if is_escape {
            letters.next();
        } else if letter == quote {
            let next = behind.trim_start_matches([' ', '\t']).chars().next();
            let may_follow = next.is_none_or(|next| "\n#,:]}".contains(next));
            return may_follow.then(|| text.split_at(text.len() - behind.len()));
        }
    }
    None
}
