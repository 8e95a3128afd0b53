//! Respells a regular expression that JavaScript or Java takes, and the library would refuse.
//!
//! The library follows JavaScript's strict syntax. Serializers do not, so real schemas have `[\w-.]`, or
//! braces that repeat nothing.

pub(super) fn in_strict_syntax(pattern: &str) -> String {
    let mut strict = String::new();
    let mut is_in_class = false;
    let mut last = "";
    let mut rest = pattern;
    while !rest.is_empty() {
        let token;
        (token, rest) = rest.split_at(token_length(rest));
        match token {
            "-" if is_in_class && (begins_with_set(last) || begins_with_set(rest)) => {
                strict += r"\-"
            }
            "{" if !is_in_class && !is_count(rest) => strict += r"\{",
            r"\Z" => strict += "$",
            r"\h" => strict += if is_in_class { r" \t" } else { r"[ \t]" },
            r"\Q" => {
                let quoted;
                (quoted, rest) = rest.split_once(r"\E").unwrap_or((rest, ""));
                strict += &regex_syntax::escape(quoted);
            }
            _ => strict += token,
        }
        is_in_class = token == "[" || is_in_class && token != "]";
        last = token;
    }
    strict
}

/// A token is a character, or an escape such as `\w` or `\p{L}`.
fn token_length(text: &str) -> usize {
    let characters = match text.as_bytes() {
        [b'\\', b'p' | b'P' | b'u' | b'x', b'{', ..] => {
            return text.find('}').map_or(text.len(), |end| end + 1);
        }
        [b'\\', ..] => 2,
        _ => 1,
    };
    text.chars().take(characters).map(char::len_utf8).sum()
}

/// A set of characters cannot be the end of a range.
fn begins_with_set(text: &str) -> bool {
    matches!(text.as_bytes(), [b'\\', letter, ..] if b"dDpPsSwW".contains(letter))
}

/// Whether the text behind a `{` is like `3}`, `3,}` or `3,5}`.
fn is_count(text: &str) -> bool {
    let behind = text.trim_start_matches(|next: char| next.is_ascii_digit() || next == ',');
    text.starts_with(|first: char| first.is_ascii_digit()) && behind.starts_with('}')
}
