//! Measures a `.proto` text in one pass and without memory, so that a text which is too deep or too
//! large is refused before the parser builds anything of it.

pub(super) struct Outline {
    /// The most brackets that are open at once.
    pub nesting: usize,
    /// The messages, enums, services, fields, values and options that are statements. The parser
    /// finds at least as many.
    pub declarations: usize,
}

impl Outline {
    /// A declaration is recognised by its `=` or its `{`. Strings and comments do not count.
    pub(super) fn of(text: &str) -> Outline {
        let mut outline = Outline { nesting: 0, declarations: 0 };
        let mut open_brackets = 0_usize;
        // Between `[` and `]` are the options of a field, which are no statements.
        let mut open_lists = 0_usize;
        // The nesting of the statement whose `=` has come. The braces of its value declare nothing.
        let mut assignment_nesting = None;
        let mut rest = text.as_bytes();
        while let [byte, following @ ..] = rest {
            rest = &following[length_to_skip(*byte, following)..];
            match byte {
                b'=' if open_lists == 0 => {
                    outline.declarations += 1;
                    assignment_nesting = Some(open_brackets);
                }
                b'{' if open_lists == 0 && assignment_nesting.is_none() => {
                    outline.declarations += 1
                }
                b';' if assignment_nesting.is_some_and(|nesting| nesting >= open_brackets) => {
                    assignment_nesting = None;
                }
                b'[' => open_lists += 1,
                b']' => open_lists = open_lists.saturating_sub(1),
                _ => {}
            }
            match byte {
                b'{' | b'<' | b'[' => open_brackets += 1,
                b'}' | b'>' | b']' => open_brackets = open_brackets.saturating_sub(1),
                _ => {}
            }
            outline.nesting = outline.nesting.max(open_brackets);
        }
        outline
    }
}

/// The length of the rest of the comment or the string that this byte begins, or else 0.
pub(super) fn length_to_skip(byte: u8, following: &[u8]) -> usize {
    match (byte, following) {
        (b'/', [b'/', ..]) => length_through(b"\n", following),
        (b'/', [b'*', comment @ ..]) => 1 + length_through(b"*/", comment),
        (b'"' | b'\'', _) => length_through_quote(byte, following),
        _ => 0,
    }
}

/// The length of the text up to and with `end`, or all of it if `end` does not come.
fn length_through(end: &[u8], text: &[u8]) -> usize {
    match text.windows(end.len()).position(|window| window == end) {
        Some(start) => start + end.len(),
        None => text.len(),
    }
}

fn length_through_quote(quote: u8, text: &[u8]) -> usize {
    let mut is_escaped = false;
    for (index, byte) in text.iter().enumerate() {
        if *byte == quote && !is_escaped {
            return index + 1;
        }
        is_escaped = *byte == b'\\' && !is_escaped;
    }
    text.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statements_count_and_values_strings_and_comments_do_not() {
        let text = r#"syntax = "proto3"; // a = {
            option (o) = { a { b: "= \" {" } c { } }; /* = { */
            message M { int32 a = 1 [json_name = "b", (p) = { c { } }]; enum E { A = 0; } }"#;
        let outline = Outline::of(text);
        assert_eq!((outline.declarations, outline.nesting), (6, 4));
    }
}
