//! Measures a text in one pass and without memory, before the parser builds anything of it.

pub(super) struct Outline {
    /// The most brackets that are open at once.
    pub nesting: usize,
    /// The messages, enums, services, fields, values and options that are statements. The parser finds at least as many.
    pub declarations: usize,
}

impl Outline {
    /// Strings and comments do not count.
    pub(super) fn of(text: &str) -> Outline {
        let mut outline = Outline { nesting: 0, declarations: 0 };
        let (mut rest, mut open, mut open_lists) = (text.as_bytes(), 0_usize, 0_usize);
        // The level of the statement whose `=` has come. The braces of an option's value declare nothing.
        let mut assignment = None;
        while let [byte, following @ ..] = rest {
            rest = &following[skipped(*byte, following)..];
            match byte {
                b'=' if open_lists == 0 => {
                    outline.declarations += 1;
                    assignment = Some(open);
                }
                b'{' if open_lists == 0 && assignment.is_none() => outline.declarations += 1,
                b';' if assignment >= Some(open) => assignment = None,
                b'[' => open_lists += 1,
                b']' => open_lists = open_lists.saturating_sub(1),
                _ => {}
            }
            open = (open + usize::from(b"{<[".contains(byte)))
                .saturating_sub(b"}>]".contains(byte).into());
            outline.nesting = outline.nesting.max(open);
        }
        outline
    }
}

/// The length of the rest of the comment or the string that this byte begins.
fn skipped(byte: u8, following: &[u8]) -> usize {
    let behind = |text: &[u8], end: &[u8]| {
        let found = text.windows(end.len()).position(|window| window == end);
        found.map_or(text.len(), |at| at + end.len())
    };
    match (byte, following) {
        (b'/', [b'/', ..]) => behind(following, b"\n"),
        (b'/', [b'*', comment @ ..]) => 1 + behind(comment, b"*/"),
        (b'"' | b'\'', _) => {
            let mut is_escaped = false;
            let is_end = |next: &u8| {
                let was_escaped = is_escaped;
                is_escaped = *next == b'\\' && !was_escaped;
                *next == byte && !was_escaped
            };
            following.iter().position(is_end).map_or(following.len(), |at| at + 1)
        }
        _ => 0,
    }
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
